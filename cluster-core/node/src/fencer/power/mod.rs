//! The power check: asks the fence devices of a silent member whether it is off, so that no member waits for a dead
//! node.
//!
//! The result goes into this node's heartbeats, and every node that misses the member too then counts it as lost. That
//! only ends the detection: the member is fenced like any other (invariant S6 in protocol.md).
//!
//! Only [some agents](rhapsody_fencing::power) are asked, and each query has a [permit](crate::permit). A device is trusted
//! after a *verification*, in which it reported the running member as on. A wrong port would look like a node that is off.

mod rate;
mod results;
mod watch;

use super::permits::{Permits, Requester, State};
use super::{Context, Fencer, Reads};
use crate::coverage::cover;
use crate::fencing::agents::{Agent, reports_power};
use crate::permit::PermitKind;
use crate::replica::entry::Entry;
use crate::{FenceRequest, Incarnation, NodeId, Output};
use rate::Rate;
use std::collections::BTreeMap;
use watch::{Outlet, Watch};

/// Changes are collected for this long before the watches are assigned again.
const ASSIGN_DELAY_MS: u64 = 100;
/// The longest query. The device's monitor may have to wait for it.
const TIMEOUT_MS: u64 = 20_000;
/// A permit is kept this much longer if its agent is being killed, or if a fencing may follow. That fencing then need not
/// wait for a monitor.
const RESERVE_MS: u64 = 1_000;

#[derive(Default)]
pub(super) struct PowerCheck {
    /// The agents that report a power state, by name.
    agents: BTreeMap<String, Agent>,
    watches: BTreeMap<NodeId, Watch>,
    assign_at: Option<u64>,
    /// The due time of the next query that waits only for its time.
    next_query_at: Option<u64>,
    /// This and the next two maps are keyed by device.
    running: BTreeMap<String, Query>,
    rates: BTreeMap<String, Rate>,
    reserved_until: BTreeMap<String, u64>,
    /// The cancelled query of a reserved device, until its agent has ended.
    ending: BTreeMap<String, u64>,
    /// The incarnations that were found off, and until when that is advertised.
    off: BTreeMap<NodeId, (Incarnation, u64)>,
}

#[derive(Clone, Copy)]
struct Query {
    id: u64,
    target: NodeId,
    /// The start of the silence that the query is about; `None` for a verification.
    silence: Option<u64>,
    /// `None` while it waits for its permit.
    began: Option<u64>,
}

impl Fencer {
    /// Returns true if a query was added.
    pub(super) fn run_power_check(
        &mut self,
        cx: &mut Context,
        due: Vec<(NodeId, String)>,
        is_fencing: bool,
    ) -> bool {
        let mut is_added = false;
        if is_fencing || cx.local.is_leaving() {
            self.power.yield_to_fencing(cx);
        } else {
            self.power.follow_permits(cx, &self.permits);
            for (target, device) in due {
                let silence = cx.silent_since(target);
                if self.power.free_device_for_query(cx, silence.is_some(), &device) {
                    let id = self.next_id(cx.config.incarnation);
                    let requester =
                        if silence.is_some() { Requester::Silence } else { Requester::Verification };
                    self.permits.add(id, requester, &device, PermitKind::Query, TIMEOUT_MS);
                    self.power.running.insert(device, Query { id, target, silence, began: None });
                    is_added = true;
                }
            }
        }
        let PowerCheck { running, reserved_until, .. } = &self.power;
        self.permits.retain_own(|id, device| {
            running.get(device).map_or(reserved_until.contains_key(device), |query| query.id == id)
        });
        is_added
    }

    /// The incarnations that were found off, for this node's heartbeats.
    pub fn powered_off(&self) -> BTreeMap<NodeId, Incarnation> {
        self.power.off.iter().map(|(node, (incarnation, _))| (*node, *incarnation)).collect()
    }
}

impl PowerCheck {
    pub fn on_metadata(&mut self, cx: &Reads, agent: &str, metadata: &str) {
        if reports_power(metadata) {
            self.agents.insert(agent.to_owned(), Agent::read(metadata));
            self.reassign(cx);
        }
    }

    pub fn on_entry(&mut self, cx: &Reads, entry: &Entry) {
        match entry {
            Entry::Outcome(outcome) if outcome.resource.class == "stonith" => self.reassign(cx),
            Entry::Commit { .. } => self.reassign(cx),
            _ => {}
        }
    }

