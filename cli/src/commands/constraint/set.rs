//! `constraint order set`, `colocation set` and `ticket set`: create constraints with resource sets.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups};
use rhapsody_ops::constraint::set::{Request, Set};
use rhapsody_ops::{Call, table};

/// Parses `set A B role=Started set C setoptions id=x`. `words` lacks the first `set`, which is part of the verb.
fn parse(context: &Context, words: &[String]) -> Result<Request, Failure> {
    let groups = Groups::split(words, &["setoptions"]);
    groups.once(&["setoptions"])?;
    let constraint_options = grammar::pairs(&groups.flat("setoptions"))?;
    let sets = groups.head.split(|word| word == "set").map(parse_set).collect::<Result<_, _>>()?;
    let force = context.options.force();
    Ok(Request {
        resource_set_list: sets,
        constraint_options,
        resource_in_clone_alowed: force,
        duplication_alowed: force,
    })
}

/// Parses the ids and the `NAME=VALUE` options of one set, in any order.
fn parse_set(words: &[String]) -> Result<Set, Failure> {
    let (options, ids): (Vec<String>, Vec<String>) =
        words.iter().cloned().partition(|word| word.contains('='));
    if ids.is_empty() {
        return Err(usage());
    }
    Ok(Set { ids, options: grammar::pairs(&options)? })
}

fn create(context: &mut Context, words: &[String], operation: Call<Request, ()>) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    let request = parse(context, words)?;
    context.change(operation, &request)
}

pub fn order(context: &mut Context, words: &[String]) -> Done {
    create(context, words, table::CONSTRAINT_ORDER_CREATE_WITH_SET)
}

pub fn colocation(context: &mut Context, words: &[String]) -> Done {
    create(context, words, table::CONSTRAINT_COLOCATION_CREATE_WITH_SET)
}

pub fn ticket(context: &mut Context, words: &[String]) -> Done {
    create(context, words, table::CONSTRAINT_TICKET_CREATE_WITH_SET)
}
