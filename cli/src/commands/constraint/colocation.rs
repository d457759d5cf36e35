//! `constraint colocation add` and `remove`, for constraints between two resources.

use super::warn_of_bare_score;
use crate::Done;
use crate::commands::{usage, usage_with};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Pairs};
use rhapsody_ops::constraint::colocation::{RemoveRequest, Request};
use rhapsody_ops::table;
use rhapsody_ops::values;

/// Runs `[ROLE] RESOURCE with [ROLE] RESOURCE [SCORE] [NAME=VALUE...]`.
pub fn add(context: &mut Context, words: &[String]) -> Done {
    if words.len() < 3 {
        return Err(usage());
    }
    let separator = words.iter().position(|word| word == "with").ok_or_else(usage)?;
    let (left, right) = (&words[..separator], &words[separator + 1..]);
    if right.iter().any(|word| word == "with") {
        return Err(usage_with(
            "Multiple 'with's cannot be specified.\n\
             Hint: 'constraint colocation set' takes more than two resources",
        ));
    }
    let (role, resource) = match left {
        [id] => (None, id),
        [role, id] => (Some(role), id),
        _ => return Err(usage()),
    };
    let (with_role, with, options) = match right {
        [role, id, rest @ ..] if !id.contains('=') && !values::is_score(id) => (Some(role), id, rest),
        [id, rest @ ..] => (None, id, rest),
        [] => return Err(usage()),
    };
    let request = Request {
        resource: resource.clone(),
        role: role.cloned(),
        with: with.clone(),
        with_role: with_role.cloned(),
        options: parse_options(options)?,
        force: context.options.force(),
    };
    context.change(table::CONSTRAINT_COLOCATION_ADD, &request)
}

/// Parses `[SCORE] [NAME=VALUE...]`.
fn parse_options(words: &[String]) -> Result<Pairs, Failure> {
    let mut words = words.to_vec();
    if let Some(score) = words.first_mut().filter(|first| !first.contains('=')) {
        warn_of_bare_score();
        score.insert_str(0, "score=");
    }
    grammar::pairs(&words)
}

pub fn remove(context: &mut Context, words: &[String]) -> Done {
    let [resource, with] = words else { return Err(usage()) };
    let request = RemoveRequest { resource: resource.clone(), with: with.clone() };
    context.change(table::CONSTRAINT_COLOCATION_REMOVE, &request)
}
