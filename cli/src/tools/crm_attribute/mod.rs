//! `crm_attribute`: queries and changes cluster options and node attributes.

mod change;
mod selection;

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::store::Store;
use super::xml::{add, print_xml_result};
use super::{live_attributes, option_lists};
use rhapsody_agents_catalog::Described;
use selection::Selection;

const OPTIONS: &[Opt] = &[
    (NO_LETTER, "output-as", Arg::Yes),
    (NO_LETTER, "output-to", Arg::Yes),
    ('L', "list-options", Arg::Yes),
    (NO_LETTER, "all", Arg::No),
    (NO_LETTER, "score", Arg::No),
    ('i', "id", Arg::Yes),
    (NO_LETTER, "attr-id", Arg::Yes),
    ('n', "name", Arg::Yes),
    (NO_LETTER, "attr-name", Arg::Yes),
    ('P', "pattern", Arg::Yes),
    ('p', "promotion", Arg::Maybe),
    ('s', "set-name", Arg::Yes),
    ('D', "delete", Arg::No),
    (NO_LETTER, "delete-attr", Arg::No),
    ('G', "query", Arg::No),
    (NO_LETTER, "get-value", Arg::No),
    ('v', "update", Arg::Yes),
    (NO_LETTER, "attr-value", Arg::Yes),
    ('d', "default", Arg::Yes),
    ('l', "lifetime", Arg::Yes),
    ('N', "node", Arg::Yes),
    ('U', "uname", Arg::Yes),
    ('t', "type", Arg::Yes),
    ('z', "utilization", Arg::No),
    ('V', "verbose", Arg::No),
    ('q', "quiet", Arg::No),
    ('Q', "Quiet", Arg::No),
    ('!', "inhibit-policy-engine", Arg::No),
    ('h', "help", Arg::No),
    ('?', "help-all", Arg::No),
    ('$', "version", Arg::No),
];

/// The commands, and the names of each option that has several. In each group the last one counts.
pub(super) const ALTERNATIVES: &[&[&str]] = &[
    &["query", "get-value", "update", "attr-value", "delete", "delete-attr", "list-options"],
    &["name", "attr-name"],
    &["id", "attr-id"],
    &["node", "uname"],
    &["type", "lifetime"],
];

const HELP: &str =
    "Usage: crm_attribute [-N NODE] [-l reboot|forever] [-t SECTION] [-p [RESOURCE]] [-z] [-s SET]
       -n NAME | -P PATTERN  -G | -v VALUE | -D  [-i ID] [-d DEFAULT] [-q] [--output-as=text|xml]
       --list-options=cluster [--all]
Query and change cluster options and node attributes.
SECTION: crm_config, rsc_defaults, op_defaults, nodes, status";

/// The value of `--output-as`, or `--quiet` for text.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    Text,
    Quiet,
    Xml,
}

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse_forceable(OPTIONS, words)?.last_of_each(ALTERNATIVES);
    if args.has("help") || args.has("help-all") {
        say!("{HELP}");
        return Ok(Exit::Ok);
    }
    if let Some(kind) = args.value("list-options") {
        return list_options(kind, &args, words);
    }
    let mut store = Store::open("crm_attribute")?;
    let selection = Selection::parse(&args, &mut store)?;
    let format = if args.value("output-as") == Some("xml") {
        Format::Xml
    } else if args.has_any(&["quiet", "Quiet"]) {
        Format::Quiet
    } else {
        Format::Text
    };
    if selection.pattern.is_some() {
        args.warn_ignored(&["name", "attr-name"], "--pattern selects the attributes");
    }
    if selection.live_node(&store).is_some() {
        args.warn_ignored(&["set-name", "id", "attr-id"], "a transient attribute has only its name here");
    }
    if let Some(value) = args.value("update").or(args.value("attr-value")) {
        change::update(&mut store, &selection, value, format)
            .map_err(|problem| explain_denied_update(problem, &selection, value))?;
    } else if args.has("delete") || args.has("delete-attr") {
        change::delete(&mut store, &selection, format)?;
    } else {
        return query(&mut store, &selection, &args, format, words);
    }
    match format {
        Format::Text | Format::Quiet => Ok(Exit::Ok),
        Format::Xml => print_xml_result("crm_attribute", words, |_, _| {}),
    }
}

fn list_options(kind: &str, args: &Args, words: &[String]) -> Outcome {
    if kind != "cluster" {
        return Err(Problem::usage(format!(
            "Invalid --list-options value '{kind}'. Allowed values: cluster"
        )));
    }
    option_lists::print("crm_attribute", words, Described::ClusterProperties, args)
}

/// Adds the attribute and its location to the error of an update that was not permitted.
fn explain_denied_update(problem: Problem, selection: &Selection, value: &str) -> Problem {
    let (Exit::Privilege, Some(name)) = (problem.exit, &selection.name) else { return problem };
    let section = selection.location.scope();
    let set = selection.set_id.as_deref().unwrap_or("<null>");
    let text = format!("Error setting {name}={value} (section={section}, set={set}): {}", problem.text);
    Problem::new(Exit::Privilege, text)
}

/// Prints the selected attributes, or the value of `--default` if there are none.
fn query(store: &mut Store, selection: &Selection, args: &Args, format: Format, words: &[String]) -> Outcome {
    let mut values = current_values(store, selection)?;
    if values.is_empty() {
        let default = args.value("default").ok_or_else(Problem::no_such_attribute)?;
        values.push((selection.name.clone().unwrap_or_default(), default.to_owned()));
    }
    let scope = selection.location.scope();
    if format == Format::Xml {
        return print_xml_result("crm_attribute", words, |doc, root| {
            for (name, value) in &values {
                add(doc, root, "attribute", &[("name", name), ("value", value), ("scope", scope)]);
            }
        });
    }
    for (name, value) in &values {
        if format == Format::Quiet {
            say!("{value}");
        } else {
            let id = selection.id.as_ref().map(|id| format!(" id={id}")).unwrap_or_default();
            say!("scope={scope}{id} name={name} value={value}");
        }
    }
    Ok(Exit::Ok)
}

/// Returns the selected names and values. A live node's transient attribute is requested from the engine, because a
/// value that was just set may not be in the CIB yet.
fn current_values(store: &mut Store, selection: &Selection) -> Result<Vec<(String, String)>, Problem> {
    if let Some(node) = selection.live_node(store)
        && let Some(name) = &selection.name
        && selection.pattern.is_none()
    {
        let attributes = live_attributes::read(store, name, Some(node))?;
        return Ok(attributes
            .into_iter()
            .filter_map(|attribute| Some((attribute.name, attribute.value?)))
            .collect());
    }
    Ok(selection.read(store)?.into_iter().map(|attribute| (attribute.name, attribute.value)).collect())
}
