//! The delegate: runs a fence device for the owner of an operation. It checks that the device covers the target,
//! observes `pcmk_action_limit`, and retries.

use super::reset::ResetWait;
use super::{Context, Effect, Fencer, Reads};
use crate::coverage::cover;
use crate::fencing::agents::{Agent, parse_list};
use crate::fencing::devices::{Check, Device};
use crate::fencing::wire::{Call, End, FenceAction};
use crate::fencing::{UNFENCED, devices};
use crate::wire::Message;
use crate::{FenceRequest, FenceResult, NodeId, Output};
use rhapsody_cib::sbd::WATCHDOG_AGENT;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// How long the result of `list` is cached.
const LIST_CACHE_MS: u64 = 60_000;
/// The pause between two attempts. Some devices take one connection at a time.
const RETRY_MS: u64 = 1_000;
/// The daemon kills an agent at its timeout. The result is awaited this much longer.
const GRACE_MS: u64 = 5_000;
/// A fencing kills the queries of its device. It waits this long at most until their sessions have ended.
const QUERY_END_MS: u64 = 200;
const METADATA_TIMEOUT_MS: u64 = 5_000;
/// The timeout of the second request for metadata, which no fencing waits for.
const METADATA_RETRY_TIMEOUT_MS: u64 = 120_000;
/// How many results are kept for owners that repeat a call.
const RESULTS_MAX: usize = 200;
/// The exit code with which `status` reports that the machine is off.
const RC_POWERED_OFF: i32 = 2;

#[derive(Default)]
pub(crate) struct Calls {
    active: Vec<DeviceCall>,
    /// The metadata by agent name; `None` while the request is running.
    agents: BTreeMap<String, Option<Agent>>,
    /// By device: when `list` ran, and its targets in lower case (`None`: it failed).
    lists: BTreeMap<String, (u64, Option<BTreeSet<String>>)>,
    /// The latest results, each with its owner and the owner's id for the call.
    results: VecDeque<(NodeId, u64, End)>,
    /// Running metadata requests by id: the agent and the deadline.
    metadata_requests: BTreeMap<u64, (String, u64)>,
}

impl Calls {
    pub fn has_calls(&self) -> bool {
        !self.active.is_empty()
    }

    pub fn is_idle(&self) -> bool {
        self.active.is_empty() && self.metadata_requests.is_empty()
    }
}

struct DeviceCall {
    call: Call,
    /// The owners that have made this call, with their ids for it.
    owners: Vec<(NodeId, u64)>,
    running: Option<AgentRun>,
    /// No agent is left to run, and the target has yet to reset itself.
    reset: Option<ResetWait>,
    /// `status` has shown that the device knows the target.
    covers_target: bool,
    /// The device was already queried for whether this node is fabric-fenced.
    has_checked_own_status: bool,
    /// The failed attempts at the current `list` or `status`, and when the first began.
    query_tries: u32,
    query_began: u64,
    /// The call has waited for a monitor of the device, and may have missed its time slot in a fence race.
    delayed: bool,
    /// The attempts at the action itself.
    tries: u32,
    /// Until when the call waits for the queries that it has cancelled to end.
    queries_end_by: u64,
    /// When the first of those attempts began.
    began: u64,
    not_before: u64,
}

struct AgentRun {
    id: u64,
    query: Query,
    agent: String,
    since: u64,
    deadline: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Query {
    List,
    Status,
    OwnStatus,
    /// The `off`, `reboot` or `on` itself.
    Action,
}

/// The next step of a call.
enum Next {
    RunAgent(Query, Box<Device>, Agent),
    /// The agent's metadata has not arrived, or the device is busy.
    Wait,
    /// A monitor uses the device.
    AwaitMonitor,
    AwaitReset(ResetWait),
    End(End),
}

impl Fencer {
    pub fn handle_fence_call(&mut self, cx: &mut Context, from: NodeId, call: Call) {
        let calls = &mut self.calls;
        if let Some((_, id, end)) = calls.results.iter().find(|(node, id, _)| (*node, *id) == (from, call.id))
        {
            let (id, end) = (*id, end.clone());
            self.send_result(cx, from, id, end);
            return;
        }
        let owner = (from, call.id);
        if calls.active.iter().any(|c| c.owners.contains(&owner)) {
            return;
        }
        if cx.view().map(|v| v.id) != Some(call.view) {
            self.send_result(cx, from, call.id, End::NotNow);
            return;
        }
        self.power.yield_to_fencing(cx);
        let is_same_call = |other: &&mut DeviceCall| {
            let c = &other.call;
            (&c.device, &c.target, c.incarnation, c.action)
                == (&call.device, &call.target, call.incarnation, call.action)
        };
        match self.calls.active.iter_mut().find(is_same_call) {
            Some(existing) => existing.owners.push(owner),
            None => {
                let now = cx.now.mono_ms;
                self.calls.active.push(DeviceCall {
                    call,
                    owners: vec![owner],
                    running: None,
                    reset: None,
                    covers_target: false,
                    has_checked_own_status: false,
                    query_tries: 0,
                    query_began: 0,
                    delayed: false,
                    tries: 0,
                    queries_end_by: now + QUERY_END_MS,
                    began: 0,
                    not_before: now,
                });
            }
        }
        self.request_metadata(cx);
    }

