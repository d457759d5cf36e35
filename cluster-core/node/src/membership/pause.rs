//! Gives the peers a full `token` after a long pause of this machine, because they may have paused too, and resume later.
//!
//! The failure detector still loses them after three heartbeats, so a loss of quorum is noticed as early as ever
//! (invariant S2 in protocol.md). Only the view without them and their fencing wait. That view would make a late peer
//! stop its resources when it resumes.

use super::{Cluster, Membership, Reads};
use crate::NodeId;
use crate::coverage::cover;

impl Membership {
    /// Begins the wait for the peers that were connected before the pause. Each gets only one until it is in a view
    /// again, so that further pauses cannot put off its fencing.
    pub(super) fn await_peers_after_pause(&mut self, cx: &Reads) {
        for id in self.connected_peers(cx) {
            self.peers.may_resume_until.entry(id).or_insert(cx.now.mono_ms + cx.token_ms());
        }
    }

    /// Until when the peer may still resume; 0 if it has no such time, or is known to be down.
    fn may_resume_until(&self, cx: &Cluster, id: NodeId) -> u64 {
        let is_down = self.net.powered_off.contains_key(&id)
            || self.peers.was_excluded(id, self.incarnation_of(cx, id))
            || self.is_declared_fenced(cx, id);
        self.peers.may_resume_until.get(&id).copied().filter(|_| !is_down).unwrap_or(0)
    }

    /// Until when a view is delayed that lacks only members which may still resume. Without quorum it is not, because the
    /// witness's vote and the order of the stops need a view.
    pub(super) fn delay_after_pause(&self, cx: &Reads) -> u64 {
        let Some(view) = self.view.as_ref().filter(|_| !self.view_state.quorum_lost) else { return 0 };
        let absent = view.members.keys().filter(|id| !self.target.members.contains_key(id));
        let until = absent.map(|id| self.may_resume_until(&self.cluster(cx), *id)).min().unwrap_or(0);
        cover!(ViewAwaitsPausedPeer, until > cx.now.mono_ms);
        until
    }
}

impl Cluster<'_> {
    /// Until when the peer is not fenced, because it may have paused with this node.
    pub(super) fn spared_after_pause_until(&self, id: NodeId) -> u64 {
        let until = self.membership.may_resume_until(self, id);
        cover!(FencingAwaitsPausedPeer, until > self.now.mono_ms);
        until
    }
}
