//! The one test of whether an object survives its spec: finds the parts of a CIB that specs, commands and cluster
//! files have no words for.
//!
//! The XML is compared with lists of the attributes and children that they can express, so anything unknown is named
//! too. An export reports what is [`missing`]. PUT, PATCH and `apply` refuse a change in which such a part is `lost`.

use crate::nvset::CHECK_LEVEL;
use crate::plan::operator;
use rhapsody_cib::Cib;
use rhapsody_xml::Element;
use std::collections::HashSet;

/// The elements that hold `nvpair`s.
const SETS: &[&str] = &["cluster_property_set", "meta_attributes", "instance_attributes", "utilization"];
/// The sections in which a file can express several sets, each with a score and a rule.
const DEFAULTS: &[&str] = &["rsc_defaults", "op_defaults"];
/// The objects that can be inside another object.
const NESTED_OBJECTS: &[&str] = &["primitive", "group", "recipient"];

/// An element or an attribute that cannot be expressed.
pub struct Part<'a> {
    pub element: Element,
    /// `None` if the part is the whole element.
    pub attribute: Option<&'a str>,
    /// Such as `template 'web' in resources`.
    pub text: String,
}

impl Part<'_> {
    /// The resource, constraint, alert or other object that has this part, or is this part.
    pub fn owner(&self, cib: &Cib) -> Element {
        owner_of(cib, self.element)
    }
}

pub(crate) fn owner_of(cib: &Cib, part: Element) -> Element {
    let is_object = |element: &Element| {
        NESTED_OBJECTS.contains(&cib.name(*element))
            || cib.parent(*element).and_then(|section| cib.parent(section)) == cib.configuration()
    };
    let mut lineage = std::iter::successors(Some(part), |element| cib.parent(*element));
    lineage.find(is_object).unwrap_or(part)
}

/// The parts of the whole configuration that cannot be expressed.
pub fn missing(cib: &Cib) -> Vec<Part<'_>> {
    cib.configuration().map(|configuration| missing_in(cib, configuration)).unwrap_or_default()
}

fn missing_in(cib: &Cib, element: Element) -> Vec<Part<'_>> {
    let mut parts = Vec::new();
    collect_missing(cib, element, &mut parts);
    parts
}

/// The parts of `old` that cannot be expressed, and that its successor `new` does not have.
pub(crate) fn lost<'a>(before: &'a Cib, old: Element, after: &Cib, new: Element) -> Vec<Part<'a>> {
    let kept: HashSet<String> = missing_in(after, new).into_iter().map(|part| part.text).collect();
    missing_in(before, old).into_iter().filter(|part| !kept.contains(&part.text)).collect()
}

/// Whether an attribute of an `element` below `parent` can be expressed, or only states the default.
pub(crate) fn covers_attribute(parent: &str, element: &str, name: &str, value: &str) -> bool {
    name == "id"
        || (name, value) == ("value-source", "literal")
        || known_attributes(parent, element).contains(&name)
}

/// Adds the attributes and descendants of `element` that cannot be expressed to `parts`.
fn collect_missing<'a>(cib: &'a Cib, element: Element, parts: &mut Vec<Part<'a>>) {
    let name = cib.name(element);
    let parent = cib.parent(element).map_or("", |parent| cib.name(parent));
    for (attribute, value) in cib.attrs(element) {
        if !covers_attribute(parent, name, attribute, value) {
            let text = format!("the attribute '{attribute}' of {}", describe(cib, element));
            parts.push(Part { element, attribute: Some(attribute), text });
        }
    }
    let children = known_children(parent, name);
    let mut seen_keys = Vec::new();
    for child in cib.children(element).filter(|child| !is_omitted(cib, *child)) {
        let key = unique_key(cib, name, child);
        let is_repeated = key.is_some_and(|key| seen_keys.contains(&key));
        seen_keys.extend(key);
        let prefix =
            if !children.contains(&cib.name(child)) || is_unsupported_operation_pair(cib, parent, child) {
                ""
            } else if is_repeated {
                "the further "
            } else if is_unwritable_empty_pair(cib, parent, child) {
                "the empty "
            } else {
                collect_missing(cib, child, parts);
                continue;
            };
        let text = format!("{prefix}{} in {}", describe(cib, child), describe(cib, element));
        parts.push(Part { element: child, attribute: None, text });
    }
}

/// Whether `element` is an instance attribute of an operation other than `OCF_CHECK_LEVEL`, the only one that commands
/// set. `set_owner` is the name of the element that has the attribute set.
fn is_unsupported_operation_pair(cib: &Cib, set_owner: &str, element: Element) -> bool {
    set_owner == "op" && nvpair_name(cib, element).is_some_and(|name| name != CHECK_LEVEL)
}

/// Whether `element` is a pair with an empty value that no command can write. Only `resource create` writes empty
/// values, so the `set_owner` must be a primitive. To other commands, an empty value means removal.
fn is_unwritable_empty_pair(cib: &Cib, set_owner: &str, element: Element) -> bool {
    nvpair_name(cib, element).is_some()
        && set_owner != "primitive"
        && cib.attr(element, "value").is_none_or(str::is_empty)
}

/// Whether an export may leave the element out: an empty set, a temporary constraint such as a ban, or a property set
/// in which an agent stores its state.
fn is_omitted(cib: &Cib, element: Element) -> bool {
    let name = cib.name(element);
    let id = cib.attr(element, "id").unwrap_or_default();
    let is_empty_set =
        SETS.contains(&name) && cib.children(element).next().is_none() && !cib.has_attr(element, "id-ref");
    is_empty_set
        || (name == "rsc_location" && operator::is_temporary_constraint(id))
        || (name == "cluster_property_set" && operator::is_agents_property_set(id))
}

