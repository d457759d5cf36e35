//! What survives the crash of a node process, and what an unseen end means.

use super::{Job, Purpose, recurring::Recurring};
use crate::kept;
use crate::membership::view::View;
use crate::quorum::Memory;
use crate::replica::entry::{Entry, Outcome};
use crate::replica::status::{History, Part, slot};
use crate::{Bug, Executed, Node, NodeId, OpStatus, OperationId, Output, Start};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// Remembered under `boot`.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
struct Boot {
    quorum: Memory,
    promised: crate::membership::view::ViewId,
}

impl Node {
    pub(crate) fn remember_boot(&mut self) {
        let boot = Boot { quorum: self.quorum.clone(), promised: self.membership.promised };
        self.put(Output::Remember { key: "boot".to_owned(), value: Some(kept::write(&boot)) });
    }

    pub(crate) fn remember_call_id(&mut self) {
        let value = Some(kept::write(&self.local.call_id));
        self.put(Output::Remember { key: "call-id".to_owned(), value });
    }

    /// Keeps what our own history says of a resource: as a whole, so that nothing of one that is
    /// deleted is left.
    pub(crate) fn remember_history(&mut self, resource: &str) {
        let value = self.local.part.resources.get(resource).map(kept::write);
        self.put(Output::Remember { key: format!("history/{resource}"), value });
    }

    pub(crate) fn remember_recurring(&mut self, key: &(String, String)) {
        let value = self.local.recurring.get(key).map(kept::write);
        self.put(Output::Remember { key: format!("recurring/{}/{}", key.0, key.1), value });
    }

    pub(crate) fn remember_job(&mut self, job: &Job) {
        self.put(Output::Remember { key: format!("job/{}", job.id), value: Some(kept::write(job)) });
    }

    /// The last word about it: whoever dies before looks for its result once more, and one who dies after it
    /// has told what came of it.
    pub(crate) fn forget_job(&mut self, id: OperationId) {
        self.put(Output::Remember { key: format!("job/{id}"), value: None });
    }

    pub(crate) fn set_local_attribute(&mut self, name: &str, value: Option<&str>) {
        self.local.part.set_attribute(name, value);
        self.local.uncounted.remove(name);
        self.remember_attribute(name, value);
    }

    pub(crate) fn remember_attribute(&mut self, name: &str, value: Option<&str>) {
        let value = value.map(|v| v.as_bytes().to_vec());
        self.put(Output::Remember { key: format!("attribute/{name}"), value });
    }

    pub(crate) fn forget_local(&mut self, resource: &str, slot: Option<&str>) {
        self.local.part.forget(resource, slot);
        self.remember_history(resource);
        if slot.is_none() {
            self.drop_recurring_of(resource);
            self.look_for_removed();
            if !self.local.part.resources.contains_key(resource) {
                self.local.stopped.remove(resource);
            }
        }
    }

    /// A result of this node that was on its way while the resource was refreshed is known to all but this node:
    /// they would rely on a monitor that nobody runs.
    pub(crate) fn forget_what_crossed(&mut self, outcome: &Outcome) {
        let (node, resource, record) = (outcome.node, &outcome.resource.id, &outcome.record);
        let name = slot(&record.task, record.interval_ms);
        let is_forgotten = self.local.part.resources.get(resource).is_none_or(|history| {
            history.ops.iter().all(|(slot, op)| *slot != name && op.task == "monitor" && op.interval_ms == 0)
        });
        if is_forgotten && outcome.recorded && outcome.incarnation == self.config.incarnation {
            self.submit(Entry::Forget { node, resource: resource.clone(), slot: None, transition_key: None });
        }
    }

