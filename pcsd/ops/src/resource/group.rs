//! `resource create ... group` and `resource group add`: place resources in a group.

use super::{create, inherited, references, tree};
use crate::work::{Stop, Work};
use crate::{ids, sections, values};
use indexmap::IndexSet;
use rhapsody_reports::messages;
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::HashSet;
use std::slice;

/// Existing primitives, and the group to move them into.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AddRequest {
    pub group_id: String,
    pub resource_id_list: Vec<String>,
    /// The member next to which the resources are placed. Without it, they become the last members.
    pub adjacent_resource_id: Option<String>,
    /// Places the resources after the adjacent member, not before it. The default is true.
    pub put_after_adjacent: Option<bool>,
}

/// `resource group add`: moves primitives into a group, and creates the group if it does not exist.
pub fn add(work: &mut Work<'_>, request: AddRequest) -> Result<(), Stop> {
    let resource_ids = &request.resource_id_list;
    let target = Target::look_up(work, &request.group_id, resource_ids);
    let resources = find_new_members(work, resource_ids);
    target.check_not_repeated(work, resource_ids);
    // With an adjacent member, the request may reorder the group.
    if request.adjacent_resource_id.is_none() {
        target.check_not_members(work, &resources);
    }
    let adjacent = target.find_adjacent(work, request.adjacent_resource_id.as_deref(), resource_ids);
    if resources.is_empty() {
        work.error(messages::add_remove_items_not_specified(&request.group_id));
    }
    check_emptied_groups(work, target.existing, &resources);
    work.check()?;
    let group = target.get_or_create(&mut work.cib);
    resources.iter().for_each(|resource| inherited::pass_down(work, *resource, group));
    move_into_group(&mut work.cib, group, &resources, adjacent, request.put_after_adjacent.unwrap_or(true));
    Ok(())
}

/// A new primitive in a group.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CreateRequest {
    #[serde(flatten)]
    pub primitive: create::Request,
    pub group_id: String,
    /// The member next to which the primitive is placed. Without it, the primitive becomes the last member.
    pub adjacent_resource_id: Option<String>,
    /// Places the primitive after the adjacent member, not before it. The default is true.
    pub put_after_adjacent: Option<bool>,
}

/// `resource create ... group`: creates a primitive in a group, and creates the group if it does not exist.
pub fn create(work: &mut Work<'_>, request: CreateRequest) -> Result<(), Stop> {
    let primitive = &request.primitive;
    let resource_ids = slice::from_ref(&primitive.resource_id);
    // The group is checked even if the primitive is invalid, so that the errors of both are reported.
    let prepared = create::prepare(work, primitive, create::Kind::Resource);
    let target = Target::look_up(work, &request.group_id, resource_ids);
    let adjacent = target.find_adjacent(work, request.adjacent_resource_id.as_deref(), resource_ids);
    let prepared = prepared?;
    work.check()?;
    let group = target.get_or_create(&mut work.cib);
    let element = create::append(work, group, None, primitive, &prepared);
    if adjacent.is_some() {
        move_into_group(
            &mut work.cib,
            group,
            &[element],
            adjacent,
            request.put_after_adjacent.unwrap_or(true),
        );
    }
    Ok(())
}

/// Moves a new fence device into a group. pcs 0.11 allows that at its creation, though `group add` does not.
pub(crate) fn add_fence_device(
    work: &mut Work<'_>,
    group_id: &str,
    device_id: String,
    adjacent_id: Option<&str>,
    put_after: bool,
) -> Result<(), Stop> {
    let device = tree::find(&work.cib, &device_id).ok_or(Stop)?;
    let resource_ids = [device_id];
    let target = Target::look_up(work, group_id, &resource_ids);
    let adjacent = target.find_adjacent(work, adjacent_id, &resource_ids);
    work.check()?;
    let group = target.get_or_create(&mut work.cib);
    move_into_group(&mut work.cib, group, &[device], adjacent, put_after);
    Ok(())
}

