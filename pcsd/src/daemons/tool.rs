//! Finds and runs the distribution's programs.

use anyhow::{Context, Result};
use rhapsody_engine::tool::{self, Output};
use rhapsody_host::Paths;
use std::path::PathBuf;
use std::time::Duration;

const DIRECTORIES: [&str; 6] =
    ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];
/// Longer than systemd waits for a unit, so that its reason is the one reported.
const TIMEOUT: Duration = Duration::from_secs(120);

/// Finds a program, below `RHAPSODY_ROOT` if that is set: the machine's programs would change the machine's files.
pub fn find(paths: &Paths, program: &str) -> Result<PathBuf> {
    let mut candidates = DIRECTORIES.iter().map(|directory| paths.at(directory).join(program));
    // Skip Rhapsody's tool of the same name, which would call this daemon again.
    let is_ours = |path: &PathBuf| path.canonicalize().is_ok_and(|target| target.ends_with("rhapsody"));
    candidates
        .find(|path| path.is_file() && !is_ours(path))
        .with_context(|| format!("{program} is not installed on this host"))
}

/// The standard output of a program that has succeeded.
pub async fn run(paths: &Paths, program: &str, arguments: &[&str]) -> Result<String> {
    Ok(output(paths, program, arguments).await?.success()?)
}

pub async fn output(paths: &Paths, program: &str, arguments: &[&str]) -> Result<Output> {
    let mut command = tokio::process::Command::new(find(paths, program)?);
    Ok(tool::run(command.args(arguments).env_clear().env("PATH", DIRECTORIES.join(":")), "", TIMEOUT).await?)
}
