//! Simulates fence agents.

use super::{Event, World};
use crate::tally::Fault;
use rhapsody_node::{FenceRequest, FenceResult, Input};

/// The current behaviour of all fence devices.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FenceMode {
    Works,
    Slow,
    Fails,
    Hangs,
    /// They report success without acting.
    Lies,
}

const METADATA: &str = "<resource-agent name=\"fence_sim\"><parameters><parameter name=\"port\"/></parameters><actions><action name=\"on\"/><action name=\"off\"/><action name=\"reboot\"/><action name=\"status\"/></actions></resource-agent>";

impl World {
    /// Runs a fence agent on machine `m`, and schedules its effect and its result.
    pub(super) fn fence(&mut self, m: usize, request: FenceRequest) {
        let process_id = self.machines[m].process_id;
        let ok = |text: &str| FenceResult::Ok { stdout: text.to_owned() };
        let failed = |text: &str| FenceResult::Failed { rc: 1, reason: text.to_owned() };
        let id = request.id;
        let Some(target) = request.target.clone() else {
            let metadata = request.action == "metadata";
            let result = if metadata { ok(METADATA) } else { failed("cannot list") };
            self.after(5, Event::FenceEnd { m, process_id, id, result });
            return;
        };
        let victim = self.machines.iter().position(|machine| machine.name == target);
        if request.action == "status" {
            return self.query_status(m, victim, &request);
        }
        self.check_device_is_free(m, &request);
        if let Some(victim) = victim.filter(|_| request.agent == "fence_sbd") {
            let (delay, result) = self.write_pill(m, victim);
            return self.after(delay, Event::FenceEnd { m, process_id, id, result });
        }
        let device = self.plan.rack.device(&request.device).cloned().unwrap_or_default();
        let mode = self.fence_mode;
        let (delay, result, takes_effect) = match mode {
            _ if device.broken || !self.plan.rack.reaches(m, device.id) => (50, failed("no route"), false),
            _ if !self.log_in(device.id, (m, id), 300) => (50, failed("too many sessions"), false),
            _ if request.action == "on" && device.on_fails_for.is_some() && device.on_fails_for == victim => {
                (50 + device.on_failure_ms, failed("no path"), false)
            }
            FenceMode::Works => (self.rng.between(20, 300) + device.slow_ms, ok(""), true),
            FenceMode::Slow => {
                self.tally.count(Fault::FenceSlow);
                (self.rng.between(1500, 3000), ok(""), true)
            }
            FenceMode::Fails => {
                self.tally.count(Fault::FenceFailed);
                (100, failed("no route"), false)
            }
            FenceMode::Hangs => {
                self.tally.count(Fault::FenceHung);
                (request.timeout_ms, FenceResult::Timeout, false)
            }
            FenceMode::Lies => {
                self.tally.count(Fault::FenceLied);
                if let Some(victim) = victim.filter(|_| request.action != "on") {
                    self.later(100, move |world| {
                        let now = world.now;
                        world.checks.mark_falsely_fenced(victim, now);
                    });
                }
                (100, ok(""), false)
            }
        };
        self.log_line(m, || format!("FENCE {target} {} by {} ({mode:?})", request.action, request.device));
        if let (Some(victim), true) = (victim, takes_effect) {
            let action = request.action.clone();
            self.checks.fencing_ends_at = self.checks.fencing_ends_at.max(self.now + delay);
            self.later(delay, move |world| world.switch(victim, device.feeds, &action));
        }
        let result =
            if device.reports_failure && request.action != "on" { failed("no answer") } else { result };
        // A reboot of one of two supplies turns it off briefly. It is on again when the device responds.
        let cycles_one_supply = request.action == "reboot" && device.feeds.len() == 1;
        let delay = delay + device.late_ms + if cycles_one_supply { 400 } else { 0 };
        self.after(delay, Event::FenceEnd { m, process_id, id, result });
    }

    /// Returns false if the device accepts only one login, and another call holds it.
    pub fn log_in(&mut self, device: &str, call: (usize, u64), ms: u64) -> bool {
        let Some(device) = self.plan.rack.device(device).filter(|device| device.one_login) else {
            return true;
        };
        let is_free = self.logins.get(device.id).is_none_or(|(_, until)| self.now >= *until);
        if is_free {
            self.logins.insert(device.id, (call, self.now + ms));
        }
        is_free
    }

    pub(super) fn fence_ends(&mut self, m: usize, process_id: u64, id: u64, result: FenceResult) {
        self.logins.retain(|_, (call, _)| *call != (m, id));
        self.status.end(m, id);
        if self.machines[m].process_id == process_id {
            self.drive(m, Input::Fenced { id, result });
        }
    }
}
