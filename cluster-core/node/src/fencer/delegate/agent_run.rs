//! Runs the agent of a call, interprets its result, and retries it.

use super::{DeviceCall, GRACE_MS};
use crate::coverage::cover;
use crate::fencer::reset::ResetWait;
use crate::fencer::{Context, Effect, Fencer, Reads};
use crate::fencing::agents::{Agent, parse_list};
use crate::fencing::devices::{self, Device};
use crate::fencing::wire::End;
use crate::{FenceRequest, FenceResult, Output};
use rhapsody_cib::secrets::scrub_given;

/// The pause between two attempts. Some devices take one connection at a time.
const RETRY_MS: u64 = 1_000;
/// As in Pacemaker, an action is retried only within this many tenths of its timeout.
const RETRY_WITHIN_TENTHS: u64 = 7;
/// The exit code with which `status` reports that the machine is off.
const RC_POWERED_OFF: i32 = 2;

/// A running agent.
pub(super) struct AgentRun {
    pub id: u64,
    query: Query,
    agent: String,
    since: u64,
    pub deadline: u64,
}

/// The purpose of an agent's run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Query {
    List,
    /// The `status` of the target, which shows whether the device knows it.
    Status,
    /// The `status` of this node, which shows whether it is fabric-fenced.
    OwnStatus,
    /// The `off`, `reboot` or `on` itself.
    Action,
}

/// The attempts at one action of an agent. They share its timeout.
#[derive(Default)]
pub(super) struct Attempts {
    pub count: u32,
    pub first_began: u64,
}

impl Attempts {
    /// Records that an attempt begins, and returns the rest of the timeout.
    fn begin(&mut self, now: u64, timeout_ms: u64) -> u64 {
        if self.count == 0 {
            self.first_began = now;
        }
        timeout_ms.saturating_sub(now - self.first_began).max(1)
    }

    /// Whether `pcmk_ACTION_retries` and the timeout allow another attempt.
    fn allow_another(&self, cx: &Reads, device: &Device, action: &str) -> bool {
        let timeout_ms = device.timeout_ms(action, cx.fencing_timeout_ms());
        let elapsed_ms = cx.now.mono_ms - self.first_began;
        self.count < device.tries(action) && elapsed_ms < timeout_ms * RETRY_WITHIN_TENTHS / 10
    }
}

impl DeviceCall {
    /// Schedules another attempt if a query about the target has failed and may be retried. Returns whether it did.
    fn retry_query(&mut self, cx: &Reads, query: Query, result: &FenceResult) -> bool {
        let action = match (query, result) {
            (Query::List, FenceResult::Failed { .. }) => "list",
            (Query::Status, FenceResult::Failed { rc, .. }) if *rc != RC_POWERED_OFF => "status",
            _ => return false,
        };
        let Some(device) = cx.own_device(&self.call.device) else { return false };
        self.query_attempts.count += 1;
        let is_retried = self.query_attempts.allow_another(cx, &device, action);
        if is_retried {
            self.not_before = cx.now.mono_ms + RETRY_MS;
        }
        is_retried
    }
}

impl Fencer {
    /// Starts the agent for call `i`.
    pub(super) fn run_agent(
        &mut self,
        cx: &mut Context,
        i: usize,
        query: Query,
        device: &Device,
        agent: &Agent,
    ) {
        let now = cx.now.mono_ms;
        let id = self.next_id(cx.config.incarnation);
        let active = &mut self.calls.active[i];
        let call = &active.call;
        let (action, target) = match query {
            Query::List => ("list", None),
            Query::Status => ("status", Some(call.target.clone())),
            Query::OwnStatus => ("status", Some(cx.name(cx.me()))),
            Query::Action => (devices::agent_action(call.action, agent), Some(call.target.clone())),
        };
        let attempts =
            if query == Query::Action { &mut active.action_attempts } else { &mut active.query_attempts };
        let timeout_ms = attempts.begin(now, device.timeout_ms(action, cx.fencing_timeout_ms()));
        if query == Query::Action {
            attempts.count += 1;
        }
        let deadline = now + timeout_ms + GRACE_MS;
        active.running = Some(AgentRun { id, query, agent: device.agent.clone(), since: now, deadline });
        let request = FenceRequest {
            id,
            device: device.id.clone(),
            agent: device.agent.clone(),
            action: action.to_owned(),
            params: device.call(action, target.as_deref(), agent),
            target,
            timeout_ms,
            exec_before_ms: now + cx.token_ms(),
        };
        cx.output(Output::Fence(Box::new(request)));
    }

