//! Checks that the commands printed by `--output-format cmd` rebuild the same configuration.

use super::{RICH, Runner};
use crate::commands::NOUNS;
use crate::commands::config::export;
use crate::shell;
use rhapsody_cib::Cib;
use rhapsody_ops::property::config::READONLY;
use serde_json::Value::{self, Array, Null, Object};
use std::collections::BTreeSet;

/// The CIB sections that each noun's commands create.
const SECTIONS: &[(&str, &[&str])] = &[
    ("acl", &["acls"]),
    ("alert", &["alerts"]),
    (
        "config",
        &[
            "crm_config",
            "resources",
            "constraints",
            "rsc_defaults",
            "op_defaults",
            "fencing-topology",
            "tags",
            "acls",
            "alerts",
        ],
    ),
    ("constraint", &["constraints"]),
    ("node", &[]),
    ("property", &["crm_config"]),
    // Sections that refer to resources must be cleared together with them.
    ("resource", &["resources", "constraints", "rsc_defaults", "op_defaults", "fencing-topology", "tags"]),
    ("stonith", &["resources", "constraints", "fencing-topology", "tags"]),
    ("tag", &["tags"]),
];

/// Returns the rich CIB without the objects that the noun's commands create.
pub fn without(noun: &str) -> Cib {
    let mut cib = Cib::parse(RICH).unwrap();
    let (_, sections) = SECTIONS
        .iter()
        .find(|(name, _)| *name == noun)
        .unwrap_or_else(|| panic!("'{noun}' is not in the table"));
    for name in *sections {
        if let Some(section) = cib.section(name) {
            cib.clear(section);
        }
    }
    if matches!(noun, "node" | "config")
        && let Some(nodes) = cib.nodes()
    {
        let nodes: Vec<_> = cib.children(nodes).collect();
        nodes.into_iter().for_each(|node| cib.clear(node));
    }
    cib
}

/// Runs the printed commands on a CIB that lacks their objects, and compares the result with the original. Returns
/// false if the command has no `cmd` format.
fn check(noun: &str, command: &str) -> Result<bool, String> {
    let mut original = Runner::rich();
    let Ok(mut commands) = original.line(&format!("{command} --output-format cmd")) else {
        // The command supports JSON but not `cmd`.
        return Ok(false);
    };
    if noun == "node" {
        // `node attribute` and `node utilization` each print only their own commands, but their JSON contains both.
        let other = if command.contains("utilization") { "attribute" } else { "utilization" };
        commands.push_str(&original.line(&format!("node {other} --output-format cmd")).unwrap_or_default());
    }
    let lines =
        shell::commands(&commands).map_err(|(line, text)| format!("{command}: line {line}: {text}"))?;
    if lines.is_empty() {
        return Err(format!("{command}: the rich CIB has nothing for it to print"));
    }
    let mut rebuilt = Runner::new(without(noun));
    for line in lines {
        let text = line.words.join(" ");
        rebuilt.run(&line.words).map_err(|()| format!("{command}: refused: {text}"))?;
    }
    let json = format!("{command} --output-format json");
    let (expected, actual) = (original.line(&json), rebuilt.line(&json));
    let (expected, actual) = (expected.unwrap_or_default(), actual.unwrap_or_default());
    let value = |text: &str| -> Value { serde_json::from_str(text).unwrap_or_default() };
    let differences = differences(&value(&expected), &value(&actual), command);
    match differences.is_empty() && !expected.is_empty() {
        true => Ok(true),
        false => Err(format!("{command} makes something else:\n  {}", differences.join("\n  "))),
    }
}

/// Returns the paths at which two values differ. It ignores what commands cannot express: the ids of sets and pairs,
/// the order of kinds of resources, and properties that the cluster sets itself.
fn differences(expected: &Value, actual: &Value, path: &str) -> Vec<String> {
    match (expected, actual) {
        (Object(left), Object(right)) => {
            let names: BTreeSet<&String> = left.keys().chain(right.keys()).collect();
            let in_pairs = left.contains_key("scope")
                || left.contains_key("nvpairs")
                || left.contains_key("value") && left.contains_key("name");
            names
                .into_iter()
                .filter(|name| !(name.as_str() == "id" && in_pairs || name.as_str() == "set_id"))
                .flat_map(|name| {
                    let (left, right) = (left.get(name).unwrap_or(&Null), right.get(name).unwrap_or(&Null));
                    // A command that sets one role of a colocation also sets the other.
                    let role = name == "resource_role" && left.is_null() && right == "Started";
                    if role { Vec::new() } else { differences(left, right, &format!("{path}.{name}")) }
                })
                .collect()
        }
        // A new resource always gets a monitor operation.
        (Array(left), Array(right)) if path.ends_with(".operations") && !left.iter().any(is_monitor) => {
            let right = right.iter().filter(|op| !is_monitor(op)).cloned().collect();
            differences(expected, &Array(right), path.trim_end_matches("s"))
        }
        (Array(left), Array(right)) => {
            let (left, right) = (sorted(left), sorted(right));
            if left.len() != right.len() {
                return vec![format!("{path}: {left:?} became {right:?}")];
            }
            let pairs = left.into_iter().zip(right).enumerate();
            pairs
                .flat_map(|(at, (left, right))| differences(&left, &right, &format!("{path}[{at}]")))
                .collect()
        }
        (left, right) if left == right => Vec::new(),
        (left, right) => vec![format!("{path}: {left} became {right}")],
    }
}

