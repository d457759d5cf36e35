//! Protects booth and its tickets during an engine switch. A boothd keeps calling the tools of the engine that started
//! it, and no ticket can be revoked during a switch.

use crate::commands::{cib, resource};
use crate::run::{Ctx, Done};
use rhapsody_cib::Cib;
use rhapsody_engine::migration::leases;
use rhapsody_engine::{EngineKind, TicketValues, migration};
use rhapsody_host::unix_seconds;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::resource::Restart;
use rhapsody_status::{Resource, Status};

/// The running booth-site resources.
fn daemons(status: &Status) -> impl Iterator<Item = &Resource> {
    let primitives = status.resources.iter().flat_map(|entry| entry.primitives());
    primitives.filter(|resource| resource.active && resource.agent.ends_with(":booth-site"))
}

/// Refuses a switch if a booth daemon could not be restarted afterwards, or while a ticket has a lease.
pub fn check(ctx: &Ctx, to: EngineKind, cib: &Cib, forced: bool) -> Done {
    let status = Status::new(cib, unix_seconds() as i64);
    if let Some(daemon) = daemons(&status).find(|daemon| !daemon.managed) {
        let reason = format!("'{}' must be restarted after the switch, but is not managed", daemon.id);
        return Err(ctx.stop(messages::engine_switch_refused(to, &reason)));
    }
    check_tickets(ctx, to, cib, forced)
}

/// Refuses a switch while a ticket has a lease. A switch can be interrupted for any time, so no lease is long enough.
pub fn check_tickets(ctx: &Ctx, to: EngineKind, cib: &Cib, forced: bool) -> Done {
    for (ticket, _) in leases(cib) {
        let risk = format!(
            "ticket '{ticket}' is granted to this site, which cannot release it during the switch, \
             so its resources could run at two sites"
        );
        if !forced {
            let reason = format!("{risk}; move the ticket to another site first");
            let report = Report::error(messages::engine_switch_refused(to, &reason));
            return Err(ctx.fail(report.forceable("FORCE")));
        }
        ctx.warning(messages::engine_switch_caveat(to, format!("The {risk}")));
    }
    Ok(())
}

/// Revokes the tickets whose lease has ended since the switch `began`. booth's own revocation may have found no engine.
pub async fn revoke_expired(ctx: &Ctx, began: u64) -> Done {
    for (ticket, expires) in leases(&cib::whole(ctx).await?) {
        if (began..unix_seconds()).contains(&expires) {
            let revoked = [("granted".to_owned(), Some("false".to_owned()))].into();
            ctx.app.engine().set_ticket(ticket, Some(revoked)).await.map_err(|error| ctx.refused(&error))?;
        }
    }
    Ok(())
}

/// Whether the engine would do nothing if this site still had its tickets. Such a transition must not wait for
/// `--force`, because another site may be running the resources.
pub async fn is_cause_of_actions(ctx: &Ctx, to: EngineKind, cib: &Cib) -> Done<bool> {
    for granted in with_tickets_granted(cib) {
        if super::steps::planned_actions(ctx, to, granted).await?.is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns copies of the CIB: one for each ungranted ticket with that ticket granted, and one with all of them granted.
fn with_tickets_granted(cib: &Cib) -> Vec<Cib> {
    let mut grants = Vec::new();
    for (ticket, mut values) in migration::tickets(cib) {
        let previous = values.insert("granted".to_owned(), Some("true".to_owned())).flatten();
        if previous.as_deref() != Some("true") {
            grants.push((ticket, values));
        }
    }
    let copy_with = |tickets: Vec<(String, TicketValues)>| {
        let mut copy = cib.clone();
        migration::update_tickets(&mut copy, tickets);
        copy
    };
    let mut copies: Vec<Cib> = grants.iter().map(|grant| copy_with(vec![grant.clone()])).collect();
    if grants.len() > 1 {
        copies.push(copy_with(grants));
    }
    copies
}

/// Restarts the booth daemons, so that they use the new engine. Each finds its leases in the CIB.
pub async fn restart(ctx: &Ctx) -> Done {
    let status = Status::new(&cib::whole(ctx).await?, unix_seconds() as i64);
    for resource_id in daemons(&status).map(|daemon| daemon.id.clone()).collect::<Vec<_>>() {
        resource::restart::run(ctx, Restart { resource_id, ..Restart::default() }).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_granted_ticket_with_an_end_is_a_lease() {
        let cib = Cib::parse(
            "<cib><configuration/><status><tickets><ticket_state id='a' granted='false' expires='9'/>\
             <ticket_state id='b' granted='true' expires='9'/><ticket_state id='c' granted='true'/>\
             </tickets></status></cib>",
        );
        assert_eq!(leases(&cib.unwrap()), [("b".to_owned(), 9)]);
    }

    #[test]
    fn each_lost_ticket_and_all_of_them_are_tried_as_the_cause_of_actions() {
        let cib = Cib::parse(
            "<cib><configuration/><status><tickets><ticket_state id='a' granted='false'/>\
             <ticket_state id='b' granted='true'/><ticket_state id='c' granted='false'/>\
             </tickets></status></cib>",
        );
        let granted = |cib: &Cib| -> String {
            let tickets = Status::new(cib, 0).tickets.into_iter();
            tickets.filter(|ticket| ticket.granted).map(|ticket| ticket.id).collect()
        };
        let tried: Vec<_> = with_tickets_granted(&cib.unwrap()).iter().map(granted).collect();
        assert_eq!(tried, ["ab", "bc", "abc"]);
    }
}
