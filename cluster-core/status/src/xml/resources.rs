//! Writes the resource tree as XML.

use super::{add, yes};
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
    let at = add(doc, parent, "bundle", &values);
    for (name, value) in [
        ("unique", bundle.unique),
        ("maintenance", bundle.maintenance),
        ("managed", bundle.managed),
        ("failed", bundle.failed),
    ] {
        doc.set_attr(at, name, yes(value));
    }
    describe(doc, at, bundle.description.as_ref(), show);
    for replica in &bundle.replicas {
        let at = add(doc, at, "replica", &[("id", &replica.number.to_string())]);
        replica.parts().for_each(|part| resource_xml(doc, at, part, show));
    }
}

fn clone_xml(doc: &mut Document, parent: Element, clone: &Clone_, show: &Show) {
    let at = add(
        doc,
        parent,
        "clone",
        &[("id", &clone.id), ("multi_state", yes(clone.promotable)), ("unique", yes(clone.unique))],
    );
    doc.set_attr(at, "maintenance", yes(clone.maintenance));
    for (name, value) in [
        ("managed", clone.managed),
        ("disabled", clone.disabled),
        ("failed", clone.failed),
        ("failure_ignored", clone.failure_ignored),
    ] {
        doc.set_attr(at, name, yes(value));
    }
    if let Some(role) = &clone.target_role {
        doc.set_attr(at, "target_role", role);
    }
    describe(doc, at, clone.description.as_ref(), show);
    for instance in &clone.instances {
        match instance {
            Instance::Resource(rsc) => resource_xml(doc, at, rsc, show),
            Instance::Group(group) => group_xml(doc, at, group, show),
        }
    }
}

fn group_xml(doc: &mut Document, parent: Element, group: &Group, show: &Show) {
    let at = add(
        doc,
        parent,
        "group",
        &[("id", &group.id), ("number_resources", &group.members.len().to_string())],
    );
    doc.set_attr(at, "maintenance", yes(group.maintenance));
    doc.set_attr(at, "managed", yes(group.managed));
    doc.set_attr(at, "disabled", yes(group.disabled));
    describe(doc, at, group.description.as_ref(), show);
    for member in &group.members {
        resource_xml(doc, at, member, show);
    }
}

pub(crate) fn resource_xml(doc: &mut Document, parent: Element, rsc: &Resource, show: &Show) {
    // A pending operation replaces the role, unless it is a monitor.
    let (role, pending) = match rsc.pending {
        Some("Monitoring") => (rsc.role, rsc.pending),
        Some(task) => (task, None),
        None => (rsc.role, None),
    };
    let at = add(doc, parent, "resource", &[("id", &rsc.id), ("resource_agent", &rsc.agent), ("role", role)]);
    if let Some(role) = &rsc.target_role {
        doc.set_attr(at, "target_role", role);
    }
    doc.set_attr(at, "active", yes(rsc.active));
    doc.set_attr(at, "orphaned", yes(rsc.orphaned));
    doc.set_attr(at, "removed", yes(rsc.orphaned));
    doc.set_attr(at, "blocked", yes(rsc.blocked));
    doc.set_attr(at, "maintenance", yes(rsc.maintenance));
    for (name, value) in [
        ("managed", yes(rsc.managed)),
        ("failed", yes(rsc.failed)),
        ("failure_ignored", yes(rsc.failure_ignored)),
        ("nodes_running_on", &rsc.nodes.len().to_string()),
    ] {
        doc.set_attr(at, name, value);
    }
    if let Some(task) = pending {
        doc.set_attr(at, "pending", task);
    }
    if let Some(node) = &rsc.locked_to {
        doc.set_attr(at, "locked_to", node);
    }
    describe(doc, at, rsc.description.as_ref(), show);
    for node in &rsc.nodes {
        add(doc, at, "node", &[("name", &node.name), ("id", &node.id), ("cached", yes(node.online))]);
    }
}

/// Adds the description, if there is one and it is to be shown.
fn describe(doc: &mut Document, at: Element, description: Option<&String>, show: &Show) {
    if let Some(text) = description.filter(|_| show.describes()) {
        doc.set_attr(at, "description", text);
    }
}
