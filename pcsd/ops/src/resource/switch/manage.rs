//! `resource manage` and `unmanage`: remove and set `is-managed`, and optionally enable and disable the monitors.

use super::find;
use crate::nvset;
use crate::resource::{meta_attributes, tree};
use crate::work::{Stop, Work};
use indexmap::IndexSet;
use rhapsody_cib::boolean;
use rhapsody_reports::messages;
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ManageRequest {
    pub resource_or_tag_ids: Vec<String>,
    /// Also enable or disable the monitor operations.
    pub with_monitor: bool,
}

/// Removes `is-managed` from each resource, its descendants and its ancestors.
pub fn manage(work: &mut Work<'_>, request: ManageRequest) -> Result<(), Stop> {
    let resources = find(work, &request.resource_or_tag_ids)?;
    let mut primitives: IndexSet<Element> = IndexSet::new();
    for resource in resources {
        for element in elements_to_manage(&work.cib, resource) {
            nvset::unset(&mut work.cib, element, "meta_attributes", "is-managed");
        }
        primitives.extend(tree::primitives_in(&work.cib, resource));
    }
    for primitive in primitives {
        if request.with_monitor {
            for op in monitors(&work.cib, primitive) {
                work.cib.remove_attr(op, "enabled");
            }
        } else {
            warn_if_monitors_disabled(work, primitive);
        }
    }
    Ok(())
}

/// Sets `is-managed=false` on the primitives of each resource, and on a bundle itself.
pub fn unmanage(work: &mut Work<'_>, request: ManageRequest) -> Result<(), Stop> {
    let resources = find(work, &request.resource_or_tag_ids)?;
    for resource in resources {
        let primitives = tree::primitives_in(&work.cib, resource);
        if work.cib.name(resource) == "bundle" {
            meta_attributes::set(work, resource, "is-managed", "false");
        }
        for primitive in &primitives {
            meta_attributes::set(work, *primitive, "is-managed", "false");
        }
        if request.with_monitor {
            for primitive in primitives {
                for op in monitors(&work.cib, primitive) {
                    work.cib.set_attr(op, "enabled", "false");
                }
            }
        }
    }
    Ok(())
}

/// The resource, its descendants and its ancestors.
fn elements_to_manage(doc: &Document, resource: Element) -> Vec<Element> {
    let mut elements = vec![resource];
    for member in tree::members(doc, resource) {
        elements.push(member);
        // The member of a clone may be a group.
        elements.extend(tree::members(doc, member));
    }
    elements.extend(tree::with_ancestors(doc, resource).skip(1));
    elements
}

/// Warns of a primitive that has monitors, but no enabled one.
fn warn_if_monitors_disabled(work: &mut Work<'_>, primitive: Element) {
    let doc = &work.cib;
    let ops = monitors(doc, primitive);
    let is_disabled = |op: &Element| doc.attr(*op, "enabled").and_then(boolean::parse) == Some(false);
    if !ops.is_empty() && ops.iter().all(is_disabled) {
        work.reports.warning(messages::resource_managed_no_monitor_enabled(&tree::id(doc, primitive)));
    }
}

fn monitors(doc: &Document, primitive: Element) -> Vec<Element> {
    let mut ops = tree::op_elements(doc, primitive);
    ops.retain(|op| doc.attr(*op, "name") == Some("monitor"));
    ops
}
