//! The fence race. When a `two_node` cluster splits, both nodes have quorum, and each would fence the other at once.
//!
//! Time is divided into slots, counted from the moment when the first direction of the link failed, which both nodes
//! know to within one heartbeat. The node with the lower id may start fencing only at the beginning of an even slot,
//! the other of an odd one. A slot covers that uncertainty, the start of the agent and the device's latency, so the
//! victim is off before its own slot begins. Late attempts and retries wait for the node's next slot.
//!
//! The node with the higher id always waits one slot. The other waits none if it runs at least as many resources, and
//! two otherwise. So they never choose the same slot, even if they disagree about the status. If the devices have
//! differing or random delays, those decide the race and no slots are used. If `priority-fencing-delay` is set, it
//! decides instead of the number of resources.
//!
//! A node whose peer has more promoted instances [lets that peer go first](super::primaries), with slots or without.
//!
//! The power check cannot decide the race, because a faulty device may report to each node that the other is off. A node
//! that has found its peer off may only use *early slots*. They alternate between the nodes in the same way, and end
//! before the first regular slot.
//!
//! A node that is shutting down lets its peer win, because nothing would run if it won itself. It leaves without fencing
//! when it has nothing to stop. If its stops depend on the fencing, it first waits until the peer has had its chance.

use super::late_primary::FirstAttempt;
use super::progress::JOIN_TOKENS;
use super::{Context, Fencer, Reads};
use crate::coverage::cover;
use crate::fencing::devices;
use crate::heartbeat::{interval_ms, silent_after_ms};
use crate::ocf::{OcfCode, Task};
use crate::replica::status::OpRecord;
use crate::{NodeId, Start, kept};
use rhapsody_fencing::race::{self, Race, Side};

/// The time for starting the agent and cutting the power, in addition to the device's latency.
const POWER_OFF_MS: u64 = 1_000;
/// The time for the target to read a poison pill.
const PILL_MS: u64 = 1_500;
/// Fencing may start this long, plus one heartbeat interval, after the beginning of its slot. The margin is needed for
/// the view change and the scheduler, which come first.
const LATE_MS: u64 = 200;
/// The slots that a node which is shutting down leaves to its peer. The peer waits at most two, and fences within
/// the third.
const YIELD_SLOTS: u64 = 4;
/// The slots that a process which started after the split leaves to its peer. The two nodes' numbers differ, because both
/// may have restarted.
const RESTART_SLOTS_LOWER_ID: u64 = 4;
const RESTART_SLOTS_HIGHER_ID: u64 = 8;
/// The key under which the latency is saved for the next node process.
const LATENCY_KEY: &str = "device_latency";

/// The latency of the fence devices, as of the last time that both nodes were members. The length of a slot depends on
/// it, and must be the same on both. It is saved because a process that starts during a split lacks its peer's status,
/// and would compute shorter slots than the peer.
#[derive(Default)]
pub(super) struct Latency {
    remembered_ms: u64,
    /// The value comes from the previous process, and this one has not met the peer yet.
    is_inherited: bool,
}

impl Fencer {
    /// Takes over what the previous node process has saved for a race.
    pub fn restore(&mut self, start: &Start) {
        self.primaries.restore(start);
        self.first_attempt = FirstAttempt::restore(start);
        if let Some(remembered_ms) = start.remembered.get(LATENCY_KEY).and_then(|bytes| kept::read(bytes)) {
            self.latency = Latency { remembered_ms, is_inherited: true };
        }
    }

    /// Saves the devices' latency while the peer is a member, and so knows the same value.
    pub(super) fn remember_latency(&mut self, cx: &mut Context) {
        if !cx.two_node_peer().is_some_and(|id| cx.is_member(id)) {
            return;
        }
        let remembered_ms = cx.device_latency_ms();
        if remembered_ms != self.latency.remembered_ms {
            cx.remember(LATENCY_KEY, Some(kept::write(&remembered_ms)));
        }
        self.latency = Latency { remembered_ms, is_inherited: false };
    }

