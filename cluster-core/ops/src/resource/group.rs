//! `resource create ... group` and `resource group add`: place resources in a group.

use super::{create, references, tree};
use crate::work::{Stop, Work};
use crate::{ids, sections};
use rhapsody_api::messages;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AddRequest {
    pub group_id: String,
    pub resource_id_list: Vec<String>,
    pub adjacent_resource_id: Option<String>,
    pub put_after_adjacent: Option<bool>,
}

/// `resource.group_add`.
pub fn add(work: &mut Work<'_>, request: AddRequest) -> Result<(), Stop> {
    let group = find_group_or_check_id(work, &request.group_id, &request.resource_id_list);
    let mut elements = Vec::new();
    let mut seen_ids = Vec::new();
    for id in &request.resource_id_list {
        if seen_ids.contains(id) {
            continue;
        }
        match tree::find(&work.cib, id) {
            None => match ids::find(&work.cib, id) {
                None => work.error(messages::id_not_found(id, &[])),
                Some(other) => {
                    let what = work.cib.name(other);
                    work.error(messages::id_belongs_to_unexpected_type(id, &["primitive"], what));
                }
            },
            Some(element) => {
                seen_ids.push(id.clone());
                check_member(work, element);
                elements.push(element);
            }
        }
    }
    let mut repeated = request.resource_id_list.clone();
    repeated.retain(|id| request.resource_id_list.iter().filter(|other| *other == id).count() > 1);
    repeated.sort();
    repeated.dedup();
    if !repeated.is_empty() {
        work.error(messages::add_remove_items_duplication(&request.group_id, &repeated));
    }
    if let Some(group) = group.flatten() {
        let already_members: Vec<String> = elements
            .iter()
            .filter(|element| {
                request.adjacent_resource_id.is_none() && work.cib.parent(**element) == Some(group)
            })
            .map(|element| tree::id(&work.cib, *element))
            .collect();
        if !already_members.is_empty() {
            let message = messages::add_remove_cannot_add_items_already_in_the_container(
                &request.group_id,
                &already_members,
            );
            work.error(message);
        }
    }
    let adjacent = check_adjacent(
        work,
        group.flatten(),
        &request.group_id,
        request.adjacent_resource_id.as_deref(),
        &request.resource_id_list,
    );
    if elements.is_empty() {
        work.error(messages::add_remove_items_not_specified(&request.group_id));
    }
    check_emptied_groups(work, group.flatten(), &elements);
    work.check()?;
    let group = match group.flatten() {
        Some(group) => group,
        None => create_group(work, &request.group_id, None),
    };
    move_into_group(work, group, &elements, adjacent, request.put_after_adjacent.unwrap_or(true));
    Ok(())
}

/// Moves a new fence device into a group. pcs 0.11 allows that at its creation, though `group add` does not.
pub(crate) fn adopt(
    work: &mut Work<'_>,
    group_id: &str,
    id: String,
    adjacent: Option<&str>,
    after: bool,
) -> Result<(), Stop> {
    let element = tree::find(&work.cib, &id).ok_or(Stop)?;
    let members = [id];
    let group = find_group_or_check_id(work, group_id, &members).flatten();
    let adjacent = check_adjacent(work, group, group_id, adjacent, &members);
    work.check()?;
    let group = group.unwrap_or_else(|| create_group(work, group_id, None));
    move_into_group(work, group, &[element], adjacent, after);
    Ok(())
}

/// Looks up the group. Returns `Some(None)` if it must be created, and `None`, with an error, if another element has
/// the id.
fn find_group_or_check_id(work: &mut Work<'_>, id: &str, members: &[String]) -> Option<Option<Element>> {
    if let Some(found) = ids::find(&work.cib, id) {
        if work.cib.name(found) == "group" {
            return Some(Some(found));
        }
        work.error(messages::id_belongs_to_unexpected_type(id, &["group"], work.cib.name(found)));
        return None;
    }
    if let Some(message) = ids::problem(id, "group name") {
        work.error(message);
    } else if members.iter().any(|member| member == id) {
        work.error(messages::id_already_exists(id));
    }
    Some(None)
}

/// Reports a resource that cannot join a group: anything but a primitive that is in no clone or bundle.
fn check_member(work: &mut Work<'_>, element: Element) {
    let doc = &work.cib;
    let id = tree::id(doc, element);
    let what = if tree::is_stonith(doc, element) { "stonith" } else { doc.name(element) };
    if what != "primitive" {
        work.reports.error(messages::cannot_group_resource_wrong_type(&id, what, None));
    } else if let Some(parent) = tree::parent(doc, element).filter(|parent| doc.name(*parent) != "group") {
        let parent_id = tree::id(doc, parent);
        let parent = Some((parent_id.as_str(), doc.name(parent)));
        work.reports.error(messages::cannot_group_resource_wrong_type(&id, what, parent));
    }
}