    pub(super) fn advance_calls(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        let mut i = 0;
        while let Some(entry) = self.calls.active.get_mut(i) {
            if let Some(reset) = &mut entry.reset {
                match reset.advance(cx, &entry.call) {
                    Some(end) => self.end_call(cx, i, end),
                    None => i += 1,
                }
                continue;
            }
            let entry = &self.calls.active[i];
            let awaits_query = now < entry.queries_end_by && self.is_queried(cx, &entry.call.device);
            if entry.running.is_some() || now < entry.not_before || awaits_query {
                i += 1;
                continue;
            }
            match self.next_step_of(cx, entry) {
                Next::Wait => i += 1,
                Next::AwaitReset(reset) => self.calls.active[i].reset = Some(reset),
                Next::AwaitMonitor => {
                    self.calls.active[i].delayed = true;
                    i += 1;
                }
                Next::RunAgent(Query::Action, ..)
                    if entry.delayed && entry.call.action.is_off_or_reboot() =>
                {
                    let slot = self.next_race_slot(cx, &entry.call.target);
                    let entry = &mut self.calls.active[i];
                    (entry.delayed, entry.not_before) = (false, slot);
                }
                Next::RunAgent(query, device, agent) => {
                    self.run_agent(cx, i, query, &device, agent);
                    i += 1;
                }
                Next::End(end) => self.end_call(cx, i, end),
            }
        }
    }

    /// Whether a power check or a client may still have a session on the device.
    fn is_queried(&self, cx: &Reads, device: &str) -> bool {
        self.power.is_ending(device)
            || self.permits.is_held_by_client(device)
            || cx.local.is_lent(device, cx.me())
    }

    fn next_step_of(&self, cx: &Reads, entry: &DeviceCall) -> Next {
        let call = &entry.call;
        let cannot = |why: String| Next::End(End::Cannot(why));
        let Some(device) = cx.own_device(&call.device) else {
            return cannot(format!("{} is disabled or does not exist", call.device));
        };
        if device.agent == WATCHDOG_AGENT {
            return ResetWait::for_watchdog(cx, call, &device).map_or_else(Next::End, Next::AwaitReset);
        }
        let calls = &self.calls;
        let agent = match calls.agents.get(&device.agent) {
            Some(Some(agent)) => agent.clone(),
            _ => return Next::Wait,
        };
        let is_target = cx.name(cx.me()) == call.target;
        if call.action == FenceAction::On && agent.on_target && !is_target {
            return cannot(format!("{} unfences only the node where it runs", device.id));
        }
        let query_step = |query| {
            self.wait_reason(cx, &device)
                .unwrap_or_else(|| Next::RunAgent(query, Box::new(device.clone()), agent.clone()))
        };
        match device.check(&call.target, &agent) {
            Check::Yes => {}
            Check::No => return Next::End(End::Foreign),
            _ if entry.covers_target => {}
            Check::Status => return query_step(Query::Status),
            Check::List => match calls.lists.get(&device.id) {
                Some((at, Some(list))) if cx.now.mono_ms < at + LIST_CACHE_MS => {
                    if !list.contains(&device.port(&call.target).to_ascii_lowercase()) {
                        return Next::End(End::Foreign);
                    }
                }
                Some((at, None)) if cx.now.mono_ms < at + LIST_CACHE_MS => {
                    if device.must_list() || !agent.has_status {
                        return cannot(format!("{} does not list its targets", device.id));
                    }
                    return query_step(Query::Status);
                }
                _ => return query_step(Query::List),
            },
        }
        // Checked while waiting too: by the time the device is free, the target may have shut down cleanly.
        if call.unless_back && cx.has_rejoined(&call.target, call.incarnation) {
            // A failed attempt may still have had an effect.
            let failed = || End::Failed(format!("{} failed, and is not tried again", device.id));
            return Next::End(if entry.tries == 0 { End::NotNow } else { failed() });
        }
        if let Some(wait) = self.wait_reason(cx, &device) {
            return wait;
        }
        if call.action.is_off_or_reboot() && cx.local.is_declared_fenced() {
            return cannot("this node is fenced itself".to_owned());
        }
        if agent.has_status && !entry.has_checked_own_status && cx.may_be_fabric_fenced(&device, &call.target)
        {
            return Next::RunAgent(Query::OwnStatus, Box::new(device), agent);
        }
        Next::RunAgent(Query::Action, Box::new(device), agent)
    }

