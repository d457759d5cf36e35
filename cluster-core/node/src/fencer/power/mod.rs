//! The power check: asks the fence devices of a silent member whether it is off, so that nobody waits for a dead node.
//!
//! The result goes into this node's heartbeats, and every node that misses the member too then counts it as lost. That
//! only ends the detection: the member is fenced like any other (S6).
//!
//! A device is trusted after a *verification*, in which it reported the running member as on. A wrong port or a
//! virtual machine on another host would look like a node that is off.

mod answers;
mod rate;
mod watch;

use super::{Context, Effect, Fencer, Reads};
use crate::coverage::cover;
use crate::fencing::agents::{Agent, reports_power};
use crate::replica::entry::Entry;
use crate::resources::base;
use crate::{FenceRequest, Incarnation, NodeId, Output};
use rate::Rate;
use std::collections::BTreeMap;
use watch::{Outlet, Watch};

/// Changes are collected for this long before the watches are assigned again.
const ASSIGN_MS: u64 = 100;
/// The longest query. The device's monitor may have to wait for it.
const TIMEOUT_MS: u64 = 20_000;
/// If a fencing may follow a query, a monitor waits this much longer, so that the fencing need not wait for it.
const RESERVE_MS: u64 = 1_000;

#[derive(Default)]
pub(super) struct PowerCheck {
    /// The agents that report a power state, by name.
    agents: BTreeMap<String, Agent>,
    watches: BTreeMap<NodeId, Watch>,
    assign_at: Option<u64>,
    /// When the next query is due that waits only for its time.
    ask_at: Option<u64>,
    /// By device, as are the next two.
    running: BTreeMap<String, Query>,
    rates: BTreeMap<String, Rate>,
    reserved_until: BTreeMap<String, u64>,
    /// The incarnations that were found off, and until when that is advertised.
    off: BTreeMap<NodeId, (Incarnation, u64)>,
}

#[derive(Clone, Copy)]
struct Query {
    id: u64,
    target: NodeId,
    /// The start of the silence that it is about; `None` for a verification.
    silence: Option<u64>,
    began: u64,
}

impl Fencer {
    pub fn tick_power_check(&mut self, cx: &mut Context) {
        self.power.expire(cx);
        self.power.assign(cx);
        let due = self.power.due(cx);
        if due.is_empty() && self.power.running.is_empty() {
            return;
        }
        // Another member may be the delegate, and devices with different names may share an API.
        if self.calls.has_calls() || cx.status().fencings.has_pending() || cx.local.is_leaving() {
            return self.power.yield_to_fencing(cx);
        }
        for (target, device) in due {
            if self.power.acquire(cx, target, &device) {
                let id = self.number(cx.config.incarnation);
                self.power.ask(cx, id, target, device);
            }
        }
    }

    /// For this node's heartbeats.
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

    pub fn on_entry(&mut self, cx: &mut Context, entry: &Entry) {
        match entry {
            Entry::Intent(intent) if intent.resource.class == "stonith" => {
                self.cancel(cx, base(&intent.resource.id))
            }
            Entry::Outcome(outcome) if outcome.resource.class == "stonith" => self.reassign(cx),
            Entry::Commit { .. } => self.reassign(cx),
            _ => {}
        }
    }

    pub fn reassign(&mut self, cx: &Reads) {
        if !self.agents.is_empty() {
            self.assign_at.get_or_insert(cx.now.mono_ms + ASSIGN_MS);
        }
    }

    /// Ends all queries, without waiting for their agents.
    pub fn yield_to_fencing(&mut self, cx: &mut Context) {
        for (device, query) in std::mem::take(&mut self.running) {
            cover!(PowerQueryYieldsToFencing);
            cx.output(Output::Cancel(query.id));
            self.reserved_until.insert(device, cx.now.mono_ms + RESERVE_MS);
        }
    }

    pub fn devices_in_use(&self) -> impl Iterator<Item = &str> {
        self.running.keys().chain(self.reserved_until.keys()).map(String::as_str)
    }

    pub fn deadline(&self) -> Option<u64> {
        let timeouts = self.running.values().map(|query| query.began + TIMEOUT_MS);
        let ends = self.off.values().map(|(_, until)| until).chain(self.reserved_until.values());
        timeouts.chain(ends.copied()).chain(self.assign_at).chain(self.ask_at).min()
    }

