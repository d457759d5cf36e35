//! last_man_standing: whose votes count. Only memories have that; a disk has the view in which it has changed
//! last, so that a node that has booted knows when the others remember too little.

use super::{Memory, Verdict};
use crate::{Config, NodeId};
use std::collections::BTreeSet;

/// What becomes of those who stand, in a quorate view.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// Nodes that were given up are back: these count from now on.
    TakeBack(BTreeSet<NodeId>),
    /// When the window has passed, the votes of all but these count no longer.
    GiveUp(BTreeSet<NodeId>),
}

/// The next change in a view of these members, if one is due.
pub fn change(
    config: &Config,
    memory: &Memory,
    verdict: &Verdict,
    members: &BTreeSet<NodeId>,
) -> Option<Change> {
    let options = &config.corosync.quorum;
    if !options.last_man_standing || !verdict.quorate {
        return None;
    }
    if !memory.standing.is_empty() && !members.is_subset(&memory.standing) {
        return Some(Change::TakeBack(&memory.standing | members));
    }
    // From two to one only a tie breaker may go.
    let floor = if options.auto_tie_breaker { 1 } else { 2 };
    (floor..verdict.expected).contains(&verdict.total).then(|| Change::GiveUp(members.clone()))
}

/// Nobody is given up, nor about to be: a node that boots need wait for no last man.
pub fn do_all_stand(config: &Config, memory: &Memory, members: &BTreeSet<NodeId>) -> bool {
    let are_all =
        |nodes: &BTreeSet<NodeId>| config.corosync.nodes.iter().all(|peer| nodes.contains(&peer.id));
    are_all(members) && (memory.standing.is_empty() || are_all(&memory.standing))
}
