//! Parses crm_mon's options.

use crate::compat::args::{Arg, Args, NO_LETTER, Opt};
use crate::compat::exit::{Exit, Problem};
use rhapsody_cib::duration;
use rhapsody_status::{Page, Section, Sections, Show};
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

Shows the state of the cluster: once with -1, else again with each change ('?' lists the keys).

What is shown:
    -I, --include=SECTIONS   -U, --exclude=SECTIONS     'list' tells their names
        --node=NODE              --resource=RESOURCE    only these, or what a tag stands for
    -n, --group-by-node      -r, --inactive             -b, --brief
    -f, --failcounts         -o, --operations           -t, --timing-details
    -c, --tickets            -m, --fence-history[=0-3]  -L, --neg-locations[=PREFIX]
    -A, --show-node-attributes                          -D, --hide-headers
    -R, --show-detail            --show-description     -s, --simple-status

How:
    -1, --one-shot           -i, --interval=TIME        -N, --disable-ncurses
        --output-as=console|text|html|xml               --output-to=FILE
        --html-title=TITLE       --html-stylesheet=URL
    -d, --daemonize          -p, --pid-file=FILE        go on in the background, into a file
    -E, --external-agent=PROGRAM  -e, --external-recipient=TEXT   run for every result of an operation
    -W, --watch-fencing      and for every fencing that has ended
    -x, --xml-file=FILE      a CIB in a file instead of the running cluster";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    Text,
    Html,
    Xml,
    /// The older XML format of `--as-xml`.
    OldXml,
}

/// The parsed command line.
#[derive(Debug)]
pub struct Config {
    pub form: Form,
    pub show: Show,
    pub page: Page,
    pub node: Option<String>,
    pub resource: Option<String>,
    /// Only bans whose ids have this prefix are shown.
    pub bans: String,
    /// Whether `-D` hides the summary.
    pub headless: bool,
    /// The file of `--output-to` or `--as-html`.
    pub to: Option<String>,
    /// The CIB file of `--xml-file`.
    pub file: Option<String>,
    /// Whether to print the single line of `--simple-status`.
    pub simple: bool,
    pub once: bool,
    /// Whether to use colours and keys on a terminal.
    pub fancy: bool,
    /// The interval at which the status is refreshed even without a change.
    pub interval: Duration,
    pub daemon: bool,
    pub pid_file: Option<String>,
    /// The program of `--external-agent`.
    pub agent: Option<String>,
    pub recipient: Option<String>,
    /// Whether the external agent is also called for fence actions.
    pub watch_fencing: bool,
}

pub enum Action {
    Help,
    Status(Box<Config>),
}

pub fn parse(words: &[String]) -> Result<Action, Problem> {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        return Ok(Action::Help);
    }
    let owned_value = |name: &str| args.value(name).map(str::to_owned);
    let form = match args.value("output-as") {
        _ if args.has("as-xml") => Form::OldXml,
        _ if args.has("as-html") || args.has("web-cgi") || args.has("html-cgi") => Form::Html,
        None | Some("text" | "console") => Form::Text,
        Some("html") => Form::Html,
        Some("xml") => Form::Xml,
        Some(other) => {
            let text = format!("Error creating output format {other}: Unknown output format");
            return Err(Problem::new(Exit::Error, text));
        }
    };
    let to = owned_value("as-html").or(owned_value("output-to")).filter(|path| path != "-");
    let (daemon, agent) = (args.has("daemonize"), owned_value("external-agent"));
    if daemon && to.is_none() && agent.is_none() {
        return Err(Problem::usage(
            "--daemonize needs somewhere to report to: a file for --output-to (not '-'), or \
             --external-agent",
        ));
    }
    let interval = match args.value("interval") {
        None => Duration::from_secs(5),
        Some(text) => duration::parse_ms(text).map(Duration::from_millis).ok_or_else(|| {
            Problem::usage(format!("'{text}' is not a valid duration, use for example 10s"))
        })?,
    };
    let (sections, bans) = sections(&args, form, words)?;
    let show = Show {
        sections,
        inactive: args.has("inactive"),
        detail: args.has("show-detail"),
        description: args.has("show-description"),
        timing: args.has("timing-details"),
        by_node: args.has("group-by-node"),
        every_fencing: args.value("fence-history") == Some("3"),
        brief: args.has("brief"),
        ..Show::default()
    };
    let page = Page {
        title: owned_value("html-title"),
        stylesheet: owned_value("html-stylesheet"),
        refresh_s: (daemon || to.is_some()).then_some(interval.as_secs()),
    };
    Ok(Action::Status(Box::new(Config {
        form,
        show,
        page,
        node: owned_value("node"),
        resource: owned_value("resource"),
        bans,
        headless: args.has("hide-headers"),
        to,
        file: owned_value("xml-file"),
        simple: args.has("simple-status"),
        // XML and HTML are written only once, except with `--daemonize`.
        once: args.has("one-shot") || args.has("xml-file") || (form != Form::Text && !daemon),
        fancy: !args.has("disable-ncurses") && args.value("output-as") != Some("text"),
        interval: interval.max(Duration::from_millis(100)),
        daemon,
        pid_file: owned_value("pid-file"),
        agent,
        recipient: owned_value("external-recipient"),
        watch_fencing: args.has("watch-fencing"),
    })))
}

