//! What this member does with fence devices for the owner of an act: it finds out whether the device
//! fences the target, and tells it, within the device's limits, again if it was busy.

use super::agents::Agent;
use super::devices::{self, Check, Device};
use super::wire::{Call, End, Word};
use crate::local::Job;
use crate::wire::Message;
use crate::{FenceRequest, FenceResult, Node, NodeId, Output};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// What a device said about its machines holds for so long.
const LIST_MS: u64 = 60_000;
/// Between two tries: some devices take one connection at a time.
const AGAIN_MS: u64 = 1_000;
/// The shell kills an agent at its timeout; its answer is awaited a little longer.
const GRACE_MS: u64 = 5_000;
const METADATA_TIMEOUT_MS: u64 = 5_000;
/// Answers kept for owners that did not get them.
const ANSWERS: usize = 200;

#[derive(Default)]
pub(crate) struct Calls {
    uses: Vec<Use>,
    /// By name; `None` while it is asked.
    agents: BTreeMap<String, Option<Agent>>,
    /// By device: when it was asked, and its machines in lower case (`None`: it does not tell).
    lists: BTreeMap<String, (u64, Option<BTreeSet<String>>)>,
    answers: VecDeque<(NodeId, u64, End)>,
    /// Metadata that are asked for, by the number of the run.
    describing: BTreeMap<u64, (String, u64)>,
}

/// One use of a device.
struct Use {
    call: Call,
    /// The owner, and whoever has asked for the same since.
    askers: Vec<(NodeId, u64)>,
    running: Option<Run>,
    /// The device can say how the target is.
    status: bool,
    /// It was asked whether it has shut this node out.
    own_status: bool,
    /// Failed tries of the `list` or `status` that is being asked, and when the first began.
    query_tries: u32,
    query_began: u64,
    /// It has waited for a monitor of the device, and may have missed its time slot in a fence race.
    delayed: bool,
    tries: u32,
    began: u64,
    not_before: u64,
}

struct Run {
    id: u64,
    question: Question,
    deadline: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Question {
    List,
    Status,
    OwnStatus,
    /// The thing itself.
    Tell,
}

enum Next {
    Ask(Question, Box<Device>, Agent),
    /// The agent's metadata, or a device that is busy.
    Wait,
    /// A monitor uses the device.
    Monitored,
    End(End),
}

impl Node {
    pub(crate) fn take_fence_call(&mut self, from: NodeId, call: Call) {
        let calls = &mut self.fencing.calls;
        if let Some((_, id, end)) = calls.answers.iter().find(|(node, id, _)| (*node, *id) == (from, call.id))
        {
            let (id, end) = (*id, end.clone());
            self.tell_end(from, id, end);
            return;
        }
        let asker = (from, call.id);
        if calls.uses.iter().any(|u| u.askers.contains(&asker)) {
            return;
        }
        if self.view().map(|v| v.id) != Some(call.view) {
            self.tell_end(from, call.id, End::NotNow);
            return;
        }
        let same = |u: &&mut Use| {
            let c = &u.call;
            (&c.device, &c.target, c.life, c.word) == (&call.device, &call.target, call.life, call.word)
        };
        match self.fencing.calls.uses.iter_mut().find(same) {
            Some(same) => same.askers.push(asker),
            None => {
                let (running, not_before) = (None, self.now.mono_ms);
                let (status, own_status, tries, began) = (false, false, 0, 0);
                let askers = vec![asker];
                self.fencing.calls.uses.push(Use {
                    call,
                    askers,
                    running,
                    status,
                    own_status,
                    query_tries: 0,
                    query_began: 0,
                    delayed: false,
                    tries,
                    began,
                    not_before,
                });
            }
        }
        self.know_agents();
    }

    /// Whatever can go on goes on.
    pub(crate) fn advance_calls(&mut self) {
        let now = self.now.mono_ms;
        let mut i = 0;
        while let Some(one) = self.fencing.calls.uses.get(i) {
            if one.running.is_some() || now < one.not_before {
                i += 1;
                continue;
            }
            match self.next_of_call(one) {
                Next::Wait => i += 1,
                Next::Monitored => {
                    self.fencing.calls.uses[i].delayed = true;
                    i += 1;
                }
                Next::Ask(Question::Tell, ..) if one.delayed && one.call.word.ends_a_life() => {
                    let slot = self.next_race_slot(&one.call.target);
                    let one = &mut self.fencing.calls.uses[i];
                    (one.delayed, one.not_before) = (false, slot);
                }
                Next::Ask(question, device, agent) => {
                    self.ask_device(i, question, &device, agent);
                    i += 1;
                }
                Next::End(end) => self.end_call(i, end),
            }
        }
    }

