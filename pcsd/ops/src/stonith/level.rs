//! Fencing levels: which devices are tried for a target, in which order.

use crate::dto::levels::{self, Levels};
use crate::options::Kind;
use crate::resource::tree;
use crate::work::{Nothing, Stop, Work};
use crate::{ids, node, sections};
use rhapsody_cib::levels::{self as model, Level};
use rhapsody_cib::misread;
use rhapsody_reports::{Message, messages};
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// `stonith level config`: reads all fencing levels.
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
    /// The target of a level in the CIB; `None` if it has none.
    pub fn of(level: Level<'_>) -> Option<Target> {
        match level.target()? {
            model::Target::Node(name) => Some(Target::Node(name.to_owned())),
            model::Target::Pattern(pattern) => Some(Target::Pattern(pattern.text().to_owned())),
            model::Target::Attribute(name, value) => {
                Some(Target::Attribute(name.to_owned(), value.to_owned()))
            }
        }
    }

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

/// A new fencing level.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AddRequest {
    /// The index of the level, from 1 to 9.
    pub level: String,
    pub target: Target,
    pub devices: Vec<String>,
    /// The id of the level. Without it, one is generated.
    #[serde(default)]
    pub level_id: Option<String>,
    /// Allows a node and devices that do not exist, and a level without devices.
    #[serde(default)]
    pub force: bool,
}

/// `stonith level add`: adds a level, unless an equal one exists.
pub fn add(work: &mut Work<'_>, request: AddRequest) -> Result<(), Stop> {
    add_with_force_node(work, &request, request.force)
}

/// As [`add`], but `request.force` covers only the devices, and `force_node` covers the target.
pub(super) fn add_with_force_node(
    work: &mut Work<'_>,
    request: &AddRequest,
    force_node: bool,
) -> Result<(), Stop> {
    check_index(work, &request.level);
    check_node(work, &request.target, force_node);
    if request.devices.is_empty() {
        work.forceable(request.force, messages::required_options_are_missing("", &["devices"]));
    }
    let ids_are_valid = check_device_ids(work, &request.devices, "device id");
    if ids_are_valid && let Some(message) = missing_devices_error(&work.cib, request.devices.iter()) {
        work.forceable(request.force, message);
    }
    if let Some(id) = &request.level_id {
        work.check_new_id(id, "fencing level id");
    }
    work.check()?;
    refuse_duplicate(work, request)?;
    append_level(&mut work.cib, request);
    Ok(())
}

fn refuse_duplicate(work: &mut Work<'_>, request: &AddRequest) -> Result<(), Stop> {
    let AddRequest { level, target, devices, .. } = request;
    let filter = Filter { index: Some(level.as_str()), target: Some(target), devices };
    if filter.levels(&work.cib).is_empty() {
        return Ok(());
    }
    let (target_type, target_value) = target.type_and_value();
    work.stop(messages::cib_fencing_level_already_exists(level, (target_type, &target_value), devices))
}

fn append_level(doc: &mut Document, request: &AddRequest) {
    let id = request.level_id.clone().unwrap_or_else(|| {
        let base = format!("fl-{}-{}", request.target.id_part(), request.level);
        ids::free(doc, &ids::sanitized(&base, ""))
    });
    let section = sections::make(doc, "fencing-topology");
    let level = doc.append(section, "fencing-level");
    doc.set_attr(level, "id", &id);
    for (name, value) in request.target.attributes() {
        doc.set_attr(level, name, value);
    }
    doc.set_attr(level, "index", &request.level);
    doc.set_attr(level, "devices", &request.devices.join(","));
}

/// Selects the fencing levels to remove. A level must match every field that is given.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RemoveRequest {
    pub level: Option<String>,
    pub target: Option<Target>,
    pub devices: Vec<String>,
    /// Succeed even if no level matches, as `clear` does.
    pub ignore_missing: bool,
}

/// `stonith level remove`: removes the matching levels.
pub fn remove(work: &mut Work<'_>, request: RemoveRequest) -> Result<(), Stop> {
    if let Some(index) = &request.level {
        check_index(work, index);
    }
    check_device_ids(work, &request.devices, "stonith id");
    work.check()?;
    let filter = Filter {
        index: request.level.as_deref(),
        target: request.target.as_ref(),
        devices: &request.devices,
    };
    let matching = filter.levels(&work.cib);
    if matching.is_empty() && !request.ignore_missing {
        return work.stop(filter.no_match_error());
    }
    for level in matching {
        work.cib.remove(level);
    }
    Ok(())
}

