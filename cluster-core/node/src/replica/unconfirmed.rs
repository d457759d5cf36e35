//! Finds nodes that a member reports as down, but that may not be.
//!
//! A fenced or stopped node may have rejoined and had quorum with others. Every later quorum contains one of those
//! others, but the status is in memory only, and that member may have rebooted.

use super::status::NodeState;
use crate::NodeId;
use crate::membership::view::ViewId;
use crate::wire::FlushState;
use std::collections::{BTreeMap, BTreeSet};

/// The state that each member brings into the view.
type States = BTreeMap<NodeId, FlushState>;

/// A member's report that an absent node has shut down or was fenced.
struct DownReport<'a> {
    node: NodeId,
    /// The reporter's copy of that node's state.
    state: &'a NodeState,
    reporter: &'a FlushState,
}

/// Nodes that were fenced or stopped without quorum, and of which some member knows nothing. A shutdown is trusted from
/// a member that remembers a quorum; [`outdated`] checks for a later one.
pub fn unwitnessed(flushes: &States) -> BTreeSet<NodeId> {
    unconfirmed_down(flushes, |report| {
        let (down_in, _) = report.state.touched;
        let last_quorate_view = report.reporter.quorum.latest;
        down_in <= last_quorate_view
            || (!report.state.fenced && last_quorate_view != ViewId::default())
            || flushes.values().all(|member| has_state_of(member, report.node))
    })
}

/// Nodes that were down before a join that only a disk records. Fencing all members that missed that join is not
/// enough, because they can pass the outdated report to each other in between.
pub fn outdated(flushes: &States) -> BTreeSet<NodeId> {
    let last_join = flushes.values().map(|flush| flush.persistent.came_in).max().unwrap_or_default();
    unconfirmed_down(flushes, |report| {
        report.reporter.persistent.came_in == last_join
            || flushes
                .values()
                .any(|member| member.quorum.latest >= last_join && has_state_of(member, report.node))
    })
}

/// The nodes with an incarnation that is reported as down, but only in reports for which `is_trusted` is false.
fn unconfirmed_down(flushes: &States, is_trusted: impl Fn(&DownReport) -> bool) -> BTreeSet<NodeId> {
    let (trusted, untrusted): (Vec<_>, Vec<_>) = down_reports(flushes).partition(is_trusted);
    let is_confirmed = |report: &DownReport| {
        trusted
            .iter()
            .any(|other| other.node == report.node && other.state.incarnation >= report.state.incarnation)
    };
    untrusted.iter().filter(|report| !is_confirmed(report)).map(|report| report.node).collect()
}

fn down_reports(flushes: &States) -> impl Iterator<Item = DownReport<'_>> {
    let reports = flushes.values().flat_map(|reporter| {
        reporter.others.nodes.iter().map(move |(node, state)| DownReport { node: *node, state, reporter })
    });
    reports.filter(move |report| !report.state.expected && !flushes.contains_key(&report.node))
}

fn has_state_of(member: &FlushState, node: NodeId) -> bool {
    member.others.nodes.contains_key(&node)
}
