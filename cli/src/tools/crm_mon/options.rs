//! Parses crm_mon's options.

use super::sections::Selection;
use crate::tools::args::{Arg, Args, NO_LETTER, Opt};
use crate::tools::exit::{Exit, Problem};
use rhapsody_cib::duration;
use rhapsody_status::{Page, Show};
use std::time::Duration;

const OPTIONS: &[Opt] = &[
    (NO_LETTER, "output-as", Arg::Yes),
    (NO_LETTER, "output-to", Arg::Yes),
    (NO_LETTER, "html-title", Arg::Yes),
    (NO_LETTER, "html-stylesheet", Arg::Yes),
    (NO_LETTER, "html-cgi", Arg::No),
    (NO_LETTER, "text-fancy", Arg::No),
    ('I', "include", Arg::Yes),
    ('U', "exclude", Arg::Yes),
    (NO_LETTER, "node", Arg::Yes),
    (NO_LETTER, "resource", Arg::Yes),
    ('n', "group-by-node", Arg::No),
    ('r', "inactive", Arg::No),
    ('f', "failcounts", Arg::No),
    ('o', "operations", Arg::No),
    ('t', "timing-details", Arg::No),
    ('c', "tickets", Arg::No),
    ('m', "fence-history", Arg::Maybe),
    ('L', "neg-locations", Arg::Maybe),
    ('A', "show-node-attributes", Arg::No),
    ('D', "hide-headers", Arg::No),
    ('R', "show-detail", Arg::No),
    (NO_LETTER, "show-description", Arg::No),
    ('b', "brief", Arg::No),
    ('j', "pending", Arg::No),
    ('s', "simple-status", Arg::No),
    ('i', "interval", Arg::Yes),
    ('1', "one-shot", Arg::No),
    ('d', "daemonize", Arg::No),
    ('p', "pid-file", Arg::Yes),
    ('E', "external-agent", Arg::Yes),
    ('e', "external-recipient", Arg::Yes),
    ('W', "watch-fencing", Arg::No),
    ('h', "as-html", Arg::Yes),
    ('w', "web-cgi", Arg::No),
    ('X', "as-xml", Arg::No),
    ('N', "disable-ncurses", Arg::No),
    ('x', "xml-file", Arg::Yes),
    ('V', "verbose", Arg::No),
    ('Q', "quiet", Arg::No),
    ('?', "help", Arg::No),
    ('$', "version", Arg::No),
];

pub const HELP: &str = "Usage: crm_mon [OPTIONS]

Shows the state of the cluster after each change ('?' lists the keys). With -1 or another
format than the console it shows it once, unless it runs in the background.

Content:
    -I, --include=SECTIONS   -U, --exclude=SECTIONS     'list' prints the section names
        --node=NODE              --resource=RESOURCE    only this node or resource, or a tag
    -n, --group-by-node      -r, --inactive             -b, --brief
    -f, --failcounts         -o, --operations           -t, --timing-details
    -c, --tickets            -m, --fence-history[=0-3]  -L, --neg-locations[=PREFIX]
    -A, --show-node-attributes                          -D, --hide-headers
    -R, --show-detail            --show-description     -s, --simple-status

Output:
    -1, --one-shot           -i, --interval=TIME        -N, --disable-ncurses
        --output-as=console|text|html|xml               --output-to=FILE
        --html-title=TITLE       --html-stylesheet=URL
    -d, --daemonize          -p, --pid-file=FILE        run in the background
    -E, --external-agent=PROGRAM  -e, --external-recipient=TEXT   run after each operation
    -W, --watch-fencing      also run the external agent after each fence action
    -x, --xml-file=FILE      read a CIB file instead of the running cluster";

const DEFAULT_INTERVAL: Duration = Duration::from_secs(5);
/// A shorter `--interval` is raised to this.
const MIN_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    Text,
    Html,
    Xml,
    /// The older XML format of `--as-xml`.
    LegacyXml,
}

/// The parsed command line.
#[derive(Debug)]
pub struct Config {
    pub format: Format,
    /// The sections, and their level of detail.
    pub show: Show,
    /// The settings of the HTML page.
    pub page: Page,
    /// Whether the page begins with the header of a CGI program.
    pub cgi: bool,
    /// The only node or tag to show.
    pub node: Option<String>,
    /// The only resource or tag to show.
    pub resource: Option<String>,
    /// Only bans whose ids have this prefix are shown.
    pub ban_prefix: String,
    pub hide_headers: bool,
    /// The file of `--output-to` or `--as-html`.
    pub output_file: Option<String>,
    /// The file of `--xml-file`.
    pub cib_file: Option<String>,
    pub simple_status: bool,
    /// Whether to exit after showing the status once.
    pub one_shot: bool,
    /// Whether to use colours and keys on a terminal.
    pub interactive: bool,
    /// The interval at which the status is refreshed even without a change.
    pub interval: Duration,
    pub daemonize: bool,
    pub pid_file: Option<String>,
    pub external_agent: Option<String>,
    pub external_recipient: Option<String>,
    /// Whether the external agent is also called for fence actions.
    pub watch_fencing: bool,
}