/// Removes all levels.
pub fn clear(work: &mut Work<'_>, _request: Nothing) -> Result<(), Stop> {
    for level in Filter::default().levels(&work.cib) {
        work.cib.remove(level);
    }
    Ok(())
}

/// `stonith level verify`: checks that the nodes and devices of all levels exist, and that no level has a fault.
pub fn verify(work: &mut Work<'_>, _request: Nothing) -> Result<(), Stop> {
    let configured = levels::read(&work.cib);
    let mut devices: BTreeSet<&String> = BTreeSet::new();
    devices.extend(configured.target_node.iter().flat_map(|level| &level.devices));
    devices.extend(configured.target_regex.iter().flat_map(|level| &level.devices));
    devices.extend(configured.target_attribute.iter().flat_map(|level| &level.devices));
    if let Some(message) = missing_devices_error(&work.cib, devices.into_iter()) {
        work.error(message);
    }
    let nodes: BTreeSet<&String> = configured.target_node.iter().map(|level| &level.target).collect();
    for name in nodes {
        if node::find(work, name).is_none() {
            work.error(messages::node_not_found(name));
        }
    }
    for fault in misread::of_levels(&work.cib) {
        work.error(messages::setting_misread(&fault.owner, &fault.name, &fault.text));
    }
    work.check()
}

/// Criteria for fencing levels. One that is absent or empty matches every level.
#[derive(Default)]
struct Filter<'a> {
    index: Option<&'a str>,
    target: Option<&'a Target>,
    /// All devices of the level, in their order.
    devices: &'a [String],
}

impl Filter<'_> {
    /// The levels that match all criteria.
    fn levels(&self, doc: &Document) -> Vec<Element> {
        model::all(doc).filter(|level| self.matches(*level)).map(Level::element).collect()
    }

    fn matches(&self, level: Level<'_>) -> bool {
        let level_index = level.index().text().unwrap_or("");
        self.index.is_none_or(|index| without_leading_zeros(index) == without_leading_zeros(level_index))
            && self.target.is_none_or(|target| Target::of(level).as_ref() == Some(target))
            && (self.devices.is_empty() || level.devices().eq(self.devices.iter().map(String::as_str)))
    }

    fn no_match_error(&self) -> Message {
        let target = self.target.map(Target::type_and_value);
        let target = target.as_ref().map(|(target_type, value)| (*target_type, value.as_str()));
        messages::cib_fencing_level_does_not_exist(self.index, target, self.devices)
    }
}

fn without_leading_zeros(index: &str) -> &str {
    index.trim_start_matches('0')
}

/// Reports an index outside 1 to 9. Leading zeros are allowed.
fn check_index(work: &mut Work<'_>, index: &str) {
    let is_index = |text: &str| matches!(without_leading_zeros(text).as_bytes(), [b'1'..=b'9']);
    Kind::Fits(is_index, "1..9").check("level", index, &mut work.reports);
}

/// Reports a target that names an unknown node.
fn check_node(work: &mut Work<'_>, target: &Target, force: bool) {
    if let Target::Node(name) = target
        && node::find(work, name).is_none()
        && !node::addresses(work).contains(name)
    {
        work.forceable(force, messages::node_not_found(name));
    }
}

/// Reports malformed ids, which `description` names in the message. Returns whether all ids are well-formed.
fn check_device_ids(work: &mut Work<'_>, devices: &[String], description: &str) -> bool {
    let mut are_valid = true;
    for message in devices.iter().filter_map(|id| ids::problem(id, description)) {
        work.error(message);
        are_valid = false;
    }
    are_valid
}

/// The error for those ids that are not fence devices, if there are any.
fn missing_devices_error<'a>(doc: &Document, devices: impl Iterator<Item = &'a String>) -> Option<Message> {
    let is_device = |id: &str| tree::find(doc, id).is_some_and(|resource| tree::is_stonith(doc, resource));
    let missing: Vec<String> = devices.filter(|id| !is_device(id)).cloned().collect();
    (!missing.is_empty()).then(|| messages::stonith_resources_do_not_exist(&missing))
}
