//! What is true in a new view, from what its members bring: decision 3 as a pure function.

use super::config::{Held, Stamp};
use super::status::Status;
use crate::NodeId;
use crate::membership::view::ViewId;
use crate::wire::FlushState;
use std::collections::{BTreeMap, BTreeSet};

/// The outcome for the configuration.
#[derive(Debug, Clone)]
pub struct Winner {
    pub held: Held,
    /// The latest quorate view that it is from.
    pub since: ViewId,
    /// Members whose configuration was not an ancestor of the winner: kept and reported.
    pub losers: Vec<(NodeId, Stamp)>,
}

/// What decides whose configuration wins before its version does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rule {
    /// The latest quorate view that it is from. Each quorate view shares a member with the one before,
    /// so that this one has all that was acknowledged, whoever was asleep or without power meanwhile.
    LatestQuorum,
    /// Of a pair of nodes each may be quorate without the other: the one that acted until now, then the one
    /// that got further with quorum. What was forced without it outranks nothing.
    LastActive,
    /// A pair that ignores quorum: the one that acted until now, and every change counts alike.
    LastActiveWithoutQuorum,
    /// The one that acted until now, as far as it knows: a mistake that the simulation notices.
    BelievesSleepers,
}

impl Rule {
    fn is_mistaken(self) -> bool {
        self == Rule::BelievesSleepers
    }
}

/// Which member's configuration wins: by the rule, then the higher version, then the later view,
/// then the smallest digest. Where that one was changed no further since somebody else went on from it,
/// his has all of it: a node that an operator told to work alone may know less than those who are back.
/// `None` if nobody has one (cannot happen: the proposer has).
pub fn winner(rule: Rule, states: &BTreeMap<NodeId, FlushState>) -> Option<NodeId> {
    let rank = |s: &FlushState| match rule {
        // A version that was raised afterwards, without quorum, by winning against a rival, has nothing more for it.
        Rule::LatestQuorum => (false, s.beside.since, s.lineage.version_in(s.beside.since)),
        Rule::LastActive => (s.was_active, ViewId::default(), s.lineage.version_in(s.beside.since)),
        _ => (s.was_active, ViewId::default(), None),
    };
    let best = |states: &mut dyn Iterator<Item = (&NodeId, &FlushState)>| {
        let best = states.max_by(|(ia, a), (ib, b)| {
            rank(a).cmp(&rank(b)).then_with(|| a.stamp.rank(&b.stamp)).then_with(|| ib.cmp(ia))
        });
        best.map(|(id, _)| *id)
    };
    let standing = || states.iter().filter(|(_, s)| !is_withdrawn(s, states));
    let first = best(&mut standing()).or_else(|| best(&mut states.iter()))?;
    let base = &states.get(&first)?.stamp;
    let adds = |(_, s): &(&NodeId, &FlushState)| s.stamp != *base && s.lineage.contains(base);
    let heir = best(&mut standing().filter(adds)).filter(|_| !rule.is_mistaken());
    heir.or(Some(first))
}

/// It has missed that its change was taken back, and no later quorate view has put that in force.
fn is_withdrawn(state: &FlushState, states: &BTreeMap<NodeId, FlushState>) -> bool {
    let stamp = &state.stamp;
    let takes_back = |s: &FlushState| s.withdrawn.as_ref() == Some(stamp) && s.stamp != *stamp;
    state.beside.since <= stamp.made_in && states.values().any(takes_back)
}

/// Members that have lost something: their disks say so, or they have nothing although the others
/// know that they had. They do not vote before they have caught up; nor do new nodes that have met no old one.
pub fn doubtful(states: &BTreeMap<NodeId, FlushState>) -> BTreeSet<NodeId> {
    if states.values().all(|s| s.beside.added) {
        return states.keys().copied().collect();
    }
    let had = |id: &NodeId| states.values().any(|s| s.beside.holders.contains(id));
    let lost = |(id, s): &(&NodeId, &FlushState)| s.beside.lost || (s.stamp.version() == (0, 0) && had(id));
    states.iter().filter(lost).map(|(id, _)| *id).collect()
}

/// The configuration of a new view. With a rival among the others the winner becomes a new epoch,
/// higher than any version that is known, so that nobody ever mistakes the one for the other.
pub fn configuration(
    view: ViewId,
    rule: Rule,
    proposer: &Held,
    states: &BTreeMap<NodeId, FlushState>,
) -> Result<Winner, String> {
    let best = winner(rule, states).and_then(|id| states.get(&id)).ok_or("no member has a configuration")?;
    let held = if best.stamp == proposer.stamp {
        proposer.clone()
    } else {
        let xml = best.xml.as_deref().ok_or("a member did not bring its configuration")?;
        let cib = crate::Cib::parse(xml).map_err(|e| e.to_string())?;
        let mut held = Held::new(cib, best.stamp.made_in, Some(&best.lineage));
        // The identity stays that of the bringer, whatever our reading of the text says.
        held.stamp.clone_from(&best.stamp);
        held
    };
    let loses = |s: &&FlushState| {
        s.stamp != held.stamp && !held.lineage.descends_from(&s.stamp) && !is_withdrawn(s, states)
    };
    let losers: Vec<(NodeId, Stamp)> =
        states.iter().filter(|(_, s)| loses(s)).map(|(id, s)| (*id, s.stamp.clone())).collect();
    let since = states.values().filter(|s| !loses(s)).map(|s| s.beside.since).max().unwrap_or_default();
    if losers.is_empty() {
        return Ok(Winner { held, since, losers });
    }
    let highest = states.values().map(|s| s.stamp.version()).max().unwrap_or_default();
    let mut cib = held.cib.clone();
    let mut version = cib.version();
    (version.admin_epoch, version.epoch) = highest.max(held.stamp.version());
    version.epoch += 1;
    cib.set_version(version);
    Ok(Winner { held: Held::new(cib, view, Some(&held.lineage)), since, losers })
}

/// The status of a new view: each member's own part from itself, of the others the newest that
/// anybody knows. Only the shutdown locks of a member's earlier life are known to the others alone.
pub fn status(view: ViewId, states: &BTreeMap<NodeId, FlushState>) -> Status {
    // The proposer first: of what is no newer the others have told it only that they have it.
    let mut merged = states.get(&view.proposer).map(|own| own.others.clone()).unwrap_or_default();
    for state in states.values() {
        merged.merge(&state.others);
    }
    for (id, state) in states {
        let mut part = state.part.clone();
        if let Some(earlier) = merged.parts.get(id).filter(|p| p.incarnation < part.incarnation) {
            part.inherit_locks(earlier);
        }
        part.member = true;
        part.expected = true;
        part.fenced = false;
        part.touched = (view, 0);
        merged.parts.insert(*id, part);
    }
    for (id, part) in &mut merged.parts {
        part.member = states.contains_key(id);
        part.seal((view, 0));
    }
    merged.fencings.forget_pending();
    merged
}

#[cfg(test)]
mod tests;
