//! Brings a configuration into the form that parsing its commands would produce, so that equal configurations compare
//! as equal.

use super::object::{members, objects};
use crate::language::is_child;
use rhapsody_cib::Cib;
use rhapsody_xml::Element;

/// An attribute value that means the same as leaving the attribute out.
struct DefaultValue {
    tag: &'static str,
    attribute: &'static str,
    value: &'static str,
}

const DEFAULT_VALUES: [DefaultValue; 5] = [
    DefaultValue { tag: "node", attribute: "type", value: "member" },
    DefaultValue { tag: "node", attribute: "type", value: "normal" },
    DefaultValue { tag: "rule", attribute: "boolean-op", value: "and" },
    DefaultValue { tag: "resource_set", attribute: "sequential", value: "true" },
    DefaultValue { tag: "resource_set", attribute: "require-all", value: "true" },
];

/// Removes attributes that have their default value, and moves each container's members after its attribute lists.
pub fn normalize(cib: &mut Cib) {
    let Some(configuration) = cib.configuration() else { return };
    for e in cib.descendants(configuration).collect::<Vec<_>>() {
        remove_default_values(cib, e);
    }
    for container in objects(cib).into_iter().filter(|object| object.kind.is_container()) {
        move_members_last(cib, container.element);
    }
}

fn remove_default_values(cib: &mut Cib, e: Element) {
    for DefaultValue { tag, attribute, value } in DEFAULT_VALUES {
        if cib.name(e) == tag && cib.attr(e, attribute) == Some(value) {
            cib.remove_attr(e, attribute);
        }
    }
}

fn move_members_last(cib: &mut Cib, container: Element) {
    let is_member = |child: &Element| is_child(cib.name(*child));
    let are_last =
        cib.children(container).skip_while(|child| !is_member(child)).all(|child| is_member(&child));
    if !are_last {
        for member in members(cib, container) {
            cib.move_before(member, container, None);
        }
    }
}