    fn next_of_call(&self, one: &Use) -> Next {
        let call = &one.call;
        let cannot = |why: String| Next::End(End::Cannot(why));
        let Some(device) = self.own_device(&call.device) else {
            return cannot(format!("{} is disabled or does not exist", call.device));
        };
        let calls = &self.fencing.calls;
        let agent = match calls.agents.get(&device.agent) {
            Some(Some(agent)) => agent.clone(),
            _ => return Next::Wait,
        };
        let here = self.name(self.me()) == call.target;
        if call.word == Word::On && agent.on_target && !here {
            return cannot(format!("{} unfences only the node where it runs", device.id));
        }
        let ask = |question| {
            self.wait_for(&device)
                .unwrap_or_else(|| Next::Ask(question, Box::new(device.clone()), agent.clone()))
        };
        match device.check(&call.target, &agent) {
            Check::Yes => {}
            Check::No => return Next::End(End::Foreign),
            _ if one.status => {}
            Check::Status => return ask(Question::Status),
            Check::List => match calls.lists.get(&device.id) {
                Some((at, Some(list))) if self.now.mono_ms < at + LIST_MS => {
                    if !list.contains(&device.port(&call.target).to_ascii_lowercase()) {
                        return Next::End(End::Foreign);
                    }
                }
                Some((at, None)) if self.now.mono_ms < at + LIST_MS => {
                    if device.must_list() || !agent.tells_status {
                        return cannot(format!("{} does not list its targets", device.id));
                    }
                    return ask(Question::Status);
                }
                _ => return ask(Question::List),
            },
        }
        // Also while it waits for the device: until that is free the target may have left again, in order.
        if call.unless_back && self.is_back(&call.target, call.life) {
            // A try that has failed may have done something.
            let failed = || End::Failed(format!("{} failed, and is not tried again", device.id));
            return Next::End(if one.tries == 0 { End::NotNow } else { failed() });
        }
        if let Some(wait) = self.wait_for(&device) {
            return wait;
        }
        if call.word.ends_a_life() && self.is_condemned() {
            return cannot("this node is fenced itself".to_owned());
        }
        if agent.tells_status && !one.own_status && self.may_be_shut_out(&device, &call.target) {
            return Next::Ask(Question::OwnStatus, Box::new(device), agent);
        }
        Next::Ask(Question::Tell, Box::new(device), agent)
    }

    /// `pcmk_action_limit` counts queries and monitors too. `None`: the device is free.
    fn wait_for(&self, device: &Device) -> Option<Next> {
        let uses = self.fencing.calls.uses.iter();
        let fencing = uses.filter(|u| u.running.is_some() && u.call.device == device.id).count();
        let monitors = self.local.running.values().filter(|job| monitored_device(job) == Some(&device.id));
        if fencing >= device.limit() {
            return Some(Next::Wait);
        }
        (fencing + monitors.count() >= device.limit()).then_some(Next::Monitored)
    }

    /// Whether a monitor has to wait for fencing. Calls that only wait count too, so that fencing goes first.
    pub(crate) fn awaits_device(&self, job: &Job) -> bool {
        let Some(id) = monitored_device(job) else { return false };
        let calls = self.fencing.calls.uses.iter().filter(|u| u.call.device == id).count();
        calls > 0 && self.own_device(id).is_some_and(|device| calls >= device.limit())
    }

