//! Runs a transition whose fencing of an unseen peer waits for a name server, which may take hours.
//!
//! The scheduler has ordered the starts after that fencing. It expects the fencing to end soon, so two things are
//! corrected here: other nodes are fenced and shut down without waiting, and no service is stopped for a start that waits.
//! Where the peer could act alone, the starts wait also without such a fencing.

use super::{Controller, Reads};
use crate::coverage::cover;
use crate::ocf::Task;
use crate::transition::runner::Runner;
use rhapsody_transition::Action;

/// The interval at which a deferred action is considered again.
const RECHECK_MS: u64 = 500;

impl Controller {
    /// Defers a ready action if it has to wait for a name. Returns whether it does.
    pub(super) fn defer_for_name(&mut self, cx: &Reads, action: &Action) -> bool {
        let Some(runner) = self.phase.runner_mut().filter(|_| cx.fencer.has_unresolved_peers()) else {
            return false;
        };
        if is_awaiting_fence(cx, action) {
            cover!(UnresolvedPeerAwaited);
            runner
                .release_followers(action.id, |next| matches!(Task::of(next), Task::Fence | Task::Shutdown));
        } else if activates_service(action) && cx.fencer.holds_starts(cx) {
            cover!(StartAwaitsUnresolvedPeer);
        } else if is_only_for_activation(runner, action)
            && (cx.fencer.holds_starts(cx) || runner.waiting().any(|other| is_awaiting_fence(cx, other)))
        {
            cover!(MoveAwaitsUnresolvedPeer);
        } else {
            return false;
        }
        runner.defer(action.id, cx.now.mono_ms + RECHECK_MS);
        true
    }
}

fn is_awaiting_fence(cx: &Reads, action: &Action) -> bool {
    Task::of(action) == Task::Fence
        && action.node.as_ref().is_some_and(|node| cx.fencer.awaits_name_of(cx, node))
}

fn activates_service(action: &Action) -> bool {
    matches!(Task::of(action), Task::Start | Task::Promote)
        && action.resource.as_ref().is_some_and(|resource| resource.class != "stonith")
}

/// Whether this is the stop or demotion of a move or a restart. It is needed for its own sake if a node shuts down, or
/// if the resource runs twice.
fn is_only_for_activation(runner: &Runner, action: &Action) -> bool {
    let Some(resource) = action.resource.as_ref().filter(|resource| resource.class != "stonith") else {
        return false;
    };
    let activates = |other: &Action| {
        activates_service(other)
            && other.resource.as_ref().is_some_and(|activated| activated.id == resource.id)
    };
    let needs_it = |other: &Action| {
        Task::of(other) == Task::Shutdown || (other.key == action.key && other.id != action.id)
    };
    matches!(Task::of(action), Task::Stop | Task::Demote)
        && runner.waiting().any(activates)
        && !runner.transition().actions.iter().any(needs_it)
}
