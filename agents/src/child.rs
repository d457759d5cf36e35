//! Runs another program for a limited time.

use crate::ocf::{Env, Failure};
use rustix::process::{Pid, Signal, kill_process_group};
use std::io::Write;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::Duration;

/// The command line of a parameter. It reaches a shell only with `shell=true`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommandLine {
    words: Vec<String>,
    user: Option<String>,
}

impl CommandLine {
    pub fn read(env: &Env, name: &str) -> Result<Option<CommandLine>, Failure> {
        let Some(text) = env.get(name) else { return Ok(None) };
        let words = if env.flag("shell", false) {
            ["/bin/sh", "-c", text].map(str::to_owned).to_vec()
        } else {
            shlex::split(text)
                .filter(|words| !words.is_empty())
                .ok_or_else(|| Failure::configured(format!("{name} is empty, or has an unclosed quote")))?
        };
        // Many programs would ignore a shell operator as an argument, and silently give a wrong result.
        if let Some(word) = words.iter().find(|word| ["|", "||", "&&", ">", "<"].contains(&word.as_str())) {
            return Err(Failure::configured(format!("{name} has '{word}', which needs shell=true")));
        }
        Ok(Some(CommandLine { words, user: env.get("user").map(str::to_owned) }))
    }

    /// Runs the command for at most `timeout`. It inherits the agent's stderr.
    pub fn run(&self, timeout: Duration) -> Result<(), String> {
        let mut command = Command::new(&self.words[0]);
        command.args(&self.words[1..]).stdout(Stdio::null());
        if let Some(user) = &self.user {
            let passwd = std::fs::read_to_string(rhapsody_host::system::PASSWD).unwrap_or_default();
            let (uid, gid) =
                uid_and_gid(&passwd, user).ok_or_else(|| format!("there is no local user {user}"))?;
            command.uid(uid).gid(gid);
        }
        run(&mut command, "", timeout).map(drop)
    }
}

fn uid_and_gid(passwd: &str, user: &str) -> Option<(u32, u32)> {
    passwd.lines().find_map(|line| match line.split(':').collect::<Vec<_>>()[..] {
        [name, _, uid, gid, ..] if name == user => uid.parse().ok().zip(gid.parse().ok()),
        _ => None,
    })
}

/// Returns stdout, if that is piped. The error names the program but not its arguments, which may be secrets.
pub fn run(command: &mut Command, input: &str, timeout: Duration) -> Result<String, String> {
    let name = command.get_program().to_string_lossy().into_owned();
    let spawned = command.stdin(Stdio::piped()).process_group(0).spawn();
    let mut child = spawned.map_err(|error| format!("cannot run {name}: {error}"))?;
    let (group, input) = (Pid::from_child(&child), input.to_owned());
    let ended = with_timeout(timeout, move || {
        // A program may end without reading its input; its exit status decides.
        let _ = child.stdin.take().map(|mut stdin| stdin.write_all(input.as_bytes()));
        child.wait_with_output()
    });
    let Some(output) = ended else {
        let _ = kill_process_group(group, Signal::KILL);
        return Err(format!("{name} did not end within {timeout:?}"));
    };
    let output = output.map_err(|error| format!("cannot wait for {name}: {error}"))?;
    match output.status.code() {
        Some(0) => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        Some(code) => Err(format!("{name} exited with status {code}")),
        None => Err(format!("{name} was killed by signal {}", output.status.signal().unwrap_or(0))),
    }
}

/// Runs `work` on a thread. Returns `None` if it exceeds `timeout`; the thread then runs on until the process exits.
pub fn with_timeout<T: Send + 'static>(
    timeout: Duration,
    work: impl FnOnce() -> T + Send + 'static,
) -> Option<T> {
    let (sender, result) = mpsc::channel();
    std::thread::Builder::new().spawn(move || sender.send(work()).is_ok()).ok()?;
    result.recv_timeout(timeout).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(text: &str, shell: &str, limit_ms: u64) -> Result<(), String> {
        let env = Env::of(&[("command", text), ("shell", shell)]);
        let line = CommandLine::read(&env, "command").map_err(|failure| failure.reason)?;
        line.unwrap().run(Duration::from_millis(limit_ms))
    }

    #[test]
    fn only_a_shell_that_is_asked_for_expands_words() {
        assert_eq!(run("test $((1+1)) = 2", "true", 20_000), Ok(()));
        assert_eq!(run("test $((1+1)) = 2", "", 20_000), Err("test exited with status 1".to_owned()));
        assert!(run("true | false", "", 20_000).unwrap_err().contains("shell=true"));
        assert!(run("echo 'a", "", 20_000).unwrap_err().contains("unclosed quote"));
    }

    #[test]
    fn a_command_that_hangs_or_is_missing_fails() {
        assert_eq!(run("sleep 30", "", 50), Err("sleep did not end within 50ms".to_owned()));
        assert!(run("/no/such secret", "", 20_000).unwrap_err().starts_with("cannot run /no/such: "));
    }
}
