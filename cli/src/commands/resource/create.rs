//! `resource create`: creates a primitive, alone or in a clone, group or bundle.

use super::clone;
use super::group::Position;
use crate::Done;
use crate::commands::{usage, wait};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups, Pairs};
use rhapsody_ops::resource::operations::OperationOptions;
use rhapsody_ops::resource::{bundle, create, create_as_clone, group};
use rhapsody_ops::table;

/// The keywords that introduce the primitive's operations and meta attributes.
const PRIMITIVE_KEYWORDS: &[&str] = &["op", "meta"];

/// The two grammars of this command.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Syntax {
    /// The grammar of published guides. It has `--group`, and `op` and `meta` apply to the primitive even if they
    /// follow the parent's keyword.
    Classic,
    /// The grammar of `--future`, in which everything after the parent's keyword applies to the parent.
    Future,
}

/// The parent of the new resource.
enum Parent {
    Clone { id: Option<String>, meta: Pairs },
    Group { id: String, position: Position },
    Bundle { id: String },
}

/// The arguments after the agent's name.
struct Arguments {
    options: Pairs,
    operations: Vec<OperationOptions>,
    meta: Pairs,
    parent: Option<Parent>,
}

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let [id, agent, rest @ ..] = words else { return Err(usage()) };
    let arguments = parse(context, rest)?;
    wait::check_option(context)?;
    let force = context.options.force();
    let primitive = create::Request {
        resource_id: id.clone(),
        resource_agent_name: agent.clone(),
        operation_list: arguments.operations,
        meta_attributes: arguments.meta,
        instance_attributes: arguments.options,
        allow_absent_agent: force,
        allow_invalid_operation: force,
        allow_invalid_instance_attributes: force,
        allow_not_suitable_command: force,
        use_default_operations: Some(!context.options.has("--no-default-ops")),
        ensure_disabled: context.options.has("--disabled"),
        enable_agent_self_validation: context.options.has("--agent-validation"),
    };
    match arguments.parent {
        None => context.change(table::RESOURCE_CREATE, &primitive),
        Some(parent) => create_in_parent(context, primitive, parent),
    }
}

fn create_in_parent(context: &mut Context, primitive: create::Request, parent: Parent) -> Done {
    let force = context.options.force();
    match parent {
        Parent::Clone { id, meta } => {
            let request = create_as_clone::Request {
                primitive,
                clone_meta_options: meta,
                clone_id: id,
                allow_incompatible_clone_meta_attributes: force,
            };
            context.change(table::RESOURCE_CREATE_AS_CLONE, &request)
        }
        Parent::Group { id, position } => {
            let request = group::CreateRequest {
                primitive,
                group_id: id,
                adjacent_resource_id: position.adjacent_id,
                put_after_adjacent: Some(position.is_after),
            };
            context.change(table::RESOURCE_CREATE_IN_GROUP, &request)
        }
        Parent::Bundle { id } => {
            let request =
                bundle::CreateInRequest { primitive, bundle_id: id, allow_not_accessible_resource: force };
            context.change(table::RESOURCE_CREATE_IN_BUNDLE, &request)
        }
    }
}

fn parse(context: &Context, words: &[String]) -> Result<Arguments, Failure> {
    let syntax = if context.options.has("--future") { Syntax::Future } else { Syntax::Classic };
    let sections = split_at_parent(context, words, syntax)?;
    let mut primitive = Groups::split(&sections.head, PRIMITIVE_KEYWORDS);
    let parent = match sections.groups.first() {
        Some((keyword, words)) => {
            let mut parent_words = Groups::split(words, PRIMITIVE_KEYWORDS);
            match syntax {
                Syntax::Future => refuse_late_keywords(keyword, &parent_words)?,
                Syntax::Classic => {
                    warn_of_late_keywords(keyword, &parent_words);
                    primitive.groups.append(&mut parent_words.groups);
                }
            }
            Some(match keyword.as_str() {
                "bundle" => bundle_parent(&parent_words.head)?,
                "group" => group_parent(context, &parent_words.head)?,
                _ => clone_parent(keyword, &parent_words, syntax)?,
            })
        }
        None => group_from_options(context, syntax)?,
    };
    let operations: Vec<&[String]> = primitive.each("op").collect();
    Ok(Arguments {
        options: grammar::pairs(&primitive.head)?,
        operations: grammar::operations(&operations)?,
        meta: grammar::pairs(&primitive.flat("meta"))?,
        parent,
    })
}

/// Splits the words at the keyword of the parent, and fails if more than one parent is given.
fn split_at_parent(context: &Context, words: &[String], syntax: Syntax) -> Result<Groups, Failure> {
    let has_group_option = context.options.value("--group").is_some();
    let sections = if has_group_option && syntax == Syntax::Classic {
        warn_of_group_options(context);
        // Together with `--group`, the word `group` is not a keyword.
        Groups::split(words, &["clone", "promotable", "bundle"])
    } else {
        Groups::split(words, &["clone", "promotable", "bundle", "group"])
    };
    if sections.groups.len() + usize::from(has_group_option) > 1 {
        let group = if syntax == Syntax::Future { "group" } else { "--group" };
        return Err(Failure::Message(format!(
            "you can specify only one of clone, promotable, bundle or {group}"
        )));
    }
    Ok(sections)
}

