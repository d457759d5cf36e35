//! Agreement on views: propose, flush, install.
//!
//! [`clique`] derives the target membership from the connectivity matrix. When it differs from the view, or a member
//! asks for a new view, one node proposes it. Each member that promises leaves its old view and flushes its state to
//! the proposer, which installs the view with one configuration, one status and one DC.

mod agreement;
pub(crate) mod catch_up;
pub mod clique;
mod cluster;
mod conf_at_start;
mod conf_conflicts;
mod connectivity;
pub mod corosync_conf;
mod delta;
mod durability;
pub mod exchange;
mod incarnations;
pub mod install;
mod loss;
mod progress;
mod promises;
mod proposal;
mod stand_ins;
mod target;
mod versions;
pub mod view;
mod view_change;
mod votes;
mod witness;

pub(crate) use cluster::Cluster;
pub(crate) use view_change::ViewInstalled;

use crate::config::CorosyncConf;
use crate::context::{ComponentContext, Env, extends};
use crate::heartbeat::{Beacon, Connectivity};
use crate::invariant::{Checked, ensure};
use crate::quorum::Memory;
use crate::replica::Replicated;
use crate::replica::config::{Configuration, Stamp};
use crate::replica::entry::Entry;
use crate::replica::facts::{Facts, Mark};
use crate::replica::shared::Shared;
use crate::replica::status::{NodeState, Status};
use crate::transport::Transport;
use crate::wire::{FlushState, Install, Submission};
use crate::{Config, Incarnation, NodeId, quorum};
use corosync_conf::ConfState;
use std::collections::{BTreeMap, BTreeSet};
use view::{View, ViewId};

/// Joins are collected for this long, so that nodes that boot together join in one view.
const SETTLE_MS: u64 = 60;

/// The maximum number of entries that may arrive before their view is installed here.
const EARLY_MAX: usize = 10_000;

type Members = BTreeMap<NodeId, Incarnation>;

#[derive(Default)]
pub(crate) struct Membership {
    phase: Phase,
    /// The view installed last. It is in force only in [`Phase::Installed`].
    view: Option<View>,
    view_state: ViewState,
    /// The highest view that this node has promised.
    promised: ViewId,
    promises: promises::Promises,
    quorum: Memory,
    net: Connectivity,
    peers: Peers,
    target: Target,
    demand: Demand,
    catch_up: catch_up::CatchUp,
    pending: progress::Pending,
    conf: ConfState,
    witness: witness::Witness,
    /// When this process started.
    begun_at: u64,
    /// When quorum was last gained; 0 if never.
    quorate_since: u64,
    /// When a member last reported an unknown incarnation of an absent node, which may be about to join.
    joiner_reported_at: u64,
    proposals: u64,
}

#[derive(Default)]
enum Phase {
    #[default]
    Out,
    Proposing {
        view: ViewId,
        members: Members,
        flushes: BTreeMap<NodeId, FlushState>,
        deadline: u64,
    },
    Flushed {
        view: ViewId,
        proposer: NodeId,
        deadline: u64,
        /// The status that this node sent; the view's status arrives as a difference to it.
        flushed: Box<Status>,
        early: EarlyMessages,
    },
    Installed {
        /// A quorum of disks has the view's number; see [`durability`].
        durable: bool,
    },
}

/// Messages from members that installed the promised view before this node did.
#[derive(Default)]
pub(crate) struct EarlyMessages {
    pub entries: Vec<(NodeId, u64, Entry)>,
    pub stored: Vec<(NodeId, Stamp, bool)>,
    pub submissions: Vec<(NodeId, Submission)>,
}

/// The state that is reset when a view is installed.
#[derive(Default)]
struct ViewState {
    installed_at: u64,
    /// A new view is needed even if the members stay the same.
    broken: bool,
    /// The connected members no longer have quorum (invariant S2 in protocol.md).
    quorum_lost: bool,
    /// This process did not run for longer than `token` (invariant S5 in protocol.md).
    stalled: bool,
}

#[derive(Default)]
struct Peers {
    /// Incarnations that are left out of the target, and until when.
    excluded: BTreeMap<NodeId, (u64, Incarnation)>,
    /// The peers that were excluded for not answering proposals. A view that contains them ends the exclusion.
    unresponsive: BTreeSet<NodeId>,
    suspected: BTreeSet<NodeId>,
    /// When each peer was last sent `Message::YouWereFenced`.
    notified_fenced: BTreeMap<NodeId, u64>,
    /// Incarnations with no protocol version in common with this node.
    incompatible: BTreeMap<NodeId, Incarnation>,
    stand_ins: stand_ins::StandIns,
    /// When each peer's current incarnation was first seen.
    first_seen: BTreeMap<NodeId, u64>,
    matrix_changed: u64,
}

