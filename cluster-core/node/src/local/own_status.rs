//! Maintains this node's own status, for which it is the authority, and keeps the view's copy equal to it.

use super::{Context, LocalOperations, Reads};
use crate::bugs::planted;
use crate::coverage::cover;
use crate::ocf::{ExecStatus, Task};
use crate::replica::entry::{Entry, Outcome};
use crate::replica::facts::Facts;
use crate::replica::shared::Shared;
use crate::replica::status::NodeState;

impl LocalOperations {
    pub fn set_attribute(&mut self, cx: &mut Context, name: &str, value: Option<&str>) {
        self.state.set_attribute(name, value);
        self.uncounted.remove(name);
        self.remember_attribute(cx, name, value);
    }

    /// Sets an attribute here, and has it sequenced if there is a view.
    pub fn publish_attribute(&mut self, cx: &mut Context, name: &str, value: Option<&str>) {
        self.set_attribute(cx, name, value);
        cx.submit(Entry::Attribute { node: cx.me(), name: name.to_owned(), value: value.map(str::to_owned) });
    }

    /// Notes that the status went into a view change as `facts`, which include the pending fail counts.
    pub fn on_flush(&mut self, facts: Shared<Facts>) {
        cover!(FailCountFlushed, !self.uncounted.is_empty());
        self.uncounted.clear();
        self.state.facts = facts;
    }

    pub(super) fn forget_history(&mut self, cx: &mut Context, resource: &str, slot: Option<&str>) {
        self.state.forget(resource, slot);
        self.remember_history(cx, resource);
        if slot.is_none() {
            self.drop_recurring_of(cx, resource);
            self.probe_removed(cx);
            if !self.state.resources.contains_key(resource) {
                self.stopped.remove(resource);
            }
        }
    }

    /// Erases a result that crossed a refresh. The other members would rely on a monitor that no longer runs.
    pub(super) fn forget_crossed_result(&mut self, cx: &mut Context, outcome: &Outcome) {
        let (node, resource, record) = (outcome.node, &outcome.resource.id, &outcome.record);
        let outcome_slot = record.task.slot(record.interval_ms);
        let is_forgotten = self.state.resources.get(resource).is_none_or(|history| {
            history
                .ops
                .iter()
                .all(|(slot, op)| *slot != outcome_slot && op.task == Task::Monitor && op.interval_ms == 0)
        });
        if is_forgotten && outcome.recorded && outcome.incarnation == cx.config.incarnation {
            cx.submit(Entry::Forget { node, resource: resource.clone(), slot: None, transition_key: None });
        }
    }

    /// Shares equal histories with the replica, so that the next view change has nothing to compare or free.
    pub(super) fn share_history(&mut self, cx: &Reads, resource: &str) {
        let replicated = cx.status().nodes.get(&cx.me()).and_then(|state| state.resources.get(resource));
        if let Some(replicated) =
            replicated.filter(|replicated| self.state.resources.get(resource) == Some(replicated))
        {
            self.state.resources.insert(resource.to_owned(), replicated.clone());
        }
    }

    pub fn resend_own_status(&mut self, cx: &mut Context) {
        for entry in self.unsent_entries(cx) {
            if planted!(cx.config, KeepsAttributes) && matches!(entry, Entry::Attribute { .. }) {
                continue;
            }
            cx.submit(entry);
        }
    }

    /// The entries that bring the view's copy up to date with this node's changes during the view change.
    pub fn unsent_entries(&self, cx: &Reads) -> Vec<Entry> {
        let me = cx.me();
        let Some(replicated) = cx.state_of(me) else { return Vec::new() };
        if replicated.facts == self.state.facts {
            return Vec::new();
        }
        let mut entries = self.unsent_attributes(cx, replicated);
        for (id, history) in &self.state.resources {
            let resource = history.resource(id);
            let mut has_ended_monitors = false;
            for (slot_name, record) in &history.ops {
                let replicated_record = replicated.resources.get(id).and_then(|h| h.ops.get(slot_name));
                // A reload is recorded as a promotion, which erases the monitors in the view's copy.
                let must_resend = has_ended_monitors && record.interval_ms > 0 && !record.has_failed();
                if (replicated_record == Some(record) && !must_resend) || record.is_pending() {
                    continue;
                }
                has_ended_monitors |= record.ends_monitors();
                let failed = slot_name == "last_failure_0";
                if failed && record.task.slot(record.interval_ms) == "last_0" {
                    continue;
                }
                entries.push(Entry::Outcome(Box::new(Outcome {
                    node: me,
                    incarnation: cx.config.incarnation,
                    resource: resource.clone(),
                    record: record.clone(),
                    failed: failed || record.rc != record.expected() || record.status != ExecStatus::Done,
                    recorded: true,
                    answers: true,
                })));
            }
        }
        for (id, history) in &replicated.resources {
            for slot_name in history.ops.keys() {
                let exists_locally =
                    self.state.resources.get(id).is_some_and(|h| h.ops.contains_key(slot_name));
                if !exists_locally {
                    entries.push(Entry::Forget {
                        node: me,
                        resource: id.clone(),
                        slot: Some(slot_name.clone()),
                        transition_key: None,
                    });
                }
            }
        }
        entries
    }

    fn unsent_attributes(&self, cx: &Reads, replicated: &NodeState) -> Vec<Entry> {
        let (local, remote) = (&self.state.attributes, &replicated.attributes);
        let changed = local.iter().filter(|(name, value)| remote.get(*name) != Some(*value));
        let changed = changed.map(|(name, value)| (name, Some(value.clone())));
        let removed = remote.keys().filter(|name| !local.contains_key(*name)).map(|name| (name, None));
        let node = cx.me();
        changed
            .chain(removed)
            .map(|(name, value)| Entry::Attribute { node, name: name.clone(), value })
            .collect()
    }
}
