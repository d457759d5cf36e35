//! `resource status`, `stonith status` and `status resources`: print the state of resources or fence devices.

use crate::Done;
use crate::colour;
use crate::commands::{status, usage};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar;
use rhapsody_ops::table;
use rhapsody_ops::tag::{ConfigRequest, Tags};
use rhapsody_status::{Entry, Status};

pub fn resources(context: &mut Context, words: &[String]) -> Done {
    let text = text(context, words, false)?;
    colour::print_status(context, text.trim_end())
}

pub fn stonith(context: &mut Context, words: &[String]) -> Done {
    let text = text(context, words, true)?;
    colour::print_status(context, text.trim_end())?;
    if words.is_empty() {
        crate::commands::stonith::print_levels_after(context)?;
    }
    Ok(())
}

fn text(context: &mut Context, words: &[String], stonith: bool) -> Result<String, Failure> {
    // The first word without `=` is the id, at any position. All other words are `name=value`.
    let mut named: Vec<String> = words.to_vec();
    let id = named.iter().position(|word| !word.contains('=')).map(|at| named.remove(at));
    let mut pairs = grammar::pairs(&named)?;
    let node = pairs.shift_remove("node");
    if !pairs.is_empty() {
        return Err(usage());
    }
    let node = match node {
        Some(node) if node.is_empty() => return Err(Failure::message("missing value of 'node' option")),
        node => node,
    };
    let hide_inactive = context.options.has("--hide-inactive");
    let mut model = status::model(context)?;
    if let Some(id) = &id {
        return status_of(context, &model, id, hide_inactive, node.as_deref());
    }
    let filtered = hide_inactive || node.is_some();
    if filtered && shows_no_resource(&model.pcs_resources_text(hide_inactive, None, node.as_deref())) {
        return Ok(NOTHING_ACTIVE.to_owned());
    }
    model.resources.retain(|entry| is_stonith(entry) == stonith);
    let text = model.pcs_resources_text(hide_inactive, None, node.as_deref());
    if shows_no_resource(&text) {
        let none = if stonith { "NO stonith devices configured" } else { "NO resources configured" };
        return Ok(none.to_owned());
    }
    Ok(text)
}

const NOTHING_ACTIVE: &str = "No active resources";

/// Returns whether the status text shows no resource.
fn shows_no_resource(text: &str) -> bool {
    let sentence = text.trim().trim_start_matches("* ");
    matches!(sentence, "" | NOTHING_ACTIVE | "No resources" | "NO resources configured")
}

fn is_stonith(entry: &Entry) -> bool {
    matches!(entry, Entry::Resource(resource) if resource.agent.starts_with("stonith:"))
}

/// Returns the status of one resource, or of all resources of a tag.
fn status_of(
    context: &mut Context,
    model: &Status,
    id: &str,
    hide_inactive: bool,
    node: Option<&str>,
) -> Result<String, Failure> {
    if !model.find(id).is_empty() || model.resources.iter().any(|entry| entry.id() == id) {
        let text = model.pcs_resources_text(hide_inactive, Some(id), node);
        return Ok(if shows_no_resource(&text) { NOTHING_ACTIVE.to_owned() } else { text });
    }
    let tags: Tags = context.run(table::TAG_GET_CONFIG_DTO, &ConfigRequest::default())?;
    let Some(tag) = tags.tags.iter().find(|tag| tag.id == id) else {
        return Err(Failure::Message(format!("resource or tag id '{id}' not found")));
    };
    let mut text = String::new();
    for entry in &model.resources {
        for member in tag.idref_list.iter().filter(|member| contains_id(entry, member)) {
            let member_text = model.pcs_resources_text(hide_inactive, Some(member), node);
            if !shows_no_resource(&member_text) {
                text.push_str(&member_text);
            }
        }
    }
    Ok(if text.is_empty() { NOTHING_ACTIVE.to_owned() } else { text })
}

fn contains_id(entry: &Entry, id: &str) -> bool {
    entry.id() == id || entry.primitives().iter().any(|resource| resource.id == id || resource.instance == id)
}
