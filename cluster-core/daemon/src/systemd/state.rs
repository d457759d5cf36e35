//! Translates the state of a systemd unit into the state of a resource.

use crate::agent::rc;

/// The result of an action, as an agent would report it.
pub struct Outcome {
    /// The OCF exit code.
    pub code: i32,
    /// The exit reason; empty if there is none.
    pub reason: String,
}

impl Outcome {
    pub fn without_reason(code: i32) -> Outcome {
        Outcome { code, reason: String::new() }
    }

    pub fn generic_error(reason: String) -> Outcome {
        Outcome { code: rc::GENERIC, reason }
    }
}

/// The state of a unit.
#[derive(Debug, Clone, PartialEq)]
pub struct State {
    /// Its `ActiveState`.
    pub active: String,
    /// Its `SubState`.
    pub sub: String,
    pub has_job: bool,
}

impl State {
    pub fn is_running(&self) -> bool {
        is_active(&self.active)
    }

    /// Whether the unit is between two states. A restart loop does not count.
    pub fn is_changing(&self) -> bool {
        matches!(self.active.as_str(), "activating" | "deactivating") && !self.is_auto_restarting()
    }

    /// Whether the unit has no job and is not changing.
    pub fn is_settled(&self) -> bool {
        !self.has_job && !self.is_changing()
    }

    /// Whether the unit has exited and systemd is about to restart it, possibly in a loop.
    fn is_auto_restarting(&self) -> bool {
        self.active == "activating" && self.sub.starts_with("auto-restart")
    }

    /// The result of a monitor that finds the unit in this state.
    pub fn to_outcome(&self, unit: &str) -> Outcome {
        if self.is_running() {
            return Outcome::without_reason(rc::OK);
        }
        match self.active.as_str() {
            "failed" => Outcome {
                code: rc::NOT_RUNNING,
                reason: format!("{unit} has failed, see 'journalctl -u {unit}'"),
            },
            // This is an error instead of "not running", because the unit may be back at any moment and must be
            // stopped first.
            "activating" => {
                Outcome::generic_error(format!("{unit} ended, and systemd starts it again ({})", self.sub))
            }
            _ => Outcome::without_reason(rc::NOT_RUNNING),
        }
    }
}

/// Whether this `ActiveState` is that of a running unit.
pub fn is_active(active_state: &str) -> bool {
    matches!(active_state, "active" | "reloading" | "refreshing")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unit_states_map_to_ocf_codes() {
        for (active, sub, code) in [
            ("active", "running", rc::OK),
            ("reloading", "reload", rc::OK),
            ("inactive", "dead", rc::NOT_RUNNING),
            ("failed", "failed", rc::NOT_RUNNING),
            ("activating", "auto-restart", rc::GENERIC),
            ("activating", "auto-restart-queued", rc::GENERIC),
        ] {
            let state = State { active: active.into(), sub: sub.into(), has_job: false };
            assert_eq!(state.to_outcome("x").code, code, "{active} {sub}");
            assert_eq!(state.is_auto_restarting(), code == rc::GENERIC, "{active} {sub}");
        }
    }
}
