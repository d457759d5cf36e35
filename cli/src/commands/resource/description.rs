//! `resource description` and `stonith description`: show or set the description of a resource.

use super::configured::{self, ResourceKind};
use crate::Done;
use crate::commands::{cib, usage};
use crate::context::Context;
use crate::failure::Failure;

/// Parses `ID [TEXT]`. The id must name a resource of the given kind.
pub fn run(context: &mut Context, words: &[String], kind: ResourceKind) -> Done {
    let ([id] | [id, _]) = words else { return Err(usage()) };
    let label = kind.label();
    match configured::kind_of(&configured::resources(context)?, id) {
        None => Err(Failure::Message(format!("Unable to find {label}: '{id}'"))),
        Some(actual) if actual != kind => Err(Failure::Message(format!(
            "'{id}' is not a {label}; use 'rhapsody {} description'",
            actual.noun()
        ))),
        Some(_) => cib::description(context, words),
    }
}