/// Finds and checks the member next to which the resources are to be placed.
fn check_adjacent(
    work: &mut Work<'_>,
    group: Option<Element>,
    group_id: &str,
    adjacent: Option<&str>,
    moving: &[String],
) -> Option<Element> {
    let id = adjacent?;
    let found = tree::find(&work.cib, id).filter(|found| group.is_some() && work.cib.parent(*found) == group);
    if found.is_none() {
        work.error(match ids::find(&work.cib, id) {
            Some(_) => messages::add_remove_adjacent_item_not_in_the_container(group_id, id),
            None => messages::id_not_found(id, &[]),
        });
    }
    if moving.iter().any(|other| other == id) && tree::find(&work.cib, id).is_some() {
        work.error(messages::add_remove_cannot_put_item_next_to_itself(group_id, id));
        return None;
    }
    found
}

/// Refuses to empty a group that constraints or ACL permissions refer to, because it would be removed.
fn check_emptied_groups(work: &mut Work<'_>, target: Option<Element>, moving: &[Element]) {
    let doc = &work.cib;
    let mut groups: Vec<Element> = Vec::new();
    for element in moving {
        if let Some(group) = doc.parent(*element).filter(|parent| doc.name(*parent) == "group")
            && Some(group) != target
            && !groups.contains(&group)
        {
            groups.push(group);
        }
    }
    for group in groups {
        let id = tree::id(doc, group);
        let clone = tree::parent(doc, group).map(|clone| tree::id(doc, clone));
        let (leaving, staying): (Vec<Element>, Vec<Element>) =
            tree::members(doc, group).into_iter().partition(|member| moving.contains(member));
        let is_referenced =
            references::is_needed(doc, &id) || clone.is_some_and(|id| references::is_needed(doc, &id));
        if staying.is_empty() && is_referenced {
            let leaving: Vec<String> = leaving.iter().map(|member| tree::id(doc, *member)).collect();
            work.reports.error(messages::cannot_leave_group_empty_after_move(&id, &leaving));
        }
    }
}

fn create_group(work: &mut Work<'_>, id: &str, position: Option<usize>) -> Element {
    let section = sections::make(&mut work.cib, "resources");
    let doc = &mut work.cib;
    let position = position.unwrap_or_else(|| doc.children(section).count());
    let group = doc.insert(section, position, "group");
    doc.set_attr(group, "id", id);
    group
}

/// Moves resources into a group: `after` or before the `adjacent` member, or else to the end. Groups that become empty
/// are removed.
fn move_into_group(
    work: &mut Work<'_>,
    group: Element,
    elements: &[Element],
    adjacent: Option<Element>,
    after: bool,
) {
    let doc = &mut work.cib;
    let mut previous = adjacent;
    for (index, element) in elements.iter().enumerate() {
        let old_parent = doc.parent(*element);
        let position = match previous {
            Some(neighbour) => {
                let at = doc.position(neighbour);
                // Removing the element from an earlier position in the same group shifts the target by one.
                let shift = usize::from(old_parent == Some(group) && doc.position(*element) < at);
                at - shift + usize::from(after || index > 0)
            }
            None => {
                let end = doc.children(group).count();
                end - usize::from(old_parent == Some(group))
            }
        };
        doc.move_to(*element, group, position);
        if adjacent.is_some() {
            previous = Some(*element);
        }
        if let Some(old) = old_parent
            && old != group
            && doc.name(old) == "group"
            && tree::members(doc, old).is_empty()
        {
            remove_empty_group(doc, old);
        }
    }
}

/// Removes an empty group, and the clone that held only it.
fn remove_empty_group(doc: &mut rhapsody_xml::Document, group: Element) {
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

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CreateRequest {
    #[serde(flatten)]
    pub primitive: create::Request,
    pub group_id: String,
    pub adjacent_resource_id: Option<String>,
    pub put_after_adjacent: Option<bool>,
}

/// `resource.create_in_group`.
pub fn create(work: &mut Work<'_>, request: CreateRequest) -> Result<(), Stop> {
    let primitive = &request.primitive;
    let prepared = create::prepare(work, primitive, create::Kind::Resource);
    let group = find_group_or_check_id(work, &request.group_id, std::slice::from_ref(&primitive.resource_id));
    let adjacent = check_adjacent(
        work,
        group.flatten(),
        &request.group_id,
        request.adjacent_resource_id.as_deref(),
        std::slice::from_ref(&primitive.resource_id),
    );
    let prepared = prepared?;
    work.check()?;
    let group = match group.flatten() {
        Some(group) => group,
        None => create_group(work, &request.group_id, None),
    };
    let element = create::append(work, group, None, primitive, &prepared);
    if adjacent.is_some() {
        move_into_group(work, group, &[element], adjacent, request.put_after_adjacent.unwrap_or(true));
    }
    Ok(())
}
