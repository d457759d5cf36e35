//! Decides between different versions of corosync.conf.
//!
//! The newer one usually wins. But a file that no quorum has accepted does not replace that of a cluster which is
//! quorate without it; its node rolls back. Of two manually edited files with one version, one
//! [prevails](Membership::prevailing).

use super::{Context, Membership, Reads};
use crate::config::CorosyncConf;
use crate::coverage::cover;
use crate::heartbeat::Beacon;
use crate::quorum::DeviceVote;
use crate::{NodeId, quorum};
use std::cmp::{Ordering, Reverse};
use std::collections::{BTreeMap, BTreeSet};

/// The nodes that use one of several files with the same version. Values are compared field by field.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Support {
    had_quorum: bool,
    nodes: usize,
    lowest_id: Reverse<NodeId>,
}

impl Membership {
    /// Handles the file that a peer has sent because it considers this node's outdated.
    pub fn handle_corosync_conf_of(&mut self, cx: &mut Context, from: NodeId, corosync: &CorosyncConf) {
        let own_version = cx.config.corosync.version;
        let beacon = self.net.rows.get(&from).map(|row| &row.beacon);
        // The peer's heartbeats may not show this version yet. It will send the file again.
        let beacon = beacon.filter(|beacon| beacon.corosync == corosync.version);
        let is_agreed = beacon.is_some_and(|beacon| !beacon.unagreed);
        let is_adopted = match corosync.version.cmp(&own_version) {
            Ordering::Greater => {
                is_agreed || corosync.found || !(self.is_quorate_by_own_conf(cx) || self.has_rolled_back(cx))
            }
            Ordering::Equal => self.yields_to(cx, corosync),
            Ordering::Less => self.conf_is_unagreed(cx) && beacon.is_some_and(|beacon| beacon.quorate),
        };
        cover!(RolledBackConfRefused, !is_adopted && corosync.version > own_version && self.conf.rolled_back);
        if is_adopted && corosync.nodes.iter().any(|peer| peer.id == cx.me()) {
            cover!(SameVersionConfReplaced, corosync.version == own_version);
            cover!(UnagreedConfRolledBack, corosync.version < own_version);
            self.adopt_corosync_conf(cx, corosync, is_agreed);
        }
    }

    /// Whether this node has rolled back for a cluster that is still connected and quorate. It must not accept the
    /// newer file again from another peer.
    fn has_rolled_back(&self, cx: &Reads) -> bool {
        let own_version = cx.config.corosync.version;
        let peers = self.connected_peers(cx).into_iter().filter(|id| *id != cx.me());
        let rows = peers.filter_map(|id| Some((id, self.net.rows.get(&id)?)));
        let counting = rows.filter(|(_, row)| row.beacon.counted && row.beacon.corosync == own_version);
        let mut cluster: BTreeSet<NodeId> =
            counting.flat_map(|(id, row)| row.hears.iter().copied().chain([id, cx.me()])).collect();
        cluster.retain(|id| !self.shows_unagreed_conf(cx, *id));
        let memory = quorum::Memory { waited: true, before: Vec::new(), ..self.quorum.clone() };
        self.conf.rolled_back && quorum::judge(&cx.config, &memory, &cluster).quorate
    }

    /// Whether the peer has to adopt this node's file.
    pub(super) fn overrules_conf_of(&self, cx: &Reads, id: NodeId) -> bool {
        (self.corosync_conf_of(cx, id) < cx.config.corosync.version && !self.withholds_conf_from(cx, id))
            || (self.contradicts(cx, id) && self.prevailing(cx).0 == self.conf.mark)
            || self.brings_unagreed_conf(cx, id)
    }

    /// A file that no quorum has accepted goes only to quorate peers, as long as one of them may make this node roll it
    /// back. Other peers would keep it, and wait for members that do not use it.
    fn withholds_conf_from(&self, cx: &Reads, id: NodeId) -> bool {
        let is_quorate = |id: &NodeId| self.net.rows.get(id).is_some_and(|row| row.beacon.quorate);
        if !self.conf_is_unagreed(cx) || is_quorate(&id) {
            return false;
        }
        let connected = self.connected_peers(cx);
        let may_miss_one = cx.now.mono_ms < self.all_connected_at(cx)
            && cx
                .config
                .corosync
                .nodes
                .iter()
                .any(|peer| peer.id != cx.me() && !connected.contains(&peer.id));
        let may_overrule =
            |id: &NodeId| is_quorate(id) && self.corosync_conf_of(cx, *id) < cx.config.corosync.version;
        let withholds = may_miss_one || connected.iter().any(may_overrule);
        cover!(UnagreedConfWithheld, withholds);
        withholds
    }