/// The group that receives resources.
struct Target<'a> {
    id: &'a str,
    /// `None` if no group has the id yet.
    existing: Option<Element>,
}

impl<'a> Target<'a> {
    /// Looks up the group. If there is none, checks that a new group with these members can have the id.
    fn look_up(work: &mut Work<'_>, id: &'a str, resource_ids: &[String]) -> Self {
        let problem = match ids::find(&work.cib, id) {
            Some(group) if work.cib.name(group) == "group" => return Target { id, existing: Some(group) },
            Some(other) => {
                Some(messages::id_belongs_to_unexpected_type(id, &["group"], work.cib.name(other)))
            }
            None => ids::problem(id, "group name").or_else(|| {
                resource_ids.iter().any(|member| member == id).then(|| messages::id_already_exists(id))
            }),
        };
        if let Some(message) = problem {
            work.error(message);
        }
        Target { id, existing: None }
    }

    fn contains(&self, doc: &Document, resource: Element) -> bool {
        self.existing.is_some() && doc.parent(resource) == self.existing
    }

    fn check_not_repeated(&self, work: &mut Work<'_>, resource_ids: &[String]) {
        let repeated: Vec<String> = values::repeated(resource_ids.iter()).into_iter().cloned().collect();
        if !repeated.is_empty() {
            work.error(messages::add_remove_items_duplication(self.id, &repeated));
        }
    }

    fn check_not_members(&self, work: &mut Work<'_>, resources: &[Element]) {
        let member_ids: Vec<String> = resources
            .iter()
            .filter(|resource| self.contains(&work.cib, **resource))
            .map(|resource| tree::id(&work.cib, *resource))
            .collect();
        if !member_ids.is_empty() {
            work.error(messages::add_remove_cannot_add_items_already_in_the_container(self.id, &member_ids));
        }
    }

    /// Finds and checks the member next to which the resources with `resource_ids` are to be placed.
    fn find_adjacent(
        &self,
        work: &mut Work<'_>,
        adjacent_id: Option<&str>,
        resource_ids: &[String],
    ) -> Option<Element> {
        let id = adjacent_id?;
        let resource = tree::find(&work.cib, id);
        let member = resource.filter(|resource| self.contains(&work.cib, *resource));
        if member.is_none() {
            let message = match ids::find(&work.cib, id) {
                Some(_) => messages::add_remove_adjacent_item_not_in_the_container(self.id, id),
                None => messages::id_not_found(id, &[]),
            };
            work.error(message);
        }
        if resource.is_some() && resource_ids.iter().any(|moving| moving == id) {
            work.error(messages::add_remove_cannot_put_item_next_to_itself(self.id, id));
            return None;
        }
        member
    }

    fn get_or_create(&self, doc: &mut Document) -> Element {
        if let Some(group) = self.existing {
            return group;
        }
        let section = sections::make(doc, "resources");
        let group = doc.append(section, "group");
        doc.set_attr(group, "id", self.id);
        group
    }
}

/// Finds each resource once. Reports the ids that are not resources, and the resources that cannot join a group.
fn find_new_members(work: &mut Work<'_>, resource_ids: &[String]) -> Vec<Element> {
    let mut resources = IndexSet::new();
    for id in resource_ids {
        let Some(resource) = tree::find(&work.cib, id) else {
            let message = match ids::find(&work.cib, id) {
                Some(other) => {
                    messages::id_belongs_to_unexpected_type(id, &["primitive"], work.cib.name(other))
                }
                None => messages::id_not_found(id, &[]),
            };
            work.error(message);
            continue;
        };
        if resources.insert(resource) {
            check_can_join(work, resource);
        }
    }
    Vec::from_iter(resources)
}

