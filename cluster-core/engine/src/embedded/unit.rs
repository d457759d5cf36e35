//! The core's own unit. Where systemd runs, the core is started, stopped and enabled by it: then it has
//! a control group of its own, and at a shutdown systemd knows in which order to end what.

use crate::Result;
use crate::systemd::{self, ANSWER_TIME, systemctl};
use rhapsody_host::Paths;
use std::time::Duration;

const NAME: &str = "rhapsody-core.service";

#[derive(Debug, Clone, Copy)]
pub struct Unit;

impl Unit {
    /// Where systemd runs and knows the unit.
    pub fn find(paths: &Paths) -> Option<Unit> {
        systemd::is_installed(paths, NAME).then_some(Unit)
    }

    pub async fn start(self) -> Result<()> {
        systemd::start(NAME).await
    }

    /// Done when the core has left in order.
    pub async fn stop(self, time: Duration) -> Result<()> {
        systemctl(&["stop", NAME], time).await.map(drop)
    }

    pub fn is_enabled(self) -> bool {
        systemd::is_enabled(NAME)
    }

    pub async fn set_enabled(self, enabled: bool) -> Result<()> {
        systemd::set_enabled(&[NAME], enabled).await
    }

    /// Why the core that was started is not there, if it is not, with the end of what it said.
    pub async fn why_ended(self) -> Option<String> {
        let state =
            systemctl(&["show", "-p", "ActiveState,SubState,Result", NAME], ANSWER_TIME).await.ok()?;
        if !is_over(&state) {
            return None;
        }
        let said = systemd::journal_tail(NAME).await;
        Some(format!("the core ended: {}", super::process::last_words(&said)))
    }
}

/// Of what `systemctl show` prints: it has ended, and may be about to be started again.
fn is_over(state: &str) -> bool {
    let has = |line: &str| state.lines().any(|l| l == line);
    has("ActiveState=failed") || has("ActiveState=inactive") || has("SubState=auto-restart")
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
