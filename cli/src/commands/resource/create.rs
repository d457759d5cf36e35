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
enum Place {
    Alone,
    Clone { id: Option<String>, meta: Pairs },
    Group { id: String, adjacent: Option<String>, after: bool },
    Bundle { id: String },
}

struct Words {
    options: Pairs,
    operations: Vec<OperationOptions>,
    meta: Pairs,
    place: Place,
}

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let [id, agent, rest @ ..] = words else { return Err(usage()) };
    let parsed = parse(context, rest)?;
    wait::refuse_on_file(context)?;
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
    match parsed.place {
        Place::Alone => context.change(table::RESOURCE_CREATE, &primitive)?,
        Place::Clone { id, meta } => {
            let request = create_as_clone::Request {
                primitive,
                clone_meta_options: meta,
                clone_id: id,
                allow_incompatible_clone_meta_attributes: force,
            };
            context.change(table::RESOURCE_CREATE_AS_CLONE, &request)?
        }
        Place::Group { id, adjacent, after } => {
            let request = group::CreateRequest {
                primitive,
                group_id: id,
                adjacent_resource_id: adjacent,
                put_after_adjacent: Some(after),
            };
            context.change(table::RESOURCE_CREATE_IN_GROUP, &request)?
        }
        Place::Bundle { id } => {
            let request =
                bundle::CreateInRequest { primitive, bundle_id: id, allow_not_accessible_resource: force };
            context.change(table::RESOURCE_CREATE_IN_BUNDLE, &request)?
        }
    };
    Ok(())
}

/// Parses the words after the agent's name.
fn parse(context: &Context, words: &[String]) -> Result<Words, Failure> {
    let future = context.options.has("--future");
    let with_option = context.options.value("--group").is_some();
    let outer = ["clone", "promotable", "bundle", "group"];
    let keywords: &[&str] = if future || !with_option { &outer } else { &outer[..3] };
    let parts = Groups::split(words, keywords);
    let own = Groups::split(&parts.head, &INNER);
    if with_option && !future {
        warn_group_options(context);
    }
    if parts.groups.len() + usize::from(with_option) > 1 {
        let group = if future { "group" } else { "--group" };
        return Err(Failure::Message(format!(
            "you can specify only one of clone, promotable, bundle or {group}"
        )));
    }
    let mut op_parts: Vec<Vec<String>> = own.each("op").map(<[String]>::to_vec).collect();
    let mut meta_words = own.flat("meta");
    let place = match parts.groups.first() {
        Some((keyword, words)) => {
            let mut inner = Groups::split(words, &INNER);
            if future {
                refuse_inner(keyword, &inner)?;
            } else {
                warn_inner(keyword, &inner);
                op_parts.extend(inner.each("op").map(<[String]>::to_vec));
                meta_words.extend(inner.flat("meta"));
                inner.groups.clear();
            }
            match keyword.as_str() {
                "bundle" => match inner.head.as_slice() {
                    [id] => Place::Bundle { id: id.clone() },
                    _ => return Err(Failure::message("you have to specify exactly one bundle")),
                },
                "group" => group_place(context, &inner.head)?,
                _ => clone_place(keyword, &inner, future)?,
            }
        }
        None => option_group(context, future)?,
    };
    let occurrences: Vec<&[String]> = op_parts.iter().map(Vec::as_slice).collect();
    Ok(Words {
        options: grammar::pairs(&own.head)?,
        operations: grammar::operations(&occurrences)?,
        meta: grammar::pairs(&meta_words)?,
        place,
    })
}

/// Keywords that may follow `clone ID`, as in published guides, and still apply to the primitive.
const INNER: [&str; 2] = ["op", "meta"];

/// Warns of `op` and `meta` after the parent's keyword. They apply to the primitive, but with `--future` a clone's
/// `meta` applies to the clone.
fn warn_inner(keyword: &str, inner: &Groups) {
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

fn refuse_inner(keyword: &str, inner: &Groups) -> Result<(), Failure> {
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

fn clone_place(keyword: &str, words: &Groups, future: bool) -> Result<Place, Failure> {
    let (id, rest) = match words.head.split_first() {
        Some((first, rest)) if !first.contains('=') => (Some(first.clone()), rest),
        _ => (None, words.head.as_slice()),
    };
    let mut all = Pairs::new();
    if !rest.is_empty() {
        if future {
            return Err(usage());
        }
        deprecated!(
            "Options directly after '{keyword}' are deprecated; write 'meta' before \
             them and add --future"
        );
        all.extend(grammar::pairs(rest)?);
    }
    all.extend(grammar::pairs(&words.flat("meta"))?);
    if keyword == "promotable" {
        if all.contains_key("promotable") {
            return Err(Failure::message("you cannot specify both promotable option and promotable keyword"));
        }
        all.insert("promotable".to_owned(), "true".to_owned());
    }
    Ok(Place::Clone { id, meta: all })
}

/// Parses `group ID [before|after RESOURCE]`.
fn group_place(context: &Context, words: &[String]) -> Result<Place, Failure> {
    if context.options.has("--before") || context.options.has("--after") {
        return Err(usage());
    }
    let [id, rest @ ..] = words else {
        return Err(Failure::message("you have to specify exactly one group"));
    };
    let place = |adjacent: Option<String>, after: bool| Place::Group { id: id.clone(), adjacent, after };
    match rest {
        [] => Ok(place(None, true)),
        [word, adjacent] if word == "before" => Ok(place(Some(adjacent.clone()), false)),
        [word, adjacent] if word == "after" => Ok(place(Some(adjacent.clone()), true)),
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
fn option_group(context: &Context, future: bool) -> Result<Place, Failure> {
    let options = &context.options;
    let Some(id) = options.value("--group") else {
        for name in ["--before", "--after"] {
            if options.has(name) {
                return Err(Failure::Message(format!("you cannot use {name} without --group")));
            }
        }
        return Ok(Place::Alone);
    };
    if future {
        return Err(Failure::message("Specified option '--group' is not supported in this command"));
    }
    let (adjacent, after) = super::group::adjacent(context)?;
    Ok(Place::Group { id: id.to_owned(), adjacent, after })
}

/// Warns that `--group`, `--before` and `--after` are deprecated.
fn warn_group_options(context: &Context) {
    for (old, new) in [("--group", "group"), ("--before", "before"), ("--after", "after")] {
        if context.options.has(old) {
            deprecated!("'{old}' is deprecated; write '{new}' and add --future");
        }
    }
}
