//! When a change that is prepared counts: by what the disks of the members say, also over a change of the view.

use crate::membership::Phase;
use crate::membership::view::ViewId;
use crate::replica::config::Stamp;
use crate::replica::entry::Entry;
use crate::{Bug, Node, NodeId};
use rhapsody_protocol::{CoreError, Response};
use std::collections::BTreeSet;

impl Node {
    pub(crate) fn take_stored(&mut self, from: NodeId, view: ViewId, stamp: &Stamp, ok: bool) {
        if matches!(&self.membership.phase, Phase::Flushed { view: next, .. } if *next == view) {
            // It has the view already, and this node may coordinate it.
            self.membership.early_stored.push((from, view, stamp.clone(), ok));
        }
        let Some(current) = self.view() else { return };
        if current.id != view || !self.is_dc() {
            return;
        }
        let marked = current.cannot_persist.contains(&from);
        if marked == ok {
            self.order(Entry::Persisting { node: from, ok });
        }
        if let Some(p) = self.dc.as_mut().and_then(|dc| dc.changes.preparing.as_mut()) {
            // What a disk has it keeps, whatever it refuses to write beside it.
            if p.stamp == *stamp && !p.stored.contains(&from) {
                if ok {
                    p.stored.insert(from)
                } else {
                    p.refused.insert(from)
                };
            }
        }
        self.judge_change();
    }

    /// Enough disks have it: it counts. Too many refuse: it never will.
    pub(in crate::dc) fn judge_change(&mut self) {
        let now = self.now.mono_ms;
        let asked = self.dc.as_ref().and_then(|dc| dc.changes.preparing.as_ref()?.origin);
        if (asked.is_some() && now < self.duel_until()) || !self.counts_by_the_view() {
            return;
        }
        let Some(view) = self.view().cloned() else { return };
        let (patience, pair) = (self.patience_with_disks(), self.is_whole_pair());
        let votes = crate::quorum::votes(&self.config);
        let sum = |nodes: &BTreeSet<NodeId>| -> u32 { nodes.iter().filter_map(|n| votes.get(n)).sum() };
        let Some(dc) = &mut self.dc else { return };
        let Some(p) = &mut dc.changes.preparing else { return };
        let late = now >= p.since + patience;
        // Disks that are still worth waiting for.
        let awaited: BTreeSet<NodeId> = view
            .ids()
            .into_iter()
            .filter(|n| !p.stored.contains(n) && !p.refused.contains(n))
            .filter(|n| pair || !view.cannot_persist.contains(n))
            .collect();
        let majority = view.quorum.expected / 2 + 1;
        let present = sum(&view.ids());
        // A quorum of votes; where quorum is a single vote of two, both as long as both can.
        let wanted = if pair { present } else { majority.max(view.quorum.quorum).min(present) };
        let mine = p.stored.contains(&view.dc);
        let enough = sum(&p.stored) >= wanted && mine;
        let all_that_can = awaited.is_empty() || late;
        let least = if p.force { 1 } else { view.quorum.quorum };
        // A coordinator whose own disk refuses takes the change back before it hands over.
        let hopeless = p.refused.contains(&view.dc);
        if enough || (all_that_can && mine && sum(&p.stored) >= least) {
            let Some(p) = dc.changes.preparing.take() else { return };
            for node in awaited.iter().filter(|_| late) {
                self.order(Entry::Persisting { node: *node, ok: false });
            }
            if !p.committed {
                self.order(Entry::Commit { stamp: p.stamp.clone() });
            }
            self.answer_change(p.origin, &p.stamp);
            // The next change is made from the committed one: apply first.
            self.apply_ordered();
            self.next_change();
        } else if all_that_can || hopeless {
            let Some(p) = dc.changes.preparing.take() else { return };
            if !p.committed {
                self.replica.taken_back = Some(p.stamp.clone());
            }
            // The disks of the others may only not have been heard of yet.
            let at_fault = |id: &NodeId| match p.refused.is_empty() {
                true => !p.stored.contains(id),
                false => p.refused.contains(id),
            };
            let refused: Vec<String> =
                view.ids().into_iter().filter(at_fault).map(|id| self.name(id)).collect();
            if !p.committed {
                self.order(Entry::Withdraw { stamp: p.stamp.clone() });
            }
            let is_disk = !p.refused.is_empty() || !view.cannot_persist.is_empty();
            let look =
                if is_disk { "check their disks" } else { "they do not answer: is this node cut off?" };
            let where_not = format!("not on disk on {}; {look}", refused.join(", "));
            // A view that took the change over put it in force; it cannot be taken back from there.
            let error = if p.committed {
                CoreError::NotReady { text: format!("the change is in force, but {where_not}") }
            } else {
                CoreError::NotDurable { text: format!("the change is {where_not}") }
            };
            if let Some(origin) = p.origin {
                self.answer(origin, Response::Error(error));
            }
            self.apply_ordered();
            self.next_change();
        }
    }

    /// What was being prepared in an earlier view: the view took it over, or it is lost.
    pub(crate) fn changes_view_began(&mut self) {
        let held = self.replica.held.stamp.clone();
        let now = self.now.mono_ms;
        let (view, quorate) = (self.view_id().unwrap_or_default(), self.quorate());
        let Some(dc) = &mut self.dc else { return };
        dc.changes.checked = None;
        if let Some(mut p) = dc.changes.preparing.take() {
            // In a quorate view between the two another change may have been prepared, and would win.
            let is_next = self.membership.follows <= std::mem::replace(&mut p.view, view);
            if p.stamp == held && is_next && (quorate || p.force) {
                p.committed = true;
                p.stored.clone_from(&self.membership.stored);
                if self.config.has_bug(Bug::ForgetsWhoStored) {
                    p.stored.clear();
                }
                p.refused.clear();
                p.since = now;
                dc.changes.preparing = Some(p);
                self.judge_change();
            } else if let Some(origin) = p.origin {
                let text = "the view changed while the change was made; look whether it is there".to_owned();
                self.answer(origin, Response::Error(CoreError::Uncertain { text }));
            }
        }
        for (from, view, stamp, ok) in std::mem::take(&mut self.membership.early_stored) {
            self.take_stored(from, view, &stamp, ok);
        }
    }
}
