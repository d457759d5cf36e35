//! Applies `no-quorum-policy` before a view confirms the loss of quorum (invariant S2 in protocol.md).
//!
//! This node stops or demotes its own resources in the scheduler's order, and neither starts nor fences. Usually the
//! next view is installed within milliseconds, and its DC takes over.

use super::{Context, LocalOperations, Mode, Reads};
use crate::ocf::Task;
use crate::replica::entry::{Intent, Outcome};
use crate::replica::render::Reader;
use crate::replica::snapshot::CibSnapshot;
use crate::replica::status::NodeState;
use crate::transition::basis::Basis;
use crate::transition::runner::{Occupancy, Runner};
use crate::{Cib, Output};
use rhapsody_cib::nvpair;
use rhapsody_transition::{Action, ActionId};
use std::collections::{BTreeMap, BTreeSet};

/// A transition that this node computes and runs by itself, to stop or demote its resources.
#[derive(Default)]
pub(crate) struct LocalStop {
    /// The number of the scheduler request; `None` until it is made.
    request: Option<u64>,
    /// `None` until the scheduler has responded.
    runner: Option<Box<Runner>>,
    /// The running actions, by operation key.
    in_flight: BTreeMap<String, ActionId>,
    /// At least one operation was started.
    pub acted: bool,
}

impl LocalStop {
    /// Whether all actions that can run have ended.
    pub fn is_over(&mut self) -> bool {
        self.in_flight.is_empty() && self.runner.as_deref_mut().is_some_and(Runner::is_over)
    }

    pub(crate) fn on_outcome(&mut self, outcome: &Outcome) {
        if let (Some(id), Some(runner)) = (self.in_flight.remove(&outcome.record.key), &mut self.runner) {
            // A failed stop blocks only the actions that depend on it.
            if outcome.blocks_dependents() { runner.fail(id) } else { runner.confirm(id) }
        }
    }
}

impl LocalOperations {
    pub(crate) fn on_quorum_lost(&mut self, cx: &Reads) {
        if !cx.ignores_quorum() && !self.is_declared_fenced() {
            self.mode = Mode::QuorumLost(LocalStop::default());
        }
    }

    /// Requests the transition of a local stop, advances it, or ends the local stop once a view is in force.
    pub(super) fn tick_local_stop(&mut self, cx: &mut Context) {
        let has_view = cx.view().is_some() && !cx.quorum_lost();
        let Some(stop) = self.mode.local_stop() else { return };
        if has_view {
            self.mode = Mode::Managed;
            return;
        }
        if stop.request.is_none() {
            let request = cx.next_schedule;
            stop.request = Some(request);
            let snapshot = Box::new(self.isolated_snapshot(cx));
            cx.output(Output::Schedule {
                request,
                picture: snapshot,
                basis: Basis::new(cx, BTreeSet::new()),
                now: cx.wall_s(),
            });
            return;
        }
        self.advance_local_stop(cx);
    }

    /// The CIB as if all other nodes had shut down and this one had no quorum.
    fn isolated_snapshot(&self, cx: &Reads) -> CibSnapshot {
        let me = cx.me();
        let mut snapshot = cx.snapshot_for(Reader::Scheduler);
        for state in snapshot.status.nodes.values_mut() {
            state.member = false;
            state.expected = false;
            state.resources.clear();
        }
        let mut own_state = NodeState { member: true, expected: true, ..self.state.clone() };
        // A request to fence this node cannot be carried out from here.
        own_state.set_attribute("terminate", None);
        snapshot.status.nodes.insert(me, own_state);
        if self.is_declared_fenced() {
            force_stop_of_all_resources(&mut snapshot.configuration);
        }
        CibSnapshot { quorate: false, dc: Some(me), ..snapshot }
    }

    fn advance_local_stop(&mut self, cx: &mut Context) {
        while let Some(runner) = self.mode.local_runner()
            && let Some(action) =
                runner.next_ready(&Occupancy::default()).and_then(|id| runner.action(id)).cloned()
        {
            self.fire_or_skip(cx, &action);
        }
    }

    /// Runs an action that deactivates a resource on this node. Other stops and demotes count as done, so that the local
    /// ones can follow. Anything else is skipped with its dependents.
    fn fire_or_skip(&mut self, cx: &mut Context, action: &Action) {
        let task = Task::of(action);
        let is_local = action.resource.is_some() && action.node == Some(cx.name(cx.me()));
        if is_local && matches!(task, Task::Stop | Task::Demote | Task::Notify | Task::Cancel) {
            self.fire_locally(cx, action);
        } else if let Some(runner) = self.mode.local_runner() {
            if matches!(task, Task::Stop | Task::Demote) {
                runner.confirm(action.id);
            } else {
                runner.fail(action.id);
            }
        }
    }

    /// Whether this request to the scheduler was made for the current local stop.
    pub(crate) fn awaits_schedule(&self, request: u64) -> bool {
        match &self.mode {
            Mode::Managed => false,
            Mode::QuorumLost(stop) | Mode::DeclaredFenced { stop, .. } => stop.request == Some(request),
        }
    }

    pub(crate) fn handle_schedule(&mut self, cx: &mut Context, runner: Box<Runner>) {
        if let Some(stop) = self.mode.local_stop() {
            stop.runner = Some(runner);
        }
        self.advance_local_stop(cx);
    }

    fn fire_locally(&mut self, cx: &mut Context, action: &Action) {
        let Some(stop) = self.mode.local_stop() else { return };
        let Some(runner) = &mut stop.runner else { return };
        let Some(intent) = Intent::of(cx, runner.number, action, cx.me(), cx.config.incarnation) else {
            return runner.fail(action.id);
        };
        if intent.task == Task::Cancel {
            runner.confirm(action.id);
        } else {
            stop.acted = true;
            runner.mark_in_flight(action.id);
            stop.in_flight.insert(action.key.clone(), action.id);
        }
        self.begin_intent(cx, &intent);
    }
}

impl Mode {
    pub(super) fn local_stop(&mut self) -> Option<&mut LocalStop> {
        match self {
            Mode::Managed => None,
            Mode::QuorumLost(stop) | Mode::DeclaredFenced { stop, .. } => Some(stop),
        }
    }

    fn local_runner(&mut self) -> Option<&mut Runner> {
        self.local_stop()?.runner.as_deref_mut()
    }
}

/// Sets the cluster properties with which the scheduler stops every resource, whatever `no-quorum-policy` is.
fn force_stop_of_all_resources(cib: &mut Cib) {
    let config = cib.crm_config_mut();
    let set = cib.children_named(config, "cluster_property_set").next();
    let set = set.unwrap_or_else(|| cib.append(config, "cluster_property_set"));
    nvpair::set(cib, set, "stop-all-resources", "true");
    // Otherwise the failure that this node was fenced for would make every stop wait for fencing.
    for name in ["fencing-enabled", "stonith-enabled"] {
        nvpair::set(cib, set, name, "false");
    }
}
