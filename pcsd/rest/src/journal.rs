//! Requests for the cluster's history: events, the inputs of transitions, and reports.

use indexmap::IndexMap;
use rhapsody_api::core::Event;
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

/// A time span, in seconds since 1970.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Period {
    pub from: u64,
    pub to: u64,
}

/// Requests a diagnostic report for a time span, in seconds since 1970.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportOf {
    pub from: u64,
    pub to: u64,
    /// The name of the directory that the tarball unpacks to.
    pub folder: String,
}

/// One node's files for a report, in base64, by name.
pub type Files = BTreeMap<String, String>;

/// Requests the journal for a time span, in seconds since 1970.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Log {
    pub from: u64,
    pub to: u64,
    /// Read the journals of all reachable nodes.
    #[serde(default)]
    pub all: bool,
}

/// The events in one node's journal.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct OfNode {
    pub node: String,
    pub events: Vec<Event>,
}

/// The file names of the scheduler inputs on one node, each with the time when it was stored, in milliseconds since
/// 1970.
pub type Kept = IndexMap<String, u64>;

/// Requests a stored scheduler input.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InputOf {
    /// The node that stores it. The default is the local node.
    #[serde(default)]
    pub node: Option<String>,
    /// The file name, such as `pe-input-1.bz2`.
    pub name: String,
}
