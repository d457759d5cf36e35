//! Grants [permits](crate::permit) while a resource's queue is empty, and revokes them when the cluster needs it.

use super::queue::monitored_device;
use super::{Context, Effect, Job, LocalOperations, Reads};
use crate::NodeId;
use crate::coverage::cover;
use crate::permit::{PermitKind, PermitMessage};
use crate::replica::status::NodeState;
use crate::resources::base;
use crate::resources::settings::Unmanaged;

/// The time for the holder to kill its agent. After that, the queue continues without the release.
const REVOKE_TIMEOUT_MS: u64 = 1_000;
/// Added to the call's timeout, for the signals that end the agent.
const GRACE_MS: u64 = 6_000;

pub(super) struct Permit {
    holder: NodeId,
    id: u64,
    resource: String,
    kind: PermitKind,
    timeout_ms: u64,
    state: State,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Waiting,
    Granted { until: u64 },
    Revoked { until: u64 },
}

impl Permit {
    /// When a granted permit is revoked, or a revoked one is dropped.
    fn until(&self) -> Option<u64> {
        match self.state {
            State::Waiting => None,
            State::Granted { until } | State::Revoked { until } => Some(until),
        }
    }

    fn revoke(&mut self, cx: &mut Context, reason: &str) {
        let until = match self.state {
            State::Waiting => cx.now.mono_ms,
            State::Granted { .. } => cx.now.mono_ms + REVOKE_TIMEOUT_MS,
            State::Revoked { .. } => return,
        };
        self.state = State::Revoked { until };
        cx.emit(Effect::Permit(
            self.holder,
            PermitMessage::Revoke { id: self.id, reason: reason.to_owned() },
        ));
    }

    /// Whether the job revokes this permit instead of waiting for its release.
    fn yields_to(&self, job: &Job) -> bool {
        match self.kind {
            PermitKind::Probe => true,
            PermitKind::Query => monitored_device(job).is_none(),
            PermitKind::Manual => false,
        }
    }

    /// A validation must not touch a resource that the cluster does not manage.
    fn is_forbidden(&self, cx: &Reads) -> bool {
        if self.kind != PermitKind::Probe {
            return false;
        }
        // A resource is also unmanaged while the node on which it runs is in maintenance.
        let unmanaged = Unmanaged::of(cx.cib(), cx.wall_s());
        let runs_on = |state: &NodeState| {
            state.resources.get(&self.resource).is_some_and(|history| history.shows_active())
        };
        let mut hosts = cx.status().nodes.iter().filter(|(id, state)| **id == cx.me() || runs_on(state));
        hosts.any(|(id, state)| state.detached || unmanaged.has(&cx.name(*id), &self.resource))
    }
}

/// The reason that is given for refusing a forbidden permit.
const UNMANAGED: &str = "it is unmanaged or in maintenance";

impl LocalOperations {
    pub fn queue_permit(
        &mut self,
        cx: &mut Context,
        (holder, id): (NodeId, u64),
        resource: &str,
        kind: PermitKind,
        timeout_ms: u64,
    ) {
        let resource = base(resource).to_owned();
        let mut permit = Permit { holder, id, resource, kind, timeout_ms, state: State::Waiting };
        if permit.is_forbidden(cx) {
            return permit.revoke(cx, UNMANAGED);
        }
        self.permits.push(permit);
        self.tick_permits(cx);
    }

    pub fn release_permit(&mut self, cx: &mut Context, holder: NodeId, id: u64) {
        let Some(i) = self.permits.iter().position(|p| (p.holder, p.id) == (holder, id)) else { return };
        let permit = self.permits.remove(i);
        self.resume_queues(cx, &permit.resource);
        self.tick_permits(cx);
    }

    pub(super) fn tick_permits(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        for permit in self.permits.iter_mut().filter(|p| p.until().is_some_and(|until| now >= until)) {
            permit.revoke(cx, "it has taken too long");
        }
        let is_over = |p: &mut Permit| matches!(p.state, State::Revoked { until } if now >= until);
        for permit in self.permits.extract_if(.., is_over).collect::<Vec<_>>() {
            self.resume_queues(cx, &permit.resource);
        }
        for i in 0..self.permits.len() {
            if self.permits[i].state == State::Waiting && self.is_resource_idle(cx, &self.permits[i].resource)
            {
                let permit = &mut self.permits[i];
                permit.state =
                    State::Granted { until: now.saturating_add(permit.timeout_ms).saturating_add(GRACE_MS) };
                cx.emit(Effect::Permit(permit.holder, PermitMessage::Grant { id: permit.id }));
            }
        }
    }

