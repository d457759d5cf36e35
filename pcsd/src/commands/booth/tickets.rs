//! `booth ticket standby`, `unstandby`, `cleanup`: the state of tickets in this site's CIB.

use crate::commands::{cib, cluster};
use crate::local::booth;
use crate::run::{Ctx, Done};
use rhapsody_engine::TicketValues;
use rhapsody_ops::booth::DEFAULT_NAME;
use rhapsody_reports::conditions::{Advice, Condition, Kind};
use rhapsody_reports::messages;
use rhapsody_requests::files::{BoothInstance, BoothTicket};
use rhapsody_status::Ticket;
use std::collections::BTreeSet;

pub async fn standby(ctx: &Ctx, request: BoothTicket) -> Done {
    change_state(ctx, request, Some(standby_attribute("true"))).await
}

pub async fn unstandby(ctx: &Ctx, request: BoothTicket) -> Done {
    change_state(ctx, request, Some(standby_attribute("false"))).await
}

fn standby_attribute(value: &str) -> TicketValues {
    [("standby".to_owned(), Some(value.to_owned()))].into()
}

/// Removes a ticket's state from the CIB.
pub async fn cleanup(ctx: &Ctx, request: BoothTicket) -> Done {
    change_state(ctx, request, None).await
}

/// Removes the tickets that no booth instance on this host configures. Those of the other instances must stay, or their
/// resources would stop.
pub async fn cleanup_unconfigured(ctx: &Ctx, request: BoothInstance) -> Done {
    let name = request.instance_name.as_deref().unwrap_or(DEFAULT_NAME);
    let by_instance = booth::tickets_by_instance(&ctx.app.paths)
        .map_err(|error| ctx.stop(messages::booth_config_read_error(error)))?;
    if !by_instance.contains_key(name) {
        return Err(ctx.stop(messages::booth_config_read_error_none(name)));
    }
    let configured = by_instance.into_values().flatten().collect();
    for ticket_name in &ticket_ids(ctx).await? - &configured {
        cleanup(ctx, BoothTicket { ticket_name }).await?;
    }
    Ok(())
}

/// Updates the attributes of a ticket in the CIB, or removes its state if `values` is `None`.
async fn change_state(ctx: &Ctx, request: BoothTicket, values: Option<TicketValues>) -> Done {
    cluster::check_acls(ctx).await?;
    crate::commands::engine::guard::check_status_change(ctx)?;
    let ticket = request.ticket_name;
    if !ticket_ids(ctx).await?.contains(&ticket) {
        return Err(ctx.stop(messages::booth_ticket_does_not_exist(&ticket)));
    }
    ctx.app.engine().set_ticket(ticket, values).await.map_err(|error| ctx.refused(&error))
}

/// The tickets that have a state in the CIB.
async fn ticket_ids(ctx: &Ctx) -> Done<BTreeSet<String>> {
    let cib = cib::current(ctx).await?;
    let tickets = cib.status().and_then(|status| cib.child(status, "tickets"));
    let states = tickets.into_iter().flat_map(|tickets| cib.children(tickets));
    Ok(states.filter_map(|state| cib.attr(state, "id")).map(str::to_owned).collect())
}

/// Returns a status warning for each ticket that booth should have revoked.
pub fn expired(tickets: &[Ticket], now: i64) -> impl Iterator<Item = Condition> {
    tickets.iter().filter(move |ticket| ticket.granted && has_expired(ticket, now)).map(|ticket| {
        let text = format!(
            "Ticket '{}' is still granted after its lease has ended, and another site may hold it",
            ticket.id
        );
        Kind::TicketExpired.says(text).sequel(Advice::after("; see", "rhapsody booth status"))
    })
}

/// Whether the ticket's `expires` is in the past. A value of 0 is not a time.
fn has_expired(ticket: &Ticket, now: i64) -> bool {
    let expires = ticket.attributes.get("expires").and_then(|text| text.parse::<i64>().ok());
    expires.is_some_and(|time| (1..now).contains(&time))
}
