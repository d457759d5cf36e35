//! `constraint location ... prefers|avoids`, and `location add ID RESOURCE NODE`.

use super::{append, check_discovery, check_resource, check_score, location_resource_attribute};
use crate::work::{Stop, Work};
use crate::{ids, sections};
use rhapsody_cib::constraints::Location;
use rhapsody_reports::messages;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// One node with its score.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Preference {
    pub node: String,
    pub score: String,
}

/// New location constraints of one resource or pattern.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    /// A resource id, or a pattern.
    pub resource: String,
    /// Whether `resource` is a regular expression.
    pub is_pattern: bool,
    /// Each becomes one constraint.
    pub preferences: Vec<Preference>,
    /// The id of the constraint; generated if absent. A location constraint with this id is replaced.
    pub id: Option<String>,
    /// `always`, `exclusive` or `never`.
    pub resource_discovery: Option<String>,
    /// Allows unknown nodes, any `resource_discovery`, and a resource within a clone or bundle.
    pub force: bool,
}

/// Creates a location constraint for each preference.
pub fn run(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    check_request(work, &request)?;
    if let Some(id) = &request.id {
        vacate_id(work, id)?;
    }
    work.count_changes(request.preferences.len());
    for preference in &request.preferences {
        add_preference(work, &request, preference);
    }
    // A CIB file is written even if it already had these constraints.
    work.touch();
    Ok(())
}

/// Fails at the first check that reports an error.
fn check_request(work: &mut Work<'_>, request: &Request) -> Result<(), Stop> {
    // With `force`, an unknown value gives not even a warning.
    if let Some(discovery) = &request.resource_discovery
        && !request.force
    {
        check_discovery(work, discovery, request.force);
        work.check()?;
    }
    if !work.env.live {
        work.warning(messages::location_node_existence_not_checked());
    }
    for preference in &request.preferences {
        check_score(work, &preference.score);
        work.check()?;
    }
    if !request.is_pattern {
        check_resource(work, &request.resource, request.force);
        work.check()?;
    }
    check_nodes(work, request);
    work.check()
}

/// Removes the location constraint with this id, which the new one replaces. Fails if the id is malformed, or belongs
/// to another type of element.
fn vacate_id(work: &mut Work<'_>, id: &str) -> Result<(), Stop> {
    if let Some(message) = ids::problem(id, "constraint id") {
        return work.stop(message);
    }
    let Some(old) = ids::find(&work.cib, id) else { return Ok(()) };
    if Location::new(&work.cib, old).is_none() {
        return work.stop(messages::id_already_exists_specify_another(id));
    }
    work.cib.remove(old);
    Ok(())
}

/// Checks that the nodes exist. The check needs a live cluster, and `force` skips it without a warning.
fn check_nodes(work: &mut Work<'_>, request: &Request) {
    if !work.env.live || request.force {
        return;
    }
    for preference in &request.preferences {
        if !crate::node::is_known(work, &preference.node) {
            work.forceable(request.force, messages::node_not_found_for_constraint(&preference.node));
        }
    }
}

fn add_preference(work: &mut Work<'_>, request: &Request, preference: &Preference) {
    let attribute = location_resource_attribute(request.is_pattern);
    if request.id.is_none() {
        // A new preference replaces earlier ones for the same resource and node.
        for old in existing_preferences(work, attribute, &request.resource, &preference.node) {
            work.cib.remove(old);
        }
    }
    let id = match &request.id {
        Some(id) => id.clone(),
        None => {
            let base = format!("location-{}-{}-{}", request.resource, preference.node, preference.score);
            ids::free(&work.cib, &ids::sanitized(&base, ""))
        }
    };
    let element = append(work, "rsc_location", &id);
    let doc = &mut work.cib;
    doc.set_attr(element, attribute, &request.resource);
    doc.set_attr(element, "node", &preference.node);
    doc.set_attr(element, "score", &preference.score);
    if let Some(discovery) = &request.resource_discovery {
        doc.set_attr(element, "resource-discovery", discovery);
    }
}

fn existing_preferences(work: &Work<'_>, attribute: &str, resource: &str, node: &str) -> Vec<Element> {
    let doc = &work.cib;
    let Some(section) = sections::get(doc, "constraints") else { return Vec::new() };
    let is_same = |other| Location::new(doc, other).and_then(Location::node) == Some(node);
    doc.with_attr(section, attribute, resource, is_same).collect()
}
