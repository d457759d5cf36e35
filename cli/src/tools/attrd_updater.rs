//! `attrd_updater`: sets, queries and deletes a transient node attribute.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::live_attributes;
use super::store::Store;
use super::store::guards::Override;
use super::xml::{add, print_success};
use rhapsody_cib::{Document, duration};
use rhapsody_reports::core::{AttributeValue, PRIVATE};

/// As in the original tool, `--section`, `--lifetime` and `--quiet` have no effect.
const OPTIONS: &[Opt] = &[
    (NO_LETTER, "output-as", Arg::Yes),
    (NO_LETTER, "output-to", Arg::Yes),
    ('n', "name", Arg::Yes),
    ('P', "pattern", Arg::Yes),
    ('U', "update", Arg::Yes),
    ('v', "attr-value", Arg::Yes),
    ('B', "update-both", Arg::Yes),
    ('Y', "update-delay", Arg::No),
    ('Q', "query", Arg::No),
    ('D', "delete", Arg::No),
    ('R', "refresh", Arg::No),
    ('d', "delay", Arg::Yes),
    ('s', "set", Arg::Yes),
    ('S', "section", Arg::Yes),
    ('N', "node", Arg::Yes),
    ('A', "all", Arg::No),
    ('l', "lifetime", Arg::Yes),
    ('p', "private", Arg::No),
    ('q', "quiet", Arg::No),
    ('V', "verbose", Arg::No),
    ('h', "help", Arg::No),
    ('$', "version", Arg::No),
];

/// Of several commands, the last one counts.
const COMMANDS: &[&str] =
    &["update", "attr-value", "update-both", "update-delay", "query", "delete", "refresh"];

const HELP: &str =
    "Usage: attrd_updater -n NAME [-N NODE] [-d SECONDS | -p] -U VALUE | -B VALUE | -Y | -Q [-A] | -D";

/// The `api-version` of this tool's XML output.
const XML_API_VERSION: &str = "2.25";

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?.last_of_each(&[COMMANDS]);
    // This tool has no option for that.
    Override { is_given: false, usage: "'crm_attribute --lifetime reboot --force'" }.set();
    if args.has("help") {
        say!("{HELP}");
        return Ok(Exit::Ok);
    }
    if args.has("refresh") {
        // Attribute values are sequenced like all other changes in the cluster, so there is nothing to send again.
        return print_success("attrd_updater", words);
    }
    let Some(name) = args.value("name") else {
        return Err(Problem::usage("Command requires --name argument"));
    };
    if args.has("pattern") {
        return Err(Problem::unimplemented("--pattern"));
    }
    let dampen_ms = parse_dampening(&args)?;
    let mut store = Store::open("attrd_updater")?;
    let local_node = store.local_node()?;
    let node = args.value("node").unwrap_or(&local_node);
    if args.has("query") {
        let attributes = query(&mut store, name, if args.has("all") { None } else { Some(node) })?;
        match args.value("output-as") {
            Some("xml") => print_xml(&attributes, words),
            _ => print_text(&attributes),
        }
        return Ok(Exit::Ok);
    }
    args.warn_ignored(&["set"], "a transient attribute has only its name here");
    update(&mut store, &args, name, node, dampen_ms)?;
    print_success("attrd_updater", words)
}

/// Returns the milliseconds by which the write to the CIB is delayed, or `None` to write at once. A private attribute,
/// which is never written to the CIB, has the special delay [`PRIVATE`].
fn parse_dampening(args: &Args) -> Result<Option<u64>, Problem> {
    let parse = |text: &str| {
        duration::parse_ms(text)
            .ok_or_else(|| Problem::usage(format!("'{text}' is not a valid delay, use for example 5s")))
    };
    let delay_ms = args.value("delay").map(parse).transpose()?;
    Ok(if args.has("private") { Some(PRIVATE) } else { delay_ms })
}

/// Runs one of the commands that change the attribute.
fn update(
    store: &mut Store,
    args: &Args,
    name: &str,
    node: &str,
    dampen_ms: Option<u64>,
) -> Result<(), Problem> {
    if let Some(text) = ["update", "attr-value", "update-both"].iter().find_map(|option| args.value(option)) {
        let value = live_attributes::resolve_value(store, name, node, text)?;
        return live_attributes::write(store, name, node, Some(value), dampen_ms);
    }
    if args.has("delete") {
        return live_attributes::write(store, name, node, None, dampen_ms);
    }
    if !args.has("update-delay") {
        return Err(Problem::usage(
            "one of --update, --update-both, --update-delay, --query and --delete is needed",
        ));
    }
    if !args.has("delay") {
        return Err(Problem::usage("--update-delay needs --delay"));
    }
    // Rhapsody does not store a delay with the attribute: each update brings its own. So there is no delay to change,
    // and `--update-delay` only writes the current value to the CIB at once, in case that write is still delayed.
    let value = live_attributes::current_value(store, name, node)?;
    live_attributes::write(store, name, node, value, None)
}

/// Returns the attribute on one node, or on all nodes. Fails if it has no value there.
fn query(store: &mut Store, name: &str, node: Option<&str>) -> Result<Vec<AttributeValue>, Problem> {
    let mut attributes = live_attributes::read(store, name, node)?;
    attributes.retain(|attribute| attribute.value.is_some());
    if attributes.is_empty() {
        let text = format!("Could not query value of {name}: attribute does not exist");
        return Err(Problem::new(Exit::NoSuch, text));
    }
    Ok(attributes)
}

fn print_text(attributes: &[AttributeValue]) {
    for AttributeValue { node, name, value } in attributes {
        say!("name=\"{name}\" host=\"{node}\" value=\"{}\"", value.as_deref().unwrap_or_default());
    }
}

fn print_xml(attributes: &[AttributeValue], words: &[String]) {
    let mut doc = Document::new("pacemaker-result");
    let root = doc.root();
    doc.set_attr(root, "api-version", XML_API_VERSION);
    doc.set_attr(root, "request", &format!("attrd_updater {}", words.join(" ")));
    for AttributeValue { node, name, value } in attributes {
        let value = value.as_deref().unwrap_or_default();
        add(
            &mut doc,
            root,
            "attribute",
            &[("name", name.as_str()), ("value", value), ("host", node.as_str())],
        );
    }
    add(&mut doc, root, "status", &[("code", "0"), ("message", "OK")]);
    say!("{}", doc.to_xml().trim_end());
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `ocf:pacemaker:ping` sets its first value with `-B`. Without the delay, the fastest node would get the services.
    #[test]
    fn every_kind_of_update_keeps_its_delay() {
        let delay_of = |line: &str| {
            let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
            Args::parse(OPTIONS, &words).and_then(|args| parse_dampening(&args)).ok()
        };
        for update in ["-U", "-v", "-B"] {
            assert_eq!(delay_of(&format!("-n pingd {update} 1 -d 3s")), Some(Some(3000)));
            assert_eq!(delay_of(&format!("-n pingd {update} 1 -d 3s -p")), Some(Some(PRIVATE)));
            assert_eq!(delay_of(&format!("-n pingd {update} 1")), Some(None));
        }
    }
}
