//! `resource update`, `stonith update` and `meta`: options, meta attributes and operations.

use super::create::{Attributes, pairs};
use super::meta_attributes::{self, NewSet};
use super::operations::OperationOptions;
use super::{check, clone, instance_attributes, op, tree};
use crate::nvset;
use crate::work::{ForceFlags, Stop, Work};
use rhapsody_reports::messages;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Changes to a primitive or a clone. An empty value removes the attribute.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub resource_id: String,
    pub instance_attributes: Attributes,
    pub meta_attributes: Attributes,
    /// Each replaces the operation with the same name and role, or is added.
    pub operations: Vec<OperationOptions>,
    /// Makes it an error, not a warning, if the agent rejects its options.
    pub enable_agent_self_validation: bool,
    pub force: bool,
}

/// Updates a primitive, a clone, or a group with a check.
pub fn run(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    match tree::find(&work.cib, &request.resource_id) {
        Some(resource) if tree::is_clone(&work.cib, resource) => update_clone(work, resource, &request),
        Some(resource) if work.cib.name(resource) == "primitive" => update_primitive(work, resource, request),
        Some(resource) if work.cib.name(resource) == "group" => {
            check::update_service(work, resource, request)
        }
        _ => work.stop(messages::id_not_found_to_update(&request.resource_id)),
    }
}

fn update_primitive(work: &mut Work<'_>, primitive: Element, request: Request) -> Result<(), Stop> {
    check_guest(work, primitive, &request.meta_attributes, request.force);
    if !work.failed() && meta_attributes::sets_any(&request.meta_attributes) {
        let noun = if tree::is_stonith(&work.cib, primitive) { "stonith" } else { "resource" };
        work.warning(messages::meta_attrs_not_validated_by_command(noun));
    }
    instance_attributes::check_update(work, primitive, &request);
    work.check()?;
    work.touch();
    nvset::update(&mut work.cib, primitive, "instance_attributes", &pairs(&request.instance_attributes));
    meta_attributes::update(work, primitive, &request.meta_attributes, NewSet::Last);
    for operation in request.operations {
        op::update(work, primitive, operation, request.force)?;
    }
    Ok(())
}

/// Updates a clone. All given options become meta attributes.
fn update_clone(work: &mut Work<'_>, clone: Element, request: &Request) -> Result<(), Stop> {
    if !request.operations.is_empty() {
        return work.stop(messages::op_on_clone(&request.resource_id));
    }
    let mut meta = request.meta_attributes.clone();
    meta.extend(request.instance_attributes.clone());
    let agents = clone::agents_in(work, clone);
    clone::check_options(work, &meta, &agents, request.force);
    work.check()?;
    if meta_attributes::sets_any(&meta) {
        work.warning(messages::meta_attrs_not_validated_unsupported_type(&["clone"]));
    }
    convert_master(work, clone);
    meta_attributes::update(work, clone, &meta, NewSet::Last);
    Ok(())
}

/// Converts a `<master>`, the promotable clone from before Pacemaker 2, to a `<clone>`.
fn convert_master(work: &mut Work<'_>, clone: Element) {
    if work.cib.name(clone) == "master" {
        work.cib.rename(clone, "clone");
        let promotable = [("promotable".to_owned(), "true".to_owned())];
        nvset::update(&mut work.cib, clone, "meta_attributes", &promotable);
    }
}

/// Refuses, unless forced, to change `remote-node`, because guest nodes have their own commands.
fn check_guest(work: &mut Work<'_>, resource: Element, meta: &Attributes, force: bool) {
    let Some(new_guest) = meta.get("remote-node") else { return };
    let current_guest = nvset::value(&work.cib, resource, "meta_attributes", "remote-node");
    if new_guest.is_empty() {
        if current_guest.is_some() {
            work.forceable(force, messages::use_command_node_remove_guest());
        }
    } else if current_guest != Some(new_guest.as_str()) {
        work.forceable(force, messages::use_command_node_add_guest());
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MetaRequest {
    pub resource_id: String,
    /// An empty value removes the attribute.
    pub meta_attrs: Attributes,
    pub force_flags: ForceFlags,
}

/// `resource meta`: updates the meta attributes of a resource of any type.
pub fn meta(work: &mut Work<'_>, request: MetaRequest) -> Result<(), Stop> {
    let id = &request.resource_id;
    let Some(resource) = tree::find(&work.cib, id) else {
        return work.stop(messages::id_not_found(id, &["primitive"]));
    };
    let force = request.force_flags.force();
    check_guest(work, resource, &request.meta_attrs, force);
    check_meta(work, resource, &request.meta_attrs, force);
    work.check()?;
    convert_master(work, resource);
    meta_attributes::update(work, resource, &request.meta_attrs, NewSet::Last);
    Ok(())
}

/// Checks meta attributes as far as the resource's type allows. Their names are known only for primitives and groups.
fn check_meta(work: &mut Work<'_>, resource: Element, meta: &Attributes, force: bool) {
    if !tree::is_clone_or_bundle(&work.cib, resource) {
        let resource_type = if tree::is_stonith(&work.cib, resource) { "stonith" } else { "primitive" };
        meta_attributes::warn_meta_without_effect(work, resource_type, meta);
    } else if meta_attributes::sets_any(meta) {
        work.warning(messages::meta_attrs_not_validated_unsupported_type(&["bundle", "clone"]));
        let agents = clone::agents_in(work, resource);
        if tree::is_clone(&work.cib, resource) {
            clone::check_options(work, meta, &agents, force);
        }
    }
}

#[cfg(test)]
#[path = "update_tests.rs"]
mod tests;
