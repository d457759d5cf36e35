//! Events as the API sends them.

use rhapsody_cib::secrets;
use rhapsody_event_log::failover::Failover;
use rhapsody_reports::core::{Event, Topic};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The category of an event. `gap` means that events may have been missed, and passes every filter.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum EventKind {
    Failover,
    Resource,
    Node,
    Quorum,
    Link,
    Fence,
    Transition,
    Attribute,
    Config,
    Audit,
    Readiness,
    Gap,
    #[default]
    Other,
}

impl EventKind {
    /// Parses the serialized name of a kind.
    pub fn parse(name: &str) -> Result<EventKind, String> {
        EventKind::deserialize(json!(name)).map_err(|error| error.to_string())
    }

    fn from_topic(topic: Topic) -> EventKind {
        match topic {
            Topic::Resource => EventKind::Resource,
            Topic::Node => EventKind::Node,
            Topic::Quorum => EventKind::Quorum,
            Topic::Link => EventKind::Link,
            Topic::Fence => EventKind::Fence,
            Topic::Transition => EventKind::Transition,
            Topic::Attribute => EventKind::Attribute,
            Topic::Config => EventKind::Config,
            Topic::Audit => EventKind::Audit,
            Topic::Other => EventKind::Other,
        }
    }
}

#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct ClusterEvent {
    /// For `Last-Event-ID`.
    pub id: String,
    pub kind: EventKind,
    /// The type of the event, more specific than `kind`.
    pub code: String,
    /// Milliseconds since 1970.
    pub time_ms: u64,
    pub text: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource: Option<String>,
    /// The agent's action, such as `start` or `monitor`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub operation: Option<String>,
    /// `start`, and then `done` for an operation or fencing, or `end` for a transition or failover.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub phase: Option<String>,
    pub failed: bool,
    /// The author of the change: an account, or `token:NAME`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failover: Option<Box<Failover>>,
    /// Further details, which depend on the code and the engine.
    pub fields: Value,
}

impl From<Event> for ClusterEvent {
    fn from(event: Event) -> ClusterEvent {
        let data = event.data();
        let Event { number, wall_ms, code, text, mut fields, .. } = event;
        // The fields that many events share move to the top level, also for an event that this build does not know.
        let mut take = |name: &str| Some(fields.as_object_mut()?.shift_remove(name)?.as_str()?.to_owned());
        ClusterEvent {
            id: format!("{wall_ms}-{number}"),
            kind: EventKind::from_topic(data.topic()),
            code,
            time_ms: wall_ms,
            text,
            node: take("node"),
            resource: take("resource"),
            operation: take("operation"),
            phase: take("phase"),
            failed: data.is_failure(),
            user: take("user"),
            failover: None,
            fields,
        }
    }
}

impl ClusterEvent {
    /// The event for the start of a failover, or for its end if it has a duration.
    pub fn from_failover(failover: Failover, time_ms: u64) -> ClusterEvent {
        let (phase, text) = match failover.duration_ms {
            Some(ms) => ("end", format!("the failover ended after {ms} ms")),
            None => ("start", failover.reason()),
        };
        ClusterEvent {
            id: format!("{}-{phase}", failover.id),
            kind: EventKind::Failover,
            code: "failover".to_owned(),
            time_ms,
            text,
            node: Some(failover.node.clone()),
            resource: failover.resource.clone(),
            phase: Some(phase.to_owned()),
            failover: Some(Box::new(failover)),
            ..Default::default()
        }
    }

    /// The event that warns a listener that it may have missed others.
    pub fn gap(time_ms: u64, reason: &str) -> ClusterEvent {
        ClusterEvent {
            id: format!("{time_ms}-gap"),
            kind: EventKind::Gap,
            code: "gap".to_owned(),
            time_ms,
            text: format!("events may have been missed: {reason}"),
            ..Default::default()
        }
    }

    /// Returns a copy in whose text and string fields the secrets are masked.
    pub fn without_secrets(&self, hidden: &BTreeSet<String>) -> ClusterEvent {
        let mut event = self.clone();
        for value in event.fields.as_object_mut().into_iter().flat_map(|fields| fields.values_mut()) {
            if let Value::String(text) = value {
                *text = secrets::scrub(std::mem::take(text), hidden);
            }
        }
        event.text = secrets::scrub(std::mem::take(&mut event.text), hidden);
        event
    }

    /// Formats the event as a server-sent event. Compact JSON has no line breaks, so one `data` line suffices.
    pub fn frame(&self) -> String {
        let (kind, data) = (json!(self.kind), serde_json::to_string(self).unwrap_or_default());
        format!("id: {}\nevent: {}\ndata: {data}\n\n", self.id, kind.as_str().unwrap_or_default())
    }
}
