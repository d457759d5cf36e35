//! `constraint ticket add` and `remove`, for constraints between a ticket and one resource.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar;
use rhapsody_ops::constraint::ticket;
use rhapsody_ops::table;

/// Runs `TICKET [ROLE] RESOURCE [NAME=VALUE...]`.
pub fn add(context: &mut Context, words: &[String]) -> Done {
    let (options, names): (Vec<String>, Vec<String>) =
        words.iter().cloned().partition(|word| word.contains('='));
    let (ticket_key, role, resource_id) = match names.as_slice() {
        [] => return Err(Failure::message("Ticket not specified")),
        [_] => return Err(Failure::message("Resource not specified")),
        [ticket, id] => (ticket.clone(), None, id.clone()),
        [ticket, role, id] => (ticket.clone(), Some(role.clone()), id.clone()),
        _ => return Err(usage()),
    };
    let mut options = grammar::pairs(&options)?;
    if options.contains_key("rsc-role") {
        return Err(Failure::message("Write the role before the resource id, not as an option"));
    }
    if let Some(role) = role {
        options.insert("rsc-role".to_owned(), role);
    }
    let force = context.options.force();
    let request = ticket::Request {
        ticket_key,
        resource_id,
        options,
        resource_in_clone_alowed: force,
        duplication_alowed: force,
    };
    context.change(table::CONSTRAINT_TICKET_CREATE, &request)
}

pub fn remove(context: &mut Context, words: &[String]) -> Done {
    let [ticket, resource] = words else { return Err(usage()) };
    let request = ticket::RemoveRequest { ticket_key: ticket.clone(), resource_id: resource.clone() };
    let was_removed = context.change(table::CONSTRAINT_TICKET_REMOVE, &request)?;
    if was_removed { Ok(()) } else { Err(Failure::message("no matching ticket constraint found")) }
}
