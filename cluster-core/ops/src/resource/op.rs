//! `resource op add`, `op delete`, and the operations of `resource update`.

use super::operations::{self, OperationOptions};
use super::tree;
use crate::ids;
use crate::values;
use crate::work::{Stop, Work};
use rhapsody_agents_catalog::{AgentName, Metadata};
use rhapsody_api::messages::{self, OpAttributes};
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AddRequest {
    pub resource_id: String,
    /// The options of the operation, including its `name`.
    pub operation: OperationOptions,
    pub force: bool,
}

pub fn add(work: &mut Work<'_>, request: AddRequest) -> Result<(), Stop> {
    let primitive = find_primitive(work, &request.resource_id)?;
    let operation = prepare(work, primitive, request.operation, None, request.force)?;
    check_same_interval(work, primitive, &operation, None)?;
    let name = &operation["name"];
    // A promotable clone has one monitor for each role, and these are not duplicates.
    let monitor_role = |role: Option<&str>| match name.as_str() {
        "monitor" => values::role(role.unwrap_or("Started")),
        _ => None,
    };
    let role = monitor_role(operation.get("role").map(String::as_str));
    let level = |op: Element| crate::nvset::value(&work.cib, op, "instance_attributes", "OCF_CHECK_LEVEL");
    let duplicates: Vec<Element> = ops(&work.cib, primitive)
        .into_iter()
        .filter(|op| {
            work.cib.attr(*op, "name") == Some(name)
                && monitor_role(work.cib.attr(*op, "role")) == role
                && level(*op) == operation.get("OCF_CHECK_LEVEL").map(String::as_str)
        })
        .collect();
    if !duplicates.is_empty() && !request.force {
        let duplicates: Vec<OpAttributes<'_>> =
            duplicates.iter().map(|op| work.cib.attrs(*op).collect()).collect();
        return work.stop(messages::operation_already_exists(&request.resource_id, name, &duplicates));
    }
    insert_operation(work, primitive, &operation, None);
    Ok(())
}

fn find_primitive(work: &mut Work<'_>, id: &str) -> Result<Element, Stop> {
    match tree::find(&work.cib, id).filter(|found| work.cib.name(*found) == "primitive") {
        Some(found) => Ok(found),
        None => work.stop(messages::id_not_found_to_update(id)),
    }
}

fn metadata(work: &Work<'_>, primitive: Element) -> Option<Arc<Metadata>> {
    let name = AgentName::parse(&tree::agent_of(&work.cib, primitive)).ok()?;
    work.env.agents.metadata(&name).ok()
}

/// Checks one operation and adds its default interval. `old` is the operation that it replaces.
fn prepare(
    work: &mut Work<'_>,
    primitive: Element,
    operation: OperationOptions,
    old: Option<Element>,
    force: bool,
) -> Result<OperationOptions, Stop> {
    let metadata = metadata(work, primitive);
    let mut list = [operation];
    operations::check(work, &mut list, metadata.as_deref(), force);
    work.check()?;
    let [mut operation] = list;
    if let Some(id) = operation.get("id").cloned()
        && ids::find(&work.cib, &id).is_some_and(|found| Some(found) != old)
    {
        return work.stop(messages::id_already_exists_for_operation(&id));
    }
    if !operation.contains_key("interval") {
        let default = operations::default_interval(&operation["name"]);
        operation.insert("interval".to_owned(), default);
    }
    Ok(operation)
}

fn ops(doc: &Document, primitive: Element) -> Vec<Element> {
    let Some(operations) = doc.child(primitive, "operations") else { return Vec::new() };
    doc.children_named(operations, "op").collect()
}

