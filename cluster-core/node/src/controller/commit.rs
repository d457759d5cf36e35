//! Commits or rolls back a prepared change, from the members' reports about their disks.

use super::changes::Stage;
use super::{Context, Controller, Effect};
use crate::NodeId;
use crate::bugs::planted;
use crate::coverage::cover;
use crate::membership::ViewInstalled;
use crate::membership::view::ViewId;
use crate::replica::config::Stamp;
use crate::replica::disk::STALL_MS;
use crate::replica::entry::Entry;
use rhapsody_protocol::{CoreError, Response};
use std::collections::BTreeSet;

/// How long the witness may take to store a change, which is put in force afterwards in any case.
const RECORD_TIMEOUT_MS: u64 = 15_000;

impl Controller {
    /// Handles a member's report that its disk has stored this configuration (`ok`), or has failed to.
    pub fn handle_stored(&mut self, cx: &mut Context, from: NodeId, view: ViewId, stamp: &Stamp, ok: bool) {
        let Some(current) = cx.view() else { return };
        if current.id != view || !cx.is_dc() {
            return;
        }
        let is_marked_failing = current.cannot_persist.contains(&from);
        if is_marked_failing == ok {
            cx.sequence(Entry::Persisting { node: from, ok });
        }
        if let Stage::Preparing(change) = &mut self.changes.stage {
            // A disk that has the change keeps it, even if a later write fails.
            if change.stamp == *stamp && !change.stored.contains(&from) {
                if ok {
                    change.refused.remove(&from);
                    change.stored.insert(from)
                } else {
                    change.refused.insert(from)
                };
            }
        }
        self.decide_change(cx);
    }

    /// Commits if enough disks have the change, and rolls back if that can no longer happen.
    pub(super) fn decide_change(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        let requester = self.changes.preparing().and_then(|change| change.origin);
        cover!(ChangeAwaitsRace, requester.is_some() && now < cx.fence_race_until());
        if (requester.is_some() && now < cx.fence_race_until()) || !cx.view_uses_current_conf() {
            return;
        }
        let Some(view) = cx.view() else { return };
        let is_two_node = cx.has_both_nodes();
        let votes = crate::quorum::votes(&cx.config);
        let votes_of = |nodes: &BTreeSet<NodeId>| -> u32 { nodes.iter().filter_map(|n| votes.get(n)).sum() };
        let Some(change) = self.changes.preparing() else { return };
        let is_late = now >= cx.slow_disks_at(change);
        // The members whose disks are still awaited.
        let awaited: BTreeSet<NodeId> = view
            .ids()
            .into_iter()
            .filter(|n| !change.stored.contains(n) && !change.refused.contains(n))
            .filter(|n| is_two_node || !view.cannot_persist.contains(n))
            .collect();
        let majority = view.quorum.expected / 2 + 1;
        let member_votes = votes_of(&view.ids());
        // The change needs a quorum of votes. In a two-node cluster it needs both nodes, as long as both disks work.
        let required_votes =
            if is_two_node { member_votes } else { majority.max(view.quorum.quorum).min(member_votes) };
        let dc_has_stored = change.stored.contains(&view.dc);
        let has_required_votes = votes_of(&change.stored) >= required_votes && dc_has_stored;
        let is_wait_over = awaited.is_empty() || is_late;
        let minimum_votes = if change.force { 1 } else { view.quorum.quorum };
        // A DC whose own disk fails rolls the change back before it hands over.
        let has_failed = change.refused.contains(&view.dc)
            || (is_wait_over
                && votes_of(&(&view.ids() - &change.refused)) + cx.device_votes() < minimum_votes);
        let stored_votes = votes_of(&change.stored);
        if has_required_votes
            || change.recording_until.is_some()
            || (is_wait_over && dc_has_stored && stored_votes + cx.device_votes() >= minimum_votes)
        {
            let needs_witness =
                view.witness.is_some() && view.quorum.quorate && stored_votes < view.quorum.quorum;
            let Some(is_safe) = (if needs_witness { self.record_change(cx) } else { Some(true) }) else {
                return;
            };
            let Stage::Preparing(change) = std::mem::take(&mut self.changes.stage) else { return };
            for node in awaited.iter().filter(|_| is_late) {
                cx.sequence(Entry::Persisting { node: *node, ok: false });
            }
            if !change.committed {
                cx.sequence(Entry::Commit { stamp: change.stamp.clone() });
            }
            match change.origin.filter(|_| !is_safe) {
                None => self.respond_applied(cx, change.origin, &change.stamp),
                Some(origin) => {
                    let text = "the change is in force, but the witness has not stored it; check the witness and its disk";
                    cx.respond(origin, Response::Error(CoreError::NotReady { text: text.to_owned() }));
                }
            }
            cx.emit(Effect::ChangeDecided);
        } else if has_failed || (is_late && now >= change.since + STALL_MS) {
            let Stage::Preparing(change) = std::mem::take(&mut self.changes.stage) else { return };
            if !change.committed {
                cx.emit(Effect::RolledBack(change.stamp.clone()));
            }
            // If some disks failed, the others may just not have answered yet.
            let at_fault = |id: &NodeId| {
                if change.refused.is_empty() {
                    !change.stored.contains(id)
                } else {
                    change.refused.contains(id)
                }
            };
            let refused: Vec<String> =
                view.ids().into_iter().filter(at_fault).map(|id| cx.name(id)).collect();
            if !change.committed {
                cx.sequence(Entry::Withdraw { stamp: change.stamp.clone() });
            }
            let is_disk = !change.refused.is_empty() || !view.cannot_persist.is_empty();
            let hint =
                if is_disk { "check their disks" } else { "they do not answer: is this node cut off?" };
            let missing_on = format!("not on disk on {}; {hint}", refused.join(", "));
            // A change that a view has adopted cannot be rolled back.
            let error = if change.committed {
                CoreError::NotReady { text: format!("the change is in force, but {missing_on}") }
            } else {
                CoreError::NotDurable { text: format!("the change is {missing_on}") }
            };
            if let Some(origin) = change.origin {
                cx.respond(origin, Response::Error(error));
            }
            cx.emit(Effect::ChangeDecided);
        }
    }

