//! Commits or rolls back a prepared change, from the members' reports about their disks.

use super::changes::{Preparing, Stage};
use super::{Context, Controller, Effect, Reads};
use crate::NodeId;
use crate::bugs::planted;
use crate::coverage::cover;
use crate::membership::ViewInstalled;
use crate::membership::view::{View, ViewId};
use crate::replica::config::Stamp;
use crate::replica::disk::STALL_MS;
use crate::replica::entry::Entry;
use rhapsody_protocol::{CoreError, Response};
use std::collections::BTreeSet;

/// How long the witness may take to store a change, which is put in force afterwards in any case.
const RECORD_TIMEOUT_MS: u64 = 15_000;

/// The meaning of the members' reports for a prepared change.
enum Decision {
    Wait,
    Commit {
        /// The disks that have the change are a quorum only with the witness's vote.
        needs_witness: bool,
        /// The members whose disks have not stored it in time.
        slow_members: BTreeSet<NodeId>,
    },
    RollBack,
}

/// The state of a change at the witness.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Recording {
    /// The witness has stored the change, or does not have to.
    Settled,
    Awaited,
    TimedOut,
}

impl Controller {
    /// Handles a member's report that its disk has stored this configuration (`ok`), or has failed to.
    pub fn handle_stored(&mut self, cx: &mut Context, from: NodeId, view: ViewId, stamp: &Stamp, ok: bool) {
        let Some(current) = cx.view() else { return };
        if current.id != view || !cx.is_dc() {
            return;
        }
        let is_marked_failing = current.cannot_persist.contains(&from);
        // The report contradicts what the view has recorded about that disk.
        if is_marked_failing == ok {
            cx.sequence(Entry::Persisting { node: from, ok });
        }
        // A disk that has the change keeps it, even if a later write fails.
        if let Stage::Preparing(change) = &mut self.changes.stage
            && change.stamp == *stamp
            && !change.stored.contains(&from)
        {
            if ok {
                change.refused.remove(&from);
                change.stored.insert(from);
            } else {
                change.refused.insert(from);
            }
        }
        self.decide_change(cx);
    }

    /// Called while this node's disk is slow or fails. A change no longer waits for it.
    pub(crate) fn on_disk_failing(&mut self, cx: &mut Context) {
        let Some(view) = cx.view().filter(|_| cx.is_dc()) else { return };
        if !view.cannot_persist.contains(&view.dc) {
            cx.sequence(Entry::Persisting { node: view.dc, ok: false });
        }
        self.decide_change(cx);
    }

    /// A DC whose disk returns errors hands over between two changes, if another member's disk works. Of two nodes,
    /// only the DC's disk is awaited while it is slow. Slowness is no reason: on a slow storage that all nodes share,
    /// the role would keep moving, and the clients would lose their responses with it.
    pub(super) fn resign_if_disk_refuses(&self, cx: &mut Context) {
        let Some(view) = cx.view().filter(|_| cx.replica.disk_refuses()) else { return };
        let has_successor = view.members.keys().any(|id| *id != view.dc && !view.cannot_persist.contains(id));
        if has_successor && self.changes.is_idle() && cx.log.is_applied() {
            cx.emit(Effect::Resign);
        }
    }

    /// Commits if enough disks have the change, and rolls back if that can no longer happen.
    pub(super) fn decide_change(&mut self, cx: &mut Context) {
        let Some(change) = self.changes.preparing() else { return };
        let awaits_race = change.origin.is_some() && cx.now.mono_ms < cx.fence_race_until();
        cover!(ChangeAwaitsRace, awaits_race);
        if awaits_race || !cx.view_uses_current_conf() {
            return;
        }
        let Some(view) = cx.view() else { return };
        let is_new_from_client =
            change.origin.is_some() && !change.committed && change.recording_until.is_none();
        match cx.decision_on(change, view) {
            Decision::Wait => {}
            Decision::Commit { .. } if is_new_from_client && self.does_commit_wait(cx) => {
                self.outpaced.holds_commit = true
            }
            Decision::Commit { needs_witness, slow_members } => {
                let recording = if needs_witness { self.record_change(cx) } else { Recording::Settled };
                if recording != Recording::Awaited {
                    self.commit_change(cx, &slow_members, recording);
                }
            }
            Decision::RollBack => self.roll_back_change(cx, view),
        }
    }

