//! Who is in: propose, flush, install.
//!
//! The target is what [`clique`] makes of the matrix. When it differs from the view (or a member
//! needs a new view of the same members), the coordinator of the target proposes; every member
//! that promises leaves its old view and brings what it has; when all have, the view is installed
//! with one configuration, one status, one coordinator. Nobody goes back to an earlier view.

mod begin;
pub mod clique;
mod conf_at_start;
pub mod corosync_conf;
pub mod exchange;
mod hearing;
pub mod install;
pub mod leaving;
mod lives;
mod notes;
mod proposal;
mod rival_confs;
mod target;
mod versions;
pub mod view;

use crate::heartbeat::Beacon;
use crate::replica::config::Stamp;
use crate::replica::entry::Entry;
use crate::replica::status::Status;
use crate::wire::{FlushState, Message, Submission};
use crate::{Bug, Incarnation, Node, NodeId};
use std::collections::{BTreeMap, BTreeSet};
use view::{View, ViewId};

/// Joins are collected for so long, so that nodes that boot together come in together.
const SETTLE_MS: u64 = 60;
/// Entries that may arrive before their view is installed here.
const EARLY_MAX: usize = 10_000;

type Members = BTreeMap<NodeId, Incarnation>;

#[derive(Default)]
pub(crate) struct Membership {
    /// Installed last; in force only while the phase says so.
    pub view: Option<View>,
    pub phase: Phase,
    pub promised: ViewId,
    /// The next entry of the view.
    pub next_number: u64,
    /// A new view is needed even if the members stay.
    pub broken: Option<String>,
    /// The peers that are heard no longer carry a quorum (S2).
    pub quorum_lost: bool,
    /// This node did not run for longer than `token` and has been in no view since.
    pub overslept: bool,
    /// Before this it forms no view: what it knows of the others is as old as its sleep.
    awake_from: u64,
    /// Members that brought the view's configuration on their disks.
    pub stored: BTreeSet<NodeId>,
    /// Too few disks have the number of the view: see [`notes`].
    pub unnoted: bool,
    /// The latest quorate view that its members knew of before it.
    pub follows: ViewId,
    /// Members that came into the view with no operation under way.
    pub at_rest: BTreeSet<NodeId>,
    /// What members said of their disks before their view was installed here.
    pub early_stored: Vec<(NodeId, ViewId, Stamp, bool)>,
    /// And what they have asked of its coordinator.
    pub early_submissions: Vec<(NodeId, ViewId, Submission)>,
    target: Members,
    /// The target may be another one now.
    target_stale: bool,
    /// What was left out for a time is asked again then.
    target_until: u64,
    settle_until: u64,
    /// When this life began.
    pub begun_at: u64,
    /// What speaks against acting on the target just now ends then; 0: nothing does.
    hold_until: u64,
    needed_since: Option<u64>,
    next_try: u64,
    attempts: u32,
    /// Its last proposal had too low a number: somebody was in a later view once. It proposes again, for the
    /// others still wait for it.
    insists: bool,
    pub installed_at: u64,
    /// When the last view with a quorum followed one without.
    pub quorate_since: u64,
    /// When a member last told of a life of an absent node that was not known here: that one is on its way, too.
    pub told_of_others_at: u64,
    /// They beat but do not answer: not asked again before this.
    excluded: BTreeMap<NodeId, (u64, Incarnation)>,
    /// Those of them who have neither left nor been fenced: a view that they agree on ends it.
    unwilling: BTreeSet<NodeId>,
    early: Vec<(NodeId, ViewId, u64, Entry)>,
    suspected: BTreeSet<NodeId>,
    told_fenced: BTreeMap<NodeId, u64>,
    /// Lives with which this node has no version in common.
    foreign: BTreeMap<NodeId, Incarnation>,
    /// When a new life of a peer was first heard of.
    young: BTreeMap<NodeId, u64>,
    /// When the matrix changed last.
    matrix_changed: u64,
}

#[derive(Default)]
pub(crate) enum Phase {
    #[default]
    Out,
    Proposing {
        view: ViewId,
        members: Members,
        states: BTreeMap<NodeId, FlushState>,
        deadline: u64,
    },
    Flushed {
        view: ViewId,
        proposer: NodeId,
        deadline: u64,
        /// The status that this node brought.
        shown: Box<Status>,
    },
    Installed,
}

