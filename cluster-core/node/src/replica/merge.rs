//! Merges the members' configurations and statuses for a new view, as pure functions.

use super::config::{Configuration, Stamp};
use super::status::Status;
use crate::NodeId;
use crate::coverage::cover;
use crate::membership::view::ViewId;
use crate::wire::FlushState;
use std::collections::{BTreeMap, BTreeSet};

/// The outcome for the configuration.
#[derive(Debug, Clone)]
pub struct Winner {
    pub held: Configuration,
    /// The latest quorate view that it is from.
    pub since: ViewId,
    /// Members whose configuration was not an ancestor of the winner: kept and reported.
    pub losers: Vec<(NodeId, Stamp)>,
}

/// What decides whose configuration wins before its version does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rule {
    /// The latest quorate view. Each shares a member with the one before, so it has every acknowledged change.
    LatestQuorum,
    /// For two nodes that may each be quorate alone: the one that was active until now, then the higher version reached
    /// with quorum.
    LastActive,
    /// For two nodes that ignore quorum: the one that was active until now.
    LastActiveWithoutQuorum,
}

/// The member whose configuration wins: by the rule, then the higher version, the later view and the smallest digest. A
/// descendant of the winner replaces it, because a node that was forced to work alone may know less than those that
/// return. `None` only if there are no members.
pub fn winner(rule: Rule, flushes: &BTreeMap<NodeId, FlushState>) -> Option<NodeId> {
    let started_over = started_over(flushes);
    let rank = |s: &FlushState| match rule {
        // A version that a merge without quorum has raised gains nothing.
        Rule::LatestQuorum => (false, s.persistent.since, s.lineage.version_in(s.persistent.since)),
        Rule::LastActive => (s.was_active, ViewId::default(), s.lineage.version_in(s.persistent.since)),
        Rule::LastActiveWithoutQuorum => (s.was_active, ViewId::default(), None),
    };
    let best = |flushes: &mut dyn Iterator<Item = (&NodeId, &FlushState)>| {
        let best = flushes.max_by(|(ia, a), (ib, b)| {
            rank(a).cmp(&rank(b)).then_with(|| a.stamp.rank(&b.stamp)).then_with(|| ib.cmp(ia))
        });
        best.map(|(id, _)| *id)
    };
    let standing =
        || flushes.iter().filter(|(id, s)| !is_withdrawn(s, flushes) && !started_over.contains(id));
    let first = best(&mut standing()).or_else(|| best(&mut flushes.iter()))?;
    let base = &flushes.get(&first)?.stamp;
    let adds = |(_, s): &(&NodeId, &FlushState)| s.stamp != *base && s.lineage.contains(base);
    let heir = best(&mut standing().filter(adds));
    heir.or(Some(first))
}

/// Members that began a second history after their disks were erased, and had quorum among themselves. The numbers of
/// their views say nothing about the first one.
///
/// Another member shows that: it has shared a quorum with the member, which does not remember it, and its copy is
/// unrelated and has the higher version.
fn started_over(flushes: &BTreeMap<NodeId, FlushState>) -> BTreeSet<NodeId> {
    let has_started_over = |(id, own): &(&NodeId, &FlushState)| {
        flushes.iter().any(|(other_id, other)| {
            other.persistent.holders.contains(id)
                && !own.persistent.holders.is_empty()
                && !own.persistent.holders.contains(other_id)
                && other.stamp.version() > own.stamp.version()
                && !other.lineage.is_related_to(&own.lineage)
        })
    };
    flushes.iter().filter(has_started_over).map(|(id, _)| *id).collect()
}

/// Whether the member missed the rollback of its change, and no later quorate view has committed it.
fn is_withdrawn(flush: &FlushState, flushes: &BTreeMap<NodeId, FlushState>) -> bool {
    let stamp = &flush.stamp;
    let takes_back = |s: &FlushState| s.withdrawn.as_ref() == Some(stamp) && s.stamp != *stamp;
    flush.persistent.since <= stamp.made_in && flushes.values().any(takes_back)
}

