//! The fence race. When a `two_node` cluster splits, both nodes have quorum, and each would fence the other at once.
//!
//! Time is divided into slots, counted from the moment when the first direction of the link failed, which both nodes
//! know to within one heartbeat. The node with the lower id may start fencing only at the beginning of an even slot,
//! the other of an odd one. A slot covers that uncertainty, the start of the agent and the device's latency, so the
//! victim is off before its own slot begins. Late attempts and retries wait for the node's next slot.
//!
//! The higher id always waits one slot. The lower waits none if it runs at least as many resources, and two otherwise.
//! So the two never coincide, even if they disagree about the status. Differing or random device delays replace the
//! slots, and `priority-fencing-delay` replaces the resource count.
//!
//! A device may report to both nodes that the other is off. So the power check does not end the race, but adds earlier
//! slots, which alternate in the same way and end before the first regular one.
//!
//! A node that is shutting down yields, because nothing would run if it won. It leaves without fencing when it has
//! nothing to stop. If its stops depend on the fencing, the peer gets all its slots first.

use super::operation::FenceOperation;
use super::{Context, Fencer, Reads};
use crate::coverage::cover;
use crate::fencing::devices;
use crate::fencing::topology::levels;
use crate::fencing::wire::FenceAction;
use crate::heartbeat::{interval_ms, silent_after_ms};
use crate::ocf::{OcfCode, Task};
use crate::{NodeId, Start, kept};

/// The time for starting the agent and cutting the power, in addition to the device's latency.
const POWER_OFF_MS: u64 = 1_000;
/// The time for the target to read a poison pill.
const PILL_MS: u64 = 1_500;
/// How late in its slot fencing may start, plus one heartbeat. A view change and the scheduler come first.
const LATE_MS: u64 = 200;
const LATENCY_KEY: &str = "device_latency";

/// The latency of the devices that both nodes knew last. A process that starts during a split has none of its peer's
/// status, and would otherwise use shorter slots than the peer.
#[derive(Default)]
pub(super) struct Latency {
    remembered_ms: u64,
    /// The value comes from the previous process, and this one has not met the peer yet.
    is_inherited: bool,
}

impl Fencer {
    pub fn restore(&mut self, start: &Start) {
        if let Some(remembered_ms) = start.remembered.get(LATENCY_KEY).and_then(|bytes| kept::read(bytes)) {
            self.latency = Latency { remembered_ms, is_inherited: true };
        }
    }

    pub(super) fn remember_latency(&mut self, cx: &mut Context) {
        if !cx.two_node_peer().is_some_and(|id| cx.is_member(id)) {
            return;
        }
        let latency = Latency { remembered_ms: cx.device_latency_ms(), is_inherited: false };
        if std::mem::replace(&mut self.latency, latency).remembered_ms != self.latency.remembered_ms {
            cx.remember(LATENCY_KEY, Some(kept::write(&self.latency.remembered_ms)));
        }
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
        let slots_to_wait =
            slots_to_wait(me < peer, uses_priorities || cx.active_resources(me) >= cx.active_resources(peer));
        cover!(RaceDelaysFencing, slots_to_wait > 0);
        (self.race_began(cx, peer) + slot_ms * slots_to_wait).saturating_sub(cx.now.mono_ms)
    }

    /// The earliest start for fencing that is ready at the time `at`.
    pub(super) fn race_slot(&self, cx: &Reads, target: &str, at: u64) -> u64 {
        let Some(peer) = cx.slotted_peer(target) else {
            return at;
        };
        let (slot_ms, began) = (self.slot_ms(cx), self.race_began(cx, peer));
        let slot_from = |origin: u64| {
            let first = origin + if cx.me() < peer { 0 } else { slot_ms };
            match at.checked_sub(first).map(|since| since % (2 * slot_ms)) {
                None => first,
                Some(late) if late <= cx.race_late_ms() => at,
                Some(late) => at - late + 2 * slot_ms,
            }
        };
        // The early slots begin when the device's answer is expected.
        let latency_ms = slot_ms.saturating_sub(cx.race_late_ms() + POWER_OFF_MS) / 2;
        let response_at =
            began.saturating_sub(cx.lost_after_ms()) + silent_after_ms(cx.token_ms(), 1) + latency_ms;
        let early = cx
            .was_just_found_off(peer)
            .then(|| slot_from(response_at))
            .filter(|slot| slot + slot_ms <= began);
        cover!(RaceUsesEarlySlot, early.is_some());
        early.unwrap_or_else(|| slot_from(began))
    }

    /// The start of this node's next time slot, for fencing that has been delayed; now if there is no race.
    pub(super) fn next_race_slot(&self, cx: &Reads, target: &str) -> u64 {
        let now = cx.now.mono_ms;
        match self.race_slot(cx, target, now) {
            // The slot has already begun, and its margin is needed for the difference between the two nodes'
            // measurements.
            at if at == now && cx.slotted_peer(target).is_some() => {
                self.race_slot(cx, target, now + cx.race_late_ms() + 1)
            }
            at => at,
        }
    }

    /// When the first of the two nodes lost the other.
    fn race_began(&self, cx: &Reads, peer: NodeId) -> u64 {
        match cx.net().last_heard.get(&peer).zip(cx.net().in_touch.get(&peer)) {
            Some((last_heard, in_touch)) => last_heard.min(in_touch) + cx.lost_after_ms(),
            // This process started after the split. The peer gets the first slots, even if it has restarted too.
            None if cx.quorum_memory().met.contains(&peer) => {
                cx.installed_at()
                    + cx.net().consensus_ms
                    + self.slot_ms(cx) * if cx.me() < peer { 4 } else { 8 }
            }
            None => cx.installed_at(),
        }
    }