    /// The reason to wait for the device, or `None` if it is free. `pcmk_action_limit` counts queries and monitors too.
    fn wait_reason(&self, cx: &Reads, device: &Device) -> Option<Next> {
        let active = self.calls.active.iter();
        let fencing = active.filter(|c| c.running.is_some() && c.call.device == device.id).count();
        if fencing >= device.limit() {
            return Some(Next::Wait);
        }
        (fencing + cx.local.monitors_of(&device.id) >= device.limit()).then_some(Next::AwaitMonitor)
    }

    fn run_agent(&mut self, cx: &mut Context, i: usize, query: Query, device: &Device, agent: Agent) {
        let now = cx.now.mono_ms;
        let id = self.next_id(cx.config.incarnation);
        let default_ms = cx.fencing_timeout_ms();
        let exec_before_ms = now + cx.token_ms();
        let me = cx.name(cx.me());
        let Some(entry) = self.calls.active.get_mut(i) else { return };
        let action = match query {
            Query::List => "list",
            Query::Status | Query::OwnStatus => "status",
            Query::Action => devices::agent_action(entry.call.action, &agent),
        };
        let target = match query {
            Query::List => None,
            Query::OwnStatus => Some(me),
            Query::Status | Query::Action => Some(entry.call.target.clone()),
        };
        let mut timeout_ms = device.timeout_ms(action, default_ms);
        if query == Query::Action {
            if entry.tries == 0 {
                entry.began = now;
            }
            entry.tries += 1;
            timeout_ms = timeout_ms.saturating_sub(now - entry.began).max(1);
        } else {
            if entry.query_tries == 0 {
                entry.query_began = now;
            }
            timeout_ms = timeout_ms.saturating_sub(now - entry.query_began).max(1);
        }
        entry.running = Some(AgentRun {
            id,
            query,
            agent: device.agent.clone(),
            since: now,
            deadline: now + timeout_ms + GRACE_MS,
        });
        let request = FenceRequest {
            id,
            device: device.id.clone(),
            agent: device.agent.clone(),
            action: action.to_owned(),
            params: device.call(action, target.as_deref(), &agent),
            target,
            timeout_ms,
            exec_before_ms,
        };
        cx.output(Output::Fence(Box::new(request)));
    }

    pub fn handle_fence_result(&mut self, cx: &mut Context, id: u64, result: FenceResult) {
        if let Some((agent, _)) = self.calls.metadata_requests.remove(&id) {
            self.handle_metadata(cx, &agent, &result);
            return;
        }
        self.power.handle_result(cx, id, &result);
        let is_this_run = |c: &DeviceCall| c.running.as_ref().is_some_and(|run| run.id == id);
        if let Some(i) = self.calls.active.iter().position(is_this_run) {
            self.handle_device_result(cx, i, result);
        }
    }

