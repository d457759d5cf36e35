//! Which agent is meant, and what it says about itself.

use crate::work::{Stop, Work};
use rhapsody_agents_catalog::{AgentName, Metadata};
use rhapsody_api::messages;
use std::sync::Arc;

/// Finds the agent by its full name, or guesses by its type alone.
pub fn find(work: &mut Work<'_>, text: &str) -> Result<AgentName, Stop> {
    let agents = work.env.agents;
    match AgentName::find(text, || agents.installed()) {
        Ok((name, guessed)) => {
            if guessed {
                work.reports.info(messages::agent_name_guessed(text, &name.to_string()));
            }
            Ok(name)
        }
        Err(message) => work.stop(message),
    }
}

/// As [`find`], for a resource that is to run.
pub fn find_to_run(work: &mut Work<'_>, text: &str) -> Result<AgentName, Stop> {
    let name = find(work, text)?;
    if is_template(&name) {
        // It would not start, and what cannot be stopped either has its nodes fenced, one after the other.
        return work.stop(messages::agent_name_is_template(&name.to_string()));
    }
    Ok(name)
}

fn is_template(name: &AgentName) -> bool {
    matches!(name.standard.as_str(), "systemd" | "service") && name.kind.ends_with('@')
}

/// A fence agent, which is named by its type.
pub fn stonith(work: &mut Work<'_>, kind: &str) -> Result<AgentName, Stop> {
    match kind.contains(':') {
        true => work.stop(messages::invalid_stonith_agent_name(kind)),
        false => Ok(AgentName::stonith(kind)),
    }
}

/// Metadata of an agent; with `force` an agent that is not there is taken as it is named.
pub fn metadata(work: &mut Work<'_>, name: &AgentName, force: bool) -> Option<Arc<Metadata>> {
    let metadata = work.env.agents.metadata(name);
    metadata.inspect_err(|error| work.forceable(force, error.message())).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_template_is_no_unit() {
        let is = |name: &str| is_template(&AgentName::parse(name).unwrap());
        assert!(is("systemd:redis-server@") && is("service:redis-server@"));
        assert!(!is("systemd:redis-server@one") && !is("systemd:redis-server"));
    }
}
