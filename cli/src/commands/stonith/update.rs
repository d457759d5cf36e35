//! `stonith update`, `meta`, `op`, `enable` and `disable`: check that the ids name fence devices, and then change them
//! like resources.

use crate::Done;
use crate::commands::{resource, usage, wait};
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_ops::resource::switch::Request;
use rhapsody_ops::resource::tree;
use rhapsody_ops::table;

/// Fails if `words` name a resource that is not a fence device.
fn refuse_resources(context: &mut Context, words: &[String], verb: &str) -> Done {
    let names_resource = match context.cib()? {
        Some(cib) => words.iter().any(|id| tree::find(cib, id).is_some_and(|r| !tree::is_stonith(cib, r))),
        None => {
            let resources = resource::configured(context)?;
            words.iter().any(|word| {
                resource::ids(&resources).any(|id| id == word) && !resource::is_stonith(&resources, word)
            })
        }
    };
    match names_resource {
        true => Err(Failure::Message(format!(
            "This command does not accept resources. Please use 'rhapsody resource {verb}' instead."
        ))),
        false => Ok(()),
    }
}

pub fn update(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    refuse_resources(context, &words[..1], "update")?;
    resource::update::run(context, words)
}

pub fn meta(context: &mut Context, words: &[String]) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    refuse_resources(context, std::slice::from_ref(id), "meta")?;
    if rest.is_empty() {
        return Err(usage());
    }
    resource::update::change_meta(context, id, rest)
}

pub fn op_add(context: &mut Context, words: &[String]) -> Done {
    refuse_resources(context, words.get(..1).unwrap_or_default(), "op add")?;
    resource::update::add_operation(context, words)
}

pub fn op_remove(context: &mut Context, words: &[String]) -> Done {
    refuse_resources(context, words.get(..1).unwrap_or_default(), "op delete")?;
    resource::update::remove_operation(context, words)
}

pub fn switch(context: &mut Context, words: &[String], verb: &str) -> Done {
    if words.is_empty() {
        return Err(Failure::Message(format!("You must specify stonith resource(s) to {verb}")));
    }
    refuse_resources(context, words, verb)?;
    wait::check_option(context)?;
    let request = Request { resource_or_tag_ids: words.to_vec(), force_flags: context.force_flags() };
    match verb {
        "enable" => context.change(table::RESOURCE_ENABLE, &request),
        _ => context.change(table::RESOURCE_DISABLE, &request),
    }
}
