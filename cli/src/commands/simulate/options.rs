//! Parses crm_simulate's options.

use super::profile::Profile;
use super::source::Source;
use crate::tools::args::{Arg, Args, NO_LETTER, Opt};
use rhapsody_scheduler::simulate::{Injections, OpSpec, Request};

const OPTIONS: &[Opt] = &[
    ('h', "help", Arg::No),
    ('?', "help-all", Arg::No),
    ('L', "live-check", Arg::No),
    ('x', "xml-file", Arg::Yes),
    ('p', "xml-pipe", Arg::No),
    ('R', "run", Arg::No),
    ('S', "simulate", Arg::No),
    ('X', "in-place", Arg::No),
    ('A', "show-attrs", Arg::No),
    ('c', "show-failcounts", Arg::No),
    ('s', "show-scores", Arg::No),
    ('U', "show-utilization", Arg::No),
    ('P', "profile", Arg::Yes),
    ('N', "repeat", Arg::Yes),
    ('Q', "quiet", Arg::No),
    ('V', "verbose", Arg::No),
    ('u', "node-up", Arg::Yes),
    ('d', "node-down", Arg::Yes),
    ('f', "node-fail", Arg::Yes),
    ('i', "op-inject", Arg::Yes),
    ('F', "op-fail", Arg::Yes),
    ('t', "set-datetime", Arg::Yes),
    ('q', "quorum", Arg::Yes),
    ('w', "watchdog", Arg::Yes),
    ('g', "ticket-grant", Arg::Yes),
    ('r', "ticket-revoke", Arg::Yes),
    ('b', "ticket-standby", Arg::Yes),
    ('e', "ticket-activate", Arg::Yes),
    ('I', "save-input", Arg::Yes),
    ('O', "save-output", Arg::Yes),
    ('G', "save-graph", Arg::Yes),
    ('D', "save-dotfile", Arg::Yes),
    ('a', "all-actions", Arg::No),
    (NO_LETTER, "output-as", Arg::Yes),
    (NO_LETTER, "output-to", Arg::Yes),
    (NO_LETTER, "text-fancy", Arg::No),
];

const SOURCES: &[&str] = &["live-check", "xml-file", "xml-pipe"];

pub const USAGE: &str = "Usage: rhapsody simulate [SOURCE] [OPTIONS]

Show what the scheduler would do.

The CIB (default: the live cluster's):
    -L, --live-check           the running cluster
    -x, --xml-file=FILE        a file, plain or compressed (pe-input-1.bz2); '-' is standard input
    -p, --xml-pipe             standard input

Actions and output:
    -R, --run                  show what the cluster would do
    -S, --simulate             also simulate the transition, and show the status after it
    -X, --in-place             as --simulate, and write the result into the file
    -A, --show-attrs           show node attributes
    -c, --show-failcounts      show fail counts
    -s, --show-scores          show scores
    -U, --show-utilization     show the utilization of nodes and resources
    -P, --profile=DIR          time the scheduler on each *.xml of a directory
    -N, --repeat=N             with --profile: schedule each N times
    -Q, --quiet                print only the requested sections
    -V, --verbose              report errors and warnings of the configuration

Events to inject (the options for a NODE, TICKET or OPERATION may be repeated):
    -u, --node-up=NODE         a node comes online
    -d, --node-down=NODE       a node leaves
    -f, --node-fail=NODE       a node fails
    -i, --op-inject=OPERATION  the result of an operation: vip_monitor_10000@n1=7
    -F, --op-fail=OPERATION    the operation fails during the simulated transition
    -t, --set-datetime=TIME    the time of the simulation (ISO 8601)
    -q, --quorum=BOOL          whether the cluster has quorum
    -w, --watchdog=BOOL        whether there is a watchdog device
    -g, --ticket-grant=TICKET  -r, --ticket-revoke=TICKET
    -b, --ticket-standby=TICKET  -e, --ticket-activate=TICKET

Files to write:
    -I, --save-input=FILE      the CIB that the scheduler was given
    -O, --save-output=FILE     the CIB after the transition (with --simulate)
    -G, --save-graph=FILE      the transition graph as XML
    -D, --save-dotfile=FILE    the transition graph for Graphviz
    -a, --all-actions          also draw optional actions
    --output-as=text|xml       --output-to=FILE

Examples:
    rhapsody simulate --run --node-fail n1
    rhapsody simulate --xml-file cib.xml --show-scores";

/// The value of `--output-as`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    Text,
    Xml,
}

