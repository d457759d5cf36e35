//! Two nodes that lose sight of each other both have quorum (`two_node`), and each would fence the
//! other in the same moment. By default one of them waits, so that one survives.
//!
//! What the two believe of each other may differ in the moment of the split. So the node with the
//! higher number always waits one unit, and the other one none or two, by what it has to lose: these
//! are never the same. Delays of devices take the place of all this; with `priority-fencing-delay` the
//! priorities say who has more to lose.

use super::devices;
use crate::{Bug, Node, NodeId};

/// What the first blow may take beside the device: noticing the loss, planning, starting an agent.
const UNIT_MS: u64 = 1_000;

/// Without `dc-deadtime`.
const DEADTIME_MS: u64 = 20_000;

impl Node {
    /// A node that nobody has seen since this one was started may be on its way: nodes are not switched on
    /// in the same moment. As long as Pacemaker waits for others at its start, they are not fenced. 0: it
    /// was seen.
    pub(crate) fn awaited_until(&self, id: NodeId) -> u64 {
        // A new process of this node has forgotten the status, and not who was there.
        if self.has_bug(Bug::FencesWhoBoots)
            || self.replica.status.parts.contains_key(&id)
            || self.quorum.met.contains(&id)
        {
            return 0;
        }
        let deadtime =
            self.replica.held.cib.property("dc-deadtime").and_then(rhapsody_cib::duration::parse_ms);
        self.membership.begun_at + deadtime.unwrap_or(DEADTIME_MS)
    }

    pub(super) fn boot_wait_ms(&self, target: &str) -> u64 {
        let until = self.id_of(target).map_or(0, |id| self.awaited_until(id));
        until.saturating_sub(self.now.mono_ms)
    }

    /// `by_priority`: what the scheduler has this node wait, because the other one runs what matters more.
    pub(crate) fn race_wait_ms(&self, target: &str, by_priority: u64) -> u64 {
        let cib = &self.replica.held.cib;
        // Otherwise at most one of them has quorum.
        let race = self.config.corosync.quorum.two_node || cib.property("no-quorum-policy") == Some("ignore");
        let rival =
            self.partner().filter(|id| race && self.id_of(target) == Some(*id) && !self.is_member(*id));
        let has_own_delays = || devices::devices(cib, self.wall_s()).iter().any(|d| d.has_delay());
        let Some(rival) = rival.filter(|_| !has_own_delays() && !self.has_bug(Bug::NobodyWaits)) else {
            return by_priority;
        };
        let (me, unit) = (self.me(), self.race_unit_ms());
        if by_priority > 0 {
            return by_priority.max(2 * unit);
        }
        // With equal priorities the scheduler has neither of them wait.
        let delay = cib.property("priority-fencing-delay").and_then(rhapsody_cib::duration::parse_ms);
        unit * turns(me < rival, delay.is_some_and(|ms| ms > 0) || self.burden(me) >= self.burden(rival))
    }

    /// The device has acted for the other node when this time is over: a start asks it something, too.
    fn race_unit_ms(&self) -> u64 {
        let parts = self.replica.status.parts.values();
        let devices = parts.flat_map(|part| part.resources.values()).filter(|h| h.class == "stonith");
        let starts =
            devices.filter_map(|h| h.ops.get("last_0")).filter(|op| op.task == "start" && op.rc == 0);
        UNIT_MS + 2 * starts.map(|op| op.exec_ms).max().unwrap_or(0)
    }

    /// How many resources are active there.
    fn burden(&self, node: NodeId) -> usize {
        let Some(part) = self.replica.status.parts.get(&node) else { return 0 };
        let active = part.resources.values().filter(|h| h.class != "stonith").filter(|h| {
            let last = h.ops.get("last_0");
            last.is_some_and(|op| op.task != "stop" && (op.rc == 0 || op.rc == 8) && !op.is_pending())
        });
        active.count()
    }
}

/// How many units a node waits.
fn turns(lower: bool, has_more: bool) -> u64 {
    match (lower, has_more) {
        (false, _) => 1,
        (true, true) => 0,
        (true, false) => 2,
    }
}

#[cfg(test)]
mod tests {
    use super::turns;

    #[test]
    fn the_two_never_wait_the_same_time_whatever_they_believe() {
        for (one, other) in [(false, false), (false, true), (true, false), (true, true)] {
            assert_ne!(turns(true, one), turns(false, other));
        }
    }
}
