//! Messages about ids that are malformed, already in use, of the wrong type, or unknown.
//!
//! The fields name types by their CIB element (`primitive`), for programs. The texts use the users' term
//! (`resource`).

use super::{as_strs, quoted};
use crate::Message;
use crate::code;

/// Returns the article and the users' term for an element name.
fn article_and_term(element: &str) -> (&'static str, &str) {
    match element {
        "primitive" => ("a", "resource"),
        "master" => ("a", "clone"),
        "acl_group" => ("an", "ACL group"),
        "acl_target" => ("an", "ACL user"),
        "acl_role" => ("an", "ACL role"),
        "alert" => ("an", "alert"),
        other => ("a", other),
    }
}

/// Joins the users' terms for these element names, as in "bundle / clone / group / resource".
pub fn words(types: &[&str]) -> String {
    let mut words: Vec<&str> = types.iter().map(|element| article_and_term(element).1).collect();
    words.sort_unstable();
    words.dedup();
    words.join(" / ")
}

// Malformed ids.

/// `description` describes the id, such as "resource name".
pub fn invalid_id_is_empty(description: &str) -> Message {
    Message::new(code::INVALID_ID_IS_EMPTY, format!("{description} cannot be empty"))
        .with("id_description", description)
}

/// `description` is as for [`invalid_id_is_empty`]. `is_first` is true if `character` begins the id.
pub fn invalid_id_bad_char(id: &str, description: &str, character: char, is_first: bool) -> Message {
    let first = if is_first { "first " } else { "" };
    let text = format!(
        "invalid {description} '{id}', '{character}' is not a valid {first}character for a {description}"
    );
    Message::new(code::INVALID_ID_BAD_CHAR, text)
        .with("id", id)
        .with("id_description", description)
        .with("invalid_character", character)
        .with("is_first_char", is_first)
}

// Ids that are in use.

pub fn id_already_exists(id: &str) -> Message {
    Message::new(code::ID_ALREADY_EXISTS, format!("'{id}' already exists")).with("id", id)
}

/// As [`id_already_exists`], for an id that the user chose.
pub fn id_already_exists_specify_another(id: &str) -> Message {
    let text = format!("id '{id}' is already in use, please specify another one");
    Message { message: text, ..id_already_exists(id) }
}

pub fn id_already_exists_for_clone(id: &str) -> Message {
    Message { message: format!("id '{id}' already exists"), ..id_already_exists(id) }
}

pub fn id_already_exists_for_operation(id: &str) -> Message {
    id_already_exists_specify_another(id)
}

// Ids of the wrong type.

/// `actual_type` is the name of the element that has the id.
pub fn id_belongs_to_unexpected_type(id: &str, types: &[&str], actual_type: &str) -> Message {
    // The article is that of the term which `words` puts first.
    let first = types.iter().map(|element| article_and_term(element)).min_by_key(|(_, word)| *word);
    let article = first.map_or("a", |(article, _)| article);
    Message::new(code::ID_BELONGS_TO_UNEXPECTED_TYPE, format!("'{id}' is not {article} {}", words(types)))
        .with("id", id)
        .with("expected_types", types)
        .with("current_type", actual_type)
}

/// As [`id_belongs_to_unexpected_type`], for an element that is in the wrong section. Its type may be right.
pub fn id_belongs_to_unexpected_section(id: &str, actual_type: &str, section: &str) -> Message {
    let text = format!("{actual_type} '{id}' exists but does not belong to '{section}'");
    Message::new(code::ID_BELONGS_TO_UNEXPECTED_TYPE, text)
        .with("id", id)
        .with("current_type", actual_type)
        .with("expected_context_type", section)
}

/// The id does not belong to any of `types`. `actual_type` is its type, or `None` if it does not exist.
pub fn id_is_not_of(id: &str, types: &[&str], actual_type: Option<&str>) -> Message {
    let message = match actual_type {
        None => id_not_found(id, types),
        Some(actual_type) => id_belongs_to_unexpected_type(id, types, actual_type),
    };
    // These types have a term only in this message; elsewhere they appear under their element names.
    let term = match types {
        ["acl_permission"] => "ACL permission",
        ["meta_attributes"] => "options set",
        ["recipient"] => "alert recipient",
        _ => return message,
    };
    let text = match actual_type {
        None => format!("{term} '{id}' does not exist"),
        Some(_) => format!("'{id}' is not an {term}"),
    };
    Message { message: text, ..message }
}

// Unknown and ambiguous ids.

/// No element of any of `types` has this id. `types` may be empty.
pub fn id_not_found(id: &str, types: &[&str]) -> Message {
    let terms = words(types);
    let space = if terms.is_empty() { "" } else { " " };
    Message::new(code::ID_NOT_FOUND, format!("{terms}{space}'{id}' does not exist"))
        .with("id", id)
        .with("expected_types", types)
}

/// `map_type` is a `port-map` or a `storage-map`.
pub fn id_not_found_in_bundle(id: &str, map_type: &str, bundle: &str) -> Message {
    let text = format!("there is no {map_type} '{id}' in the bundle '{bundle}'");
    Message { message: text, ..id_not_found(id, &[map_type]) }
        .with("context_type", "bundle")
        .with("context_id", bundle)
}

/// The bundle is configured, but the cluster cannot connect to it to run `resources`.
pub fn id_not_found_closed_bundle(bundle: &str, resources: &[String]) -> Message {
    let text = format!(
        "bundle '{bundle}' does not exist for the cluster: to run {} inside it needs 'ip-range-start' or \
         'control-port' in its network",
        quoted(resources)
    );
    Message { message: text, ..id_not_found(bundle, &["bundle"]) }.with("inner_resource_ids", resources)
}

/// A search that needs exactly one result found several.
pub fn multiple_results_found(result_type: &str, searched: &str, ids: &[impl AsRef<str>]) -> Message {
    let text = format!("more than one {result_type} for '{searched}' found: {}", quoted(ids));
    Message::new(code::MULTIPLE_RESULTS_FOUND, text)
        .with("result_type", result_type)
        .with("search_description", searched)
        .with("result_identifier_list", as_strs(ids))
}

// Unknown ids, in the wording of particular commands.

/// As [`id_not_found`], for a primitive.
pub fn id_not_found_of_resource(id: &str) -> Message {
    Message { message: format!("Resource '{id}' does not exist"), ..id_not_found(id, &["primitive"]) }
}

/// The resource on which utilization attributes were to be set does not exist.
pub fn id_not_found_for_utilization(id: &str) -> Message {
    Message::new(code::ID_NOT_FOUND, format!("Unable to find a resource: {id}"))
        .with("id", id)
        .with("expected_types", ["primitive"])
}

/// The resource to update does not exist.
pub fn id_not_found_to_update(id: &str) -> Message {
    Message { message: format!("Unable to find resource: {id}"), ..id_not_found(id, &["primitive"]) }
}

pub fn id_not_found_to_clone(id: &str) -> Message {
    let text = format!("unable to find group or resource: {id}");
    Message { message: text, ..id_not_found(id, &["group", "primitive"]) }
}

pub fn id_not_found_to_unclone(id: &str) -> Message {
    Message { message: format!("could not find resource: {id}"), ..id_not_found(id, &["primitive"]) }
}

pub fn id_not_found_to_ungroup(id: &str) -> Message {
    Message { message: format!("Group '{id}' does not exist"), ..id_not_found(id, &["group"]) }
}

pub fn id_not_found_to_remove_operation(id: &str) -> Message {
    Message { message: format!("unable to find operation id: {id}"), ..id_not_found(id, &["op"]) }
}
