//! Translates the state of a systemd unit into the state of a resource.

use crate::agent::rc;

/// The outcome of an action: an OCF exit code and an exit reason.
pub type Outcome = (i32, String);

/// A unit's `ActiveState` and `SubState`.
#[derive(Debug, Clone, PartialEq)]
pub struct State {
    pub active: String,
    pub sub: String,
    /// The unit has a pending job.
    pub job: bool,
}

/// Whether the unit has exited and systemd is about to restart it, possibly in a loop.
fn is_auto_restarting(state: &State) -> bool {
    state.active == "activating" && state.sub.starts_with("auto-restart")
}

/// Whether the unit has no job and is not between two states. A restart loop counts as settled.
pub fn is_settled(state: &State) -> bool {
    let is_changing = matches!(state.active.as_str(), "activating" | "deactivating");
    !state.job && (!is_changing || is_auto_restarting(state))
}

pub fn is_running(state: &State) -> bool {
    is_active(&state.active)
}

pub fn is_active(active_state: &str) -> bool {
    matches!(active_state, "active" | "reloading" | "refreshing")
}

pub fn to_outcome(unit: &str, state: &State) -> Outcome {
    match state.active.as_str() {
        _ if is_running(state) => (rc::OK, String::new()),
        "failed" => (rc::NOT_RUNNING, format!("{unit} has failed, see 'journalctl -u {unit}'")),
        // This is an error instead of "not running", because the unit may be back at any moment and must be stopped
        // first.
        "activating" => (rc::GENERIC, format!("{unit} ended, and systemd starts it again ({})", state.sub)),
        _ => (rc::NOT_RUNNING, String::new()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unit_states_map_to_ocf_codes() {
        let table = [
            ("active", "running", rc::OK, false),
            ("reloading", "reload", rc::OK, false),
            ("inactive", "dead", rc::NOT_RUNNING, false),
            ("failed", "failed", rc::NOT_RUNNING, false),
            ("activating", "auto-restart", rc::GENERIC, true),
            ("activating", "auto-restart-queued", rc::GENERIC, true),
        ];
        for (active, sub, code, looping) in table {
            let state = State { active: active.into(), sub: sub.into(), job: false };
            assert_eq!(
                (to_outcome("x", &state).0, is_auto_restarting(&state)),
                (code, looping),
                "{active} {sub}"
            );
        }
    }
}