fn is_monitor(op: &Value) -> bool {
    op["name"] == "monitor"
}

/// Sorts lists of named objects, whose order does not matter. Lists of members are plain strings, and keep their order.
fn sorted(values: &[Value]) -> Vec<Value> {
    let key = |value: &Value| {
        let name = value.get("name").or_else(|| value.get("id"))?.as_str()?;
        Some(format!("{name} {}", value.get("interval").unwrap_or_default()))
    };
    let is_user_set = |value: &&Value| value["name"].as_str().is_none_or(|name| !READONLY.contains(&name));
    // An empty set of attributes has no effect.
    let is_not_empty = |value: &&Value| value["nvpairs"].as_array().is_none_or(|pairs| !pairs.is_empty());
    let mut values: Vec<Value> = values.iter().filter(is_user_set).filter(is_not_empty).cloned().collect();
    if values.iter().all(|value| key(value).is_some()) {
        values.sort_by_key(key);
    }
    values
}

/// Rebuilds the whole configuration from its commands, and compares it. The check is skipped if the export warns of
/// omissions.
pub fn whole(original: &mut Runner) -> Result<(), String> {
    let json = "config --output-format json";
    let read = |text: String| -> Value { serde_json::from_str(&text).unwrap_or_default() };
    let expected = original.line(json).map_err(|()| "no JSON".to_owned())?;
    let exported = export::commands(&serde_json::from_str(&expected).map_err(|error| error.to_string())?);
    if !exported.warnings.is_empty() {
        return Ok(());
    }
    let mut rebuilt = Runner::new(without("config"));
    for lines in &exported.commands {
        let text = lines.join("\n").replace('\n', " ");
        for line in shell::commands(&text).map_err(|(_, problem)| problem)? {
            // A command that needed `--force` originally needs it again.
            let forced: Vec<String> =
                std::iter::once("--force".to_owned()).chain(line.words.iter().skip(1).cloned()).collect();
            let done = rebuilt.run(&line.words).or_else(|()| rebuilt.run(&forced));
            done.map_err(|()| format!("refused: {text}"))?;
        }
    }
    let actual = rebuilt.line(json).map_err(|()| "no JSON".to_owned())?;
    let differences = differences(&read(expected), &read(actual), "config");
    if differences.is_empty() { Ok(()) } else { Err(differences.join("\n")) }
}

#[test]
fn printed_commands_rebuild_the_same_configuration() {
    let mut wrong = Vec::new();
    let mut tried = Vec::new();
    for noun in NOUNS {
        for verb in noun.verbs {
            // Skip commands that need an id, and aliases of other commands.
            let named = verb.words.is_empty()
                || crate::help::synopsis(noun.name, verb).starts_with('<')
                || crate::help::synopsis(noun.name, verb) == "[<command>]";
            if named || !verb.options.contains(&"--output-format") || !verb.options.contains(&"-f") {
                continue;
            }
            let command = format!("{} {}", noun.name, verb.words);
            match check(noun.name, &command) {
                Ok(true) => tried.push(command),
                Ok(false) => {}
                Err(problem) => wrong.push(problem),
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(tried.len() >= 14, "only {tried:?} print commands");
}

#[test]
fn applying_an_export_is_idempotent() {
    let mut original = Runner::rich();
    let expected = original.line("config --output-format json").unwrap();
    let commands = original.apply(&expected).unwrap();
    assert!(commands.is_empty(), "{commands:#?}");
    // Applying the export to an empty CIB creates everything, and a second run changes nothing.
    let mut empty = Runner::new(without("config"));
    let commands = empty.apply(&expected).unwrap();
    assert!(!commands.is_empty());
    let commands = empty.apply(&expected).unwrap();
    assert!(commands.is_empty(), "{commands:#?}");
    // Applying an empty configuration removes everything again.
    let mut runner = Runner::new(without("config"));
    let nothing = runner.line("config --output-format json").unwrap();
    empty.apply(&nothing).unwrap();
    assert!(empty.apply(&nothing).unwrap().is_empty());
    let resources = empty.cib().resources().unwrap();
    assert_eq!(empty.cib().children(resources).count(), 0);
}
