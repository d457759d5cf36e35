//! Fencing levels: which devices are tried for a target, in which order.

use crate::dto::levels::{self, Levels};
use crate::options::Kind;
use crate::resource::tree;
use crate::work::{Nothing, Stop, Work};
use crate::{ids, sections};
use rhapsody_api::{Message, messages};
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// `stonith level config`.
pub fn config(work: &mut Work<'_>, _request: Nothing) -> Result<Levels, Stop> {
    Ok(levels::read(&work.cib))
}

/// The target of a fencing level: a node, a pattern of node names, or a node attribute.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "type", content = "value", rename_all = "snake_case")]
pub enum Target {
    Node(String),
    Pattern(String),
    Attribute(String, String),
}

impl Default for Target {
    fn default() -> Self {
        Target::Node(String::new())
    }
}

impl Target {
    /// The target's type and value, for messages.
    fn type_and_value(&self) -> (&'static str, String) {
        match self {
            Target::Node(name) => ("node", name.clone()),
            Target::Pattern(pattern) => ("pattern", pattern.clone()),
            Target::Attribute(name, value) => ("attribute", format!("{name}={value}")),
        }
    }

    /// The part of the target that a generated id contains.
    fn id_part(&self) -> &str {
        match self {
            Target::Node(name) | Target::Pattern(name) | Target::Attribute(name, _) => name,
        }
    }

