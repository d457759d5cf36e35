//! Writes the resource tree as XML.

use super::{add, bool_text};
use crate::show::Show;
use crate::types::{Bundle, Clone_, Entry, Group, Instance, Resource};
use rhapsody_xml::{Document, Element};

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
    let values = [("id", bundle.id.as_str()), ("type", &bundle.kind), ("image", &bundle.image)];
    let element = add(doc, parent, "bundle", &values);
    for (name, value) in [
        ("unique", bundle.unique),
        ("maintenance", bundle.maintenance),
        ("managed", bundle.managed),
        ("failed", bundle.failed),
    ] {
        doc.set_attr(element, name, bool_text(value));
    }
    add_description(doc, element, bundle.description.as_ref(), show);
    for replica in &bundle.replicas {
        let element = add(doc, element, "replica", &[("id", &replica.number.to_string())]);
        replica.parts().for_each(|primitive| resource_xml(doc, element, primitive, show));
    }
}

fn clone_xml(doc: &mut Document, parent: Element, clone: &Clone_, show: &Show) {
    let element = add(
        doc,
        parent,
        "clone",
        &[
            ("id", &clone.id),
            ("multi_state", bool_text(clone.promotable)),
            ("unique", bool_text(clone.unique)),
        ],
    );
    doc.set_attr(element, "maintenance", bool_text(clone.maintenance));
    for (name, value) in [
        ("managed", clone.managed),
        ("disabled", clone.disabled),
        ("failed", clone.failed),
        ("failure_ignored", clone.failure_ignored),
    ] {
        doc.set_attr(element, name, bool_text(value));
    }
    if let Some(role) = &clone.target_role {
        doc.set_attr(element, "target_role", role);
    }
    add_description(doc, element, clone.description.as_ref(), show);
    for instance in &clone.instances {
        match instance {
            Instance::Resource(rsc) => resource_xml(doc, element, rsc, show),
            Instance::Group(group) => group_xml(doc, element, group, show),
        }
    }
}

fn group_xml(doc: &mut Document, parent: Element, group: &Group, show: &Show) {
    let element = add(
        doc,
        parent,
        "group",
        &[("id", &group.id), ("number_resources", &group.members.len().to_string())],
    );
    doc.set_attr(element, "maintenance", bool_text(group.maintenance));
    doc.set_attr(element, "managed", bool_text(group.managed));
    doc.set_attr(element, "disabled", bool_text(group.disabled));
    add_description(doc, element, group.description.as_ref(), show);
    for member in &group.members {
        resource_xml(doc, element, member, show);
    }
}

pub(crate) fn resource_xml(doc: &mut Document, parent: Element, rsc: &Resource, show: &Show) {
    // A pending operation replaces the role, unless it is a monitor.
    let (role, pending) = match rsc.pending {
        Some("Monitoring") => (rsc.role, rsc.pending),
        Some(task) => (task, None),
        None => (rsc.role, None),
    };
    let element =
        add(doc, parent, "resource", &[("id", &rsc.id), ("resource_agent", &rsc.agent), ("role", role)]);
    if let Some(role) = &rsc.target_role {
        doc.set_attr(element, "target_role", role);
    }
    doc.set_attr(element, "active", bool_text(rsc.active));
    doc.set_attr(element, "orphaned", bool_text(rsc.orphaned));
    doc.set_attr(element, "removed", bool_text(rsc.orphaned));
    doc.set_attr(element, "blocked", bool_text(rsc.blocked));
    doc.set_attr(element, "maintenance", bool_text(rsc.maintenance));
    for (name, value) in [
        ("managed", bool_text(rsc.managed)),
        ("failed", bool_text(rsc.failed)),
        ("failure_ignored", bool_text(rsc.failure_ignored)),
        ("nodes_running_on", &rsc.nodes.len().to_string()),
    ] {
        doc.set_attr(element, name, value);
    }
    if let Some(task) = pending {
        doc.set_attr(element, "pending", task);
    }
    if let Some(node) = &rsc.locked_to {
        doc.set_attr(element, "locked_to", node);
    }
    add_description(doc, element, rsc.description.as_ref(), show);
    for node in &rsc.nodes {
        add(
            doc,
            element,
            "node",
            &[("name", &node.name), ("id", &node.id), ("cached", bool_text(node.online))],
        );
    }
}

/// Adds the description, if there is one and it is to be shown.
fn add_description(doc: &mut Document, element: Element, description: Option<&String>, show: &Show) {
    if let Some(text) = description.filter(|_| show.describes()) {
        doc.set_attr(element, "description", text);
    }
}
