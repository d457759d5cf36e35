//! `resource description` and `stonith description`: show or set the description of a resource.

use crate::Done;
use crate::commands::{cib, usage};
use crate::context::Context;
use crate::failure::Failure;

pub fn run(context: &mut Context, words: &[String], stonith: bool) -> Done {
    let ([id] | [id, _]) = words else { return Err(usage()) };
    let resources = super::configured(context)?;
    let (what, other) = if stonith { ("stonith resource", "resource") } else { ("resource", "stonith") };
    if !super::ids(&resources).any(|other_id| other_id == id) {
        return Err(Failure::Message(format!("Unable to find {what}: '{id}'")));
    }
    if super::is_stonith(&resources, id) != stonith {
        return Err(Failure::Message(format!("'{id}' is not a {what}; use 'rhapsody {other} description'")));
    }
    cib::description(context, words)
}
