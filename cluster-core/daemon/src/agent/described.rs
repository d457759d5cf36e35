//! Reads the parts of a resource agent's metadata that the operation history needs: reloadable and secret parameters.

use super::AgentLocations;
use rhapsody_agents_run::exec::{Command, End, Finished};
use rhapsody_cib::Document;
use rhapsody_node::{Agent, agent_name};
use rhapsody_transition::ActionResource;
use serde::{Deserialize, Serialize};

/// The timeout of the `meta-data` action.
const TIMEOUT_MS: u64 = 5_000;
const METADATA_BYTES_MAX: usize = 1 << 20;
/// Parameters that are secret even if the metadata does not mark them as private.
const SECRET_PARAMETERS: [&str; 2] = ["passwd", "password"];

/// The `meta-data` call of an OCF agent. `None` if it is not installed, or for other classes, which have no
/// parameters.
pub fn metadata_command(locations: &AgentLocations, resource: &ActionResource) -> Option<Command> {
    if resource.class != "ocf" {
        return None;
    }
    let provider = resource.provider.as_deref().unwrap_or("heartbeat");
    let (program, leading_args) = locations.ocf_agent(provider, &resource.agent)?;
    let mut command = Command::new(program);
    locations.surroundings.give(&mut command);
    command.args = leading_args;
    command.args.push("meta-data".to_owned());
    command.env.insert("OCF_ROOT".to_owned(), locations.ocf_root.to_string_lossy().into_owned());
    command.timeout_ms = TIMEOUT_MS;
    command.stdout_bytes_max = METADATA_BYTES_MAX;
    Some(command)
}

/// The facts that were read from an agent's metadata.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Described {
    pub agent: Agent,
    /// The name of its reload action: `reload-agent`, or `reload` before OCF 1.1.
    pub reload: String,
}

/// Parses the output of `meta-data`. An agent with unreadable metadata counts as unable to reload.
pub fn read(resource: &ActionResource, finished: &Finished) -> Described {
    let name = agent_name(resource);
    let text = if finished.end == End::Exited(0) { finished.stdout.as_str() } else { "" };
    // Skips the DOCTYPE declaration, which is not needed and which our parser rejects.
    let root = text.find("<resource-agent").map_or("", |at| &text[at..]);
    let Ok(doc) = Document::parse(root) else {
        return Described { agent: Agent { name, ..Agent::default() }, reload: "reload-agent".to_owned() };
    };
    let named_elements = |kind: &str| {
        let elements =
            doc.descendants(doc.root()).filter(|element| doc.name(*element) == kind).collect::<Vec<_>>();
        elements
            .into_iter()
            .filter_map(|element| Some((element, doc.attr(element, "name")?)))
            .collect::<Vec<_>>()
    };
    let (actions, parameters) = (named_elements("action"), named_elements("parameter"));
    let has_action = |action: &str| actions.iter().any(|(_, name)| *name == action);
    // Before OCF 1.1, the action was `reload`, and `unique` marked the parameters that a reload cannot change.
    let is_fixed: Option<fn(&Document, rhapsody_cib::Element) -> bool> = if has_action("reload-agent") {
        Some(|doc, element| !matches!(doc.attr(element, "reloadable"), Some("1" | "true")))
    } else if has_action("reload") {
        Some(|doc, element| matches!(doc.attr(element, "unique"), Some("1" | "true")))
    } else {
        None
    };
    let names_where = |predicate: &dyn Fn(rhapsody_cib::Element, &str) -> bool| -> Vec<String> {
        parameters
            .iter()
            .filter(|(element, name)| predicate(*element, name))
            .map(|(_, name)| (*name).to_owned())
            .collect()
    };
    let fixed = is_fixed.map(|is_fixed| names_where(&|element, _| is_fixed(&doc, element)));
    let secret = names_where(&|element, name| {
        SECRET_PARAMETERS.contains(&name) || doc.attr(element, "private") == Some("1")
    });
    let reload = if has_action("reload") && !has_action("reload-agent") { "reload" } else { "reload-agent" };
    Described { agent: Agent { name, fixed, secret }, reload: reload.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::agent::tests::finished;

    fn check(actions: &str, end: End) -> (Option<String>, String) {
        let resource = ActionResource {
            id: "d".into(),
            long_id: None,
            class: "ocf".into(),
            provider: Some("pacemaker".into()),
            agent: "Dummy".into(),
        };
        let actions: String = actions.split(' ').map(|name| format!("<action name='{name}'/>")).collect();
        let text = format!(
            "<?xml version='1.0'?>\n<!DOCTYPE resource-agent SYSTEM 'ra-api-1.dtd'>\n<resource-agent name='Dummy'>\
             <parameters><parameter name='state' unique='1'/><parameter name='fake' reloadable='1'/>\
             <parameter name='passwd' reloadable='1'/></parameters><actions>{actions}</actions></resource-agent>\n"
        );
        let Described { agent, reload } = read(&resource, &finished(end, &text, ""));
        assert_eq!(reload == "reload", actions.contains("'reload'") && agent.fixed.is_some());
        assert_eq!(agent.name, "ocf:pacemaker:Dummy");
        (agent.fixed.map(|names| names.join(" ")), agent.secret.join(" "))
    }

    #[test]
    fn metadata_determines_the_reloadable_and_secret_parameters() {
        let passwd = || "passwd".to_owned();
        assert_eq!(check("start reload-agent", End::Exited(0)), (Some("state".into()), passwd()));
        assert_eq!(check("start reload", End::Exited(0)), (Some("state".into()), passwd()));
        assert_eq!(check("start stop", End::Exited(0)), (None, passwd()));
        assert_eq!(check("reload-agent", End::TimedOut), (None, String::new()));
    }
}
