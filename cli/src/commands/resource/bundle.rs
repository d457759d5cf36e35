//! `resource bundle create`, `reset` and `update`: configure container bundles.

use crate::Done;
use crate::commands::{usage, wait};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups, Pairs};
use rhapsody_ops::resource::bundle_config::Request;
use rhapsody_ops::{Call, table};

const KEYWORDS: &[&str] = &["container", "network", "port-map", "storage-map", "meta"];

fn base_request(context: &Context, id: &str) -> Request {
    Request {
        bundle_id: id.to_owned(),
        ensure_disabled: context.options.has("--disabled"),
        force_options: context.options.force(),
        ..Request::default()
    }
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

fn maps(groups: &Groups, keyword: &str) -> Result<Vec<Pairs>, Failure> {
    groups.each(keyword).map(grammar::pairs).collect()
}

pub fn create(context: &mut Context, words: &[String]) -> Done {
    create_or_reset(context, words, table::RESOURCE_BUNDLE_CREATE, true)
}

pub fn reset(context: &mut Context, words: &[String]) -> Done {
    create_or_reset(context, words, table::RESOURCE_BUNDLE_RESET, false)
}

fn create_or_reset(
    context: &mut Context,
    words: &[String],
    operation: Call<Request, ()>,
    takes_container_type: bool,
) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    let groups = split_keywords(rest)?;
    let mut container = groups.flat("container");
    let mut request = base_request(context, id);
    if takes_container_type {
        request.container_type = Some(match container.first().filter(|word| !word.contains('=')).cloned() {
            Some(kind) => {
                container.remove(0);
                kind
            }
            None => String::new(),
        });
    }
    request.container_options = grammar::pairs(&container)?;
    request.network_options = grammar::pairs(&groups.flat("network"))?;
    request.port_map_add = maps(&groups, "port-map")?;
    request.storage_map_add = maps(&groups, "storage-map")?;
    request.meta_attributes = grammar::pairs(&groups.flat("meta"))?;
    wait::check_option(context)?;
    context.change(operation, &request)
}

pub fn update(context: &mut Context, words: &[String]) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    let groups = split_keywords(rest)?;
    let mut request = base_request(context, id);
    request.container_options = grammar::pairs(&groups.flat("container"))?;
    request.network_options = grammar::pairs(&groups.flat("network"))?;
    request.meta_attributes = grammar::pairs(&groups.flat("meta"))?;
    (request.port_map_add, request.port_map_remove) = map_changes(&groups, "port-map")?;
    (request.storage_map_add, request.storage_map_remove) = map_changes(&groups, "storage-map")?;
    wait::check_option(context)?;
    context.change(table::RESOURCE_BUNDLE_UPDATE, &request)
}

/// Parses `KEYWORD add ...` and `KEYWORD remove|delete ID...` into the maps to add and the ids to remove.
fn map_changes(groups: &Groups, keyword: &str) -> Result<(Vec<Pairs>, Vec<String>), Failure> {
    let mut add = Vec::new();
    let mut remove = Vec::new();
    for words in groups.each(keyword) {
        match words.split_first() {
            Some((verb, options)) if verb == "add" && !options.is_empty() => {
                add.push(grammar::pairs(options)?)
            }
            Some((verb, ids)) if (verb == "remove" || verb == "delete") && !ids.is_empty() => {
                remove.extend(ids.iter().cloned());
            }
            _ => {
                return Err(Failure::Message(format!(
                    "'{keyword}' takes 'add' with options, or 'delete' or 'remove' with ids"
                )));
            }
        }
    }
    Ok((add, remove))
}