/// The members that the next view should have, and the earliest times to propose it.
#[derive(Default)]
struct Target {
    members: Members,
    /// When to compute the members again; 0 if they are stale.
    valid_until: u64,
    /// Joins are collected until then.
    settle_until: u64,
    /// Heartbeats that may change the members are awaited until then.
    hold_until: u64,
    /// After a stall, the matrix is outdated until then.
    awake_from: u64,
    next_try: u64,
}

/// The attempts to get a view that is needed.
#[derive(Default)]
struct Demand {
    needed_since: Option<u64>,
    attempts: u32,
    /// The number of attempts that a member did not answer.
    timeouts: u32,
    /// This node is due to propose, but joining nodes are still catching up.
    awaits_joiners: bool,
    /// The last proposal's number was too low. This node proposes again, because the others wait for it.
    must_repropose: bool,
}

pub(crate) struct Reads<'a> {
    pub replicated: Replicated<'a>,
    pub transport: &'a Transport,
    /// This node's own status, and the fail counts that no DC has sequenced yet.
    pub own_state: &'a NodeState,
    pub uncounted: &'a BTreeMap<String, String>,
    pub declared_fenced: bool,
}
extends!(Reads, replicated: Replicated<'a>);

#[derive(Debug)]
pub(crate) enum Effect {
    /// Nothing may be sequenced or started until the next view.
    ViewLeft,
    /// This node's own status went into a view change in this form.
    Flushed(Shared<Facts>),
    /// All members have promised. The proposer also has the merged configuration.
    ViewAgreed(Box<Install>, Option<Box<Configuration>>),
    /// A quorum of disks has the number of this view.
    ViewDurable(ViewId),
    /// Quorum is lost, although no view says so yet (invariant S2 in protocol.md).
    QuorumLost,
    /// `last_man_standing` counts all nodes again.
    AllStanding,
    PeerStarted(NodeId, Incarnation),
    PeerLost(NodeId),
    PeerLeft(NodeId, Incarnation),
    /// The cluster considers this node fenced, for this reason.
    DeclaredFenced(String),
    CorosyncConfAdopted(Box<CorosyncConf>),
    /// Sets or clears a transient attribute of this node.
    SetFlagAttribute {
        name: &'static str,
        is_set: bool,
    },
}

pub(crate) type Context<'a> = ComponentContext<Reads<'a>, Effect>;

impl Membership {
    pub fn new(config: &Config) -> Membership {
        let mut membership = Membership { conf: ConfState::new(config), ..Membership::default() };
        membership.witness.configure(config, &config.corosync);
        membership
    }

    /// Gives all nodes one `token` to appear before the first view.
    fn await_peers(&mut self, cx: &Reads) {
        self.begun_at = cx.now.mono_ms;
        self.target.settle_until = self.begun_at + cx.token_ms();
    }

    /// The view in force, if there is one.
    pub fn view(&self) -> Option<&View> {
        matches!(self.phase, Phase::Installed { .. }).then_some(self.view.as_ref()).flatten()
    }

    pub fn is_member(&self, node: NodeId) -> bool {
        self.view().is_some_and(|view| view.members.contains_key(&node))
    }

    /// Whether a member of the view has announced that it leaves.
    pub fn has_left(&self, cx: &Env, member: NodeId) -> bool {
        let incarnation = self.view().and_then(|view| view.members.get(&member));
        let left = self.peers.excluded.get(&member);
        left.zip(incarnation)
            .is_some_and(|((until, left), incarnation)| cx.now.mono_ms < *until && left >= incarnation)
    }

    /// Whether the installed view is quorate, and its connected members still are.
    pub fn quorate(&self) -> bool {
        !self.view_state.quorum_lost && self.view().is_some_and(|v| v.quorum.quorate)
    }

    /// During a view change, the node still counts as a member of its last view.
    fn left_view(&self) -> (u64, NodeId) {
        let last = self.view.as_ref().filter(|_| self.view().is_none() && !self.view_state.stalled);
        last.map_or((0, 0), |view| (view.id.counter, view.id.proposer))
    }

    fn own_beacon(&self, cx: &Reads) -> Beacon {
        let view = self.view();
        Beacon {
            incarnation: cx.config.incarnation,
            view: view.map_or((0, 0), |v| (v.id.counter, v.id.proposer)),
            left: self.left_view(),
            broken: self.view_state.broken,
            dc: view.map_or(0, |v| v.dc),
            quorate: self.quorate(),
            corosync: cx.config.corosync.version,
            mark: self.conf.mark,
            counted: self.quorate_since > 0,
            unagreed: self.conf_is_unagreed(cx),
            speaks: cx.config.speaks,
            owes_note: view.is_some_and(|view| cx.replica.lacks_view(view.id)),
            condemned: cx.declared_fenced,
            ..Beacon::default()
        }
    }

    /// The beacon for this node's heartbeats. `is_idle` returns whether no resource is active here and no operation
    /// runs.
    pub fn beacon(&self, cx: &Reads, is_idle: impl FnOnce() -> bool) -> Beacon {
        Beacon {
            empty: self.view().is_none() && is_idle(),
            later_lives: self.later_incarnations(cx),
            ..self.own_beacon(cx)
        }
    }

    pub fn promised(&self) -> ViewId {
        self.promised
    }

    pub fn proposals(&self) -> u64 {
        self.proposals
    }

    /// The buffer for messages of `view`, if that is promised and not installed yet.
    pub fn early_messages(&mut self, view: ViewId) -> Option<&mut EarlyMessages> {
        match &mut self.phase {
            Phase::Flushed { view: promised, early, .. } if *promised == view => Some(early),
            _ => None,
        }
    }

    /// Asks for a new view, even one of the same members.
    pub fn break_view(&mut self) {
        self.view_state.broken |= self.view().is_some();
    }

    /// A DC that cannot persist hands over if another member can.
    pub fn resign_as_dc(&mut self, cx: &Reads) {
        let Some(view) = self.view().filter(|view| view.dc == cx.me()) else { return };
        if view.members.keys().any(|id| *id != cx.me() && !view.cannot_persist.contains(id)) {
            self.break_view();
        }
    }

    /// Excludes a peer that is fenced and does not know it yet.
    fn leave_out(&mut self, cx: &mut Context, id: NodeId) {
        let until = self.out_of_matrix_at(cx);
        self.peers.excluded.insert(id, (until, self.incarnation_of(cx, id)));
        self.leave_view(cx);
        self.invalidate_target();
    }

    /// Leaves the view without seeking another.
    pub fn stay_out(&mut self, cx: &mut Context) {
        self.leave_view(cx);
        self.demand.needed_since = None;
        (self.catch_up, self.pending) = (self.catch_up.cleared(), progress::Pending::default());
    }

    fn leave_view(&mut self, cx: &mut Context) {
        if let Phase::Installed { .. } = std::mem::take(&mut self.phase) {
            cx.emit(Effect::ViewLeft);
        }
    }

    /// Returns the entry if it is the one after `last` in the installed view.
    pub fn admit_entry(
        &mut self,
        from: NodeId,
        (view, number): Mark,
        last: u64,
        entry: Entry,
    ) -> Option<Entry> {
        if let Some(early) = self.early_messages(view).filter(|early| early.entries.len() < EARLY_MAX) {
            early.entries.push((from, number, entry));
            return None;
        }
        self.view().filter(|current| current.id == view && current.dc == from)?;
        if number != last + 1 {
            self.break_view();
            return None;
        }
        Some(entry)
    }

    pub fn on_entry(&mut self, cx: &mut Context, entry: &Entry) {
        let Some(view) = &mut self.view else { return };
        match entry {
            Entry::Fenced { node, .. } => {
                self.witness.seen_down.insert(*node);
                self.invalidate_target();
            }
            Entry::Prepare { .. } => self.mark_view_durable(cx),
            Entry::CorosyncConf(corosync) => self.apply_corosync_conf(cx, corosync),
            Entry::Standing { nodes } => self.apply_standing(cx, nodes),
            Entry::ExpectedVotes { votes } => {
                self.quorum.ordered = *votes;
                self.break_view();
            }
            Entry::StopWaiting => {
                quorum::stop_waiting(&cx.config, &mut self.quorum, &view.ids());
                self.witness.force();
                self.break_view();
            }
            Entry::Persisting { node, ok: true } => {
                view.cannot_persist.remove(node);
                if cx.replica.disk_is_failing() {
                    self.resign_as_dc(cx);
                }
            }
            Entry::Persisting { node, ok: false } => _ = view.cannot_persist.insert(*node),
            _ => {}
        }
    }

    /// Reacts to what the peers' heartbeats report.
    pub fn tick_peers(&mut self, cx: &mut Context) {
        if !cx.declared_fenced && !self.is_refused(cx) {
            self.notify_fenced_peers(cx);
            self.check_durability(cx);
        }
    }

    pub fn check_invariants(&self, cx: &Reads) -> Checked {
        let has_me = |members: &Members| members.get(&cx.me()) == Some(&cx.config.incarnation);
        if let Some(view) = &self.view {
            ensure(view.id <= self.promised, "an installed view was promised")?;
            ensure(
                has_me(&view.members) && view.members.contains_key(&view.dc),
                "a view contains this node and its DC",
            )?;
            ensure(view.quorum.quorate || !self.view_state.quorum_lost, "only a quorate view loses quorum")?;
        }
        match &self.phase {
            Phase::Out => Ok(()),
            _ if cx.declared_fenced => Err("a node that is declared fenced joins no view"),
            Phase::Proposing { view, members, flushes, .. } => {
                ensure(*view == self.promised && has_me(members), "a proposer has promised its own view")?;
                ensure(flushes.len() < members.len(), "an open proposal awaits a member")
            }
            Phase::Flushed { view, .. } => {
                ensure(*view == self.promised, "only the latest promise is awaited")
            }
            Phase::Installed { .. } => {
                ensure(self.view.is_some() && !self.view_state.stalled, "a stall ends the view")
            }
        }
    }
}

#[cfg(test)]
mod tests;
