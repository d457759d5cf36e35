//! Nodes that meet with different files of corosync.conf: whose counts.
//!
//! The newer one, as a rule. But a file that no quorum has agreed on, as one that somebody has given to a stopped
//! node, does not replace that of a cluster which has quorum without it: its node goes back. And hands that edit the
//! file seldom raise its version: of two that differ in who is quorate one [prevails](Node::prevailing).

use crate::config::CorosyncConf;
use crate::heartbeat::Beacon;
use crate::{Bug, Node, NodeId, quorum};
use std::cmp::{Ordering, Reverse};
use std::collections::{BTreeMap, BTreeSet};

impl Node {
    /// From a peer that holds its own for the one that counts.
    pub(crate) fn take_corosync_conf_of(&mut self, from: NodeId, corosync: &CorosyncConf) {
        let held = self.config.corosync.version;
        let beacon = self.net.rows.get(&from).map(|row| &row.beacon);
        // Its beats may be behind; it sends the file again.
        let beacon = beacon.filter(|beacon| beacon.corosync == corosync.version);
        let is_agreed = beacon.is_some_and(|beacon| !beacon.unagreed);
        let counts = match corosync.version.cmp(&held) {
            Ordering::Greater => {
                is_agreed || corosync.found || !(self.goes_on_by_its_conf() || self.has_gone_back())
            }
            Ordering::Equal => self.gives_way_to(corosync),
            Ordering::Less => self.conf_is_unagreed() && beacon.is_some_and(|beacon| beacon.quorate),
        };
        if counts && corosync.nodes.iter().any(|peer| peer.id == self.me()) {
            self.adopt_corosync_conf(corosync, is_agreed);
        }
    }

    /// It has given a newer file up for a cluster that it still hears, and that needs none of those who have it:
    /// another peer may offer that file again.
    fn has_gone_back(&self) -> bool {
        let held = self.config.corosync.version;
        let peers = self.heard().into_iter().filter(|id| *id != self.me());
        let rows = peers.filter_map(|id| Some((id, self.net.rows.get(&id)?)));
        let counting = rows.filter(|(_, row)| row.beacon.counted && row.beacon.corosync == held);
        let mut cluster: BTreeSet<NodeId> =
            counting.flat_map(|(id, row)| row.hears.iter().copied().chain([id, self.me()])).collect();
        cluster.retain(|id| !self.shows_unagreed_conf(*id));
        let memory = quorum::Memory { waited: true, before: Vec::new(), ..self.quorum.clone() };
        self.corosync_confs.went_back
            && quorum::judge(&self.config, &memory, &cluster).quorate
            && !self.has_bug(Bug::GoesBackAndForth)
    }

    /// Whether a peer is to take the file of this node.
    pub(super) fn overrules_conf_of(&self, id: NodeId) -> bool {
        self.corosync_conf_of(id) < self.config.corosync.version
            || (self.contradicts(id) && self.prevailing().0 == self.corosync_confs.mark)
            || self.brings_unagreed_conf(id)
    }

    /// No quorate view has ordered the file in force here, or counted by it.
    pub(crate) fn conf_is_unagreed(&self) -> bool {
        let corosync = &self.config.corosync;
        let is_agreed = self.corosync_confs.agreed || self.quorum.corosync == corosync.version;
        !is_agreed && !corosync.found && !self.has_bug(Bug::TakesAnyNewerFile)
    }

    /// It has a newer file, and is about to go back: to ask it into a view before would be in vain.
    pub(super) fn brings_unagreed_conf(&self, id: NodeId) -> bool {
        self.shows_unagreed_conf(id) && self.goes_on_by_its_conf()
    }

    fn shows_unagreed_conf(&self, id: NodeId) -> bool {
        let beacon = self.net.rows.get(&id).filter(|_| id != self.me()).map(|row| &row.beacon);
        beacon.is_some_and(|beacon| beacon.unagreed && beacon.corosync > self.config.corosync.version)
    }

    /// Without those of its members who have come back with a newer file, this part is quorate yet.
    fn goes_on_by_its_conf(&self) -> bool {
        let view = self.membership.view.as_ref().filter(|view| view.quorum.quorate);
        let Some(view) = view.filter(|_| !self.membership.quorum_lost) else { return false };
        let mut members = view.ids();
        members.retain(|id| !self.shows_unagreed_conf(*id));
        quorum::judge(&self.config, &self.quorum, &members).quorate
    }

    /// Of the files of one version that are heard of, that of a quorate cluster counts (also while it
    /// forms another view), then the one that
    /// more nodes have, then that of the lowest number; and whether it is in force already.
    fn prevailing(&self) -> (u16, bool) {
        let mut sides: BTreeMap<u16, (bool, usize, Reverse<NodeId>)> = BTreeMap::new();
        let own = self.beacon_now();
        let rows = || self.heard().into_iter().filter_map(|id| Some((id, self.net.rows.get(&id)?)));
        // Whom the file here does not list is not heard here: it is on the side of those who hear it.
        let unlisted = rows().flat_map(|(_, row)| row.hears.iter().map(|id| (*id, &row.beacon)));
        let mut all: BTreeMap<NodeId, &Beacon> =
            unlisted.filter(|(id, _)| self.config.peer(*id).is_none()).collect();
        all.extend(rows().map(|(id, row)| (id, &row.beacon)).chain([(self.me(), &own)]));
        for (id, beacon) in all {
            if beacon.corosync == own.corosync && beacon.mark != 0 {
                let side = sides.entry(beacon.mark).or_insert((false, 0, Reverse(id)));
                *side = (side.0 || beacon.counted, side.1 + 1, side.2.max(Reverse(id)));
            }
        }
        let first = sides.into_iter().max_by_key(|(_, side)| *side);
        first.map_or((own.mark, false), |(mark, side)| (mark, side.0))
    }

    /// It has another file than this node, of the same version.
    pub(super) fn contradicts(&self, id: NodeId) -> bool {
        let beacon = self.net.rows.get(&id).filter(|_| id != self.me()).map(|row| &row.beacon);
        beacon.is_some_and(|b| {
            b.corosync == self.config.corosync.version && b.mark != 0 && b.mark != self.corosync_confs.mark
        })
    }

    /// This node has a file of the same version that does not count. Before the first view everybody gets
    /// the time to be heard.
    fn gives_way_to(&self, corosync: &CorosyncConf) -> bool {
        let (mark, in_force) = self.prevailing();
        let heard_all = self.now.mono_ms >= self.membership.begun_at + self.config.corosync.token_ms;
        mark != self.corosync_confs.mark && mark == corosync.mark() && (in_force || heard_all)
    }
}
