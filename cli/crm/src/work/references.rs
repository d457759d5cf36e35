//! Updates the references to a resource in constraints, tags, permissions and fencing levels.

use crate::say;
use rhapsody_cib::Cib;
use rhapsody_xml::Element;

/// Attributes of constraints that name a resource, and its role or action.
const RESOURCE_ATTRIBUTES: [(&str, &str); 4] =
    [("rsc", "rsc-role"), ("with-rsc", "with-rsc-role"), ("first", "first-action"), ("then", "then-action")];

/// The constraints that name a resource, in the order of the document.
fn constraints_of(cib: &Cib, id: &str) -> Vec<Element> {
    let Some(section) = cib.constraints() else { return Vec::new() };
    // Most resources are in no constraint, which a lookup by attribute shows without visiting each constraint.
    let names = RESOURCE_ATTRIBUTES.into_iter().map(|(name, _)| name).chain(["id"]);
    if !names.into_iter().any(|name| cib.with_attr(section, name, id, |_| true).next().is_some()) {
        return Vec::new();
    }
    cib.children(section).filter(|constraint| named_by(cib, *constraint).contains(&id)).collect()
}

/// A constraint's name in messages, such as `location:loc1`.
fn label(cib: &Cib, constraint: Element) -> String {
    let kind = cib.name(constraint).trim_start_matches("rsc_");
    let kind = if kind == "ticket" { "rsc_ticket" } else { kind };
    format!("{kind}:{}", cib.attr(constraint, "id").unwrap_or_default())
}

fn set_members(cib: &Cib, constraint: Element) -> Vec<Element> {
    let sets = cib.children_named(constraint, "resource_set");
    sets.flat_map(|set| cib.children_named(set, "resource_ref").collect::<Vec<_>>()).collect()
}

/// The resources that a constraint names.
pub fn named_by(cib: &Cib, constraint: Element) -> Vec<&str> {
    let direct = RESOURCE_ATTRIBUTES.into_iter().filter_map(|(name, _)| cib.attr(constraint, name));
    direct
        .chain(set_members(cib, constraint).into_iter().filter_map(|member| cib.attr(member, "id")))
        .collect()
}

/// Makes the constraints that refer to `from` refer to `to`.
pub fn point_to(cib: &mut Cib, from: &str, to: &str) {
    for constraint in constraints_of(cib, from) {
        let mut changed = false;
        for (name, _) in RESOURCE_ATTRIBUTES {
            if cib.attr(constraint, name) == Some(from) {
                cib.set_attr(constraint, name, to);
                changed = true;
            }
        }
        let already_lists_target =
            set_members(cib, constraint).iter().any(|member| cib.attr(*member, "id") == Some(to));
        for member in set_members(cib, constraint) {
            if cib.attr(member, "id") != Some(from) {
                continue;
            }
            changed = true;
            // A constraint must not list a resource twice.
            if already_lists_target {
                cib.remove(member);
            } else {
                cib.set_attr(member, "id", to);
            }
        }
        let same = |one: &str, other: &str| {
            cib.has_attr(constraint, one) && cib.attr(constraint, one) == cib.attr(constraint, other)
        };
        if changed && (same("rsc", "with-rsc") || same("first", "then")) {
            say::info(format!("{} would tie {to} to itself: deleted", label(cib, constraint)));
            cib.remove(constraint);
        } else if changed {
            drop_empty_sets(cib, constraint);
            say::info(format!("modified {} from {from} to {to}", label(cib, constraint)));
        }
    }
}

/// Updates all references to a renamed object.
pub fn rename(cib: &mut Cib, from: &str, to: &str) {
    point_to(cib, from, to);
    let referring = |cib: &Cib, section: Option<Element>, tag: &str, attribute: &str| -> Vec<Element> {
        let all = section.map(|section| cib.descendants(section).collect::<Vec<_>>()).unwrap_or_default();
        all.into_iter().filter(|e| cib.name(*e) == tag && cib.attr(*e, attribute) == Some(from)).collect()
    };
    for (section, tag, attribute) in [
        (cib.tags(), "obj_ref", "id"),
        (cib.acls(), "acl_permission", "reference"),
        (cib.acls(), "role", "id"),
        (cib.resources(), "primitive", "template"),
    ] {
        for e in referring(cib, section, tag, attribute) {
            cib.set_attr(e, attribute, to);
        }
    }
    let Some(topology) = cib.fencing_topology() else { return };
    for level in cib.children(topology).collect::<Vec<_>>() {
        let devices = cib.attr(level, "devices").unwrap_or_default();
        let renamed: Vec<&str> = devices.split(',').map(|id| if id == from { to } else { id }).collect();
        let renamed = renamed.join(",");
        if renamed != devices {
            cib.set_attr(level, "devices", &renamed);
        }
    }
}

