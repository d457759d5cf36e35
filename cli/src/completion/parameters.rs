//! Candidates that come from metadata: agents, their parameters, meta attributes and cluster properties.

use super::candidates::{Candidate, assigned_to, plain};
use super::line::Line;
use super::objects::Source;
use super::synopsis::{ORDER_ACTIONS, ROLES, SCORES};
use rhapsody_agents_catalog::{AgentName, Agents, Described, Metadata, Parameter};
use rhapsody_options::{CLONE_META, COROSYNC, OPERATION, PRIMITIVE_META, Setting, Support};
use rhapsody_requests::names::NamesOf;

const BOOLEANS: &[&str] = &["true", "false"];

/// The values of the options of constraints, which have no metadata.
const CONSTRAINT_VALUES: &[(&str, &[&str])] = &[
    ("kind", &["Mandatory", "Optional", "Serialize"]),
    ("symmetrical", BOOLEANS),
    ("sequential", BOOLEANS),
    ("require-all", BOOLEANS),
    ("action", ORDER_ACTIONS),
    ("role", ROLES),
    ("score", SCORES),
    ("resource-discovery", &["always", "never", "exclusive"]),
];

/// The options that all health checks have, with their values if they have few.
const CHECK_OPTIONS: &[(&str, &[&str])] = &[
    ("url", &[]),
    ("status", &[]),
    ("text", &[]),
    ("host_header", &[]),
    ("server_name", &[]),
    ("ca_file", &[]),
    ("insecure", BOOLEANS),
    ("port", &[]),
    ("host", &[]),
    ("command", &[]),
    ("shell", BOOLEANS),
    ("user", &[]),
    ("interface", &[]),
    ("timeout", &[]),
    ("fall", &[]),
    ("fail_open", BOOLEANS),
    ("interval", &[]),
    ("id", &[]),
];

/// Returns the candidates for the synopsis word `expected`, or `None` if it has no metadata. `current` is the text
/// typed so far.
pub fn from_metadata(expected: &str, line: &Line, current: &str, source: &Source) -> Option<Vec<Candidate>> {
    let agents = crate::agents::remote::of(source.remote.as_ref());
    let agents = agents.as_ref();
    let typed = line.arguments();
    Some(match (expected, line.words.as_slice()) {
        ("<agent>", _) => {
            let names = agents.installed().into_iter().filter(|name| !name.is_stonith());
            names.map(|name| Candidate::new(name.to_string(), "agent")).collect()
        }
        ("<fence agent>", _) => {
            let names = agents.installed().into_iter().filter(AgentName::is_stonith);
            names.map(|name| Candidate::new(name.kind, "agent")).collect()
        }
        ("<check>", _) => check_options(typed, current),
        // The metadata below is that of resources, and does not apply to the settings of alerts.
        (_, ["alert", ..]) => return None,
        ("<parameters>", [_, "create", _, agent, ..]) => agent_parameters(agents, agent, typed, current)?,
        ("<parameters>", [_, "update", id, ..]) => {
            agent_parameters(agents, &source.names(&NamesOf::new(&[], Some(id)))?.agent?, typed, current)?
        }
        ("<meta>", _) | ("<name>=<value>", ["resource", "defaults", ..]) => settings(PRIMITIVE_META, current),
        ("<clone meta>", _) => settings(CLONE_META, current),
        ("<operation options>", _) | ("<name>=<value>", ["resource", "op", ..]) => {
            settings(OPERATION, current)
        }
        ("<property>=<value>", _) => {
            assignments(&agents.described(Described::ClusterProperties), typed, current)
        }
        ("<property>", _) => {
            let properties = &agents.described(Described::ClusterProperties).parameters;
            properties.iter().map(|property| Candidate::new(&property.name, description(property))).collect()
        }
        ("<option path>", _) => corosync_options(),
        _ => return None,
    })
}

fn check_options(typed: &[&str], current: &str) -> Vec<Candidate> {
    if let Some((name, _)) = current.split_once('=') {
        let values =
            CHECK_OPTIONS.iter().filter(|(option, _)| *option == name).flat_map(|(_, values)| *values);
        return assigned_to(name, plain(values.copied()));
    }
    let options = CHECK_OPTIONS.iter().map(|(name, _)| Candidate::new(format!("{name}="), "check"));
    options.filter(|option| !typed.iter().any(|word| word.starts_with(&option.word))).collect()
}

