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
const LIST_MS: u64 = 60_000;
/// Between two tries: some devices take one connection at a time.
const RETRY_MS: u64 = 1_000;
/// The shell kills an agent at its timeout; its answer is awaited a little longer.
const GRACE_MS: u64 = 5_000;
/// A fencing kills the queries of its device. It waits this long at most until their sessions have ended.
const QUERY_END_MS: u64 = 200;
const METADATA_TIMEOUT_MS: u64 = 5_000;
/// For the second request, which no fencing waits for.
const METADATA_RETRY_TIMEOUT_MS: u64 = 120_000;
/// How many results are kept for owners that repeat a call.
const ANSWERS: usize = 200;

#[derive(Default)]
pub(crate) struct Calls {
    uses: Vec<DeviceCall>,
    /// By name; `None` while it is asked.
    agents: BTreeMap<String, Option<Agent>>,
    /// By device: when `list` ran, and its targets in lower case (`None`: it failed).
    lists: BTreeMap<String, (u64, Option<BTreeSet<String>>)>,
    answers: VecDeque<(NodeId, u64, End)>,
    /// Running metadata requests by id: the agent and the deadline.
    describing: BTreeMap<u64, (String, u64)>,
}

impl Calls {
    pub fn has_calls(&self) -> bool {
        !self.uses.is_empty()
    }

    pub fn is_idle(&self) -> bool {
        self.uses.is_empty() && self.describing.is_empty()
    }
}

struct DeviceCall {
    call: Call,
    /// The owners that have made this call, with their ids for it.
    askers: Vec<(NodeId, u64)>,
    running: Option<Run>,
    /// No agent is left to run, and the target has yet to reset itself.
    reset: Option<ResetWait>,
    /// `status` has shown that the device knows the target.
    status: bool,
    /// The device was asked whether this node is fabric-fenced.
    own_status: bool,
    /// Failed tries of the `list` or `status` that is being asked, and when the first began.
    query_tries: u32,
    query_began: u64,
    /// It has waited for a monitor of the device, and may have missed its time slot in a fence race.
    delayed: bool,
    tries: u32,
    /// Until when it waits for the queries that it has ended.
    queries_end_by: u64,
    began: u64,
    not_before: u64,
}

struct Run {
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

enum Next {
    Ask(Query, Box<Device>, Agent),
    /// The agent's metadata, or a device that is busy.
    Wait,
    /// A monitor uses the device.
    Monitored,
    AwaitReset(ResetWait),
    End(End),
}

impl Fencer {
    pub fn handle_fence_call(&mut self, cx: &mut Context, from: NodeId, call: Call) {
        let calls = &mut self.calls;
        if let Some((_, id, end)) = calls.answers.iter().find(|(node, id, _)| (*node, *id) == (from, call.id))
        {
            let (id, end) = (*id, end.clone());
            self.send_result(cx, from, id, end);
            return;
        }
        let asker = (from, call.id);
        if calls.uses.iter().any(|u| u.askers.contains(&asker)) {
            return;
        }
        if cx.view().map(|v| v.id) != Some(call.view) {
            self.send_result(cx, from, call.id, End::NotNow);
            return;
        }
        self.power.yield_to_fencing(cx);
        let same = |u: &&mut DeviceCall| {
            let c = &u.call;
            (&c.device, &c.target, c.incarnation, c.action)
                == (&call.device, &call.target, call.incarnation, call.action)
        };
        match self.calls.uses.iter_mut().find(same) {
            Some(same) => same.askers.push(asker),
            None => {
                let (running, not_before) = (None, cx.now.mono_ms);
                let (status, own_status, tries, began) = (false, false, 0, 0);
                let askers = vec![asker];
                self.calls.uses.push(DeviceCall {
                    call,
                    askers,
                    running,
                    reset: None,
                    status,
                    own_status,
                    query_tries: 0,
                    query_began: 0,
                    delayed: false,
                    tries,
                    queries_end_by: not_before + QUERY_END_MS,
                    began,
                    not_before,
                });
            }
        }
        self.request_metadata(cx);
    }

