//! The DC's work: it has transitions scheduled, runs them, and carries out changes and other requests.
//!
//! A `Controller` exists while the last installed view names this node as the DC. Operations that it leaves in flight
//! are pending in the status, and its successor adopts them.

mod aborts;
mod announcements;
mod backoff;
mod barrier;
mod changes;
mod cleanup;
mod commit;
mod dampening;
mod departures;
mod fence_race;
mod fire;
mod housekeeping;
mod in_flight;
mod last_promoted;
mod no_quorum;
mod node_list;
mod outcome;
mod outpaced;
mod owed;
mod primaries;
mod receipts;
mod records;
mod related;
mod removal;
mod requests;
mod reunion;
mod scheduling;
mod standing;
mod tickets;
mod turns;
mod unplanned;
mod unresolved;

use crate::capacity::Capacities;
use crate::context::{ComponentContext, extends};
use crate::fencer::Fencer;
use crate::fencing::wire::FenceAction;
use crate::invariant::{Checked, ensure};
use crate::membership::ViewInstalled;
use crate::replica::config::{Configuration, Stamp};
use crate::replica::entry::{Entry, Origin};
use crate::resources::attribute_readers::{AttributeReaders, Concern};
use crate::resources::families::Families;
use crate::transition::runner::Runner;
use crate::transport::Transport;
use crate::{Incarnation, NodeId};
use changes::Changes;
use fire::MESSAGES_PER_STEP;
use in_flight::{InFlightOp, OpKey};
use related::Related;
use removal::StopLeases;
use rhapsody_protocol::{CoreError, Response};
use rhapsody_transition::Action;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use tickets::PendingTicket;
use unplanned::Unplanned;

#[derive(Default)]
pub(crate) struct Controller {
    phase: Phase,
    owed: owed::Owed,
    outpaced: outpaced::Outpaced,
    term: Term,
    changes: Changes,
    turns: turns::Turns,
    records: records::Records,
    stop_leases: StopLeases,
    primaries: primaries::ErasedPrimaries,
    promotion_waits: last_promoted::PromotionWaits,
    /// `start-failure-is-fatal`, as the scheduler evaluated it for the last transition.
    start_failure_is_fatal: Option<bool>,
    /// When the scheduler runs again without a change: after `cluster-recheck-interval`, a rule's date or a
    /// `failure-timeout`.
    recheck_at: Option<u64>,
    /// The times of the scheduler calls within the last second.
    recent_schedules: Vec<u64>,
    /// When each dampened attribute is written, by name.
    dampened: BTreeMap<String, u64>,
    /// Until when each detached node is awaited.
    absent: BTreeMap<NodeId, u64>,
    /// The refused nodes that may run any resource, and until when each is awaited.
    unknown_peers: BTreeMap<NodeId, u64>,
    tickets: Vec<PendingTicket>,
    waiters: Vec<Waiter>,
    /// Work that traverses the whole configuration was already done for the current input. More of it waits for the
    /// next input, so that a large CIB does not keep the node from its other duties.
    worked_in_step: bool,
}

/// A client that waits for the cluster to be idle.
struct Waiter {
    origin: Origin,
    deadline: u64,
}

/// Where the DC is in its cycle of scheduling a transition and running it.
#[derive(Default)]
enum Phase {
    #[default]
    Idle,
    Scheduling {
        request: u64,
        since: u64,
        /// What has changed in the scheduler's input since. Unless it is empty, the result is stale.
        changed: Concern,
    },
    Running(Box<Running>),
}

/// A transition, and what holds its actions back besides their inputs.
struct Running {
    runner: Box<Runner>,
    since: u64,
    /// Resources that must not start under `no-quorum-policy=freeze`.
    frozen: BTreeSet<String>,
    related: Related,
    unplanned: Unplanned,
    /// For a stale result, the actions that still hold.
    usable: Option<outpaced::Usable>,
}

impl Phase {
    fn running(&self) -> Option<&Running> {
        if let Phase::Running(running) = self { Some(running) } else { None }
    }

    fn runner(&self) -> Option<&Runner> {
        self.running().map(|running| &*running.runner)
    }

    fn runner_mut(&mut self) -> Option<&mut Runner> {
        if let Phase::Running(running) = self { Some(&mut running.runner) } else { None }
    }
}

/// What the DC derives from the configuration in force, when it first needs it.
#[derive(Default)]
struct Derived {
    families: OnceCell<Families>,
    attribute_readers: OnceCell<AttributeReaders>,
}

