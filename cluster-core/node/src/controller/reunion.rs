//! Keeps a replica from being promoted on a score from before it had the primary's records of a
//! [split](crate::replica::records::split).
//!
//! Those records may say that the replica is stale, and only its next monitor corrects the score. Until then the scheduler
//! is told that the replica cannot be promoted. That also restarts the monitor, if a promotion that waited for the
//! fencing has cancelled it.

use super::primaries::is_promoted;
use super::{Context, Controller, Reads};
use crate::NodeId;
use crate::coverage::cover;
use crate::membership::ViewInstalled;
use crate::replica::status::{History, Status};
use crate::resources::base;

/// The name of a promotion score is this prefix and the instance's id.
const SCORE_PREFIX: &str = "master-";
/// Further runs of a monitor are not reported. One may have begun just before the view, so the wait covers two.
const INTERVALS: u64 = 2;
/// A monitor that is rare, or not configured, must not keep a service down for longer.
const WAIT_MAX_MS: u64 = 60_000;

#[derive(Default)]
pub(super) struct OutdatedScores(Vec<OutdatedScore>);

struct OutdatedScore {
    node: NodeId,
    instance: String,
    /// When the score counts again, on the monotonic clock.
    until: u64,
    /// The instance had no monitor, so the first result of one ends the wait.
    ends_with_monitor: bool,
}

/// The interval of the instance's most frequent monitor that has a result.
fn interval_ms(history: &History) -> Option<u64> {
    history.ops.values().filter(|op| op.interval_ms > 0 && !op.is_pending()).map(|op| op.interval_ms).min()
}

impl OutdatedScores {
    /// Finds the scores of the running replicas that have no primary when the nodes meet.
    pub fn on_view(&mut self, cx: &Reads, installed: &ViewInstalled) {
        let was_together = installed.previous.as_ref().is_some_and(|view| view.members.len() > 1);
        if was_together || !cx.has_both_nodes() || !cx.replica.has_split_records_of_primary() {
            return;
        }
        let instances = || {
            let states = cx.status().nodes.iter();
            states.flat_map(|(node, state)| {
                state.resources.iter().map(move |instance| (*node, state, instance))
            })
        };
        for (node, state, (id, history)) in instances() {
            let has_primary =
                || instances().any(|(_, _, (other, it))| base(other) == base(id) && is_promoted(it));
            if history.shows_active()
                && state.attributes.contains_key(&format!("{SCORE_PREFIX}{id}"))
                && !has_primary()
            {
                let interval_ms = interval_ms(history);
                let wait_ms =
                    interval_ms.map_or(WAIT_MAX_MS, |ms| ms.saturating_mul(INTERVALS).min(WAIT_MAX_MS));
                let (instance, until) = (id.clone(), cx.now.mono_ms + wait_ms);
                self.0.push(OutdatedScore {
                    node,
                    instance,
                    until,
                    ends_with_monitor: interval_ms.is_none(),
                });
            }
        }
    }

    /// Forbids those promotions in the scheduler's copy of the status.
    pub fn hide(&self, status: &mut Status) {
        for score in &self.0 {
            if let Some(state) = status.nodes.get_mut(&score.node) {
                cover!(PromotionAwaitsMonitor);
                state.set_attribute(&format!("{SCORE_PREFIX}{}", score.instance), Some("-INFINITY"));
            }
        }
    }

    /// `None` if no score is hidden.
    pub fn deadline(&self) -> Option<u64> {
        self.0.iter().map(|score| score.until).min()
    }
}

impl Controller {
    pub(super) fn tick_outdated_scores(&mut self, cx: &mut Context) {
        let is_over = |score: &mut OutdatedScore| {
            let history = cx.state_of(score.node).and_then(|state| state.resources.get(&score.instance));
            let is_monitored = score.ends_with_monitor && history.is_some_and(|it| interval_ms(it).is_some());
            is_monitored || cx.now.mono_ms >= score.until
        };
        if self.outdated_scores.0.extract_if(.., is_over).count() > 0 {
            self.abort_transition(cx, "a replica was monitored after the split");
        }
    }
}
