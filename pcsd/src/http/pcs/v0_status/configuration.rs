//! The configuration in `/remote/status`, apart from the resources.

use super::merge;
use rhapsody_cib::{Cib, Element};
use rhapsody_ops::dto;
use serde_json::{Value, json};
use std::collections::BTreeMap;

pub fn describe(cib: &Cib) -> Value {
    let text = |element, name| cib.attr(element, name).unwrap_or_default();
    let setting = |pair| (text(pair, "name"), cib.property(text(pair, "name")));
    let level = |level| {
        let target =
            ["target", "target-pattern", "target-attribute"].iter().find_map(|name| cib.attr(level, name));
        (
            target.unwrap_or_default(),
            json!({"level": text(level, "index"), "devices": text(level, "devices")}),
        )
    };
    let of_nodes = |kind| {
        let of_node = |node| pairs(cib, node, kind).into_iter().map(move |pair| (text(node, "uname"), pair));
        grouped(all(cib, cib.nodes(), "node").flat_map(of_node))
    };
    let constraints = cib.constraints().into_iter().flat_map(|section| cib.children(section));
    let constraints = constraints.filter(|element| cib.name(*element).starts_with("rsc_"));
    json!({
        "groups": all(cib, cib.resources(), "group").map(|group| text(group, "id")).collect::<Value>(),
        "constraints": grouped(constraints.map(|element| (cib.name(element), constraint(cib, element)))),
        "cluster_settings": all(cib, cib.crm_config(), "nvpair").map(setting).collect::<Value>(),
        "acls": acls(cib),
        "fence_levels": grouped(all(cib, cib.fencing_topology(), "fencing-level").map(level)),
        "node_attr": of_nodes("instance_attributes"),
        "nodes_utilization": of_nodes("utilization"),
        "alerts": all(cib, cib.alerts(), "alert").map(|element| alert(cib, element)).collect::<Value>(),
    })
}

/// The elements of that name at any depth.
pub fn all<'a>(cib: &'a Cib, within: Option<Element>, name: &'a str) -> impl Iterator<Item = Element> + 'a {
    within.into_iter().flat_map(|top| cib.descendants(top)).filter(move |element| cib.name(*element) == name)
}

pub fn pairs(cib: &Cib, owner: Element, kind: &str) -> Vec<Value> {
    let pairs = cib.children_named(owner, kind).flat_map(|set| cib.children_named(set, "nvpair"));
    pairs.map(|pair| cib.attrs(pair).collect()).collect()
}

pub fn grouped<'a, T>(entries: impl Iterator<Item = (&'a str, T)>) -> BTreeMap<&'a str, Vec<T>> {
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    entries.for_each(|(key, value)| groups.entry(key).or_default().push(value));
    groups
}

fn ids(cib: &Cib, parent: Element, name: &str) -> Value {
    cib.children_named(parent, name).filter_map(|child| cib.attr(child, "id")).collect()
}

fn constraint(cib: &Cib, element: Element) -> Value {
    let mut fields: Value = cib.attrs(element).collect();
    if let Some(rule) = cib.child(element, "rule") {
        merge(&mut fields, cib.attrs(rule).collect());
        fields["rule_string"] = json!(dto::rule::read(cib, rule, &dto::nvset::unknown).as_string);
    }
    if cib.child(element, "resource_set").is_some() {
        let set = |set| {
            let mut fields: Value = cib.attrs(set).collect();
            fields["resources"] = ids(cib, set, "resource_ref");
            fields
        };
        fields["sets"] = cib.children_named(element, "resource_set").map(set).collect();
    }
    fields
}

fn acls(cib: &Cib) -> Value {
    let text = |element, name| cib.attr(element, name).unwrap_or_default();
    let permission = |element| {
        let (kind, scope) =
            cib.attr(element, "xpath").map_or(("id", text(element, "reference")), |path| ("xpath", path));
        format!("{} {kind} {scope} ({})", text(element, "kind"), text(element, "id"))
    };
    let role = |role| {
        let permissions: Value = cib.children_named(role, "acl_permission").map(permission).collect();
        (text(role, "id"), json!({"description": text(role, "description"), "permissions": permissions}))
    };
    let roles_of = |name| -> Value {
        all(cib, cib.acls(), name).map(|account| (text(account, "id"), ids(cib, account, "role"))).collect()
    };
    json!({
        "role": all(cib, cib.acls(), "acl_role").map(role).collect::<Value>(),
        "group": roles_of("acl_group"), "user": roles_of("acl_target"), "target": roles_of("acl_target"),
    })
}

/// Describes an alert or a recipient.
fn alert(cib: &Cib, element: Element) -> Value {
    let mut fields = json!({
        "description": "",
        "instance_attributes": pairs(cib, element, "instance_attributes"),
        "meta_attributes": pairs(cib, element, "meta_attributes"),
    });
    merge(&mut fields, cib.attrs(element).collect());
    if cib.name(element) == "alert" {
        fields["recipient_list"] =
            cib.children_named(element, "recipient").map(|child| alert(cib, child)).collect();
    }
    fields
}
