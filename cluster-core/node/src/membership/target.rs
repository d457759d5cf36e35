//! Decides which members the next view should have, which node proposes it, and when.

use super::{Members, Membership, Reads, SETTLE_MS, clique};
use crate::context::Env;
use crate::coverage::cover;
use crate::heartbeat::interval_ms;
use crate::replica::Replicated;
use crate::{Incarnation, NodeId, quorum};
use std::collections::{BTreeMap, BTreeSet};

impl Membership {
    fn compute_target(&self, cx: &Reads) -> Members {
        let now = cx.now.mono_ms;
        let me = cx.me();
        let usable = |id: NodeId| {
            id == me
                || (self.peers.excluded.get(&id).is_none_or(|(until, incarnation)| {
                    now >= *until || self.incarnation_of(cx, id) > *incarnation
                }) && !self.is_declared_fenced(cx, id)
                    && !self.contradicts(cx, id)
                    && !self.brings_unagreed_conf(cx, id)
                    && cx.config.peer(id).is_some())
        };
        cover!(FencedPeerLeftOut, self.net.rows.values().any(|row| row.beacon.condemned));
        let own = self.own_beacon(cx);
        let votes = quorum::votes(&cx.config);
        let mut mesh =
            clique::Mesh { hears: BTreeMap::new(), votes, views: BTreeMap::new(), quorate: BTreeSet::new() };
        let mut latest_quorate = None;
        for (id, row) in self.net.rows.iter().filter(|(id, _)| usable(**id)) {
            mesh.hears.insert(*id, row.hears.iter().copied().filter(|p| usable(*p)).collect());
            let beacon = if *id == me { &own } else { &row.beacon };
            let view = if beacon.view == (0, 0) { beacon.left } else { beacon.view };
            if view != (0, 0) {
                mesh.views.insert(*id, view);
            }
            if beacon.quorate {
                latest_quorate = latest_quorate.max(Some(view));
            }
        }
        let quorate = mesh.views.iter().filter(|(_, view)| Some(**view) == latest_quorate);
        mesh.quorate = quorate.map(|(id, _)| *id).collect();
        let group = clique::group_of(me, &mesh);
        group.into_iter().map(|id| (id, self.incarnation_of(cx, id))).collect()
    }

    pub(super) fn incarnation_of(&self, cx: &Env, id: NodeId) -> Incarnation {
        if id == cx.me() {
            return cx.config.incarnation;
        }
        self.net.rows.get(&id).map_or(0, |r| r.beacon.incarnation)
    }

    /// Whether the peer's advertised incarnation, or an earlier one of its boot, is declared fenced.
    pub fn is_declared_fenced(&self, cx: &Replicated, id: NodeId) -> bool {
        let state = cx.state_of(id);
        state.is_some_and(|p| p.fenced && p.incarnation >= self.incarnation_of(cx, id))
            || self.net.rows.get(&id).is_some_and(|row| row.beacon.condemned)
    }

    /// Computes the members of the next view again, and for how long further joins are collected.
    pub(super) fn retarget(&mut self, cx: &Reads) {
        let now = cx.now.mono_ms;
        let target = self.compute_target(cx);
        self.target.valid_until = self
            .peers
            .excluded
            .values()
            .map(|(until, _)| *until)
            .filter(|at| *at > now)
            .min()
            .unwrap_or(u64::MAX);
        if target != self.target.members {
            let old = std::mem::replace(&mut self.target.members, target.clone());
            let only_grows = old.iter().all(|(id, incarnation)| target.get(id) == Some(incarnation));
            let has_all_nodes = target.len() == cx.config.corosync.nodes.len();
            // The survivors of a loss do not wait for joins.
            let are_all_members = self.view.as_ref().is_some_and(|v| {
                target.iter().all(|(id, incarnation)| v.members.get(id) == Some(incarnation))
            });
            // Before its first view, a node waits out the time for all to appear.
            let shrinks = !only_grows && self.view.is_some();
            self.target.settle_until = if has_all_nodes || are_all_members || shrinks {
                now
            } else {
                self.target.settle_until.max(now + SETTLE_MS)
            };
        }
    }

    pub(super) fn invalidate_target(&mut self) {
        self.target.valid_until = 0;
    }

    /// Until when the next view waits for restarted members. One that has restarted in time is not lost (invariant S8
    /// in protocol.md), and gets time to reconnect.
    pub(super) fn await_restarted(&self, cx: &Reads, target: &Members) -> u64 {
        let Some(view) = &self.view else { return 0 };
        let grace = cx.token_ms() / 2;
        let first_seen = &self.peers.first_seen;
        let until = |id: &NodeId| first_seen.get(id).map_or(0, |seen_at| seen_at + grace);
        let absent: Vec<u64> = view.members.keys().filter(|id| !target.contains_key(id)).map(until).collect();
        let all_just_restarted = !absent.is_empty() && absent.iter().all(|until| *until > cx.now.mono_ms);
        if all_just_restarted { absent.into_iter().max().unwrap_or(0) } else { 0 }
    }