impl Membership {
    /// Before the first view every node gets the time to be heard.
    pub fn begin(&mut self, now: u64, token_ms: u64) {
        self.settle_until = now + token_ms;
        self.begun_at = now;
    }

    /// So do those that a new corosync.conf adds before it; or the others get the time to miss them.
    fn await_new_peers(&mut self, now: u64, token_ms: u64) {
        if self.view.is_none() {
            self.settle_until = now + token_ms + crate::heartbeat::interval_ms(token_ms);
        }
    }
}

impl Node {
    /// The view in force, if there is one.
    pub(crate) fn view(&self) -> Option<&View> {
        matches!(self.membership.phase, Phase::Installed).then_some(self.membership.view.as_ref()).flatten()
    }

    pub(crate) fn is_member(&self, node: NodeId) -> bool {
        self.view().is_some_and(|view| view.members.contains_key(&node))
    }

    /// It belongs to the view in force, and has said since that it goes.
    pub(crate) fn has_left(&self, member: NodeId) -> bool {
        let life = self.view().and_then(|view| view.members.get(&member));
        let left = self.membership.excluded.get(&member);
        left.zip(life).is_some_and(|((until, left), life)| self.now.mono_ms < *until && left >= life)
    }

    /// Quorate as far as this node can tell now.
    pub(crate) fn quorate(&self) -> bool {
        !self.membership.quorum_lost && self.view().is_some_and(|v| v.quorum.quorate)
    }

    pub(crate) fn ignores_quorum(&self) -> bool {
        crate::quorum::is_ignored(&self.replica.held.cib, self.wall_s())
    }

    /// Who agrees on a new view still belongs to the members of the last one.
    fn left_view(&self) -> (u64, NodeId) {
        let last =
            self.membership.view.as_ref().filter(|_| self.view().is_none() && !self.membership.overslept);
        last.map_or((0, 0), |view| (view.id.counter, view.id.proposer))
    }

    pub(crate) fn beacon_now(&self) -> Beacon {
        let view = self.view();
        Beacon {
            incarnation: self.config.incarnation,
            view: view.map_or((0, 0), |v| (v.id.counter, v.id.proposer)),
            left: self.left_view(),
            broken: self.membership.broken.is_some(),
            dc: view.map_or(0, |v| v.dc),
            quorate: self.quorate(),
            corosync: self.config.corosync.version,
            mark: self.corosync_confs.mark,
            counted: self.membership.quorate_since > 0,
            unagreed: self.conf_is_unagreed(),
            speaks: self.config.speaks,
            empty: self.is_empty(),
            later_lives: self.later_lives(),
            owes_note: view.is_some_and(|view| self.owes_note(view.id)),
            condemned: self.is_condemned() && !self.has_bug(Bug::AwaitsTheCondemned),
        }
    }

    pub(crate) fn break_view(&mut self, why: String) {
        if matches!(self.membership.phase, Phase::Installed) && self.membership.broken.is_none() {
            self.membership.broken = Some(why);
        }
    }

    /// Not heard of until further notice: it is fenced, and does not know it.
    pub(crate) fn leave_out(&mut self, id: NodeId) {
        let until = self.now.mono_ms + 2 * self.config.corosync.token_ms;
        self.membership.excluded.insert(id, (until, self.incarnation_of(id)));
        self.leave_view();
        self.target_changes();
    }

    /// This node belongs into no view.
    pub(crate) fn stay_out(&mut self) {
        self.leave_view();
        self.membership.needed_since = None;
    }

    /// Nothing is started and nothing is ordered from here until a view is installed.
    fn leave_view(&mut self) {
        if matches!(self.membership.phase, Phase::Installed) {
            self.dc_suspend();
        }
        self.membership.phase = Phase::Out;
        self.membership.early.clear();
        self.membership.early_stored.clear();
        self.membership.early_submissions.clear();
    }

