//! `resource bundle create`, `reset` and `update`: configure container bundles.

use crate::Done;
use crate::commands::{usage, wait};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups, Pairs};
use rhapsody_ops::resource::bundle_config::Request;
use rhapsody_ops::table;

/// The keywords that introduce each section of a bundle's options.
const KEYWORDS: &[&str] = &["container", "network", "port-map", "storage-map", "meta"];

pub fn create(context: &mut Context, words: &[String]) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    let groups = split_keywords(rest)?;
    let container_words = groups.flat("container");
    let (container_type, container_options) = grammar::leading_name(&container_words);
    let request = Request {
        container_type: Some(container_type.cloned().unwrap_or_default()),
        ..whole_bundle_request(context, id, container_options, &groups)?
    };
    wait::check_option(context)?;
    context.change(table::RESOURCE_BUNDLE_CREATE, &request)
}

pub fn reset(context: &mut Context, words: &[String]) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    let groups = split_keywords(rest)?;
    let request = whole_bundle_request(context, id, &groups.flat("container"), &groups)?;
    wait::check_option(context)?;
    context.change(table::RESOURCE_BUNDLE_RESET, &request)
}

pub fn update(context: &mut Context, words: &[String]) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    let groups = split_keywords(rest)?;
    let container_options = grammar::pairs(&groups.flat("container"))?;
    let network_options = grammar::pairs(&groups.flat("network"))?;
    let meta_attributes = grammar::pairs(&groups.flat("meta"))?;
    let ports = map_changes(&groups, "port-map")?;
    let storage = map_changes(&groups, "storage-map")?;
    let request = Request {
        container_options,
        network_options,
        meta_attributes,
        port_map_add: ports.added,
        port_map_remove: ports.removed_ids,
        storage_map_add: storage.added,
        storage_map_remove: storage.removed_ids,
        ..base_request(context, id)
    };
    wait::check_option(context)?;
    context.change(table::RESOURCE_BUNDLE_UPDATE, &request)
}

/// Splits the arguments at [`KEYWORDS`], and refuses a keyword without options.
fn split_keywords(words: &[String]) -> Result<Groups, Failure> {
    let groups = Groups::split(words, KEYWORDS);
    if !groups.head.is_empty() {
        return Err(usage());
    }
    match groups.groups.iter().find(|(_, words)| words.is_empty()) {
        Some((keyword, _)) => Err(Failure::Message(format!("No {keyword} options specified"))),
        None => Ok(groups),
    }
}

fn base_request(context: &Context, id: &str) -> Request {
    Request {
        bundle_id: id.to_owned(),
        ensure_disabled: context.options.has("--disabled"),
        force_options: context.options.force(),
        ..Request::default()
    }
}

/// Builds the request of `create` and `reset`, whose arguments describe the whole bundle.
fn whole_bundle_request(
    context: &Context,
    id: &str,
    container_options: &[String],
    groups: &Groups,
) -> Result<Request, Failure> {
    Ok(Request {
        container_options: grammar::pairs(container_options)?,
        network_options: grammar::pairs(&groups.flat("network"))?,
        port_map_add: groups.each("port-map").map(grammar::pairs).collect::<Result<_, _>>()?,
        storage_map_add: groups.each("storage-map").map(grammar::pairs).collect::<Result<_, _>>()?,
        meta_attributes: grammar::pairs(&groups.flat("meta"))?,
        ..base_request(context, id)
    })
}

/// The changes to a bundle's port mappings or storage mappings.
#[derive(Default)]
struct MapChanges {
    added: Vec<Pairs>,
    removed_ids: Vec<String>,
}

/// Parses each `KEYWORD add NAME=VALUE...` and `KEYWORD remove|delete ID...`.
fn map_changes(groups: &Groups, keyword: &str) -> Result<MapChanges, Failure> {
    let mut changes = MapChanges::default();
    for words in groups.each(keyword) {
        match words {
            [verb, options @ ..] if verb == "add" && !options.is_empty() => {
                changes.added.push(grammar::pairs(options)?);
            }
            [verb, ids @ ..] if (verb == "remove" || verb == "delete") && !ids.is_empty() => {
                changes.removed_ids.extend_from_slice(ids);
            }
            _ => {
                return Err(Failure::Message(format!(
                    "'{keyword}' takes 'add' with options, or 'delete' or 'remove' with ids"
                )));
            }
        }
    }
    Ok(changes)
}
