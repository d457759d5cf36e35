//! `ocf:rhapsody:Hook`: runs a command when its group arrives on a node, and another when it leaves.
//!
//! As with keepalived's notify scripts, a command that fails or hangs does not fail the operation, because a failed
//! stop would get the node fenced.

use crate::child::CommandLine;
use crate::metadata::{Metadata, Parameter, SHELL, USER};
use crate::ocf::{Env, Exit, Failure, Outcome};
use std::time::Duration;

/// The timeout of `start` and `stop` in the metadata.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(40);

const METADATA: Metadata<'static> = Metadata {
    name: "Hook",
    summary: "Commands at start and stop",
    description: "Runs a command at its start, and another at its stop. Their results are ignored, and \
                  each is killed after half of the operation's timeout.",
    parameters: &[
        Parameter::string("on_start", "The command to run when the resource starts."),
        Parameter::string("on_stop", "The command to run when the resource stops."),
        SHELL,
        USER,
    ],
    actions: r#"<action name="start" timeout="40s"/>
<action name="stop" timeout="40s"/>
<action name="monitor" timeout="20s" interval="60s"/>"#,
};

pub fn run(action: &str, env: &Env) -> Outcome {
    // The resource is running while this file exists.
    let state_file = env.state_file("hook", env.instance());
    match action {
        "meta-data" => print!("{}", METADATA.to_xml()),
        "validate-all" | "reload-agent" => {
            CommandLine::read(env, "on_start")?;
            CommandLine::read(env, "on_stop")?;
        }
        "start" => {
            rhapsody_host::files::write_volatile(&state_file, b"", 0o600).map_err(|error| {
                Failure::generic(format!("cannot write {}: {error}", state_file.display()))
            })?;
            run_command(env, "on_start");
        }
        "stop" if state_file.exists() => {
            run_command(env, "on_stop");
            let _ = std::fs::remove_file(&state_file);
        }
        "monitor" if !state_file.exists() => return Ok(Exit::NotRunning),
        "stop" | "monitor" => {}
        _ => {
            let supported = "start, stop, monitor, reload-agent, validate-all and meta-data";
            return Err(Failure::unimplemented("Hook", action, supported));
        }
    }
    Ok(Exit::Success)
}

/// Runs the command in the parameter `name`, if it is set. A failure is only printed.
fn run_command(env: &Env, name: &str) {
    // A command that hangs must be killed well before the operation times out.
    let timeout = env.operation_timeout().unwrap_or(DEFAULT_TIMEOUT) / 2;
    let result = match CommandLine::read(env, name) {
        Ok(Some(line)) => line.run(timeout),
        Ok(None) => Ok(()),
        Err(failure) => Err(failure.reason),
    };
    if let Err(reason) = result {
        eprintln!("ocf-exit-reason:{name}: {reason}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_commands_are_ignored_and_on_stop_runs_once() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("state");
        let on_stop = format!("echo stop >> {}/calls; exit 1", directory.display());
        let variables = [
            ("HA_RSCTMP", directory.to_str().unwrap()),
            ("OCF_RESKEY_shell", "true"),
            ("OCF_RESKEY_on_start", "exit 1"),
            ("OCF_RESKEY_on_stop", &on_stop),
        ];
        let env = Env::from_vars(variables.map(|(name, value)| (name.into(), value.into()))).unwrap();
        for action in ["start", "monitor", "stop", "stop"] {
            assert_eq!(run(action, &env), Ok(Exit::Success), "{action}");
        }
        assert_eq!(run("monitor", &env), Ok(Exit::NotRunning));
        assert_eq!(std::fs::read_to_string(directory.join("calls")).unwrap(), "stop\n");
    }
}