/// Returns whether `word` after the parent's `keyword` sets a clone's meta attributes in [`Syntax::Future`].
fn is_clone_meta(keyword: &str, word: &str) -> bool {
    word == "meta" && matches!(keyword, "clone" | "promotable")
}

/// Warns that `op` and `meta` after the parent's `keyword` apply to the primitive.
fn warn_of_late_keywords(keyword: &str, parent_words: &Groups) {
    for (word, settings) in [("op", "operations"), ("meta", "meta attributes")] {
        if !parent_words.has(word) {
            continue;
        }
        // `deprecated!` prints only if the program is called as `pcs`. But `clone meta ...` looks as if it set the
        // clone's attributes, so it gets a warning under any other name too.
        if is_clone_meta(keyword, word) && !crate::version::is_called_pcs() {
            eprintln!(
                "Warning: 'meta' after '{keyword}' sets those of the resource itself; add --future for the \
                 clone's"
            );
        } else {
            let future = if is_clone_meta(keyword, word) { "set those of the clone" } else { "be removed" };
            deprecated!(
                "'{word}' after '{keyword}' sets {settings} of the resource itself, but \
                 with --future it will {future}; write '{word}' before '{keyword}'"
            );
        }
    }
}

/// Refuses `op` and `meta` after the parent's `keyword`, except for a clone's own `meta`.
fn refuse_late_keywords(keyword: &str, parent_words: &Groups) -> Done {
    for (word, settings) in [("op", "op settings"), ("meta", "meta options")] {
        if parent_words.has(word) && !is_clone_meta(keyword, word) {
            return Err(Failure::Message(format!(
                "{settings} must be defined on the base resource, not the {keyword}"
            )));
        }
    }
    Ok(())
}

/// Parses the words after `bundle`.
fn bundle_parent(words: &[String]) -> Result<Parent, Failure> {
    match words {
        [id] => Ok(Parent::Bundle { id: id.clone() }),
        _ => Err(Failure::message("you have to specify exactly one bundle")),
    }
}

/// Parses `[ID] [NAME=VALUE...] [meta NAME=VALUE...]` after the keyword `clone` or `promotable`.
fn clone_parent(keyword: &str, words: &Groups, syntax: Syntax) -> Result<Parent, Failure> {
    let (id, bare_options) = grammar::leading_name(&words.head);
    if !bare_options.is_empty() {
        if syntax == Syntax::Future {
            return Err(usage());
        }
        deprecated!(
            "Options directly after '{keyword}' are deprecated; write 'meta' before them and add --future"
        );
    }
    let mut meta = grammar::pairs(bare_options)?;
    meta.extend(grammar::pairs(&words.flat("meta"))?);
    if keyword == "promotable" {
        clone::set_promotable(&mut meta)?;
    }
    Ok(Parent::Clone { id: id.cloned(), meta })
}

/// Parses `ID [before|after RESOURCE]` after the keyword `group`.
fn group_parent(context: &Context, words: &[String]) -> Result<Parent, Failure> {
    if context.options.has("--before") || context.options.has("--after") {
        return Err(usage());
    }
    let (id, position) = match words {
        [id] => (id, Position::END),
        [id, side, adjacent] if side == "before" => (id, Position::before(adjacent)),
        [id, side, adjacent] if side == "after" => (id, Position::after(adjacent)),
        [_, side] if side == "before" || side == "after" => {
            return Err(Failure::Message(format!("you have to specify exactly one resource after '{side}'")));
        }
        [_, _, _, second_side, _] if second_side == "before" || second_side == "after" => {
            return Err(Failure::message("you cannot specify both 'before' and 'after'"));
        }
        _ => return Err(Failure::message("you have to specify exactly one group")),
    };
    Ok(Parent::Group { id: id.clone(), position })
}

/// Parses the older form `--group ID [--before ID | --after ID]`. Returns `None` without `--group`.
fn group_from_options(context: &Context, syntax: Syntax) -> Result<Option<Parent>, Failure> {
    let Some(id) = context.options.value("--group") else {
        for name in ["--before", "--after"] {
            if context.options.has(name) {
                return Err(Failure::Message(format!("you cannot use {name} without --group")));
            }
        }
        return Ok(None);
    };
    if syntax == Syntax::Future {
        return Err(Failure::message("Specified option '--group' is not supported in this command"));
    }
    Ok(Some(Parent::Group { id: id.to_owned(), position: Position::from_options(context)? }))
}

/// Warns that `--group`, `--before` and `--after` are deprecated.
fn warn_of_group_options(context: &Context) {
    for (old, new) in [("--group", "group"), ("--before", "before"), ("--after", "after")] {
        if context.options.has(old) {
            deprecated!("'{old}' is deprecated; write '{new}' and add --future");
        }
    }
}
