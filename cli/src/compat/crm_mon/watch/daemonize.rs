//! `--daemonize`: starts crm_mon again as a background process in its own session.

use crate::compat::crm_mon::options::Config;
use crate::compat::exit::{Exit, Outcome, Problem};
use std::process::{Command, Stdio};

/// The environment variable that marks the background process.
const BACKGROUND_VARIABLE: &str = "RHAPSODY_CRM_MON_BEHIND";

/// Returns `None` in the process that continues to monitor, and the outcome in a process that must exit.
pub fn daemonize(config: &Config, words: &[String]) -> Option<Outcome> {
    if !config.daemon {
        return None;
    }
    if std::env::var_os(BACKGROUND_VARIABLE).is_none() {
        return Some(start(words));
    }
    // This fails only if the process is already a process group leader.
    let _ = rustix::process::setsid();
    let path = config.pid_file.as_ref()?;
    let written = std::fs::write(path, format!("{}\n", std::process::id()));
    written.err().map(|error| Err(Problem::new(Exit::CannotCreate, format!("cannot write {path}: {error}"))))
}

fn start(words: &[String]) -> Outcome {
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
