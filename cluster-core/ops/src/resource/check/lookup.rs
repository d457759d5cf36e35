//! Finds the health checks in a CIB, and the resources and constraints that belong to them.

use super::{NODE_CHECK, SERVICE_CHECK, attribute};
use crate::resource::create::Attributes;
use crate::resource::tree;
use crate::{nvset, sections};
use rhapsody_xml::{Document, Element};

/// The `type` attribute of a primitive whose agent is [`SERVICE_CHECK`].
const SERVICE_CHECK_TYPE: &str = "ServiceCheck";

/// The id of the resource that a ServiceCheck belongs to; `None` for every other element.
pub fn service_of(doc: &Document, check: Element) -> Option<&str> {
    if doc.attr(check, "type") != Some(SERVICE_CHECK_TYPE) || tree::agent_of(doc, check) != SERVICE_CHECK {
        return None;
    }
    nvset::value(doc, check, "meta_attributes", "container")
}

/// The ServiceChecks of the primitive with this id.
pub fn of_service(doc: &Document, id: &str) -> Vec<Element> {
    let Some(section) = sections::get(doc, "resources") else { return Vec::new() };
    doc.with_attr(section, "type", SERVICE_CHECK_TYPE, |check| service_of(doc, check) == Some(id)).collect()
}

/// The ServiceChecks of a primitive, or of the members of a group.
pub fn within(doc: &Document, resource: Element) -> Vec<Element> {
    let services = tree::primitives_in(doc, resource).into_iter();
    services.flat_map(|service| of_service(doc, &tree::id(doc, service))).collect()
}

pub(super) fn parameters(doc: &Document, check: Element) -> Attributes {
    doc.children_named(check, "instance_attributes").flat_map(|block| nvset::pairs(doc, block)).collect()
}

pub(super) fn operation(doc: &Document, primitive: Element, name: &str) -> Option<Element> {
    tree::op_elements(doc, primitive).into_iter().find(|op| doc.attr(*op, "name") == Some(name))
}

/// The NodeChecks that steer a resource by rules with exactly these scores.
pub(super) fn steering_with_scores(doc: &Document, resource_id: &str, scores: &[&str]) -> Vec<Element> {
    let has_scores = |check: &Element| {
        let locations = steering_locations(doc, &tree::id(doc, *check)).into_iter();
        let own = locations.filter(|location| doc.attr(*location, "rsc") == Some(resource_id));
        own.filter_map(|location| doc.attr(doc.child(location, "rule")?, "score")).eq(scores.iter().copied())
    };
    let checks = tree::primitives(doc).into_iter().filter(|check| tree::agent_of(doc, *check) == NODE_CHECK);
    checks.filter(has_scores).collect()
}

/// Finds the resources that start after a service, but do not wait for its check. Returns the id of the check and the
/// id of the resource for each.
pub fn not_awaited(doc: &Document) -> Vec<(String, String)> {
    let mut unordered = Vec::new();
    for check in tree::primitives(doc) {
        let Some(service) = service_of(doc, check).and_then(|id| tree::find(doc, id)) else { continue };
        let check_id = tree::id(doc, check);
        let waiting = ordered_after(doc, check);
        for dependent in dependents(doc, service) {
            if dependent != check_id && !waiting.contains(&dependent) {
                unordered.push((check_id.clone(), dependent));
            }
        }
    }
    unordered
}

/// The elements to remove with a primitive: a service's checks, or the location constraints that were created for a
/// NodeCheck.
pub(crate) fn owned_elements(doc: &Document, primitive: Element) -> Vec<Element> {
    let id = tree::id(doc, primitive);
    if tree::agent_of(doc, primitive) == NODE_CHECK {
        steering_locations(doc, &id)
    } else {
        of_service(doc, &id)
    }
}

/// The location constraints whose id begins with that of a NodeCheck, and that test its node attribute.
fn steering_locations(doc: &Document, check_id: &str) -> Vec<Element> {
    let id_prefix = format!("{check_id}-");
    let node_attribute = attribute(check_id);
    let tests_attribute = |element: Element| doc.attr(element, "attribute") == Some(node_attribute.as_str());
    constraints(doc, "rsc_location")
        .filter(|location| tree::id(doc, *location).starts_with(&id_prefix))
        .filter(|location| doc.descendants(*location).any(tests_attribute))
        .collect()
}

/// The ids of the resources that start directly after a primitive, by its group or by an order without sets.
pub(super) fn dependents(doc: &Document, service: Element) -> Vec<String> {
    let mut dependent_ids = ordered_after(doc, service);
    if let Some(group) = tree::parent(doc, service) {
        let next_member =
            tree::members(doc, group).into_iter().skip_while(|member| *member != service).nth(1);
        match next_member {
            Some(member) => dependent_ids.push(tree::id(doc, member)),
            None => dependent_ids.extend(ordered_after(doc, group)),
        }
    }
    dependent_ids.sort();
    dependent_ids.dedup();
    dependent_ids
}

/// The ids of the resources whose start is ordered after the start of `first`.
pub(super) fn ordered_after(doc: &Document, first: Element) -> Vec<String> {
    let is_start = |order: Element, side: &str| doc.attr(order, side).is_none_or(|action| action == "start");
    constraints(doc, "rsc_order")
        .filter(|order| doc.attr(*order, "first") == doc.attr(first, "id"))
        .filter(|order| is_start(*order, "first-action") && is_start(*order, "then-action"))
        .filter_map(|order| doc.attr(order, "then").map(str::to_owned))
        .collect()
}

fn constraints<'a>(doc: &'a Document, kind: &'a str) -> impl Iterator<Item = Element> + 'a {
    sections::get(doc, "constraints").into_iter().flat_map(move |section| doc.children_named(section, kind))
}
