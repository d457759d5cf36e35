//! `ocf:rhapsody:Hook`: runs a command when its group arrives on a node, and another when it leaves.
//!
//! As with keepalived's notify scripts, a command that fails or hangs does not fail the operation, because a failed
//! stop would get the node fenced.

use crate::child::CommandLine;
use crate::metadata::{self, Parameter, SHELL, USER};
use crate::ocf::{Env, Exit, Failure, Outcome};
use crate::unimplemented;
use std::time::Duration;

const PARAMETERS: &[Parameter] = &[
    ("on_start", "string", "", "The command to run when the resource starts."),
    ("on_stop", "string", "", "The command to run when the resource stops."),
    SHELL,
    USER,
];
/// The timeout of `start` and `stop` in the metadata.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(40);
const DESCRIPTION: &str = "Runs a command at its start, and another at its stop. Their results are ignored, and \
                           each is killed after half of the operation's timeout.";
const ACTIONS: &str = r#"<action name="start" timeout="40s"/>
<action name="stop" timeout="40s"/>
<action name="monitor" timeout="20s" interval="60s"/>"#;

pub fn run(action: &str, env: &Env) -> Outcome {
    let file = env.state_file("hook", env.instance());
    match action {
        "meta-data" => {
            print!(
                "{}",
                metadata::text("Hook", "Commands at start and stop", DESCRIPTION, PARAMETERS, ACTIONS)
            )
        }
        "validate-all" | "reload-agent" => {
            CommandLine::read(env, "on_start")?;
            CommandLine::read(env, "on_stop")?;
        }
        "start" => {
            rhapsody_host::files::write_volatile(&file, b"", 0o600)
                .map_err(|error| Failure::generic(format!("cannot write {}: {error}", file.display())))?;
            run_command(env, "on_start");
        }
        "stop" if file.exists() => {
            run_command(env, "on_stop");
            let _ = std::fs::remove_file(&file);
        }
        "monitor" if !file.exists() => return Ok(Exit::NotRunning),
        "stop" | "monitor" => {}
        _ => {
            return Err(unimplemented(
                "Hook",
                action,
                "start, stop, monitor, reload-agent, validate-all and meta-data",
            ));
        }
    }
    Ok(Exit::Success)
}

/// Runs the command in the parameter `name`, if it is set. A failure is only printed.
fn run_command(env: &Env, name: &str) {
    let timeout = env.operation_timeout().unwrap_or(DEFAULT_TIMEOUT) / 2;
    let line = CommandLine::read(env, name).map_err(|failure| failure.reason);
    if let Err(reason) = line.and_then(|line| line.map_or(Ok(()), |line| line.run(timeout))) {
        eprintln!("ocf-exit-reason:{name}: {reason}");
    }
}

#[test]
fn a_failed_command_fails_nothing_and_a_second_stop_runs_none() {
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