    fn handle_device_result(&mut self, cx: &mut Context, i: usize, result: FenceResult) {
        let now = cx.now.mono_ms;
        let default_ms = cx.fencing_timeout_ms();
        let device = self.calls.active.get(i).map(|c| c.call.device.clone()).unwrap_or_default();
        let configured = cx.own_device(&device);
        let retry_at =
            self.calls.active.get(i).map_or(now, |c| self.race_slot(cx, &c.call.target, now + RETRY_MS));
        let calls = &mut self.calls;
        let Some(entry) = calls.active.get_mut(i) else { return };
        let Some(run) = entry.running.take() else { return };
        let query = match (run.query, &result) {
            (Query::List, FenceResult::Failed { .. }) => Some("list"),
            (Query::Status, FenceResult::Failed { rc, .. }) if *rc != RC_POWERED_OFF => Some("status"),
            _ => None,
        };
        if let Some((action, device)) = query.zip(configured.as_ref()) {
            entry.query_tries += 1;
            if may_retry(
                entry.query_tries,
                device.tries(action),
                now - entry.query_began,
                device.timeout_ms(action, default_ms),
            ) {
                entry.not_before = now + RETRY_MS;
                return;
            }
        }
        entry.query_tries = 0;
        let end = match (run.query, result) {
            (Query::List, FenceResult::Ok { stdout }) => {
                calls.lists.insert(device, (now, Some(parse_list(&stdout))));
                return;
            }
            (Query::List, _) => {
                // An outdated list is better than none.
                let before = calls.lists.get(&device).and_then(|(_, list)| list.clone());
                calls.lists.insert(device, (now, before));
                return;
            }
            // Whether the target is on or off, the device knows it.
            (Query::Status, FenceResult::Ok { .. } | FenceResult::Failed { rc: RC_POWERED_OFF, .. }) => {
                entry.covers_target = true;
                return;
            }
            (Query::OwnStatus, result) => {
                entry.has_checked_own_status = true;
                if matches!(result, FenceResult::Failed { rc: RC_POWERED_OFF, .. }) {
                    cover!(FabricFencedNodeYieldsRace);
                    cx.emit(Effect::FabricFenced(device));
                }
                return;
            }
            (Query::Status, _) => End::Cannot(format!("{device} cannot report the status")),
            (Query::Action, FenceResult::Ok { .. }) => {
                entry.reset = ResetWait::after_agent(cx, &entry.call, &run.agent, now - run.since);
                if entry.reset.is_some() {
                    return;
                }
                End::Done
            }
            (Query::Action, FenceResult::Timeout) => End::Failed(format!("{device} did not end in time")),
            (Query::Action, FenceResult::NotRun { reason }) => End::Cannot(reason),
            (Query::Action, FenceResult::Failed { rc, reason }) => {
                let name = entry.call.action.as_str();
                let params = configured.as_ref().map(|d| d.params.clone()).unwrap_or_default();
                let reason = rhapsody_cib::secrets::scrub_given(reason, &params);
                let (tries, timeout_ms) =
                    configured.map_or((1, default_ms), |d| (d.tries(name), d.timeout_ms(name, default_ms)));
                if may_retry(entry.tries, tries, now - entry.began, timeout_ms) {
                    entry.not_before = retry_at;
                    return;
                }
                let detail = if reason.is_empty() { reason } else { format!(": {reason}") };
                End::Failed(format!("{device} failed (rc {rc}){detail}"))
            }
        };
        self.end_call(cx, i, end);
    }

    fn end_call(&mut self, cx: &mut Context, i: usize, end: End) {
        let entry = self.calls.active.remove(i);
        let call = &entry.call;
        let members = cx.view().map(|v| v.ids()).unwrap_or_default();
        // If the owner is gone, the delegate reports the fencing.
        let has_owner =
            entry.owners.iter().any(|(node, _)| members.contains(node) && cx.name(*node) != call.target);
        if end == End::Done && call.decides && !has_owner {
            self.record_for_owner(cx, call, cx.now.mono_ms.saturating_sub(entry.began));
            if let Some(node) = cx.id_of(&call.target) {
                self.confirm_fenced(cx, node, call.incarnation);
            }
            self.switch_on_again(cx, call);
        }
        for (node, id) in entry.owners {
            if end != End::NotNow {
                let results = &mut self.calls.results;
                results.truncate(RESULTS_MAX - 1);
                results.push_front((node, id, end.clone()));
            }
            self.send_result(cx, node, id, end.clone());
        }
        cx.emit(Effect::DeviceFree(entry.call.device));
    }

