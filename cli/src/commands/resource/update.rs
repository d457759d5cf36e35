//! `resource update`, `meta`, `op add` and `op delete`: change an existing resource.

use crate::Done;
use crate::commands::{usage, wait};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups, Pairs};
use rhapsody_ops::resource::op::{AddRequest, RemoveRequest};
use rhapsody_ops::resource::update::{MetaRequest, Request};
use rhapsody_ops::table;

pub fn update(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    warn_of_stonith(context, words, "update")?;
    run(context, words)
}

/// Warns if the id, which is the first word, names a fence device. That is not an error, because automation written
/// for pcs 0.11 changes fence devices with these commands. Without further arguments it is refused.
fn warn_of_stonith(context: &mut Context, words: &[String], verb: &str) -> Done {
    if words.len() == 1 {
        return super::refuse_stonith(context, words, Some(verb));
    }
    if super::configured::has_stonith(context, &words[..1])? {
        deprecated!("'{}' is a fence device, please use 'stonith {verb}' instead", words[0]);
    }
    Ok(())
}

/// Removes a leading agent name, because scripts give `update` the arguments of `create`. A different agent is refused,
/// because it would not be applied.
fn without_agent<'a>(context: &mut Context, id: &str, words: &'a [String]) -> Result<&'a [String], Failure> {
    let Some((word, rest)) = words.split_first().filter(|(word, _)| !word.contains('=')) else {
        return Ok(words);
    };
    let resources = super::configured(context)?;
    let Some(agent) = resources
        .primitives
        .iter()
        .find(|primitive| primitive.id == id)
        .map(|primitive| &primitive.agent_name)
    else {
        return Ok(words);
    };
    let provider = agent.provider.as_ref().map(|provider| format!("{provider}:")).unwrap_or_default();
    let name = format!("{}:{provider}{}", agent.standard, agent.kind);
    if word.replace("::", ":") == name || word.eq_ignore_ascii_case(&agent.kind) {
        return Ok(rest);
    }
    if word.contains(':') {
        return Err(Failure::Message(format!(
            "the agent of '{id}' is {name}; to use {word}, delete it and create it again"
        )));
    }
    Ok(words)
}

/// Updates a resource or a fence device. `stonith update` also calls this.
pub fn run(context: &mut Context, words: &[String]) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    if rest.is_empty() {
        return Err(usage());
    }
    let parts = Groups::split(rest, &["op", "meta"]);
    let mut operations: Vec<Pairs> = Vec::new();
    for words in parts.each("op") {
        operations.extend(parse_operations(words)?);
    }
    wait::check_option(context)?;
    let request = Request {
        resource_id: id.clone(),
        instance_attributes: grammar::pairs(without_agent(context, id, &parts.head)?)?,
        meta_attributes: grammar::pairs(&parts.flat("meta"))?,
        operations,
        enable_agent_self_validation: context.options.has("--agent-validation"),
        force: context.options.force(),
    };
    context.change(table::RESOURCE_UPDATE, &request)
}

/// Parses the operations of `update`. One without options is skipped, because it changes nothing.
fn parse_operations(words: &[String]) -> Result<Vec<Pairs>, Failure> {
    let mut operations = Vec::new();
    let mut at = 0;
    while at < words.len() {
        let name = &words[at];
        let end =
            words[at + 1..].iter().position(|word| !word.contains('=')).map_or(words.len(), |n| at + 1 + n);
        if end > at + 1 {
            operations.push(operation(name, &words[at + 1..end])?);
        }
        at = end;
    }
    Ok(operations)
}

fn operation(name: &str, options: &[String]) -> Result<Pairs, Failure> {
    let mut operation = Pairs::new();
    operation.insert("name".to_owned(), name.to_owned());
    let given = grammar::pairs(options)?;
    if given.contains_key("name") {
        deprecated!(
            "'name=<value>' is deprecated in an operation; its first argument is \
             its name"
        );
    }
    operation.extend(given);
    Ok(operation)
}

pub fn meta(context: &mut Context, words: &[String]) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    warn_of_stonith(context, words, "meta")?;
    if rest.is_empty() {
        return Err(usage());
    }
    change_meta(context, id, rest)
}

/// Sets meta attributes of a resource or a fence device. `stonith meta` also calls this.
pub fn change_meta(context: &mut Context, id: &str, words: &[String]) -> Done {
    wait::check_option(context)?;
    let request = MetaRequest {
        resource_id: id.to_owned(),
        meta_attrs: grammar::pairs(words)?,
        force_flags: context.force_flags(),
    };
    context.change(table::RESOURCE_UPDATE_META, &request)
}

pub fn op_add(context: &mut Context, words: &[String]) -> Done {
    if let Some(id) = words.first() {
        super::refuse_stonith(context, std::slice::from_ref(id), Some("op add"))?;
    }
    add_operation(context, words)
}

pub fn add_operation(context: &mut Context, words: &[String]) -> Done {
    let [id, name, options @ ..] = words else { return Err(usage()) };
    if name.contains('=') {
        return Err(Failure::Message(format!("{name} does not appear to be a valid operation action")));
    }
    let request = AddRequest {
        resource_id: id.clone(),
        operation: operation(name, options)?,
        force: context.options.force(),
    };
    context.change(table::RESOURCE_OP_ADD, &request)
}

pub fn op_remove(context: &mut Context, words: &[String]) -> Done {
    if let Some(id) = words.first() {
        super::refuse_stonith(context, std::slice::from_ref(id), Some("op delete"))?;
    }
    remove_operation(context, words)
}

pub fn remove_operation(context: &mut Context, words: &[String]) -> Done {
    let request = match words {
        [] => return Err(usage()),
        [id] => RemoveRequest { id: id.clone(), operation: None },
        [id, name, options @ ..] => {
            let mut operation = Pairs::new();
            operation.insert("name".to_owned(), name.clone());
            operation.extend(grammar::pairs(options)?);
            RemoveRequest { id: id.clone(), operation: Some(operation) }
        }
    };
    context.change(table::RESOURCE_OP_REMOVE, &request)
}
