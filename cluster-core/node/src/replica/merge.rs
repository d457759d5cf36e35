//! Merges the members' configurations and statuses for a new view, as pure functions.
//!
//! A copy outranks another only by what a quorum has acknowledged (`docs/internals/protocol.md`, "Which copy wins").

use super::config::{Configuration, Stamp};
use super::status::Status;
use crate::NodeId;
use crate::bugs::planted;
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
    /// The members whose configuration is not an ancestor of the winner. Their copies are kept and reported.
    pub losers: Vec<(NodeId, Stamp)>,
}

/// The criterion that ranks configurations before their versions are compared.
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

/// The member whose configuration wins. `None` only if there are no members.
pub fn winner(rule: Rule, flushes: &BTreeMap<NodeId, FlushState>) -> Option<NodeId> {
    let (id, first) = highest_ranked(rule, flushes)?;
    // A node that was forced to work alone may know less than those that return.
    let extends_first = |(_, s): &(&NodeId, &FlushState)| {
        s.stamp != first.stamp
            && !is_withdrawn(s, flushes)
            && match has_same_history(s, first) {
                true => s.lineage.contains(&first.stamp),
                false => s.lineage.has_gone_on_from(&first.stamp),
            }
    };
    Some(
        best_of_history(rule, flushes.iter().filter(extends_first))
            .map_or(*id, |(descendant, _)| *descendant),
    )
}

type Member<'a> = (&'a NodeId, &'a FlushState);

/// The best copy of the best history.
fn highest_ranked(rule: Rule, flushes: &BTreeMap<NodeId, FlushState>) -> Option<Member<'_>> {
    let all_withdrawn = flushes.values().all(|s| is_withdrawn(s, flushes));
    let candidates = || flushes.iter().filter(move |(_, s)| all_withdrawn || !is_withdrawn(s, flushes));
    let (_, mut leader) = candidates().next()?;
    if candidates().any(|(_, s)| !has_same_history(s, leader)) {
        cover!(HistoriesCompared);
        let rank = |s: &&FlushState| {
            let since = s.persistent.since;
            let is_in_use = has_rank(s) && has_resources(s, flushes);
            let is_active = is_in_use && s.was_active && rule != Rule::LatestQuorum;
            (is_in_use, is_active, s.lineage.last_change_in(since), since)
        };
        leader = candidates().map(|(_, s)| s).max_by_key(rank)?;
    }
    best_of_history(rule, candidates().filter(|(_, s)| has_same_history(s, leader)))
}

/// The best copy among members of one history: by the rule, then the higher version, the later view and the smallest
/// digest.
fn best_of_history<'a>(rule: Rule, members: impl Iterator<Item = Member<'a>>) -> Option<Member<'a>> {
    let rank = |s: &FlushState| match rule {
        // A version that a merge without quorum has raised gains nothing.
        Rule::LatestQuorum => (false, s.persistent.since, s.lineage.version_in(s.persistent.since)),
        Rule::LastActive => (s.was_active, ViewId::default(), s.lineage.version_in(s.persistent.since)),
        Rule::LastActiveWithoutQuorum => (s.was_active, ViewId::default(), None),
    };
    members.max_by(|(ia, a), (ib, b)| {
        rank(a).cmp(&rank(b)).then_with(|| a.stamp.rank(&b.stamp)).then_with(|| ib.cmp(ia))
    })
}

/// Whether a quorum has used this copy, or one of its ancestors.
fn has_rank(flush: &FlushState) -> bool {
    flush.persistent.since != ViewId::default()
}

/// Whether both copies come from the same first quorum, or neither from any. Only then do their view numbers show which
/// is later.
fn has_same_history(one: &FlushState, other: &FlushState) -> bool {
    planted!(ComparesViewsOfAnyHistory)
        || match (one.lineage.origin(), other.lineage.origin()) {
            (Some(one), Some(other)) => one == other,
            (None, None) => has_rank(one) == has_rank(other),
            // A member of version 0.2.0 may have missed the origin.
            _ => one.lineage.is_related_to(&other.lineage),
        }
}