/// State that belongs to one view.
#[derive(Default)]
struct Term {
    /// Since when the CIB differs from the input of the last transition.
    dirty_since: Option<u64>,
    in_flight: BTreeMap<OpKey, InFlightOp>,
    backoff: backoff::Backoff,
    announcements: announcements::Announcements,
    derived: Derived,
    /// The numbers of entries that the transition caused, and that therefore do not abort it.
    expected_entries: BTreeSet<u64>,
    /// Since when a node that is ready to shut down waits for the other members' operations.
    leaving_since: Option<u64>,
    /// Nodes that have asked to detach.
    detaching: BTreeMap<NodeId, Incarnation>,
    /// The number of the first of the two entries of a [`standing`] change.
    standing: Option<u64>,
    /// The last entry that each member has confirmed.
    receipts: BTreeMap<NodeId, u64>,
    /// The members whose first receipt is missing, and since when each is known to be in the view; see [`barrier`].
    unreported: BTreeMap<NodeId, Option<u64>>,
    /// When [`housekeeping`] runs next; `None` if the CIB is complete.
    housekeeping_at: Option<u64>,
}

pub(crate) struct Reads<'a> {
    pub below: crate::fencer::Reads<'a>,
    pub fencer: &'a Fencer,
    pub capacities: &'a Capacities,
    pub transport: &'a Transport,
    /// The number of messages sent for the current input before this call.
    pub messages_sent: usize,
}
extends!(Reads, below: crate::fencer::Reads<'a>);

#[derive(Debug)]
pub(crate) enum Effect {
    /// Gives the entry the next number of the view, and sends it to all members.
    Sequence(Entry),
    /// Like `Sequence`, for an entry that the running transition causes.
    SequenceForTransition(Entry),
    /// Like `Sequence`, and requests a receipt from all members.
    SequenceConfirmed(Entry, Awaiting),
    /// The response to a client's request.
    Respond(Origin, Response),
    /// This configuration is about to be sequenced, for this client's request.
    Prepared(Box<Configuration>, Option<Origin>),
    /// The prepared configuration with this stamp was rolled back.
    RolledBack(Stamp),
    /// Has the witness store that this configuration exists.
    RecordAtWitness(rhapsody_witness::Revision),
    /// A change is decided. Its entries must be applied before the next one is built.
    ChangeDecided,
    /// Another member should be the DC.
    Resign,
    /// This member does not answer, so the next view must lack it.
    LeaveOut(NodeId),
    /// Only counted, for statistics.
    TransitionStarted,
    /// A result of the scheduler was dropped. Only counted, for statistics.
    ScheduleWasStale,
    /// A fencing action of the running transition.
    Fence(Box<Action>),
    /// A client has requested this action on the named node.
    FenceRequested(Origin, String, FenceAction),
    /// An administrator on node `by` has confirmed that the target is down.
    FenceConfirmed { target: String, by: NodeId },
}

/// The work that waits for all members to confirm an entry.
#[derive(Debug)]
pub(crate) enum Awaiting {
    Ticket(Origin),
    Records(Origin),
    Standing,
}

pub(crate) type Context<'a> = ComponentContext<Reads<'a>, Effect>;

impl Context<'_> {
    fn sequence(&mut self, entry: Entry) {
        self.emit(Effect::Sequence(entry));
    }

    fn respond(&mut self, origin: Origin, response: Response) {
        self.emit(Effect::Respond(origin, response));
    }
}

impl Controller {
    /// Starts a term, and adopts the operations that are pending on its members.
    pub(crate) fn on_view(&mut self, cx: &mut Context, installed: &ViewInstalled) {
        let now = cx.now.mono_ms;
        self.term = Term { dirty_since: Some(now), housekeeping_at: Some(now), ..Term::default() };
        self.raise_barrier(cx);
        self.adopt_operations(cx, installed);
        self.primaries.on_view(cx, installed);
        cx.delete_outdated_scores();
        cx.probe_after_maintenance();
        self.adopt_dampened(cx);
        self.records.on_view();
        self.resume_change(cx, installed);
    }

    fn families(&self, cx: &Reads) -> &Families {
        self.term.derived.families.get_or_init(|| Families::new(cx.cib()))
    }

    fn concern_of_attribute(&self, cx: &Reads, name: &str) -> Concern {
        self.term.derived.attribute_readers.get_or_init(|| AttributeReaders::new(cx.cib())).concern_of(name)
    }

