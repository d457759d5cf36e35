//! The upgrade from schemas 3.x to 4.0. Its steps follow Pacemaker's documentation.

use super::select;
use crate::{Cib, ids, nvpair};
use rhapsody_xml::{Document, Element};

/// The position that appends a child.
const LAST: usize = usize::MAX;
/// Meta attributes that schema 4.0 no longer has.
const OBSOLETE_META: [&str; 6] =
    ["restart-type", "restart_type", "can_fail", "can-fail", "role_after_failure", "role-after-failure"];

/// Whether [`upgrade`] would change anything.
pub(super) fn is_needed(cib: &Document) -> bool {
    let Some(configuration) = cib.child(cib.root(), "configuration") else { return false };
    cib.descendants(configuration).any(|e| match cib.name(e) {
        "master" | "lifetime" => true,
        "rsc_location" => cib.children_named(e, "rule").nth(1).is_some(),
        "node" => cib.attr(e, "type") == Some("ping"),
        "nvpair" => is_obsolete(cib, e),
        _ => false,
    })
}

pub(super) fn upgrade(cib: &mut Cib) {
    convert_masters(cib);
    for location in select(cib, "/cib/configuration/constraints/rsc_location") {
        split_location(cib, location);
    }
    for constraint in constraints_losing_lifetime(cib) {
        while let Some(lifetime) = cib.child(constraint, "lifetime") {
            cib.remove(lifetime);
        }
    }
    convert_ping_nodes(cib);
    remove_obsolete_meta_attributes(cib);
}

/// Turns each `<master>` into a clone with `promotable=true`. The new block comes first and has the score INFINITY,
/// so that it overrides the other blocks.
fn convert_masters(cib: &mut Cib) {
    for master in select(cib, "/cib/configuration/resources//master") {
        cib.rename(master, "clone");
        let id = cib.attr(master, "id").unwrap_or("master");
        let base = format!("pcmk__3_10_upgrade-promotable-legacy-{id}-meta_attributes");
        let block = nvpair::new_block(cib, master, "meta_attributes", &base);
        cib.set_attr(block, "score", "INFINITY");
        cib.move_to(block, master, 0);
        nvpair::set(cib, block, "promotable", "true");
    }
}

/// Splits a location with several rules into one constraint for each rule, and merges its lifetime into each rule.
fn split_location(cib: &mut Cib, location: Element) {
    let Some(constraints) = cib.parent(location) else { return };
    let rules: Vec<Element> = cib.children_named(location, "rule").collect();
    let lifetimes: Vec<Element> = cib.children_named(location, "lifetime").collect();
    for (index, rule) in rules.into_iter().enumerate().skip(1) {
        // Insert behind the earlier copies, so that the constraints keep the order of the rules.
        let position = cib.position(location) + index;
        let copy = cib.insert(constraints, position, "rsc_location");
        copy_attributes(cib, location, copy);
        let base = format!("{}-{}", cib.attr(location, "id").unwrap_or("location"), index + 1);
        let id = ids::free(cib, &base);
        cib.set_attr(copy, "id", &id);
        cib.move_to(rule, copy, 0);
        for lifetime in &lifetimes {
            cib.duplicate(*lifetime, copy, LAST);
            merge_lifetime(cib, copy);
        }
    }
    // The original keeps the first rule. Each call consumes one of its lifetimes, so this must follow the copying.
    for _ in &lifetimes {
        merge_lifetime(cib, location);
    }
}

