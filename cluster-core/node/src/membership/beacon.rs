//! The beacon: what this node's heartbeats report about its membership, and what those of its peers do.

use super::view::NO_VIEW;
use super::{Membership, Reads};
use crate::NodeId;
use crate::context::Env;
use crate::heartbeat::Beacon;

impl Membership {
    /// The beacon for this node's heartbeats. `is_idle` returns whether no resource is active here and no operation
    /// runs.
    pub fn beacon(&self, cx: &Reads, is_idle: impl FnOnce() -> bool) -> Beacon {
        Beacon {
            empty: self.view().is_none() && is_idle(),
            later_lives: self.later_incarnations(cx),
            ..self.own_beacon(cx)
        }
    }

    /// The fields of this node's beacon that are compared with those of its peers. They may be newer than its row of
    /// the matrix.
    pub(super) fn own_beacon(&self, cx: &Reads) -> Beacon {
        let view = self.view();
        Beacon {
            incarnation: cx.config.incarnation,
            view: view.map_or(NO_VIEW, |view| view.id.advertised()),
            left: self.left_view(),
            broken: self.view_state.broken,
            dc: view.map_or(0, |view| view.dc),
            quorate: self.quorate(),
            corosync: cx.config.corosync.version,
            mark: self.conf.mark,
            counted: self.quorate_since > 0,
            unagreed: self.conf_is_unagreed(cx),
            speaks: cx.config.speaks,
            owes_note: view.is_some_and(|view| cx.replica.lacks_view(view.id)),
            condemned: cx.declared_fenced,
            ..Beacon::default()
        }
    }

    /// During a view change, the node still counts as a member of its last view.
    fn left_view(&self) -> (u64, NodeId) {
        let last = self.view.as_ref().filter(|_| self.view().is_none() && !self.view_state.stalled);
        last.map_or(NO_VIEW, |view| view.id.advertised())
    }

    /// The beacon in a node's row of the matrix; `None` if no recent heartbeat has brought that row.
    pub(super) fn beacon_of(&self, id: NodeId) -> Option<&Beacon> {
        self.net.rows.get(&id).map(|row| &row.beacon)
    }

    /// Like [`beacon_of`](Self::beacon_of), but `None` for this node.
    pub(super) fn peer_beacon(&self, cx: &Env, id: NodeId) -> Option<&Beacon> {
        self.beacon_of(id).filter(|_| id != cx.me())
    }
}
