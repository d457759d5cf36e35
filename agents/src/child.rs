//! Runs another program for a limited time.

use crate::account::Account;
use crate::ocf::{Env, Failure};
use rustix::process::{Pid, Signal, kill_process_group};
use std::io::Write;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::Duration;

const SHELL_OPERATORS: [&str; 5] = ["|", "||", "&&", ">", "<"];

/// A command that the user has configured in a parameter. It reaches a shell only with `shell=true`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommandLine {
    /// The program and its arguments; never empty.
    words: Vec<String>,
    /// The user who runs the command, instead of the agent's own.
    user: Option<String>,
}

impl CommandLine {
    /// Reads the command in the parameter `name`; `None` if that is not set.
    pub fn read(env: &Env, name: &str) -> Result<Option<CommandLine>, Failure> {
        env.get(name).map(|text| CommandLine::parse(env, name, text)).transpose()
    }

    /// Parses `text`, the value of the parameter `name`. The parameters `shell` and `user` come from `env`.
    pub fn parse(env: &Env, name: &str, text: &str) -> Result<CommandLine, Failure> {
        let words = if env.flag("shell", false) {
            ["/bin/sh", "-c", text].map(str::to_owned).to_vec()
        } else {
            shlex::split(text)
                .filter(|words| !words.is_empty())
                .ok_or_else(|| Failure::configured(format!("{name} is empty, or has an unclosed quote")))?
        };
        // Many programs would ignore a shell operator as an argument, and silently give a wrong result.
        if let Some(word) = words.iter().find(|word| SHELL_OPERATORS.contains(&word.as_str())) {
            return Err(Failure::configured(format!("{name} has '{word}', which needs shell=true")));
        }
        Ok(CommandLine { words, user: env.get("user").map(str::to_owned) })
    }

    /// Runs the command for at most `timeout`. It inherits the agent's stderr.
    pub fn run(&self, timeout: Duration) -> Result<(), String> {
        let mut command = Command::new(&self.words[0]);
        command.args(&self.words[1..]).stdout(Stdio::null());
        if let Some(user) = &self.user {
            Account::find(user, timeout)?.apply_to(&mut command);
        }
        run(&mut command, "", timeout).map(drop)
    }
}

/// Runs `command` with `input` on its stdin, and returns its stdout if that is piped. At the timeout, the command's
/// whole process group is killed.
///
/// The error names the program but not its arguments, which may be secrets.
pub fn run(command: &mut Command, input: &str, timeout: Duration) -> Result<String, String> {
    let name = command.get_program().to_string_lossy().into_owned();
    let spawned = command.stdin(Stdio::piped()).process_group(0).spawn();
    let mut child = spawned.map_err(|error| format!("cannot run {name}: {error}"))?;
    let group = Pid::from_child(&child);
    let input = input.to_owned();
    let waited = with_timeout(timeout, move || {
        // A program may end without reading its input; its exit status decides.
        let _ = child.stdin.take().map(|mut stdin| stdin.write_all(input.as_bytes()));
        child.wait_with_output()
    });
    let Some(output) = waited else {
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
/// It also returns `None` if the thread cannot be created, or panics.
pub fn with_timeout<T: Send + 'static>(
    timeout: Duration,
    work: impl FnOnce() -> T + Send + 'static,
) -> Option<T> {
    let (sender, receiver) = mpsc::channel();
    std::thread::Builder::new().spawn(move || sender.send(work()).is_ok()).ok()?;
    receiver.recv_timeout(timeout).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const AMPLE_TIMEOUT: Duration = Duration::from_secs(20);

    fn run_with(parameters: &[(&str, &str)], timeout: Duration) -> Result<(), String> {
        let env = Env::from_parameters(parameters);
        let line = CommandLine::read(&env, "command").map_err(|failure| failure.reason)?;
        line.unwrap().run(timeout)
    }

    fn run_without_shell(command: &str) -> Result<(), String> {
        run_with(&[("command", command)], AMPLE_TIMEOUT)
    }

    #[test]
    fn words_are_expanded_only_with_a_shell() {
        let command = "test $((1+1)) = 2";
        assert_eq!(run_with(&[("command", command), ("shell", "true")], AMPLE_TIMEOUT), Ok(()));
        assert_eq!(run_without_shell(command), Err("test exited with status 1".to_owned()));
    }

    #[test]
    fn shell_operators_and_unclosed_quotes_are_refused() {
        assert!(run_without_shell("true | false").unwrap_err().contains("shell=true"));
        assert!(run_without_shell("echo 'a").unwrap_err().contains("unclosed quote"));
    }

    #[test]
    fn a_command_that_hangs_fails_at_its_timeout() {
        let result = run_with(&[("command", "sleep 30")], Duration::from_millis(50));
        assert_eq!(result, Err("sleep did not end within 50ms".to_owned()));
    }

    #[test]
    fn a_missing_program_is_named_without_its_arguments() {
        assert!(run_without_shell("/no/such secret").unwrap_err().starts_with("cannot run /no/such: "));
    }
}