    /// The time by which a starting node is connected to all running peers.
    pub(super) fn all_connected_at(&self, cx: &Reads) -> u64 {
        self.begun_at + cx.token_ms() / 2
    }

    /// Whether no quorate view has sequenced or used this node's file.
    pub(super) fn conf_is_unagreed(&self, cx: &Reads) -> bool {
        let corosync = &cx.config.corosync;
        let is_agreed = self.conf.agreed || self.quorum.corosync == corosync.version;
        !is_agreed && !corosync.found
    }

    /// Whether the peer is about to roll back a newer file, and cannot join a view until then.
    pub(super) fn brings_unagreed_conf(&self, cx: &Reads, id: NodeId) -> bool {
        self.shows_unagreed_conf(cx, id) && self.is_quorate_by_own_conf(cx)
    }

    fn shows_unagreed_conf(&self, cx: &Reads, id: NodeId) -> bool {
        let beacon = self.net.rows.get(&id).filter(|_| id != cx.me()).map(|row| &row.beacon);
        beacon.is_some_and(|beacon| beacon.unagreed && beacon.corosync > cx.config.corosync.version)
    }

    /// Whether the view is quorate without the members that returned with a newer file.
    fn is_quorate_by_own_conf(&self, cx: &Reads) -> bool {
        let view = self.view.as_ref().filter(|view| view.quorum.quorate);
        let Some(view) = view.filter(|_| !self.view_state.quorum_lost) else { return false };
        let mut members = view.ids();
        members.retain(|id| !self.shows_unagreed_conf(cx, *id));
        // The witness would give its vote to the others, as it does when such a member is absent for longer.
        let with_vote = || quorum::judge_with(&cx.config, &self.quorum, &members, DeviceVote::Cast).quorate;
        self.have_quorum(cx, &members) || (self.held_vote().is_some() && with_vote())
    }

    /// The mark of the winning file of this version, and whether a quorum has used it. A quorate cluster's file wins,
    /// then the one on more nodes, then that of the lowest id.
    fn prevailing(&self, cx: &Reads) -> (u16, bool) {
        let mut sides: BTreeMap<u16, Support> = BTreeMap::new();
        let own_beacon = self.own_beacon(cx);
        let rows =
            || self.connected_peers(cx).into_iter().filter_map(|id| Some((id, self.net.rows.get(&id)?)));
        // A node that our file does not list counts for the peers that are connected to it.
        let unlisted = rows().flat_map(|(_, row)| row.hears.iter().map(|id| (*id, &row.beacon)));
        let mut beacons: BTreeMap<NodeId, &Beacon> =
            unlisted.filter(|(id, _)| cx.config.peer(*id).is_none()).collect();
        beacons.extend(rows().map(|(id, row)| (id, &row.beacon)).chain([(cx.me(), &own_beacon)]));
        for (id, beacon) in beacons {
            if beacon.corosync == own_beacon.corosync && beacon.mark != 0 {
                let side = sides.entry(beacon.mark).or_insert(Support {
                    had_quorum: false,
                    nodes: 0,
                    lowest_id: Reverse(id),
                });
                side.had_quorum |= beacon.counted;
                side.nodes += 1;
                side.lowest_id = side.lowest_id.max(Reverse(id));
            }
        }
        let first = sides.into_iter().max_by_key(|(_, side)| *side);
        first.map_or((own_beacon.mark, false), |(mark, side)| (mark, side.had_quorum))
    }

    /// Whether the peer has a different file with the same version.
    pub(super) fn contradicts(&self, cx: &Reads, id: NodeId) -> bool {
        let beacon = self.net.rows.get(&id).filter(|_| id != cx.me()).map(|row| &row.beacon);
        beacon.is_some_and(|b| {
            b.corosync == cx.config.corosync.version && b.mark != 0 && b.mark != self.conf.mark
        })
    }

    /// Whether this file of the same version beats ours. After a start, all nodes first get one `token` to appear.
    fn yields_to(&self, cx: &Reads, corosync: &CorosyncConf) -> bool {
        let (mark, in_force) = self.prevailing(cx);
        let has_waited = cx.now.mono_ms >= self.begun_at + cx.token_ms();
        mark != self.conf.mark && mark == corosync.mark() && (in_force || has_waited)
    }
}