    pub(crate) fn tick_membership(&mut self) {
        let now = self.now.mono_ms;
        if self.is_condemned() {
            return;
        }
        if self.is_refused() {
            return self.stay_out();
        }
        self.tell_the_fenced();
        self.see_notes();
        let until = self.membership.target_until;
        if self.membership.target_stale || now >= until || self.membership.target.is_empty() {
            self.retarget();
        }
        let target = self.membership.target.clone();
        match &self.membership.phase {
            Phase::Proposing { members, deadline, states, .. } => {
                if *members != target {
                    self.membership.phase = Phase::Out;
                    self.membership.next_try = now;
                } else if now >= *deadline {
                    let silent: Vec<NodeId> =
                        members.keys().copied().filter(|id| !states.contains_key(id)).collect();
                    self.membership.attempts += 1;
                    if self.membership.attempts >= 3 {
                        for id in silent {
                            let life = self.incarnation_of(id);
                            self.membership
                                .excluded
                                .insert(id, (now + 2 * self.config.corosync.token_ms, life));
                            self.membership.unwilling.insert(id);
                            self.membership.target_stale = true;
                        }
                    }
                    self.membership.phase = Phase::Out;
                } else {
                    return;
                }
            }
            Phase::Flushed { deadline, proposer, .. } => {
                if now < *deadline && self.heard().contains(proposer) {
                    return;
                }
                self.membership.phase = Phase::Out;
            }
            Phase::Out | Phase::Installed => {}
        }
        if !self.needs_view(&target) {
            self.membership.needed_since = None;
            self.membership.attempts = 0;
            self.membership.insists = false;
            return;
        }
        let since = *self.membership.needed_since.get_or_insert(now);
        let hold = self.await_the_young(&target).max(self.await_the_matrix(&target));
        let hold = hold.max(self.await_the_corosync_conf(&target, since)).max(self.membership.awake_from);
        let hold = hold.max(self.await_the_members(&target));
        self.membership.hold_until = hold;
        if now < hold || now < self.membership.settle_until || now < self.membership.next_try {
            return;
        }
        if self.coordinator(&target) == self.me()
            || self.membership.insists
            || now >= since + self.patience(&target)
        {
            self.propose(target);
        }
    }

    pub(crate) fn take_ordered(&mut self, from: NodeId, view: ViewId, number: u64, entry: Entry) {
        match &self.membership.phase {
            Phase::Installed => {
                let Some(current) = &self.membership.view else { return };
                if (current.id == view || self.has_bug(Bug::AcceptsOldView)) && current.dc == from {
                    if current.id == view && number != self.membership.next_number {
                        self.break_view(format!("entry {number} of view {view} is out of order"));
                        return;
                    }
                    self.membership.next_number = number + 1;
                    self.todo.push_back((number, entry));
                }
            }
            Phase::Flushed { view: promised, .. }
                if *promised == view && self.membership.early.len() < EARLY_MAX =>
            {
                self.membership.early.push((from, view, number, entry));
            }
            _ => {}
        }
    }

    /// A node whose life was confirmed as fenced, and which still beats, is told so, once a second.
    fn tell_the_fenced(&mut self) {
        let now = self.now.mono_ms;
        let fenced: Vec<NodeId> =
            self.net.rows.keys().copied().filter(|id| *id != self.me() && self.is_fenced_life(*id)).collect();
        for id in fenced {
            if self.membership.told_fenced.get(&id).is_none_or(|at| now >= at + 1000) {
                self.membership.told_fenced.insert(id, now);
                let incarnation = self.incarnation_of(id);
                self.send(id, &Message::YouWereFenced { incarnation });
            }
        }
    }

    pub(crate) fn take_you_were_fenced(&mut self, from: NodeId, incarnation: Incarnation) {
        if incarnation == self.config.incarnation {
            self.condemn(format!("{} has declared this node fenced", self.name(from)));
        }
    }

    pub(crate) fn membership_deadline(&self) -> Option<u64> {
        let m = &self.membership;
        let phase = match &m.phase {
            Phase::Proposing { deadline, .. } | Phase::Flushed { deadline, .. } => Some(*deadline),
            _ => None,
        };
        let needed = m.needed_since.map(|since| {
            let coordinator = self.coordinator(&m.target) == self.me();
            let turn = if coordinator { 0 } else { since + self.patience(&m.target) };
            turn.max(m.settle_until).max(m.hold_until).max(m.next_try)
        });
        // A view that a member did not reach is noticed after the grace.
        let grace =
            matches!(m.phase, Phase::Installed).then_some(m.installed_at + self.config.corosync.token_ms / 2);
        let grace = grace.filter(|at| *at > self.now.mono_ms);
        let excluded = m.excluded.values().map(|e| e.0).filter(|at| *at > self.now.mono_ms).min();
        if matches!(m.phase, Phase::Proposing { .. } | Phase::Flushed { .. }) {
            return phase;
        }
        [needed, grace, excluded].into_iter().flatten().min()
    }
}