    fn send_result(&mut self, cx: &mut Context, to: NodeId, id: u64, end: End) {
        if to == cx.me() {
            self.ended.push((id, end));
        } else {
            cx.send(to, Message::FenceEnd { id, end });
        }
    }

    /// Requests the metadata of each agent once, before it is needed.
    pub(super) fn request_metadata(&mut self, cx: &mut Context) {
        let devices = cx.own_devices();
        for device in devices {
            if device.agent == WATCHDOG_AGENT || self.calls.agents.contains_key(&device.agent) {
                continue;
            }
            self.calls.agents.insert(device.agent.clone(), None);
            self.run_metadata(cx, device, METADATA_TIMEOUT_MS);
        }
    }

    fn run_metadata(&mut self, cx: &mut Context, device: Device, timeout_ms: u64) {
        let id = self.next_id(cx.config.incarnation);
        self.calls
            .metadata_requests
            .insert(id, (device.agent.clone(), cx.now.mono_ms + timeout_ms + GRACE_MS));
        let request = FenceRequest {
            id,
            device: device.id,
            agent: device.agent,
            action: "metadata".to_owned(),
            target: None,
            params: BTreeMap::new(),
            timeout_ms,
            exec_before_ms: 0,
        };
        cx.output(Output::Fence(Box::new(request)));
    }

    fn handle_metadata(&mut self, cx: &mut Context, agent: &str, result: &FenceResult) {
        // Without its metadata an agent is assumed to have every action, and storage fencing would get `reboot`.
        if matches!((result, self.calls.agents.get(agent)), (FenceResult::Timeout, Some(None)))
            && let Some(device) = cx.own_devices().into_iter().find(|device| device.agent == agent)
        {
            self.run_metadata(cx, device, METADATA_RETRY_TIMEOUT_MS);
        }
        let read = match result {
            FenceResult::Ok { stdout } => {
                self.power.on_metadata(cx, agent, stdout);
                Agent::read(stdout)
            }
            // A missing agent is reported when it is used.
            _ => Agent::default(),
        };
        self.calls.agents.insert(agent.to_owned(), Some(read));
    }

    /// Treats the agents whose results are overdue as timed out.
    pub fn tick_calls(&mut self, cx: &mut Context) {
        if self.calls.is_idle() {
            return;
        }
        let now = cx.now.mono_ms;
        let calls = &self.calls;
        let late = |run: &&AgentRun| now >= run.deadline;
        let mut overdue: Vec<u64> =
            calls.active.iter().filter_map(|c| c.running.as_ref()).filter(late).map(|run| run.id).collect();
        overdue.extend(calls.metadata_requests.iter().filter(|(_, (_, at))| now >= *at).map(|(id, _)| *id));
        for id in overdue {
            self.handle_fence_result(cx, id, FenceResult::Timeout);
        }
    }

    pub(super) fn calls_deadline(&self, cx: &Reads) -> Option<u64> {
        let now = cx.now.mono_ms;
        let calls = &self.calls;
        let active = calls.active.iter().map(|c| c.running.as_ref().map_or(c.not_before, |run| run.deadline));
        let active =
            active.chain(calls.active.iter().filter(|c| c.running.is_none()).map(|c| c.queries_end_by));
        // A call that waits for a device needs no timer.
        active.chain(calls.metadata_requests.values().map(|(_, at)| *at)).filter(|at| *at > now).min()
    }

    /// The device of each call that runs or waits here.
    pub fn devices_in_use(&self) -> Vec<&str> {
        self.calls.active.iter().filter(|c| c.reset.is_none()).map(|c| c.call.device.as_str()).collect()
    }
}

/// As in Pacemaker, there is no retry when most of the timeout is used up.
fn may_retry(tries: u32, tries_max: u32, elapsed_ms: u64, timeout_ms: u64) -> bool {
    tries < tries_max && elapsed_ms < timeout_ms * 7 / 10
}

impl Reads<'_> {
    /// In a fence race, a node checks that it is not fabric-fenced itself before it fences the peer. An action
    /// that replaces `status` could switch this node off, so it is never used for that.
    fn may_be_fabric_fenced(&self, device: &Device, target: &str) -> bool {
        device.unfences
            && !device.replaces("status")
            && self.lost_peer().is_some_and(|peer| self.id_of(target) == Some(peer))
            && self.local.own_state().attributes.contains_key(UNFENCED)
    }
}
