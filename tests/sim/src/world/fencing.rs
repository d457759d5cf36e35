//! Simulates fence agents.

use super::power::SUPPLY_CYCLE_MS;
use super::{Device, Event, GENERIC_ERROR, Stream, World};
use crate::tally::Fault;
use rhapsody_node::{FenceRequest, FenceResult, Input};

/// The duration of a call that switches nothing, such as `metadata` or `status`.
pub(super) const QUERY_MS: u64 = 5;
/// The time until an agent finds that it cannot use its device.
pub(super) const REFUSAL_MS: u64 = 50;
/// The duration of a call in the modes [`FenceMode::Fails`] and [`FenceMode::Lies`].
const FAULTY_CALL_MS: u64 = 100;
/// The longest that a working device needs to act. A call holds a device's only login for this long.
const ACTION_MAX_MS: u64 = 300;
/// The additional time for a reboot of one of two supplies, so that it is on again when the device responds.
const SUPPLY_REBOOT_MS: u64 = SUPPLY_CYCLE_MS + 100;

const METADATA: &str = concat!(
    r#"<resource-agent name="fence_sim">"#,
    r#"<parameters><parameter name="port"/></parameters>"#,
    "<actions>",
    r#"<action name="on"/><action name="off"/><action name="reboot"/><action name="status"/>"#,
    "</actions>",
    "</resource-agent>",
);

/// The current behaviour of all fence devices.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FenceMode {
    Works,
    /// They take seconds to act.
    Slow,
    /// They report a failure without acting.
    Fails,
    /// They do not respond before the timeout.
    Hangs,
    /// They report success without acting.
    Lies,
}

/// The use of a device that accepts only one login.
pub(super) struct Login {
    /// The calling machine, and the id of its request or operation.
    call: (usize, u64),
    until: u64,
}

/// The course of one call of a fence device.
struct Outcome {
    duration_ms: u64,
    result: FenceResult,
    takes_effect: bool,
}

impl Outcome {
    fn effective(duration_ms: u64) -> Outcome {
        Outcome { duration_ms, result: success(), takes_effect: true }
    }

    fn without_effect(duration_ms: u64, result: FenceResult) -> Outcome {
        Outcome { duration_ms, result, takes_effect: false }
    }
}

impl World {
    /// Runs a fence agent on machine `m`, and schedules its effect and its result.
    pub(super) fn run_fence_agent(&mut self, m: usize, request: &FenceRequest) {
        let Some(target_name) = &request.target else {
            let result = match request.action.as_str() {
                "metadata" => FenceResult::Ok { stdout: METADATA.to_owned() },
                _ => failure("cannot list"),
            };
            return self.end_fence_agent_after(m, request.id, QUERY_MS, result);
        };
        let target = self.machines.iter().position(|machine| machine.name == *target_name);
        if request.action == "status" {
            return self.query_status(m, target, request);
        }
        self.check_device_is_free(m, request);
        if let Some(target) = target.filter(|_| request.agent == "fence_sbd") {
            return self.write_pill(m, target, request.id);
        }
        let mode = self.fence_mode;
        self.log_line(m, || {
            format!("FENCE {target_name} {} by {} ({mode:?})", request.action, request.device)
        });
        self.call_switch(m, target, request);
    }

    /// Asks a power switch or a fabric switch to perform `on`, `off` or `reboot`.
    fn call_switch(&mut self, m: usize, target: Option<usize>, request: &FenceRequest) {
        let device = self.plan.rack.device(&request.device).cloned().unwrap_or_default();
        let Outcome { duration_ms, mut result, takes_effect } =
            match self.try_access(m, target, request, &device) {
                Ok(()) => self.outcome_in_current_mode(target, request, &device),
                Err(refusal) => refusal,
            };
        if let Some(target) = target.filter(|_| takes_effect) {
            let (feeds, action) = (device.feeds, request.action.clone());
            self.checks.expect_fencing_until(self.now + duration_ms);
            self.later(duration_ms, move |world| world.switch(target, feeds, &action));
        }
        if device.reports_failure && request.action != "on" {
            result = failure("no answer");
        }
        let mut response_ms = duration_ms + device.late_ms;
        if request.action == "reboot" && device.feeds.len() == 1 {
            response_ms += SUPPLY_REBOOT_MS;
        }
        self.end_fence_agent_after(m, request.id, response_ms, result);
    }

