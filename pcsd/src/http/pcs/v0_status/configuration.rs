//! The configuration in `/remote/status`, apart from the resources.

use super::merge;
use rhapsody_cib::constraints::{self, Constraint, Location, ResourceSet};
use rhapsody_cib::{Cib, Element, levels};
use rhapsody_ops::dto;
use serde_json::{Value, json};
use std::collections::BTreeMap;

pub fn describe(cib: &Cib) -> Value {
    let groups: Value =
        descendants_named(cib, cib.resources(), "group").map(|group| text(cib, group, "id")).collect();
    let alerts: Value =
        descendants_named(cib, cib.alerts(), "alert").map(|element| alert(cib, element)).collect();
    json!({
        "groups": groups,
        "constraints": constraints_by_type(cib),
        "cluster_settings": cluster_settings(cib),
        "acls": acls(cib),
        "fence_levels": fence_levels_by_target(cib),
        "node_attr": nvpairs_by_node(cib, "instance_attributes"),
        "nodes_utilization": nvpairs_by_node(cib, "utilization"),
        "alerts": alerts,
    })
}

/// The elements called `name` at any depth of a section, which may be missing.
pub fn descendants_named<'a>(
    cib: &'a Cib,
    section: Option<Element>,
    name: &'a str,
) -> impl Iterator<Item = Element> + 'a {
    section.into_iter().flat_map(|top| cib.descendants(top)).filter(move |element| cib.name(*element) == name)
}

/// The pairs in all of an element's sets called `set_name`, such as `meta_attributes`.
pub fn nvpairs(cib: &Cib, owner: Element, set_name: &str) -> Vec<Value> {
    let pairs = cib.children_named(owner, set_name).flat_map(|set| cib.children_named(set, "nvpair"));
    pairs.map(|pair| cib.attrs(pair).collect()).collect()
}

pub fn group_by_key<'a, T>(entries: impl Iterator<Item = (&'a str, T)>) -> BTreeMap<&'a str, Vec<T>> {
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (key, value) in entries {
        groups.entry(key).or_default().push(value);
    }
    groups
}

/// The value of an attribute; empty if it is missing.
fn text<'a>(cib: &'a Cib, element: Element, attribute: &str) -> &'a str {
    cib.attr(element, attribute).unwrap_or_default()
}

fn child_ids(cib: &Cib, parent: Element, name: &str) -> Value {
    cib.children_named(parent, name).filter_map(|child| cib.attr(child, "id")).collect()
}

fn cluster_settings(cib: &Cib) -> Value {
    let names = descendants_named(cib, cib.crm_config(), "nvpair").map(|pair| text(cib, pair, "name"));
    names.map(|name| (name, cib.property(name))).collect()
}

fn fence_levels_by_target(cib: &Cib) -> BTreeMap<&str, Vec<Value>> {
    group_by_key(levels::all(cib).map(|level| {
        let fields =
            json!({"level": level.index().text().unwrap_or_default(), "devices": level.device_list()});
        (level.target().map_or("", levels::Target::name), fields)
    }))
}

fn nvpairs_by_node<'a>(cib: &'a Cib, set_name: &str) -> BTreeMap<&'a str, Vec<Value>> {
    group_by_key(descendants_named(cib, cib.nodes(), "node").flat_map(|node| {
        let name = text(cib, node, "uname");
        nvpairs(cib, node, set_name).into_iter().map(move |pair| (name, pair))
    }))
}

/// The constraints by the name of their element, such as `rsc_order`.
fn constraints_by_type(cib: &Cib) -> BTreeMap<&str, Vec<Value>> {
    group_by_key(constraints::all(cib).map(|each| (each.kind().element_name(), constraint(cib, each))))
}

/// pcs's clients get the XML attributes under their own names.
fn constraint(cib: &Cib, constraint: Constraint<'_>) -> Value {
    let mut fields: Value = cib.attrs(constraint.element()).collect();
    if let Some(rule) = Location::new(cib, constraint.element()).and_then(|location| location.rules().next())
    {
        merge(&mut fields, cib.attrs(rule).collect());
        fields["rule_string"] = json!(dto::rule::read(cib, rule, &dto::nvset::unknown).as_string);
    }
    if constraint.has_sets() {
        fields["sets"] = constraint.sets().map(|set| resource_set(cib, set)).collect();
    }
    fields
}

fn resource_set(cib: &Cib, set: ResourceSet<'_>) -> Value {
    let mut fields: Value = cib.attrs(set.element()).collect();
    fields["resources"] = set.members().collect();
    fields
}

fn acls(cib: &Cib) -> Value {
    let roles: Value = descendants_named(cib, cib.acls(), "acl_role")
        .map(|role| (text(cib, role, "id"), acl_role(cib, role)))
        .collect();
    json!({
        "role": roles,
        "group": roles_by_account(cib, "acl_group"),
        "user": roles_by_account(cib, "acl_target"),
        "target": roles_by_account(cib, "acl_target"),
    })
}

fn acl_role(cib: &Cib, role: Element) -> Value {
    let permissions: Value =
        cib.children_named(role, "acl_permission").map(|element| acl_permission(cib, element)).collect();
    json!({"description": text(cib, role, "description"), "permissions": permissions})
}

/// A permission as one line, such as `read xpath /cib (read-all)`.
fn acl_permission(cib: &Cib, element: Element) -> String {
    let (scope_type, scope) = match cib.attr(element, "xpath") {
        Some(xpath) => ("xpath", xpath),
        None => ("id", text(cib, element, "reference")),
    };
    format!("{} {scope_type} {scope} ({})", text(cib, element, "kind"), text(cib, element, "id"))
}

/// The roles of each `acl_target` or `acl_group`.
fn roles_by_account(cib: &Cib, element_name: &str) -> Value {
    descendants_named(cib, cib.acls(), element_name)
        .map(|account| (text(cib, account, "id"), child_ids(cib, account, "role")))
        .collect()
}

/// Describes an alert or a recipient.
fn alert(cib: &Cib, element: Element) -> Value {
    let mut fields = json!({
        "description": "",
        "instance_attributes": nvpairs(cib, element, "instance_attributes"),
        "meta_attributes": nvpairs(cib, element, "meta_attributes"),
    });
    merge(&mut fields, cib.attrs(element).collect());
    if cib.name(element) == "alert" {
        fields["recipient_list"] =
            cib.children_named(element, "recipient").map(|child| alert(cib, child)).collect();
    }
    fields
}