    /// The length is fixed during a split, because only one node knows of later device starts.
    pub(super) fn update_slot_length(&mut self, cx: &Reads) {
        let is_apart = cx.two_node_peer().is_some_and(|id| !cx.is_member(id));
        self.slot_ms = is_apart.then(|| self.slot_ms(cx));
    }

    /// Called before a shutdown stops the devices, which the peer may not learn of.
    pub fn freeze_slot_length(&mut self, cx: &Reads) {
        self.slot_ms = Some(self.slot_ms(cx));
    }

    fn slot_ms(&self, cx: &Reads) -> u64 {
        if let Some(slot_ms) = self.slot_ms {
            return slot_ms;
        }
        let Latency { remembered_ms, is_inherited } = self.latency;
        cover!(RaceInheritsLatency, is_inherited && remembered_ms > cx.device_latency_ms() + 1000);
        let latency_ms = if is_inherited { remembered_ms } else { cx.device_latency_ms() };
        let reads_disks = |id: &NodeId| cx.watchdog_of(*id).is_some_and(|armed| !armed.is_diskless());
        let pill_ms = if cx.replica.watchdogs().keys().any(reads_disks) { PILL_MS } else { 0 };
        cx.race_late_ms() + POWER_OFF_MS + pill_ms + 2 * latency_ms
    }

    /// The earliest fencing by a node that is shutting down. If both are, they wait equally and keep their order.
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
        (self.race_began(cx, peer) + YIELD_SLOTS * self.slot_ms(cx)).saturating_add(delay)
    }

    /// Whether no client waits for any operation, and no device has acted for one.
    pub fn may_drop_all(&self) -> bool {
        self.operations.iter().all(FenceOperation::may_be_dropped)
    }
}

fn slots_to_wait(has_lower_id: bool, has_at_least_as_many: bool) -> u64 {
    match (has_lower_id, has_at_least_as_many) {
        (false, _) => 1,
        (true, true) => 0,
        (true, false) => 2,
    }
}

/// The peer waits at most two slots, and fences within the third.
const YIELD_SLOTS: u64 = 4;

impl Reads<'_> {
    /// The racing peer, if this node is shutting down and so lets it win.
    pub fn yields_to_peer(&self) -> Option<NodeId> {
        self.racing_peer().filter(|_| self.local.is_leaving())
    }

    /// How much longer a target that was never seen gets to boot (`dc-deadtime`).
    pub(super) fn boot_wait_ms(&self, target: &str) -> u64 {
        let until = self.id_of(target).map_or(0, |id| self.awaited_until(id));
        cover!(BootingNodeAwaited, until > self.now.mono_ms);
        until.saturating_sub(self.now.mono_ms)
    }

    /// The peer of a two-node cluster, if it may be fencing this node now.
    fn racing_peer(&self) -> Option<NodeId> {
        // Otherwise at most one of them has quorum.
        let acts_alone = || self.config.corosync.quorum.is_two_node() || self.ignores_quorum();
        self.two_node_peer().filter(|id| !self.is_member(*id) && acts_alone() && !self.cannot_fence(*id))
    }

    /// The target, if it is the racing peer and no device delays separate the two.
    fn slotted_peer(&self, target: &str) -> Option<NodeId> {
        let cib = self.cib();
        let peer = self.racing_peer().filter(|id| self.id_of(target) == Some(*id));
        let has_own_delays = || {
            // Only the first device is certain to be used.
            let delay_range = |node: &str, fenced_by: &str| {
                let candidates = devices::devices(cib, fenced_by, self.wall_s());
                let mut members = levels(cib, &candidates, node, FenceAction::Reboot).into_iter().flatten();
                let first = members.find_map(|member| candidates.iter().find(|d| d.id == member.device));
                let device = first.filter(|device| device.has_delay())?;
                Some((device.delay_ms(node, 0), device.longest_delay_ms(node)))
            };
            let me = self.name(self.me());
            cover!(
                EqualDelaysUseTimeSlots,
                delay_range(target, &me).is_some_and(|range| delay_range(&me, target) == Some(range))
            );
            match (delay_range(target, &me), delay_range(&me, target)) {
                // Equal fixed delays separate nothing. An explicit 0 turns the slots off.
                (Some((least, most)), ours) if ours == Some((least, most)) && least == most => most == 0,
                (theirs, ours) => theirs.or(ours).is_some(),
            }
        };
        peer.filter(|_| !has_own_delays())
    }

    /// The duration of a device's start, which also queries it, is the estimate of its latency.
    fn device_latency_ms(&self) -> u64 {
        let nodes = self.status().nodes.values();
        let devices = nodes.flat_map(|state| state.resources.values()).filter(|h| h.class == "stonith");
        let starts = devices
            .filter_map(|h| h.ops.get("last_0"))
            .filter(|op| op.task == Task::Start && op.rc == OcfCode::Success);
        starts.map(|op| op.exec_ms).max().unwrap_or(0)
    }

    /// How late in its slot a fencing may still start.
    fn race_late_ms(&self) -> u64 {
        LATE_MS + interval_ms(self.token_ms())
    }

    fn active_resources(&self, node: NodeId) -> usize {
        let Some(state) = self.state_of(node) else { return 0 };
        let active = state.resources.values().filter(|h| h.class != "stonith").filter(|h| {
            let last = h.ops.get("last_0");
            last.is_some_and(|op| op.task != Task::Stop && op.rc.is_active() && !op.is_pending())
        });
        active.count()
    }
}

#[cfg(test)]
mod tests {
    use super::slots_to_wait;

    #[test]
    fn the_nodes_use_different_slots_even_if_they_disagree_about_resources() {
        for (one, other) in [(false, false), (false, true), (true, false), (true, true)] {
            assert_ne!(slots_to_wait(true, one), slots_to_wait(false, other));
        }
    }
}