/// Members that have lost something: their disks say so, or they remember no quorum although the others have shared one
/// with them. A change made alone or a restored backup does not alter that. They do not vote before they have caught
/// up; nor do new nodes that have met no old one.
pub fn doubtful(flushes: &BTreeMap<NodeId, FlushState>) -> BTreeSet<NodeId> {
    if flushes.values().all(|s| s.persistent.added) {
        cover!(AddedNodesDoNotVote);
        return flushes.keys().copied().collect();
    }
    let had = |id: &NodeId| flushes.values().any(|s| s.persistent.holders.contains(id));
    let is_blank = |s: &FlushState| s.stamp.version() == (0, 0) || s.persistent.holders.is_empty();
    let lost = |(id, s): &(&NodeId, &FlushState)| s.persistent.lost || (is_blank(s) && had(id));
    flushes.iter().filter(lost).map(|(id, _)| *id).chain(started_over(flushes)).collect()
}

/// The configuration of a new view. After a conflict the winner gets an epoch above all known ones, so that it cannot
/// be mistaken for a loser.
pub fn configuration(
    view: ViewId,
    rule: Rule,
    proposer: &Configuration,
    flushes: &BTreeMap<NodeId, FlushState>,
) -> Result<Winner, String> {
    let best =
        winner(rule, flushes).and_then(|id| flushes.get(&id)).ok_or("no member has a configuration")?;
    let held = if best.stamp == proposer.stamp {
        proposer.clone()
    } else {
        let xml = best.xml.as_deref().ok_or("a member did not bring its configuration")?;
        let cib = crate::Cib::parse(xml).map_err(|e| e.to_string())?;
        let mut held = Configuration::new(cib, best.stamp.made_in, Some(&best.lineage));
        // Keep the member's stamp, even if our digest of the text differs.
        held.stamp.clone_from(&best.stamp);
        held
    };
    let loses = |s: &&FlushState| {
        s.stamp != held.stamp && !held.lineage.descends_from(&s.stamp) && !is_withdrawn(s, flushes)
    };
    let losers: Vec<(NodeId, Stamp)> =
        flushes.iter().filter(|(_, s)| loses(s)).map(|(id, s)| (*id, s.stamp.clone())).collect();
    let started_over = started_over(flushes);
    let ancestors = flushes.iter().filter(|(id, s)| !loses(s) && !started_over.contains(id));
    let since = ancestors.map(|(_, s)| s.persistent.since).max().unwrap_or_default();
    if losers.is_empty() {
        return Ok(Winner { held, since, losers });
    }
    let highest = flushes.values().map(|s| s.stamp.version()).max().unwrap_or_default();
    let mut cib = held.cib.clone();
    let mut version = cib.version();
    (version.admin_epoch, version.epoch) = highest.max(held.stamp.version());
    version.epoch += 1;
    cib.set_version(version);
    Ok(Winner { held: Configuration::new(cib, view, Some(&held.lineage)), since, losers })
}

/// The status of a new view: each member's own state, and the newest known state of each absent node. Only shutdown
/// locks carry over from a member's earlier incarnation.
pub fn status(view: ViewId, flushes: &BTreeMap<NodeId, FlushState>) -> Status {
    // Start with the proposer's copy, since the others sent only marks for what is not newer.
    let mut merged = flushes.get(&view.proposer).map(|own| own.others.clone()).unwrap_or_default();
    for flush in flushes.values() {
        merged.merge(&flush.others);
    }
    for (id, flush) in flushes {
        let mut state = flush.state.clone();
        if let Some(earlier) = merged.nodes.get(id).filter(|p| p.incarnation < state.incarnation) {
            state.inherit_locks(earlier);
        }
        state.member = true;
        state.expected = true;
        state.fenced = false;
        state.touched = (view, 0);
        merged.nodes.insert(*id, state);
    }
    for (id, state) in &mut merged.nodes {
        state.member = flushes.contains_key(id);
        state.seal((view, 0));
    }
    merged.fencings.forget_pending();
    merged
}

#[cfg(test)]
mod tests;
