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

/// The result of merging the members' configurations.
#[derive(Debug, Clone)]
pub struct Winner {
    /// The configuration of the new view.
    pub held: Configuration,
    /// The latest quorate view in which that configuration, or an ancestor, was in force.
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
    let extends_first = |(_, flush): &(&NodeId, &FlushState)| {
        flush.stamp != first.stamp
            && !is_withdrawn(flush, flushes)
            && if has_same_history(flush, first) {
                flush.lineage.contains(&first.stamp)
            } else {
                flush.lineage.has_gone_on_from(&first.stamp)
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
    let all_withdrawn = flushes.values().all(|flush| is_withdrawn(flush, flushes));
    let candidates =
        || flushes.iter().filter(move |(_, flush)| all_withdrawn || !is_withdrawn(flush, flushes));
    let (_, mut leader) = candidates().next()?;
    if candidates().any(|(_, flush)| !has_same_history(flush, leader)) {
        cover!(HistoriesCompared);
        let rank = |flush: &&FlushState| {
            let since = flush.persistent.since;
            let is_in_use = has_rank(flush) && has_resources(flush, flushes);
            let is_active = is_in_use && flush.was_active && rule != Rule::LatestQuorum;
            (is_in_use, is_active, flush.lineage.last_change_in(since), since)
        };
        leader = candidates().map(|(_, flush)| flush).max_by_key(rank)?;
    }
    best_of_history(rule, candidates().filter(|(_, flush)| has_same_history(flush, leader)))
}

/// The best copy among members of one history: by the rule, then the higher version, the later view and the smallest
/// digest.
fn best_of_history<'a>(rule: Rule, members: impl Iterator<Item = Member<'a>>) -> Option<Member<'a>> {
    let rank = |flush: &FlushState| match rule {
        // A version that a merge without quorum has raised gains nothing.
        Rule::LatestQuorum => {
            (false, flush.persistent.since, flush.lineage.version_in(flush.persistent.since))
        }
        Rule::LastActive => {
            (flush.was_active, ViewId::default(), flush.lineage.version_in(flush.persistent.since))
        }
        Rule::LastActiveWithoutQuorum => (flush.was_active, ViewId::default(), None),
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
    let mut copies = flushes.values().filter(|other| other.stamp == flush.stamp);
    copies.find_map(|copy| copy.xml.as_deref()).is_some_and(|xml| xml.contains("<primitive "))
}

/// Whether the member missed the rollback of its change, and no later quorate view has committed it.
fn is_withdrawn(flush: &FlushState, flushes: &BTreeMap<NodeId, FlushState>) -> bool {
    let stamp = &flush.stamp;
    let rolled_back = |other: &FlushState| other.withdrawn.as_ref() == Some(stamp) && other.stamp != *stamp;
    flush.persistent.since <= stamp.made_in && flushes.values().any(rolled_back)
}

/// The members that may have acknowledged changes which their disks have lost. They do not vote before they have caught
/// up. Neither do added nodes that have met no older member.
pub fn doubtful(flushes: &BTreeMap<NodeId, FlushState>) -> BTreeSet<NodeId> {
    if flushes.values().all(|flush| flush.persistent.added) {
        cover!(AddedNodesDoNotVote);
        return flushes.keys().copied().collect();
    }
    // A member that was absent cannot know whether this node has been in a quorum meanwhile.
    let had_quorum = flushes.values().any(|flush| !flush.persistent.holders.is_empty());
    let first = highest_ranked(Rule::LatestQuorum, flushes).map(|(_, first)| first);
    let has_lost = |flush: &FlushState| {
        if flush.persistent.holders.is_empty() {
            had_quorum && !flush.persistent.added && !planted!(ErasedNodesVote)
        } else {
            first.is_some_and(|first| flush.stamp != first.stamp && !has_same_history(flush, first))
        }
    };
    flushes.iter().filter(|(_, flush)| flush.persistent.lost || has_lost(flush)).map(|(id, _)| *id).collect()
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
    let mut merged = if best.stamp == proposer.stamp {
        Configuration { lineage: best.lineage.clone(), ..proposer.clone() }
    } else {
        let xml = best.xml.as_deref().ok_or("a member did not bring its configuration")?;
        let cib = crate::Cib::parse(xml).map_err(|e| e.to_string())?;
        let mut merged = Configuration::new(cib, best.stamp.made_in, Some(&best.lineage));
        // Keep the member's stamp, even if our digest of the text differs.
        merged.stamp.clone_from(&best.stamp);
        merged
    };
    if let Some(origin) = first.lineage.origin() {
        merged.lineage.set_origin(origin);
    }
    let is_ancestor = |flush: &FlushState| {
        if has_same_history(flush, first) {
            merged.lineage.descends_from(&flush.stamp)
        } else {
            flush.stamp.version() == (0, 0) || merged.lineage.has_gone_on_from(&flush.stamp)
        }
    };
    let loses = |flush: &&FlushState| {
        flush.stamp != merged.stamp && !is_ancestor(flush) && !is_withdrawn(flush, flushes)
    };
    let losers: Vec<(NodeId, Stamp)> = flushes
        .iter()
        .filter(|(_, flush)| loses(flush))
        .map(|(id, flush)| (*id, flush.stamp.clone()))
        .collect();
    let ancestors = flushes.values().filter(|flush| !loses(flush) && has_same_history(flush, first));
    let since = ancestors.map(|flush| flush.persistent.since).max().unwrap_or_default();
    if losers.is_empty() {
        return Ok(Winner { held: merged, since, losers });
    }
    let highest = flushes.values().map(|flush| flush.stamp.version()).max().unwrap_or_default();
    let mut cib = merged.cib.clone();
    let mut version = cib.version();
    (version.admin_epoch, version.epoch) = highest.max(merged.stamp.version());
    version.epoch += 1;
    cib.set_version(version);
    Ok(Winner { held: Configuration::new(cib, view, Some(&merged.lineage)), since, losers })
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
