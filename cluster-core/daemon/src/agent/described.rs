//! Reads the parts of a resource agent's metadata that the operation history needs: reloadable and secret parameters.

use super::{AgentLocations, ocf_provider};
use rhapsody_agents_run::exec::{Command, End, Finished};
use rhapsody_cib::{Document, Element};
use rhapsody_node::{Agent, agent_name};
use rhapsody_transition::ActionResource;
use serde::{Deserialize, Serialize};

/// The timeout of the `meta-data` action.
const TIMEOUT_MS: u64 = 5_000;
const METADATA_BYTES_MAX: usize = 1 << 20;
/// Parameters that are secret even if the metadata does not mark them as private.
const SECRET_PARAMETERS: [&str; 2] = ["passwd", "password"];
/// The action that applies changed parameters without a restart.
pub const RELOAD_AGENT: &str = "reload-agent";
/// The name of [`RELOAD_AGENT`] before OCF 1.1.
const LEGACY_RELOAD: &str = "reload";

/// The `meta-data` call of an OCF agent. `None` if it is not installed, or for other classes, which have no
/// parameters.
pub fn metadata_command(locations: &AgentLocations, resource: &ActionResource) -> Option<Command> {
    if resource.class != "ocf" {
        return None;
    }
    let mut command = locations.ocf_agent(ocf_provider(resource), &resource.agent)?.into_command();
    locations.surroundings.give(&mut command);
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
    let Some(doc) = parse_metadata(finished) else {
        return Described { agent: Agent { name, ..Agent::default() }, reload: RELOAD_AGENT.to_owned() };
    };
    let has_action = |action: &str| named_elements(&doc, "action").any(|(_, name)| name == action);
    let is_true =
        |element: Element, attribute: &str| matches!(doc.attr(element, attribute), Some("1" | "true"));
    // `fixed` lists the parameters that only a restart can change. It is `None` if the agent cannot reload at all.
    let (reload, fixed) = if has_action(RELOAD_AGENT) {
        (RELOAD_AGENT, Some(parameters_where(&doc, |parameter, _| !is_true(parameter, "reloadable"))))
    } else if has_action(LEGACY_RELOAD) {
        // Before OCF 1.1, `unique` marked the parameters that a reload cannot change.
        (LEGACY_RELOAD, Some(parameters_where(&doc, |parameter, _| is_true(parameter, "unique"))))
    } else {
        (RELOAD_AGENT, None)
    };
    let secret = parameters_where(&doc, |parameter, name| {
        SECRET_PARAMETERS.contains(&name) || is_true(parameter, "private")
    });
    Described { agent: Agent { name, fixed, secret }, reload: reload.to_owned() }
}

fn parse_metadata(finished: &Finished) -> Option<Document> {
    if finished.end != End::Exited(0) {
        return None;
    }
    // Skips the DOCTYPE declaration, which is not needed and which our parser rejects.
    let root_at = finished.stdout.find("<resource-agent")?;
    Document::parse(&finished.stdout[root_at..]).ok()
}

/// The elements with this tag, each with its `name` attribute.
fn named_elements<'a>(doc: &'a Document, tag: &'a str) -> impl Iterator<Item = (Element, &'a str)> {
    doc.descendants(doc.root())
        .filter(move |element| doc.name(*element) == tag)
        .filter_map(move |element| Some((element, doc.attr(element, "name")?)))
}

/// The names of the parameters that match. `predicate` gets the element and the name of each.
fn parameters_where(doc: &Document, predicate: impl Fn(Element, &str) -> bool) -> Vec<String> {
    named_elements(doc, "parameter")
        .filter(|&(element, name)| predicate(element, name))
        .map(|(_, name)| name.to_owned())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::agent::tests::finished;

    fn dummy_resource() -> ActionResource {
        ActionResource {
            id: "d".into(),
            long_id: None,
            class: "ocf".into(),
            provider: Some("pacemaker".into()),
            agent: "Dummy".into(),
        }
    }

    /// Reads the metadata of an agent that has these actions, and whose call has ended with `end`.
    fn describe(actions: &[&str], end: End) -> Described {
        let actions: String = actions.iter().map(|name| format!("<action name='{name}'/>")).collect();
        let metadata = format!(
            "<?xml version='1.0'?>
            <!DOCTYPE resource-agent SYSTEM 'ra-api-1.dtd'>
            <resource-agent name='Dummy'>
              <parameters>
                <parameter name='state' unique='1'/>
                <parameter name='fake' reloadable='1'/>
                <parameter name='passwd' reloadable='1'/>
              </parameters>
              <actions>{actions}</actions>
            </resource-agent>"
        );
        let described = read(&dummy_resource(), &finished(end, &metadata, ""));
        assert_eq!(described.agent.name, "ocf:pacemaker:Dummy");
        described
    }

    #[test]
    fn metadata_determines_the_reloadable_and_secret_parameters() {
        for action in ["reload-agent", "reload"] {
            let Described { agent, reload } = describe(&["start", action], End::Exited(0));
            assert_eq!(reload, action);
            assert_eq!(agent.fixed.unwrap(), ["state"]);
            assert_eq!(agent.secret, ["passwd"]);
        }
    }

    #[test]
    fn a_parameter_is_secret_if_private_is_1_or_true() {
        let metadata = "<resource-agent name='Dummy'>
              <parameters>
                <parameter name='key' private='1'/>
                <parameter name='token' private='true'/>
                <parameter name='host' private='0'/>
                <parameter name='port' private='false'/>
              </parameters>
            </resource-agent>";
        let described = read(&dummy_resource(), &finished(End::Exited(0), metadata, ""));
        assert_eq!(described.agent.secret, ["key", "token"]);
    }

    #[test]
    fn an_agent_without_a_reload_action_cannot_reload() {
        let Described { agent, reload } = describe(&["start", "stop"], End::Exited(0));
        assert_eq!((agent.fixed, reload.as_str()), (None, RELOAD_AGENT));
        assert_eq!(agent.secret, ["passwd"]);
    }

    #[test]
    fn the_output_of_a_failed_call_is_ignored() {
        let Described { agent, reload } = describe(&["reload-agent"], End::TimedOut);
        assert_eq!((agent.fixed, reload.as_str()), (None, RELOAD_AGENT));
        assert!(agent.secret.is_empty());
    }
}
