//! Reads the status section into the state of each node, and of each primitive on each node.
//!
//! Each history is folded separately into a [`replay::HistoryState`]. These are then assigned to primitives and
//! summed up. Members are read first, because their histories show which remote nodes are connected.

mod builder;
mod consequences;
mod failures;
mod matching;
mod membership;
mod migration;
mod reachability;
mod record;
mod replay;
mod state;
#[cfg(test)]
mod tests;

pub(crate) use consequences::for_planning;
pub use failures::without_instance;
pub use record::{rc, records_of};
pub use state::*;

use crate::Input;
use crate::config::{Config, NodeIdx, Role};
use builder::StateBuilder;
use rhapsody_cib::{boolean, number};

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

    let mut builder = StateBuilder::new(input, config, observed);
    let mut waiting = reported;
    // A guest may be inside a remote node, so reading one node can make another readable.
    loop {
        let before = waiting.len();
        waiting.retain(|&node| !read_if_reachable(&mut builder, node));
        if waiting.len() == before {
            break;
        }
    }
    // With fencing, the histories of unreachable remote nodes count too: their resources may still be active.
    if builder.config.settings.fencing {
        waiting.into_iter().for_each(|node| builder.read_node(node));
    }
    builder.finish()
}

/// Reads the histories of a node once its state is settled, if they count at all.
fn read_if_reachable(builder: &mut StateBuilder, node: NodeIdx) -> bool {
    if builder.config[node].is_remote() {
        builder.link_removed();
    }
    let (entry, locks) = (&builder.config[node], builder.config.settings.shutdown_lock);
    let is_started = |primitive: Option<_>| {
        primitive.is_some_and(|primitive| builder.role_so_far(primitive) == Role::Started)
    };
    let is_reachable = match entry.container {
        Some(_) => is_started(entry.connection) && is_started(entry.container),
        None if entry.is_remote() => is_started(entry.connection) || (locks && entry.connection.is_some()),
        // The resources of a lost member may still be active until it is fenced.
        None => builder.observed[node].online || locks || builder.config.settings.fencing,
    };
    if is_reachable {
        builder.read_node(node);
    }
    is_reachable
}
