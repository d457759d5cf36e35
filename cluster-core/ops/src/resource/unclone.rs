//! `resource unclone`, `resource ungroup` and `group remove`: take resources out of their clone or group.

use super::{references, tree};
use crate::sections;
use crate::work::{Stop, Work};
use rhapsody_api::messages;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub resource_id: String,
}

/// Removes the clone that is or contains the resource, and keeps the cloned resources.
pub fn unclone(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let id = &request.resource_id;
    let Some(resource) = tree::find(&work.cib, id) else {
        return work.stop(messages::id_not_found_to_unclone(id));
    };
    let mut clone = Some(resource);
    while let Some(element) = clone.filter(|element| !tree::is_clone(&work.cib, *element)) {
        clone = tree::parent(&work.cib, element);
    }
    let Some(clone) = clone else {
        return work.stop(messages::not_a_clone(id));
    };
    let parent = work.cib.parent(clone);
    // A member of a cloned group leaves the group, and the other members stay cloned.
    let cloned_resources = tree::members(&work.cib, clone);
    let is_group_member = work.cib.name(resource) == "primitive"
        && tree::parent(&work.cib, resource).is_some_and(|group| work.cib.name(group) == "group");
    let Some(parent) = parent else { return Err(Stop) };
    if is_group_member && let Some(group) = tree::parent(&work.cib, resource) {
        let is_last_member = tree::members(&work.cib, group).len() <= 1;
        work.cib.move_to(resource, parent, usize::MAX);
        if is_last_member {
            references::remove(&mut work.cib, clone);
        }
        return Ok(());
    }
    for member in cloned_resources {
        work.cib.move_to(member, parent, usize::MAX);
    }
    references::remove(&mut work.cib, clone);
    Ok(())
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UngroupRequest {
    pub group_id: String,
    /// The members to remove from the group; all if empty.
    pub resource_ids: Vec<String>,
}

/// Moves members out of a group. The group is removed with its last member.
pub fn ungroup(work: &mut Work<'_>, request: UngroupRequest) -> Result<(), Stop> {
    let id = &request.group_id;
    let Some(group) = tree::find(&work.cib, id).filter(|found| work.cib.name(*found) == "group") else {
        return work.stop(messages::id_not_found_to_ungroup(id));
    };
    let members = tree::members(&work.cib, group);
    let mut leaving: Vec<Element> = Vec::new();
    for name in &request.resource_ids {
        match members.iter().find(|member| work.cib.attr(**member, "id") == Some(name)) {
            // A member that is named twice must not make up for one that stays.
            Some(member) if leaving.contains(member) => {}
            Some(member) => leaving.push(*member),
            None => return work.stop(messages::resource_not_in_group(name, id)),
        }
    }
    if request.resource_ids.is_empty() {
        leaving = members.clone();
    }
    let empties_group = leaving.len() == members.len();
    let clone = tree::parent(&work.cib, group).filter(|parent| tree::is_clone(&work.cib, *parent));
    if empties_group && leaving.len() > 1 && clone.is_some() {
        return work.stop(messages::cannot_remove_all_from_cloned_group(id));
    }
    let destination = match clone {
        Some(clone) if empties_group => clone,
        _ => sections::make(&mut work.cib, "resources"),
    };
    for member in leaving {
        work.cib.move_to(member, destination, usize::MAX);
    }
    if empties_group {
        for constraint in dependent_constraints(work, id) {
            let id = tree::id(&work.cib, constraint);
            work.reports.info(messages::cib_remove_dependant_constraint(&id));
        }
        references::remove(&mut work.cib, group);
    }
    Ok(())
}

/// The constraints that are removed with the group, including those on a tag whose only member it is.
fn dependent_constraints(work: &Work<'_>, id: &str) -> Vec<Element> {
    let doc = &work.cib;
    let mut found = Vec::new();
    for member in references::members_naming(doc, id) {
        if let Some(tag) =
            doc.parent(member).filter(|tag| doc.name(*tag) == "tag" && doc.children(*tag).count() == 1)
        {
            found.extend(references::constraints_naming(doc, &tree::id(doc, tag)));
        }
    }
    found.extend(references::constraints_naming(doc, id));
    found
}