    fn ask_device(&mut self, i: usize, question: Question, device: &Device, agent: Agent) {
        let now = self.now.mono_ms;
        let id = self.fencing.number(self.config.incarnation);
        let default = self.fencing_timeout_ms();
        let exec_before_ms = now + self.config.corosync.token_ms;
        let me = self.name(self.me());
        let Some(one) = self.fencing.calls.uses.get_mut(i) else { return };
        let action = match question {
            Question::List => "list",
            Question::Status | Question::OwnStatus => "status",
            Question::Tell => devices::told(one.call.word, &agent),
        };
        let target = match question {
            Question::List => None,
            Question::OwnStatus => Some(me),
            Question::Status | Question::Tell => Some(one.call.target.clone()),
        };
        let mut timeout_ms = device.timeout_ms(action, default);
        if question == Question::Tell {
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
        one.running = Some(Run { id, question, deadline: now + timeout_ms + GRACE_MS });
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
        self.put(Output::Fence(Box::new(request)));
    }

    /// An agent ended. What follows from it is done by [`advance_fencing`](Self::advance_fencing).
    pub(crate) fn take_fence_result(&mut self, id: u64, result: FenceResult) {
        if let Some((agent, _)) = self.fencing.calls.describing.remove(&id) {
            self.take_metadata(&agent, &result);
            return;
        }
        let mine = |u: &Use| u.running.as_ref().is_some_and(|run| run.id == id);
        if let Some(i) = self.fencing.calls.uses.iter().position(mine) {
            self.take_device_answer(i, result);
        }
    }

    fn take_device_answer(&mut self, i: usize, result: FenceResult) {
        let now = self.now.mono_ms;
        let default = self.fencing_timeout_ms();
        let device = self.fencing.calls.uses.get(i).map(|u| u.call.device.clone()).unwrap_or_default();
        let known = self.own_device(&device);
        let again =
            self.fencing.calls.uses.get(i).map_or(now, |u| self.race_turn(&u.call.target, now + AGAIN_MS));
        let calls = &mut self.fencing.calls;
        let Some(one) = calls.uses.get_mut(i) else { return };
        let Some(run) = one.running.take() else { return };
        let query = match (run.question, &result) {
            (Question::List, FenceResult::Failed { .. }) => Some("list"),
            // 2 is an answer: the machine is off.
            (Question::Status, FenceResult::Failed { rc, .. }) if *rc != 2 => Some("status"),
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
                one.not_before = now + AGAIN_MS;
                return;
            }
        }
        one.query_tries = 0;
        let end = match (run.question, result) {
            (Question::List, FenceResult::Ok { stdout }) => {
                calls.lists.insert(device, (now, Some(parse_list(&stdout))));
                return;
            }
            (Question::List, _) => {
                // What it said before is better than nothing.
                let before = calls.lists.get(&device).and_then(|(_, list)| list.clone());
                calls.lists.insert(device, (now, before));
                return;
            }
            // On, or off: either way the device knows it.
            (Question::Status, FenceResult::Ok { .. } | FenceResult::Failed { rc: 2, .. }) => {
                one.status = true;
                return;
            }
            (Question::OwnStatus, answer) => {
                one.own_status = true;
                if matches!(answer, FenceResult::Failed { rc: 2, .. }) {
                    self.finds_itself_shut_out(&device);
                }
                return;
            }
            (Question::Status, _) => End::Cannot(format!("{device} cannot report the status")),
            (Question::Tell, FenceResult::Ok { .. }) => End::Done,
            (Question::Tell, FenceResult::Timeout) => End::Failed(format!("{device} did not end in time")),
            (Question::Tell, FenceResult::NotRun { reason }) => End::Cannot(reason),
            (Question::Tell, FenceResult::Failed { rc, reason }) => {
                let word = one.call.word.as_str();
                let params = known.as_ref().map(|d| d.params.clone()).unwrap_or_default();
                let reason = rhapsody_cib::secrets::scrub_given(reason, &params);
                let (tries, whole) =
                    known.map_or((1, default), |d| (d.tries(word), d.timeout_ms(word, default)));
                if may_retry(one.tries, tries, now - one.began, whole) {
                    one.not_before = again;
                    return;
                }
                let said = if reason.is_empty() { reason } else { format!(": {reason}") };
                End::Failed(format!("{device} failed (rc {rc}){said}"))
            }
        };
        self.end_call(i, end);
    }