    /// The XML attributes that select this target.
    fn attributes(&self) -> Vec<(&'static str, &str)> {
        match self {
            Target::Node(name) => vec![("target", name)],
            Target::Pattern(pattern) => vec![("target-pattern", pattern)],
            Target::Attribute(name, value) => vec![("target-attribute", name), ("target-value", value)],
        }
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AddRequest {
    pub level: String,
    pub target: Target,
    pub devices: Vec<String>,
    #[serde(default)]
    pub level_id: Option<String>,
    #[serde(default)]
    pub force: bool,
}

pub fn add(work: &mut Work<'_>, request: AddRequest) -> Result<(), Stop> {
    let force_node = request.force;
    add_forcing(work, request, force_node)
}

/// As [`add`], but `request.force` covers only the devices, and `force_node` covers the target.
pub(super) fn add_forcing(work: &mut Work<'_>, request: AddRequest, force_node: bool) -> Result<(), Stop> {
    check_level(work, &request.level);
    check_node(work, &request.target, force_node);
    let mut malformed = false;
    for device in &request.devices {
        if let Some(message) = ids::problem(device, "device id") {
            malformed = true;
            work.error(message);
        }
    }
    if let Some(message) = missing_devices_error(work, &request.devices).filter(|_| !malformed) {
        work.forceable(request.force, message);
    }
    if let Some(id) = &request.level_id {
        work.check_new_id(id, "fencing level id");
    }
    work.check()?;
    let duplicates = find_levels(work, Some(&request.level), Some(&request.target), &request.devices);
    if !duplicates.is_empty() {
        let (kind, target) = request.target.type_and_value();
        return work.stop(messages::cib_fencing_level_already_exists(
            &request.level,
            (kind, &target),
            &request.devices,
        ));
    }
    let id = match &request.level_id {
        Some(id) => id.clone(),
        None => {
            let base = format!("fl-{}-{}", request.target.id_part(), request.level);
            ids::free(&work.cib, &ids::sanitized(&base, ""))
        }
    };
    let section = sections::make(&mut work.cib, "fencing-topology");
    let doc = &mut work.cib;
    let level = doc.append(section, "fencing-level");
    doc.set_attr(level, "id", &id);
    for (name, value) in request.target.attributes() {
        doc.set_attr(level, name, value);
    }
    doc.set_attr(level, "index", &request.level);
    doc.set_attr(level, "devices", &request.devices.join(","));
    Ok(())
}

/// Reports an index outside 1 to 9. Leading zeros are allowed.
fn check_level(work: &mut Work<'_>, level: &str) {
    let is_level = |text: &str| matches!(text.trim_start_matches('0').as_bytes(), [b'1'..=b'9']);
    Kind::Fits(is_level, "1..9").check("level", level, &mut work.reports);
}

fn check_node(work: &mut Work<'_>, target: &Target, force: bool) {
    if let Target::Node(name) = target
        && crate::node::find(work, name).is_none()
        && !crate::node::addresses(work).contains(name)
    {
        work.forceable(force, messages::node_not_found(name));
    }
}

/// The error for those ids that are not fence devices, if there are any.
fn missing_devices_error(work: &Work<'_>, devices: &[String]) -> Option<Message> {
    let doc = &work.cib;
    let is_device = |id: &String| tree::find(doc, id).is_some_and(|found| tree::is_stonith(doc, found));
    let missing: Vec<String> = devices.iter().filter(|id| !is_device(id)).cloned().collect();
    (!missing.is_empty()).then(|| messages::stonith_resources_do_not_exist(&missing))
}

/// The levels that match all given criteria.
fn find_levels(
    work: &Work<'_>,
    level: Option<&str>,
    target: Option<&Target>,
    devices: &[String],
) -> Vec<Element> {
    let doc = &work.cib;
    let Some(section) = sections::get(doc, "fencing-topology") else { return Vec::new() };
    let number = |text: &str| text.trim_start_matches('0').to_owned();
    doc.children_named(section, "fencing-level")
        .filter(|found| {
            let index = doc.attr(*found, "index").unwrap_or("");
            level.is_none_or(|level| number(level) == number(index))
                && target.is_none_or(|target| {
                    target.attributes().iter().all(|(name, value)| doc.attr(*found, name) == Some(value))
                })
                && (devices.is_empty() || levels::devices(doc, *found) == devices)
        })
        .collect()
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RemoveRequest {
    pub level: Option<String>,
    pub target: Option<Target>,
    pub devices: Vec<String>,
    /// Succeed even if no level matches, as `clear` does.
    pub ignore_missing: bool,
}

pub fn remove(work: &mut Work<'_>, request: RemoveRequest) -> Result<(), Stop> {
    if let Some(level) = &request.level {
        check_level(work, level);
    }
    for device in &request.devices {
        if let Some(message) = ids::problem(device, "stonith id") {
            work.error(message);
        }
    }
    work.check()?;
    let found = find_levels(work, request.level.as_deref(), request.target.as_ref(), &request.devices);
    if found.is_empty() && !request.ignore_missing {
        let target = request.target.as_ref().map(Target::type_and_value);
        return work.stop(messages::cib_fencing_level_does_not_exist(
            request.level.as_deref(),
            target.as_ref().map(|(kind, value)| (*kind, value.as_str())),
            &request.devices,
        ));
    }
    for level in found {
        work.cib.remove(level);
    }
    Ok(())
}

/// Removes all levels.
pub fn clear(work: &mut Work<'_>, _request: Nothing) -> Result<(), Stop> {
    for level in find_levels(work, None, None, &[]) {
        work.cib.remove(level);
    }
    Ok(())
}

/// Checks that the nodes and devices of all levels exist.
pub fn verify(work: &mut Work<'_>, _request: Nothing) -> Result<(), Stop> {
    let configured = levels::read(&work.cib);
    let mut devices: Vec<String> = configured
        .target_node
        .iter()
        .map(|level| &level.devices)
        .chain(configured.target_regex.iter().map(|level| &level.devices))
        .chain(configured.target_attribute.iter().map(|level| &level.devices))
        .flatten()
        .cloned()
        .collect();
    devices.sort();
    devices.dedup();
    if let Some(message) = missing_devices_error(work, &devices) {
        work.error(message);
    }
    let mut nodes: Vec<String> = configured.target_node.iter().map(|level| level.target.clone()).collect();
    nodes.sort();
    nodes.dedup();
    for node in nodes {
        if crate::node::find(work, &node).is_none() {
            work.error(messages::node_not_found(&node));
        }
    }
    work.check()
}
