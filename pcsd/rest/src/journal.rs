//! Requests for the cluster's history: events, the inputs of transitions, and reports.

use indexmap::IndexMap;
use rhapsody_api::core::Event;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Events {
    #[serde(default)]
    pub since: u64,
    #[serde(default)]
    pub limit: Option<usize>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Page {
    pub events: Vec<Event>,
    /// The `since` of the next request.
    pub next: u64,
}

/// In seconds since 1970.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Period {
    pub from: u64,
    pub to: u64,
}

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

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Log {
    pub from: u64,
    pub to: u64,
    /// Read the journals of all reachable nodes.
    #[serde(default)]
    pub all: bool,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct OfNode {
    pub node: String,
    pub events: Vec<Event>,
}

/// The names of the inputs that one node stores, each with the time when it was stored, in milliseconds since 1970.
pub type Kept = IndexMap<String, u64>;

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InputOf {
    /// Default: this node.
    #[serde(default)]
    pub node: Option<String>,
    pub name: String,
}
