//! Controls the core's systemd unit. Where systemd runs, it starts, stops and enables the core. The core then has its
//! own control group, and systemd stops it in the right order at shutdown.

use super::start_failure;
use crate::Result;
use crate::systemd::{self, CORE_UNIT, QUERY_TIMEOUT, systemctl};
use rhapsody_host::Paths;
use std::time::Duration;

/// The program of the `pacemaker.service` that our packages bring.
const PACEMAKERD_PLACEHOLDER: &str = "/usr/lib/rhapsody/placeholders/pacemakerd";

/// The installed unit `rhapsody-core.service`.
#[derive(Debug, Clone, Copy)]
pub struct Unit;

impl Unit {
    /// Returns `None` unless systemd is running and the unit is installed.
    pub fn find(paths: &Paths) -> Option<Unit> {
        systemd::is_installed(paths, CORE_UNIT).then_some(Unit)
    }

    pub async fn start(self) -> Result<()> {
        systemd::start(CORE_UNIT).await
    }

    /// Returns when the core has shut down cleanly.
    pub async fn stop(self, timeout: Duration) -> Result<()> {
        let mut arguments = vec!["stop", CORE_UNIT];
        // That unit stops in any case, but a script may look for its process as soon as this returns.
        if std::path::Path::new(PACEMAKERD_PLACEHOLDER).exists() {
            arguments.push("pacemaker.service");
        }
        systemctl(&arguments, timeout).await.map(drop)
    }

    pub fn is_enabled(self) -> bool {
        systemd::is_enabled(CORE_UNIT)
    }

    pub async fn set_enabled(self, enabled: bool) -> Result<()> {
        systemd::set_enabled(&[CORE_UNIT], enabled).await
    }

    /// If the core has exited, returns the reason from the end of its journal.
    pub async fn exit_reason(self) -> Option<String> {
        let state =
            systemctl(&["show", "-p", "ActiveState,SubState,Result", CORE_UNIT], QUERY_TIMEOUT).await.ok()?;
        if has_exited(&state) { Some(self.last_failure().await) } else { None }
    }

    /// The reason from the end of the journal, also if systemd is already starting the core again.
    pub(crate) async fn last_failure(self) -> String {
        format!("the core ended: {}", start_failure::reason_in_log(&systemd::journal_tail(CORE_UNIT).await))
    }
}

/// Whether the output of `systemctl show` means that the core has exited, even if a restart is scheduled.
fn has_exited(state: &str) -> bool {
    state
        .lines()
        .any(|line| matches!(line, "ActiveState=failed" | "ActiveState=inactive" | "SubState=auto-restart"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_core_that_awaits_a_restart_counts_as_exited() {
        assert!(has_exited("ActiveState=activating\nSubState=auto-restart\nResult=exit-code\n"));
        assert!(has_exited("ActiveState=failed\nSubState=failed\n"));
        assert!(!has_exited("ActiveState=active\nSubState=running\nResult=success\n"));
        assert!(!has_exited("ActiveState=activating\nSubState=start\n"));
    }

    #[test]
    fn paths_below_another_root_have_no_unit() {
        let temp = tempfile::tempdir().unwrap();
        assert!(Unit::find(&Paths::below(temp.path())).is_none());
    }
}
