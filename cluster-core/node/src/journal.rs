//! Journal events.
//!
//! Each node also logs what other members do, so that the record survives the loss of a node. Those events have the
//! field `elsewhere`; alerts run only on the node where an event happened.

use crate::context::Env;
use crate::ocf::Task;
use crate::replica::entry::{Entry, Intent, Outcome};
use crate::{NodeId, Now, Output};
use rhapsody_protocol::Event;
use serde::Serialize;
use serde_json::{Value, json};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum EventKind {
    Adopted,
    Attribute,
    Config,
    ConfigConflict,
    CorosyncConf,
    Dc,
    Detached,
    Disk,
    EarlyMonitor,
    Fence,
    FenceHistoryCleaned,
    Fenced,
    Late,
    Left,
    Lost,
    Operation,
    PeerSuspected,
    PowerCheck,
    PowerDevice,
    Quorum,
    Refused,
    Shutdown,
    Started,
    Ticket,
    Transition,
    View,
    ViewInstalled,
}

impl EventKind {
    pub fn at(self, now: Now, text: String, fields: Value) -> Output {
        let code = json!(self).as_str().unwrap_or_default().to_owned();
        Output::Event(Event { number: 0, wall_ms: now.wall_ms, mono_ms: now.mono_ms, code, text, fields })
    }
}

impl Env {
    /// An event that happened on `node`.
    pub fn event_of(&self, node: NodeId, kind: EventKind, text: String, mut fields: Value) -> Output {
        if node != self.me() {
            fields["elsewhere"] = true.into();
        }
        kind.at(self.now, text, fields)
    }

    /// The event for another member's operation. Notifications and uneventful monitors are too many to log everywhere.
    pub fn peer_event(&self, view: u64, entry: &Entry) -> Option<Output> {
        let changes = |task: &Task| task.is_recorded() && *task != Task::Monitor;
        match entry {
            Entry::Intent(intent) if intent.node != self.me() && changes(&intent.task) => {
                Some(self.operation_start_event(view, intent, &intent.task, intent.interval_ms))
            }
            Entry::Outcome(outcome) if outcome.node != self.me() && outcome.recorded => {
                // An unrequested result is a monitor's, or restores the history after a refused operation.
                let record = &outcome.record;
                let is_news = if outcome.answers {
                    outcome.failed || changes(&record.task)
                } else {
                    record.interval_ms > 0
                };
                is_news.then(|| self.operation_event(outcome))
            }
            _ => None,
        }
    }

    pub fn operation_start_event(&self, view: u64, intent: &Intent, task: &Task, interval_ms: u64) -> Output {
        let node = self.name(intent.node);
        let fields = json!({
            "node": node, "resource": intent.resource.id, "operation": task, "phase": "start",
            "interval_ms": interval_ms, "view": view,
        });
        self.event_of(intent.node, EventKind::Operation, format!("{} on {node}", intent.key), fields)
    }

    pub fn operation_event(&self, outcome: &Outcome) -> Output {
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
        self.event_of(outcome.node, EventKind::Operation, text, fields)
    }

    pub fn transition_event(&self, dc: NodeId, number: u32, actions: usize, ended: bool) -> Output {
        let (text, fields) = if ended {
            let text = format!("transition {number} is complete, {actions} left over");
            (text, json!({"transition": number, "phase": "end", "left_over": actions}))
        } else {
            let text = format!("transition {number}: {actions} actions");
            (text, json!({"transition": number, "phase": "start", "actions": actions}))
        };
        self.event_of(dc, EventKind::Transition, text, fields)
    }
}