    pub(super) fn advance_calls(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        let mut i = 0;
        while let Some(one) = self.calls.uses.get_mut(i) {
            if let Some(reset) = &mut one.reset {
                match reset.advance(cx, &one.call) {
                    Some(end) => self.end_call(cx, i, end),
                    None => i += 1,
                }
                continue;
            }
            let one = &self.calls.uses[i];
            let awaits_query = now < one.queries_end_by && self.is_queried(cx, &one.call.device);
            if one.running.is_some() || now < one.not_before || awaits_query {
                i += 1;
                continue;
            }
            match self.next_of_call(cx, one) {
                Next::Wait => i += 1,
                Next::AwaitReset(reset) => self.calls.uses[i].reset = Some(reset),
                Next::Monitored => {
                    self.calls.uses[i].delayed = true;
                    i += 1;
                }
                Next::Ask(Query::Action, ..) if one.delayed && one.call.action.is_off_or_reboot() => {
                    let slot = self.next_race_slot(cx, &one.call.target);
                    let one = &mut self.calls.uses[i];
                    (one.delayed, one.not_before) = (false, slot);
                }
                Next::Ask(query, device, agent) => {
                    self.run_agent(cx, i, query, &device, agent);
                    i += 1;
                }
                Next::End(end) => self.end_call(cx, i, end),
            }
        }
    }

    fn is_queried(&self, cx: &Reads, device: &str) -> bool {
        self.power.is_ending(device)
            || self.permits.is_held_by_client(device)
            || cx.local.is_lent(device, cx.me())
    }

    fn next_of_call(&self, cx: &Reads, one: &DeviceCall) -> Next {
        let call = &one.call;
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
        let here = cx.name(cx.me()) == call.target;
        if call.action == FenceAction::On && agent.on_target && !here {
            return cannot(format!("{} unfences only the node where it runs", device.id));
        }
        let ask = |query| {
            self.wait_for(cx, &device)
                .unwrap_or_else(|| Next::Ask(query, Box::new(device.clone()), agent.clone()))
        };
        match device.check(&call.target, &agent) {
            Check::Yes => {}
            Check::No => return Next::End(End::Foreign),
            _ if one.status => {}
            Check::Status => return ask(Query::Status),
            Check::List => match calls.lists.get(&device.id) {
                Some((at, Some(list))) if cx.now.mono_ms < at + LIST_MS => {
                    if !list.contains(&device.port(&call.target).to_ascii_lowercase()) {
                        return Next::End(End::Foreign);
                    }
                }
                Some((at, None)) if cx.now.mono_ms < at + LIST_MS => {
                    if device.must_list() || !agent.has_status {
                        return cannot(format!("{} does not list its targets", device.id));
                    }
                    return ask(Query::Status);
                }
                _ => return ask(Query::List),
            },
        }
        // Checked while waiting too: by the time the device is free, the target may have shut down cleanly.
        if call.unless_back && cx.has_rejoined(&call.target, call.incarnation) {
            // A try that has failed may have done something.
            let failed = || End::Failed(format!("{} failed, and is not tried again", device.id));
            return Next::End(if one.tries == 0 { End::NotNow } else { failed() });
        }
        if let Some(wait) = self.wait_for(cx, &device) {
            return wait;
        }
        if call.action.is_off_or_reboot() && cx.local.is_declared_fenced() {
            return cannot("this node is fenced itself".to_owned());
        }
        if agent.has_status && !one.own_status && cx.may_be_fabric_fenced(&device, &call.target) {
            return Next::Ask(Query::OwnStatus, Box::new(device), agent);
        }
        Next::Ask(Query::Action, Box::new(device), agent)
    }