    /// When a node dies, the peers' rows still show it for a moment. So a connected peer is dropped only after its next
    /// heartbeat.
    pub(super) fn await_matrix(&self, cx: &Reads, target: &Members) -> u64 {
        let hears: clique::Matrix = self.net.rows.iter().map(|(id, row)| (*id, row.hears.clone())).collect();
        let me = cx.me();
        let drops_peer = self.connected_peers(cx).into_iter().any(|id| {
            !target.contains_key(&id) && clique::linked(&hears, me, id) && !self.is_declared_fenced(cx, id)
        });
        let interval = interval_ms(cx.token_ms());
        if drops_peer { self.peers.matrix_changed + interval + interval / 2 } else { 0 }
    }

    /// A starting node may miss a member of a quorate view that has only paused. If it runs nothing, it waits as long
    /// as that view would, and does not form one of its own.
    pub(super) fn await_paused(&self, cx: &Reads, target: &Members) -> u64 {
        let is_left_out = |id: &NodeId| {
            !target.contains_key(id) && self.net.rows.get(id).is_some_and(|row| row.beacon.quorate)
        };
        let waits = self.view.is_none()
            && self.connected_peers(cx).iter().any(is_left_out)
            && !cx.own_state.has_active_service();
        if waits { self.begun_at + self.lost_after_ms(cx) } else { 0 }
    }

    /// Delays dropping a connected member, because its heartbeats may be older than the view that it has just agreed
    /// on.
    pub(super) fn await_members(&self, cx: &Reads, target: &Members) -> u64 {
        let is_dropped = |id: NodeId| {
            !target.contains_key(&id)
                && self.is_member(id)
                && !self.has_left(cx, id)
                && !self.is_declared_fenced(cx, id)
        };
        let interval = interval_ms(cx.token_ms());
        if self.connected_peers(cx).into_iter().any(is_dropped) {
            self.view_state.installed_at + 2 * interval
        } else {
            0
        }
    }

    /// Gives members with another corosync.conf time to adopt the same one.
    pub(super) fn await_corosync_conf(&self, cx: &Reads, target: &Members, since: u64) -> u64 {
        let version = cx.config.corosync.version;
        let all_agree = target.keys().all(|id| self.corosync_conf_of(cx, *id) == version);
        if all_agree { 0 } else { since + cx.token_ms() / 2 }
    }

    pub(super) fn needs_view(&self, cx: &Reads, target: &Members) -> bool {
        let Some(view) = self.view() else { return true };
        if self.view_state.broken || view.members != *target {
            return true;
        }
        let view_id = (view.id.counter, view.id.proposer);
        let is_in_grace = || cx.now.mono_ms < self.install_deadline(cx);
        target.keys().filter(|id| **id != cx.me()).any(|id| {
            self.net.rows.get(id).is_some_and(|row| {
                let beacon = &row.beacon;
                (beacon.view == view_id && beacon.broken)
                    || beacon.view > view_id
                    || (beacon.view != view_id && !is_in_grace())
            })
        })
    }

    /// The node that should propose: a quorate DC first, then any DC, then a node that has had quorum and so has the
    /// status, then the lowest id.
    pub(super) fn preferred_proposer(&self, cx: &Reads, target: &Members) -> NodeId {
        let own = self.own_beacon(cx);
        let catches_up = self.version_of(cx, target) >= super::catch_up::VERSION;
        let rank = |id: &NodeId| {
            let beacon = if *id == cx.me() { Some(&own) } else { self.net.rows.get(id).map(|r| &r.beacon) };
            let dc = beacon.is_some_and(|b| b.dc == *id);
            (
                !(dc && beacon.is_some_and(|b| b.quorate)),
                !dc,
                catches_up && !beacon.is_some_and(|b| b.counted),
                *id,
            )
        };
        target.keys().copied().min_by_key(rank).unwrap_or(cx.me())
    }

    /// How long to wait for the preferred proposer before proposing.
    pub(super) fn proposal_delay_ms(&self, cx: &Reads, target: &Members) -> u64 {
        let position = target.keys().position(|id| *id == cx.me()).unwrap_or(0) as u64;
        cx.token_ms() / 2 + position * (cx.token_ms() / 8) + SETTLE_MS
    }
}
