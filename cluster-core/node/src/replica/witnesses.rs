//! Which nodes a new view may not take for down, although a member says so.
//!
//! Status is in memory only. A node that was fenced or stopped may have come back since and had quorum with others.
//! One of those is a member of every later quorum, but it may have booted and forgotten.

use super::status::Part;
use crate::NodeId;
use crate::membership::view::ViewId;
use crate::wire::FlushState;
use std::collections::{BTreeMap, BTreeSet};

type States = BTreeMap<NodeId, FlushState>;

/// Those who are down by somebody's word, and by nobody's that `counts`.
fn down_by_hearsay(states: &States, counts: impl Fn(NodeId, &Part, &FlushState) -> bool) -> BTreeSet<NodeId> {
    let known = states.values().flat_map(|s| s.others.parts.iter().map(move |(id, part)| (*id, part, s)));
    let down = known.filter(|(id, part, _)| !part.expected && !states.contains_key(id));
    let (sure, not): (Vec<_>, Vec<_>) = down.partition(|(id, part, s)| counts(*id, part, s));
    let is_sure = |id, life| sure.iter().any(|(other, part, _)| *other == id && part.incarnation >= life);
    not.iter().filter(|(id, part, _)| !is_sure(*id, part.incarnation)).map(|(id, ..)| *id).collect()
}

/// Fenced or stopped where there was no quorum, and a member knows nothing of them. A stop is believed of whoever
/// remembers a quorum; whether a later one has gone on without him is the question of [`outdated`].
pub fn unwitnessed(states: &States) -> BTreeSet<NodeId> {
    down_by_hearsay(states, |id, part, s| {
        part.touched.0 <= s.quorum.latest
            || (!part.fenced && s.quorum.latest != ViewId::default())
            || states.values().all(|s| s.others.parts.contains_key(&id))
    })
}

/// Down before some node has come to a quorate view, of which only a disk tells. To fence all who missed that view does
/// not end what they knew: one that is back already hears it from one that is not fenced yet, and tells it again.
pub fn outdated(states: &States) -> BTreeSet<NodeId> {
    let latest = states.values().map(|s| s.beside.came_in).max().unwrap_or_default();
    let remembers = |s: &FlushState, id| s.quorum.latest >= latest && s.others.parts.contains_key(&id);
    down_by_hearsay(states, |id, _, s| {
        s.beside.came_in == latest || states.values().any(|s| remembers(s, id))
    })
}