    pub(crate) fn restore_local(&mut self, start: Start) {
        self.local.next_operation = start.next_operation;
        let mut jobs: Vec<Job> = Vec::new();
        for (key, value) in &start.remembered {
            if key == "boot" {
                if let Some(boot) = kept::read::<Boot>(value) {
                    self.quorum = boot.quorum;
                    // Its configuration has gone since: alone it would put an empty one in force.
                    self.quorum.waited &= self.replica.held.stamp.version() != (0, 0);
                    self.membership.promised = self.membership.promised.max(boot.promised);
                }
            } else if key == "call-id" {
                self.local.call_id = kept::read(value).unwrap_or(0);
            } else if let Some(name) = key.strip_prefix("attribute/") {
                // A shutdown that was asked of an earlier life does not hold for this one.
                if name != "shutdown" {
                    let text = String::from_utf8_lossy(value).into_owned();
                    self.local.part.set_attribute(name, Some(&text));
                }
            } else if let Some(resource) = key.strip_prefix("history/") {
                if let Some(history) = kept::read::<History>(value) {
                    self.local.part.resources.insert(resource.to_owned(), history.into());
                }
            } else if let Some(resource) = key.strip_prefix(super::started::KEY) {
                if let Some(started) = kept::read(value).filter(|_| !self.has_bug(Bug::ForgetsWhatWasStarted))
                {
                    self.local.started.insert(resource.to_owned(), started);
                }
            } else if key.starts_with("recurring/") {
                if let Some(mut recurring) = kept::read::<Recurring>(value) {
                    let first = recurring.due.filter(|at| *at > self.now.mono_ms);
                    recurring.due = first.or(Some(self.now.mono_ms + recurring.intent.interval_ms));
                    let key = (recurring.intent.resource.id.clone(), recurring.intent.key.clone());
                    self.local.recurring.insert(key, recurring);
                }
            } else if key.starts_with("job/")
                && let Some(job) = kept::read::<Job>(value)
            {
                jobs.push(job);
            }
        }
        jobs.sort_by_key(|j| j.id);
        for job in jobs {
            self.local.next_operation = self.local.next_operation.max(job.id);
            if start.running.contains(&job.id) {
                // Its result will come.
                self.local.running.insert(job.id, job);
                continue;
            }
            let id = job.id;
            let status = if job.executed { OpStatus::Lost } else { OpStatus::NotExecuted };
            let executed = Executed {
                id: job.id,
                status,
                rc: 1,
                exit_reason: "the node process was restarted".to_owned(),
                stderr: String::new(),
                exec_ms: 0,
                queue_ms: 0,
            };
            match job.purpose {
                Purpose::Repeat => {}
                Purpose::Ordered if job.executed => self.look_for(job),
                Purpose::Look => self.look_for(job),
                Purpose::Ordered => self.finish(&job, &executed),
            }
            self.forget_job(id);
        }
        if !start.remembered.is_empty() {
            let n = self.local.running.len();
            self.event("adopted", format!("{n} running operations were adopted"), json!({"operations": n}));
        }
    }

    /// Nobody saw how it ended: a monitor looks before anything is said.
    pub(crate) fn look_for(&mut self, job: Job) {
        // A repeated second probe must not erase what the first one found.
        let look = Job { refused: job.refused, ..self.new_job(job.intent, Purpose::Look, job.before) };
        self.enqueue(look);
    }

    /// The monitor after an unseen end: did the operation reach what it was for?
    pub(crate) fn looked(&mut self, job: Job, executed: &Executed) {
        let rc = if executed.status == OpStatus::Done { executed.rc } else { -1 };
        let reached = match job.intent.task.as_str() {
            "start" | "demote" | "migrate_from" => rc == 0,
            "reload-agent" | "reload" => matches!(rc, 0 | 8),
            "promote" => rc == 8,
            "stop" | "migrate_to" => rc == 7,
            // The monitor is the answer itself.
            "monitor" => {
                self.finish(&job, executed);
                return;
            }
            // notify and the like leave nothing to see.
            _ => true,
        };
        let done = Executed { rc: if reached { 0 } else { 1 }, status: OpStatus::Done, ..executed.clone() };
        let idempotent = matches!(job.intent.task.as_str(), "stop" | "demote");
        if !reached && idempotent && rc >= 0 {
            // It did not get there: once more, by the same order.
            let again = self.new_job(job.intent, Purpose::Ordered, job.before);
            self.enqueue(again);
            return;
        }
        self.finish(&job, &done);
    }

    /// After a view was installed: whatever the others do not know of this node is sent again.
    pub(crate) fn resend_own_part(&mut self) {
        for entry in self.untold() {
            if self.has_bug(Bug::KeepsAttributes) && matches!(entry, Entry::Attribute { .. }) {
                continue;
            }
            self.submit(entry);
        }
    }

