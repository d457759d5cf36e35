//! Reads the status section into the state of each node, and of each primitive on each node.
//!
//! Each history is folded separately into a [`replay::HistoryState`]. These are then assigned to primitives and
//! summed up. Members are read first, because their histories show which remote nodes are connected.

mod apply;
mod attributes;
mod builder;
mod consequences;
mod failures;
mod fencing;
mod matching;
mod membership;
mod migration;
mod reachability;
mod record;
mod replay;
mod review;
mod state;
#[cfg(test)]
mod tests;

pub(crate) use consequences::for_planning;
pub use failures::without_instance;
pub(crate) use record::is_of_agent;
pub use record::{rc, records_of};
pub use state::*;

use crate::Input;
use crate::config::{Config, NodeIdx, ResourceIdx, Role};
use builder::StateBuilder;
use indexmap::IndexMap;
use rhapsody_cib::{boolean, number};
use smol_str::SmolStr;

/// Reads the status section. Also returns the configuration, extended by the resources that appear only in the status.
pub(crate) fn observe(input: &Input, config: Config) -> (Config, Observed) {
    let doc = input.doc;
    let mut observed = Observed {
        quorate: doc.attr(doc.root(), "have-quorum").is_some_and(boolean::is_true),
        tickets: read_tickets(input),
        ..Observed::default()
    };
    let mut unread = membership::read(input, &config, &mut observed);

    let mut builder = StateBuilder::new(input, config, observed);
    // A guest may be inside a remote node, so reading one node can make another readable.
    loop {
        let unread_before = unread.len();
        unread.retain(|&node| !builder.read_node_if_reachable(node));
        if unread.len() == unread_before {
            break;
        }
    }
    // With fencing, the histories of unreachable remote nodes count too: their resources may still be active.
    if builder.config.settings.fencing {
        for node in unread {
            builder.read_node(node);
        }
    }
    builder.finish()
}

fn read_tickets(input: &Input) -> IndexMap<SmolStr, Ticket> {
    let doc = input.doc;
    let mut tickets = IndexMap::new();
    for state in input.status("tickets").flat_map(|section| doc.children_named(section, "ticket_state")) {
        let Some(id) = doc.attr(state, "id") else { continue };
        let is_flag_set = |name| doc.attr(state, name).is_some_and(boolean::is_true);
        let ticket = Ticket {
            granted: is_flag_set("granted"),
            standby: is_flag_set("standby"),
            last_granted: doc.attr(state, "last-granted").and_then(number::integer),
            attributes: doc.attrs(state).map(|(name, value)| (name.into(), value.into())).collect(),
        };
        tickets.insert(SmolStr::new(id), ticket);
    }
    tickets
}

impl NodeState {
    /// Marks the node unclean. If it already is, the first reason stays.
    fn mark_unclean(&mut self, why: &str) {
        self.unclean.get_or_insert_with(|| why.to_owned());
    }
}

impl Observed {
    fn is_started(&self, primitive: ResourceIdx) -> bool {
        self[primitive].role == Role::Started
    }

    /// Makes the scheduler run again at this time, unless it will do so earlier.
    fn recheck_not_after(&mut self, time: Option<i64>) {
        self.recheck_at = self.recheck_at.into_iter().chain(time).min();
    }

    fn add_chore(&mut self, primitive: ResourceIdx, node: NodeIdx, kind: ChoreKind) {
        self.chores.push(Chore { unit: primitive, node, kind });
    }
}
