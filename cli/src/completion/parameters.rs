//! Candidates that come from metadata: agents, their parameters, meta attributes and cluster properties.

use super::candidates::Candidate;
use rhapsody_agents_catalog::{AgentName, Agents, Described, Metadata, Parameter};

/// The keywords after which `name=value` no longer means a parameter of the agent.
const KEYWORDS: &[&str] = &["op", "meta", "clone", "promotable", "group", "bundle"];

/// None if the word after `words` is none of these.
pub fn candidates(words: &[&str], current: &str, file: Option<&str>) -> Option<Vec<Candidate>> {
    let agents = crate::target_file::agents();
    let agents = agents.as_ref();
    let stonith = words.first() == Some(&"stonith");
    Some(match *words {
        ["resource" | "stonith", "create"] => Vec::new(),
        ["resource" | "stonith", "create", _] | ["resource" | "stonith", "describe"] => {
            let installed = agents.installed().into_iter().filter(|name| name.is_stonith() == stonith);
            installed
                .map(|name| (if stonith { name.kind } else { name.to_string() }, "agent".to_owned()))
                .collect()
        }
        ["resource" | "stonith", "create", _, agent, ref rest @ ..] => {
            of_agent(agents, agent, rest, current)?
        }
        ["resource" | "stonith", "update", id, ref rest @ ..] => {
            of_agent(agents, &agent_of(id, file)?, rest, current)?
        }
        ["resource" | "stonith", "meta", _, ref rest @ ..]
        | ["resource", "defaults", "update", ref rest @ ..] => {
            assignments(&agents.described(Described::PrimitiveMeta), rest, current)
        }
        ["property", "set", ref rest @ ..] => {
            assignments(&agents.described(Described::ClusterProperties), rest, current)
        }
        ["property", "unset" | "config" | "list" | "defaults" | "describe", ..] => {
            let properties = agents.described(Described::ClusterProperties);
            properties.parameters.iter().map(|property| (property.name.clone(), about(property))).collect()
        }
        _ => return None,
    })
}

fn agent_of(id: &str, file: Option<&str>) -> Option<String> {
    let cib = super::cib(file)?;
    let mut all = cib.descendants(cib.resources()?);
    let primitive = all.find(|e| cib.name(*e) == "primitive" && cib.attr(*e, "id") == Some(id))?;
    let name = AgentName::new(
        cib.attr(primitive, "class")?,
        cib.attr(primitive, "provider"),
        cib.attr(primitive, "type")?,
    );
    Some(name.to_string())
}

fn of_agent(agents: &dyn Agents, agent: &str, typed: &[&str], current: &str) -> Option<Vec<Candidate>> {
    match typed.iter().rfind(|word| KEYWORDS.contains(word)) {
        Some(&"meta") => {
            return Some(assignments(&agents.described(Described::PrimitiveMeta), typed, current));
        }
        Some(_) => return None,
        None => {}
    }
    // Asking for metadata runs the agent, so a name from a CIB counts only if it is in the list.
    let name = agents.installed().into_iter().find(|name| name.to_string() == agent || name.kind == agent)?;
    let mut found = assignments(&*agents.metadata(&name).ok()?, typed, current);
    if name.is_stonith() {
        found.extend(assignments(&agents.described(Described::FencingDevice), typed, current));
    }
    found.extend(
        [("op", "operations"), ("meta", "meta attributes")]
            .map(|(word, about)| (word.to_owned(), about.to_owned())),
    );
    Some(found)
}

/// `name=` for each parameter that is not set yet or, after the equals sign, its possible values.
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
    let open =
        metadata.parameters.iter().filter(|one| !one.deprecated && !one.generated && !is_set(&one.name));
    open.map(|parameter| (format!("{}=", parameter.name), about(parameter))).collect()
}

fn about(parameter: &Parameter) -> String {
    parameter.shortdesc.clone().unwrap_or_default()
}