/// Replaces the location's first `<lifetime>` with a new `and` rule, which also takes over the score and the role.
///
/// Its first condition is the location's previous rule or, if the location named a node, an expression for that node.
/// The lifetime's rules follow. As in Pacemaker, it is enough that one of them passes.
fn merge_lifetime(cib: &mut Cib, location: Element) {
    let Some(lifetime) = cib.child(location, "lifetime") else { return };
    let location_rule = cib.child(location, "rule");
    let id = ids::free(cib, &format!("{}-lifetime", cib.attr(location, "id").unwrap_or("location")));
    let combined = cib.insert(location, 0, "rule");
    set_attributes(cib, combined, &[("id", id.as_str()), ("boolean-op", "and")]);
    if let Some(rule) = location_rule {
        move_attributes(cib, rule, combined, &["score", "score-attribute", "role"]);
        cib.move_to(rule, combined, 0);
    } else {
        move_attributes(cib, location, combined, &["score", "role"]);
        if let Some(node) = cib.attr(location, "node").map(str::to_owned) {
            cib.remove_attr(location, "node");
            let expression = cib.append(combined, "expression");
            let id = format!("{id}-expr");
            let attributes =
                [("id", id.as_str()), ("attribute", "#uname"), ("operation", "eq"), ("value", node.as_str())];
            set_attributes(cib, expression, &attributes);
        }
    }
    let lifetime_rules: Vec<Element> = cib.children_named(lifetime, "rule").collect();
    let parent = if lifetime_rules.len() > 1 {
        let id = ids::free(cib, &format!("{id}-any"));
        let any = cib.append(combined, "rule");
        set_attributes(cib, any, &[("id", id.as_str()), ("boolean-op", "or")]);
        any
    } else {
        combined
    };
    for rule in lifetime_rules {
        cib.move_to(rule, parent, LAST);
    }
    cib.remove(lifetime);
}

/// The constraints whose lifetime cannot be converted, because only locations can have rules.
pub(super) fn constraints_losing_lifetime(cib: &Cib) -> Vec<Element> {
    let constraints = select(cib, "/cib/configuration/constraints/*");
    let loses_lifetime = |e: &Element| {
        matches!(cib.name(*e), "rsc_colocation" | "rsc_order" | "rsc_ticket")
            && cib.child(*e, "lifetime").is_some()
    };
    constraints.into_iter().filter(loses_lifetime).collect()
}

/// Turns `ping` nodes into members that run no resources and are not probed.
fn convert_ping_nodes(cib: &mut Cib) {
    for node in select(cib, "/cib/configuration/nodes/node[@type='ping']") {
        cib.set_attr(node, "type", "member");
        let Some(uname) = cib.attr(node, "uname").map(str::to_owned) else { continue };
        let id = ids::free(cib, &ids::sanitized(&format!("ban-all-from-{uname}"), ""));
        let constraints = cib.constraints_mut();
        let ban = cib.append(constraints, "rsc_location");
        let attributes = [
            ("id", id.as_str()),
            ("rsc-pattern", ".*"),
            ("node", uname.as_str()),
            ("score", "-INFINITY"),
            ("resource-discovery", "never"),
        ];
        set_attributes(cib, ban, &attributes);
    }
}

fn remove_obsolete_meta_attributes(cib: &mut Cib) {
    let Some(configuration) = cib.configuration() else { return };
    let obsolete: Vec<Element> =
        cib.descendants(configuration).filter(|e| cib.name(*e) == "nvpair" && is_obsolete(cib, *e)).collect();
    for pair in obsolete {
        cib.remove(pair);
    }
}

fn is_obsolete(doc: &Document, pair: Element) -> bool {
    doc.attr(pair, "name").is_some_and(|name| OBSOLETE_META.contains(&name))
        && doc.parent(pair).is_some_and(|block| doc.name(block) == "meta_attributes")
}

fn set_attributes(doc: &mut Document, e: Element, attributes: &[(&str, &str)]) {
    for (name, value) in attributes {
        doc.set_attr(e, name, value);
    }
}

fn copy_attributes(doc: &mut Document, from: Element, to: Element) {
    let attributes: Vec<(String, String)> =
        doc.attrs(from).map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    for (name, value) in attributes {
        doc.set_attr(to, &name, &value);
    }
}

fn move_attributes(doc: &mut Document, from: Element, to: Element, names: &[&str]) {
    for name in names {
        if let Some(value) = doc.attr(from, name).map(str::to_owned) {
            doc.set_attr(to, name, &value);
            doc.remove_attr(from, name);
        }
    }
}
