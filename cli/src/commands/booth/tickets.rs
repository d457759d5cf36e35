//! `booth ticket standby`, `unstandby`, `cleanup`: the state of tickets at this site.

use super::file::instance;
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use rhapsody_rest::files::{BoothInstance, BoothTicket};
use rhapsody_rest::{self as rest, Call};

pub fn standby(context: &mut Context, words: &[String]) -> Done {
    run(context, rest::BOOTH_TICKET_STANDBY, words)
}

pub fn unstandby(context: &mut Context, words: &[String]) -> Done {
    run(context, rest::BOOTH_TICKET_UNSTANDBY, words)
}

pub fn cleanup(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return run(context, rest::BOOTH_TICKET_CLEANUP, words);
    }
    let request = BoothInstance { instance_name: Some(instance(context)?) };
    context.run(rest::BOOTH_TICKET_CLEANUP_AUTO, &request)
}

fn run(context: &mut Context, call: Call<BoothTicket, ()>, words: &[String]) -> Done {
    let [ticket] = words else { return Err(usage()) };
    context.run(call, &BoothTicket { ticket_name: ticket.clone() })
}
