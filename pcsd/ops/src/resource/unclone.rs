//! `resource unclone`, `resource ungroup` and `group remove`: take resources out of their clone or group.

use super::{inherited, references, tree};
use crate::sections;
use crate::work::{Stop, Work};
use indexmap::IndexSet;
use rhapsody_reports::messages;
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::HashSet;

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    /// A clone, or a resource within one.
    pub resource_id: String,
}

/// Removes the clone that is or contains the resource, and keeps the cloned resources. If the resource is a member of a
/// cloned group, it leaves the group, and any other members stay cloned.
pub fn unclone(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let id = &request.resource_id;
    let Some(resource) = tree::find(&work.cib, id) else {
        return work.stop(messages::id_not_found_to_unclone(id));
    };
    let clone = tree::with_ancestors(&work.cib, resource).find(|element| tree::is_clone(&work.cib, *element));
    let Some(clone) = clone else {
        return work.stop(messages::not_a_clone(id));
    };
    let destination = work.cib.parent(clone).ok_or(Stop)?;
    let group = tree::group_of(&work.cib, resource);
    for member in if group.is_some() { vec![resource] } else { tree::members(&work.cib, clone) } {
        inherited::pass_down(work, member, destination);
        work.cib.move_to(member, destination, tree::LAST);
    }
    if group.is_none_or(|group| tree::members(&work.cib, group).is_empty()) {
        references::remove(&mut work.cib, clone);
    }
    Ok(())
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UngroupRequest {
    pub group_id: String,
    /// The members to remove from the group; all if empty.
    pub resource_ids: Vec<String>,
}

/// Moves members out of a group. The group is removed with its last member, which takes its place in a clone.
pub fn ungroup(work: &mut Work<'_>, request: UngroupRequest) -> Result<(), Stop> {
    let id = &request.group_id;
    let Some(group) = tree::find(&work.cib, id).filter(|resource| work.cib.name(*resource) == "group") else {
        return work.stop(messages::id_not_found_to_ungroup(id));
    };
    let members = tree::members(&work.cib, group);
    let leaving = leaving_members(work, &request, &members)?;
    let empties_group = leaving.len() == members.len();
    let clone = tree::parent(&work.cib, group).filter(|parent| tree::is_clone(&work.cib, *parent));
    // A clone holds only one resource.
    if empties_group && leaving.len() > 1 && clone.is_some() {
        return work.stop(messages::cannot_remove_all_from_cloned_group(id));
    }
    let destination = match clone {
        Some(clone) if empties_group => clone,
        _ => sections::make(&mut work.cib, "resources"),
    };
    for member in leaving {
        inherited::pass_down(work, member, destination);
        work.cib.move_to(member, destination, tree::LAST);
    }
    if empties_group {
        remove_group(work, group);
    }
    Ok(())
}

/// The `members` that the request names, each once, or all of them if it names none.
fn leaving_members(
    work: &mut Work<'_>,
    request: &UngroupRequest,
    members: &[Element],
) -> Result<Vec<Element>, Stop> {
    if request.resource_ids.is_empty() {
        return Ok(members.to_vec());
    }
    let members: HashSet<&Element> = members.iter().collect();
    let mut leaving = IndexSet::new();
    for id in &request.resource_ids {
        let Some(member) = tree::find(&work.cib, id).filter(|it| members.contains(it)) else {
            return work.stop(messages::resource_not_in_group(id, &request.group_id));
        };
        leaving.insert(member);
    }
    Ok(Vec::from_iter(leaving))
}

/// Removes a group and the references to it, and reports the constraints that go with it.
fn remove_group(work: &mut Work<'_>, group: Element) {
    let doc = &work.cib;
    for constraint in dependent_constraints(doc, &tree::id(doc, group)) {
        work.reports.info(messages::cib_remove_dependant_constraint(&tree::id(doc, constraint)));
    }
    references::remove(&mut work.cib, group);
}

/// The constraints that are removed with a group: those on a tag whose only member it is, and those on the group.
fn dependent_constraints(doc: &Document, group_id: &str) -> Vec<Element> {
    let mut constraints = Vec::new();
    for member in references::members_naming(doc, group_id) {
        if let Some(tag) = doc.parent(member)
            && doc.name(tag) == "tag"
            && doc.children(tag).count() == 1
        {
            constraints.extend(references::constraints_naming(doc, &tree::id(doc, tag)));
        }
    }
    constraints.extend(references::constraints_naming(doc, group_id));
    constraints
}