    fn commit_change(&mut self, cx: &mut Context, slow_members: &BTreeSet<NodeId>, recording: Recording) {
        let Some(change) = self.changes.take_preparing() else { return };
        cover!(ChangeCommittedWithoutDcDisk, !change.stored.contains(&cx.me()));
        for &node in slow_members {
            cx.sequence(Entry::Persisting { node, ok: false });
        }
        if !change.committed {
            cx.sequence(Entry::Commit { stamp: change.stamp.clone() });
        }
        match change.origin {
            Some(origin) if recording == Recording::TimedOut => {
                let text = "the change is in force, but the witness has not stored it; check the witness and \
                            its disk";
                cx.respond(origin, Response::Error(CoreError::NotReady { text: text.to_owned() }));
            }
            _ => cx.respond_applied(&change),
        }
        cx.emit(Effect::ChangeDecided);
    }

    /// Gives the change up. One that a view has adopted stays in force, and is only reported as not durable.
    fn roll_back_change(&mut self, cx: &mut Context, view: &View) {
        let Some(change) = self.changes.take_preparing() else { return };
        if !change.committed {
            cx.emit(Effect::RolledBack(change.stamp.clone()));
            cx.sequence(Entry::Withdraw { stamp: change.stamp.clone() });
        }
        if let Some(origin) = change.origin {
            let error = cx.not_stored_error(&change, view);
            cx.respond(origin, Response::Error(error));
        }
        cx.emit(Effect::ChangeDecided);
    }

    /// Has the witness store that the change exists, and returns how far that has come. Otherwise the nodes that lack
    /// the change could later form a quorum with the witness's vote, and it would be lost. A witness without persistent
    /// state is not asked.
    fn record_change(&mut self, cx: &mut Context) -> Recording {
        let Stage::Preparing(change) = &mut self.changes.stage else { return Recording::Awaited };
        let cannot_record = cx.witness().grant().is_some_and(|grant| grant.views.is_none());
        if cannot_record || cx.witness().has_recorded(change.stamp.revision()) {
            return Recording::Settled;
        }
        if change.recording_until.is_none() {
            cover!(ChangeAwaitsWitness);
            cx.emit(Effect::RecordAtWitness(change.stamp.revision()));
        }
        let now = cx.now.mono_ms;
        let until = *change.recording_until.get_or_insert(now + RECORD_TIMEOUT_MS);
        if now >= until { Recording::TimedOut } else { Recording::Awaited }
    }

    /// Continues with a change that an earlier view prepared, if the new view has adopted it. Otherwise the client
    /// learns that the outcome is uncertain.
    pub(super) fn resume_change(&mut self, cx: &mut Context, installed: &ViewInstalled) {
        let Some(mut change) = self.changes.take_preparing() else { return };
        if cx.has_adopted_change(&change, installed) {
            change.view = cx.view_id().unwrap_or_default();
            change.committed = true;
            change.stored.clone_from(&installed.stored);
            if planted!(cx.config, ForgetsStoredCopies) {
                change.stored.clear();
            }
            change.refused.clear();
            change.since = cx.now.mono_ms;
            change.recording_until = None;
            self.changes.stage = Stage::Preparing(change);
            self.decide_change(cx);
        } else if let Some(origin) = change.origin {
            let text = "the view changed while the change was made; check whether it took effect".to_owned();
            cx.respond(origin, Response::Error(CoreError::Uncertain { text }));
        }
    }
}

