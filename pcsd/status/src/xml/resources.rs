//! Writes the resource tree as XML.

use super::{add, bool_text, set_attributes, set_optional};
use crate::show::Show;
use crate::types::{Bundle, Clone_, Entry, Group, Instance, PENDING_MONITOR, Resource, Status};
use rhapsody_xml::{Document, Element};

/// Appends `<resources>`. An empty list is omitted, except in a filtered status.
pub(super) fn resources_xml(doc: &mut Document, parent: Element, status: &Status, show: &Show) {
    // With `--group-by-node`, a fully active resource is already listed under its nodes.
    let entries: Vec<&Entry> =
        status.resources.iter().filter(|entry| !show.by_node || !entry.is_all_active()).collect();
    if entries.is_empty() && !status.is_part {
        return;
    }
    let list = doc.append(parent, "resources");
    for entry in entries {
        entry_xml(doc, list, entry, show);
    }
}

pub(crate) fn entry_xml(doc: &mut Document, parent: Element, entry: &Entry, show: &Show) {
    match entry {
        // An orphan is shown only while it is active.
        Entry::Resource(rsc) if rsc.orphaned && !rsc.active => {}
        Entry::Resource(rsc) => resource_xml(doc, parent, rsc, show),
        Entry::Group(group) => group_xml(doc, parent, group, show),
        Entry::Clone(clone) => clone_xml(doc, parent, clone, show),
        Entry::Bundle(bundle) => bundle_xml(doc, parent, bundle, show),
    }
}

fn bundle_xml(doc: &mut Document, parent: Element, bundle: &Bundle, show: &Show) {
    let attributes = [
        ("id", bundle.id.as_str()),
        ("type", &bundle.kind),
        ("image", &bundle.image),
        ("unique", bool_text(bundle.unique)),
        ("maintenance", bool_text(bundle.maintenance)),
        ("managed", bool_text(bundle.managed)),
        ("failed", bool_text(bundle.failed)),
    ];
    let element = add(doc, parent, "bundle", &attributes);
    set_description(doc, element, bundle.description.as_deref(), show);
    for replica in &bundle.replicas {
        let replica_element = add(doc, element, "replica", &[("id", &replica.number.to_string())]);
        for primitive in replica.parts() {
            resource_xml(doc, replica_element, primitive, show);
        }
    }
}

fn clone_xml(doc: &mut Document, parent: Element, clone: &Clone_, show: &Show) {
    let attributes = [
        ("id", clone.id.as_str()),
        ("multi_state", bool_text(clone.promotable)),
        ("unique", bool_text(clone.unique)),
        ("maintenance", bool_text(clone.maintenance)),
        ("managed", bool_text(clone.managed)),
        ("disabled", bool_text(clone.disabled)),
        ("failed", bool_text(clone.failed)),
        ("failure_ignored", bool_text(clone.failure_ignored)),
    ];
    let element = add(doc, parent, "clone", &attributes);
    set_optional(doc, element, "target_role", clone.target_role.as_deref());
    set_description(doc, element, clone.description.as_deref(), show);
    for instance in &clone.instances {
        match instance {
            Instance::Resource(rsc) => resource_xml(doc, element, rsc, show),
            Instance::Group(group) => group_xml(doc, element, group, show),
        }
    }
}

fn group_xml(doc: &mut Document, parent: Element, group: &Group, show: &Show) {
    let attributes = [
        ("id", group.id.as_str()),
        ("number_resources", &group.members.len().to_string()),
        ("maintenance", bool_text(group.maintenance)),
        ("managed", bool_text(group.managed)),
        ("disabled", bool_text(group.disabled)),
    ];
    let element = add(doc, parent, "group", &attributes);
    set_description(doc, element, group.description.as_deref(), show);
    for member in &group.members {
        resource_xml(doc, element, member, show);
    }
}

pub(super) fn resource_xml(doc: &mut Document, parent: Element, rsc: &Resource, show: &Show) {
    let identity = [("id", rsc.id.as_str()), ("resource_agent", &rsc.agent), ("role", rsc.displayed_role())];
    let element = add(doc, parent, "resource", &identity);
    set_optional(doc, element, "target_role", rsc.target_role.as_deref());
    let state = [
        ("active", bool_text(rsc.active)),
        // `orphaned` is the former name of `removed`.
        ("orphaned", bool_text(rsc.orphaned)),
        ("removed", bool_text(rsc.orphaned)),
        ("blocked", bool_text(rsc.blocked)),
        ("maintenance", bool_text(rsc.maintenance)),
        ("managed", bool_text(rsc.managed)),
        ("failed", bool_text(rsc.failed)),
        ("failure_ignored", bool_text(rsc.failure_ignored)),
        ("nodes_running_on", &rsc.nodes.len().to_string()),
    ];
    set_attributes(doc, element, &state);
    // Any other pending operation is shown as the role.
    if rsc.is_monitor_pending() {
        doc.set_attr(element, "pending", PENDING_MONITOR);
    }
    set_optional(doc, element, "locked_to", rsc.locked_to.as_deref());
    set_description(doc, element, rsc.description.as_deref(), show);
    for node in &rsc.nodes {
        let attributes = [("name", node.name.as_str()), ("id", &node.id), ("cached", bool_text(node.online))];
        add(doc, element, "node", &attributes);
    }
}

/// Sets the description, if there is one and it is to be shown.
fn set_description(doc: &mut Document, element: Element, description: Option<&str>, show: &Show) {
    set_optional(doc, element, "description", description.filter(|_| show.shows_descriptions()));
}
