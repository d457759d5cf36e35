//! Finds and runs the distribution's programs.

use anyhow::{Context, Result};
use rhapsody_engine::tool::{self, Output};
use rhapsody_host::Paths;
use std::path::PathBuf;
use std::time::Duration;

/// The directories that are searched. They are also the `PATH` of the programs.
const DIRECTORIES: [&str; 6] =
    ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];
/// This is longer than systemd's default timeout of a unit, so that `systemctl` reports that one with its reason.
const TIMEOUT: Duration = Duration::from_secs(120);

/// Finds a program. If `RHAPSODY_ROOT` is set, it searches only below that, because the machine's own programs would
/// change files outside of it.
pub fn find(paths: &Paths, program: &str) -> Result<PathBuf> {
    let mut candidates = DIRECTORIES.iter().map(|directory| paths.at(directory).join(program));
    // Skip Rhapsody's tool of the same name, which would call this daemon again.
    let is_ours = |path: &PathBuf| path.canonicalize().is_ok_and(|target| target.ends_with("rhapsody"));
    candidates
        .find(|path| path.is_file() && !is_ours(path))
        .with_context(|| format!("{program} is not installed on this host"))
}

/// Runs a program, and returns its standard output. Fails unless it exits with 0.
pub async fn run(paths: &Paths, program: &str, arguments: &[&str]) -> Result<String> {
    Ok(output(paths, program, arguments).await?.success()?)
}

/// Runs a program with a clean environment, and returns its output whatever its exit status.
pub async fn output(paths: &Paths, program: &str, arguments: &[&str]) -> Result<Output> {
    let mut command = tokio::process::Command::new(find(paths, program)?);
    command.args(arguments).env_clear().env("PATH", DIRECTORIES.join(":"));
    let stdin = "";
    Ok(tool::run(&mut command, stdin, TIMEOUT).await?)
}
