//! Messages about ids that are malformed, already in use, of the wrong type, or unknown.
//!
//! The fields name types by their CIB element (`primitive`), for programs. The texts use the users' term
//! (`resource`).

use super::{list, plural, quoted};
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

pub fn id_not_found(id: &str, types: &[&str]) -> Message {
    let words = words(types);
    let blank = if words.is_empty() { "" } else { " " };
    Message::new(code::ID_NOT_FOUND, format!("{words}{blank}'{id}' does not exist"))
        .with("id", id)
        .with("expected_types", types)
}

/// `actual_type` is the name of the element that has the id.
pub fn id_belongs_to_unexpected_type(id: &str, types: &[&str], actual_type: &str) -> Message {
    let first = types.iter().map(|element| article_and_term(element)).min_by_key(|(_, word)| *word);
    let article = first.map_or("a", |(article, _)| article);
    Message::new(code::ID_BELONGS_TO_UNEXPECTED_TYPE, format!("'{id}' is not {article} {}", words(types)))
        .with("id", id)
        .with("expected_types", types)
        .with("current_type", actual_type)
}

pub fn id_already_exists(id: &str) -> Message {
    Message::new(code::ID_ALREADY_EXISTS, format!("'{id}' already exists")).with("id", id)
}

/// `what` describes the id, such as "resource name".
pub fn invalid_id_is_empty(what: &str) -> Message {
    Message::new(code::INVALID_ID_IS_EMPTY, format!("{what} cannot be empty")).with("id_description", what)
}

pub fn invalid_id_bad_char(id: &str, what: &str, character: char, is_first: bool) -> Message {
    let first = if is_first { "first " } else { "" };
    let text = format!("invalid {what} '{id}', '{character}' is not a valid {first}character for a {what}");
    Message::new(code::INVALID_ID_BAD_CHAR, text)
        .with("id", id)
        .with("id_description", what)
        .with("invalid_character", character)
        .with("is_first_char", is_first)
}

/// The node is not in the configuration.
pub fn node_not_found(node: &str) -> Message {
    let text = format!("Node '{node}' does not appear to exist in configuration");
    Message::new(code::NODE_NOT_FOUND, text).with("node", node)
}

/// A search that needs exactly one result found several.
pub fn multiple_results_found(what: &str, searched: &str, found: &[impl AsRef<str>]) -> Message {
    let text = format!("more than one {what} for '{searched}' found: {}", quoted(found));
    let found: Vec<&str> = found.iter().map(AsRef::as_ref).collect();
    Message::new(code::MULTIPLE_RESULTS_FOUND, text)
        .with("result_type", what)
        .with("search_description", searched)
        .with("result_identifier_list", found)
}

/// The node is not in the configuration. `kind` says whether a remote or a guest node was expected.
pub fn node_not_found_of_kind(node: &str, kind: &str) -> Message {
    let text = format!("{kind} node '{node}' does not appear to exist in configuration");
    Message::new(code::NODE_NOT_FOUND, text).with("node", node).with("searched_types", [kind])
}

/// The node on which an attribute was to be set does not exist.
pub fn node_not_found_for_attribute(node: &str, attribute: &str) -> Message {
    let text = format!("unable to set attribute {attribute}: there is no node {node} in the configuration");
    Message::new(code::NODE_NOT_FOUND, text).with("node", node).with("attribute", attribute)
}

/// The node on which utilization attributes were to be set does not exist.
pub fn node_not_found_for_utilization(node: &str) -> Message {
    Message::new(code::NODE_NOT_FOUND, format!("Unable to find a node: {node}")).with("node", node)
}

/// The resource on which utilization attributes were to be set does not exist.
pub fn id_not_found_for_utilization(id: &str) -> Message {
    Message::new(code::ID_NOT_FOUND, format!("Unable to find a resource: {id}"))
        .with("id", id)
        .with("expected_types", ["primitive"])
}

pub fn id_not_found_of_resource(id: &str) -> Message {
    Message { message: format!("Resource '{id}' does not exist"), ..id_not_found(id, &["primitive"]) }
}

/// As [`id_already_exists`], for an id that the user chose.
pub fn id_already_exists_specify_another(id: &str) -> Message {
    let text = format!("id '{id}' is already in use, please specify another one");
    Message { message: text, ..id_already_exists(id) }
}

pub fn node_not_found_for_constraint(node: &str) -> Message {
    Message { message: format!("Node '{node}' does not seem to be in the cluster"), ..node_not_found(node) }
}

/// As [`id_belongs_to_unexpected_type`], for an element that is in the wrong section. Its type may be right.
pub fn id_belongs_to_unexpected_section(id: &str, what: &str, section: &str) -> Message {
    let text = format!("{what} '{id}' exists but does not belong to '{section}'");
    Message::new(code::ID_BELONGS_TO_UNEXPECTED_TYPE, text)
        .with("id", id)
        .with("current_type", what)
        .with("expected_context_type", section)
}

/// The id does not belong to any of `types`. `actual_type` is its type, or `None` if it does not exist.
pub fn id_is_not_of(id: &str, types: &[&str], actual_type: Option<&str>) -> Message {
    let message = match actual_type {
        None => id_not_found(id, types),
        Some(actual_type) => id_belongs_to_unexpected_type(id, types, actual_type),
    };
    // `article_and_term` has no term for these types.
    let word = match types {
        ["acl_permission"] => "ACL permission",
        ["meta_attributes"] => "options set",
        ["recipient"] => "alert recipient",
        _ => return message,
    };
    let text = match actual_type {
        None => format!("{word} '{id}' does not exist"),
        Some(_) => format!("'{id}' is not an {word}"),
    };
    Message { message: text, ..message }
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

/// `what` is a `port-map` or a `storage-map`.
pub fn id_not_found_in_bundle(id: &str, what: &str, bundle: &str) -> Message {
    let text = format!("there is no {what} '{id}' in the bundle '{bundle}'");
    Message { message: text, ..id_not_found(id, &[what]) }
        .with("context_type", "bundle")
        .with("context_id", bundle)
}

/// The bundle is configured, but the cluster cannot connect to it to run `resources`.
pub fn id_not_found_closed_bundle(bundle: &str, resources: &[String]) -> Message {
    let text = format!(
        "bundle '{bundle}' does not exist for the cluster: to run {} inside it needs 'ip-range-start' or 'control-port' \
         in its network",
        quoted(resources)
    );
    Message { message: text, ..id_not_found(bundle, &["bundle"]) }.with("inner_resource_ids", resources)
}

pub fn id_already_exists_for_clone(id: &str) -> Message {
    Message { message: format!("id '{id}' already exists"), ..id_already_exists(id) }
}

pub fn id_already_exists_for_operation(id: &str) -> Message {
    let text = format!("id '{id}' is already in use, please specify another one");
    Message { message: text, ..id_already_exists(id) }
}

pub fn cib_remove_resources(ids: &[impl AsRef<str>]) -> Message {
    let text = format!("Removing resource{}: {}", plural(ids.len(), "", "s"), quoted(ids));
    Message::new(code::CIB_REMOVE_RESOURCES, text).with("id_list", list(ids))
}