    fn is_resource_idle(&self, cx: &Reads, resource: &str) -> bool {
        let mut jobs = self.running.values().chain(self.queues.values().flatten());
        !jobs.any(|job| base(&job.intent.resource.id) == resource)
            && !self.permits.iter().any(|p| p.resource == resource && p.state != State::Waiting)
            && !cx.fence_calls.contains(&resource)
    }

    /// Whether a permit holds the job back. One that yields to it is revoked.
    pub(super) fn awaits_permit(&mut self, cx: &mut Context, job: &Job) -> bool {
        let is_held =
            |p: &&mut Permit| p.state != State::Waiting && p.resource == base(&job.intent.resource.id);
        let Some(permit) = self.permits.iter_mut().find(is_held) else { return false };
        cover!(OperationAwaitsPermit);
        if permit.yields_to(job) {
            permit.revoke(cx, &format!("the cluster needed it for a {}", job.intent.task));
        }
        true
    }

    /// Whether another node holds a permit for the resource.
    pub fn is_lent(&self, resource: &str, me: NodeId) -> bool {
        self.permits.iter().any(|p| p.resource == resource && p.holder != me && p.state != State::Waiting)
    }

    pub(super) fn revoke_forbidden_permits(&mut self, cx: &mut Context) {
        for permit in &mut self.permits {
            if permit.is_forbidden(cx) {
                permit.revoke(cx, UNMANAGED);
            }
        }
    }

    /// Messages to and from other nodes may have been lost with the last view.
    pub(super) fn revoke_remote_permits(&mut self, cx: &mut Context) {
        let me = cx.me();
        for permit in self.permits.iter_mut().filter(|permit| permit.holder != me) {
            permit.revoke(cx, "the members have changed");
        }
    }

    pub(super) fn permits_deadline(&self) -> Option<u64> {
        self.permits.iter().filter_map(Permit::until).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{SingleNode, action};

    fn running(meta: &str) -> SingleNode {
        let mut single = SingleNode::new(&format!(
            "<resources><primitive id='a'><meta_attributes id='m'>{meta}</meta_attributes></primitive></resources>"
        ));
        single.run_transition(vec![action(1, "start", "a", "")]);
        single
    }

    fn request(single: &mut SingleNode, kind: PermitKind) -> u64 {
        let id = single.node.request_permit("a", kind, 10_000);
        single.advance(0);
        id
    }

    /// The permit events since the last call: true for a grant, false for a refusal or revocation.
    fn grants(single: &mut SingleNode) -> Vec<bool> {
        std::iter::from_fn(|| single.node.next_permit_event()).map(|event| event.result.is_ok()).collect()
    }

    #[test]
    fn a_probe_waits_for_a_start_and_yields_to_a_stop() {
        for is_released in [true, false] {
            let mut single = running("");
            let id = request(&mut single, PermitKind::Probe);
            assert!(grants(&mut single).is_empty());
            single.finish_last(0);
            assert_eq!(grants(&mut single), [true]);
            single.run_transition(vec![action(1, "stop", "a", "")]);
            assert_eq!((grants(&mut single), single.executing.len()), (vec![false], 0));
            if is_released {
                single.node.release_permit(id);
            }
            single.advance(if is_released { 0 } else { REVOKE_TIMEOUT_MS });
            assert_eq!(single.finish_last(0).task, "stop");
        }
    }

    #[test]
    fn manual_calls_are_serialized_and_delay_an_operation_for_at_most_their_timeout() {
        let mut single = running("");
        single.finish_last(0);
        let first = request(&mut single, PermitKind::Manual);
        request(&mut single, PermitKind::Manual);
        assert_eq!(grants(&mut single), [true]);
        single.node.release_permit(first);
        single.advance(0);
        assert_eq!(grants(&mut single), [true]);
        single.run_transition(vec![action(1, "stop", "a", "")]);
        assert!(grants(&mut single).is_empty() && single.executing.is_empty());
        single.advance(10_000 + GRACE_MS);
        single.advance(REVOKE_TIMEOUT_MS);
        assert_eq!(single.finish_last(0).task, "stop");
    }

    #[test]
    fn an_unmanaged_resource_is_not_probed() {
        let mut single = running("<nvpair id='n' name='is-managed' value='false'/>");
        single.finish_last(0);
        request(&mut single, PermitKind::Probe);
        request(&mut single, PermitKind::Manual);
        assert_eq!(grants(&mut single), [false, true]);
    }
}
