//! Runs external programs on this host, such as booth and systemctl.

use std::io::ErrorKind;
use std::process::Command;

/// Runs a program and returns its stdout, or the reason why it failed.
pub fn run(program: &str, arguments: &[&str]) -> Result<String, String> {
    let output = Command::new(program).args(arguments).output().map_err(|error| match error.kind() {
        ErrorKind::NotFound => format!("the program '{program}' is not installed on this host"),
        _ => format!("'{program}' cannot be run: {error}"),
    })?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let stderr = String::from_utf8_lossy(&output.stderr).trim().to_owned();
    Err(if stderr.is_empty() { format!("'{program}' ended with {}", output.status) } else { stderr })
}

#[cfg(test)]
mod tests {
    use super::run;

    #[test]
    fn run_returns_stdout_or_the_reason_for_the_failure() {
        assert_eq!(run("/bin/sh", &["-c", "echo yes"]).unwrap(), "yes\n");
        assert_eq!(run("/bin/sh", &["-c", "echo no >&2; exit 3"]).unwrap_err(), "no");
        assert!(run("/bin/sh", &["-c", "exit 3"]).unwrap_err().contains("exit status: 3"));
        assert!(run("no-such-program", &[]).unwrap_err().contains("not installed"));
    }
}
