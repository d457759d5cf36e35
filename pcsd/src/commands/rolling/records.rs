//! The records of planned work, which are permanent node attributes with JSON values, and their lines in the status.
//!
//! A record never duplicates the attributes `standby` and `maintenance`, because any tool may change those.

use super::view::Place;
use rhapsody_cib::time::format_local;
use rhapsody_cib::{Cib, Element, boolean, nvpair};
use rhapsody_rest::rolling::{RebootStep, RollingReboot};
use rhapsody_status::Warning;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

pub const DRAIN: &str = "rhapsody-drain";
pub const REBOOT: &str = "rhapsody-reboot";
pub const REHEARSAL: &str = "rhapsody-rehearsal";
pub const STANDBY_REASON: &str = "rhapsody-standby";
/// Each attribute that takes a node out of service, with the attribute that holds its [`Reason`].
pub const REASONS: [(&str, &str); 2] = [("standby", STANDBY_REASON), ("maintenance", "rhapsody-maintenance")];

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
    pub running: usize,
    /// The instances that were promoted, or had a promotion score of at least `score`.
    pub promotable: usize,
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
    pub node: String,
    /// The placement to restore.
    pub homes: BTreeSet<Place>,
    pub constraints: Vec<String>,
}

pub fn nodes(cib: &Cib) -> impl Iterator<Item = (&str, Element)> {
    let all = cib.nodes().into_iter().flat_map(|section| cib.children_named(section, "node"));
    all.filter_map(|node| Some((cib.attr(node, "uname")?, node)))
}

fn element(cib: &Cib, node: &str) -> Option<Element> {
    nodes(cib).find(|(name, _)| *name == node).map(|(_, element)| element)
}

/// Returns a permanent node attribute.
pub fn get<'a>(cib: &'a Cib, node: &str, name: &str) -> Option<&'a str> {
    nvpair::value(cib, element(cib, node)?, "instance_attributes", name)
}

pub fn is_on(cib: &Cib, node: &str, name: &str) -> bool {
    get(cib, node, name).is_some_and(boolean::is_true)
}

/// Sets a permanent node attribute. An empty value removes it.
pub fn set(cib: &mut Cib, node: &str, name: &str, value: &str) {
    let Some(node) = element(cib, node) else { return };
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

pub fn write(cib: &mut Cib, node: &str, name: &str, record: &impl Serialize) {
    set(cib, node, name, &serde_json::to_string(record).unwrap_or_default());
}

/// Reads the record of this name from each node that has one.
pub fn all<T: DeserializeOwned>(cib: &Cib, name: &str) -> Vec<(String, T)> {
    let record = |(node, element): (&str, Element)| {
        let text = nvpair::value(cib, element, "instance_attributes", name)?;
        Some((node.to_owned(), serde_json::from_str(text).ok()?))
    };
    nodes(cib).filter_map(record).collect()
}

/// Returns the last rolling reboot, even if it has ended.
pub fn reboot(cib: &Cib) -> Option<RollingReboot> {
    all(cib, REBOOT).pop().map(|(_, run)| run)
}

pub fn rehearsal(cib: &Cib) -> Option<(String, Rehearsal)> {
    all(cib, REHEARSAL).pop()
}

impl Drain {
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
        self.until.iter().try_for_each(|until| write!(f, ", until {}", format_local(*until)))?;
        self.reason.iter().try_for_each(|reason| write!(f, ": {reason}"))
    }
}

/// The status's lines about planned work.
pub fn warnings(cib: &Cib) -> Vec<Warning> {
    let mut all_warnings = Vec::new();
    let mut warn = |code, text: String| {
        all_warnings.push(Warning { code, text: rhapsody_text::printable::line(&text).into_owned() });
    };
    for (attribute, name) in REASONS {
        for (node, reason) in all::<Reason>(cib, name).iter().filter(|(node, _)| is_on(cib, node, attribute))
        {
            warn("NODE_IS_OUT", format!("{node} is in {attribute} ({reason})"));
        }
    }
    for (node, drain) in all::<Drain>(cib, DRAIN) {
        let state = drain.state(cib, &node);
        warn("NODE_IS_OUT", format!("{node} is {state} ({}): 'rhapsody node return {node}'", drain.reason));
    }
    if let Some(run) = reboot(cib).filter(|run| run.node().is_some()) {
        let hint = match (&run.stopped, run.step) {
            (Some(_), _) => "; run 'rhapsody cluster reboot resume' or 'cancel'",
            (None, RebootStep::Command) => {
                "; if that was interrupted: 'rhapsody cluster reboot resume --run'"
            }
            (None, _) => "",
        };
        let (since, progress) = (format_local(run.since), run.progress());
        warn(
            "ROLLING_REBOOT_UNFINISHED",
            format!("Rolling reboot (by {} since {since}): {progress}{hint}", run.by),
        );
    }
    if let Some((_, Rehearsal { reason, resource, node, constraints, .. })) = rehearsal(cib) {
        let with = constraints.iter().map(|id| format!(", with the constraint {id}")).collect::<String>();
        let reason = Reason { until: None, ..reason };
        warn("REHEARSAL_UNFINISHED", format!("Rehearsal of {resource} on {node} ({reason}){with}"));
    }
    all_warnings
}
