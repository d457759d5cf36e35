//! `resource update`, `meta`, `op add` and `op delete`: change an existing resource.

use super::configured::{self, ResourceKind};
use crate::Done;
use crate::commands::{usage, wait};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups, Pairs};
use rhapsody_ops::resource::op::{AddRequest, RemoveRequest};
use rhapsody_ops::resource::update::{MetaRequest, Request};
use rhapsody_ops::table;

pub fn update(context: &mut Context, words: &[String]) -> Done {
    check_for_fence_device(context, words, "update")?;
    update_resource(context, words)
}

pub fn meta(context: &mut Context, words: &[String]) -> Done {
    check_for_fence_device(context, words, "meta")?;
    update_meta(context, words)
}

pub fn op_add(context: &mut Context, words: &[String]) -> Done {
    let [id, ..] = words else { return Err(usage()) };
    configured::refuse_fence_devices(context, std::slice::from_ref(id), Some("op add"))?;
    add_operation(context, words)
}

pub fn op_remove(context: &mut Context, words: &[String]) -> Done {
    let [id, ..] = words else { return Err(usage()) };
    configured::refuse_fence_devices(context, std::slice::from_ref(id), Some("op delete"))?;
    remove_operation(context, words)
}

/// Warns if the id, which is the first word, names a fence device. That is not an error, because automation written
/// for pcs 0.11 changes fence devices with these commands. A fence device without further arguments is refused.
fn check_for_fence_device(context: &mut Context, words: &[String], verb: &str) -> Done {
    match words {
        [] => Err(usage()),
        [_] => configured::refuse_fence_devices(context, words, Some(verb)),
        [id, ..] => {
            if configured::any_of_kind(context, std::slice::from_ref(id), ResourceKind::FenceDevice)? {
                deprecated!("'{id}' is a fence device, please use 'stonith {verb}' instead");
            }
            Ok(())
        }
    }
}

/// Runs `update` for a resource or a fence device.
pub fn update_resource(context: &mut Context, words: &[String]) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    if rest.is_empty() {
        return Err(usage());
    }
    let groups = Groups::split(rest, &["op", "meta"]);
    let mut operations = Vec::new();
    for (name, options) in groups.each("op").flat_map(grammar::split_operations) {
        // An operation without options changes nothing.
        if !options.is_empty() {
            operations.push(parse_operation(name, options)?);
        }
    }
    wait::check_option(context)?;
    let request = Request {
        resource_id: id.clone(),
        instance_attributes: grammar::pairs(without_agent(context, id, &groups.head)?)?,
        meta_attributes: grammar::pairs(&groups.flat("meta"))?,
        operations,
        enable_agent_self_validation: context.options.has("--agent-validation"),
        force: context.options.force(),
    };
    context.change(table::RESOURCE_UPDATE, &request)
}

/// Removes a leading agent name, because scripts give `update` the arguments of `create`. A different agent is refused,
/// because it would not be applied.
fn without_agent<'a>(context: &mut Context, id: &str, words: &'a [String]) -> Result<&'a [String], Failure> {
    let (Some(word), rest) = grammar::leading_name(words) else { return Ok(words) };
    let resources = configured::resources(context)?;
    let Some(primitive) = configured::find_primitive(&resources, id) else { return Ok(words) };
    let agent = &primitive.agent_name;
    // The agent may also be written as `ocf::heartbeat:IPaddr2`, or as its type alone.
    if word.replace("::", ":") == agent.to_string() || word.eq_ignore_ascii_case(&agent.kind) {
        return Ok(rest);
    }
    if word.contains(':') {
        return Err(Failure::Message(format!(
            "the agent of '{id}' is {agent}; to use {word}, delete it and create it again"
        )));
    }
    Ok(words)
}

/// Runs `meta` for a resource or a fence device.
pub fn update_meta(context: &mut Context, words: &[String]) -> Done {
    let [id, attributes @ ..] = words else { return Err(usage()) };
    if attributes.is_empty() {
        return Err(usage());
    }
    wait::check_option(context)?;
    let request = MetaRequest {
        resource_id: id.clone(),
        meta_attrs: grammar::pairs(attributes)?,
        force_flags: context.force_flags(),
    };
    context.change(table::RESOURCE_UPDATE_META, &request)
}

/// Runs `op add` for a resource or a fence device.
pub fn add_operation(context: &mut Context, words: &[String]) -> Done {
    let [id, name, options @ ..] = words else { return Err(usage()) };
    if name.contains('=') {
        return Err(Failure::Message(format!("{name} does not appear to be a valid operation action")));
    }
    let request = AddRequest {
        resource_id: id.clone(),
        operation: parse_operation(name, options)?,
        force: context.options.force(),
    };
    context.change(table::RESOURCE_OP_ADD, &request)
}

/// Runs `op delete` for a resource or a fence device. A single word is the id of the operation.
pub fn remove_operation(context: &mut Context, words: &[String]) -> Done {
    let (id, operation) = match words {
        [] => return Err(usage()),
        [id] => (id, None),
        [id, name, options @ ..] => (id, Some(grammar::operation(name, grammar::pairs(options)?))),
    };
    context.change(table::RESOURCE_OP_REMOVE, &RemoveRequest { id: id.clone(), operation })
}

fn parse_operation(name: &str, words: &[String]) -> Result<Pairs, Failure> {
    let options = grammar::pairs(words)?;
    if options.contains_key("name") {
        deprecated!("'name=<value>' is deprecated in an operation; its first argument is its name");
    }
    Ok(grammar::operation(name, options))
}
