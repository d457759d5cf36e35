//! Starts the lab's background processes, which outlive the command that starts them.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail};

use crate::paths::Dir;
use crate::state::State;
use rhapsody_host::Process;

/// Starts `rhapsody lab WORDS...` and waits until it prints `ready`. Its stderr goes to the log named `log`.
pub fn start(dir: &Dir, state: &State, words: &[&str], log: &str) -> Result<Process> {
    let path = dir.log(log);
    let file = File::options().create(true).append(true).open(&path);
    let mut child = Command::new(&state.program)
        .arg("lab")
        .args(words)
        .current_dir("/")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(file.with_context(|| format!("cannot open {}", path.display()))?)
        .spawn()
        .with_context(|| format!("cannot start {}", state.program.display()))?;
    let process = Process::of(child.id());
    let mut line = String::new();
    if let Some(out) = child.stdout.take() {
        BufReader::new(out).read_line(&mut line)?;
    }
    // Reap the child, so that a long-lived caller such as a test does not collect zombies.
    std::thread::spawn(move || child.wait());
    match (line.trim_end(), process) {
        ("ready", Some(process)) => Ok(process),
        (line, _) => match line.strip_prefix("error ") {
            Some(why) => bail!("{why}"),
            None => bail!("it ended at once; see {}", path.display()),
        },
    }
}
