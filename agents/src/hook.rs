//! `ocf:rhapsody:Hook`: runs a command when its group arrives on a node, and another when it leaves. As a clone, it runs
//! one when a node starts without the group's addresses.
//!
//! As with keepalived's notify scripts, a command that fails or hangs does not fail the operation, because a failed
//! stop would get the node fenced. Nor is it ever killed, because it may be halfway through changing a database's role.

use crate::child::{self, CommandLine};
use crate::metadata::{Metadata, Parameter, SHELL, USER};
use crate::ocf::{Env, Exit, Failure, Outcome};
use std::net::IpAddr;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::time::Duration;

/// The timeout of `start` and `stop` in the metadata.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(40);
/// The time limit of a command, which the agent never lives to enforce.
const UNLIMITED: Duration = Duration::from_secs(u32::MAX as u64);

const METADATA: Metadata<'static> = Metadata {
    name: "Hook",
    summary: "Commands at start and stop",
    description: "Runs a command at its start, and another at its stop. Their results are ignored. \
                  After half of the operation's timeout, a command goes on in the background.",
    parameters: &[
        Parameter::string("on_start", "The command to run when the resource starts."),
        Parameter::string("on_stop", "The command to run when the resource stops."),
        Parameter::string(
            "on_backup",
            "The command to run when the resource starts on a node without the addresses.",
        ),
        Parameter::string("addresses", "The IP addresses that mark the master, separated by spaces."),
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
            if CommandLine::read(env, "on_backup")?.is_some() {
                addresses(env)?;
            }
        }
        "start" => {
            rhapsody_host::files::write_volatile(&state_file, b"", 0o600).map_err(|error| {
                Failure::generic(format!("cannot write {}: {error}", state_file.display()))
            })?;
            if env.get("on_backup").is_some() {
                match is_backup(env) {
                    Ok(true) => run_command(env, "on_backup"),
                    Ok(false) => {}
                    Err(failure) => eprintln!("ocf-exit-reason:on_backup was not run: {}", failure.reason),
                }
            }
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

fn addresses(env: &Env) -> Result<Vec<IpAddr>, Failure> {
    let words = env.get("addresses").ok_or_else(|| Failure::configured("on_backup needs addresses"))?;
    let parse = |word: &str| {
        word.parse().map_err(|_| Failure::configured(format!("'{word}' in addresses is no IP address")))
    };
    words.split_whitespace().map(parse).collect()
}

/// Whether this node has none of the addresses. The hook also starts on a working master, when the cluster adopts the
/// addresses from keepalived, and must not demote it.
fn is_backup(env: &Env) -> Result<bool, Failure> {
    for ip in addresses(env)? {
        if crate::ip::is_assigned(ip)
            .map_err(|error| Failure::generic(format!("cannot read the addresses: {error}")))?
        {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Runs the command in the parameter `name`, if it is set. A failure is only printed.
fn run_command(env: &Env, name: &str) {
    // The wait must end well before the operation times out.
    let timeout = env.operation_timeout().unwrap_or(DEFAULT_TIMEOUT) / 2;
    let result = match CommandLine::read(env, name) {
        Ok(Some(line)) => with_lasting_stderr(|| child::with_timeout(timeout, move || line.run(UNLIMITED)))
            .unwrap_or_else(|| {
                Err(format!("it has not ended within {timeout:?}, and goes on in the background"))
            }),
        Ok(None) => Ok(()),
        Err(failure) => Err(failure.reason),
    };
    if let Err(reason) = result {
        eprintln!("ocf-exit-reason:{name}: {reason}");
    }
}

/// Runs `work` with a stderr that stays open for as long as a program writes to it. The cluster closes the agent's own when
/// the operation ends, and the next line of a command would then kill it with SIGPIPE.
fn with_lasting_stderr<T>(work: impl FnOnce() -> T) -> T {
    let redirect = || -> std::io::Result<_> {
        let original = rustix::io::fcntl_dupfd_cloexec(std::io::stderr(), 3)?;
        let (reader, writer) = std::io::pipe()?;
        // The first `cat` passes the output on until the operation ends, and the second discards the rest.
        let mut relay = Command::new("/bin/sh");
        relay
            .args(["-c", "cat >&2; exec cat"])
            .stdin(reader)
            .stdout(Stdio::null())
            .process_group(0)
            .spawn()?;
        rustix::stdio::dup2_stderr(&writer)?;
        Ok(original)
    };
    let original = redirect();
    let result = work();
    let _ = original.map(rustix::stdio::dup2_stderr);
    result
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
