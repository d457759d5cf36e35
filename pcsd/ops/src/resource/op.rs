//! `resource op add`, `op delete`, and the operations of `resource update`.

use super::operations::{self, OperationOptions, name_of, option};
use super::tree;
use crate::nvset::{self, CHECK_LEVEL};
use crate::work::{Stop, Work};
use crate::{ids, values};
use rhapsody_agents_catalog::{AgentName, Metadata};
use rhapsody_reports::messages::{self, OpAttributes};
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::slice;
use std::sync::Arc;

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AddRequest {
    pub resource_id: String,
    /// The options of the operation, including its `name`.
    pub operation: OperationOptions,
    /// Allows an action that the agent does not declare, and a second operation of the same name.
    pub force: bool,
}

/// `resource op add`: appends an operation to a primitive.
pub fn add(work: &mut Work<'_>, request: AddRequest) -> Result<(), Stop> {
    let primitive = find_primitive(work, &request.resource_id)?;
    let operation = prepare(work, primitive, request.operation, None, request.force)?;
    if !request.force {
        refuse_same_action(work, primitive, &operation)?;
    }
    append_operation(&mut work.cib, primitive, &operation);
    Ok(())
}

/// One operation of `resource update`: replaces the one of the same name and role, or is added.
pub fn update(
    work: &mut Work<'_>,
    primitive: Element,
    operation: OperationOptions,
    force: bool,
) -> Result<(), Stop> {
    let old = find_replaced(&work.cib, primitive, &operation);
    let operation = prepare(work, primitive, operation, old, force)?;
    match old {
        Some(old) => replace_operation(&mut work.cib, primitive, old, &operation),
        None => {
            append_operation(&mut work.cib, primitive, &operation);
        }
    }
    Ok(())
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RemoveRequest {
    /// An operation's id, or a resource's with `operation`.
    pub id: String,
    /// A `name` alone selects all operations of that name. With other options, an operation must have exactly those.
    pub operation: Option<OperationOptions>,
}

/// `resource op delete`: removes the operation with an id, or the matching operations of a primitive.
pub fn remove(work: &mut Work<'_>, request: RemoveRequest) -> Result<(), Stop> {
    match &request.operation {
        Some(pattern) => remove_matching(work, &request.id, pattern),
        None => remove_by_id(work, &request.id),
    }
}

fn remove_by_id(work: &mut Work<'_>, id: &str) -> Result<(), Stop> {
    let Some(op) = ids::find(&work.cib, id).filter(|element| work.cib.name(*element) == "op") else {
        return work.stop(messages::id_not_found_to_remove_operation(id));
    };
    work.cib.remove(op);
    Ok(())
}

fn remove_matching(work: &mut Work<'_>, resource_id: &str, pattern: &OperationOptions) -> Result<(), Stop> {
    let primitive = find_primitive(work, resource_id)?;
    let mut matching = tree::op_elements(&work.cib, primitive);
    matching.retain(|op| matches_pattern(&work.cib, *op, pattern));
    if matching.is_empty() {
        let options: Vec<(&str, &str)> = pattern
            .iter()
            .filter(|(name, _)| *name != "name")
            .map(|(name, value)| (name.as_str(), value.as_str()))
            .collect();
        return work.stop(messages::operation_not_found(resource_id, name_of(pattern), &options));
    }
    for op in matching {
        work.cib.remove(op);
    }
    Ok(())
}

/// Whether an `op` matches [`RemoveRequest::operation`]. Its id is not compared.
fn matches_pattern(doc: &Document, op: Element, pattern: &OperationOptions) -> bool {
    let attributes: Vec<(&str, &str)> = doc.attrs(op).filter(|(name, _)| *name != "id").collect();
    // A role has an old and a new name, and the CIB may hold either.
    let op_role = doc.attr(op, "role").and_then(values::role);
    let has_option = |name: &str, value: &str| {
        attributes.contains(&(name, value))
            || (name == "role" && op_role.is_some() && values::role(value) == op_role)
    };
    let is_name_only = pattern.len() <= 1;
    pattern.iter().all(|(name, value)| has_option(name, value))
        && (is_name_only || attributes.len() == pattern.len())
}

fn find_primitive(work: &mut Work<'_>, id: &str) -> Result<Element, Stop> {
    match tree::find(&work.cib, id).filter(|resource| work.cib.name(*resource) == "primitive") {
        Some(primitive) => Ok(primitive),
        None => work.stop(messages::id_not_found_to_update(id)),
    }
}

/// The primitive's first `op` with the name and the role of `operation`.
fn find_replaced(doc: &Document, primitive: Element, operation: &OperationOptions) -> Option<Element> {
    let role = option(operation, "role").map(current_role_name);
    tree::op_elements(doc, primitive).into_iter().find(|op| {
        doc.attr(*op, "name") == Some(name_of(operation))
            && doc.attr(*op, "role").map(current_role_name) == role
    })
}

/// The current name of a role. An invalid role is returned unchanged.
fn current_role_name(role: &str) -> &str {
    values::role(role).unwrap_or(role)
}

/// The metadata of the primitive's agent. If it is unavailable, that is not reported, and the name of the operation is
/// accepted unchecked.
fn agent_metadata(work: &Work<'_>, primitive: Element) -> Option<Arc<Metadata>> {
    let name = AgentName::parse(&tree::agent_of(&work.cib, primitive)).ok()?;
    work.env.agents.metadata(&name).ok()
}

/// Checks one operation of a primitive, and adds its default interval. `old` is the operation that it replaces.
fn prepare(
    work: &mut Work<'_>,
    primitive: Element,
    mut operation: OperationOptions,
    old: Option<Element>,
    force: bool,
) -> Result<OperationOptions, Stop> {
    let metadata = agent_metadata(work, primitive);
    operations::check(work, slice::from_mut(&mut operation), metadata.as_deref(), force);
    work.check()?;
    if let Some(id) = option(&operation, "id")
        && ids::find(&work.cib, id).is_some_and(|owner| Some(owner) != old)
    {
        return work.stop(messages::id_already_exists_for_operation(id));
    }
    operations::add_default_interval(&mut operation);
    refuse_same_interval(work, primitive, &operation, old)?;
    Ok(operation)
}

/// Refuses an operation if the primitive has one, other than `except`, with the same name and interval.
fn refuse_same_interval(
    work: &mut Work<'_>,
    primitive: Element,
    operation: &OperationOptions,
    except: Option<Element>,
) -> Result<(), Stop> {
    let doc = &work.cib;
    let name = name_of(operation);
    let interval_ms = option(operation, "interval").and_then(values::interval_ms);
    let duplicates: Vec<OpAttributes<'_>> = tree::op_elements(doc, primitive)
        .into_iter()
        .filter(|op| Some(*op) != except && doc.attr(*op, "name") == Some(name))
        .filter(|op| doc.attr(*op, "interval").and_then(values::interval_ms) == interval_ms)
        .map(|op| doc.attrs(op).collect())
        .collect();
    if duplicates.is_empty() {
        return Ok(());
    }
    let seconds = interval_ms.unwrap_or(0) / 1000;
    let id = tree::id(doc, primitive);
    work.reports.stop(messages::operation_already_exists_with_interval(&id, name, seconds, &duplicates))
}

/// Refuses an operation if the primitive has one with the same name and `OCF_CHECK_LEVEL`. Monitors must also have the
/// same role, because a promotable clone has one for each role.
fn refuse_same_action(
    work: &mut Work<'_>,
    primitive: Element,
    operation: &OperationOptions,
) -> Result<(), Stop> {
    let doc = &work.cib;
    let name = name_of(operation);
    let level = option(operation, CHECK_LEVEL);
    let role = monitored_role(option(operation, "role"));
    let duplicates: Vec<OpAttributes<'_>> = tree::op_elements(doc, primitive)
        .into_iter()
        .filter(|op| doc.attr(*op, "name") == Some(name))
        .filter(|op| name != "monitor" || monitored_role(doc.attr(*op, "role")) == role)
        .filter(|op| nvset::value(doc, *op, "instance_attributes", CHECK_LEVEL) == level)
        .map(|op| doc.attrs(op).collect())
        .collect();
    if duplicates.is_empty() {
        return Ok(());
    }
    work.reports.stop(messages::operation_already_exists(&tree::id(doc, primitive), name, &duplicates))
}

/// The role that a monitor with this `role` option checks.
fn monitored_role(role: Option<&str>) -> Option<&'static str> {
    values::role(role.unwrap_or("Started"))
}