    pub fn reassign(&mut self, cx: &Reads) {
        if !self.agents.is_empty() {
            self.assign_at.get_or_insert(cx.now.mono_ms + ASSIGN_DELAY_MS);
        }
    }

    /// Ends all queries, without waiting for their agents.
    pub fn yield_to_fencing(&mut self, cx: &mut Context) {
        for device in self.running.keys().cloned().collect::<Vec<_>>() {
            cover!(PowerQueryYieldsToFencing);
            self.cancel(cx, &device);
        }
    }

    pub fn deadline(&self) -> Option<u64> {
        let timeouts = self.running.values().filter_map(|query| Some(query.began? + TIMEOUT_MS));
        let ends = self.off.values().map(|(_, until)| until).chain(self.reserved_until.values());
        timeouts.chain(ends.copied()).chain(self.assign_at).chain(self.next_query_at).min()
    }

    /// Returns the targets and devices to ask now.
    pub(super) fn tick(&mut self, cx: &mut Context) -> Vec<(NodeId, String)> {
        let now = cx.now.mono_ms;
        self.off.retain(|node, (_, until)| now < *until && !cx.is_responsive(*node));
        while let Some(&Query { id, .. }) =
            self.running.values().find(|query| query.began.is_some_and(|at| now >= at + TIMEOUT_MS))
        {
            cx.output(Output::Cancel(id));
            self.handle_result(cx, id, &crate::FenceResult::Timeout);
        }
        self.reserved_until.retain(|_, until| now < *until);
        self.ending.retain(|device, _| self.reserved_until.contains_key(device));
        self.assign(cx);
        self.due(cx)
    }

    /// Starts the queries whose permits were granted, and cancels those that are denied or outdated.
    fn follow_permits(&mut self, cx: &mut Context, permits: &Permits) {
        for (device, query) in self.running.clone() {
            let is_outdated = query.silence != cx.silent_since(query.target);
            // The target is back, and its monitor of the device does not know of this query.
            let must_end =
                is_outdated && (query.began.is_none() || permits.bypasses(cx, query.id, query.target));
            match permits.state(query.id) {
                State::Denied | State::Released => self.cancel(cx, &device),
                _ if must_end => self.cancel(cx, &device),
                State::Granted if query.began.is_none() && !self.is_ending(&device) => {
                    self.start_query(cx, device, query)
                }
                State::NotSent | State::AwaitingGrant | State::Granted => {}
            }
        }
    }

    /// Assigns the watches again if that is due. They outlast a view, because the next view may wait for a second dead
    /// member.
    fn assign(&mut self, cx: &mut Context) {
        let Some(view) = self.assign_at.take_if(|at| cx.now.mono_ms >= *at).and_then(|_| cx.view()) else {
            return;
        };
        let old = std::mem::replace(&mut self.watches, watch::assign(cx, view, &self.agents));
        for (device, query) in self.running.clone() {
            let [before, after] = [&old, &self.watches].map(|watches| {
                let watch = watches.get(&query.target)?;
                Some((watch.incarnation, &watch.outlets.get(&device)?.device))
            });
            if before != after {
                self.cancel(cx, &device);
            }
        }
        for (target, old) in old {
            self.watches.entry(target).and_modify(|watch| watch.inherit(old));
        }
    }

    /// Returns the targets and devices to query now, and sets `next_query_at` to the time of the next query.
    /// Verifications wait while any member is silent.
    fn due(&mut self, cx: &Reads) -> Vec<(NodeId, String)> {
        let (mut due, mut next_query_at) = (Vec::new(), None::<u64>);
        let rate =
            |outlet: &Outlet, next: fn(&Rate) -> u64| self.rates.get(&outlet.device.id).map_or(0, next);
        let may_verify = cx.net().silent.is_empty() && cx.view().is_some() && self.assign_at.is_none();
        for (target, watch) in &self.watches {
            let mut add = |outlet: &Outlet, at: u64| {
                if at <= cx.now.mono_ms {
                    due.push((*target, outlet.device.id.clone()));
                } else {
                    next_query_at = Some(next_query_at.map_or(at, |earliest| earliest.min(at)));
                }
            };
            let is_unexpected =
                |_: &u64| cx.is_expected(*target, watch.incarnation) && cx.could_fence_silent_peers();
            if let Some(silence) = cx.silent_since(*target).filter(is_unexpected) {
                for outlet in watch.unqueried(silence) {
                    cover!(PowerQueriesLimited, rate(outlet, Rate::next_query) > cx.now.mono_ms);
                    add(outlet, rate(outlet, Rate::next_query));
                }
            } else if may_verify && cx.is_responsive(*target) {
                watch.verifiable().for_each(|outlet| {
                    add(outlet, outlet.verify_at.max(rate(outlet, Rate::next_verification)))
                });
            }
        }
        self.next_query_at = next_query_at;
        due
    }

