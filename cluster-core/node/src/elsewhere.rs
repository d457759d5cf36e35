//! What other members do is in the journal of this node too, so that each tells the same story, also of a node
//! that has died since. Such events have the field `elsewhere`: whatever follows from one, as an alert, is
//! the business of the node where it happened.

use crate::replica::entry::{Entry, Intent, Outcome};
use crate::wire::Message;
use crate::{Node, NodeId};
use serde_json::{Value, json};

impl Node {
    /// An event that is the own one of `node`.
    pub(crate) fn event_of(&mut self, node: NodeId, code: &str, text: String, mut fields: Value) {
        if node != self.me() {
            fields["elsewhere"] = true.into();
        }
        self.event(code, text, fields);
    }

    /// Looks that find what was expected, and notifications, are too many to be told everywhere.
    pub(crate) fn overhear(&mut self, entry: &Entry) {
        let changes = |task: &str| !matches!(task, "monitor" | "notify" | "cancel");
        match entry {
            Entry::Intent(intent) if intent.node != self.me() && changes(&intent.task) => {
                self.operation_begins(intent, &intent.task, intent.interval_ms);
            }
            Entry::Outcome(outcome) if outcome.node != self.me() && outcome.recorded => {
                // An answer to no order is a monitor's, or says again what was known before an order that came to nothing.
                let record = &outcome.record;
                let is_news = if outcome.answers {
                    outcome.failed || changes(&record.task)
                } else {
                    record.interval_ms > 0
                };
                if is_news {
                    self.operation_event(outcome);
                }
            }
            _ => {}
        }
    }

    pub(crate) fn operation_begins(&mut self, intent: &Intent, task: &str, interval_ms: u64) {
        let node = self.name(intent.node);
        let view = self.membership.view.as_ref().map_or(0, |view| view.id.counter);
        let fields = json!({
            "node": node, "resource": intent.resource.id, "operation": task, "phase": "start",
            "interval_ms": interval_ms, "view": view,
        });
        self.event_of(intent.node, "operation", format!("{} on {node}", intent.key), fields);
    }

    pub(crate) fn operation_event(&mut self, outcome: &Outcome) {
        let (r, node) = (&outcome.record, self.name(outcome.node));
        let mut fields = json!({
            "node": node, "resource": outcome.resource.id, "operation": r.task, "phase": "done",
            "interval_ms": r.interval_ms, "rc": r.rc, "target_rc": r.target_rc(), "status": r.status,
            "exec_ms": r.exec_ms, "failed": r.has_failed(), "reason": r.exit_reason,
        });
        if !r.stderr.is_empty() {
            fields["stderr"] = r.stderr.as_str().into();
        }
        let text = format!("{} on {node}: rc {} after {} ms", r.key, r.rc, r.exec_ms);
        self.event_of(outcome.node, "operation", text, fields);
    }

    /// The coordinator's: a transition begins with so many actions, or has ended and left so many.
    pub(crate) fn tell_of_transition(&mut self, number: u32, actions: usize, ended: bool) {
        let me = self.me();
        for member in
            self.view().map(|view| view.ids()).unwrap_or_default().into_iter().filter(|id| *id != me)
        {
            self.send(member, &Message::Transition { number, actions, ended });
        }
        self.transition_event(me, number, actions, ended);
    }

    pub(crate) fn transition_event(&mut self, dc: NodeId, number: u32, actions: usize, ended: bool) {
        let (text, fields) = if ended {
            let text = format!("transition {number} is complete, {actions} left over");
            (text, json!({"transition": number, "phase": "end", "left_over": actions}))
        } else {
            let text = format!("transition {number}: {actions} actions");
            (text, json!({"transition": number, "phase": "start", "actions": actions}))
        };
        self.event_of(dc, "transition", text, fields);
    }
}
