//! Keeps a member whose unfencing fails from blocking the cluster.
//!
//! Starts wait for probes on all nodes, and probes wait for unfencing, so one node without its storage would keep every
//! service down. After a failure or a timeout, the scheduler sees that node as unfenced and in standby, and unfencing
//! is retried outside of transitions.
//!
//! An agent may need the storage even to probe. An error or a timeout there counts as "not running", rather than
//! causing a stop that cannot work. The resource is probed again after unfencing.

use super::operation::{FenceOperation, FenceOrder};
use super::{Context, Fencer, Reads};
use crate::NodeId;
use crate::coverage::cover;
use crate::fencing::wire::FenceAction;
use crate::fencing::{DIGESTS, UNFENCED, UNFENCING_FAILED};
use crate::ocf::{OcfCode, Task};
use crate::replica::entry::Entry;
use crate::replica::status::{History, NodeState, Status};
use rhapsody_protocol::EventData;

/// How long transitions wait for unfencing.
const TIMEOUT_MS: u64 = 10_000;

/// For a member whose unfencing has failed: the digest attributes to set when it succeeds.
fn pending_digests(state: &NodeState) -> Option<Vec<(String, Option<String>)>> {
    let values = state.attributes.get(UNFENCING_FAILED).filter(|_| state.member)?.split('|');
    let values = values.map(|value| (!value.is_empty()).then(|| value.to_owned()));
    Some(DIGESTS.iter().map(|(name, _)| (*name).to_owned()).zip(values).collect())
}

impl Fencer {
    pub(super) fn on_unfencing_failed(&mut self, cx: &mut Context, op: &FenceOperation) {
        if let Some((id, value)) = cx.unfencing_marker(op) {
            self.set_unfencing_marker(cx, id, Some(value));
        }
    }

    /// The unfencings that transitions wait for: the node, its marker, and the end of the wait.
    fn awaited_unfencings(&self, cx: &Reads) -> impl Iterator<Item = (NodeId, String, u64)> {
        let open = self.operations.iter().filter(|op| !op.escalation.has_succeeded() && !op.obsolete);
        open.filter_map(|op| {
            let (id, value) = cx.unfencing_marker(op)?;
            (!cx.unfencing_has_failed(id)).then_some((id, value, op.since + TIMEOUT_MS))
        })
    }

    pub(super) fn unfencing_deadline(&self, cx: &Reads) -> Option<u64> {
        self.awaited_unfencings(cx).map(|(_, _, at)| at).filter(|at| *at > cx.now.mono_ms).min()
    }

    /// Clears the marker and the unreliable probe results of a node that is unfenced, or does not need to be.
    pub(super) fn clear_failed_unfencing(&mut self, cx: &mut Context, id: NodeId) {
        self.failures.remove(&(cx.name(id), false));
        let found_only_stopped = |history: &History| {
            history.shutdown_lock.is_none()
                && history
                    .ops
                    .values()
                    .all(|op| op.task == Task::Monitor && op.interval_ms == 0 && op.rc == OcfCode::NotRunning)
        };
        let state = cx.state_of(id).filter(|state| pending_digests(state).is_some());
        let probed = state
            .iter()
            .flat_map(|state| &state.resources)
            .filter(|(_, history)| found_only_stopped(history));
        for resource in probed.map(|(resource, _)| resource.clone()).collect::<Vec<_>>() {
            cx.submit(Entry::Forget { node: id, resource, slot: None, transition_key: None });
        }
        self.set_unfencing_marker(cx, id, None);
    }

    fn set_unfencing_marker(&mut self, cx: &mut Context, node: NodeId, value: Option<String>) {
        let current = cx.state_of(node).and_then(|state| state.attributes.get(UNFENCING_FAILED));
        if current != value.as_ref() {
            cx.submit(Entry::Attribute { node, name: UNFENCING_FAILED.to_owned(), value });
        }
    }

    /// Stops waiting for slow unfencings, and retries the failed ones.
    pub fn tick_unfencing(&mut self, cx: &mut Context) {
        // An unapplied entry may record an unfencing.
        if !cx.is_dc() || !cx.may_decide() || !cx.log.is_applied() {
            return;
        }
        let now = cx.now.mono_ms;
        if let Some((id, value, _)) = { self.awaited_unfencings(cx).find(|(_, _, at)| now >= *at) } {
            let node = cx.name(id);
            let text = format!("{node} is not unfenced yet: the other nodes continue without it");
            cx.event(text, EventData::UnfencingSlow { node, action: "on".to_owned() });
            return self.set_unfencing_marker(cx, id, Some(value));
        }
        let nodes = cx.status().nodes.iter();
        for (id, attributes) in
            nodes.filter_map(|(id, state)| Some((*id, pending_digests(state)?))).collect::<Vec<_>>()
        {
            let target = cx.name(id);
            let devices = cx.own_devices();
            if !cx.options().fencing_enabled() || !devices.iter().any(|device| device.unfences) {
                self.clear_failed_unfencing(cx, id);
            } else if !self.has_operation_on(&target)
                && !self.is_backing_off(&target, FenceAction::On, cx.now.mono_ms)
            {
                let reason = "it gets no resources before".to_owned();
                self.begin_fencing(
                    cx,
                    FenceOrder {
                        for_transition: true,
                        attributes,
                        reason,
                        ..FenceOrder::new(&target, FenceAction::On)
                    },
                );
            }
        }
    }
}

impl Reads<'_> {
    /// The target, and the value for its [`UNFENCING_FAILED`] attribute.
    fn unfencing_marker(&self, op: &FenceOperation) -> Option<(NodeId, String)> {
        let is_needed = op.for_transition && op.action == FenceAction::On;
        let is_there =
            |id: &NodeId| self.view().is_some_and(|view| view.members.get(id) == Some(&op.incarnation));
        let id = self.id_of(&op.target).filter(|id| is_needed && is_there(id))?;
        let latest = |name| op.attributes.iter().rfind(|(wanted, _)| wanted == name)?.1.as_deref();
        Some((id, DIGESTS.map(|(name, _)| latest(name).unwrap_or_default()).join("|")))
    }

    pub(super) fn unfencing_has_failed(&self, id: NodeId) -> bool {
        self.state_of(id).and_then(pending_digests).is_some()
    }

    /// Shows the members whose unfencing has failed as unfenced and in standby, in the scheduler's copy of the status.
    pub fn standby_if_unfencing_failed(&self, status: &mut Status) {
        // With all members in standby, resources that need no unfencing would stop too.
        if status.nodes.values().all(|state| !state.member || pending_digests(state).is_some()) {
            return;
        }
        for state in status.nodes.values_mut() {
            let Some(digests) = pending_digests(state) else { continue };
            digests.iter().for_each(|(name, value)| state.set_attribute(name, value.as_deref()));
            state.set_attribute(UNFENCED, Some("1"));
            cover!(FailedUnfencingMeansStandby);
            state.set_attribute("standby", Some("on"));
        }
    }
}