/// Reports a resource that cannot join a group. Only a primitive can, unless it is a fence device, or is directly in
/// a clone or bundle.
fn check_can_join(work: &mut Work<'_>, resource: Element) {
    let doc = &work.cib;
    let id = tree::id(doc, resource);
    let resource_type = if tree::is_stonith(doc, resource) { "stonith" } else { doc.name(resource) };
    if resource_type != "primitive" {
        work.reports.error(messages::cannot_group_resource_wrong_type(&id, resource_type, None));
    } else if let Some(parent) = tree::parent(doc, resource).filter(|parent| doc.name(*parent) != "group") {
        let parent_id = tree::id(doc, parent);
        let parent = Some((parent_id.as_str(), doc.name(parent)));
        work.reports.error(messages::cannot_group_resource_wrong_type(&id, resource_type, parent));
    }
}

/// Refuses to empty a group that constraints or ACL permissions refer to, because it would be removed.
fn check_emptied_groups(work: &mut Work<'_>, target: Option<Element>, moving: &[Element]) {
    let doc = &work.cib;
    let old_groups: IndexSet<Element> = moving.iter().filter_map(|it| tree::group_of(doc, *it)).collect();
    let moving: HashSet<&Element> = moving.iter().collect();
    for group in old_groups.into_iter().filter(|group| Some(*group) != target) {
        let members = tree::members(doc, group);
        if members.iter().all(|member| moving.contains(member)) && is_referenced(doc, group) {
            let member_ids: Vec<String> = members.iter().map(|member| tree::id(doc, *member)).collect();
            work.reports
                .error(messages::cannot_leave_group_empty_after_move(&tree::id(doc, group), &member_ids));
        }
    }
}

/// Whether a constraint or an ACL permission refers to the group or to its clone.
fn is_referenced(doc: &Document, group: Element) -> bool {
    let is_needed = |resource: Element| references::is_needed(doc, &tree::id(doc, resource));
    is_needed(group) || tree::parent(doc, group).is_some_and(is_needed)
}

/// Moves resources into a group, in their order: after or before the `adjacent` member, or else to the end. Groups
/// that become empty are removed.
fn move_into_group(
    doc: &mut Document,
    group: Element,
    resources: &[Element],
    mut adjacent: Option<Element>,
    mut put_after: bool,
) {
    for &resource in resources {
        let old_group = tree::group_of(doc, resource);
        // A comment stays with the member that it precedes.
        let previous = match adjacent {
            Some(adjacent) if put_after => Some(adjacent),
            Some(adjacent) => {
                doc.children(group).take_while(|it| *it != adjacent).filter(|it| *it != resource).last()
            }
            None => None,
        };
        let next = match previous {
            Some(previous) => doc.next_node(previous),
            None => adjacent.and_then(|_| doc.nodes(group).next()),
        };
        doc.move_before(resource, group, next);
        if adjacent.is_some() {
            // The next resource follows this one.
            adjacent = Some(resource);
            put_after = true;
        }
        if let Some(old_group) = old_group
            && doc.child(old_group, "primitive").is_none()
        {
            remove_empty_group(doc, old_group);
        }
    }
}

/// Removes an empty group, and the clone that held only it.
fn remove_empty_group(doc: &mut Document, group: Element) {
    let parent = tree::parent(doc, group);
    references::forget(doc, group);
    doc.remove(group);
    if let Some(clone) = parent
        && tree::members(doc, clone).is_empty()
    {
        references::forget(doc, clone);
        doc.remove(clone);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    #[test]
    fn the_fields_of_a_new_primitive_are_flattened() {
        let request: CreateRequest = from_value(json!({"resource_id": "r", "group_id": "g"})).unwrap();
        assert_eq!(request.primitive.resource_id, "r");
        assert_eq!(request.group_id, "g");
    }

    #[test]
    fn an_unknown_field_is_refused() {
        assert!(from_value::<CreateRequest>(json!({"resource_id": "r", "gruop_id": "g"})).is_err());
    }
}