/// Writes an operation after the primitive's others, and returns its element.
fn append_operation(doc: &mut Document, primitive: Element, operation: &OperationOptions) -> Element {
    let primitive_id = tree::id(doc, primitive);
    let list = doc.child(primitive, "operations").unwrap_or_else(|| doc.append(primitive, "operations"));
    let mut attributes = operation.clone();
    let level = attributes.shift_remove(CHECK_LEVEL);
    let op = operations::append(doc, list, &primitive_id, &attributes);
    if let Some(level) = level {
        append_check_level(doc, op, &level);
    }
    op
}

/// Nests `OCF_CHECK_LEVEL` in an `op`. The ids differ from those that [`operations::append`] would generate.
fn append_check_level(doc: &mut Document, op: Element, level: &str) {
    let op_id = tree::id(doc, op);
    let block = doc.append(op, "instance_attributes");
    let block_id = ids::free(doc, &format!("params-{op_id}"));
    doc.set_attr(block, "id", &block_id);
    let pair = doc.append(block, "nvpair");
    let pair_id = ids::free(doc, &format!("{op_id}-{CHECK_LEVEL}-{}", ids::sanitized_part(level)));
    doc.set_attr(pair, "name", CHECK_LEVEL);
    doc.set_attr(pair, "value", level);
    doc.set_attr(pair, "id", &pair_id);
}

/// Writes an operation in the place of `old`. The attributes keep their order, so that rewriting an identical operation
/// does not change the CIB.
fn replace_operation(doc: &mut Document, primitive: Element, old: Element, operation: &OperationOptions) {
    let position = doc.position(old);
    let attribute_order: Vec<String> = doc.attrs(old).map(|(name, _)| name.to_owned()).collect();
    doc.remove(old);
    let new = append_operation(doc, primitive, operation);
    if let Some(list) = doc.parent(new) {
        doc.move_to(new, list, position);
    }
    sort_attributes(doc, new, &attribute_order);
}

/// Puts the attributes of an element in the given order. Those that `order` lacks come last.
fn sort_attributes(doc: &mut Document, element: Element, order: &[String]) {
    let mut attributes: Vec<(String, String)> =
        doc.attrs(element).map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    attributes.sort_by_key(|(name, _)| order.iter().position(|other| other == name).unwrap_or(order.len()));
    for (name, _) in &attributes {
        doc.remove_attr(element, name);
    }
    for (name, value) in &attributes {
        doc.set_attr(element, name, value);
    }
}
