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

/// The nodes that are reported as down, but only in reports for which `is_trusted` is false.
fn unconfirmed_down(
    flushes: &States,
    is_trusted: impl Fn(NodeId, &NodeState, &FlushState) -> bool,
) -> BTreeSet<NodeId> {
    let reports = flushes
        .values()
        .flat_map(|flush| flush.others.nodes.iter().map(move |(id, state)| (*id, state, flush)));
    let down = reports.filter(|(id, state, _)| !state.expected && !flushes.contains_key(id));
    let (trusted, untrusted): (Vec<_>, Vec<_>) =
        down.partition(|(id, state, flush)| is_trusted(*id, state, flush));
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
    unconfirmed_down(flushes, |id, state, flush| {
        state.touched.0 <= flush.quorum.latest
            || (!state.fenced && flush.quorum.latest != ViewId::default())
            || flushes.values().all(|other| other.others.nodes.contains_key(&id))
    })
}

/// Nodes that were down before a join that only a disk records. Fencing all members that missed that join is not
/// enough, because they can pass the outdated report to each other in between.
pub fn outdated(flushes: &States) -> BTreeSet<NodeId> {
    let latest = flushes.values().map(|flush| flush.persistent.came_in).max().unwrap_or_default();
    let remembers =
        |flush: &FlushState, id| flush.quorum.latest >= latest && flush.others.nodes.contains_key(&id);
    unconfirmed_down(flushes, |id, _, flush| {
        flush.persistent.came_in == latest || flushes.values().any(|other| remembers(other, id))
    })
}
