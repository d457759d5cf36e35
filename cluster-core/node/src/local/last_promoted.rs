//! This node's claim to the newest data of a promotable clone whose primary has stopped.
//!
//! The claim is the transient attribute [`LAST_PROMOTED`], so a crash or a fencing ends it. It is made when the instance
//! that was promoted last stops without a failure. The [replica](crate::replica::promotions) keeps it across a clean
//! shutdown, and the DC then [waits for this node](crate::transition::last_promoted) before it promotes another.

use super::{Context, LocalOperations};
use crate::coverage::cover;
use crate::kept;
use crate::ocf::{ExecStatus, OcfCode, Task};
use crate::replica::entry::{Entry, Outcome};
use crate::replica::facts::Mark;
use crate::replica::promotions::{Claims, Promotion};
use crate::resources::{base, primitive};
use rhapsody_transition::LAST_PROMOTED;

impl LocalOperations {
    /// The claims that a clean shutdown keeps.
    pub(crate) fn claims(&self) -> Claims {
        self.state.claims().map(|(id, at)| (id.to_owned(), at)).collect()
    }

    pub(super) fn restore_claims(&mut self, cx: &mut Context) {
        for (id, at) in cx.replica.stored_claims() {
            cover!(LastPromotedRestored);
            self.set_attribute(cx, &attribute(id), Some(&encode(*at)));
        }
    }

    /// Any promotion ends the claim. One on this node leads to a new claim when the instance stops.
    pub(crate) fn on_promotion(&mut self, cx: &mut Context, id: &str, promotion: Promotion) {
        self.drop_claim(cx, id);
        if promotion.node == cx.me() && self.state.has_primary_of(id) {
            self.promoted_last.insert(id.to_owned(), promotion.at);
        }
    }

    /// Follows a result of this node, which no DC may have ordered or seen.
    pub(super) fn update_claim(&mut self, cx: &mut Context, outcome: &Outcome) {
        let (id, record) = (base(&outcome.resource.id), &outcome.record);
        if record.has_failed() && record.status != ExecStatus::Cancelled {
            return self.drop_claim(cx, id);
        }
        match (&record.task, record.rc) {
            (Task::Stop, OcfCode::Success) => {
                let may_claim = !self.is_declared_fenced();
                if let Some(at) = self.promoted_last.remove(id).filter(|_| may_claim) {
                    cover!(LastPromotedClaimed);
                    self.publish_attribute(cx, &attribute(id), Some(&encode(at)));
                }
            }
            // A probe finds an instance stopped that the cluster has not stopped.
            (Task::Monitor, OcfCode::NotRunning) => _ = self.promoted_last.remove(id),
            _ => {}
        }
    }

    /// Catches up on the promotions that the members have made without this node, or with its previous process.
    pub(super) fn review_claims(&mut self, cx: &mut Context) {
        let Some(view) = cx.view() else { return };
        let members = || view.members.keys().filter_map(|node| cx.state_of(*node));
        let is_void = |id: &str| members().any(|state| state.has_primary_of(id));
        let own = self.state.claims().map(|(id, _)| id).chain(self.promoted_last.keys().map(String::as_str));
        let void: Vec<String> = own.filter(|id| is_void(id)).map(str::to_owned).collect();
        void.iter().for_each(|id| self.drop_claim(cx, id));
        self.promoted_last.extend(self.state.primaries().map(|id| (base(id).to_owned(), (view.id, 0))));
        self.drop_claims_of_deleted(cx);
        refute_claims(cx);
    }

    /// A resource that is created again under the same id starts afresh.
    pub(super) fn drop_claims_of_deleted(&mut self, cx: &mut Context) {
        let claimed = self.state.claims().map(|(id, _)| id);
        let deleted: Vec<String> =
            claimed.filter(|id| primitive(cx.cib(), id).is_none()).map(str::to_owned).collect();
        deleted.iter().for_each(|id| self.drop_claim(cx, id));
    }

    pub(super) fn drop_all_claims(&mut self, cx: &mut Context) {
        self.promoted_last.clear();
        self.claims().keys().for_each(|id| self.drop_claim(cx, id));
    }

    fn drop_claim(&mut self, cx: &mut Context, id: &str) {
        self.promoted_last.remove(id);
        let name = attribute(id);
        if self.state.attributes.contains_key(&name) {
            self.publish_attribute(cx, &name, None);
        }
    }
}

/// Deletes the members' claims that a promotion in their absence has outdated.
pub(super) fn refute_claims(cx: &mut Context) {
    for (&node, state) in cx.status().nodes.iter().filter(|(_, state)| state.member) {
        for (id, at) in state.claims() {
            if cx.replica.refutes(id, Promotion { node, at }) {
                cover!(LastPromotedRefuted);
                cx.submit(Entry::Attribute { node, name: attribute(id), value: None });
            }
        }
    }
}

fn attribute(id: &str) -> String {
    format!("{LAST_PROMOTED}{id}")
}

fn encode(at: Mark) -> String {
    String::from_utf8_lossy(&kept::write(&at)).into_owned()
}

#[cfg(test)]
mod tests {
    use crate::testing::{SingleNode, action};

    /// Whether the node has a claim after these operations, each with its exit code.
    fn claims_after(operations: &[(&str, i32)]) -> bool {
        let mut single = SingleNode::new("<resources><primitive id='a'/></resources>");
        for (task, rc) in operations {
            single.run_transition(vec![action(1, task, "a", "")]);
            single.finish_last(*rc);
        }
        single.local(|local, _| local.claims().contains_key("a"))
    }

    #[test]
    fn only_a_primary_that_stops_without_a_failure_is_remembered() {
        let orderly = [("promote", 0), ("demote", 0), ("stop", 0)];
        assert!(claims_after(&orderly));
        assert!(claims_after(&[&orderly[..], &[("start", 0), ("stop", 0)]].concat()));
        assert!(!claims_after(&[("start", 0), ("stop", 0)]));
        assert!(!claims_after(&orderly[..2]));
        for failed in 0..orderly.len() {
            let mut operations = orderly;
            operations[failed].1 = 1;
            assert!(!claims_after(&[&operations[..], &[("stop", 0)]].concat()), "{operations:?}");
        }
        for next in [&[("start", 1)][..], &[("start", 0), ("promote", 0)][..]] {
            assert!(!claims_after(&[&orderly[..], next].concat()), "{next:?}");
        }
    }
}
