//! Merges the members' records for a new view.
//!
//! A record is dropped if the cluster has gone on without it. Agents have then acted on the older value, and one that
//! writes that value again changes nothing, so the configuration would not show the conflict.

use super::{RECORDS_VERSION, Table};
use crate::NodeId;
use crate::bugs::planted;
use crate::coverage::cover;
use crate::membership::view::{View, ViewId};
use crate::replica::config::Configuration;
use crate::replica::merge::{self, Rule};
use crate::wire::FlushState;
use std::collections::BTreeMap;

/// How recent a member's knowledge is. The fields are compared in this order, and the greater wins.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    was_active: bool,
    /// It comes first, because view numbers that no quorum of disks has can be used again after a power cut.
    since: ViewId,
    quorate_view: ViewId,
}

impl Rank {
    fn new(rule: Rule, flush: &FlushState) -> Rank {
        if rule != Rule::LatestQuorum {
            return Rank { was_active: flush.was_active, ..Rank::default() };
        }
        let table = &flush.others.tickets.records;
        let since = table.since.max(flush.persistent.since);
        Rank { since, quorate_view: table.quorate_view.max(since), ..Rank::default() }
    }
}

/// The records of the members with the highest rank.
pub(crate) fn tables(rule: Rule, flushes: &BTreeMap<NodeId, FlushState>) -> Table {
    let mut merged = Table::default();
    let Some(winner) = merge::winner(rule, flushes).and_then(|id| flushes.get(&id)) else { return merged };
    let related = || flushes.values().filter(|flush| merge::has_same_history(flush, winner));
    let best = related().map(|flush| Rank::new(rule, flush)).max().unwrap_or_default();
    // Both sides of a split were active, and the other one may have acknowledged changes.
    let has_lost_split = |flush: &FlushState| {
        Rank::new(rule, winner) == best
            && winner.was_active
            && winner.last_view != flush.last_view
            && winner.stamp != flush.stamp
    };
    let is_current = |flush: &&FlushState| Rank::new(rule, flush) == best && !has_lost_split(flush);
    for flush in related().filter(|flush| is_current(flush) || planted!(RevivesRecords)) {
        for mut record in flush.others.tickets.records.records.iter().cloned() {
            if planted!(RevivesRecords) {
                record.made_at = (winner.last_view, u64::MAX);
            }
            merged.insert(record);
        }
    }
    if planted!(DropsRecordsInMerge) {
        merged.records.clear();
    }
    cover!(RecordsMerged, !merged.records.is_empty() && flushes.len() > 1);
    Table { since: best.since, quorate_view: best.quorate_view, ..merged }
}

impl Table {
    /// Gives the table to a new view. If that has an older member, which would not see the records, they become part
    /// of its `configuration`.
    pub(crate) fn enter(&mut self, view: &View, configuration: &mut Configuration) {
        if !view.quorum.quorate {
            return;
        }
        self.quorate_view = view.id;
        if view.version < RECORDS_VERSION
            && let Some(mut cib) = self.laid_over(configuration)
        {
            cover!(RecordsIncludedForOlderMember);
            let mut version = cib.version();
            version.epoch += 1;
            cib.set_version(version);
            *configuration = Configuration::new(cib, view.id, Some(&configuration.lineage));
            configuration.lineage.set_horizon(self.latest());
        }
    }
}
