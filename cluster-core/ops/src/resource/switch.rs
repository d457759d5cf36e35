//! `resource enable`, `disable`, `manage` and `unmanage`: set `target-role` and `is-managed` on resources, their
//! parents and their members.

use super::{bundle, tree};
use crate::work::{ForceFlags, Stop, Work};
use crate::{ids, nvset};
use rhapsody_api::messages;
use rhapsody_cib::nvpair;
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub resource_or_tag_ids: Vec<String>,
    pub force_flags: ForceFlags,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ManageRequest {
    pub resource_or_tag_ids: Vec<String>,
    /// Also enable or disable the monitor operations.
    pub with_monitor: bool,
}

/// The element types that a request may name. A tag stands for its members.
const ACCEPTED_TYPES: &[&str] = &["bundle", "clone", "group", "master", "primitive", "tag"];

/// The resources with these ids; a tag stands for its members.
pub fn find(work: &mut Work<'_>, names: &[String]) -> Result<Vec<Element>, Stop> {
    let mut found: Vec<Element> = Vec::new();
    for name in names {
        let element = ids::find(&work.cib, name);
        let mut elements: Vec<Element> = Vec::new();
        match element {
            Some(element) if tree::is_resource(&work.cib, element) => elements.push(element),
            Some(element) if work.cib.name(element) == "tag" => {
                let members: Vec<String> = {
                    let doc = &work.cib;
                    doc.children_named(element, "obj_ref")
                        .filter_map(|member| doc.attr(member, "id"))
                        .map(str::to_owned)
                        .collect()
                };
                elements.extend(members.iter().filter_map(|id| tree::find(&work.cib, id)));
            }
            Some(other) => {
                let actual_type = work.cib.name(other);
                work.error(messages::id_belongs_to_unexpected_type(name, ACCEPTED_TYPES, actual_type));
            }
            None => work.error(messages::id_not_found(name, ACCEPTED_TYPES)),
        }
        for element in elements {
            if !found.contains(&element) {
                found.push(element);
            }
        }
    }
    work.check()?;
    Ok(found)
}

fn is_clone_or_bundle(doc: &Document, element: Element) -> bool {
    tree::is_clone(doc, element) || doc.name(element) == "bundle"
}

/// The elements whose `target-role` is cleared to enable a resource: the resource, its parent clone or bundle, and
/// its members if it is a clone or bundle.
fn to_enable(doc: &Document, resource: Element) -> Vec<Element> {
    let mut elements = vec![resource];
    if is_clone_or_bundle(doc, resource) {
        elements.extend(tree::members(doc, resource));
    }
    if let Some(parent) = tree::parent(doc, resource)
        && is_clone_or_bundle(doc, parent)
    {
        elements.push(parent);
    }
    elements
}

/// Refuses a bundle whose resource the cluster cannot connect to. The scheduler ignores such a bundle, so enabling or
/// disabling it would have no effect.
fn refuse_unusable(work: &mut Work<'_>, resources: &[Element]) {
    for resource in resources {
        let doc = &work.cib;
        let top = tree::top(doc, *resource);
        let inner = tree::members(doc, top);
        if doc.name(top) != "bundle" || inner.is_empty() {
            continue;
        }
        if !bundle::is_accessible(doc, top) {
            let inner: Vec<String> = inner.iter().map(|inner| tree::id(doc, *inner)).collect();
            work.error(messages::id_not_found_closed_bundle(&tree::id(doc, top), &inner));
        }
    }
}

pub fn enable(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let resources = find(work, &request.resource_or_tag_ids)?;
    refuse_unusable(work, &resources);
    work.check()?;
    for resource in resources {
        warn_unmanaged(work, resource);
        for element in to_enable(&work.cib, resource) {
            unset(work, element, "target-role");
        }
    }
    Ok(())
}

pub fn disable(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let resources = find(work, &request.resource_or_tag_ids)?;
    refuse_unusable(work, &resources);
    check_fencing_remains(work, &resources, request.force_flags.force());
    work.check()?;
    for resource in resources {
        warn_unmanaged(work, resource);
        set(work, resource, "target-role", "Stopped");
    }
    Ok(())
}

/// Refuses, unless forced, to disable the last means of fencing.
fn check_fencing_remains(work: &mut Work<'_>, resources: &[Element], force: bool) {
    let doc = &work.cib;
    if !resources.iter().any(|resource| tree::is_stonith(doc, *resource)) {
        return;
    }
    let stopped = |primitive: Element| {
        nvset::value(doc, primitive, "meta_attributes", "target-role")
            .is_some_and(|role| role.eq_ignore_ascii_case("Stopped"))
    };
    let device_remains = tree::primitives(doc).into_iter().any(|primitive| {
        tree::is_stonith(doc, primitive) && !resources.contains(&primitive) && !stopped(primitive)
    });
    // Disabling devices that are already disabled loses nothing.
    let is_already_stopped = |resource: &Element| {
        tree::primitives_in(doc, *resource)
            .into_iter()
            .all(|inner| !tree::is_stonith(doc, inner) || stopped(inner))
    };
    if device_remains
        || resources.iter().all(is_already_stopped)
        || !rhapsody_cib::sbd::watchdog_waits(doc).is_empty()
    {
        return;
    }
    work.forceable(force, messages::no_stonith_means_would_be_left());
}