fn drop_empty_sets(cib: &mut Cib, constraint: Element) {
    for set in cib.children_named(constraint, "resource_set").collect::<Vec<_>>() {
        if cib.children(set).next().is_none() && !cib.has_attr(set, "id-ref") {
            cib.remove(set);
        }
    }
}

/// Removes a deleted resource from constraints, tags and permissions.
pub fn forget(cib: &mut Cib, id: &str) {
    for constraint in constraints_of(cib, id) {
        let is_named = RESOURCE_ATTRIBUTES.iter().any(|(name, _)| cib.attr(constraint, name) == Some(id));
        let mut members = set_members(cib, constraint);
        let removed: Vec<Element> =
            members.iter().copied().filter(|member| cib.attr(*member, "id") == Some(id)).collect();
        members.retain(|member| !removed.contains(member));
        if is_named || (!removed.is_empty() && members.is_empty()) {
            say::info(format!("hanging {} deleted", label(cib, constraint)));
            cib.remove(constraint);
        } else if !removed.is_empty() {
            removed.into_iter().for_each(|member| cib.remove(member));
            drop_empty_sets(cib, constraint);
            rewrite_as_pair(cib, constraint);
            say::info(format!("constraint {} updated", label(cib, constraint)));
        }
    }
    forget_in_tags(cib, id);
    let Some(acls) = cib.acls() else { return };
    for e in cib.descendants(acls).collect::<Vec<_>>() {
        if cib.name(e) == "acl_permission" && cib.attr(e, "reference") == Some(id) {
            cib.remove(e);
        }
    }
}

fn forget_in_tags(cib: &mut Cib, id: &str) {
    let Some(tags) = cib.tags() else { return };
    for tag in cib.children(tags).collect::<Vec<_>>() {
        for reference in cib.children(tag).collect::<Vec<_>>() {
            if cib.attr(reference, "id") == Some(id) {
                cib.remove(reference);
            }
        }
        if cib.children(tag).next().is_none() {
            cib.remove(tag);
        }
    }
}

/// Rewrites a constraint whose sets have only two resources left as a plain pair.
fn rewrite_as_pair(cib: &mut Cib, constraint: Element) {
    let (one, other) = match cib.name(constraint) {
        "rsc_colocation" => (RESOURCE_ATTRIBUTES[0], RESOURCE_ATTRIBUTES[1]),
        "rsc_order" => (RESOURCE_ATTRIBUTES[2], RESOURCE_ATTRIBUTES[3]),
        _ => return,
    };
    let sets: Vec<Element> = cib.children_named(constraint, "resource_set").collect();
    let qualifier = if cib.name(constraint) == "rsc_order" { "action" } else { "role" };
    let mut pair: Vec<(String, Option<String>)> = Vec::new();
    for set in &sets {
        let in_order = sets.len() == 2 || cib.attr(*set, "sequential") != Some("false");
        for member in cib.children(*set) {
            let id = cib.attr(member, "id").unwrap_or_default().to_owned();
            pair.push((id, cib.attr(*set, qualifier).map(str::to_owned)));
        }
        if !in_order {
            return;
        }
    }
    if pair.len() != 2 {
        return;
    }
    // Within one set, a later resource is colocated with the earlier one, which is the reverse of the pair's order.
    if sets.len() == 1 && cib.name(constraint) == "rsc_colocation" {
        pair.reverse();
    }
    for ((id, qualifier), (id_name, qualifier_name)) in pair.into_iter().zip([one, other]) {
        cib.set_attr(constraint, id_name, &id);
        if let Some(qualifier) = qualifier {
            cib.set_attr(constraint, qualifier_name, &qualifier);
        }
    }
    sets.into_iter().for_each(|set| cib.remove(set));
}