    /// How long this node waits before it fences the target. `priority_delay_ms` is the scheduler's
    /// `priority-fencing-delay` for a target with the more important resources.
    pub(super) fn race_wait_ms(&self, cx: &Reads, target: &str, priority_delay_ms: u64) -> u64 {
        let Some(peer) = cx.slotted_peer(target) else { return priority_delay_ms };
        let (me, slot_ms) = (cx.me(), self.slot_ms(cx));
        if priority_delay_ms > 0 {
            return priority_delay_ms.max(2 * slot_ms);
        }
        if cx.was_just_found_off(peer) {
            return 0;
        }
        // With equal priorities, the scheduler delays neither node.
        let uses_priorities = cx.options().duration_ms("priority-fencing-delay") > 0;
        let may_go_first = uses_priorities || cx.active_resources(me) >= cx.active_resources(peer);
        let slots = slots_to_wait(me, peer, may_go_first);
        cover!(RaceDelaysFencing, slots > 0);
        (self.race_began(cx, peer) + slot_ms * slots).saturating_sub(cx.now.mono_ms)
    }

    /// How long this node waits to let the target fence first, because that has more promoted instances; 0 if it does
    /// not yield. The wait counts from now, so that whatever has held up both nodes does not use it up.
    pub(super) fn yield_to_primary_ms(&self, cx: &Reads, target: &str) -> u64 {
        let Some(peer) = self.favoured_peer(cx, target) else { return 0 };
        let (race, side, slot_ms) = (cx.race_against(peer), Side::of(cx.me(), peer), self.slot_ms(cx));
        let yield_ms = race.yield_ms(side, slot_ms);
        cover!(ReplicaYieldsRace, yield_ms > 0);
        if yield_ms == 0 || !race.uses_slots() {
            return yield_ms;
        }
        let first_turn = self.race_began(cx, peer) + side.first_slot() * slot_ms;
        first_turn.saturating_sub(cx.now.mono_ms).saturating_add(yield_ms)
    }

    /// How much longer this node waits for a target with more promoted instances, which may still hear it. This node
    /// cannot tell that from a hang. After a failed attempt, such a target has had its turn.
    pub(super) fn one_way_wait_ms(&self, cx: &Reads, target: &str) -> u64 {
        let peer = self.favoured_peer(cx, target).filter(|_| !self.primaries.was_one_way_awaited());
        peer.map_or(0, |peer| self.one_way_ms(cx, peer))
    }

    /// By how much either node can be late if it still hears the other.
    pub(super) fn one_way_ms(&self, cx: &Reads, peer: NodeId) -> u64 {
        cx.race_against(peer).one_way_ms(join_wait_ms(cx.token_ms()), self.slot_ms(cx))
    }

    /// The target, if it is the racing peer and is to win because of its promoted instances.
    fn favoured_peer(&self, cx: &Reads, target: &str) -> Option<NodeId> {
        cx.racing_target(target).filter(|_| {
            self.primaries.has_peer_more() && cx.device_votes() == 0 && race::favours_primaries(&cx.options())
        })
    }

    /// The earliest time, at or after `at`, at which this node may start to fence the target: within one of its early
    /// or regular slots. Without a race that is `at` itself.
    pub(super) fn race_slot(&self, cx: &Reads, target: &str, at: u64) -> u64 {
        let Some(peer) = cx.slotted_peer(target) else {
            return at;
        };
        let (slot_ms, began) = (self.slot_ms(cx), self.race_began(cx, peer));
        let own_offset_ms = if cx.me() < peer { 0 } else { slot_ms };
        if cx.was_just_found_off(peer) {
            let early = cx.start_in_slot(cx.early_slots_begin(began, slot_ms) + own_offset_ms, slot_ms, at);
            if early + slot_ms <= began {
                cover!(RaceUsesEarlySlot);
                return early;
            }
        }
        cx.start_in_slot(began + own_offset_ms, slot_ms, at)
    }

    /// The start of this node's next time slot, for fencing that has been delayed; now if there is no race.
    pub(super) fn next_race_slot(&self, cx: &Reads, target: &str) -> u64 {
        let now = cx.now.mono_ms;
        match self.race_slot(cx, target, now) {
            // This node's slot has already begun. The rest of its margin cannot be used, because the two nodes may have
            // measured the beginning of the race differently. So the next slot is taken.
            at if at == now && cx.slotted_peer(target).is_some() => {
                self.race_slot(cx, target, now + cx.race_late_ms() + 1)
            }
            at => at,
        }
    }

    /// The beginning of the first regular slot. Normally that is the time at which the first of the two nodes lost the
    /// other, which both can derive from their last heartbeats.
    fn race_began(&self, cx: &Reads, peer: NodeId) -> u64 {
        match cx.net().last_heard.get(&peer).zip(cx.net().in_touch.get(&peer)) {
            Some((last_heard, in_touch)) => last_heard.min(in_touch) + cx.lost_after_ms(),
            // This process started after the split. The peer gets the first slots, even if it has restarted too.
            None if cx.quorum_memory().met.contains(&peer) => {
                let slots = if cx.me() < peer { RESTART_SLOTS_LOWER_ID } else { RESTART_SLOTS_HIGHER_ID };
                cx.installed_at() + cx.net().consensus_ms + self.slot_ms(cx) * slots
            }
            // The peer was never seen in this boot, so there is no common time to count from.
            None => cx.installed_at(),
        }
    }

