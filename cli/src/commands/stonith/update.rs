//! `stonith update`, `meta`, `op`, `enable` and `disable`: check that the ids name fence devices, and then change them
//! like resources.

use crate::Done;
use crate::commands::resource::configured::{self, ResourceKind};
use crate::commands::{resource, usage};
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_ops::table;

pub fn update(context: &mut Context, words: &[String]) -> Done {
    let [id, ..] = words else { return Err(usage()) };
    refuse_resources(context, std::slice::from_ref(id), "update")?;
    resource::update::update_resource(context, words)
}

pub fn meta(context: &mut Context, words: &[String]) -> Done {
    let [id, ..] = words else { return Err(usage()) };
    refuse_resources(context, std::slice::from_ref(id), "meta")?;
    resource::update::update_meta(context, words)
}

pub fn op_add(context: &mut Context, words: &[String]) -> Done {
    refuse_resources(context, words.get(..1).unwrap_or_default(), "op add")?;
    resource::update::add_operation(context, words)
}

pub fn op_remove(context: &mut Context, words: &[String]) -> Done {
    refuse_resources(context, words.get(..1).unwrap_or_default(), "op delete")?;
    resource::update::remove_operation(context, words)
}

pub fn enable(context: &mut Context, ids: &[String]) -> Done {
    check_ids(context, ids, "enable")?;
    resource::switch::change_target_role(context, ids, table::RESOURCE_ENABLE)
}

pub fn disable(context: &mut Context, ids: &[String]) -> Done {
    check_ids(context, ids, "disable")?;
    resource::switch::change_target_role(context, ids, table::RESOURCE_DISABLE)
}

/// Requires at least one id, and refuses ordinary resources.
fn check_ids(context: &mut Context, ids: &[String], verb: &str) -> Done {
    if ids.is_empty() {
        return Err(Failure::Message(format!("You must specify stonith resource(s) to {verb}")));
    }
    refuse_resources(context, ids, verb)
}

/// Fails if one of `ids` names a resource that is not a fence device. The error suggests `resource VERB`.
fn refuse_resources(context: &mut Context, ids: &[String], verb: &str) -> Done {
    configured::refuse_kind(context, ids, ResourceKind::Ordinary, Some(verb))
}
