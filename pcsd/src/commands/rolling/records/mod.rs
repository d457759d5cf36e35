//! The records of planned work, which are permanent node attributes with JSON values.
//!
//! A record never duplicates the attributes `standby` and `maintenance`, because any tool may change those.

mod status;

pub use status::warnings;

use super::view::Placement;
use rhapsody_cib::time::format_local;
use rhapsody_cib::{Cib, Element, boolean, nvpair};
use rhapsody_rest::rolling::RollingReboot;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The attribute with a node's [`Drain`].
pub const DRAIN: &str = "rhapsody-drain";
/// The attribute with the cluster's [`RollingReboot`].
pub const REBOOT: &str = "rhapsody-reboot";
/// The attribute with the cluster's [`Rehearsal`].
pub const REHEARSAL: &str = "rhapsody-rehearsal";
/// The attribute with the [`Reason`] of a node's standby.
pub const STANDBY_REASON: &str = "rhapsody-standby";
/// The attribute with the [`Reason`] of a node's maintenance.
pub const MAINTENANCE_REASON: &str = "rhapsody-maintenance";

/// A mode that takes a node out of service.
#[derive(Clone, Copy)]
pub struct Mode {
    /// The node attribute that turns the mode on.
    pub attribute: &'static str,
    pub reason_attribute: &'static str,
}

impl Mode {
    pub const STANDBY: Mode = Mode { attribute: "standby", reason_attribute: STANDBY_REASON };
    pub const MAINTENANCE: Mode = Mode { attribute: "maintenance", reason_attribute: MAINTENANCE_REASON };
    pub const ALL: [Mode; 2] = [Mode::STANDBY, Mode::MAINTENANCE];
}

/// The user, time and reason of planned work. Times are in seconds since 1970.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Reason {
    pub by: String,
    pub since: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<i64>,
}

/// The record of a drain. It exists until the node has returned, and no other node is drained meanwhile.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Drain {
    #[serde(flatten)]
    pub reason: Reason,
    /// True once the services run elsewhere. The standby is not rolled back after that.
    pub complete: bool,
    /// The services that may be down, because they were down before or their loss is acknowledged.
    pub down: BTreeSet<String>,
    /// The cloned primitives that ran on the node.
    pub clones: BTreeMap<String, Instances>,
}

/// The number of a clone's instances before a drain.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Instances {
    /// The instances that ran, in any role.
    pub running: usize,
    /// The instances that were promoted, or had a promotion score of at least `score`.
    pub promotable: usize,
    /// The promotion score from which a replica counts as caught up.
    pub score: i32,
}

/// The record of a rehearsal. It is stored on the node whose pcsd moves the service.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Rehearsal {
    /// After its `until`, another node takes the rehearsal over.
    #[serde(flatten)]
    pub reason: Reason,
    pub resource: String,
    /// The spare node that the resource moves to.
    pub node: String,
    /// The placement to restore.
    pub homes: BTreeSet<Placement>,
    /// The ids of the location constraints that the rehearsal has added.
    pub constraints: Vec<String>,
}

/// The name and the element of each node in the configuration.
pub fn nodes(cib: &Cib) -> impl Iterator<Item = (&str, Element)> {
    let elements = cib.nodes().into_iter().flat_map(|section| cib.children_named(section, "node"));
    elements.filter_map(|node| Some((cib.attr(node, "uname")?, node)))
}

fn node_element(cib: &Cib, node: &str) -> Option<Element> {
    nodes(cib).find(|(name, _)| *name == node).map(|(_, element)| element)
}

/// Returns a permanent node attribute.
pub fn get<'a>(cib: &'a Cib, node: &str, name: &str) -> Option<&'a str> {
    nvpair::value(cib, node_element(cib, node)?, "instance_attributes", name)
}

/// Whether a permanent node attribute is true.
pub fn is_on(cib: &Cib, node: &str, name: &str) -> bool {
    get(cib, node, name).is_some_and(boolean::is_true)
}

/// Sets a permanent node attribute. An empty value removes it.
pub fn set(cib: &mut Cib, node: &str, name: &str, value: &str) {
    let Some(node) = node_element(cib, node) else { return };
    let blocks: Vec<Element> = cib.children_named(node, "instance_attributes").collect();
    let holder = blocks.iter().find(|block| nvpair::get(cib, **block, name).is_some());
    // Avoid a block with a rule, which would not always apply.
    let block = match holder.or_else(|| blocks.iter().find(|block| cib.child(**block, "rule").is_none())) {
        Some(block) => *block,
        None if value.is_empty() => return,
        None => {
            let id = format!("nodes-{}", cib.attr(node, "id").unwrap_or_default());
            nvpair::new_block(cib, node, "instance_attributes", &id)
        }
    };
    nvpair::set_or_remove(cib, block, name, value);
}

/// Reads a record. One that cannot be parsed counts as missing.
pub fn read<T: DeserializeOwned>(cib: &Cib, node: &str, name: &str) -> Option<T> {
    serde_json::from_str(get(cib, node, name)?).ok()
}

/// Stores a record as JSON.
pub fn write(cib: &mut Cib, node: &str, name: &str, record: &impl Serialize) {
    set(cib, node, name, &serde_json::to_string(record).unwrap_or_default());
}

/// Reads the record of this name from each node that has one, and returns it with the node's name.
pub fn read_all<T: DeserializeOwned>(cib: &Cib, name: &str) -> Vec<(String, T)> {
    let record = |(node, element): (&str, Element)| {
        let text = nvpair::value(cib, element, "instance_attributes", name)?;
        Some((node.to_owned(), serde_json::from_str(text).ok()?))
    };
    nodes(cib).filter_map(record).collect()
}

/// Returns the last rolling reboot, even if it has ended.
pub fn reboot(cib: &Cib) -> Option<RollingReboot> {
    read_all(cib, REBOOT).pop().map(|(_, run)| run)
}

/// Returns the rolling reboot that is neither finished nor cancelled. It may be stopped.
pub fn unfinished_reboot(cib: &Cib) -> Option<RollingReboot> {
    reboot(cib).filter(|run| run.node().is_some())
}

/// Returns the rehearsal that is under way, with the node whose pcsd carries it out.
pub fn rehearsal(cib: &Cib) -> Option<(String, Rehearsal)> {
    read_all(cib, REHEARSAL).pop()
}

impl Drain {
    /// The phase of the drain, in words that follow "the node is".
    pub fn state(&self, cib: &Cib, node: &str) -> &'static str {
        match (is_on(cib, node, "standby"), self.complete) {
            (true, true) => "drained",
            (true, false) => "being drained",
            (false, _) => "returning",
        }
    }
}

impl std::fmt::Display for Reason {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "by {} since {}", self.by, format_local(self.since))?;
        if let Some(until) = self.until {
            write!(f, ", until {}", format_local(until))?;
        }
        if let Some(reason) = &self.reason {
            write!(f, ": {reason}")?;
        }
        Ok(())
    }
}