    fn end_call(&mut self, i: usize, end: End) {
        let one = self.fencing.calls.uses.remove(i);
        let call = &one.call;
        let owners = self.view().map(|v| v.ids()).unwrap_or_default();
        // An owner that is gone cannot say it; the life is over all the same.
        let heard =
            one.askers.iter().any(|(node, _)| owners.contains(node) && self.name(*node) != call.target);
        if end == End::Done && call.decides && !heard {
            self.tell_for_the_owner(call, self.now.mono_ms.saturating_sub(one.began));
            if let Some(node) = self.id_of(&call.target) {
                self.life_is_over(node, call.life);
            }
            self.switch_on_again(call);
        }
        for (node, id) in one.askers {
            if end != End::NotNow {
                let answers = &mut self.fencing.calls.answers;
                answers.truncate(ANSWERS - 1);
                answers.push_front((node, id, end.clone()));
            }
            self.tell_end(node, id, end.clone());
        }
        let waiting = self.local.queues.keys().filter(|id| without_instance(id) == one.call.device);
        for id in waiting.cloned().collect::<Vec<_>>() {
            self.run_queue(id);
        }
    }

    fn tell_end(&mut self, to: NodeId, id: u64, end: End) {
        if to == self.me() {
            self.fencing.ended.push((id, end));
        } else {
            self.send(to, &Message::FenceEnd { id, end });
        }
    }

    // ---- what agents say about themselves

    /// Every agent is asked once, before it is needed.
    pub(crate) fn know_agents(&mut self) {
        let devices = self.own_devices();
        for device in devices {
            if self.fencing.calls.agents.contains_key(&device.agent) {
                continue;
            }
            let id = self.fencing.number(self.config.incarnation);
            let deadline = self.now.mono_ms + METADATA_TIMEOUT_MS + GRACE_MS;
            self.fencing.calls.agents.insert(device.agent.clone(), None);
            self.fencing.calls.describing.insert(id, (device.agent.clone(), deadline));
            let request = FenceRequest {
                id,
                device: device.id,
                agent: device.agent,
                action: "metadata".to_owned(),
                target: None,
                params: BTreeMap::new(),
                timeout_ms: METADATA_TIMEOUT_MS,
                exec_before_ms: 0,
            };
            self.put(Output::Fence(Box::new(request)));
        }
    }

    fn take_metadata(&mut self, agent: &str, result: &FenceResult) {
        let read = match result {
            FenceResult::Ok { stdout } => Agent::read(stdout),
            // Whoever is not there fails when it is called, too.
            _ => Agent::default(),
        };
        self.fencing.calls.agents.insert(agent.to_owned(), Some(read));
    }

    pub(crate) fn tick_calls(&mut self) {
        let now = self.now.mono_ms;
        let calls = &self.fencing.calls;
        let late = |run: &&Run| now >= run.deadline;
        let mut overdue: Vec<u64> =
            calls.uses.iter().filter_map(|u| u.running.as_ref()).filter(late).map(|run| run.id).collect();
        overdue.extend(calls.describing.iter().filter(|(_, (_, at))| now >= *at).map(|(id, _)| *id));
        for id in overdue {
            self.take_fence_result(id, FenceResult::Timeout);
        }
    }

    pub(crate) fn calls_deadline(&self) -> Option<u64> {
        let now = self.now.mono_ms;
        let calls = &self.fencing.calls;
        let uses = calls.uses.iter().map(|u| u.running.as_ref().map_or(u.not_before, |run| run.deadline));
        // Who waits for a device goes on when that is free.
        uses.chain(calls.describing.values().map(|(_, at)| *at)).filter(|at| *at > now).min()
    }
}

/// As with Pacemaker there is no retry when most of the timeout is used up.
fn may_retry(tries: u32, tries_max: u32, elapsed_ms: u64, timeout_ms: u64) -> bool {
    tries < tries_max && elapsed_ms < timeout_ms * 7 / 10
}

/// The device of a recurring monitor. Starts do not count: the transition that fences a node also starts the devices
/// that ran there, and waiting for that would make fencing miss its time slot in a fence race.
fn monitored_device(job: &Job) -> Option<&str> {
    let resource = &job.intent.resource;
    (resource.class == "stonith" && job.intent.interval_ms > 0).then(|| without_instance(&resource.id))
}

/// `f` for the clone instance `f:1`.
fn without_instance(id: &str) -> &str {
    id.split_once(':').map_or(id, |(id, _)| id)
}

/// `port,alias,...` or `port alias ...`, one machine a line.
fn parse_list(stdout: &str) -> BTreeSet<String> {
    let names = stdout.split(['\n', ',', ' ', '\t', ';']).map(|s| s.trim_matches(['\'', '"', '\r']));
    names.filter(|s| !s.is_empty()).map(str::to_ascii_lowercase).collect()
}
