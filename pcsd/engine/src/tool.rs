//! Runs other programs with a timeout. Every error names the program.

use crate::{EngineError, Result};
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::process::Command;

/// The result of a program that has ended.
pub struct Output {
    program: String,
    /// The exit code; `None` if a signal killed the program.
    pub code: Option<i32>,
    pub stdout: String,
    pub stderr: String,
}

impl Output {
    pub(crate) fn is_success(&self) -> bool {
        self.code == Some(0)
    }

    /// Returns stdout if the program exited with 0, and otherwise an error with the [reason](Self::reason).
    pub fn success(self) -> Result<String> {
        if self.is_success() { Ok(self.stdout) } else { Err(EngineError::Failed(self.reason())) }
    }

    /// Describes a failure: the program's name with its stderr, or else its stdout or exit status.
    pub fn reason(&self) -> String {
        let text = if self.stderr.trim().is_empty() { self.stdout.trim() } else { self.stderr.trim() };
        match (text, self.code) {
            ("", Some(code)) => format!("{} exited with status {code}", self.program),
            ("", None) => format!("{} was killed", self.program),
            _ if text.starts_with(&self.program) => text.to_owned(),
            _ => format!("{}: {text}", self.program),
        }
    }
}

/// Runs a command with `input` on its stdin. The program is killed at the timeout, or if the caller is cancelled.
pub async fn run(command: &mut Command, input: &str, timeout: Duration) -> Result<Output> {
    run_bounded(command, input, timeout, u64::MAX).await
}

/// Like [`run`], and also kills a program that writes more than `bytes_max` to one of its outputs.
pub async fn run_bounded(
    command: &mut Command,
    input: &str,
    timeout: Duration,
    bytes_max: u64,
) -> Result<Output> {
    let path = std::path::Path::new(command.as_std().get_program());
    let program = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let cannot_run = |error| EngineError::Failed(format!("cannot run {program}: {error}"));
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    let mut child = command.spawn().map_err(cannot_run)?;
    let stdin = child.stdin.take();
    let write = async {
        if let Some(mut stdin) = stdin {
            // A write error is ignored: if the program does not read its input, its exit status gives the reason.
            let _ = stdin.write_all(input.as_bytes()).await;
        }
        Ok(())
    };
    let (stdout, stderr) = (read(child.stdout.take(), bytes_max), read(child.stderr.take(), bytes_max));
    // Writing and reading are concurrent, because either pipe may fill up.
    let exchange = async { tokio::try_join!(write, stdout, stderr, child.wait()) };
    let finished = tokio::time::timeout(timeout, exchange).await;
    let output = finished.map_err(|_| EngineError::Unresponsive(program.clone(), timeout))?;
    let ((), stdout, stderr, status) = output.map_err(cannot_run)?;
    Ok(Output { program, code: status.code(), stdout, stderr })
}

async fn read(pipe: Option<impl AsyncRead + Unpin>, bytes_max: u64) -> std::io::Result<String> {
    let mut bytes = Vec::new();
    if let Some(pipe) = pipe {
        pipe.take(bytes_max.saturating_add(1)).read_to_end(&mut bytes).await?;
    }
    if bytes.len() as u64 > bytes_max {
        return Err(std::io::Error::other(format!("it has printed more than {bytes_max} bytes")));
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn errors_name_the_program() {
        let error = async |program: &str, arguments: &[&str], timeout_ms| {
            let output =
                run(Command::new(program).args(arguments), "", Duration::from_millis(timeout_ms)).await;
            output.and_then(Output::success).unwrap_err().to_string()
        };
        assert!(error("sleep", &["60"], 10).await.contains("sleep did not respond"));
        assert!(error("sh", &["-c", "exit 3"], 60_000).await.contains("sh exited with status 3"));
        assert!(error("/nonexistent/tool", &[], 60_000).await.contains("cannot run tool"));
    }
}