/// Whether the member's configuration has resources. A member sends no text if the proposer has the same, so any equal
/// copy is used. A text search is enough, and parsing would hold up the view.
fn has_resources(flush: &FlushState, flushes: &BTreeMap<NodeId, FlushState>) -> bool {
    let mut copies = flushes.values().filter(|s| s.stamp == flush.stamp);
    copies.find_map(|s| s.xml.as_deref()).is_some_and(|xml| xml.contains("<primitive "))
}

/// Whether the member missed the rollback of its change, and no later quorate view has committed it.
fn is_withdrawn(flush: &FlushState, flushes: &BTreeMap<NodeId, FlushState>) -> bool {
    let stamp = &flush.stamp;
    let rolled_back = |s: &FlushState| s.withdrawn.as_ref() == Some(stamp) && s.stamp != *stamp;
    flush.persistent.since <= stamp.made_in && flushes.values().any(rolled_back)
}

/// The members that may have acknowledged changes which their disks have lost. They do not vote before they have caught
/// up. Neither do added nodes that have met no older member.
pub fn doubtful(flushes: &BTreeMap<NodeId, FlushState>) -> BTreeSet<NodeId> {
    if flushes.values().all(|s| s.persistent.added) {
        cover!(AddedNodesDoNotVote);
        return flushes.keys().copied().collect();
    }
    // A member that was absent cannot know whether this node has been in a quorum meanwhile.
    let had_quorum = flushes.values().any(|s| !s.persistent.holders.is_empty());
    let first = highest_ranked(Rule::LatestQuorum, flushes).map(|(_, first)| first);
    let has_lost = |s: &FlushState| match s.persistent.holders.is_empty() {
        true => had_quorum && !s.persistent.added && !planted!(ErasedNodesVote),
        false => first.is_some_and(|first| s.stamp != first.stamp && !has_same_history(s, first)),
    };
    flushes.iter().filter(|(_, s)| s.persistent.lost || has_lost(s)).map(|(id, _)| *id).collect()
}

/// The configuration of a new view. After a conflict the winner gets an epoch above all known ones, so that it cannot
/// be mistaken for a loser.
pub fn configuration(
    view: ViewId,
    rule: Rule,
    proposer: &Configuration,
    flushes: &BTreeMap<NodeId, FlushState>,
) -> Result<Winner, String> {
    let best = winner(rule, flushes).and_then(|id| flushes.get(&id));
    let (best, (_, first)) =
        best.zip(highest_ranked(rule, flushes)).ok_or("no member has a configuration")?;
    let mut held = if best.stamp == proposer.stamp {
        Configuration { lineage: best.lineage.clone(), ..proposer.clone() }
    } else {
        let xml = best.xml.as_deref().ok_or("a member did not bring its configuration")?;
        let cib = crate::Cib::parse(xml).map_err(|e| e.to_string())?;
        let mut held = Configuration::new(cib, best.stamp.made_in, Some(&best.lineage));
        // Keep the member's stamp, even if our digest of the text differs.
        held.stamp.clone_from(&best.stamp);
        held
    };
    if let Some(origin) = first.lineage.origin() {
        held.lineage.set_origin(origin);
    }
    let is_ancestor = |s: &FlushState| match has_same_history(s, first) {
        true => held.lineage.descends_from(&s.stamp),
        false => s.stamp.version() == (0, 0) || held.lineage.has_gone_on_from(&s.stamp),
    };
    let loses = |s: &&FlushState| s.stamp != held.stamp && !is_ancestor(s) && !is_withdrawn(s, flushes);
    let losers: Vec<(NodeId, Stamp)> =
        flushes.iter().filter(|(_, s)| loses(s)).map(|(id, s)| (*id, s.stamp.clone())).collect();
    let ancestors = flushes.values().filter(|s| !loses(s) && has_same_history(s, first));
    let since = ancestors.map(|s| s.persistent.since).max().unwrap_or_default();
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
