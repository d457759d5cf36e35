//! Bounds the time for which promotions [wait](crate::transition::last_promoted) for the node that was promoted last.

use super::{Context, Controller, Reads};
use crate::coverage::cover;
use crate::ocf::Task;
use crate::replica::entry::Outcome;
use crate::resources::attribute_readers::Concern;
use crate::resources::base;
use crate::transition::last_promoted::{AwaitedStart, LastPromoted};
use rhapsody_protocol::EventData;
use std::collections::BTreeMap;

/// The end of the wait for each primitive whose promotion was put off; `None` once it has passed.
#[derive(Default)]
pub(super) struct PromotionWaits(BTreeMap<String, Option<u64>>);

impl PromotionWaits {
    /// The members' claims, for the next transition. Of two for one primitive, the later counts.
    pub(crate) fn last_promoted(&self, cx: &Reads) -> BTreeMap<String, LastPromoted> {
        let members = cx.status().nodes.iter().filter(|(_, state)| state.member);
        let mut claims: Vec<_> =
            members.flat_map(|(node, state)| state.claims().map(move |(id, at)| (at, id, *node))).collect();
        claims.sort_unstable();
        let is_overdue = |id: &str| self.0.get(id) == Some(&None);
        let claims = claims.into_iter();
        claims
            .map(|(_, id, node)| {
                (id.to_owned(), LastPromoted { node: cx.name(node), is_overdue: is_overdue(id) })
            })
            .collect()
    }

    /// Begins the waits that a new transition needs, and ends those for starts that it does not have.
    pub(crate) fn on_transition(&mut self, cx: &mut Context, starts: &BTreeMap<String, AwaitedStart>) {
        self.0.retain(|id, _| starts.contains_key(id));
        for (id, start) in starts.iter().filter(|(_, start)| start.delays_promotion) {
            if !self.0.contains_key(id) {
                self.0.insert(id.clone(), Some(cx.now.mono_ms.saturating_add(start.timeout_ms)));
                let text = format!(
                    "the promotion of {id} waits for its start on {}, which was promoted last",
                    start.node
                );
                let fields = serde_json::json!({ "resource": id, "node": start.node });
                cx.event(text, EventData::Other { code: "promotion_waits".to_owned(), fields });
            }
        }
    }

    pub(crate) fn deadline(&self, cx: &Reads) -> Option<u64> {
        self.0.values().flatten().copied().filter(|at| *at > cx.now.mono_ms).min()
    }
}

impl Controller {
    pub(super) fn tick_promotion_waits(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        let ended = self.promotion_waits.0.values_mut().filter_map(|until| until.take_if(|at| now >= *at));
        if ended.count() > 0 {
            cover!(LastPromotedOverdue);
            self.abort_transition(cx, "the node that was promoted last has not started in time");
        }
    }

    /// The running transition lacks the promotion that has waited for this start.
    pub(super) fn promote_after_start(&mut self, cx: &mut Context, outcome: &Outcome) {
        let id = base(&outcome.resource.id);
        if outcome.record.task == Task::Start && self.promotion_waits.0.contains_key(id) {
            self.abort_for(cx, &Concern::of_state(id), &format!("the start of {id} has ended"));
        }
    }

    /// A claim that is made during a stop, or ended by a promotion, changes nothing in the running transition.
    pub(super) fn on_claim_changed(&mut self, cx: &mut Context, id: &str, is_deleted: bool) {
        let mut members = cx.status().nodes.values().filter(|state| state.member);
        if is_deleted && !members.any(|state| state.has_primary_of(id)) {
            self.abort_transition(cx, &format!("the last promotion of {id} no longer counts"));
        } else {
            self.invalidate_schedule();
        }
    }
}
