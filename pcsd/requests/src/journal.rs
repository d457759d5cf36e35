//! Requests for the cluster's history: events, the inputs of transitions, and reports.

use indexmap::IndexMap;
use rhapsody_reports::core::Event;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Requests a page of this node's recent events.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Events {
    /// Return the events after the one with this number.
    #[serde(default)]
    pub since: u64,
    /// The maximum number of events. The server may return fewer.
    #[serde(default)]
    pub limit: Option<usize>,
}

/// A page of events.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Page {
    pub events: Vec<Event>,
    /// The `since` of the next request.
    pub next: u64,
}

/// The time span for which one node returns its share of a log or a report.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Period {
    /// The start, in seconds since 1970.
    pub from: u64,
    /// The end, in seconds since 1970.
    pub to: u64,
}

/// The request of `rhapsody.cluster.report`, which collects a diagnostic report for a time span.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportOf {
    /// The start: seconds since 1970, a time such as `2030-01-31T18:00Z`, or an age such as `2h`.
    #[serde(deserialize_with = "crate::time_fields::past")]
    #[schemars(schema_with = "crate::time_fields::schema")]
    pub from: u64,
    /// The end: seconds since 1970, a time such as `2030-01-31T18:00Z`, or an age such as `2h`.
    #[serde(deserialize_with = "crate::time_fields::past")]
    #[schemars(schema_with = "crate::time_fields::schema")]
    pub to: u64,
    /// The name of the directory that the tarball unpacks to.
    pub folder: String,
}

/// One node's files for a report, in base64, by name.
pub type Files = BTreeMap<String, String>;

/// The request of `rhapsody.log`, which returns the journal for a time span.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Log {
    /// The start: seconds since 1970, a time such as `2030-01-31T18:00Z`, or an age such as `2h`.
    #[serde(deserialize_with = "crate::time_fields::past")]
    #[schemars(schema_with = "crate::time_fields::schema")]
    pub from: u64,
    /// The end: seconds since 1970, a time such as `2030-01-31T18:00Z`, or an age such as `2h`.
    #[serde(deserialize_with = "crate::time_fields::past")]
    #[schemars(schema_with = "crate::time_fields::schema")]
    pub to: u64,
    /// Read the journals of all reachable nodes.
    #[serde(default)]
    pub all: bool,
}

/// The events in one node's journal. `rhapsody.log` returns one for each node that it has read.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct OfNode {
    pub node: String,
    pub events: Vec<Event>,
}

/// The number of a node's newest events that a log has, so that frequent requests cannot fill the memory.
pub const EVENTS_MAX: usize = 5000;

/// Like [`Log`], but only for the events about some resources or nodes.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Search {
    pub from: u64,
    pub to: u64,
    pub all: bool,
    /// The resources or nodes whose events are wanted. An empty list stands for the last failover.
    pub about: Option<Vec<String>>,
}

impl Search {
    pub fn new(log: &Log, about: Option<Vec<String>>) -> Search {
        Search { from: log.from, to: log.to, all: log.all, about }
    }
}

/// Asks for the newest events of a kind.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Query {
    /// The start, in milliseconds since 1970.
    pub from_ms: u64,
    /// The end, which belongs to the period.
    pub to_ms: u64,
    pub wanted: Wanted,
    /// A node stops when it has so many, and at [`EVENTS_MAX`]. The events that explain them come on top.
    pub limit: usize,
    /// Ask no other node.
    pub is_local: bool,
}

#[derive(Clone, Default, PartialEq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Wanted {
    #[default]
    All,
    /// Commands, and changes of the configuration.
    Changes,
    /// The events that are logged as warnings or errors.
    Problems,
    /// The events that name one of these resources or nodes, and with `losses` those of lost and fenced nodes.
    About {
        names: Vec<String>,
        losses: bool,
    },
    LastFailover,
}

impl Query {
    /// The query of `rhapsody log`, which may be `about` resources or nodes. An empty list stands for the last failover.
    pub fn of_search(Search { from, to, all, about }: Search) -> Query {
        let wanted = match about {
            None => Wanted::All,
            Some(names) if names.is_empty() => Wanted::LastFailover,
            Some(names) => Wanted::About { names, losses: true },
        };
        let (from_ms, to_ms) = (from.saturating_mul(1000), to.saturating_mul(1000).saturating_add(999));
        Query { from_ms, to_ms, wanted, limit: EVENTS_MAX, is_local: !all }
    }
}

/// One node's answer to a [`Query`].
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct Selected {
    pub events: Vec<Event>,
    /// The reasons why events are missing, other than the limit.
    pub gaps: Vec<String>,
    /// The time of the newest event that the limit has left out.
    pub cut_ms: Option<u64>,
}

/// The cluster's answer to a [`Query`].
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct History {
    /// The node that was asked comes first.
    pub journals: Vec<OfNode>,
    /// The nodes that have not answered.
    pub silent: Vec<String>,
    /// The time until which the limit has left events out on some node.
    pub cut_ms: Option<u64>,
}

/// The scheduler inputs that one node has stored: for each file name, the time when it was written, in milliseconds
/// since 1970.
pub type Kept = IndexMap<String, u64>;

/// The request of `rhapsody.transition_input`, which returns a stored scheduler input.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InputOf {
    /// The node that stores it. The default is the local node.
    #[serde(default)]
    pub node: Option<String>,
    /// The file name, such as `pe-input-1.bz2`.
    pub name: String,
}
