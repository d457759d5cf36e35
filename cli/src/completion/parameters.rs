//! Candidates that come from metadata: agents, their parameters, meta attributes and cluster properties.

use super::arguments::{listed, prefixed};
use super::candidates::Candidate;
use super::synopsis::ROLES;
use rhapsody_agents_catalog::{AgentName, Agents, Described, Metadata, Parameter};
use rhapsody_cib::Cib;
use rhapsody_options::{CLONE_META, COROSYNC, OPERATION, PRIMITIVE_META, Setting, Support};

/// The values of the options of constraints, which have no metadata.
const VALUES: &[(&str, &str)] = &[
    ("kind", "Mandatory|Optional|Serialize"),
    ("symmetrical", "true|false"),
    ("sequential", "true|false"),
    ("require-all", "true|false"),
    ("action", "start|stop|promote|demote"),
    ("role", ROLES),
    ("score", "INFINITY|-INFINITY"),
    ("resource-discovery", "always|never|exclusive"),
];

/// Returns `None` if the synopsis word `expected` has no metadata. `typed` is the part of `words` after the command's
/// name.
pub fn candidates<'a>(
    expected: &str,
    words: &[&str],
    typed: &[&str],
    current: &str,
    cib: &dyn Fn() -> Option<&'a Cib>,
) -> Option<Vec<Candidate>> {
    let agents = crate::target_file::agents();
    let agents = agents.as_ref();
    Some(match (expected, words) {
        ("<agent>" | "<fence agent>", _) => {
            let stonith = expected == "<fence agent>";
            let installed = agents.installed().into_iter().filter(|name| name.is_stonith() == stonith);
            installed
                .map(|name| (if stonith { name.kind } else { name.to_string() }, "agent".to_owned()))
                .collect()
        }
        (_, ["alert", ..]) => return None,
        ("<parameters>", [_, "create", _, agent, ..]) => agent_parameters(agents, agent, typed, current)?,
        ("<parameters>", [_, "update", id, ..]) => {
            agent_parameters(agents, &agent_of(id, cib()?)?, typed, current)?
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
            let properties = agents.described(Described::ClusterProperties);
            properties.parameters.iter().map(|property| (property.name.clone(), about(property))).collect()
        }
        ("<option path>", _) => {
            let honoured =
                COROSYNC.iter().filter(|row| row.support == Support::Honoured && !row.name.contains('*'));
            honoured.map(|row| (row.name.to_owned(), row.meaning.to_owned())).collect()
        }
        _ => return None,
    })
}

fn settings(table: &[Setting], current: &str) -> Vec<Candidate> {
    let Some((name, _)) = current.split_once('=') else {
        return table.iter().map(|row| (format!("{}=", row.name), row.meaning.to_owned())).collect();
    };
    let values = match table.iter().find(|row| row.name == name).map_or("", |row| row.kind) {
        "boolean" => "true|false".to_owned(),
        "score" => "INFINITY|-INFINITY".to_owned(),
        kind => kind.strip_prefix("select:").unwrap_or_default().replace(',', "|"),
    };
    prefixed(name, listed(&values))
}

/// Takes the option names from the first sentence of a help text, such as
/// `As name=value: kind (Mandatory or Optional), id.`
pub fn described(about: &str, current: &str) -> Vec<Candidate> {
    let list = about.split_once("name=value: ").map_or("", |(_, list)| list);
    let outside: String =
        list.split('(').map(|part| part.split_once(')').map_or(part, |(_, after)| after)).collect();
    let sentence =
        outside.split(['.', ';']).next().unwrap_or_default().replace(" and ", ",").replace(" or ", ",");
    let mut names = sentence.split(',').map(str::trim).filter(|name| !name.is_empty() && !name.contains(' '));
    let Some((name, _)) = current.split_once('=') else {
        return names.map(|name| (format!("{name}="), String::new())).collect();
    };
    let values = VALUES.iter().find(|(known, _)| *known == name).filter(|_| names.any(|known| known == name));
    prefixed(name, listed(values.map_or("", |(_, values)| values)))
}

fn agent_of(id: &str, cib: &Cib) -> Option<String> {
    let mut all = cib.descendants(cib.resources()?);
    let primitive = all.find(|e| cib.name(*e) == "primitive" && cib.attr(*e, "id") == Some(id))?;
    let name = AgentName::new(
        cib.attr(primitive, "class")?,
        cib.attr(primitive, "provider"),
        cib.attr(primitive, "type")?,
    );
    Some(name.to_string())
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
        let values = match metadata.parameter(name) {
            Some(Parameter { enum_values: Some(values), .. }) => values.iter().map(String::as_str).collect(),
            Some(parameter) if parameter.kind == "boolean" => vec!["true", "false"],
            _ => Vec::new(),
        };
        return values.into_iter().map(|value| (format!("{name}={value}"), String::new())).collect();
    }
    let is_set =
        |name: &str| typed.iter().any(|word| word.split_once('=').is_some_and(|(set, _)| set == name));
    let unset = metadata
        .parameters
        .iter()
        .filter(|candidate| !candidate.deprecated && !candidate.generated && !is_set(&candidate.name));
    unset.map(|parameter| (format!("{}=", parameter.name), about(parameter))).collect()
}

fn about(parameter: &Parameter) -> String {
    parameter.shortdesc.clone().unwrap_or_default()
}