/// Returns the candidates for a list of `name=value` pairs whose names are known only from its help text.
pub fn from_help_text(help_text: &str, current: &str) -> Vec<Candidate> {
    let names = option_names(help_text);
    let Some((typed_name, _)) = current.split_once('=') else {
        return names.iter().map(|name| Candidate::new(format!("{name}="), "")).collect();
    };
    match CONSTRAINT_VALUES.iter().find(|(name, _)| *name == typed_name) {
        Some((_, values)) if names.iter().any(|name| name == typed_name) => {
            assigned_to(typed_name, plain(values.iter().copied()))
        }
        _ => Vec::new(),
    }
}

/// Returns `kind` and `id` for a help text such as `As name=value: kind (Mandatory or Optional), id.`
fn option_names(help_text: &str) -> Vec<String> {
    let Some((_, list)) = help_text.split_once("name=value: ") else { return Vec::new() };
    let without_parentheses: String =
        list.split('(').map(|part| part.split_once(')').map_or(part, |(_, after)| after)).collect();
    let first_sentence = without_parentheses.split(['.', ';']).next().unwrap_or_default();
    let items = first_sentence.replace(" and ", ",").replace(" or ", ",");
    // An item with a space is prose, not a name.
    items
        .split(',')
        .map(str::trim)
        .filter(|item| !item.is_empty() && !item.contains(' '))
        .map(str::to_owned)
        .collect()
}

/// Returns `name=` for each setting. After the equals sign, returns the setting's possible values.
fn settings(table: &[Setting], current: &str) -> Vec<Candidate> {
    let Some((name, _)) = current.split_once('=') else {
        return table.iter().map(|row| Candidate::new(format!("{}=", row.name), row.meaning)).collect();
    };
    let values = match table.iter().find(|row| row.name == name).map_or("", |row| row.kind) {
        "boolean" => plain(BOOLEANS.iter().copied()),
        "score" => plain(SCORES.iter().copied()),
        kind => plain(kind.strip_prefix("select:").unwrap_or_default().split(',')),
    };
    assigned_to(name, values)
}

/// Returns the paths of the options of corosync.conf that have an effect, except for patterns.
fn corosync_options() -> Vec<Candidate> {
    let rows = COROSYNC.iter().filter(|row| row.support == Support::Honoured && !row.name.contains('*'));
    rows.map(|row| Candidate::new(row.name, row.meaning)).collect()
}

fn agent_parameters(
    agents: &dyn Agents,
    agent: &str,
    typed: &[&str],
    current: &str,
) -> Option<Vec<Candidate>> {
    // Reading metadata runs the agent, so a name from a CIB is used only if it is an installed agent.
    let name = agents.installed().into_iter().find(|name| name.to_string() == agent || name.kind == agent)?;
    let mut candidates = assignments(&*agents.metadata(&name).ok()?, typed, current);
    if name.is_stonith() {
        candidates.extend(assignments(&agents.described(Described::FencingDevice), typed, current));
    }
    Some(candidates)
}

/// Returns `name=` for each parameter that is not set yet. After the equals sign, returns the parameter's possible
/// values.
fn assignments(metadata: &Metadata, typed: &[&str], current: &str) -> Vec<Candidate> {
    if let Some((name, _)) = current.split_once('=') {
        let values: Vec<&str> = match metadata.parameter(name) {
            Some(Parameter { enum_values: Some(values), .. }) => values.iter().map(String::as_str).collect(),
            Some(parameter) if parameter.kind == "boolean" => BOOLEANS.to_vec(),
            _ => Vec::new(),
        };
        return values.into_iter().map(|value| Candidate::new(format!("{name}={value}"), "")).collect();
    }
    let typed_names: Vec<&str> =
        typed.iter().filter_map(|word| word.split_once('=')).map(|(name, _)| name).collect();
    metadata
        .parameters
        .iter()
        .filter(|parameter| !parameter.deprecated && !parameter.generated)
        .filter(|parameter| !typed_names.contains(&parameter.name.as_str()))
        .map(|parameter| Candidate::new(format!("{}=", parameter.name), description(parameter)))
        .collect()
}

fn description(parameter: &Parameter) -> &str {
    parameter.shortdesc.as_deref().unwrap_or_default()
}
