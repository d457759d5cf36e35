//! Messages about creating, updating and removing tags.

use super::{plural, quoted};
use crate::Message;
use crate::code;

/// `add` is true for the ids to add, and false for the ids to remove.
pub fn tag_add_remove_ids_duplication(ids: &[&String], add: bool) -> Message {
    let verb = if add { "add" } else { "remove" };
    let text = format!("Ids to {verb} must be unique, duplicate ids: {}", quoted(ids));
    Message::new(code::TAG_ADD_REMOVE_IDS_DUPLICATION, text)
        .with("duplicate_ids_list", ids)
        .with("add_or_not_remove", add)
}

pub fn tag_adjacent_reference_id_not_in_the_tag(adjacent: &str, tag: &str) -> Message {
    let text = format!("Tag '{tag}' does not contain '{adjacent}', so nothing can be placed next to it");
    Message::new(code::TAG_ADJACENT_REFERENCE_ID_NOT_IN_THE_TAG, text)
        .with("adjacent_id", adjacent)
        .with("tag_id", tag)
}

pub fn tag_cannot_add_and_remove_ids_at_the_same_time(ids: &[&String]) -> Message {
    let text = format!("Ids cannot be added and removed at the same time: {}", quoted(ids));
    Message::new(code::TAG_CANNOT_ADD_AND_REMOVE_IDS_AT_THE_SAME_TIME, text).with("idref_list", ids)
}

pub fn tag_cannot_add_reference_ids_already_in_the_tag(tag: &str, ids: &[&String]) -> Message {
    let word = plural(ids.len(), "id", "ids");
    let text = format!("Cannot add reference {word} already in the tag '{tag}': {}", quoted(ids));
    Message::new(code::TAG_CANNOT_ADD_REFERENCE_IDS_ALREADY_IN_THE_TAG, text)
        .with("tag_id", tag)
        .with("idref_list", ids)
}

pub fn tag_cannot_contain_itself() -> Message {
    Message::new(code::TAG_CANNOT_CONTAIN_ITSELF, "Tag cannot contain itself")
}

pub fn tag_cannot_put_id_next_to_itself(adjacent: &str) -> Message {
    let text = format!("Cannot put id '{adjacent}' next to itself.");
    Message::new(code::TAG_CANNOT_PUT_ID_NEXT_TO_ITSELF, text).with("adjacent_id", adjacent)
}

pub fn tag_cannot_remove_adjacent_id(adjacent: &str) -> Message {
    let text = format!("Cannot remove id '{adjacent}' next to which ids are being added");
    Message::new(code::TAG_CANNOT_REMOVE_ADJACENT_ID, text).with("adjacent_id", adjacent)
}

pub fn tag_cannot_remove_references_without_removing_tag(tag: &str) -> Message {
    let text = format!("Tag '{tag}' would be empty; to delete it, run 'rhapsody tag remove {tag}'");
    Message::new(code::TAG_CANNOT_REMOVE_REFERENCES_WITHOUT_REMOVING_TAG, text).with("tag_id", tag)
}

pub fn tag_cannot_remove_tag_referenced_in_constraints(tag: &str, constraints: &[String]) -> Message {
    let text = format!(
        "Tag '{tag}' cannot be removed because it is referenced in constraints {}",
        quoted(constraints)
    );
    Message::new(code::TAG_CANNOT_REMOVE_TAG_REFERENCED_IN_CONSTRAINTS, text)
        .with("tag_id", tag)
        .with("constraint_id_list", constraints)
}

pub fn tag_ids_not_in_the_tag(tag: &str, ids: &[&String]) -> Message {
    let text = format!("Tag '{tag}' does not contain {}: {}", plural(ids.len(), "id", "ids"), quoted(ids));
    Message::new(code::TAG_IDS_NOT_IN_THE_TAG, text).with("tag_id", tag).with("id_list", ids)
}
