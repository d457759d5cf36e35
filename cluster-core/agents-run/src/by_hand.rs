//! Runs an agent's action manually, outside the cluster's control, for commands such as `resource debug-start`.

use crate::exec::{self, Command, End, Finished};
use crate::installed::Installed;
use crate::surroundings::Surroundings;
use crate::{local_secrets, lsb, ocf};
use rhapsody_agents_catalog::AgentName;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// The limit for the stderr of an OCF agent, with room for a shell trace.
const STDERR_BYTES_MAX: usize = 4 << 20;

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
    /// Runs the action. `None` if the agent is not installed. The exit code of a service is translated to OCF's.
    pub fn call(&self, call: &Call<'_>) -> Option<Finished> {
        self.call_announced(call, |_| ())
    }

    /// Like [`call`](Self::call), and passes the agent's process id to `started`.
    pub fn call_announced(&self, call: &Call<'_>, started: impl FnOnce(u32)) -> Option<Finished> {
        let kind = &call.agent.kind;
        let command = match call.agent.standard.as_str() {
            "systemd" => call.systemctl_command(),
            "service" => match self.script_of_service(kind) {
                Some(script) => call.script_command(script),
                None => call.systemctl_command(),
            },
            "lsb" => call.script_command(self.script(kind)?),
            _ => return self.call_ocf_agent(call, started),
        };
        Some(call.run_service_command(command, started))
    }

    fn call_ocf_agent(&self, call: &Call<'_>, started: impl FnOnce(u32)) -> Option<Finished> {
        let (program, args) = self.program(call.agent)?;
        let mut options: BTreeMap<String, String> = call.options.iter().cloned().collect();
        if let Err(reason) = local_secrets::resolve(&call.surroundings.secrets, call.instance, &mut options) {
            return Some(not_run(End::Missing(reason)));
        }
        let mut command =
            Command { args, ..Command::new(program) }.arg(call.action).timeout_ms(call.timeout_ms);
        command.stderr_bytes_max = STDERR_BYTES_MAX;
        call.surroundings.give(&mut command);
        command = ocf::with_environment(command, call.agent, self.ocf_root(), call.instance);
        command = call.with_parameters(command, options);
        Some(exec::run_announced(&command, started))
    }
}

impl Call<'_> {
    fn is_monitor(&self) -> bool {
        self.action == "monitor"
    }

    fn script_command(&self, script: PathBuf) -> Command {
        Command::new(script).arg(if self.is_monitor() { "status" } else { self.action })
    }

    fn systemctl_command(&self) -> Command {
        let verb = if self.is_monitor() { "is-active" } else { self.action };
        Command::new("systemctl").arg(verb).arg(&self.agent.kind)
    }

    /// Runs an init script or systemctl, which use the same exit codes, and translates the code to OCF's.
    fn run_service_command(&self, command: Command, started: impl FnOnce(u32)) -> Finished {
        let mut command = command.timeout_ms(self.timeout_ms);
        self.surroundings.give(&mut command);
        let mut finished = exec::run_announced(&command, started);
        if let End::Exited(code) = &mut finished.end {
            *code = if self.is_monitor() { lsb::status_rc(*code) } else { lsb::action_rc(*code) };
        }
        finished
    }

    /// Adds the `OCF_RESKEY_*` variables. `options` are the call's own, with their secrets resolved.
    fn with_parameters(&self, command: Command, options: BTreeMap<String, String>) -> Command {
        let mut command = command
            .env("OCF_RESKEY_CRM_meta_name", self.action)
            .env("OCF_RESKEY_CRM_meta_timeout", self.timeout_ms.to_string());
        // OCF 1.1 defines this variable without the prefix. Only agents that use the shell library of resource-agents
        // would derive it from the parameter.
        if let Some(level) = options.get("OCF_CHECK_LEVEL") {
            command = command.env("OCF_CHECK_LEVEL", level);
        }
        for (name, value) in options {
            command = command.env(format!("OCF_RESKEY_{name}"), value);
        }
        for (name, value) in self.meta {
            command = command.env(format!("OCF_RESKEY_CRM_meta_{}", name.replace('-', "_")), value);
        }
        command
    }
}

/// The result of a call whose agent was never started.
fn not_run(end: End) -> Finished {
    Finished { end, stdout: String::new(), stderr: String::new(), cut: false, elapsed_ms: 0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exit_codes_of_init_scripts_are_translated() {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path();
        let surroundings = &Surroundings::find(root, root, root.join("tmp"), Some(root));
        // Existing programs serve as scripts, because a newly written one could still be open in a child of another
        // test.
        for (script, action, rc) in [
            ("/bin/false", "monitor", ocf::NOT_RUNNING),
            ("/bin/false", "start", ocf::ERR_GENERIC),
            ("/bin/true", "monitor", ocf::SUCCESS),
        ] {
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
