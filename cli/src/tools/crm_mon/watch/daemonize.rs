//! `--daemonize`: starts crm_mon again as a background process in its own session.

use crate::tools::exit::{Exit, Outcome, Problem};
use std::process::{Command, Stdio};

/// The environment variable that marks the background process.
const BACKGROUND_VARIABLE: &str = "RHAPSODY_CRM_MON_BEHIND";

pub fn is_background_process() -> bool {
    std::env::var_os(BACKGROUND_VARIABLE).is_some()
}

/// Starts the background process with the same arguments. The calling process should then exit.
pub fn start_background_process(words: &[String]) -> Outcome {
    let failed = |error| Problem::new(Exit::Error, format!("cannot continue in the background: {error}"));
    Command::new(std::env::current_exe().map_err(failed)?)
        .args(["tools", "crm_mon"])
        .args(words)
        .env(BACKGROUND_VARIABLE, "1")
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .map_err(failed)?;
    Ok(Exit::Ok)
}

/// Moves the background process into its own session, and writes its process id to `pid_file`.
pub fn detach(pid_file: Option<&str>) -> Result<(), Problem> {
    // This fails only if the process is already a process group leader.
    let _ = rustix::process::setsid();
    let Some(path) = pid_file else { return Ok(()) };
    std::fs::write(path, format!("{}\n", std::process::id()))
        .map_err(|error| Problem::cannot_write(path, error))
}
