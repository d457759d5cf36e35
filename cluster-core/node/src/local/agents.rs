//! The digests in the history that depend on an agent's metadata.

use super::LocalOperations;
use crate::Agent;
use crate::coverage::cover;
use crate::ocf::Task;
use crate::replica::entry::Intent;
use crate::replica::status::Listed;
use rhapsody_cib::digest;
use rhapsody_transition::ActionResource;

/// The full name of a resource's agent, such as `ocf:heartbeat:IPaddr2`.
pub fn agent_name(resource: &ActionResource) -> String {
    let provider = resource.provider.as_deref().map(|p| format!("{p}:")).unwrap_or_default();
    format!("{}:{provider}{}", resource.class, resource.agent)
}

/// Whether the operation's record needs the agent's metadata. The scheduler compares such a record with the
/// configuration, so it must show which parameters a reload can change.
pub fn needs_agent(task: &str, interval_ms: u64) -> bool {
    let task = Task::from(task);
    interval_ms == 0
        && (matches!(task, Task::Start | Task::Monitor | Task::Promote | Task::Demote | Task::MigrateFrom)
            || task.is_reload())
}

impl LocalOperations {
    pub fn handle_agent(&mut self, agent: Agent) {
        self.agents.insert(agent.name.clone(), agent);
    }

    /// The `op-restart-digest` and the `op-secure-digest` for the record of this operation, each with its parameter
    /// list.
    pub(super) fn digests(&self, intent: &Intent) -> (Option<Listed>, Option<Listed>) {
        let is_compared = needs_agent(intent.task.as_str(), intent.interval_ms);
        let agent = self.agents.get(&agent_name(&intent.resource));
        let Some(agent) = agent.filter(|_| is_compared || intent.interval_ms > 0) else {
            return (None, None);
        };
        let digest_of = |keep: &dyn Fn(&String) -> bool| {
            let is_digested = |name: &str| digest::in_op_digest(name, false);
            let selected = intent.params.iter().filter(|(name, _)| is_digested(name) && keep(name));
            digest::op_digest(selected.map(|(name, value)| (name.as_str(), value.as_str())))
        };
        // Pacemaker's history separates and surrounds the names with spaces.
        let format_names = |names: &[String]| format!(" {} ", names.join(" "));
        let restart = agent.fixed.as_ref().filter(|_| is_compared).map(|fixed| Listed {
            names: format_names(fixed),
            digest: digest_of(&|name| fixed.contains(name)),
        });
        cover!(RestartDigestRecorded, restart.is_some());
        let secret = &agent.secret;
        let secure = (!secret.is_empty()).then(|| Listed {
            names: format_names(secret),
            digest: digest_of(&|name| !secret.contains(name)),
        });
        (restart, secure)
    }
}