/// The parsed command line. Most fields are named after their option.
#[derive(Debug)]
pub struct Config {
    pub source: Source,
    pub profile: Option<Profile>,
    /// The scheduler's request. Its field `now` is set when the simulation starts.
    pub request: Request,
    pub in_place: bool,
    pub quiet: bool,
    pub verbose: bool,
    pub show_attrs: bool,
    pub show_failcounts: bool,
    pub format: Format,
    /// `None` is stdout.
    pub output_to: Option<String>,
    pub save_input: Option<String>,
    pub save_output: Option<String>,
    pub save_graph: Option<String>,
    pub save_dotfile: Option<String>,
}

/// Parses the command line. Returns `None` for `--help`.
pub fn parse(words: &[String]) -> Result<Option<Config>, String> {
    config(Args::parse(OPTIONS, words).map_err(|problem| problem.text)?)
}

/// Like [`parse`], but accepts the combinations that Pacemaker's `crm_simulate` accepts.
pub fn parse_as_tool(words: &[String]) -> Result<Option<Config>, String> {
    let mut args = Args::parse(OPTIONS, words).map_err(|problem| problem.text)?.last_of_each(&[SOURCES]);
    if args.has("op-fail") {
        args.in_order.push(("simulate", None));
    }
    if !args.has_any(&["simulate", "in-place"]) && !args.has("save-input") {
        // Without a transition, the result is the input.
        args.in_order
            .iter_mut()
            .filter(|(name, _)| *name == "save-output")
            .for_each(|(name, _)| *name = "save-input");
    }
    if args.has("profile") && args.value("output-as") == Some("xml") {
        args.warn_ignored(&["output-as"], "--profile prints only text");
    }
    let idle = [
        ("repeat", !args.has("profile")),
        ("all-actions", !args.has("save-dotfile")),
        ("output-as", args.has("profile") || args.value("output-as") == Some("none")),
    ];
    args.in_order.retain(|(name, _)| !idle.contains(&(*name, true)));
    config(args)
}

fn config(args: Args) -> Result<Option<Config>, String> {
    if args.has("help") || args.has("help-all") {
        return Ok(None);
    }
    if let Some(word) = args.rest.first() {
        return Err(format!("'{word}' is not an option of simulate"));
    }
    let source = parse_source(&args)?;
    let format = parse_format(&args)?;
    let profile = parse_profile(&args, format)?;
    let path = |option: &str| args.value(option).map(str::to_owned);
    Ok(Some(Config {
        source,
        profile,
        request: parse_request(&args)?,
        in_place: args.has("in-place"),
        quiet: args.has("quiet"),
        verbose: args.has("verbose"),
        show_attrs: args.has("show-attrs"),
        show_failcounts: args.has("show-failcounts"),
        format,
        output_to: path("output-to").filter(|path| path != "-"),
        save_input: path("save-input"),
        save_output: path("save-output"),
        save_graph: path("save-graph"),
        save_dotfile: path("save-dotfile"),
    }))
}

fn parse_source(args: &Args) -> Result<Source, String> {
    if SOURCES.iter().filter(|option| args.has(option)).count() > 1 {
        return Err("only one of --live-check, --xml-file and --xml-pipe can be used".to_owned());
    }
    let source = match args.value("xml-file") {
        Some(path) => Source::from_path(path),
        None if args.has("xml-pipe") => Source::Stdin,
        None => Source::from_environment(),
    };
    if args.has("in-place") && !matches!(source, Source::File(_)) {
        return Err("--in-place needs a file; name it with --xml-file".to_owned());
    }
    Ok(source)
}

fn parse_format(args: &Args) -> Result<Format, String> {
    match args.value("output-as") {
        None | Some("text") => Ok(Format::Text),
        Some("xml") => Ok(Format::Xml),
        Some(other) => Err(format!("'{other}' is not an output format: use text or xml")),
    }
}

fn parse_profile(args: &Args, format: Format) -> Result<Option<Profile>, String> {
    let repeat = args.value("repeat").map(parse_repeat).transpose()?;
    match args.value("profile") {
        None if repeat.is_some() => Err("--repeat can only be used with --profile".to_owned()),
        None => Ok(None),
        Some(_) if format == Format::Xml => Err("--profile prints its timings as text only".to_owned()),
        Some(directory) => Ok(Some(Profile { directory: directory.to_owned(), repeat: repeat.unwrap_or(1) })),
    }
}