    /// `pcmk_action_limit` counts queries and monitors too. `None`: the device is free.
    fn wait_for(&self, cx: &Reads, device: &Device) -> Option<Next> {
        let uses = self.calls.uses.iter();
        let fencing = uses.filter(|u| u.running.is_some() && u.call.device == device.id).count();
        if fencing >= device.limit() {
            return Some(Next::Wait);
        }
        (fencing + cx.local.monitors_of(&device.id) >= device.limit()).then_some(Next::Monitored)
    }

    fn run_agent(&mut self, cx: &mut Context, i: usize, query: Query, device: &Device, agent: Agent) {
        let now = cx.now.mono_ms;
        let id = self.number(cx.config.incarnation);
        let default = cx.fencing_timeout_ms();
        let exec_before_ms = now + cx.token_ms();
        let me = cx.name(cx.me());
        let Some(one) = self.calls.uses.get_mut(i) else { return };
        let action = match query {
            Query::List => "list",
            Query::Status | Query::OwnStatus => "status",
            Query::Action => devices::agent_action(one.call.action, &agent),
        };
        let target = match query {
            Query::List => None,
            Query::OwnStatus => Some(me),
            Query::Status | Query::Action => Some(one.call.target.clone()),
        };
        let mut timeout_ms = device.timeout_ms(action, default);
        if query == Query::Action {
            if one.tries == 0 {
                one.began = now;
            }
            one.tries += 1;
            timeout_ms = timeout_ms.saturating_sub(now - one.began).max(1);
        } else {
            if one.query_tries == 0 {
                one.query_began = now;
            }
            timeout_ms = timeout_ms.saturating_sub(now - one.query_began).max(1);
        }
        one.running = Some(Run {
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
        if let Some((agent, _)) = self.calls.describing.remove(&id) {
            self.handle_metadata(cx, &agent, &result);
            return;
        }
        self.power.handle_result(cx, id, &result);
        let mine = |u: &DeviceCall| u.running.as_ref().is_some_and(|run| run.id == id);
        if let Some(i) = self.calls.uses.iter().position(mine) {
            self.handle_device_answer(cx, i, result);
        }
    }

    fn handle_device_answer(&mut self, cx: &mut Context, i: usize, result: FenceResult) {
        let now = cx.now.mono_ms;
        let default = cx.fencing_timeout_ms();
        let device = self.calls.uses.get(i).map(|u| u.call.device.clone()).unwrap_or_default();
        let known = cx.own_device(&device);
        let again =
            self.calls.uses.get(i).map_or(now, |u| self.race_slot(cx, &u.call.target, now + RETRY_MS));
        let calls = &mut self.calls;
        let Some(one) = calls.uses.get_mut(i) else { return };
        let Some(run) = one.running.take() else { return };
        let query = match (run.query, &result) {
            (Query::List, FenceResult::Failed { .. }) => Some("list"),
            // 2 is an answer: the machine is off.
            (Query::Status, FenceResult::Failed { rc, .. }) if *rc != 2 => Some("status"),
            _ => None,
        };
        if let Some((action, device)) = query.zip(known.as_ref()) {
            one.query_tries += 1;
            if may_retry(
                one.query_tries,
                device.tries(action),
                now - one.query_began,
                device.timeout_ms(action, default),
            ) {
                one.not_before = now + RETRY_MS;
                return;
            }
        }
        one.query_tries = 0;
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
            // On, or off: either way the device knows it.
            (Query::Status, FenceResult::Ok { .. } | FenceResult::Failed { rc: 2, .. }) => {
                one.status = true;
                return;
            }
            (Query::OwnStatus, answer) => {
                one.own_status = true;
                if matches!(answer, FenceResult::Failed { rc: 2, .. }) {
                    cover!(FabricFencedNodeYieldsRace);
                    cx.emit(Effect::FabricFenced(device));
                }
                return;
            }
            (Query::Status, _) => End::Cannot(format!("{device} cannot report the status")),
            (Query::Action, FenceResult::Ok { .. }) => {
                one.reset = ResetWait::after_agent(cx, &one.call, &run.agent, now - run.since);
                if one.reset.is_some() {
                    return;
                }
                End::Done
            }
            (Query::Action, FenceResult::Timeout) => End::Failed(format!("{device} did not end in time")),
            (Query::Action, FenceResult::NotRun { reason }) => End::Cannot(reason),
            (Query::Action, FenceResult::Failed { rc, reason }) => {
                let name = one.call.action.as_str();
                let params = known.as_ref().map(|d| d.params.clone()).unwrap_or_default();
                let reason = rhapsody_cib::secrets::scrub_given(reason, &params);
                let (tries, whole) =
                    known.map_or((1, default), |d| (d.tries(name), d.timeout_ms(name, default)));
                if may_retry(one.tries, tries, now - one.began, whole) {
                    one.not_before = again;
                    return;
                }
                let said = if reason.is_empty() { reason } else { format!(": {reason}") };
                End::Failed(format!("{device} failed (rc {rc}){said}"))
            }
        };
        self.end_call(cx, i, end);
    }

    fn end_call(&mut self, cx: &mut Context, i: usize, end: End) {
        let one = self.calls.uses.remove(i);
        let call = &one.call;
        let owners = cx.view().map(|v| v.ids()).unwrap_or_default();
        // If the owner is gone, the delegate reports the fencing.
        let heard = one.askers.iter().any(|(node, _)| owners.contains(node) && cx.name(*node) != call.target);
        if end == End::Done && call.decides && !heard {
            self.record_for_owner(cx, call, cx.now.mono_ms.saturating_sub(one.began));
            if let Some(node) = cx.id_of(&call.target) {
                self.confirm_fenced(cx, node, call.incarnation);
            }
            self.switch_on_again(cx, call);
        }
        for (node, id) in one.askers {
            if end != End::NotNow {
                let answers = &mut self.calls.answers;
                answers.truncate(ANSWERS - 1);
                answers.push_front((node, id, end.clone()));
            }
            self.send_result(cx, node, id, end.clone());
        }
        cx.emit(Effect::DeviceFree(one.call.device));
    }

    fn send_result(&mut self, cx: &mut Context, to: NodeId, id: u64, end: End) {
        if to == cx.me() {
            self.ended.push((id, end));
        } else {
            cx.send(to, Message::FenceEnd { id, end });
        }
    }

    /// Every agent is asked once, before it is needed.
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
        let id = self.number(cx.config.incarnation);
        self.calls.describing.insert(id, (device.agent.clone(), cx.now.mono_ms + timeout_ms + GRACE_MS));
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

    pub fn tick_calls(&mut self, cx: &mut Context) {
        if self.calls.is_idle() {
            return;
        }
        let now = cx.now.mono_ms;
        let calls = &self.calls;
        let late = |run: &&Run| now >= run.deadline;
        let mut overdue: Vec<u64> =
            calls.uses.iter().filter_map(|u| u.running.as_ref()).filter(late).map(|run| run.id).collect();
        overdue.extend(calls.describing.iter().filter(|(_, (_, at))| now >= *at).map(|(id, _)| *id));
        for id in overdue {
            self.handle_fence_result(cx, id, FenceResult::Timeout);
        }
    }

    pub(super) fn calls_deadline(&self, cx: &Reads) -> Option<u64> {
        let now = cx.now.mono_ms;
        let calls = &self.calls;
        let uses = calls.uses.iter().map(|u| u.running.as_ref().map_or(u.not_before, |run| run.deadline));
        let uses = uses.chain(calls.uses.iter().filter(|u| u.running.is_none()).map(|u| u.queries_end_by));
        // A call that waits for a device needs no timer.
        uses.chain(calls.describing.values().map(|(_, at)| *at)).filter(|at| *at > now).min()
    }

    /// The device of each call that runs or waits here.
    pub fn devices_in_use(&self) -> Vec<&str> {
        self.calls.uses.iter().filter(|u| u.reset.is_none()).map(|u| u.call.device.as_str()).collect()
    }
}

/// As with Pacemaker there is no retry when most of the timeout is used up.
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
