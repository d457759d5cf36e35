//! Read-only requests to a fence device: `status`, `list` and `monitor`. They must never power a machine off or on.

use crate::exec::{self, Command, End, Finished};
use crate::installed::{Installed, LIST_BYTES_MAX};
use crate::local_secrets;
use crate::surroundings::Surroundings;
use rhapsody_agents_catalog::AgentName;
use rhapsody_host::Paths;
use std::collections::BTreeMap;

/// The exit status of `status` for a machine that is off.
const EXIT_OFF: i32 = 2;
/// The agent actions that are known to be read-only. Any other is refused, because an option such as
/// `pcmk_status_action` could map a query to `off`.
const READ_ONLY_ACTIONS: &[&str] =
    &["status", "stat", "monitor", "list", "list-status", "gethosts", "hostlist", "metadata", "validate-all"];

/// Why a query has no reply. The text may quote the agent's output, and so contain the device's secrets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum QueryError {
    Failed(String),
    /// The agent was not run, so the error says nothing about the device's health.
    NotRun(String),
}

impl From<String> for QueryError {
    fn from(reason: String) -> QueryError {
        QueryError::Failed(reason)
    }
}

impl From<QueryError> for String {
    fn from((QueryError::Failed(reason) | QueryError::NotRun(reason)): QueryError) -> String {
        reason
    }
}

/// A read-only request to a fence device.
pub struct Query<'a> {
    /// The id of the stonith resource.
    pub device: &'a str,
    pub agent: &'a AgentName,
    /// The cluster's name of the action: `status`, `list` or `monitor`.
    pub action: &'a str,
    /// The agent's parameters. They must include `action`, with the agent's own name for the action.
    pub params: BTreeMap<String, String>,
    pub timeout_ms: u64,
}

/// The result of a successful [`Query`].
pub struct Reply {
    pub stdout: String,
    /// A `status` query has found the machine powered off.
    pub is_off: bool,
}

impl Installed {
    /// Runs a query, and passes the agent's process id to `started`.
    pub fn query_fence_device(
        &self,
        paths: &Paths,
        query: Query,
        started: impl FnOnce(u32),
    ) -> Result<Reply, QueryError> {
        let Query { device, agent, action, mut params, timeout_ms } = query;
        let (program, args) =
            self.program(agent).ok_or_else(|| format!("{agent} is not installed on this node"))?;
        let temporary = paths.at("/run/resource-agents");
        let surroundings = Surroundings::find(&paths.run(), &paths.log(), temporary, paths.root());
        local_secrets::resolve(&surroundings.secrets, device, &mut params)?;
        let mut command = Command { args, ..Command::new(program) }.timeout_ms(timeout_ms);
        surroundings.give_to_fence_agent(&mut command);
        command.stdout_bytes_max = LIST_BYTES_MAX;
        let input = read_only_input(params).ok_or_else(|| {
            QueryError::NotRun(format!("pcmk_{action}_action could switch the machine, so it was not run"))
        })?;
        command.stdin = Some(input);
        Ok(into_reply(exec::run_announced(&command, started), action, timeout_ms)?)
    }
}

/// Builds the agent's stdin. `None` if the action is missing, or is not one of [`READ_ONLY_ACTIONS`].
fn read_only_input(mut params: BTreeMap<String, String>) -> Option<String> {
    // Drop whatever could set a second action: a line break begins another parameter, and `option` is the older name
    // of `action`.
    params.retain(|name, value| name != "option" && !name.contains(['\n', '=']) && !value.contains('\n'));
    let action = params.remove("action")?;
    let normalized_action = action.trim().trim_matches('"').to_lowercase();
    if !READ_ONLY_ACTIONS.contains(&normalized_action.as_str()) {
        return None;
    }
    let lines: String = params.iter().map(|(name, value)| format!("{name}={value}\n")).collect();
    Some(format!("{lines}action={action}\n"))
}

/// Interprets the end of an agent's run. `action` is the cluster's name of the action.
fn into_reply(finished: Finished, action: &str, timeout_ms: u64) -> Result<Reply, String> {
    // Output that has reached the limit may be incomplete.
    if finished.stdout.len() >= LIST_BYTES_MAX {
        return Err(format!("the answer to '{action}' is longer than {} MiB", LIST_BYTES_MAX >> 20));
    }
    match finished.end {
        End::Exited(0) => Ok(Reply { stdout: finished.stdout, is_off: false }),
        End::Exited(EXIT_OFF) if action == "status" => Ok(Reply { stdout: finished.stdout, is_off: true }),
        End::TimedOut => Err(format!("no answer to '{action}' within {} s", timeout_ms / 1000)),
        End::Missing(reason) | End::Denied(reason) | End::NotStarted(reason) => {
            Err(format!("'{action}' failed: {reason}"))
        }
        End::Exited(_) | End::Signaled(_) => Err(format!("'{action}' failed: {}", finished.stderr.trim())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The input for `action`, on a device with two parameters that would each power the machine off.
    fn input_for(action: &str) -> Option<String> {
        let params = [("action", action), ("option", "off"), ("x", "\naction=off"), ("port", "7")];
        read_only_input(params.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
    }

    #[test]
    fn parameters_that_set_another_action_are_dropped() {
        assert_eq!(input_for("status").unwrap(), "port=7\naction=status\n");
    }

    #[test]
    fn only_read_only_actions_are_run() {
        for action in ["Off ", "", "status\naction=off", "shutdown"] {
            assert_eq!(input_for(action), None, "{action:?}");
        }
    }

    #[test]
    fn an_agent_that_cannot_be_started_fails_with_the_reason() {
        let finished = exec::run(&Command::new("/no/such/agent"));
        let error = into_reply(finished, "status", 1000).err().unwrap();
        assert_eq!(error, "'status' failed: /no/such/agent is not installed");
    }
}