    /// Records the change at the witness, because nodes without it could form a quorum with the witness's vote. Returns
    /// `None` while the confirmation is awaited, and then whether the change can be acknowledged.
    fn record_change(&mut self, cx: &mut Context) -> Option<bool> {
        let Stage::Preparing(change) = &mut self.changes.stage else { return None };
        let cannot_record = cx.witness().grant().is_some_and(|grant| grant.views.is_none());
        if cannot_record || cx.witness().has_recorded(change.stamp.revision()) {
            return Some(true);
        }
        if change.recording_until.is_none() {
            cover!(ChangeAwaitsWitness);
            cx.emit(Effect::RecordAtWitness(change.stamp.revision()));
        }
        (cx.now.mono_ms >= *change.recording_until.get_or_insert(cx.now.mono_ms + RECORD_TIMEOUT_MS))
            .then_some(false)
    }

    /// Continues with a change that an earlier view prepared, if the new view has adopted it.
    pub(super) fn resume_change(&mut self, cx: &mut Context, installed: &ViewInstalled) {
        let in_force = cx.replica.committed().stamp.clone();
        let now = cx.now.mono_ms;
        let (view, quorate) = (cx.view_id().unwrap_or_default(), cx.quorate());
        // Between two votes, a quorate view may have existed that no member knows.
        let votes_from = cx.witness().grant().and_then(|grant| grant.views).map_or(0, |(first, _)| first);
        let needs_vote = cx.view().is_some_and(|view| view.needs_vote());
        if let Stage::Preparing(mut change) = std::mem::take(&mut self.changes.stage) {
            let is_same_vote = !needs_vote || change.view.counter >= votes_from;
            // In a quorate view between the two another change may have been prepared, and would win.
            let is_next = installed.follows <= std::mem::replace(&mut change.view, view);
            if change.stamp == in_force && is_next && is_same_vote && (quorate || change.force) {
                change.committed = true;
                change.stored.clone_from(&installed.stored);
                if planted!(cx.config, ForgetsStoredCopies) {
                    change.stored.clear();
                }
                change.refused.clear();
                (change.since, change.recording_until) = (now, None);
                self.changes.stage = Stage::Preparing(change);
                self.decide_change(cx);
            } else if let Some(origin) = change.origin {
                let text = "the view changed while the change was made; look whether it is there".to_owned();
                cx.respond(origin, Response::Error(CoreError::Uncertain { text }));
            }
        }
    }
}
