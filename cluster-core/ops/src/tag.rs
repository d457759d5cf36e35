//! Operations on tags, which name sets of resources.

use crate::resource::{references, tree};
use crate::sections;
use crate::work::{Stop, Work};
use rhapsody_api::messages;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Tag {
    pub id: String,
    /// The ids of the tagged resources.
    pub idref_list: Vec<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Tags {
    pub tags: Vec<Tag>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ConfigRequest {
    /// The ids of the tags to return; all if empty.
    pub tag_filter: Vec<String>,
}

fn tag_elements(work: &Work<'_>) -> Vec<Element> {
    let doc = &work.cib;
    sections::get(doc, "tags").map(|section| doc.children_named(section, "tag").collect()).unwrap_or_default()
}

fn members(work: &Work<'_>, tag: Element) -> Vec<String> {
    let doc = &work.cib;
    doc.children_named(tag, "obj_ref")
        .filter_map(|member| doc.attr(member, "id"))
        .map(str::to_owned)
        .collect()
}

pub fn config(work: &mut Work<'_>, request: ConfigRequest) -> Result<Tags, Stop> {
    let read =
        |work: &Work<'_>, tag: Element| Tag { id: tree::id(&work.cib, tag), idref_list: members(work, tag) };
    if request.tag_filter.is_empty() {
        return Ok(Tags { tags: tag_elements(work).into_iter().map(|tag| read(work, tag)).collect() });
    }
    let mut tags = Vec::new();
    for id in &request.tag_filter {
        if let Some(tag) = work.named(id, &["tag"]) {
            tags.push(read(work, tag));
        }
    }
    work.check()?;
    Ok(Tags { tags })
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CreateRequest {
    pub tag_id: String,
    pub idref_list: Vec<String>,
}

pub fn create(work: &mut Work<'_>, request: CreateRequest) -> Result<(), Stop> {
    work.check_new_id(&request.tag_id, "id");
    if request.idref_list.contains(&request.tag_id) {
        work.error(messages::tag_cannot_contain_itself());
    }
    check_unique(work, &request.idref_list, true);
    for id in &request.idref_list {
        work.named(id, tree::KINDS);
    }
    work.check()?;
    let section = sections::make(&mut work.cib, "tags");
    let tag = work.cib.append(section, "tag");
    work.cib.set_attr(tag, "id", &request.tag_id);
    for id in &request.idref_list {
        let member = work.cib.append(tag, "obj_ref");
        work.cib.set_attr(member, "id", id);
    }
    Ok(())
}

/// Reports repeated ids. `is_addition` says whether they are to be added or removed, for the message.
fn check_unique(work: &mut Work<'_>, ids: &[String], is_addition: bool) {
    let mut duplicates: Vec<&String> = Vec::new();
    for (index, id) in ids.iter().enumerate() {
        if ids[..index].contains(id) && !duplicates.contains(&id) {
            duplicates.push(id);
        }
    }
    if !duplicates.is_empty() {
        work.error(messages::tag_add_remove_ids_duplication(&duplicates, is_addition));
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RemoveRequest {
    pub tag_ids: Vec<String>,
}

pub fn remove(work: &mut Work<'_>, request: RemoveRequest) -> Result<(), Stop> {
    let mut found = Vec::new();
    for id in &request.tag_ids {
        found.extend(work.named(id, &["tag"]).filter(|tag| !found.contains(tag)));
    }
    for tag in &found {
        let id = tree::id(&work.cib, *tag);
        let constraint_ids: Vec<String> = references::constraints_naming(&work.cib, &id)
            .into_iter()
            .map(|constraint| tree::id(&work.cib, constraint))
            .collect();
        if !constraint_ids.is_empty() {
            work.error(messages::tag_cannot_remove_tag_referenced_in_constraints(&id, &constraint_ids));
        }
    }
    work.check()?;
    for tag in found {
        work.cib.remove(tag);
    }
    Ok(())
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UpdateRequest {
    pub tag_id: String,
    pub idref_add: Vec<String>,
    pub idref_remove: Vec<String>,
    /// The member next to which `idref_add` is inserted. Without it, they are appended.
    pub adjacent_idref: Option<String>,
    pub put_after_adjacent: bool,
}

pub fn update(work: &mut Work<'_>, request: UpdateRequest) -> Result<(), Stop> {
    let tag = work.named(&request.tag_id, &["tag"]);
    let added_and_removed: Vec<&String> =
        request.idref_add.iter().filter(|id| request.idref_remove.contains(id)).collect();
    if !added_and_removed.is_empty() {
        work.error(messages::tag_cannot_add_and_remove_ids_at_the_same_time(&added_and_removed));
    }
    check_unique(work, &request.idref_add, true);
    check_unique(work, &request.idref_remove, false);
    for id in &request.idref_add {
        work.named(id, tree::KINDS);
    }
    if let Some(adjacent) = &request.adjacent_idref {
        if request.idref_add.contains(adjacent) {
            work.error(messages::tag_cannot_put_id_next_to_itself(adjacent));
        }
        if request.idref_remove.contains(adjacent) {
            work.error(messages::tag_cannot_remove_adjacent_id(adjacent));
        }
    }
    let Some(tag) = tag else { return Err(Stop) };
    check_against_tag(work, &request, tag);
    work.check()?;
    apply_update(work, &request, tag);
    Ok(())
}

/// Checks the request against the tag's current members.
fn check_against_tag(work: &mut Work<'_>, request: &UpdateRequest, tag: Element) {
    let current = members(work, tag);
    let id = &request.tag_id;
    let missing: Vec<&String> =
        request.idref_remove.iter().filter(|member| !current.contains(member)).collect();
    if !missing.is_empty() {
        work.error(messages::tag_ids_not_in_the_tag(id, &missing));
    }
    let present: Vec<&String> = request.idref_add.iter().filter(|member| current.contains(member)).collect();
    if !present.is_empty() && request.adjacent_idref.is_none() {
        work.error(messages::tag_cannot_add_reference_ids_already_in_the_tag(id, &present));
    }
    if let Some(adjacent) = request.adjacent_idref.as_ref().filter(|adjacent| !current.contains(adjacent)) {
        work.error(messages::tag_adjacent_reference_id_not_in_the_tag(adjacent, id));
    }
    if request.idref_add.is_empty()
        && !current.is_empty()
        && current.iter().all(|member| request.idref_remove.contains(member))
    {
        work.error(messages::tag_cannot_remove_references_without_removing_tag(id));
    }
}

fn apply_update(work: &mut Work<'_>, request: &UpdateRequest, tag: Element) {
    let find = |work: &Work<'_>, id: &String| {
        let doc = &work.cib;
        doc.children_named(tag, "obj_ref").find(|member| doc.attr(*member, "id") == Some(id))
    };
    for id in request.idref_remove.iter().chain(&request.idref_add) {
        if let Some(member) = find(work, id) {
            work.cib.remove(member);
        }
    }
    let adjacent = request.adjacent_idref.as_ref().and_then(|id| find(work, id));
    let position = match adjacent {
        Some(adjacent) => work.cib.position(adjacent) + usize::from(request.put_after_adjacent),
        None => work.cib.children(tag).count(),
    };
    for (index, id) in request.idref_add.iter().enumerate() {
        let member = work.cib.insert(tag, position + index, "obj_ref");
        work.cib.set_attr(member, "id", id);
    }
}