fn parse_repeat(text: &str) -> Result<u32, String> {
    let count = text.parse::<u32>().ok().filter(|count| *count > 0);
    count.ok_or_else(|| format!("--repeat takes a positive integer, not '{text}'"))
}

fn parse_request(args: &Args) -> Result<Request, String> {
    if args.has("all-actions") && !args.has("save-dotfile") {
        return Err("--all-actions can only be used with --save-dotfile".to_owned());
    }
    let injections = parse_injections(args)?;
    let to_fail = parse_operations(args, "op-fail")?;
    let simulate = args.has("simulate") || args.has("in-place");
    for option in ["save-output", "op-fail"] {
        if args.has(option) && !simulate {
            return Err(format!("--{option} needs a simulated transition: add --simulate"));
        }
    }
    Ok(Request {
        now: 0,
        set_datetime: args.value("set-datetime").map(str::to_owned),
        simulate,
        plan: args.has("run"),
        show_scores: args.has("show-scores"),
        show_utilization: args.has("show-utilization"),
        graph: args.has("save-graph"),
        dot: args.has("save-dotfile"),
        all_actions: args.has("all-actions"),
        injections,
        to_fail,
    })
}

fn parse_injections(args: &Args) -> Result<Injections, String> {
    Ok(Injections {
        quorum: args.value("quorum").map(str::to_owned),
        watchdog: args.value("watchdog").map(str::to_owned),
        nodes_up: args.values("node-up"),
        nodes_down: args.values("node-down"),
        nodes_fail: args.values("node-fail"),
        grant: args.values("ticket-grant"),
        revoke: args.values("ticket-revoke"),
        standby: args.values("ticket-standby"),
        activate: args.values("ticket-activate"),
        operations: parse_operations(args, "op-inject")?,
    })
}

fn parse_operations(args: &Args, option: &str) -> Result<Vec<OpSpec>, String> {
    args.values(option).iter().map(|text| OpSpec::parse(text)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_line(line: &str) -> Result<Config, String> {
        parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>()).map(Option::unwrap)
    }

    #[test]
    fn short_and_long_options_are_equivalent() {
        let short = parse_line("-Ssx a -u n1 -u n2 -d n3 -q0 -r T -F a_stop_0@n1=1").unwrap();
        let long = parse_line(
            "--simulate --show-scores --xml-file=a --node-up n1 --node-up=n2 --node-down=n3 --quorum=0 \
             --ticket-revoke T --op-fail a_stop_0@n1=1",
        )
        .unwrap();
        assert_eq!(format!("{short:?}"), format!("{long:?}"));
        assert_eq!(short.request.injections.nodes_up, ["n1", "n2"]);
    }

    #[test]
    fn the_source_is_the_live_cluster_unless_another_is_named() {
        assert_eq!(parse_line("-LS").unwrap().source, Source::Live);
        assert_eq!(parse_line("-S").unwrap().source, Source::Live);
        assert_eq!(parse_line("-x - -S").unwrap().source, Source::Stdin);
    }

    #[test]
    fn a_profile_has_a_directory_and_a_repeat_count() {
        let profile = parse_line("-P dir -N 3").unwrap().profile;
        assert_eq!(profile, Some(Profile { directory: "dir".to_owned(), repeat: 3 }));
    }

    #[test]
    fn errors_name_the_invalid_option() {
        for (line, fragment) in [
            ("--nonsense", "--nonsense"),
            ("-x a -L", "only one of"),
            ("-X", "--xml-file"),
            ("-x a -O b", "--simulate"),
            ("-x a -R -F a_stop_0@n1=1", "--simulate"),
            ("-x a -a", "--save-dotfile"),
            ("-x a --output-as=html", "html"),
            ("-P a --output-as=xml", "as text"),
            ("-P a -N 0", "positive integer"),
            ("-x a -N 3", "--profile"),
            ("-x a -i nonsense", "nonsense"),
            ("-x a more", "more"),
            ("-x", "-x"),
        ] {
            let error = parse_line(line).unwrap_err();
            assert!(error.contains(fragment), "{line}: {error}");
        }
    }
}
