//! `--daemonize`: the same once more, in a session of its own.

use crate::compat::crm_mon::options::Asked;
use crate::compat::exit::{Exit, Outcome, Problem};
use std::process::{Command, Stdio};

/// Tells the second one that it is the second.
const BEHIND: &str = "RHAPSODY_CRM_MON_BEHIND";

/// `None` in the one that goes on working.
pub fn daemonize(asked: &Asked, words: &[String]) -> Option<Outcome> {
    if !asked.daemon {
        return None;
    }
    if std::env::var_os(BEHIND).is_none() {
        return Some(start(words));
    }
    // It fails only for who leads a group already.
    let _ = rustix::process::setsid();
    let path = asked.pid_file.as_ref()?;
    let noted = std::fs::write(path, format!("{}\n", std::process::id()));
    noted.err().map(|error| Err(Problem::new(Exit::CannotCreate, format!("cannot write {path}: {error}"))))
}

fn start(words: &[String]) -> Outcome {
    let failed = |error| Problem::new(Exit::Error, format!("cannot continue in the background: {error}"));
    Command::new(std::env::current_exe().map_err(failed)?)
        .args(["tools", "crm_mon"])
        .args(words)
        .env(BEHIND, "1")
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .map_err(failed)?;
    Ok(Exit::Ok)
}
