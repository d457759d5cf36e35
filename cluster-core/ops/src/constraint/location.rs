//! `constraint location ... prefers|avoids`, and `location add ID RESOURCE NODE`.

use super::{append, check_discovery, check_resource, check_score};
use crate::work::{Stop, Work};
use crate::{ids, sections};
use rhapsody_api::messages;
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

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    /// A resource id, or a pattern.
    pub resource: String,
    pub is_pattern: bool,
    /// Each becomes one constraint.
    pub preferences: Vec<Preference>,
    /// The id of the constraint; generated if absent.
    pub id: Option<String>,
    pub resource_discovery: Option<String>,
    pub force: bool,
}

pub fn run(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    if let Some(discovery) = request.resource_discovery.as_deref().filter(|_| !request.force) {
        check_discovery(work, discovery, false);
        work.check()?;
    }
    warn_if_nodes_unchecked(work);
    for preference in &request.preferences {
        check_score(work, &preference.score);
        work.check()?;
    }
    if !request.is_pattern {
        check_resource(work, &request.resource, request.force);
        work.check()?;
    }
    check_nodes(work, &request);
    work.check()?;
    if let Some(id) = &request.id {
        if let Some(message) = ids::problem(id, "constraint id") {
            return work.stop(message);
        }
        // Reusing the id of a location constraint replaces that constraint.
        let old = ids::find(&work.cib, id);
        match old.filter(|old| work.cib.name(*old) == "rsc_location") {
            Some(old) => work.cib.remove(old),
            None if old.is_some() => {
                return work.stop(messages::id_already_exists_specify_another(id));
            }
            None => {}
        }
    }
    work.count_changes(request.preferences.len());
    for preference in &request.preferences {
        add_preference(work, &request, preference);
    }
    work.touch();
    Ok(())
}

fn warn_if_nodes_unchecked(work: &mut Work<'_>) {
    if !work.env.live {
        work.warning(messages::location_node_existence_not_checked());
    }
}

/// Checks that the nodes exist. This is only possible in a live cluster.
fn check_nodes(work: &mut Work<'_>, request: &Request) {
    if !work.env.live || request.force {
        return;
    }
    for preference in &request.preferences {
        if !crate::node::is_known(work, &preference.node) {
            work.forceable(false, messages::node_not_found_for_constraint(&preference.node));
        }
    }
}

fn add_preference(work: &mut Work<'_>, request: &Request, preference: &Preference) {
    let attribute = if request.is_pattern { "rsc-pattern" } else { "rsc" };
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
    let is_same = |other| doc.name(other) == "rsc_location" && doc.attr(other, "node") == Some(node);
    doc.with_attr(section, attribute, resource, is_same).collect()
}