    /// Called before each input of the node.
    pub(crate) fn begin_step(&mut self) {
        self.worked_in_step = false;
    }

    pub fn start_failure_is_fatal(&self) -> Option<bool> {
        self.start_failure_is_fatal
    }

    /// Records that the running transition causes the entry with this number.
    pub(crate) fn expect_entry(&mut self, number: u64) {
        self.term.expected_entries.insert(number);
    }

    /// Handles an entry that a member has submitted.
    pub(crate) fn handle_submitted(&mut self, cx: &mut Context, entry: Entry) {
        match entry {
            Entry::Away { node, incarnation, detached: true } => {
                // It is sequenced by `allow_detach`, once the node's state is fully known.
                self.term.detaching.insert(node, incarnation);
            }
            Entry::Away { node, .. } => {
                self.term.detaching.remove(&node);
                cx.sequence(entry);
            }
            _ => cx.sequence(entry),
        }
    }

    /// Runs the timers that apply only while this partition has not lost its quorum.
    pub(crate) fn tick_quorate_timers(&mut self, cx: &mut Context) {
        self.tick_barrier(cx);
        self.tick_tickets(cx);
        self.housekeeping(cx);
        self.expire_stop_leases(cx);
        self.tick_promotion_waits(cx);
        self.tick_standing(cx);
        self.tick_detached(cx);
        self.tick_incompatible_peers(cx);
        self.tick_records(cx);
    }

    /// Responds to the clients that wait for the cluster to be idle.
    pub(crate) fn tick_waiters(&mut self, cx: &mut Context) {
        let (is_idle, now) = (self.is_idle(cx), cx.now.mono_ms);
        for waiter in self.waiters.extract_if(.., |waiter| is_idle || now >= waiter.deadline) {
            let response = if is_idle { Response::Done } else { Response::Error(CoreError::Timeout) };
            cx.respond(waiter.origin, response);
        }
    }

    /// Whether no transition runs, and nothing is left to do.
    pub fn is_idle(&self, cx: &Reads) -> bool {
        matches!(self.phase, Phase::Idle)
            && self.term.dirty_since.is_none()
            && self.term.in_flight.is_empty()
            && self.owed.is_empty()
            && self.term.unreported.is_empty()
            // No client's wait depends on the disks that agents have stopped waiting for.
            && (self.changes.is_idle() || (cx.replica.has_overdue_records() && !self.changes.has_clients()))
            && !self.records.has_calls()
            && cx.log.is_applied()
            && cx.fencer.is_idle()
    }

    pub fn deadline(&self, cx: &Reads) -> Option<u64> {
        if !cx.is_dc() || cx.awaits_vote() {
            return None;
        }
        let now = cx.now.mono_ms;
        let if_future = |at: Option<u64>| at.filter(|at| *at > now);
        [
            // Actions that exceeded this step's budget of messages follow at once.
            (cx.messages_sent >= MESSAGES_PER_STEP).then_some(now),
            if_future(self.term.housekeeping_at),
            self.detached_deadlines(cx).map(|(_, at)| at).min(),
            self.term.in_flight.values().map(|op| op.deadline).min(),
            self.waiters.iter().map(|waiter| waiter.deadline).min(),
            self.phase.runner().and_then(|runner| runner.deadline(now)),
            self.term.in_flight.values().filter_map(|op| if_future(op.drains_until)).min(),
            self.owed.deadline(now),
            if_future(self.clients_wait_until()),
            self.recheck_at,
            self.dampened.values().copied().min(),
            if_future(self.shutdown_waits_until()),
            self.stop_leases.deadline(),
            self.promotion_waits.deadline(cx),
            self.barrier_deadline(cx),
            self.schedule_deadline(cx),
            self.standing_deadline(cx),
            self.changes_deadline(cx),
            self.turns.deadline(cx.now.mono_ms),
            self.records_deadline(cx),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    pub fn check_invariants(&self, cx: &Reads) -> Checked {
        let view = cx.last_view().filter(|view| view.dc == cx.me()).ok_or("only the DC has a controller")?;
        ensure(cx.is_dc() || matches!(self.phase, Phase::Idle), "no transition runs between views")?;
        ensure(
            self.term.in_flight.keys().all(|(node, _)| view.members.contains_key(node)),
            "operations run on members only",
        )?;
        ensure(cx.is_dc() || self.owed.is_empty(), "no notification is owed between views")?;
        self.check_changes(cx)
    }
}

#[cfg(test)]
mod neighbour_tests;
#[cfg(test)]
mod tests;
