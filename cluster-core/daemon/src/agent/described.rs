//! What a resource agent says about itself that the history of its operations needs.

use super::Places;
use rhapsody_agents_run::exec::{Command, End, Finished};
use rhapsody_cib::Document;
use rhapsody_node::{Agent, agent_name};
use rhapsody_transition::ActionResource;
use serde::{Deserialize, Serialize};

/// How long an agent may take to describe itself.
const TIMEOUT_MS: u64 = 5_000;
/// Parameters that are secret although no agent says so.
const SECRET: [&str; 2] = ["passwd", "password"];

/// The call that makes an agent describe itself; none for what has no parameters.
pub fn ask(places: &Places, resource: &ActionResource) -> Option<Command> {
    if resource.class != "ocf" {
        return None;
    }
    let provider = resource.provider.as_deref().unwrap_or("heartbeat");
    let (program, before) = places.ocf_agent(provider, &resource.agent)?;
    let mut command = Command::new(program);
    places.surroundings.give(&mut command);
    command.args = before;
    command.args.push("meta-data".to_owned());
    command.env.insert("OCF_ROOT".to_owned(), places.ocf_root.to_string_lossy().into_owned());
    command.timeout_ms = TIMEOUT_MS;
    command.stdout_bytes_max = 1 << 20;
    Some(command)
}

/// What came of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Described {
    pub agent: Agent,
    /// The action by which it reloads: old agents know it by another name.
    pub reload: String,
}

/// Reads its answer. Who cannot be understood cannot reload.
pub fn read(resource: &ActionResource, finished: &Finished) -> Described {
    let name = agent_name(resource);
    let text = if finished.end == End::Exited(0) { finished.stdout.as_str() } else { "" };
    // The declaration of a document type says nothing that is needed, and no parser here takes it.
    let root = text.find("<resource-agent").map_or("", |at| &text[at..]);
    let Ok(doc) = Document::parse(root) else {
        return Described { agent: Agent { name, ..Agent::default() }, reload: "reload-agent".to_owned() };
    };
    let named = |kind: &str| {
        let all = doc.descendants(doc.root()).filter(|e| doc.name(*e) == kind).collect::<Vec<_>>();
        all.into_iter().filter_map(|e| Some((e, doc.attr(e, "name")?))).collect::<Vec<_>>()
    };
    let (actions, parameters) = (named("action"), named("parameter"));
    let offers = |action: &str| actions.iter().any(|(_, name)| *name == action);
    // Before OCF 1.1 `reload` did it, and `unique` said for what not.
    let is_fixed: Option<fn(&Document, rhapsody_cib::Element) -> bool> = if offers("reload-agent") {
        Some(|doc, e| !matches!(doc.attr(e, "reloadable"), Some("1" | "true")))
    } else if offers("reload") {
        Some(|doc, e| matches!(doc.attr(e, "unique"), Some("1" | "true")))
    } else {
        None
    };
    let those = |which: &dyn Fn(rhapsody_cib::Element, &str) -> bool| -> Vec<String> {
        parameters.iter().filter(|(e, name)| which(*e, name)).map(|(_, name)| (*name).to_owned()).collect()
    };
    let fixed = is_fixed.map(|is_fixed| those(&|e, _| is_fixed(&doc, e)));
    let secret = those(&|e, name| SECRET.contains(&name) || doc.attr(e, "private") == Some("1"));
    let reload = if offers("reload") && !offers("reload-agent") { "reload" } else { "reload-agent" };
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
    fn agents_say_what_a_reload_can_change() {
        let passwd = || "passwd".to_owned();
        assert_eq!(check("start reload-agent", End::Exited(0)), (Some("state".into()), passwd()));
        assert_eq!(check("start reload", End::Exited(0)), (Some("state".into()), passwd()));
        assert_eq!(check("start stop", End::Exited(0)), (None, passwd()));
        assert_eq!(check("reload-agent", End::TimedOut), (None, String::new()));
    }
}
