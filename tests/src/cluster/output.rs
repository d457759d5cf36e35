//! The result of a command that a test has run.

use std::process::{self, Command, Stdio};

/// The exit code and output of a command.
#[derive(Debug, Clone)]
pub struct Output {
    /// -1 if a signal killed the command.
    pub code: i32,
    pub stdout: String,
    pub stderr: String,
}

impl Output {
    /// Both streams, for searching in what a user would see.
    pub fn all(&self) -> String {
        format!("{}{}", self.stdout, self.stderr)
    }

    /// Runs a command without input, and waits for it to exit.
    pub(super) fn capture(command: &mut Command) -> Output {
        Output::from_process(&command.stdin(Stdio::null()).output().expect("rhapsody starts"))
    }

    pub(super) fn from_process(output: &process::Output) -> Output {
        Output {
            code: output.status.code().unwrap_or(-1),
            stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
        }
    }
}