    /// Logs in to the device. Fails if that is impossible, or if the device cannot switch the target on.
    fn try_access(
        &mut self,
        m: usize,
        target: Option<usize>,
        request: &FenceRequest,
        device: &Device,
    ) -> Result<(), Outcome> {
        if device.broken || !self.plan.rack.reaches(m, device.id) {
            return Err(Outcome::without_effect(REFUSAL_MS, failure("no route")));
        }
        if !self.log_in(device.id, (m, request.id), ACTION_MAX_MS) {
            return Err(Outcome::without_effect(REFUSAL_MS, failure("too many sessions")));
        }
        if request.action == "on" && device.on_fails_for.is_some() && device.on_fails_for == target {
            return Err(Outcome::without_effect(REFUSAL_MS + device.on_failure_ms, failure("no path")));
        }
        Ok(())
    }

    /// Decides the outcome of a call that has reached its device, and counts a faulty one.
    fn outcome_in_current_mode(
        &mut self,
        target: Option<usize>,
        request: &FenceRequest,
        device: &Device,
    ) -> Outcome {
        match self.fence_mode {
            FenceMode::Works => {
                Outcome::effective(self.draws(Stream::Devices).between(20, ACTION_MAX_MS) + device.slow_ms)
            }
            FenceMode::Slow => {
                self.tally.count(Fault::FenceSlow);
                Outcome::effective(self.draws(Stream::Devices).between(1500, 3000))
            }
            FenceMode::Fails => {
                self.tally.count(Fault::FenceFailed);
                Outcome::without_effect(FAULTY_CALL_MS, failure("no route"))
            }
            FenceMode::Hangs => {
                self.tally.count(Fault::FenceHung);
                Outcome::without_effect(request.timeout_ms, FenceResult::Timeout)
            }
            FenceMode::Lies => {
                self.tally.count(Fault::FenceLied);
                if let Some(target) = target.filter(|_| request.action != "on") {
                    self.later(FAULTY_CALL_MS, move |world| {
                        world.checks.mark_falsely_fenced(target, world.now)
                    });
                }
                Outcome::without_effect(FAULTY_CALL_MS, success())
            }
        }
    }

    /// Logs in to a device for `ms` milliseconds. `call` is the calling machine, and the id of its request or
    /// operation. Returns false if the device accepts only one login, and another call holds it.
    pub fn log_in(&mut self, device: &str, call: (usize, u64), ms: u64) -> bool {
        let Some(device) = self.plan.rack.device(device).filter(|device| device.one_login) else {
            return true;
        };
        let is_free = self.logins.get(device.id).is_none_or(|login| self.now >= login.until);
        if is_free {
            self.logins.insert(device.id, Login { call, until: self.now + ms });
        }
        is_free
    }

    /// Schedules the result of the fence request `id` for the current node process of machine `m`.
    pub(super) fn end_fence_agent_after(&mut self, m: usize, id: u64, ms: u64, result: FenceResult) {
        let process_id = self.machines[m].process_id;
        self.after(ms, Event::FenceEnd { m, process_id, id, result });
    }

    /// Releases the device, and reports the result if the node process that made the request still runs.
    pub(super) fn fence_ends(&mut self, m: usize, process_id: u64, id: u64, result: FenceResult) {
        self.logins.retain(|_, login| login.call != (m, id));
        self.status.end(m, id);
        if self.machines[m].process_id == process_id {
            self.drive(m, Input::Fenced { id, result });
        }
    }
}

pub(super) fn success() -> FenceResult {
    FenceResult::Ok { stdout: String::new() }
}

pub(super) fn failure(reason: &str) -> FenceResult {
    FenceResult::Failed { rc: GENERIC_ERROR, reason: reason.to_owned() }
}