    /// Returns whether this node can query the device. An urgent query, about a silent node, cancels one that nothing
    /// waits for.
    fn free_device_for_query(&mut self, cx: &mut Context, is_urgent: bool, device: &str) -> bool {
        let is_needed =
            |query: &Query| query.silence.is_some() && query.silence == cx.silent_since(query.target);
        if is_urgent && !self.running.get(device).is_some_and(is_needed) {
            self.cancel(cx, device);
        }
        !self.running.contains_key(device) && (is_urgent || !self.reserved_until.contains_key(device))
    }

    fn start_query(&mut self, cx: &mut Context, device: String, query: Query) {
        let (now, Query { id, target, silence, .. }) = (cx.now.mono_ms, query);
        let outlet = &self.watches[&target].outlets[&device];
        let (action, name) =
            if outlet.needs_list { ("list", None) } else { ("status", Some(cx.name(target))) };
        cx.output(Output::Fence(Box::new(FenceRequest {
            id,
            device: device.clone(),
            agent: outlet.device.agent.clone(),
            action: action.to_owned(),
            params: outlet.device.call(action, name.as_deref(), &self.agents[&outlet.device.agent]),
            target: name,
            timeout_ms: outlet.device.timeout_ms(action, TIMEOUT_MS).min(TIMEOUT_MS),
            exec_before_ms: 0,
        })));
        if silence.is_some() {
            self.rates.entry(device.clone()).or_default().charge(now);
        }
        self.running.insert(device, Query { began: Some(now), ..query });
    }

    fn cancel(&mut self, cx: &mut Context, device: &str) {
        if let Some(query) = self.running.remove(device).filter(|query| query.began.is_some()) {
            cx.output(Output::Cancel(query.id));
            self.reserved_until.insert(device.to_owned(), cx.now.mono_ms + RESERVE_MS);
            self.ending.insert(device.to_owned(), query.id);
        }
    }

    /// Whether the agent of a cancelled query may still be running.
    pub fn is_ending(&self, device: &str) -> bool {
        self.ending.contains_key(device)
    }
}

impl Reads<'_> {
    /// If the power check has ended the wait for this node, the time at which it would otherwise end.
    pub(crate) fn full_wait_until(&self, node: NodeId) -> Option<u64> {
        let last_heard =
            self.net().last_heard.get(&node).filter(|_| self.net().powered_off.contains_key(&node));
        last_heard.map(|at| at + self.lost_after_ms()).filter(|until| self.now.mono_ms < *until)
    }

    pub(super) fn was_just_found_off(&self, node: NodeId) -> bool {
        self.full_wait_until(node).is_some()
    }

    fn silent_since(&self, node: NodeId) -> Option<u64> {
        self.net().silent.get(&node).copied()
    }

    pub(super) fn is_responsive(&self, node: NodeId) -> bool {
        let is_connected = self.net().rows.get(&self.me()).is_some_and(|own| own.hears.contains(&node));
        self.silent_since(node).is_none() && (is_connected || self.has_stand_in(node))
    }

    fn has_stand_in(&self, node: NodeId) -> bool {
        self.net().rows.get(&node).is_some_and(|row| row.beacon.is_of_stand_in() && !row.beacon.broken)
    }

    /// Silence is normal after a shutdown or a fencing, and from a detached node without a stand-in.
    fn is_expected(&self, node: NodeId, incarnation: Incarnation) -> bool {
        self.state_of(node).is_some_and(|s| {
            let sends_heartbeats = if s.detached { self.has_stand_in(node) } else { s.member };
            s.incarnation == incarnation && s.expected && !s.fenced && sends_heartbeats
        })
    }

    /// Whether the responsive members could fence the silent ones. A node that is cut off itself leaves the devices to
    /// the others.
    fn could_fence_silent_peers(&self) -> bool {
        let members = self.last_view().into_iter().flat_map(|view| view.members.keys().copied());
        let responsive = members.filter(|node| *node == self.me() || self.is_responsive(*node)).collect();
        self.ignores_quorum() || self.would_have_quorum(&responsive)
    }
}
