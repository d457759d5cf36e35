//! `resource enable` and `disable`: remove and set `target-role`.

use super::find;
use crate::nvset;
use crate::resource::{bundle, meta_attributes, tree};
use crate::work::{ForceFlags, Stop, Work};
use rhapsody_api::messages;
use rhapsody_cib::{boolean, sbd};
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub resource_or_tag_ids: Vec<String>,
    pub force_flags: ForceFlags,
}

/// Allows the cluster to start the resources, by removing `target-role`.
pub fn enable(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let resources = find(work, &request.resource_or_tag_ids)?;
    check_bundles_accessible(work, &resources);
    work.check()?;
    for resource in resources {
        warn_if_unmanaged(work, resource);
        for element in elements_to_enable(&work.cib, resource) {
            nvset::unset(&mut work.cib, element, "meta_attributes", "target-role");
        }
    }
    Ok(())
}

/// Has the cluster stop the resources, by setting `target-role=Stopped`.
pub fn disable(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let resources = find(work, &request.resource_or_tag_ids)?;
    check_bundles_accessible(work, &resources);
    check_fencing_remains(work, &resources, request.force_flags.force());
    work.check()?;
    for resource in resources {
        warn_if_unmanaged(work, resource);
        meta_attributes::disable(work, resource);
    }
    Ok(())
}

/// The elements whose `target-role` is cleared to enable a resource: the resource, its parent clone or bundle, and
/// its members if it is a clone or bundle.
fn elements_to_enable(doc: &Document, resource: Element) -> Vec<Element> {
    let mut elements = vec![resource];
    if tree::is_clone_or_bundle(doc, resource) {
        elements.extend(tree::members(doc, resource));
    }
    if let Some(parent) = tree::parent(doc, resource)
        && tree::is_clone_or_bundle(doc, parent)
    {
        elements.push(parent);
    }
    elements
}

/// Refuses a bundle whose resource the cluster cannot connect to. The scheduler ignores such a bundle, so enabling or
/// disabling it would have no effect.
fn check_bundles_accessible(work: &mut Work<'_>, resources: &[Element]) {
    for resource in resources {
        let doc = &work.cib;
        let top = tree::top(doc, *resource);
        let members = tree::members(doc, top);
        if doc.name(top) == "bundle" && !members.is_empty() && !bundle::is_accessible(doc, top) {
            let member_ids: Vec<String> = members.iter().map(|member| tree::id(doc, *member)).collect();
            work.reports.error(messages::id_not_found_closed_bundle(&tree::id(doc, top), &member_ids));
        }
    }
}

/// Refuses, unless forced, to disable the last enabled fence devices of a cluster without watchdog fencing.
/// The check applies only if `resources` has a fence device itself, not just a group that contains one.
fn check_fencing_remains(work: &mut Work<'_>, resources: &[Element], force: bool) {
    let cib = &work.cib;
    if !resources.iter().any(|resource| tree::is_stonith(cib, *resource)) {
        return;
    }
    let device_remains = tree::primitives(cib)
        .into_iter()
        .any(|primitive| is_enabled_device(cib, primitive) && !resources.contains(&primitive));
    // Disabling devices that are already disabled loses nothing.
    let loses_device = resources
        .iter()
        .flat_map(|resource| tree::primitives_in(cib, *resource))
        .any(|primitive| is_enabled_device(cib, primitive));
    if loses_device && !device_remains && sbd::watchdog_waits(cib).is_empty() {
        work.forceable(force, messages::no_stonith_means_would_be_left());
    }
}

/// Whether the primitive is a fence device that does not itself have `target-role=Stopped`.
fn is_enabled_device(doc: &Document, primitive: Element) -> bool {
    tree::is_stonith(doc, primitive)
        && nvset::value(doc, primitive, "meta_attributes", "target-role")
            .is_none_or(|role| !role.eq_ignore_ascii_case("Stopped"))
}

/// Warns if the resource or one of its ancestors has `is-managed=false`.
fn warn_if_unmanaged(work: &mut Work<'_>, resource: Element) {
    let doc = &work.cib;
    let is_unmanaged = tree::with_ancestors(doc, resource).any(|element| {
        nvset::value(doc, element, "meta_attributes", "is-managed").and_then(boolean::parse) == Some(false)
    });
    if is_unmanaged {
        work.reports.warning(messages::resource_is_unmanaged(&tree::id(doc, resource)));
    }
}