    /// Handles the result of the agent that ran for call `i`.
    pub(super) fn handle_device_result(&mut self, cx: &mut Context, i: usize, result: FenceResult) {
        let active = &mut self.calls.active[i];
        let Some(run) = active.running.take() else { return };
        if active.retry_query(cx, run.query, &result) {
            return;
        }
        active.query_attempts.count = 0;
        let is_powered_off = matches!(result, FenceResult::Failed { rc: RC_POWERED_OFF, .. });
        match run.query {
            Query::List => {
                let list = self.calls.lists.entry(active.call.device.clone()).or_default();
                list.queried_at = cx.now.mono_ms;
                // After a failure, an outdated list is better than none.
                if let FenceResult::Ok { stdout } = result {
                    list.targets = Some(parse_list(&stdout));
                }
            }
            // Whether the target is on or off, the device knows it.
            Query::Status if is_powered_off || matches!(result, FenceResult::Ok { .. }) => {
                active.covers_target = true;
            }
            Query::Status => {
                let end = End::Cannot(format!("{} cannot report the status", active.call.device));
                self.end_call(cx, i, end);
            }
            Query::OwnStatus => {
                active.has_checked_own_status = true;
                if is_powered_off {
                    cover!(FabricFencedNodeYieldsRace);
                    cx.emit(Effect::FabricFenced(active.call.device.clone()));
                }
            }
            Query::Action => {
                if let Some(end) = self.handle_action_result(cx, i, &run, result) {
                    self.end_call(cx, i, end);
                }
            }
        }
    }

    /// Returns the result of call `i`, or `None` if it continues with a retry or a wait for the target's reset.
    fn handle_action_result(
        &mut self,
        cx: &Reads,
        i: usize,
        run: &AgentRun,
        result: FenceResult,
    ) -> Option<End> {
        let active = &mut self.calls.active[i];
        match result {
            FenceResult::Ok { .. } => {
                active.reset =
                    ResetWait::after_agent(cx, &active.call, &run.agent, cx.now.mono_ms - run.since);
                active.reset.is_none().then_some(End::Done)
            }
            FenceResult::Timeout => Some(End::Failed(format!("{} did not end in time", active.call.device))),
            FenceResult::NotRun { reason } => Some(End::Cannot(reason)),
            FenceResult::Failed { rc, reason } => self.retry_or_fail_action(cx, i, rc, reason),
        }
    }

    fn retry_or_fail_action(&mut self, cx: &Reads, i: usize, rc: i32, reason: String) -> Option<End> {
        let DeviceCall { call, action_attempts, .. } = &self.calls.active[i];
        let device = cx.own_device(&call.device);
        if device
            .as_ref()
            .is_some_and(|device| action_attempts.allow_another(cx, device, call.action.as_str()))
        {
            let retry_at = self.race_slot(cx, &call.target, cx.now.mono_ms + RETRY_MS);
            self.calls.active[i].not_before = retry_at;
            return None;
        }
        // The agent's message may quote a secret parameter.
        let params = device.map(|device| device.params).unwrap_or_default();
        let reason = scrub_given(reason, &params);
        let detail = if reason.is_empty() { reason } else { format!(": {reason}") };
        Some(End::Failed(format!("{} failed (rc {rc}){detail}", call.device)))
    }
}
