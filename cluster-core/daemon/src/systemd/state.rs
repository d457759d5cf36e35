//! What systemd says of a unit, and what that means for a resource.

use crate::agent::rc;

/// What comes of an action: an exit code, and why.
pub type End = (i32, String);

/// How a unit stands, by systemd's words.
#[derive(Debug, Clone, PartialEq)]
pub struct State {
    pub active: String,
    pub sub: String,
    /// Something is still to be done with it.
    pub job: bool,
}

/// It ended by itself and systemd will start it again, and again.
fn crashes(state: &State) -> bool {
    state.active == "activating" && state.sub.starts_with("auto-restart")
}

/// Nothing is to be done with it, and it is on the way nowhere.
pub fn is_settled(state: &State) -> bool {
    let on_its_way = matches!(state.active.as_str(), "activating" | "deactivating");
    !state.job && (!on_its_way || crashes(state))
}

pub fn serves(state: &State) -> bool {
    is_active(&state.active)
}

pub fn is_active(active_state: &str) -> bool {
    matches!(active_state, "active" | "reloading" | "refreshing")
}

pub fn judge(unit: &str, state: &State) -> End {
    match state.active.as_str() {
        _ if serves(state) => (rc::OK, String::new()),
        "failed" => (rc::NOT_RUNNING, format!("{unit} has failed, see 'journalctl -u {unit}'")),
        // Not "not running": it may be back at any moment, and has to be stopped first.
        "activating" => (rc::GENERIC, format!("{unit} ended, and systemd starts it again ({})", state.sub)),
        _ => (rc::NOT_RUNNING, String::new()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn states() {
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
            assert_eq!((judge("x", &state).0, crashes(&state)), (code, looping), "{active} {sub}");
        }
    }
}
