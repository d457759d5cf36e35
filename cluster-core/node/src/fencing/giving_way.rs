//! One of a pair that is being stopped does not win the [race](super::race): it would fence the other, and go, and
//! nothing would run any more.
//!
//! It leaves without fencing as soon as it has nothing left to stop; the other may have seen it off already, and would
//! never strike back. Where its stops depend on the fencing, as those of clones do, the other has all its time first.

use super::acts::Act;
use super::devices;
use crate::replica::entry::Entry;
use crate::{Bug, Node, NodeId};
use rhapsody_transition::ActionKind;
use serde_json::json;

/// The other one waits two units at most, and strikes within the third.
const UNITS: u64 = 4;

impl Node {
    fn gives_way_to_partner(&self) -> Option<NodeId> {
        self.contender().filter(|_| self.local.leaving && !self.has_bug(Bug::FencesAndLeaves))
    }

    /// The target is not struck before this. Two that both leave wait alike, so that their order stays.
    pub(super) fn gives_way_until(&self, target: &str) -> u64 {
        let Some(rival) = self.gives_way_to_partner().filter(|id| self.id_of(target) == Some(*id)) else {
            return 0;
        };
        let cib = &self.replica.held.cib;
        let me = self.name(self.me());
        let devices = [target, &me].map(|node| devices::devices(cib, node, self.wall_s())).concat();
        let delays =
            devices.iter().flat_map(|device| [target, &me].map(|node| device.longest_delay_ms(node)));
        let by_priority = self.options().duration_ms("priority-fencing-delay");
        let delay = delays.max().unwrap_or(0).saturating_add(by_priority);
        (self.race_began(rival) + UNITS * self.race_unit_ms()).saturating_add(delay)
    }

    pub(crate) fn leave_without_fencing(&mut self) {
        let Some(rival) = self.gives_way_to_partner().filter(|_| self.rival().is_some()) else { return };
        let me = self.me();
        let runner = self.dc.as_ref().and_then(|dc| dc.runner.as_ref()).filter(|r| r.aborted.is_none());
        let Some(runner) = runner else { return };
        let may_go = runner.waiting().any(|a| a.task == "do_shutdown" && self.action_node(a) == Some(me));
        let has_work = runner.waiting().any(|a| a.kind == ActionKind::Resource) || self.is_at_work(me);
        if may_go && !has_work && self.fencing.acts.iter().all(Act::may_be_dropped) {
            let text = format!("{} may leave; {} is lost, and not fenced", self.name(me), self.name(rival));
            self.event("shutdown", text, json!({"node": self.name(me)}));
            self.order(Entry::Dismiss { node: me });
        }
    }
}
