//! Finds nodes that a member reports as down, but that may not be.
//!
//! A fenced or stopped node may have rejoined and had quorum with others. Every later quorum contains one of those
//! others, but the status is in memory only, and that member may have rebooted.

use super::status::NodeState;
use crate::NodeId;
use crate::membership::view::ViewId;
use crate::wire::FlushState;
use std::collections::{BTreeMap, BTreeSet};

type States = BTreeMap<NodeId, FlushState>;

/// The nodes that are reported as down, but only in reports for which `counts` is false.
fn unconfirmed_down(
    flushes: &States,
    counts: impl Fn(NodeId, &NodeState, &FlushState) -> bool,
) -> BTreeSet<NodeId> {
    let known = flushes.values().flat_map(|s| s.others.nodes.iter().map(move |(id, state)| (*id, state, s)));
    let down = known.filter(|(id, state, _)| !state.expected && !flushes.contains_key(id));
    let (trusted, untrusted): (Vec<_>, Vec<_>) = down.partition(|(id, state, s)| counts(*id, state, s));
    let is_confirmed = |id, incarnation| {
        trusted.iter().any(|(other, state, _)| *other == id && state.incarnation >= incarnation)
    };
    untrusted
        .iter()
        .filter(|(id, state, _)| !is_confirmed(*id, state.incarnation))
        .map(|(id, ..)| *id)
        .collect()
}

/// Nodes that were fenced or stopped without quorum, and of which some member knows nothing. A shutdown is trusted from
/// a member that remembers a quorum; [`outdated`] checks for a later one.
pub fn unwitnessed(flushes: &States) -> BTreeSet<NodeId> {
    unconfirmed_down(flushes, |id, state, s| {
        state.touched.0 <= s.quorum.latest
            || (!state.fenced && s.quorum.latest != ViewId::default())
            || flushes.values().all(|s| s.others.nodes.contains_key(&id))
    })
}

/// Nodes that were down before a join that only a disk records. Fencing all members that missed that join is not
/// enough, because they can pass the outdated report to each other in between.
pub fn outdated(flushes: &States) -> BTreeSet<NodeId> {
    let latest = flushes.values().map(|s| s.persistent.came_in).max().unwrap_or_default();
    let remembers = |s: &FlushState, id| s.quorum.latest >= latest && s.others.nodes.contains_key(&id);
    unconfirmed_down(flushes, |id, _, s| {
        s.persistent.came_in == latest || flushes.values().any(|s| remembers(s, id))
    })
}
