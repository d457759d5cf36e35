//! Reads the status section into the state of each node, and of each unit on each node.
//!
//! Each history is folded separately into a [`replay::HistoryState`]. These are then assigned to units and summed up.
//! Members are read first, because their histories show which remote nodes are connected.

mod consequences;
mod failures;
mod matching;
mod membership;
mod migration;
mod reachability;
mod record;
mod replay;
mod state;
mod tally;
#[cfg(test)]
mod tests;

pub(crate) use consequences::for_planning;
pub use failures::without_instance;
pub use record::{rc, records_of};
pub use state::*;

use crate::Input;
use crate::config::{Config, NodeIdx, Role};
use rhapsody_cib::{boolean, number};
use tally::Tally;

/// Also returns the configuration, extended by the resources that appear only in the status.
pub(crate) fn observe(input: &Input, config: Config) -> (Config, Observed) {
    let doc = input.doc;
    let mut observed = Observed {
        quorate: doc.attr(doc.root(), "have-quorum").is_some_and(boolean::is_true),
        ..Observed::default()
    };
    let reported = membership::read(input, &config, &mut observed);
    observed.tickets = input
        .status("tickets")
        .flat_map(|tickets| doc.children_named(tickets, "ticket_state"))
        .filter_map(|state| {
            let is_flag_set = |name| doc.attr(state, name).is_some_and(boolean::is_true);
            let ticket = Ticket {
                granted: is_flag_set("granted"),
                standby: is_flag_set("standby"),
                last_granted: doc.attr(state, "last-granted").and_then(number::integer),
                attributes: doc.attrs(state).map(|(name, value)| (name.into(), value.into())).collect(),
            };
            Some((doc.attr(state, "id")?.into(), ticket))
        })
        .collect();

    let mut tally = Tally::new(input, config, observed);
    let mut waiting = reported;
    // A guest may be inside a remote node, so reading one node can make another readable.
    loop {
        let before = waiting.len();
        waiting.retain(|&node| !read_if_reachable(&mut tally, node));
        if waiting.len() == before {
            break;
        }
    }
    // With fencing, the histories of unreachable remote nodes count too: their resources may still be active.
    if tally.config.settings.fencing {
        waiting.into_iter().for_each(|node| tally.read_node(node));
    }
    tally.finish()
}

/// Reads the histories of a node once its state is settled, if they count at all.
fn read_if_reachable(tally: &mut Tally, node: NodeIdx) -> bool {
    if tally.config[node].is_remote() {
        tally.link_removed();
    }
    let (entry, locks) = (&tally.config[node], tally.config.settings.shutdown_lock);
    let is_started = |unit: Option<_>| unit.is_some_and(|unit| tally.role_so_far(unit) == Role::Started);
    let is_reachable = match entry.container {
        Some(_) => is_started(entry.connection) && is_started(entry.container),
        None if entry.is_remote() => is_started(entry.connection) || (locks && entry.connection.is_some()),
        // The resources of a lost member may still be active until it is fenced.
        None => tally.observed[node].online || locks || tally.config.settings.fencing,
    };
    if is_reachable {
        tally.read_node(node);
    }
    is_reachable
}
