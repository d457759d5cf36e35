//! fail-count and last-failure, as Pacemaker's controller writes them.
//!
//! The coordinator counts. One that is dead and not missed yet does not, so that the node where it failed keeps the
//! count ready, and brings it into the next view together with the failure.

use crate::local::reported_failure;
use crate::replica::entry::{Entry, Outcome};
use crate::{Bug, Node};

impl Node {
    /// The attributes that this failure sets, given those `before`.
    fn counted<'a>(
        &self,
        outcome: &Outcome,
        before: impl Fn(&str) -> Option<&'a String>,
    ) -> Vec<(String, String)> {
        let record = &outcome.record;
        let counts = record.interval_ms > 0
            || matches!(
                record.task.as_str(),
                "start" | "stop" | "promote" | "demote" | reported_failure::TASK
            )
            || self.has_bug(Bug::CountsFailedMigrations);
        // Degraded: it is shown as a failure, and runs as it should.
        let runs = record.status == 0 && matches!((record.rc, record.target_rc()), (190, 0) | (191, 0 | 8));
        if !outcome.failed || runs || !counts || !outcome.recorded || record.status == 1 {
            return Vec::new();
        }
        let what = format!("{}#{}_{}", outcome.resource.id, record.task, record.interval_ms);
        let name = format!("fail-count-{what}");
        let fatal = record.task == "stop" || (record.task == "start" && self.start_failure_is_fatal());
        let count = match before(&name).map_or("0", String::as_str) {
            before if fatal || before == "INFINITY" => "INFINITY".to_owned(),
            before => before.parse::<u64>().unwrap_or(0).saturating_add(1).to_string(),
        };
        // Not when it began: one that hangs for longer than its `failure-timeout` would never count.
        vec![(name, count), (format!("last-failure-{what}"), self.wall_s().to_string())]
    }

    /// By the last plan, for which rules were evaluated, if this node has made one.
    fn start_failure_is_fatal(&self) -> bool {
        let planned = self.dc.as_ref().and_then(|dc| dc.start_failure_is_fatal);
        planned.unwrap_or_else(|| self.options().flag("start-failure-is-fatal"))
    }

    /// The coordinator's part.
    pub(crate) fn count_failure(&mut self, outcome: &Outcome) {
        let node = outcome.node;
        let part = self.replica.status.parts.get(&node);
        for (name, value) in self.counted(outcome, |name| part?.attributes.get(name)) {
            self.order(Entry::Attribute { node, name, value: Some(value) });
        }
    }

    /// Something has ended on this node.
    pub(crate) fn keep_count_ready(&mut self, outcome: &Outcome) {
        if self.has_bug(Bug::LosesFailCounts) {
            return;
        }
        let local = &self.local;
        let before = |name: &str| local.uncounted.get(name).or(local.part.attributes.get(name));
        for (name, value) in self.counted(outcome, before) {
            self.remember_attribute(&name, Some(&value));
            self.local.uncounted.insert(name, value);
        }
    }

    /// The view is left: no coordinator will hear of these failures as news.
    pub(crate) fn count_the_uncounted(&mut self) {
        for (name, value) in std::mem::take(&mut self.local.uncounted) {
            self.local.part.set_attribute(&name, Some(&value));
        }
    }
}
