//! Runs the host's programs that answer queries, such as systemctl, nft and the package manager.

use rhapsody_engine::tool;
use std::time::Duration;

const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs a program and returns its output. Call it only on a blocking thread. Without arguments there is nothing to
/// query, so the result is `None`.
///
/// The exit status is ignored: these programs fail if one argument is unknown, but still print the results for the
/// others.
pub fn output<'a>(
    program: &str,
    options: &[&str],
    arguments: impl IntoIterator<Item = &'a String>,
) -> Option<String> {
    Some(run(program, options, arguments)?.stdout)
}

/// Like [`output`], for a caller that judges the exit status and the errors.
pub fn run<'a>(
    program: &str,
    options: &[&str],
    arguments: impl IntoIterator<Item = &'a String>,
) -> Option<tool::Output> {
    let arguments: Vec<&String> = arguments.into_iter().collect();
    let runtime = tokio::runtime::Handle::try_current().ok().filter(|_| !arguments.is_empty())?;
    let mut command = tokio::process::Command::new(program);
    command.env("LC_ALL", "C").args(options).arg("--").args(arguments);
    runtime.block_on(tool::run(&mut command, "", QUERY_TIMEOUT)).ok()
}