    /// Freezes the length of a slot while the cluster is split, and releases it afterwards. A device that starts during
    /// the split changes the latency on one node only, and the two would then compute different slots.
    pub(super) fn update_slot_length(&mut self, cx: &Reads) {
        let is_split = cx.two_node_peer().is_some_and(|id| !cx.is_member(id));
        self.slot_ms = is_split.then(|| self.slot_ms(cx));
    }

    /// Fixes the slots' length before a shutdown stops the devices, which the peer may not learn of.
    pub(crate) fn freeze_slot_length(&mut self, cx: &Reads) {
        self.slot_ms = Some(self.slot_ms(cx));
    }

    /// The length of a slot: the frozen value, or else the time that a fencing needs to take effect at worst.
    pub(super) fn slot_ms(&self, cx: &Reads) -> u64 {
        if let Some(slot_ms) = self.slot_ms {
            return slot_ms;
        }
        let Latency { remembered_ms, is_inherited } = self.latency;
        // The mark is for an inherited value that matters: one that is over a second above what this process knows.
        cover!(RaceInheritsLatency, is_inherited && remembered_ms > cx.device_latency_ms() + 1000);
        let latency_ms = if is_inherited { remembered_ms } else { cx.device_latency_ms() };
        let reads_disks = |id: &NodeId| cx.watchdog_of(*id).is_some_and(|armed| !armed.is_diskless());
        race_slot_ms(cx.token_ms(), latency_ms, cx.replica.watchdogs().keys().any(reads_disks))
    }

    /// The earliest time at which a node that is shutting down may fence its racing peer; 0 in all other cases. It
    /// leaves the peer [`YIELD_SLOTS`] slots, plus the longest delays that may apply. If both nodes are shutting down,
    /// both wait equally long, and so keep their order.
    pub(super) fn yields_until(&self, cx: &Reads, target: &str) -> u64 {
        let Some(peer) = cx.yields_to_peer().filter(|id| cx.id_of(target) == Some(*id)) else {
            return 0;
        };
        let cib = cx.cib();
        let me = cx.name(cx.me());
        let devices = [target, &me].map(|node| devices::devices(cib, node, cx.wall_s())).concat();
        cover!(LeavingNodeYieldsRace);
        let delays =
            devices.iter().flat_map(|device| [target, &me].map(|node| device.longest_delay_ms(node)));
        let priority_delay_ms = cx.options().duration_ms("priority-fencing-delay");
        let delay = delays.max().unwrap_or(0).saturating_add(priority_delay_ms);
        let delay = delay.saturating_add(self.longest_yield_ms(cx, peer));
        (self.race_began(cx, peer) + YIELD_SLOTS * self.slot_ms(cx)).saturating_add(delay)
    }

    /// How much later either node may act because it takes the other for the primary. A peer that has missed the
    /// shutdown or the demotion here still does, so the present roles do not matter.
    fn longest_yield_ms(&self, cx: &Reads, peer: NodeId) -> u64 {
        if !race::favours_primaries(&cx.options()) || race::promotable_clones(cx.cib()).next().is_none() {
            return 0;
        }
        let race = cx.race_against(peer);
        let [lower_ms, higher_ms] =
            [Side::Lower, Side::Higher].map(|side| race.yield_ms(side, self.slot_ms(cx)));
        lower_ms
            .max(higher_ms)
            .saturating_add(race.longest_delay_ms())
            .saturating_add(self.one_way_ms(cx, peer))
    }
}

/// The length of a time slot. `latency_ms` is the longest start of a fence device.
pub fn race_slot_ms(token_ms: u64, latency_ms: u64, uses_pills: bool) -> u64 {
    late_ms(token_ms) + POWER_OFF_MS + if uses_pills { PILL_MS } else { 0 } + 2 * latency_ms
}

/// The longest that a node puts off the fencing of a peer that it hears, and that does not hear it. The margin is for the
/// last look at that peer, and for the difference between the two nodes' times of the split.
pub fn join_wait_ms(token_ms: u64) -> u64 {
    JOIN_TOKENS * token_ms + 2 * late_ms(token_ms)
}

