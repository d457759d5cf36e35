//! Collects the grants for the [permits](crate::permit) that this node wants: those of its clients, and those of its power
//! check. All queries of devices yield to a fencing.

use super::{Context, Effect, Fencer, Reads};
use crate::coverage::cover;
use crate::permit::{PermitEvent, PermitKind, PermitMessage};
use crate::replica::entry::Entry;
use crate::resources::base;
use crate::{Incarnation, NodeId};
use std::collections::{BTreeMap, VecDeque};

#[derive(Default)]
pub(super) struct Permits {
    requests: BTreeMap<u64, Request>,
    events: VecDeque<PermitEvent>,
}

/// The origin of a request for a permit.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Requester {
    Client,
    /// The power check's verification of a device.
    Verification,
    /// The power check of a silent node. It does not need the grant of a silent member.
    Silence,
}

struct Request {
    requester: Requester,
    resource: String,
    kind: PermitKind,
    timeout_ms: u64,
    /// Until when it waits for its grants.
    deadline: Option<u64>,
    /// The grantors are asked one at a time and in ascending order, so that two requests cannot wait for each other.
    grantors: Vec<NodeId>,
    /// How many of the grantors have been sent the request.
    contacted: usize,
    state: State,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    NotSent,
    AwaitingGrant,
    Granted,
    /// Refused or revoked. The grants are kept until the holder has ended its agent.
    Denied,
    Released,
}

/// How long a request waits for its grants. A query must outlast the device's monitor, while a validation is not worth
/// waiting for a start.
fn grant_timeout_ms(kind: PermitKind, timeout_ms: u64) -> u64 {
    match kind {
        PermitKind::Probe => 3_000,
        PermitKind::Query => 30_000,
        PermitKind::Manual => timeout_ms.max(60_000),
    }
}

impl Permits {
    pub fn add(&mut self, id: u64, requester: Requester, resource: &str, kind: PermitKind, timeout_ms: u64) {
        let (resource, state) = (base(resource).to_owned(), State::NotSent);
        let (deadline, grantors, contacted) = Default::default();
        self.requests.insert(
            id,
            Request { requester, resource, kind, timeout_ms, deadline, grantors, contacted, state },
        );
    }

    pub fn state(&self, id: u64) -> State {
        self.requests.get(&id).map_or(State::Released, |request| request.state)
    }

    /// Whether the permit was granted without asking `node`, although the device is started there.
    pub fn bypasses(&self, cx: &Reads, id: u64, node: NodeId) -> bool {
        self.requests
            .get(&id)
            .is_some_and(|r| !r.grantors.contains(&node) && cx.device_runs_on(&r.resource, node))
    }

    pub fn is_held_by_client(&self, device: &str) -> bool {
        let is_held = |request: &Request| matches!(request.state, State::Granted | State::Denied);
        self.requests.values().any(|r| r.requester == Requester::Client && r.resource == device && is_held(r))
    }

    /// Releases the power check's permits, except those that it still needs.
    pub fn retain_own(&mut self, is_needed: impl Fn(u64, &str) -> bool) {
        for (id, request) in
            self.requests.iter_mut().filter(|(_, request)| request.requester != Requester::Client)
        {
            if !is_needed(*id, &request.resource) {
                request.state = State::Released;
            }
        }
    }

    /// Grants or denies a request that is still open, and informs a client.
    fn decide(&mut self, id: u64, result: Result<(), String>) {
        let is_open = |request: &&mut Request| !matches!(request.state, State::Denied | State::Released);
        let Some(request) = self.requests.get_mut(&id).filter(is_open) else { return };
        request.state = if result.is_ok() { State::Granted } else { State::Denied };
        if request.requester == Requester::Client {
            self.events.push_back(PermitEvent { id, result });
        }
    }

    /// Denies the matching queries. Requests that have not contacted a grantor yet keep waiting.
    fn deny_queries(&mut self, reason: &str, applies: impl Fn(&Request) -> bool) {
        let queries =
            self.requests.iter().filter(|(_, r)| r.kind == PermitKind::Query && r.state != State::NotSent);
        for id in queries.filter(|(_, request)| applies(request)).map(|(id, _)| *id).collect::<Vec<_>>() {
            self.decide(id, Err(reason.to_owned()));
        }
    }

    fn request_next_grant(&mut self, cx: &mut Context, id: u64) {
        let Some(request) = self.requests.get_mut(&id) else { return };
        let Some(&grantor) = request.grantors.get(request.contacted) else { return self.decide(id, Ok(())) };
        (request.contacted, request.state) = (request.contacted + 1, State::AwaitingGrant);
        cover!(PermitOfAnotherMember, grantor != cx.me());
        let (resource, kind, timeout_ms) = (request.resource.clone(), request.kind, request.timeout_ms);
        cx.emit(Effect::RequestPermit { grantor, id, resource, kind, timeout_ms });
    }