    /// What the view does not know of this node, because it came to pass while the view was agreed upon.
    pub fn untold(&self) -> Vec<Entry> {
        let me = self.me();
        let Some(known) = self.replica.status.parts.get(&me) else { return Vec::new() };
        if known.facts == self.local.part.facts {
            return Vec::new();
        }
        let mut entries = self.untold_attributes(known);
        for (id, history) in &self.local.part.resources {
            let resource = history.resource(id);
            let mut monitors_end = false;
            for (name, record) in &history.ops {
                let there = known.resources.get(id).and_then(|h| h.ops.get(name));
                // A reload is kept as a promotion, and as that it ends monitors there which go on here.
                let again = monitors_end && record.interval_ms > 0 && !record.has_failed();
                if (there == Some(record) && !again) || record.is_pending() {
                    continue;
                }
                monitors_end |= record.ends_monitors();
                let failed = name == "last_failure_0";
                if failed && slot(&record.task, record.interval_ms) == "last_0" {
                    continue;
                }
                entries.push(Entry::Outcome(Box::new(Outcome {
                    node: me,
                    incarnation: self.config.incarnation,
                    resource: resource.clone(),
                    record: record.clone(),
                    failed: failed || record.rc != record.target_rc() || record.status != 0,
                    recorded: true,
                    answers: true,
                })));
            }
        }
        for (id, history) in &known.resources {
            for name in history.ops.keys() {
                let here = self.local.part.resources.get(id).is_some_and(|h| h.ops.contains_key(name));
                if !here {
                    entries.push(Entry::Forget {
                        node: me,
                        resource: id.clone(),
                        slot: Some(name.clone()),
                        transition_key: None,
                    });
                }
            }
        }
        entries
    }

    fn untold_attributes(&self, known: &Part) -> Vec<Entry> {
        let (here, there) = (&self.local.part.attributes, &known.attributes);
        let changed = here.iter().filter(|(name, value)| there.get(*name) != Some(*value));
        let changed = changed.map(|(name, value)| (name, Some(value.clone())));
        let gone = there.keys().filter(|name| !here.contains_key(*name)).map(|name| (name, None));
        let node = self.me();
        changed
            .chain(gone)
            .map(|(name, value)| Entry::Attribute { node, name: name.clone(), value })
            .collect()
    }

    /// A view began: what still waits was ordered in an earlier one.
    pub(crate) fn local_view_began(&mut self, was: Option<&View>) {
        self.local.stopping_alone = None;
        self.give_up_waiting("its target has not been informed of the migration", Node::awaits_target);
        // It was planned for other members, and must not hold up what is planned for these.
        self.give_up_waiting("the members have changed during its start-delay", |node, job| {
            job.delayed_until().is_some_and(|at| node.now.mono_ms < at) && job.intent.task != "stop"
        });
        self.drop_vain_notifications(was);
        self.look_for_removed();
    }

    /// An agent that was told about an instance on a node that is lost now may wait for it in vain,
    /// and everything else that is to be done with the resource here waits with it.
    fn drop_vain_notifications(&mut self, was: Option<&View>) {
        let (Some(was), Some(view)) = (was, self.view()) else { return };
        let parts = &self.replica.status.parts;
        let lost = |id: &NodeId| !view.members.contains_key(id) && parts.get(id).is_some_and(|p| p.expected);
        let gone: Vec<String> = was.members.keys().filter(|id| lost(id)).map(|id| self.name(*id)).collect();
        if gone.is_empty() || self.has_bug(Bug::AwaitsVainNotifications) {
            return;
        }
        let is_vain = |job: &Job| {
            let about = |(name, nodes): (&String, &String)| {
                let named = name.starts_with("CRM_meta_notify_") && name.ends_with("_uname");
                let named = named && !name.ends_with("_all_uname") && !name.ends_with("_available_uname");
                named && nodes.split_whitespace().any(|node| gone.iter().any(|gone| gone == node))
            };
            job.intent.task == "notify" && job.intent.params.iter().any(about)
        };
        let running: Vec<_> =
            self.local.running.iter().filter(|(_, job)| is_vain(job)).map(|(id, _)| *id).collect();
        for id in running {
            self.put(Output::Cancel(id));
        }
        self.give_up_waiting("it is about a node that is gone", |_, job| is_vain(job));
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{One, action};

    #[test]
    fn a_reload_that_is_told_late_leaves_the_monitors_known() {
        let mut one = One::new("<resources><primitive id='a'/></resources>");
        for task in ["promote", "monitor 10000"] {
            one.plan(vec![action(1, task, "a", "")]);
            one.ends(0);
        }
        // It has ended while a view was agreed upon, and is kept as the promotion.
        let history = one.node.local.part.resources.get_mut("a").unwrap();
        history.ops.get_mut("last_0").unwrap().digest = "reloaded".to_owned();
        one.node.resend_own_part();
        one.pass(1);
        assert_eq!(one.history("a_last_0").unwrap()["op-digest"], "reloaded");
        assert!(one.history("a_monitor_10000").is_some());
    }
}