/// The name that a file can express only once within `parent`: that of a pair, the kind of a set, or the rule of a
/// location. `None` if the element may be repeated.
fn unique_key<'a>(cib: &'a Cib, parent: &str, element: Element) -> Option<&'a str> {
    let name = cib.name(element);
    let is_single_set = SETS.contains(&name) && !DEFAULTS.contains(&parent);
    if is_single_set || (parent, name) == ("rsc_location", "rule") {
        Some(name)
    } else {
        nvpair_name(cib, element)
    }
}

fn nvpair_name(cib: &Cib, element: Element) -> Option<&str> {
    cib.attr(element, "name").filter(|_| cib.name(element) == "nvpair")
}

/// Names an element, such as `rule 'away'`. A reference has the name of its target.
pub(crate) fn describe(cib: &Cib, element: Element) -> String {
    match cib.attr(element, "uname").or(cib.attr(element, "id")).or(cib.attr(element, "id-ref")) {
        Some(id) => format!("{} '{id}'", cib.name(element)),
        None => cib.name(element).to_owned(),
    }
}

/// The attributes besides `id` that a file can express, by the names of the element and its parent.
fn known_attributes(parent: &str, element: &str) -> &'static [&'static str] {
    match element {
        _ if DEFAULTS.contains(&parent) => &["score"],
        "nvpair" => &["name", "value"],
        "node" => &["uname", "type"],
        "primitive" => &["class", "provider", "type", "description"],
        "op" => &[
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
        ],
        "group" | "clone" | "master" | "bundle" => &["description"],
        "docker" | "podman" => &[
            "image",
            "replicas",
            "replicas-per-host",
            "promoted-max",
            "masters",
            "run-command",
            "network",
            "options",
        ],
        "network" => &["ip-range-start", "control-port", "host-interface", "host-netmask", "add-host"],
        "port-mapping" => &["port", "internal-port", "range"],
        "storage-mapping" => &["source-dir", "source-dir-root", "target-dir", "options"],
        "rsc_location" => &["rsc", "rsc-pattern", "role", "node", "score", "resource-discovery"],
        "rsc_colocation" => {
            &["rsc", "with-rsc", "rsc-role", "with-rsc-role", "score", "influence", "node-attribute"]
        }
        "rsc_order" => {
            &["first", "then", "first-action", "then-action", "kind", "score", "symmetrical", "require-all"]
        }
        "rsc_ticket" => &["rsc", "rsc-role", "ticket", "loss-policy"],
        "resource_set" => &["sequential", "require-all", "action", "role"],
        "rule" => &["boolean-op", "score", "score-attribute", "role"],
        "expression" => &["attribute", "operation", "value", "type"],
        "date_expression" => &["operation", "start", "end"],
        "date_spec" | "duration" => &[
            "seconds",
            "minutes",
            "hours",
            "days",
            "monthdays",
            "weekdays",
            "yeardays",
            "months",
            "weeks",
            "years",
            "weekyears",
            "moon",
        ],
        "rsc_expression" => &["class", "provider", "type"],
        "op_expression" => &["name", "interval"],
        "fencing-level" => {
            &["index", "devices", "target", "target-pattern", "target-attribute", "target-value"]
        }
        "alert" => &["path", "description"],
        "recipient" => &["value", "description"],
        "acl_role" => &["description"],
        "acl_permission" => &["kind", "xpath", "reference"],
        _ => &[],
    }
}

/// The children that a file can express, by the names of the element and its parent.
fn known_children(parent: &str, element: &str) -> &'static [&'static str] {
    match element {
        _ if DEFAULTS.contains(&parent) => &["nvpair", "rule"],
        "configuration" => &[
            "crm_config",
            "nodes",
            "resources",
            "constraints",
            "rsc_defaults",
            "op_defaults",
            "fencing-topology",
            "tags",
            "alerts",
            "acls",
        ],
        "crm_config" => &["cluster_property_set"],
        "cluster_property_set" | "meta_attributes" | "instance_attributes" | "utilization" => &["nvpair"],
        "nodes" => &["node"],
        "node" => &["instance_attributes", "utilization"],
        "resources" => &["primitive", "group", "clone", "master", "bundle"],
        "primitive" => &["instance_attributes", "meta_attributes", "utilization", "operations"],
        "operations" => &["op"],
        "op" => &["instance_attributes"],
        "group" => &["primitive", "meta_attributes"],
        "clone" | "master" => &["primitive", "group", "meta_attributes"],
        "bundle" => &["docker", "podman", "network", "storage", "primitive", "meta_attributes"],
        "network" => &["port-mapping"],
        "storage" => &["storage-mapping"],
        "constraints" => &["rsc_location", "rsc_colocation", "rsc_order", "rsc_ticket"],
        "rsc_location" => &["rule"],
        "rsc_colocation" | "rsc_order" | "rsc_ticket" => &["resource_set"],
        "resource_set" => &["resource_ref"],
        "rule" => &["rule", "expression", "date_expression", "rsc_expression", "op_expression"],
        "date_expression" => &["date_spec", "duration"],
        "rsc_defaults" | "op_defaults" => &["meta_attributes"],
        "fencing-topology" => &["fencing-level"],
        "tags" => &["tag"],
        "tag" => &["obj_ref"],
        "alerts" => &["alert"],
        "alert" => &["instance_attributes", "meta_attributes", "recipient"],
        "recipient" => &["instance_attributes", "meta_attributes"],
        "acls" => &["acl_role", "acl_target", "acl_group"],
        "acl_role" => &["acl_permission"],
        "acl_target" | "acl_group" => &["role"],
        _ => &[],
    }
}