/// Returns the sections to show, and the id prefix of the bans. Later options override earlier ones.
fn sections(args: &Args, form: Form, words: &[String]) -> Result<(Sections, String), Problem> {
    let all = match form {
        // In text, `all` omits the options section, which would usually list only the defaults.
        Form::Text => Sections::ALL.without(Sections::of(Section::Options)),
        _ => Sections::ALL,
    };
    let default = if matches!(form, Form::Xml | Form::OldXml) { all } else { Sections::DEFAULT };
    let (mut shown, mut bans) = (default, String::new());
    for (name, value) in &args.in_order {
        let value = value.as_deref().unwrap_or_default();
        let added = match *name {
            "include" | "exclude" => {
                for word in value.split(',') {
                    apply_section_word(&mut shown, &mut bans, (default, all), *name == "include", word)?;
                }
                continue;
            }
            "show-node-attributes" => Sections::of(Section::Attributes),
            "failcounts" => Sections::of(Section::Failcounts),
            "operations" | "timing-details" => Sections::of(Section::Operations),
            "tickets" => Sections::of(Section::Tickets),
            "neg-locations" => {
                value.clone_into(&mut bans);
                Sections::of(Section::Bans)
            }
            "hide-headers" => {
                shown = shown.without(Sections::SUMMARY);
                continue;
            }
            "quiet" => {
                shown = shown.without(Sections::of(Section::Times));
                continue;
            }
            "fence-history" => {
                shown = shown.without(Sections::FENCING_ALL);
                match value {
                    "0" => Sections::NONE,
                    "1" => Sections::FENCING,
                    "" | "2" | "3" => Sections::FENCING_ALL,
                    _ => return Err(Problem::usage("Fence history must be 0-3")),
                }
            }
            _ => continue,
        };
        shown = shown.with(added);
    }
    if words
        .iter()
        .any(|word| word.len() == 3 && word.starts_with("-m") && word.as_bytes()[2].is_ascii_digit())
    {
        eprintln!("'-m0' is deprecated; write '-m 0'");
    }
    Ok((shown, bans))
}

/// Applies one word of `--include` or `--exclude` to the shown sections and to the prefix of the bans.
fn apply_section_word(
    shown: &mut Sections,
    bans: &mut String,
    (default, all): (Sections, Sections),
    include: bool,
    word: &str,
) -> Result<(), Problem> {
    let names = || {
        let option = if include { "--include" } else { "--exclude" };
        Problem::usage(format!("{option} options: {}", Sections::NAMES))
    };
    match (word, include) {
        ("", _) => {}
        ("all", true) | ("none", false) => *shown = all,
        ("none", true) | ("all", false) => *shown = Sections::NONE,
        ("default" | "defaults", true) => *shown = shown.with(default),
        _ => {
            let (name, prefix) = word.split_once(':').unwrap_or((word, ""));
            let sections = Sections::named(name).ok_or_else(names)?;
            if name == "bans" {
                prefix.clone_into(bans);
            }
            *shown = if include { shown.with(sections) } else { shown.without(sections) };
        }
    }
    Ok(())
}