    pub fn on_entry(&mut self, entry: &Entry) {
        if let Entry::Intent(intent) = entry
            && intent.resource.class == "stonith"
        {
            self.deny_queries("the device is being started or stopped", |r| {
                r.resource == base(&intent.resource.id)
            });
        }
    }

    pub fn on_view(&mut self, cx: &Reads) {
        self.deny_queries("the members have changed", |r| r.grantors.iter().any(|node| *node != cx.me()));
    }

    /// Releases finished permits, denies those that must yield or have timed out, and sends new requests.
    pub fn advance(&mut self, cx: &mut Context, is_fencing: bool) {
        self.requests.retain(|&id, request| {
            let is_released = request.state == State::Released;
            for grantor in request.grantors[..request.contacted].iter().filter(|_| is_released) {
                cx.emit(Effect::Permit(*grantor, PermitMessage::Release { id }));
            }
            !is_released
        });
        self.deny_queries("a node is being fenced", |_| is_fencing);
        self.deny_queries("the node on which the device is started misses heartbeats", |request| {
            request.grantors.iter().any(|node| *node != cx.me() && !cx.is_responsive(*node))
        });
        let now = cx.now.mono_ms;
        for id in self.requests.keys().copied().collect::<Vec<_>>() {
            let is_waiting =
                |request: &&mut Request| matches!(request.state, State::NotSent | State::AwaitingGrant);
            let Some(request) = self.requests.get_mut(&id).filter(is_waiting) else { continue };
            if now
                >= *request
                    .deadline
                    .get_or_insert(now.saturating_add(grant_timeout_ms(request.kind, request.timeout_ms)))
            {
                self.decide(id, Err("the cluster is using it".to_owned()));
            } else if request.state == State::NotSent
                && let Some(grantors) = cx.grantors(request, is_fencing)
            {
                request.grantors = grantors;
                self.request_next_grant(cx, id);
            }
        }
    }

    pub fn deadline(&self) -> Option<u64> {
        let waiting =
            self.requests.values().filter(|r| matches!(r.state, State::NotSent | State::AwaitingGrant));
        waiting.filter_map(|request| request.deadline).min()
    }

    pub fn is_idle(&self) -> bool {
        self.requests.is_empty()
    }
}

impl Fencer {
    pub fn request_permit(
        &mut self,
        incarnation: Incarnation,
        resource: &str,
        kind: PermitKind,
        timeout_ms: u64,
    ) -> u64 {
        let id = self.next_id(incarnation);
        self.permits.add(id, Requester::Client, resource, kind, timeout_ms);
        id
    }

    pub fn release_permit(&mut self, id: u64) {
        self.permits.requests.entry(id).and_modify(|request| request.state = State::Released);
    }

    pub fn next_permit_event(&mut self) -> Option<PermitEvent> {
        self.permits.events.pop_front()
    }

    pub fn handle_grant(&mut self, cx: &mut Context, from: NodeId, id: u64) {
        match self.permits.state(id) {
            State::AwaitingGrant => self.permits.request_next_grant(cx, id),
            State::Released => cx.emit(Effect::Permit(from, PermitMessage::Release { id })),
            State::NotSent | State::Granted | State::Denied => {}
        }
    }

    pub fn handle_revocation(&mut self, id: u64, reason: String) {
        self.permits.decide(id, Err(reason));
    }
}

impl Reads<'_> {
    /// The members whose queues the call must join; `None` if it has to wait.
    fn grantors(&self, request: &Request, is_fencing: bool) -> Option<Vec<NodeId>> {
        if request.kind != PermitKind::Query {
            return Some(vec![self.me()]);
        }
        // A silent node's pending operation may never end.
        let is_urgent = request.requester == Requester::Silence;
        let view = if is_urgent { self.last_view() } else { self.view() }?;
        if is_fencing || (!is_urgent && self.has_pending_operation(&request.resource)) {
            return None;
        }
        let members = view.members.keys().copied();
        let mut grantors: Vec<NodeId> =
            members.filter(|node| self.device_runs_on(&request.resource, *node)).collect();
        if grantors.is_empty() {
            grantors.push(view.dc);
        }
        let count = grantors.len();
        grantors.retain(|node| *node == self.me() || self.is_responsive(*node));
        (is_urgent || grantors.len() == count).then_some(grantors)
    }

    fn has_pending_operation(&self, device: &str) -> bool {
        let members = self.status().nodes.values().filter(|state| state.member);
        members
            .filter_map(|state| state.resources.get(device))
            .any(|history| history.ops.values().any(|op| op.is_pending()))
    }
}