/// Warns if the resource or one of its ancestors has `is-managed=false`.
fn warn_unmanaged(work: &mut Work<'_>, resource: Element) {
    let doc = &work.cib;
    let unmanaged = |element: Element| {
        nvset::value(doc, element, "meta_attributes", "is-managed").and_then(rhapsody_cib::boolean::parse)
            == Some(false)
    };
    let mut ancestor = Some(resource);
    let mut is_unmanaged = false;
    while let Some(element) = ancestor {
        is_unmanaged |= unmanaged(element);
        ancestor = tree::parent(doc, element);
    }
    if is_unmanaged {
        work.warning(messages::resource_is_unmanaged(&tree::id(doc, resource)));
    }
}

/// Sets a meta attribute. A new attribute set becomes the element's first child.
pub fn set(work: &mut Work<'_>, element: Element, name: &str, value: &str) {
    let doc = &mut work.cib;
    match doc.child(element, "meta_attributes") {
        Some(block) => nvpair::set_or_remove(doc, block, name, value),
        None => {
            nvset::create(doc, element, "meta_attributes", Some(0), &[(name.to_owned(), value.to_owned())]);
        }
    }
}

/// Removes a meta attribute from all of the element's sets.
fn unset(work: &mut Work<'_>, element: Element, name: &str) {
    nvset::unset(&mut work.cib, element, "meta_attributes", name);
}

/// The elements from which `manage` removes `is-managed`: the resource, its descendants and its ancestors.
fn to_manage(doc: &Document, resource: Element) -> Vec<Element> {
    let mut elements = vec![resource];
    if is_clone_or_bundle(doc, resource) {
        for member in tree::members(doc, resource) {
            elements.push(member);
            elements.extend(tree::members(doc, member));
        }
    } else {
        elements.extend(tree::members(doc, resource));
    }
    let mut ancestor = tree::parent(doc, resource);
    while let Some(parent) = ancestor {
        if is_clone_or_bundle(doc, parent) || doc.name(parent) == "group" {
            elements.push(parent);
        }
        ancestor = tree::parent(doc, parent);
    }
    elements
}

pub fn manage(work: &mut Work<'_>, request: ManageRequest) -> Result<(), Stop> {
    let resources = find(work, &request.resource_or_tag_ids)?;
    let mut primitives: Vec<Element> = Vec::new();
    for resource in resources {
        for element in to_manage(&work.cib, resource) {
            unset(work, element, "is-managed");
        }
        for primitive in tree::primitives_in(&work.cib, resource) {
            if !primitives.contains(&primitive) {
                primitives.push(primitive);
            }
        }
    }
    for primitive in primitives {
        let monitors = monitors(&work.cib, primitive);
        if request.with_monitor {
            for op in monitors {
                work.cib.remove_attr(op, "enabled");
            }
        } else if !monitors.is_empty() && monitors.iter().all(|op| is_disabled_op(&work.cib, *op)) {
            let id = tree::id(&work.cib, primitive);
            work.warning(messages::resource_managed_no_monitor_enabled(&id));
        }
    }
    Ok(())
}

/// Sets `is-managed=false` on the primitives of each resource, and on a bundle itself.
pub fn unmanage(work: &mut Work<'_>, request: ManageRequest) -> Result<(), Stop> {
    let resources = find(work, &request.resource_or_tag_ids)?;
    for resource in resources {
        let targets = match work.cib.name(resource) {
            "group" => tree::members(&work.cib, resource),
            "clone" | "master" => tree::primitives_in(&work.cib, resource),
            "bundle" => {
                let mut all = vec![resource];
                all.extend(tree::primitives_in(&work.cib, resource));
                all
            }
            _ => vec![resource],
        };
        for target in targets {
            set(work, target, "is-managed", "false");
        }
        if request.with_monitor {
            for primitive in tree::primitives_in(&work.cib, resource) {
                for op in monitors(&work.cib, primitive) {
                    work.cib.set_attr(op, "enabled", "false");
                }
            }
        }
    }
    Ok(())
}

fn monitors(doc: &Document, primitive: Element) -> Vec<Element> {
    let Some(operations) = doc.child(primitive, "operations") else { return Vec::new() };
    doc.children_named(operations, "op").filter(|op| doc.attr(*op, "name") == Some("monitor")).collect()
}

fn is_disabled_op(doc: &Document, op: Element) -> bool {
    doc.attr(op, "enabled").and_then(rhapsody_cib::boolean::parse) == Some(false)
}
