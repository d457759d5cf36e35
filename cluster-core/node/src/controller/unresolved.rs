//! Runs a transition whose fencing of an unseen peer waits, which may take hours. Either the peer's name does not resolve,
//! or the peer is [refused](super::departures) and may run any resource.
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
    /// Defers a ready action if it has to wait for such a peer. Returns whether it does.
    pub(super) fn defer_for_peer(&mut self, cx: &Reads, action: &Action) -> bool {
        let unknown_peers = &self.unknown_peers;
        let has_peers = cx.fencer.has_unresolved_peers() || !unknown_peers.is_empty();
        let Some(runner) = self.phase.runner_mut().filter(|_| has_peers) else { return false };
        let holds_starts = cx.fencer.holds_starts(cx) || !unknown_peers.is_empty();
        let is_awaited = |node: &String| {
            cx.fencer.awaits_name_of(cx, node) || unknown_peers.keys().any(|id| cx.name(*id) == *node)
        };
        let is_awaiting_fence =
            |action: &Action| Task::of(action) == Task::Fence && action.node.as_ref().is_some_and(is_awaited);
        if is_awaiting_fence(action) {
            cover!(UnresolvedPeerAwaited);
            runner
                .release_followers(action.id, |next| matches!(Task::of(next), Task::Fence | Task::Shutdown));
        } else if activates_service(action) && holds_starts {
            cover!(StartAwaitsUnresolvedPeer);
        } else if is_only_for_activation(runner, action)
            && (holds_starts || runner.waiting().any(is_awaiting_fence))
        {
            cover!(MoveAwaitsUnresolvedPeer);
        } else {
            return false;
        }
        runner.defer(action.id, cx.now.mono_ms + RECHECK_MS);
        true
    }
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
