//! Two nodes that lose sight of each other both have quorum (`two_node`), and each would fence the
//! other in the same moment. By default one of them waits, so that one survives.
//!
//! What the two believe of each other may differ in the moment of the split. So the node with the
//! higher number always waits one unit, and the other one none or two, by what it has to lose: these
//! are never the same. Delays of devices that differ, or are random, take the place of all this; with
//! `priority-fencing-delay` the priorities say who has more to lose.
//!
//! Units count from the moment in which the first direction of the link has failed, which both know. And a blow that
//! comes late, or again, waits for the next turn of its node: even units for the lower number, odd ones for the other.

use super::devices;
use super::levels::levels;
use super::wire::Word;
use crate::heartbeat::{interval_ms, suspect_after_ms};
use crate::{Bug, Node, NodeId};

/// What a blow may take beside what the device takes to answer: starting an agent, cutting the power.
const BLOW_MS: u64 = 1_000;
/// It may begin so late in its unit, and a beat later: a view and a plan come first.
const LATE_MS: u64 = 200;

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
        self.membership.begun_at + self.options().duration_ms("dc-deadtime")
    }

    pub(super) fn boot_wait_ms(&self, target: &str) -> u64 {
        let until = self.id_of(target).map_or(0, |id| self.awaited_until(id));
        until.saturating_sub(self.now.mono_ms)
    }

    /// The other one of a pair, if it may be fencing this node just now.
    pub(super) fn contender(&self) -> Option<NodeId> {
        // Otherwise at most one of them has quorum.
        let acts_alone = || self.config.corosync.quorum.is_two_node() || self.ignores_quorum();
        self.partner().filter(|id| !self.is_member(*id) && acts_alone())
    }

    /// The target, if it is that one, and no delays of devices keep the two apart.
    fn racer(&self, target: &str) -> Option<NodeId> {
        let cib = &self.replica.held.cib;
        let rival = self.contender().filter(|id| self.id_of(target) == Some(*id));
        let has_own_delays = || {
            // The others may never be used.
            let wait = |node: &str, fenced_by: &str| {
                let all = devices::devices(cib, fenced_by, self.wall_s());
                let mut members = levels(cib, &all, node, Word::Reboot).into_iter().flatten();
                let first = members.find_map(|member| all.iter().find(|d| d.id == member.device));
                let device = first.filter(|device| device.has_delay())?;
                Some((device.delay_ms(node, 0), device.longest_delay_ms(node)))
            };
            let me = self.name(self.me());
            match (wait(target, &me), wait(&me, target)) {
                // The same time for both keeps nobody apart; who says that it is none wants nobody to wait.
                (Some((least, most)), mine) if mine == Some((least, most)) && least == most => {
                    most == 0 || self.has_bug(Bug::TrustsEqualDelays)
                }
                (theirs, mine) => theirs.or(mine).is_some(),
            }
        };
        rival.filter(|_| !has_own_delays() && !self.has_bug(Bug::NobodyWaits))
    }

    /// `by_priority`: what the scheduler has this node wait, because the other one runs what matters more.
    pub(crate) fn race_wait_ms(&self, target: &str, by_priority: u64) -> u64 {
        let Some(rival) = self.racer(target) else { return by_priority };
        let (me, unit) = (self.me(), self.race_unit_ms());
        if by_priority > 0 {
            return by_priority.max(2 * unit);
        }
        // With equal priorities the scheduler has neither of them wait.
        let by_priorities = self.options().duration_ms("priority-fencing-delay") > 0;
        let turns = turns(me < rival, by_priorities || self.burden(me) >= self.burden(rival));
        (self.race_began(rival) + unit * turns).saturating_sub(self.now.mono_ms)
    }

    /// When a blow that is ready `at` may begin.
    pub(super) fn race_turn(&self, target: &str, at: u64) -> u64 {
        let Some(rival) = self.racer(target).filter(|_| !self.has_bug(Bug::StrikesOutOfTurn)) else {
            return at;
        };
        let unit = self.race_unit_ms();
        let first = self.race_began(rival) + if self.me() < rival { 0 } else { unit };
        match at.checked_sub(first).map(|since| since % (2 * unit)) {
            None => first,
            Some(late) if late <= self.race_late_ms() => at,
            Some(late) => at - late + 2 * unit,
        }
    }

    /// The start of this node's next time slot, for fencing that has been delayed; now if there is no race.
    pub(super) fn next_race_slot(&self, target: &str) -> u64 {
        let now = self.now.mono_ms;
        match self.race_turn(target, now) {
            // The slot has begun, and its margin is needed for what the two nodes measure differently.
            at if at == now && self.racer(target).is_some() => {
                self.race_turn(target, now + self.race_late_ms() + 1)
            }
            at => at,
        }
    }

    /// When the first of the two has missed the other.
    pub(super) fn race_began(&self, rival: NodeId) -> u64 {
        let token_ms = self.config.corosync.token_ms;
        match self.net.last_heard.get(&rival).zip(self.net.in_touch.get(&rival)) {
            Some((heard, in_touch)) => heard.min(in_touch) + suspect_after_ms(token_ms),
            // This process has begun since: the other has its first turns alone, be it in the same plight.
            None if self.quorum.met.contains(&rival) => {
                self.membership.installed_at + self.race_unit_ms() * if self.me() < rival { 4 } else { 8 }
            }
            None => self.membership.installed_at,
        }
    }

    fn race_late_ms(&self) -> u64 {
        LATE_MS + interval_ms(self.config.corosync.token_ms)
    }

    /// A view begins. What is started after the split only one of the two knows of: the unit stays what it was.
    pub(super) fn fix_race_unit(&mut self) {
        let is_apart = self.partner().is_some_and(|id| !self.is_member(id));
        self.fencing.race_unit_ms = is_apart.then(|| self.race_unit_ms());
    }

    /// This node is about to stop its devices: the other one may not hear of that, and count by their starts.
    pub(crate) fn keep_race_unit(&mut self) {
        self.fencing.race_unit_ms = Some(self.race_unit_ms());
    }

    /// The device has acted for the other node when this time is over: a start asks it something, too.
    pub(super) fn race_unit_ms(&self) -> u64 {
        if let Some(unit) = self.fencing.race_unit_ms {
            return unit;
        }
        let parts = self.replica.status.parts.values();
        let devices = parts.flat_map(|part| part.resources.values()).filter(|h| h.class == "stonith");
        let starts =
            devices.filter_map(|h| h.ops.get("last_0")).filter(|op| op.task == "start" && op.rc == 0);
        self.race_late_ms() + BLOW_MS + 2 * starts.map(|op| op.exec_ms).max().unwrap_or(0)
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
