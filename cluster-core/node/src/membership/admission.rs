//! Decides whether a view waits for the joining nodes that are still [catching up](super::catch_up), or is formed
//! without them.

use super::{Context, Members, Membership, Reads};
use crate::NodeId;
use crate::coverage::cover;
use std::collections::BTreeSet;

/// How the target differs from the last view.
struct Joins {
    /// The members of the last view.
    previous: Members,
    /// The nodes of the target that were members in the same incarnation.
    staying: Members,
    /// The other nodes of the target.
    joining: Members,
    /// The joining nodes that have not caught up yet.
    lagging: BTreeSet<NodeId>,
}

impl Membership {
    /// Lets the joining nodes of `target` catch up, and returns the members to propose now. Returns `None` while the
    /// view can wait for them.
    ///
    /// Returns the whole target at once if this node has no quorum.
    pub(super) fn admit_joiners(&mut self, cx: &mut Context, target: Members) -> Option<Members> {
        self.catch_up.left_out.clear();
        // Only members that keep working meanwhile gain anything from a catch-up.
        let has_quorum = !self.view_state.quorum_lost && !self.view_state.stalled;
        let Some(view) = self.view.as_ref().filter(|view| view.quorum.quorate && has_quorum) else {
            return Some(target);
        };
        let previous = view.members.clone();
        let (staying, joining): (Members, Members) =
            target.iter().partition(|(id, incarnation)| previous.get(id) == Some(incarnation));
        let lagging = self.begin_transfers(cx, &joining);
        if lagging.is_empty() {
            return Some(target);
        }
        let joins = Joins { previous, staying, joining, lagging };
        if self.can_wait_for(cx, &target, &joins) {
            cover!(ViewAwaitsCatchUp);
            return None;
        }
        Some(self.leave_out_lagging(cx, target, joins))
    }

    /// Whether the next view is put off until the lagging nodes have caught up. There are two cases:
    ///
    /// - A lagging node is a restarted member whose transfer has not failed, this node's view is still in force, and no
    ///   member is lost.
    /// - The staying members need no new view for themselves, so waiting costs them nothing. But if some joining node
    ///   is ready and the transfers to all lagging ones have failed, the ready node is not kept waiting.
    fn can_wait_for(&self, cx: &Reads, target: &Members, joins: &Joins) -> bool {
        let Joins { previous, staying, joining, lagging } = joins;
        let advances = |id: &NodeId| self.cluster(cx).is_catching_up(*id);
        let is_view_intact = self.view().is_some() && previous.keys().all(|id| target.contains_key(id));
        if is_view_intact && lagging.iter().any(|id| previous.contains_key(id) && advances(id)) {
            return true;
        }
        let is_worth_waiting = lagging.len() == joining.len() || lagging.iter().any(advances);
        is_worth_waiting && !self.needs_view(cx, staying)
    }

    /// The target without the lagging nodes, unless it needs them for quorum.
    fn leave_out_lagging(&mut self, cx: &Reads, target: Members, joins: Joins) -> Members {
        let Joins { previous, mut lagging, .. } = joins;
        // Two kinds of lagging node are kept in, because they would be fenced as lost members: a member whose process
        // has restarted, and a node of the last proposal that this node has promised. Other nodes may have installed
        // that proposal although this one has not.
        let may_have_joined = |id: &NodeId| self.catch_up.proposed.get(id) == target.get(id);
        lagging.retain(|id| !previous.contains_key(id) && !may_have_joined(id));
        let mut members = target.clone();
        members.retain(|id, _| !lagging.contains(id));
        if !self.cluster(cx).would_have_quorum(&members.keys().copied().collect()) {
            return target;
        }
        cover!(LaggingJoinerLeftOut, !lagging.is_empty());
        self.catch_up.left_out = lagging;
        members
    }
}
