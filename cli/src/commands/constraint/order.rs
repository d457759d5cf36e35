//! `constraint order`: creates an order constraint between two resources.

use crate::Done;
use crate::commands::{usage, usage_with};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar;
use rhapsody_ops::constraint::order::Request;
use rhapsody_ops::table;

/// Runs `[ACTION] RESOURCE then [ACTION] RESOURCE [NAME=VALUE...]`. Without arguments, lists the order constraints.
pub fn run(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return super::config::order(context, words);
    }
    let separator = words.iter().position(|word| word == "then").ok_or_else(usage)?;
    let (left, right) = (&words[..separator], &words[separator + 1..]);
    if right.iter().any(|word| word == "then") {
        return Err(usage_with(
            "Multiple 'then's cannot be specified.\n\
             Hint: 'constraint order set' takes more than two resources",
        ));
    }
    let (first, []) = parse_side(left)? else { return Err(usage()) };
    let (then, options) = parse_side(right)?;
    let request = Request {
        first: first.resource,
        first_action: first.action,
        then: then.resource,
        then_action: then.action,
        options: grammar::pairs(options)?,
        force: context.options.force(),
    };
    context.change(table::CONSTRAINT_ORDER_ADD, &request)
}

/// One of the two actions that are ordered.
struct Side {
    action: Option<String>,
    resource: String,
}

/// Parses `[ACTION] RESOURCE`, and returns the remaining words too.
fn parse_side(words: &[String]) -> Result<(Side, &[String]), Failure> {
    match words {
        [action, id, rest @ ..] if !id.contains('=') => {
            Ok((Side { action: Some(action.clone()), resource: id.clone() }, rest))
        }
        [id, rest @ ..] => Ok((Side { action: None, resource: id.clone() }, rest)),
        [] => Err(usage()),
    }
}
