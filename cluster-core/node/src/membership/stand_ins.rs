//! The heartbeats of a detached node, which a small process sends while the core is away.
//!
//! They name a protocol version that no node speaks, so the sender is in no view and counts for no quorum.
//! Every member notes when they end, because it may become the DC.

use super::{Cluster, Context};
use crate::format::Versions;
use crate::heartbeat::{Beacon, Connectivity, Heartbeat};
use crate::{Config, Incarnation, NodeId, Start, kept};
use std::collections::BTreeMap;

/// The least silence that counts. It covers the change from the stand-in to the new core, and a new view's first heartbeats.
const GRACE_MS: u64 = 2000;
/// The stand-ins that this node has heard, for its next process.
const KEY: &str = "stand-ins";
const SPEAKS_NONE: Versions = Versions(u16::MAX, u16::MAX);

impl Heartbeat {
    /// `config` has an incarnation between those of the last node process and the next.
    pub fn of_stand_in(config: &Config) -> Heartbeat {
        Heartbeat::new(&Config { speaks: SPEAKS_NONE, ..config.clone() })
    }
}

impl Beacon {
    /// Announces that the stand-in ends although the machine is up.
    pub fn last_of_stand_in(config: &Config) -> Beacon {
        Beacon { speaks: SPEAKS_NONE, broken: true, ..Beacon::first(config) }
    }

    pub(crate) fn is_of_stand_in(&self) -> bool {
        self.speaks == SPEAKS_NONE
    }
}

#[derive(Default)]
pub(super) struct StandIns(BTreeMap<NodeId, StandIn>);

struct StandIn {
    incarnation: Incarnation,
    /// Since when it has been silent for as long as makes a member lost, or is known to be off.
    lost_since: Option<u64>,
}

impl StandIns {
    /// One that has died while this node was detached too will never be heard. It counts as lost from `silent_by`.
    pub fn restore(&mut self, start: &Start, silent_by: u64) {
        let heard: Option<BTreeMap<NodeId, Incarnation>> =
            start.remembered.get(KEY).and_then(|bytes| kept::read(bytes));
        for (id, incarnation) in heard.unwrap_or_default() {
            self.0.insert(id, StandIn { incarnation, lost_since: Some(silent_by) });
        }
    }

    fn incarnations(&self) -> BTreeMap<NodeId, Incarnation> {
        self.0.iter().map(|(id, stand_in)| (*id, stand_in.incarnation)).collect()
    }

    pub fn update(&mut self, cx: &mut Context, net: &Connectivity) {
        let (now, before) = (cx.now.mono_ms, self.incarnations());
        for (id, row) in &net.rows {
            let incarnation = row.beacon.incarnation;
            match row.beacon.is_of_stand_in() && !row.beacon.broken {
                true => self.0.insert(*id, StandIn { incarnation, lost_since: None }),
                false => self.0.remove(id),
            };
        }
        for (id, stand_in) in &mut self.0 {
            stand_in.lost_since = (!net.rows.contains_key(id)).then(|| stand_in.lost_since.unwrap_or(now));
        }
        let after = self.incarnations();
        if after != before {
            cx.remember(KEY, (!after.is_empty()).then(|| kept::write(&after)));
        }
    }
}

impl Cluster<'_> {
    /// When a node that detached in this incarnation counts as lost, if it has sent heartbeats and no longer does.
    /// Without quorum, it may be this node that is cut off.
    ///
    /// A stand-in does not follow a new corosync.conf, but one that changes its last working link is refused.
    pub fn stand_in_lost_at(&self, id: NodeId, incarnation: Incarnation) -> Option<u64> {
        let stand_in = self.membership.peers.stand_ins.0.get(&id)?;
        let since = stand_in.lost_since.filter(|_| self.quorate() && stand_in.incarnation > incarnation)?;
        if self.net().powered_off.contains_key(&id) {
            return Some(since);
        }
        Some((since + GRACE_MS.saturating_sub(self.lost_after_ms())).max(self.installed_at() + GRACE_MS))
    }

    /// Whether the node was last heard as a stand-in. Its next core has no quorum until it has met this node.
    pub fn cannot_fence(&self, id: NodeId) -> bool {
        self.membership.peers.stand_ins.0.contains_key(&id)
            && self.config.corosync.quorum.waits_for_all()
            && !self.ignores_quorum()
    }
}