impl Reads<'_> {
    /// Decides about a prepared change from the reports that have arrived.
    ///
    /// It is committed when enough disks have it: at once with the [usual votes](Self::votes_to_commit_at_once), or
    /// with the minimum when no other disk is worth waiting for. It is rolled back if the minimum is out of reach, or if
    /// the disks have stalled.
    ///
    /// The DC's own disk is awaited until it counts as failing. From then on, the executor keeps what that disk lacks.
    fn decision_on(&self, change: &Preparing, view: &View) -> Decision {
        let (now, members) = (self.now.mono_ms, view.ids());
        let stored_votes = self.votes_of(&change.stored);

        let awaited = self.awaited_disks(change, view);
        let is_late = now >= self.slow_disks_at(change);
        let is_wait_over = awaited.is_empty() || is_late;

        let has_enough_disks = stored_votes >= self.votes_to_commit_at_once(view, self.votes_of(&members))
            || (is_wait_over && self.reaches_minimum(change, view, &change.stored));
        // The witness may have stored such a change already, so it must not be rolled back.
        let was_sent_to_witness = change.recording_until.is_some();
        let awaits_own_disk = !change.stored.contains(&view.dc) && !self.replica.disk_is_failing();
        if (has_enough_disks && !awaits_own_disk && !change.stored.is_empty()) || was_sent_to_witness {
            let needs_witness =
                view.witness.is_some() && view.quorum.quorate && stored_votes < view.quorum.quorum;
            let slow_members = if is_late { awaited } else { BTreeSet::new() };
            return Decision::Commit { needs_witness, slow_members };
        }

        let has_failed = is_wait_over && !self.reaches_minimum(change, view, &(&members - &change.refused));
        let has_stalled = is_late && now >= change.since + STALL_MS;
        if has_failed || has_stalled { Decision::RollBack } else { Decision::Wait }
    }

    fn votes_of(&self, nodes: &BTreeSet<NodeId>) -> u32 {
        let votes = crate::quorum::votes(&self.config);
        nodes.iter().filter_map(|id| votes.get(id)).sum()
    }

    /// Whether these disks are the fewest that are safe: at least one, and a quorum together with the quorum device's
    /// votes. A forced change needs only one vote.
    fn reaches_minimum(&self, change: &Preparing, view: &View, disks: &BTreeSet<NodeId>) -> bool {
        let minimum_votes = if change.force { 1 } else { view.quorum.quorum };
        !disks.is_empty() && self.votes_of(disks) + self.device_votes() >= minimum_votes
    }

    /// The members that have not reported yet. A disk that is known to fail is awaited only if it is the peer's in a
    /// two-node cluster, because its report shows that the peer has the change in memory.
    fn awaited_disks(&self, change: &Preparing, view: &View) -> BTreeSet<NodeId> {
        let is_two_node = self.has_both_nodes();
        view.members
            .keys()
            .copied()
            .filter(|id| !change.stored.contains(id) && !change.refused.contains(id))
            .filter(|id| {
                if *id == view.dc {
                    !self.replica.disk_is_failing()
                } else {
                    is_two_node || !view.cannot_persist.contains(id)
                }
            })
            .collect()
    }

    /// The votes of the disks with which a change is committed without waiting for the others: a majority that is also
    /// a quorum, or all members if they have fewer votes. In a two-node cluster it is always both nodes.
    fn votes_to_commit_at_once(&self, view: &View, member_votes: u32) -> u32 {
        if self.has_both_nodes() {
            return member_votes;
        }
        let majority = view.quorum.expected / 2 + 1;
        majority.max(view.quorum.quorum).min(member_votes)
    }

    /// The client's error for a change that too few disks have stored.
    fn not_stored_error(&self, change: &Preparing, view: &View) -> CoreError {
        // If some disks failed, the others may just not have reported yet.
        let is_at_fault = |id: &NodeId| {
            if change.refused.is_empty() { !change.stored.contains(id) } else { change.refused.contains(id) }
        };
        let names: Vec<String> = view.ids().into_iter().filter(is_at_fault).map(|id| self.name(id)).collect();
        let has_disk_failure = !change.refused.is_empty() || !view.cannot_persist.is_empty();
        let hint =
            if has_disk_failure { "check their disks" } else { "they do not answer: is this node cut off?" };
        let missing_on = format!("not on disk on {}; {hint}", names.join(", "));
        if change.committed {
            CoreError::NotReady { text: format!("the change is in force, but {missing_on}") }
        } else {
            CoreError::NotDurable { text: format!("the change is {missing_on}") }
        }
    }

    /// Whether the new view has put the change in force, and no other change can have been prepared since. Unless the
    /// change is forced, the view must have quorum.
    fn has_adopted_change(&self, change: &Preparing, installed: &ViewInstalled) -> bool {
        // No member knows of a quorate view after the one that prepared the change. Such a view may have prepared
        // another change, which would replace this one in a merge.
        let is_next_view = installed.follows <= change.view;
        // Where quorum depends on the witness, the change must be from the time of its current vote. Before that, it
        // may have voted for another partition, of whose views no member knows.
        let first_view_of_vote =
            self.witness().grant().and_then(|grant| grant.views).map_or(0, |(first, _)| first);
        let needs_vote = self.view().is_some_and(|view| view.needs_vote());
        let is_same_vote = !needs_vote || change.view.counter >= first_view_of_vote;
        change.stamp == self.replica.committed().stamp
            && is_next_view
            && is_same_vote
            && (self.quorate() || change.force)
    }
}
