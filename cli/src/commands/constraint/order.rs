//! `constraint order`: creates an order constraint between two resources.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar;
use rhapsody_ops::constraint::order::Request;
use rhapsody_ops::table;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return super::config::order(context, words);
    }
    let then = words.iter().position(|word| word == "then").ok_or_else(usage)?;
    let (first, rest) = words.split_at(then);
    let rest = &rest[1..];
    if rest.iter().any(|word| word == "then") {
        return Err(Failure::Usage {
            problem: Some(
                "Multiple 'then's cannot be specified.\nHint: 'constraint order set' takes more than two \
                 resources"
                    .to_owned(),
            ),
            usage: String::new(),
        });
    }
    let (first_action, first, extra) = side(first)?;
    if !extra.is_empty() {
        return Err(usage());
    }
    let (then_action, then, options) = side(rest)?;
    let request = Request {
        first,
        first_action,
        then,
        then_action,
        options: grammar::pairs(options)?,
        force: context.options.force(),
    };
    context.change(table::CONSTRAINT_ORDER_ADD, &request)
}

/// Parses `[action] resource`, and returns the remaining words too.
fn side(words: &[String]) -> Result<(Option<String>, String, &[String]), Failure> {
    match words {
        [action, id, rest @ ..] if !id.contains('=') => Ok((Some(action.clone()), id.clone(), rest)),
        [id, rest @ ..] => Ok((None, id.clone(), rest)),
        [] => Err(usage()),
    }
}
