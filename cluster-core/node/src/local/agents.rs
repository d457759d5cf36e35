//! What agents say about their parameters, and the digests of the history that follow from it.

use crate::replica::entry::Intent;
use crate::replica::status::{Listed, is_reload};
use crate::{Agent, Bug, Node};
use rhapsody_cib::digest;
use rhapsody_transition::ActionResource;

/// `ocf:heartbeat:IPaddr2`.
pub fn agent_name(resource: &ActionResource) -> String {
    let provider = resource.provider.as_deref().map(|p| format!("{p}:")).unwrap_or_default();
    format!("{}:{provider}{}", resource.class, resource.agent)
}

/// Whether the configuration is compared with this operation: then its history must say what of its
/// parameters a reload can change.
pub fn needs_agent(task: &str, interval_ms: u64) -> bool {
    interval_ms == 0
        && (matches!(task, "start" | "monitor" | "promote" | "demote" | "migrate_from") || is_reload(task))
}

impl Node {
    pub(crate) fn take_agent(&mut self, agent: Agent) {
        self.local.agents.insert(agent.name.clone(), agent);
    }

    /// (`restart`, `secure`) of a record.
    pub(crate) fn digests(&self, intent: &Intent) -> (Option<Listed>, Option<Listed>) {
        let compared = needs_agent(&intent.task, intent.interval_ms);
        let agent = self.local.agents.get(&agent_name(&intent.resource));
        let Some(agent) = agent.filter(|_| compared || intent.interval_ms > 0) else { return (None, None) };
        let digest_of = |keep: &dyn Fn(&String) -> bool| {
            let counts = |name: &str| digest::in_op_digest(name, false);
            let kept = intent.params.iter().filter(|(name, _)| counts(name) && keep(name));
            digest::op_digest(kept.map(|(name, value)| (name.as_str(), value.as_str())))
        };
        let list = |names: &[String]| format!(" {} ", names.join(" "));
        let restart = agent
            .fixed
            .as_ref()
            .filter(|_| compared && !self.has_bug(Bug::NeverReloads))
            .map(|fixed| Listed { names: list(fixed), digest: digest_of(&|name| fixed.contains(name)) });
        let secret = &agent.secret;
        let secure = (!secret.is_empty())
            .then(|| Listed { names: list(secret), digest: digest_of(&|name| !secret.contains(name)) });
        (restart, secure)
    }
}
