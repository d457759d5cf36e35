//! A fail-over as one block: from what began it to the end of the transition that answered it.

use crate::{Line, Priority, line, seconds, text};
use rhapsody_protocol::Event;
use serde_json::Value;
use std::collections::BTreeMap;

/// A cluster begins to answer a loss in less than this; what begins later answers something else.
const ANSWER_MS: u64 = 15_000;
/// The same for an attribute, where no view has to be agreed on first.
const ANSWER_ATTRIBUTE_MS: u64 = 5_000;

#[derive(Debug, Default)]
pub struct Failover {
    /// Milliseconds since 1970.
    since: Option<u64>,
    /// A transition answers it.
    answered: bool,
    /// What was started, and where.
    started: BTreeMap<String, String>,
    /// When an attribute went beyond a threshold, and which. Where nothing runs, nothing comes of that.
    crossed: Option<(u64, String)>,
}

impl Failover {
    /// One that goes on while another begins is the same.
    pub fn begins(&mut self, wall_ms: u64, why: &str) -> Option<Line> {
        if self.since.is_some() && self.answered {
            return None;
        }
        *self = Failover { since: Some(wall_ms), ..Failover::default() };
        Some(line(Priority::Notice, format!("Start fail-over: {why}.")))
    }

    /// One that fails begins a fail-over, one that starts something may be its end.
    pub fn operation(&mut self, event: &Event) -> Option<Line> {
        self.done(event);
        let recurring = event.fields.get("interval_ms").and_then(Value::as_u64).is_some_and(|ms| ms > 0);
        if !(recurring && failed(event)) || crate::operation::is_degraded(event) {
            return None;
        }
        let why = format!("resource {} has failed on {}", text(event, "resource"), text(event, "node"));
        self.begins(event.wall_ms, &why)
    }

    pub fn attribute(&mut self, event: &Event) {
        let threshold = text(event, "threshold");
        if !threshold.is_empty() {
            self.crossed = Some((event.wall_ms, format!("{threshold} on {}", text(event, "node"))));
        }
    }

    fn done(&mut self, event: &Event) {
        let starts = matches!(text(event, "operation"), "start" | "promote" | "migrate_from");
        if self.since.is_some() && starts && text(event, "phase") == "done" && !failed(event) {
            let role = if text(event, "operation") == "promote" { " promoted" } else { "" };
            self.started.insert(format!("{}{role}", text(event, "resource")), text(event, "node").to_owned());
        }
    }

    /// It ends with the transition.
    pub fn transition(&mut self, event: &Event) -> Option<Line> {
        match text(event, "phase") {
            "start" => {
                let crossed = self
                    .crossed
                    .take()
                    .filter(|(at, _)| event.wall_ms.saturating_sub(*at) <= ANSWER_ATTRIBUTE_MS);
                let begun = crossed.and_then(|(at, why)| self.begins(at, &why));
                let is_late = |since: u64| event.wall_ms.saturating_sub(since) > ANSWER_MS;
                if !self.answered && self.since.is_some_and(is_late) {
                    // There was nothing to do, or another node did it.
                    *self = Failover::default();
                }
                self.answered = true;
                begun
            }
            "failed" => Some(line(Priority::Error, crate::sentence(&event.text))),
            "end" => {
                self.answered = false;
                let took = seconds(event.wall_ms.saturating_sub(self.since.take()?));
                let started = std::mem::take(&mut self.started);
                let now: Vec<String> =
                    started.into_iter().map(|(resource, node)| format!("{resource} on {node}")).collect();
                let now = if now.is_empty() { String::new() } else { format!(": {}", now.join(", ")) };
                Some(line(Priority::Notice, format!("Fail-over is complete after {took}{now}.")))
            }
            _ => None,
        }
    }
}

fn failed(event: &Event) -> bool {
    event.fields.get("failed").and_then(Value::as_bool) == Some(true)
}
