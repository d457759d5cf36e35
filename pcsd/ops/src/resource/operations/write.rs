//! Writes operations as `op` elements.

use super::{OperationOptions, name_of, option};
use crate::nvset::{self, CHECK_LEVEL};
use crate::{ids, values};
use rhapsody_xml::{Document, Element};

/// The attributes of an `op`, in the order in which other tools write them.
const ATTRIBUTES: &[&str] = &[
    "name",
    "interval",
    "description",
    "start-delay",
    "interval-origin",
    "timeout",
    "enabled",
    "record-pending",
    "role",
    "on-fail",
];

/// Writes one operation below `operations`, and returns its element. `resource` is the id of the primitive, from which
/// a missing id is made.
pub fn append(
    doc: &mut Document,
    operations: Element,
    resource: &str,
    operation: &OperationOptions,
) -> Element {
    let name = name_of(operation);
    let interval = option(operation, "interval").unwrap_or("0s");
    let id = match option(operation, "id") {
        Some(id) => id.to_owned(),
        None => ids::free(doc, &format!("{resource}-{name}-interval-{}", ids::sanitized_part(interval))),
    };
    let op = doc.append(operations, "op");
    set_attributes(doc, op, operation);
    doc.set_attr(op, "id", &id);
    set_check_level(doc, op, operation);
    op
}

/// Gives an existing `op` these options. It keeps its id, and whatever else is nested in it.
pub fn rewrite(doc: &mut Document, op: Element, operation: &OperationOptions) {
    set_attributes(doc, op, operation);
    set_check_level(doc, op, operation);
}

/// Sets the attributes that the operation has, and removes the others. The id is left alone.
fn set_attributes(doc: &mut Document, op: Element, operation: &OperationOptions) {
    for &attribute in ATTRIBUTES {
        match option(operation, attribute) {
            Some(role) if attribute == "role" => {
                let role = values::role_for_schema(role, doc.attr(doc.root(), "validate-with"));
                doc.set_attr(op, attribute, &role);
            }
            Some(value) => doc.set_attr(op, attribute, value),
            None => {
                doc.remove_attr(op, attribute);
            }
        }
    }
}

/// Stores `OCF_CHECK_LEVEL` as a nested instance attribute, or removes that if the operation has no level.
fn set_check_level(doc: &mut Document, op: Element, operation: &OperationOptions) {
    match option(operation, CHECK_LEVEL).filter(|level| !level.is_empty()) {
        Some(level) => {
            nvset::update(doc, op, "instance_attributes", &[(CHECK_LEVEL.to_owned(), level.to_owned())]);
        }
        None => nvset::unset(doc, op, "instance_attributes", CHECK_LEVEL),
    }
}
