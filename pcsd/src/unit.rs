//! The core's own unit. Where systemd runs, the core is started, stopped and enabled by it: then it has
//! a control group of its own, and at a shutdown systemd knows in which order to end what.

use rhapsody_host::{Paths, system};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;
use tokio::process::Command;

const NAME: &str = "rhapsody-core.service";
const FOLDERS: [&str; 5] = [
    system::ADMIN_UNITS,
    system::RUNTIME_UNITS,
    "/usr/local/lib/systemd/system",
    "/usr/lib/systemd/system",
    "/lib/systemd/system",
];
/// For what systemd answers from memory.
const ANSWER_TIME: Duration = Duration::from_secs(20);

#[derive(Debug, Clone, Copy)]
pub struct Unit;

impl Unit {
    /// Where systemd runs and knows the unit.
    pub fn find(paths: &Paths) -> Option<Unit> {
        let installed = || FOLDERS.iter().any(|folder| Path::new(folder).join(NAME).exists());
        (paths.is_system() && Path::new(system::RUNTIME_UNITS).is_dir() && installed()).then_some(Unit)
    }

    pub async fn start(self) -> Result<(), String> {
        // A unit that failed some times in a row would have to wait otherwise.
        let _ = systemctl(&["reset-failed", NAME], ANSWER_TIME).await;
        systemctl(&["start", NAME], ANSWER_TIME).await.map(drop)
    }

    /// Done when the core has left in order.
    pub async fn stop(self, time: Duration) -> Result<(), String> {
        systemctl(&["stop", NAME], time).await.map(drop)
    }

    /// The units that the core has left running are systemd's again.
    pub async fn give_up_resources(self) -> Result<(), String> {
        let mut any = false;
        for folder in std::fs::read_dir(system::RUNTIME_UNITS).into_iter().flatten().flatten() {
            if std::fs::remove_file(folder.path().join(system::DROP_IN)).is_ok() {
                // Others may have theirs in it.
                let _ = std::fs::remove_dir(folder.path());
                any = true;
            }
        }
        if any { systemctl(&["daemon-reload"], ANSWER_TIME).await.map(drop) } else { Ok(()) }
    }

    pub fn is_enabled(self) -> bool {
        std::fs::symlink_metadata(Path::new(system::ENABLED_UNITS).join(NAME)).is_ok()
    }

    /// At the next boot; what runs now is not touched.
    pub fn set_enabled(self, enabled: bool) -> anyhow::Result<()> {
        let verb = if enabled { "enable" } else { "disable" };
        let out = std::process::Command::new("systemctl")
            .args(["--no-reload", verb, NAME])
            .stdin(Stdio::null())
            .output()?;
        if !out.status.success() {
            anyhow::bail!("systemctl {verb} {NAME}: {}", String::from_utf8_lossy(&out.stderr).trim());
        }
        Ok(())
    }

    /// Why the core that was started is not there, if it is not, with the end of what it said.
    pub async fn why_ended(self) -> Option<String> {
        let state =
            systemctl(&["show", "-p", "ActiveState,SubState,Result", NAME], ANSWER_TIME).await.ok()?;
        if !is_over(&state) {
            return None;
        }
        let mut journal = Command::new("journalctl");
        journal.args(["-u", NAME, "-n", "20", "-o", "cat", "--no-pager"]);
        let said = output(journal, ANSWER_TIME).await.unwrap_or_default();
        Some(format!("the core ended: {}", super::core_process::last_words(&said)))
    }
}

/// Of what `systemctl show` prints: it has ended, and may be about to be started again.
fn is_over(state: &str) -> bool {
    let has = |line: &str| state.lines().any(|l| l == line);
    has("ActiveState=failed") || has("ActiveState=inactive") || has("SubState=auto-restart")
}

async fn systemctl(words: &[&str], time: Duration) -> Result<String, String> {
    let mut command = Command::new("systemctl");
    command.args(words);
    output(command, time).await
}

async fn output(mut command: Command, time: Duration) -> Result<String, String> {
    let name = command.as_std().get_program().to_string_lossy().into_owned();
    // Who asked may be gone before it ends.
    let run = command.stdin(Stdio::null()).kill_on_drop(true).output();
    match tokio::time::timeout(time, run).await {
        Ok(Ok(out)) if out.status.success() => Ok(String::from_utf8_lossy(&out.stdout).into_owned()),
        Ok(Ok(out)) => Err(String::from_utf8_lossy(&out.stderr).trim().to_owned()),
        Ok(Err(error)) => Err(format!("cannot run {name}: {error}")),
        Err(_) => Err(format!("{name} did not end within {} s", time.as_secs())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_core_that_comes_and_goes_has_ended() {
        assert!(is_over("ActiveState=activating\nSubState=auto-restart\nResult=exit-code\n"));
        assert!(is_over("ActiveState=failed\nSubState=failed\n"));
        assert!(!is_over("ActiveState=active\nSubState=running\nResult=success\n"));
        assert!(!is_over("ActiveState=activating\nSubState=start\n"));
    }

    #[test]
    fn a_tree_below_a_root_has_no_units() {
        assert!(Unit::find(&Paths::below(crate::testing::folder("unit"))).is_none());
    }
}
