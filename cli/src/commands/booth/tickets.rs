//! `booth ticket standby`, `unstandby`, `cleanup`: the state of tickets at this site.

use super::instance;
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use rhapsody_requests::files::{BoothInstance, BoothTicket};
use rhapsody_requests::{self as requests, Call};

pub fn standby(context: &mut Context, words: &[String]) -> Done {
    run_for_ticket(context, requests::BOOTH_TICKET_STANDBY, words)
}

pub fn unstandby(context: &mut Context, words: &[String]) -> Done {
    run_for_ticket(context, requests::BOOTH_TICKET_UNSTANDBY, words)
}

/// Removes the state of the named ticket, or without a name, of all that are in no booth configuration here.
pub fn cleanup(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return run_for_ticket(context, requests::BOOTH_TICKET_CLEANUP, words);
    }
    let request = BoothInstance { instance_name: Some(instance::name(context)?) };
    context.run(requests::BOOTH_TICKET_CLEANUP_AUTO, &request)
}

fn run_for_ticket(context: &mut Context, call: Call<BoothTicket, ()>, words: &[String]) -> Done {
    let [ticket] = words else { return Err(usage()) };
    context.run(call, &BoothTicket { ticket_name: ticket.clone() })
}
