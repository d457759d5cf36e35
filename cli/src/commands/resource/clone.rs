//! `resource clone`, `promotable` and `unclone`: wrap a resource in a clone, or remove the clone.

use crate::Done;
use crate::commands::{usage, wait};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar;
use rhapsody_ops::resource::clone::Request;
use rhapsody_ops::resource::unclone;
use rhapsody_ops::table;

pub fn clone(context: &mut Context, words: &[String]) -> Done {
    run(context, words, false)
}

pub fn promotable(context: &mut Context, words: &[String]) -> Done {
    run(context, words, true)
}

fn run(context: &mut Context, words: &[String], promotable: bool) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    let (clone_id, rest) = match rest {
        [first, rest @ ..] if first != "meta" && !first.contains('=') => (Some(first.clone()), rest),
        _ => (None, rest),
    };
    let groups = grammar::Groups::split(rest, &["meta"]);
    let mut meta = grammar::Pairs::new();
    if !groups.head.is_empty() {
        let word = if promotable { "promotable" } else { "clone" };
        deprecated!("Write 'meta' before the {word} options; leaving it out is deprecated");
        meta.extend(grammar::pairs(&groups.head)?);
    }
    meta.extend(grammar::pairs(&groups.flat("meta"))?);
    if promotable {
        if meta.contains_key("promotable") {
            return Err(Failure::message("you cannot specify both promotable option and promotable keyword"));
        }
        meta.insert("promotable".to_owned(), "true".to_owned());
    }
    wait::check_option(context)?;
    let request = Request {
        resource_id: id.clone(),
        clone_id,
        meta_attributes: meta,
        allow_incompatible_clone_meta_attributes: context.options.force(),
        promotable,
    };
    context.change(table::RESOURCE_CLONE, &request)
}

pub fn unclone(context: &mut Context, words: &[String]) -> Done {
    let [id] = words else { return Err(usage()) };
    wait::check_option(context)?;
    context.change(table::RESOURCE_UNCLONE, &unclone::Request { resource_id: id.clone() })
}
