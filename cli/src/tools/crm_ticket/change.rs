//! The `crm_ticket` commands that change or remove the state of a ticket.

use super::{TOOL, Ticket, is_true, no_such_ticket};
use crate::tools::args::Args;
use crate::tools::exit::{Exit, Outcome, Problem};
use crate::tools::store::Store;
use crate::tools::tickets::{Changes, states};
use crate::tools::{now, xml};
use rhapsody_cib::Cib;
use rhapsody_reports::core::Request;

/// Returns the changes of the ticket's attributes that the options request. In any order, `--set-attr` overrides
/// options such as `--grant`, and `--delete-attr` overrides all others.
pub(super) fn requested_changes(args: &Args) -> Result<Changes, Problem> {
    let mut changes = Changes::new();
    for (option, name, value) in [
        ("grant", "granted", "true"),
        ("revoke", "granted", "false"),
        ("standby", "standby", "true"),
        ("activate", "standby", "false"),
    ] {
        if args.has(option) {
            changes.insert(name.to_owned(), Some(value.to_owned()));
        }
    }
    let (names, values) = (args.values("set-attr"), args.values("attr-value"));
    check_pairing(&names, &values)?;
    if names.is_empty() {
        args.warn_ignored(&["attr-value"], "no --set-attr names its attribute");
    }
    changes.extend(names.into_iter().zip(values.into_iter().map(Some)));
    changes.extend(args.values("delete-attr").into_iter().map(|name| (name, None)));
    Ok(changes)
}

/// Fails if a name of `-S` or a value of `-v` would be ignored. A name may be repeated without a second value.
fn check_pairing(names: &[String], values: &[String]) -> Result<(), Problem> {
    let (paired, unpaired) = names.split_at(names.len().min(values.len()));
    if let Some(name) = unpaired.iter().find(|name| !paired.contains(name)) {
        return Err(Problem::usage(format!("Must supply value with -v for -S {name}")));
    }
    if let Some(value) = values.get(names.len()).filter(|_| !names.is_empty()) {
        return Err(Problem::usage(format!("The value {value} has no attribute: give -S for each -v")));
    }
    Ok(())
}

/// Applies `changes` to the ticket. Granting and revoking need `--force`, and a new grant also sets `last-granted`.
/// Fails for a ticket that has several states in the CIB, and for deleting attributes of a ticket that has none.
pub(super) fn modify(
    store: &mut Store,
    ticket: &Ticket,
    mut changes: Changes,
    args: &Args,
) -> Result<(), Problem> {
    if let Some(granted) = changes.get("granted") {
        let grants = is_true(granted.as_deref());
        if !args.has("force") {
            let warning = if grants { grant_warning(ticket.id) } else { revoke_warning(ticket.id) };
            return Err(Problem::new(Exit::Unsafe, warning));
        }
        if grants && !ticket.is_granted() {
            changes.entry("last-granted".to_owned()).or_insert_with(|| Some(now().to_string()));
        }
    }
    let only_deletes = changes.values().all(Option::is_none);
    if ticket.is_duplicate() || (!ticket.exists() && only_deletes) {
        return Err(Problem::new(Exit::NoSuch, "Could not modify ticket: No such device or address"));
    }
    set_ticket(store, ticket.id, Some(changes))?;
    if !store.is_file() && rhapsody_engine::node_state::lacks_quorum(ticket.cib) {
        eprintln!(
            "Warning: this partition has no quorum; the other nodes learn of the change when they rejoin"
        );
    }
    Ok(())
}

/// Removes the state of the ticket. That revokes it, so a granted ticket needs `--force`.
pub(super) fn clean_up(store: &mut Store, ticket: &Ticket, args: &Args, words: &[String]) -> Outcome {
    if !ticket.exists() && !args.has("force") {
        return Err(no_such_ticket(ticket.id));
    }
    if ticket.is_granted() && !args.has("force") {
        return Err(Problem::new(Exit::Privilege, revoke_warning(ticket.id)));
    }
    set_ticket(store, ticket.id, None)?;
    if ticket.exists() && !xml::is_requested(words) {
        say!("Cleaned up {}", ticket.id);
    }
    xml::print_success(TOOL, words)
}

fn grant_warning(ticket: &str) -> String {
    format!(
        "If another site holds '{ticket}', its resources would run at both sites, and crm_ticket cannot \
         check that.\nMake sure that '{ticket}' is granted to no other site, then add --force."
    )
}

fn revoke_warning(ticket: &str) -> String {
    format!(
        "Without '{ticket}', its resources follow their 'loss-policy', which may fence nodes.\nTo see \
         the policies: crm_ticket --ticket {ticket} --constraints\nTo stop the resources cleanly first: \
         crm_ticket --ticket {ticket} --standby\nAdd --force to revoke '{ticket}' now."
    )
}

/// Changes the attributes of a ticket, or removes its state if `values` is `None`.
fn set_ticket(store: &mut Store, ticket: &str, values: Option<Changes>) -> Result<(), Problem> {
    if store.is_file() {
        return store.change_status(|cib| {
            change_in_cib(cib, ticket, values.as_ref());
            Ok(())
        });
    }
    store.request(Request::SetTicket { ticket: ticket.to_owned(), values })?;
    Ok(())
}

/// Applies a ticket change to the CIB of a file. In a live cluster the core does this.
fn change_in_cib(cib: &mut Cib, ticket: &str, values: Option<&Changes>) {
    let status = cib.status_mut();
    let existing = states(cib).into_iter().find(|e| cib.attr(*e, "id") == Some(ticket));
    let Some(values) = values else {
        if let Some(existing) = existing {
            cib.remove(existing);
        }
        return;
    };
    let state = existing.unwrap_or_else(|| {
        let section = cib.child(status, "tickets").unwrap_or_else(|| cib.append(status, "tickets"));
        let state = cib.append(section, "ticket_state");
        cib.set_attr(state, "id", ticket);
        state
    });
    for (name, value) in values {
        match value {
            Some(value) => cib.set_attr(state, name, value),
            None => {
                cib.remove_attr(state, name);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::crm_ticket::OPTIONS;
    use serde_json::json;

    #[test]
    fn one_command_line_can_change_several_attributes() {
        let words: Vec<String> =
            "-t T -r -S owner -v-1 -S term -v3 -D a -D b".split(' ').map(str::to_owned).collect();
        let changes = requested_changes(&Args::parse(OPTIONS, &words).unwrap()).unwrap();
        let expected = json!({"a": null, "b": null, "granted": "false", "owner": "-1", "term": "3"});
        assert_eq!(json!(changes), expected);
    }
}
