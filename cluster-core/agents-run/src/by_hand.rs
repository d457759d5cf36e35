//! Runs an agent's action manually, outside the cluster's control, for commands such as `resource debug-start`.

use crate::exec::{self, Command, End, Finished};
use crate::installed::{Installed, ocf_environment};
use crate::surroundings::Surroundings;
use crate::{local_secrets, lsb};
use rhapsody_agents_catalog::AgentName;
use std::collections::BTreeMap;

/// An action, and the resource that it is run for.
#[derive(Debug, Clone)]
pub struct Call<'a> {
    pub agent: &'a AgentName,
    /// The agent's name for the action: `start`, `stop`, `monitor`, `promote` or `demote`.
    pub action: &'a str,
    /// The resource's id.
    pub instance: &'a str,
    /// The resource's instance attributes.
    pub options: &'a [(String, String)],
    /// Meta attributes, which agents see as `OCF_RESKEY_CRM_meta_NAME`.
    pub meta: &'a [(String, String)],
    pub timeout_ms: u64,
    pub surroundings: &'a Surroundings,
}

impl Installed {
    /// Runs the action. `None` if the agent is not installed. Exit codes are translated to OCF for all classes.
    pub fn call(&self, call: &Call<'_>) -> Option<Finished> {
        self.call_announced(call, |_| ())
    }

    /// Like [`call`](Self::call), and passes the agent's process id to `started`.
    pub fn call_announced(&self, call: &Call<'_>, started: impl FnOnce(u32)) -> Option<Finished> {
        let (kind, is_monitor) = (&call.agent.kind, call.action == "monitor");
        let script = |path| Command::new(path).arg(if is_monitor { "status" } else { call.action });
        let unit =
            || Command::new("systemctl").arg(if is_monitor { "is-active" } else { call.action }).arg(kind);
        let command = match call.agent.standard.as_str() {
            "systemd" => unit(),
            "service" => self.script_of_service(kind).map_or_else(unit, script),
            "lsb" => script(self.script(kind)?),
            _ => return self.call_ocf(call, started),
        };
        let mut command = command.timeout_ms(call.timeout_ms);
        call.surroundings.give(&mut command);
        let mut finished = exec::run_announced(&command, started);
        if let End::Exited(code) = &mut finished.end {
            // systemctl uses the codes of init scripts too.
            *code = if is_monitor { lsb::status_rc(*code) } else { lsb::action_rc(*code) };
        }
        Some(finished)
    }

    fn call_ocf(&self, call: &Call<'_>, started: impl FnOnce(u32)) -> Option<Finished> {
        let (program, args) = self.program(call.agent)?;
        let mut options: BTreeMap<String, String> = call.options.iter().cloned().collect();
        if let Err(reason) = local_secrets::resolve(&call.surroundings.secrets, call.instance, &mut options) {
            let (stdout, stderr) = (String::new(), String::new());
            return Some(Finished { end: End::Missing(reason), stdout, stderr, cut: false, elapsed_ms: 0 });
        }
        let mut command =
            Command { args, ..Command::new(program) }.arg(call.action).timeout_ms(call.timeout_ms);
        // Leaves room for a shell trace.
        command.stderr_bytes_max = 4 << 20;
        call.surroundings.give(&mut command);
        command = ocf_environment(command, call.agent, self.ocf_root())
            .env("OCF_RESOURCE_INSTANCE", call.instance)
            .env("OCF_RESKEY_CRM_meta_name", call.action)
            .env("OCF_RESKEY_CRM_meta_timeout", call.timeout_ms.to_string());
        // OCF 1.1 names this variable. Only the shell library of resource-agents derives it from the parameter.
        command.env.extend(
            options.get_key_value("OCF_CHECK_LEVEL").map(|(name, level)| (name.clone(), level.clone())),
        );
        for (name, value) in options {
            command = command.env(format!("OCF_RESKEY_{name}"), value);
        }
        for (name, value) in call.meta {
            command = command.env(format!("OCF_RESKEY_CRM_meta_{}", name.replace('-', "_")), value.clone());
        }
        Some(exec::run_announced(&command, started))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stopped_init_script_is_reported_as_not_running() {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path();
        let surroundings = &Surroundings::find(root, root, root.join("tmp"), Some(root));
        // Existing programs serve as scripts, because a newly written one could still be open in a child of another
        // test.
        for (script, action, rc) in
            [("/bin/false", "monitor", 7), ("/bin/false", "start", 1), ("/bin/true", "monitor", 0)]
        {
            for standard in ["lsb", "service"] {
                let agent = &AgentName::new(standard, None, script);
                let call = Call {
                    agent,
                    action,
                    instance: "a",
                    options: &[],
                    meta: &[],
                    timeout_ms: 10_000,
                    surroundings,
                };
                assert_eq!(Installed::system().call(&call).unwrap().end, End::Exited(rc), "{agent} {action}");
            }
        }
    }
}