/// Refuses an operation if the primitive has another with the same name and interval.
fn check_same_interval(
    work: &mut Work<'_>,
    primitive: Element,
    operation: &OperationOptions,
    except: Option<Element>,
) -> Result<(), Stop> {
    let doc = &work.cib;
    let name = operation["name"].as_str();
    let interval_ms = values::interval_ms(&operation["interval"]);
    let duplicates: Vec<OpAttributes<'_>> = ops(doc, primitive)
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

/// Writes an operation at `position`, or last. `OCF_CHECK_LEVEL` becomes a nested instance attribute.
fn insert_operation(
    work: &mut Work<'_>,
    primitive: Element,
    operation: &OperationOptions,
    position: Option<usize>,
) -> Element {
    let id = tree::id(&work.cib, primitive);
    let doc = &mut work.cib;
    let operations = match doc.child(primitive, "operations") {
        Some(found) => found,
        None => doc.append(primitive, "operations"),
    };
    let mut plain = operation.clone();
    let level = plain.shift_remove("OCF_CHECK_LEVEL");
    let op = operations::append(doc, operations, &id, &plain);
    if let Some(level) = level {
        let op_id = tree::id(doc, op);
        let block = doc.append(op, "instance_attributes");
        let block_id = ids::free(doc, &format!("params-{op_id}"));
        doc.set_attr(block, "id", &block_id);
        let pair = doc.append(block, "nvpair");
        let pair_id = ids::free(doc, &format!("{op_id}-OCF_CHECK_LEVEL-{}", ids::sanitized_part(&level)));
        doc.set_attr(pair, "name", "OCF_CHECK_LEVEL");
        doc.set_attr(pair, "value", &level);
        doc.set_attr(pair, "id", &pair_id);
    }
    if let Some(position) = position {
        doc.move_to(op, operations, position);
    }
    op
}

/// One operation of `resource update`: replaces the one of the same name and role, or is added.
pub fn update(
    work: &mut Work<'_>,
    primitive: Element,
    operation: OperationOptions,
    force: bool,
) -> Result<(), Stop> {
    let doc = &work.cib;
    let name = operation.get("name").cloned().unwrap_or_default();
    let role = operation.get("role").map(|role| values::role(role).unwrap_or(role).to_owned());
    let old = ops(doc, primitive).into_iter().find(|op| {
        let old_role = doc.attr(*op, "role").map(|role| values::role(role).unwrap_or(role));
        doc.attr(*op, "name") == Some(&name) && old_role == role.as_deref()
    });
    let operation = prepare(work, primitive, operation, old, force)?;
    check_same_interval(work, primitive, &operation, old)?;
    let position = old.map(|old| work.cib.position(old));
    let order: Vec<String> =
        old.map(|old| work.cib.attrs(old).map(|(name, _)| name.to_owned()).collect()).unwrap_or_default();
    if let Some(old) = old {
        work.cib.remove(old);
    }
    let new = insert_operation(work, primitive, &operation, position);
    restore_attribute_order(&mut work.cib, new, &order);
    Ok(())
}

/// Restores the previous order of the attributes, so that rewriting an identical operation does not change the CIB.
fn restore_attribute_order(doc: &mut Document, element: Element, order: &[String]) {
    let mut attributes: Vec<(String, String)> =
        doc.attrs(element).map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    attributes.sort_by_key(|(name, _)| order.iter().position(|known| known == name).unwrap_or(order.len()));
    for (name, _) in &attributes {
        doc.remove_attr(element, name);
    }
    for (name, value) in &attributes {
        doc.set_attr(element, name, value);
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RemoveRequest {
    /// An operation's id, or a resource's with `operation`.
    pub id: String,
    pub operation: Option<OperationOptions>,
}

pub fn remove(work: &mut Work<'_>, request: RemoveRequest) -> Result<(), Stop> {
    let Some(wanted) = &request.operation else {
        let found = ids::find(&work.cib, &request.id).filter(|found| work.cib.name(*found) == "op");
        return match found {
            Some(op) => {
                work.cib.remove(op);
                Ok(())
            }
            None => work.stop(messages::id_not_found_to_remove_operation(&request.id)),
        };
    };
    let primitive = find_primitive(work, &request.id)?;
    let doc = &work.cib;
    // A name alone matches all operations of that name. With options, an operation must have exactly those.
    let has_options = wanted.len() > 1;
    let is_match = |op: &Element| {
        let attributes: Vec<(&str, &str)> = doc.attrs(*op).filter(|(name, _)| *name != "id").collect();
        // A role has an old and a new name, and the CIB may hold either.
        let same_role = |role: &str| {
            values::role(role).is_some_and(|role| doc.attr(*op, "role").and_then(values::role) == Some(role))
        };
        wanted
            .iter()
            .all(|(name, value)| attributes.contains(&(name, value)) || (name == "role" && same_role(value)))
            && (!has_options || attributes.len() == wanted.len())
    };
    let found: Vec<Element> = ops(doc, primitive).into_iter().filter(is_match).collect();
    if found.is_empty() {
        let name = wanted.get("name").map_or("", String::as_str);
        let options = wanted.iter().filter(|(name, _)| *name != "name");
        let options: Vec<(&str, &str)> =
            options.map(|(name, value)| (name.as_str(), value.as_str())).collect();
        return work.stop(messages::operation_not_found(&request.id, name, &options));
    }
    for op in found {
        work.cib.remove(op);
    }
    Ok(())
}