    fn expire(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        self.off.retain(|node, (_, until)| now < *until && !cx.is_responsive(*node));
        while let Some(&Query { id, .. }) =
            self.running.values().find(|query| now >= query.began + TIMEOUT_MS)
        {
            cx.output(Output::Cancel(id));
            self.handle_result(cx, id, &crate::FenceResult::Timeout);
        }
        self.reserved_until.retain(|device, until| {
            if now >= *until {
                cx.emit(Effect::DeviceFree(device.clone()));
            }
            now < *until
        });
    }

    /// The watches outlast a view, because the next one may wait for a second dead member.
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
                cx.output(Output::Cancel(query.id));
                self.running.remove(&device);
                self.reserved_until.insert(device, cx.now.mono_ms + RESERVE_MS);
            }
        }
        for (target, old) in old {
            self.watches.entry(target).and_modify(|watch| watch.inherit(old));
        }
    }

    /// The targets and devices to ask now, and the time of the next as `ask_at`. Verifications wait while any member is
    /// silent.
    fn due(&mut self, cx: &Reads) -> Vec<(NodeId, String)> {
        let (mut due, mut ask_at) = (Vec::new(), None::<u64>);
        let rate =
            |outlet: &Outlet, next: fn(&Rate) -> u64| self.rates.get(&outlet.device.id).map_or(0, next);
        let may_verify = cx.net().silent.is_empty() && cx.view().is_some() && self.assign_at.is_none();
        for (target, watch) in &self.watches {
            let mut add = |outlet: &Outlet, at: u64| {
                if at <= cx.now.mono_ms {
                    due.push((*target, outlet.device.id.clone()));
                } else {
                    ask_at = Some(ask_at.map_or(at, |earliest| earliest.min(at)));
                }
            };
            if let Some(silence) =
                cx.silent_since(*target).filter(|_| cx.is_expected(*target, watch.incarnation))
            {
                for outlet in watch.unasked(silence) {
                    cover!(PowerQueriesLimited, rate(outlet, Rate::next_query) > cx.now.mono_ms);
                    add(outlet, rate(outlet, Rate::next_query));
                }
            } else if may_verify && cx.is_responsive(*target) {
                watch.verifiable().for_each(|outlet| {
                    add(outlet, outlet.verify_at.max(rate(outlet, Rate::next_verification)))
                });
            }
        }
        self.ask_at = ask_at;
        due
    }

    /// Whether the device is free. A query about a silent member displaces one that nothing waits for.
    fn acquire(&mut self, cx: &mut Context, target: NodeId, device: &str) -> bool {
        let is_urgent = cx.silent_since(target).is_some();
        match self.running.get(device) {
            Some(query)
                if is_urgent
                    && (query.silence.is_none() || query.silence != cx.silent_since(query.target)) =>
            {
                cx.output(Output::Cancel(query.id));
                true
            }
            Some(_) => false,
            // A silent node's pending operation may never end.
            None => cx.local.monitors_of(device) == 0 && (is_urgent || !cx.has_pending_operation(device)),
        }
    }

    fn ask(&mut self, cx: &mut Context, id: u64, target: NodeId, device: String) {
        let (now, silence) = (cx.now.mono_ms, cx.silent_since(target));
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
        self.running.insert(device, Query { id, target, silence, began: now });
    }

    fn cancel(&mut self, cx: &mut Context, device: &str) {
        if let Some((device, query)) = self.running.remove_entry(device) {
            cx.output(Output::Cancel(query.id));
            cx.emit(Effect::DeviceFree(device));
        }
    }
}

impl Reads<'_> {
    /// The power check has ended the wait for this node, which would otherwise still go on.
    pub(super) fn was_just_found_off(&self, node: NodeId) -> bool {
        let last_heard =
            self.net().last_heard.get(&node).filter(|_| self.net().powered_off.contains_key(&node));
        last_heard.is_some_and(|at| self.now.mono_ms < at + self.lost_after_ms())
    }

    fn silent_since(&self, node: NodeId) -> Option<u64> {
        self.net().silent.get(&node).copied()
    }

    fn is_responsive(&self, node: NodeId) -> bool {
        self.silent_since(node).is_none()
            && self.net().rows.get(&self.me()).is_some_and(|own| own.hears.contains(&node))
    }

    /// Silence is normal after a shutdown, a detaching or a fencing.
    fn is_expected(&self, node: NodeId, incarnation: Incarnation) -> bool {
        self.state_of(node).is_some_and(|s| {
            s.incarnation == incarnation && s.member && s.expected && !s.fenced && !s.detached
        })
    }

    fn has_pending_operation(&self, device: &str) -> bool {
        let members = self.status().nodes.values().filter(|state| state.member);
        members
            .filter_map(|state| state.resources.get(device))
            .any(|history| history.ops.values().any(|op| op.is_pending()))
    }
}
