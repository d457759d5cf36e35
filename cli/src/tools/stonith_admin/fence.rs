//! `stonith_admin --reboot`, `--fence` and `--unfence`: request a fence action from the cluster.

use super::positive_seconds;
use crate::tools::args::Args;
use crate::tools::exit::Problem;
use crate::tools::now;
use crate::tools::store::Store;
use rhapsody_reports::core::{FenceAction, FenceEvent, FenceState, Request};
use std::time::Duration;

/// Requests the action after `--delay`, unless it has already succeeded within the last `--tolerance` seconds.
pub fn request(store: &mut Store, node: &str, action: FenceAction, args: &Args) -> Result<(), Problem> {
    if let Some(tolerance_s) = positive_seconds(args, "tolerance")? {
        let history = store.fence_history()?;
        if succeeded_since(&history, node, action, now().saturating_sub_unsigned(tolerance_s)) {
            return Ok(());
        }
    }
    let delay_s = positive_seconds(args, "delay")?.unwrap_or(0);
    std::thread::sleep(Duration::from_secs(delay_s));
    store.request(Request::Fence { node: node.to_owned(), action })?;
    Ok(())
}

/// Returns whether `action` has succeeded on `node` after `since`. Only the newest action counts, because a node that
/// was unfenced later is no longer off.
fn succeeded_since(history: &[FenceEvent], node: &str, action: FenceAction, since: i64) -> bool {
    let action_name = match action {
        FenceAction::Reboot => "reboot",
        FenceAction::Off => "off",
        FenceAction::On => "on",
    };
    let newest = history
        .iter()
        .find(|event| event.target.eq_ignore_ascii_case(node) && event.state == FenceState::Success);
    newest.is_some_and(|event| event.action == action_name && event.completed > Some(since))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tolerance_applies_only_to_the_same_recent_action() {
        let success = |action: &str, completed| FenceEvent {
            target: "n2".into(),
            action: action.into(),
            state: FenceState::Success,
            completed: Some(completed),
            ..FenceEvent::default()
        };
        let history = [success("on", 20), success("off", 10)];
        assert!(succeeded_since(&history, "n2", FenceAction::On, 5));
        assert!(!succeeded_since(&history, "n2", FenceAction::On, 30), "too long ago");
        assert!(!succeeded_since(&history, "n2", FenceAction::Off, 5), "not the newest action");
        assert!(!succeeded_since(&history, "n1", FenceAction::On, 5), "another node");
    }
}