/// How late in its slot a fencing may still start.
fn late_ms(token_ms: u64) -> u64 {
    LATE_MS + interval_ms(token_ms)
}

/// The number of slots that the node `me` lets pass. `may_go_first` is false if it runs fewer resources than its peer.
fn slots_to_wait(me: NodeId, peer: NodeId, may_go_first: bool) -> u64 {
    match (me < peer, may_go_first) {
        (false, _) => 1,
        (true, true) => 0,
        (true, false) => 2,
    }
}

impl Reads<'_> {
    /// The racing peer, if this node is shutting down and so lets it win.
    pub(crate) fn yields_to_peer(&self) -> Option<NodeId> {
        self.racing_peer().filter(|_| self.local.is_leaving())
    }

    /// The peer of a two-node cluster, if it may be fencing this node now.
    fn racing_peer(&self) -> Option<NodeId> {
        // Without `two_node` or `no-quorum-policy=ignore`, at most one of the two nodes may fence.
        let acts_alone = || self.config.corosync.quorum.is_two_node() || self.ignores_quorum();
        self.two_node_peer().filter(|id| !self.is_member(*id) && acts_alone() && !self.cannot_fence(*id))
    }

    /// The target, if it is the racing peer.
    pub(super) fn racing_target(&self, target: &str) -> Option<NodeId> {
        self.racing_peer().filter(|id| self.id_of(target) == Some(*id))
    }

    /// The target, if it is the racing peer and no device delays separate the two.
    fn slotted_peer(&self, target: &str) -> Option<NodeId> {
        let peer = self.racing_target(target)?;
        let race = self.race_against(peer);
        cover!(EqualDelaysUseTimeSlots, race.uses_slots() && race.longest_delay_ms() > 0);
        race.uses_slots().then_some(peer)
    }

    pub(super) fn race_against(&self, peer: NodeId) -> Race {
        let me = self.me();
        Race::new(self.cib(), Side::of(me, peer), &self.name(me), &self.name(peer), self.wall_s())
    }

    /// The earliest start at or after `at`, for a node that has every second slot from the time `first_slot` on.
    fn start_in_slot(&self, first_slot: u64, slot_ms: u64, at: u64) -> u64 {
        let period_ms = 2 * slot_ms;
        match at.checked_sub(first_slot).map(|since| since % period_ms) {
            None => first_slot,
            Some(late_ms) if late_ms <= self.race_late_ms() => at,
            Some(late_ms) => at - late_ms + period_ms,
        }
    }

    /// The early slots begin when the device is expected to respond to the power check.
    fn early_slots_begin(&self, race_began: u64, slot_ms: u64) -> u64 {
        let last_contact = race_began.saturating_sub(self.lost_after_ms());
        let peer_count = 1;
        // Derived from the slot's length, on which both nodes agree.
        let latency_ms = slot_ms.saturating_sub(self.race_late_ms() + POWER_OFF_MS) / 2;
        last_contact + silent_after_ms(self.token_ms(), peer_count) + latency_ms
    }

    /// The duration of a device's start, which also queries it, is the estimate of its latency.
    fn device_latency_ms(&self) -> u64 {
        let histories = self.status().nodes.values().flat_map(|state| state.resources.values());
        histories
            .filter(|history| history.class == "stonith")
            .filter_map(|history| history.last_op())
            .filter(|op| op.task == Task::Start && op.rc == OcfCode::Success)
            .map(|op| op.exec_ms)
            .max()
            .unwrap_or(0)
    }

    fn race_late_ms(&self) -> u64 {
        late_ms(self.token_ms())
    }

    /// The number of resources that run on the node, without fence devices.
    fn active_resources(&self, node: NodeId) -> usize {
        let Some(state) = self.state_of(node) else { return 0 };
        let is_active = |op: &OpRecord| op.task != Task::Stop && op.rc.is_active() && !op.is_pending();
        let services = state.resources.values().filter(|history| history.class != "stonith");
        services.filter(|history| history.last_op().is_some_and(is_active)).count()
    }
}

#[cfg(test)]
mod tests {
    use super::slots_to_wait;

    #[test]
    fn the_nodes_use_different_slots_even_if_they_disagree_about_resources() {
        for n1_may_go_first in [false, true] {
            for n2_may_go_first in [false, true] {
                assert_ne!(slots_to_wait(1, 2, n1_may_go_first), slots_to_wait(2, 1, n2_may_go_first));
            }
        }
    }
}
