//! Requests to a fence device that switch nothing: `status`, `list` and `monitor`.

use crate::exec::{self, Command, End};
use crate::installed::{Installed, LIST_BYTES_MAX};
use crate::local_secrets;
use crate::surroundings::Surroundings;
use rhapsody_agents_catalog::AgentName;
use rhapsody_host::Paths;
use std::collections::BTreeMap;

/// The exit status of `status` for a machine that is off.
const EXIT_OFF: i32 = 2;
/// A `pcmk_ACTION_action` may name anything, and only these are known to switch nothing.
const READ_ONLY_ACTIONS: &[&str] =
    &["status", "stat", "monitor", "list", "list-status", "gethosts", "hostlist", "metadata", "validate-all"];

/// The end of the error text for a refused query. Such an error implies nothing about the device.
pub const NOT_RUN: &str = "could switch the machine, so it was not run";

/// A read-only request to a fence device.
pub struct Query<'a> {
    /// The id of the stonith resource.
    pub device: &'a str,
    pub agent: &'a AgentName,
    /// The cluster's name of the action: `status`, `list` or `monitor`.
    pub action: &'a str,
    /// The agent's input, with its own name for the action.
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
    /// Runs a query. The error may quote the agent's output, and so contain the device's secrets.
    pub fn query_fence_device(&self, paths: &Paths, query: Query) -> Result<Reply, String> {
        self.query_fence_device_announced(paths, query, |_| ())
    }

    /// Like [`query_fence_device`](Self::query_fence_device), and passes the agent's process id to `started`.
    pub fn query_fence_device_announced(
        &self,
        paths: &Paths,
        query: Query,
        started: impl FnOnce(u32),
    ) -> Result<Reply, String> {
        let Query { device, agent, action, mut params, timeout_ms } = query;
        let (program, args) =
            self.program(agent).ok_or_else(|| format!("{agent} is not installed on this node"))?;
        let temporary = paths.at("/run/resource-agents");
        let surroundings = Surroundings::find(&paths.run(), &paths.log(), temporary, paths.root());
        local_secrets::resolve(&surroundings.secrets, device, &mut params)?;
        let mut command = Command { args, ..Command::new(program) }.timeout_ms(timeout_ms);
        surroundings.give_to_fence_agent(&mut command);
        command.stdout_bytes_max = LIST_BYTES_MAX;
        let unsafe_action = || format!("pcmk_{action}_action {NOT_RUN}");
        command.stdin = Some(input(params).ok_or_else(unsafe_action)?);
        let finished = exec::run_announced(&command, started);
        match finished.end {
            _ if finished.stdout.len() >= LIST_BYTES_MAX => {
                Err(format!("the answer to '{action}' is longer than {} MiB", LIST_BYTES_MAX >> 20))
            }
            End::Exited(code) if code == 0 || (code == EXIT_OFF && action == "status") => {
                Ok(Reply { stdout: finished.stdout, is_off: code == EXIT_OFF })
            }
            End::TimedOut => Err(format!("no answer to '{action}' within {} s", timeout_ms / 1000)),
            _ => Err(format!("'{action}' failed: {}", finished.stderr.trim())),
        }
    }
}

/// Builds the agent's stdin. `None` if the action could switch the machine.
fn input(mut params: BTreeMap<String, String>) -> Option<String> {
    // A line break would begin another parameter, and `option` is the older name of `action`.
    params.retain(|name, value| name != "option" && !name.contains(['\n', '=']) && !value.contains('\n'));
    let action = params.remove("action")?;
    let is_safe = READ_ONLY_ACTIONS.contains(&action.trim().trim_matches('"').to_lowercase().as_str());
    let lines: String = params.iter().map(|(name, value)| format!("{name}={value}\n")).collect();
    is_safe.then(|| format!("{lines}action={action}\n"))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_query_never_switches() {
        let input = |action| {
            let params = [("action", action), ("option", "off"), ("x", "\naction=off"), ("port", "7")];
            super::input(params.map(|(name, value): (&str, &str)| (name.into(), value.into())).into())
        };
        assert_eq!(input("status").unwrap(), "port=7\naction=status\n");
        assert_eq!(["Off ", "", "status\naction=off", "shutdown"].map(input), [None, None, None, None]);
    }
}