/// The request on the command line.
pub enum Action {
    Help,
    Status(Box<Config>),
}

pub fn parse(words: &[String]) -> Result<Action, Problem> {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        return Ok(Action::Help);
    }
    let config = Config::from_args(&args)?;
    if words.iter().any(|word| matches!(word.as_bytes(), [b'-', b'm', b'0'..=b'9'])) {
        eprintln!("'-m0' is deprecated; write '-m 0'");
    }
    Ok(Action::Status(Box::new(config)))
}

impl Config {
    fn from_args(args: &Args) -> Result<Config, Problem> {
        let owned_value = |name: &str| args.value(name).map(str::to_owned);
        let format = output_format(args)?;
        let output_file = owned_value("as-html").or(owned_value("output-to")).filter(|path| path != "-");
        let daemonize = args.has("daemonize");
        if daemonize && output_file.is_none() && !args.has("external-agent") {
            return Err(Problem::usage(
                "--daemonize needs somewhere to report to: a file for --output-to (not '-'), or \
                 --external-agent",
            ));
        }
        let is_console = format == Format::Text && matches!(args.value("output-as"), None | Some("console"));
        let interval = args.value("interval").map_or(Ok(DEFAULT_INTERVAL), parse_interval)?;
        let selection = Selection::from_args(args, format)?;
        Ok(Config {
            format,
            show: Show { sections: selection.sections, ..level_of_detail(args) },
            page: Page {
                title: owned_value("html-title"),
                stylesheet: owned_value("html-stylesheet"),
                refresh_s: (daemonize || output_file.is_some()).then_some(interval.as_secs()),
            },
            cgi: args.has_any(&["web-cgi", "html-cgi"]),
            node: owned_value("node"),
            resource: owned_value("resource"),
            ban_prefix: selection.ban_prefix,
            hide_headers: args.has("hide-headers"),
            output_file,
            cib_file: owned_value("xml-file"),
            simple_status: args.has("simple-status"),
            // Only the console is refreshed, except with `--daemonize`.
            one_shot: args.has_any(&["one-shot", "xml-file"]) || !(is_console || daemonize),
            interactive: is_console && !args.has("disable-ncurses"),
            interval: interval.max(MIN_INTERVAL),
            daemonize,
            pid_file: owned_value("pid-file"),
            external_agent: owned_value("external-agent"),
            external_recipient: owned_value("external-recipient"),
            watch_fencing: args.has("watch-fencing"),
        })
    }
}

/// Returns the output format. The options that name one format take precedence over `--output-as`.
fn output_format(args: &Args) -> Result<Format, Problem> {
    if args.has("as-xml") {
        return Ok(Format::LegacyXml);
    }
    if args.has_any(&["as-html", "web-cgi", "html-cgi"]) {
        return Ok(Format::Html);
    }
    match args.value("output-as") {
        None | Some("text" | "console" | "none") => Ok(Format::Text),
        Some("html") => Ok(Format::Html),
        Some("xml") => Ok(Format::Xml),
        Some(other) => {
            let text = format!("Error creating output format {other}: Unknown output format");
            Err(Problem::new(Exit::Error, text))
        }
    }
}

fn parse_interval(text: &str) -> Result<Duration, Problem> {
    duration::parse_ms(text)
        .map(Duration::from_millis)
        .ok_or_else(|| Problem::usage(format!("'{text}' is not a valid duration, use for example 10s")))
}

/// Returns the display settings other than the sections.
fn level_of_detail(args: &Args) -> Show {
    Show {
        inactive: args.has("inactive"),
        detail: args.has("show-detail"),
        description: args.has("show-description"),
        timing: args.has("timing-details"),
        by_node: args.has("group-by-node"),
        every_fencing: args.value("fence-history") == Some("3"),
        brief: args.has("brief"),
        ..Show::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_console_and_a_daemon_keep_running() {
        for (line, one_shot) in [
            ("--output-as=text", true),
            ("--output-as=xml", true),
            ("--output-as=console", false),
            ("--output-as=text --daemonize --output-to=file", false),
        ] {
            let words = Vec::from_iter(line.split(' ').map(str::to_owned));
            let Ok(Action::Status(config)) = parse(&words) else { panic!("{line}") };
            assert_eq!(config.one_shot, one_shot, "{line}");
        }
    }
}
