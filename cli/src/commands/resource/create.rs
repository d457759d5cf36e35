//! `resource create`: creates a primitive, alone or in a clone, group or bundle.

use crate::Done;
use crate::commands::{usage, wait};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups, Pairs};
use rhapsody_ops::resource::operations::OperationOptions;
use rhapsody_ops::resource::{bundle, create, create_as_clone, group};
use rhapsody_ops::table;

/// The parent of the new resource.
enum Parent {
    Alone,
    Clone { id: Option<String>, meta: Pairs },
    Group { id: String, adjacent: Option<String>, after: bool },
    Bundle { id: String },
}

struct Arguments {
    options: Pairs,
    operations: Vec<OperationOptions>,
    meta: Pairs,
    parent: Parent,
}

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let [id, agent, rest @ ..] = words else { return Err(usage()) };
    let parsed = parse(context, rest)?;
    wait::check_option(context)?;
    let force = context.options.force();
    let primitive = create::Request {
        resource_id: id.clone(),
        resource_agent_name: agent.clone(),
        operation_list: parsed.operations,
        meta_attributes: parsed.meta,
        instance_attributes: parsed.options,
        allow_absent_agent: force,
        allow_invalid_operation: force,
        allow_invalid_instance_attributes: force,
        allow_not_suitable_command: force,
        use_default_operations: Some(!context.options.has("--no-default-ops")),
        ensure_disabled: context.options.has("--disabled"),
        enable_agent_self_validation: context.options.has("--agent-validation"),
    };
    match parsed.parent {
        Parent::Alone => context.change(table::RESOURCE_CREATE, &primitive)?,
        Parent::Clone { id, meta } => {
            let request = create_as_clone::Request {
                primitive,
                clone_meta_options: meta,
                clone_id: id,
                allow_incompatible_clone_meta_attributes: force,
            };
            context.change(table::RESOURCE_CREATE_AS_CLONE, &request)?
        }
        Parent::Group { id, adjacent, after } => {
            let request = group::CreateRequest {
                primitive,
                group_id: id,
                adjacent_resource_id: adjacent,
                put_after_adjacent: Some(after),
            };
            context.change(table::RESOURCE_CREATE_IN_GROUP, &request)?
        }
        Parent::Bundle { id } => {
            let request =
                bundle::CreateInRequest { primitive, bundle_id: id, allow_not_accessible_resource: force };
            context.change(table::RESOURCE_CREATE_IN_BUNDLE, &request)?
        }
    };
    Ok(())
}

/// Parses the words after the agent's name.
fn parse(context: &Context, words: &[String]) -> Result<Arguments, Failure> {
    let future = context.options.has("--future");
    let has_group_option = context.options.value("--group").is_some();
    let parent_keywords = ["clone", "promotable", "bundle", "group"];
    // With the option `--group`, the word `group` is no keyword.
    let keywords: &[&str] =
        if future || !has_group_option { &parent_keywords } else { &parent_keywords[..3] };
    let groups = Groups::split(words, keywords);
    let primitive = Groups::split(&groups.head, &PRIMITIVE_KEYWORDS);
    if has_group_option && !future {
        warn_group_options(context);
    }
    if groups.groups.len() + usize::from(has_group_option) > 1 {
        let group = if future { "group" } else { "--group" };
        return Err(Failure::Message(format!(
            "you can specify only one of clone, promotable, bundle or {group}"
        )));
    }
    let mut op_parts: Vec<Vec<String>> = primitive.each("op").map(<[String]>::to_vec).collect();
    let mut meta_words = primitive.flat("meta");
    let parent = match groups.groups.first() {
        Some((keyword, words)) => {
            let mut inner = Groups::split(words, &PRIMITIVE_KEYWORDS);
            if future {
                refuse_late_keywords(keyword, &inner)?;
            } else {
                warn_of_late_keywords(keyword, &inner);
                op_parts.extend(inner.each("op").map(<[String]>::to_vec));
                meta_words.extend(inner.flat("meta"));
                inner.groups.clear();
            }
            match keyword.as_str() {
                "bundle" => match inner.head.as_slice() {
                    [id] => Parent::Bundle { id: id.clone() },
                    _ => return Err(Failure::message("you have to specify exactly one bundle")),
                },
                "group" => group_parent(context, &inner.head)?,
                _ => clone_parent(keyword, &inner, future)?,
            }
        }
        None => group_from_options(context, future)?,
    };
    let occurrences: Vec<&[String]> = op_parts.iter().map(Vec::as_slice).collect();
    Ok(Arguments {
        options: grammar::pairs(&primitive.head)?,
        operations: grammar::operations(&occurrences)?,
        meta: grammar::pairs(&meta_words)?,
        parent,
    })
}

