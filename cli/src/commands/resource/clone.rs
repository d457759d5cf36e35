//! `resource clone`, `promotable` and `unclone`: wrap a resource in a clone, or remove the clone.

use crate::Done;
use crate::commands::{usage, wait};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups, Pairs};
use rhapsody_ops::resource::clone::Request;
use rhapsody_ops::resource::unclone;
use rhapsody_ops::table;

pub fn clone(context: &mut Context, words: &[String]) -> Done {
    let request = parse(context, words, "clone")?;
    wait::check_option(context)?;
    context.change(table::RESOURCE_CLONE, &request)
}

pub fn promotable(context: &mut Context, words: &[String]) -> Done {
    let mut request = Request { promotable: true, ..parse(context, words, "promotable")? };
    set_promotable(&mut request.meta_attributes)?;
    wait::check_option(context)?;
    context.change(table::RESOURCE_CLONE, &request)
}

pub fn unclone(context: &mut Context, words: &[String]) -> Done {
    let [id] = words else { return Err(usage()) };
    wait::check_option(context)?;
    context.change(table::RESOURCE_UNCLONE, &unclone::Request { resource_id: id.clone() })
}

/// Adds the meta attribute that the keyword `promotable` stands for. Fails if the user has given it too.
pub(super) fn set_promotable(meta: &mut Pairs) -> Done {
    if meta.contains_key("promotable") {
        return Err(Failure::message("you cannot specify both promotable option and promotable keyword"));
    }
    meta.insert("promotable".to_owned(), "true".to_owned());
    Ok(())
}

/// Parses `ID [CLONE_ID] [meta NAME=VALUE...]` into the request for a plain clone. `verb` is used in a warning.
fn parse(context: &Context, words: &[String], verb: &str) -> Result<Request, Failure> {
    let [id, rest @ ..] = words else { return Err(usage()) };
    let groups = Groups::split(rest, &["meta"]);
    let (clone_id, bare_options) = grammar::leading_name(&groups.head);
    if !bare_options.is_empty() {
        deprecated!("Write 'meta' before the {verb} options; leaving it out is deprecated");
    }
    let mut meta_attributes = grammar::pairs(bare_options)?;
    meta_attributes.extend(grammar::pairs(&groups.flat("meta"))?);
    Ok(Request {
        resource_id: id.clone(),
        clone_id: clone_id.cloned(),
        meta_attributes,
        allow_incompatible_clone_meta_attributes: context.options.force(),
        promotable: false,
    })
}