/// Keywords that may follow `clone ID`, as in published guides, and still apply to the primitive.
const PRIMITIVE_KEYWORDS: [&str; 2] = ["op", "meta"];

/// Warns of `op` and `meta` after the parent's keyword. They apply to the primitive, but with `--future` a clone's
/// `meta` applies to the clone.
fn warn_of_late_keywords(keyword: &str, inner: &Groups) {
    let clone = keyword == "clone" || keyword == "promotable";
    for (word, what) in [("op", "operations"), ("meta", "meta attributes")] {
        if inner.has(word) && clone && word == "meta" && !crate::version::is_called_pcs() {
            eprintln!(
                "Warning: 'meta' after '{keyword}' sets those of the resource itself; add --future for the clone's"
            );
        } else if inner.has(word) {
            let future = if clone && word == "meta" { "set those of the clone" } else { "be removed" };
            deprecated!(
                "'{word}' after '{keyword}' sets {what} of the resource itself, but \
                 with --future it will {future}; write '{word}' before '{keyword}'"
            );
        }
    }
}

/// With `--future`, refuses `op` and `meta` after the parent's keyword, except for a clone's own `meta`.
fn refuse_late_keywords(keyword: &str, inner: &Groups) -> Result<(), Failure> {
    let clone = keyword == "clone" || keyword == "promotable";
    for (word, what) in [("op", "op settings"), ("meta", "meta options")] {
        if inner.has(word) && !(clone && word == "meta") {
            return Err(Failure::Message(format!(
                "{what} must be defined on the base resource, not the {keyword}"
            )));
        }
    }
    Ok(())
}

fn clone_parent(keyword: &str, words: &Groups, future: bool) -> Result<Parent, Failure> {
    let (id, rest) = match words.head.split_first() {
        Some((first, rest)) if !first.contains('=') => (Some(first.clone()), rest),
        _ => (None, words.head.as_slice()),
    };
    let mut meta = Pairs::new();
    if !rest.is_empty() {
        if future {
            return Err(usage());
        }
        deprecated!(
            "Options directly after '{keyword}' are deprecated; write 'meta' before \
             them and add --future"
        );
        meta.extend(grammar::pairs(rest)?);
    }
    meta.extend(grammar::pairs(&words.flat("meta"))?);
    if keyword == "promotable" {
        if meta.contains_key("promotable") {
            return Err(Failure::message("you cannot specify both promotable option and promotable keyword"));
        }
        meta.insert("promotable".to_owned(), "true".to_owned());
    }
    Ok(Parent::Clone { id, meta })
}

/// Parses `group ID [before|after RESOURCE]`.
fn group_parent(context: &Context, words: &[String]) -> Result<Parent, Failure> {
    if context.options.has("--before") || context.options.has("--after") {
        return Err(usage());
    }
    let [id, rest @ ..] = words else {
        return Err(Failure::message("you have to specify exactly one group"));
    };
    let parent = |adjacent: Option<String>, after: bool| Parent::Group { id: id.clone(), adjacent, after };
    match rest {
        [] => Ok(parent(None, true)),
        [word, adjacent] if word == "before" => Ok(parent(Some(adjacent.clone()), false)),
        [word, adjacent] if word == "after" => Ok(parent(Some(adjacent.clone()), true)),
        [word] if word == "before" || word == "after" => {
            Err(Failure::Message(format!("you have to specify exactly one resource after '{word}'")))
        }
        [_, _, word, _] if word == "before" || word == "after" => {
            Err(Failure::message("you cannot specify both 'before' and 'after'"))
        }
        _ => Err(Failure::message("you have to specify exactly one group")),
    }
}

/// Parses the older form `--group ID [--before ID | --after ID]`.
fn group_from_options(context: &Context, future: bool) -> Result<Parent, Failure> {
    let options = &context.options;
    let Some(id) = options.value("--group") else {
        for name in ["--before", "--after"] {
            if options.has(name) {
                return Err(Failure::Message(format!("you cannot use {name} without --group")));
            }
        }
        return Ok(Parent::Alone);
    };
    if future {
        return Err(Failure::message("Specified option '--group' is not supported in this command"));
    }
    let (adjacent, after) = super::group::adjacent(context)?;
    Ok(Parent::Group { id: id.to_owned(), adjacent, after })
}

/// Warns that `--group`, `--before` and `--after` are deprecated.
fn warn_group_options(context: &Context) {
    for (old, new) in [("--group", "group"), ("--before", "before"), ("--after", "after")] {
        if context.options.has(old) {
            deprecated!("'{old}' is deprecated; write '{new}' and add --future");
        }
    }
}
