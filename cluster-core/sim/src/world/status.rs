//! Simulates the `status` action of fence devices.

use super::{Event, World};
use crate::checks::Checks;
use rhapsody_node::{FenceRequest, FenceResult};
use std::collections::BTreeMap;

/// The exit code with which `status` reports that a machine is off.
const STATUS_OFF: i32 = 2;

/// The behaviour of the `status` action of power devices. It does not change how they fence.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum StatusMode {
    #[default]
    Works,
    /// The response is this many milliseconds old when it arrives.
    Late(u64),
    SaysOff,
    SaysOn,
    Hangs,
    Throttles,
}

#[derive(Default)]
pub(super) struct StatusQueries {
    mode: StatusMode,
    /// By machine and request: the id of the querying process, and the power device.
    running: BTreeMap<(usize, u64), (u64, String)>,
}

impl StatusQueries {
    pub fn is_running(&self, m: usize, id: u64) -> bool {
        self.running.contains_key(&(m, id))
    }

    pub fn end(&mut self, m: usize, id: u64) {
        self.running.remove(&(m, id));
    }
}

impl World {
    pub fn set_status_mode(&mut self, mode: StatusMode) {
        self.status.mode = mode;
    }

    pub(super) fn query_status(&mut self, m: usize, target: Option<usize>, request: &FenceRequest) {
        let (process_id, id) = (self.machines[m].process_id, request.id);
        let device = self.plan.rack.device(&request.device).cloned().unwrap_or_default();
        let is_off = target.map(|target| &self.machines[target]).is_some_and(|target| match device.feeds {
            // A power strip knows only its own outlet.
            [supply] => !target.supplies[*supply],
            _ => target.fabric_fenced || !target.powered,
        });
        let failed = |rc, reason: &str| FenceResult::Failed { rc, reason: reason.to_owned() };
        let state =
            |is_off| if is_off { failed(STATUS_OFF, "") } else { FenceResult::Ok { stdout: String::new() } };
        if let Some(action) = request.params.get("action").filter(|action| *action != "status") {
            Checks::fail(self, format!("n{} runs '{action}' to ask for a power state", m + 1));
        }
        if device.unfences || device.feeds.is_empty() {
            return self.after(5, Event::FenceEnd { m, process_id, id, result: state(is_off) });
        }
        let (delay, result) = match self.status.mode {
            _ if device.broken || !self.plan.rack.reaches(m, device.id) => (50, failed(1, "no route")),
            StatusMode::Works => (5, state(is_off)),
            StatusMode::Late(ms) => (ms, state(is_off)),
            StatusMode::SaysOff => (5, state(true)),
            StatusMode::SaysOn => (5, state(false)),
            StatusMode::Hangs => (request.timeout_ms, FenceResult::Timeout),
            StatusMode::Throttles => (5, failed(1, "too many requests")),
        };
        let is_refused = !self.log_in(device.id, (m, id), delay);
        let (delay, result) = if is_refused { (5, failed(1, "too many sessions")) } else { (delay, result) };
        self.log_line(m, || {
            format!("STATUS of {} by {}", request.target.as_deref().unwrap_or_default(), request.device)
        });
        self.check_device_is_free(m, request);
        self.status.running.insert((m, id), (process_id, request.device.clone()));
        self.after(delay, Event::FenceEnd { m, process_id, id, result });
    }

    /// The agent keeps its session until the signal has ended it.
    pub(super) fn kill_query(&mut self, m: usize, id: u64) {
        let (process_id, result) =
            (self.machines[m].process_id, FenceResult::Failed { rc: 1, reason: "killed".to_owned() });
        self.after(3, Event::FenceEnd { m, process_id, id, result });
    }

    /// Checks that a node does not call a device during its own query, which a device with one session would refuse.
    pub(super) fn check_device_is_free(&mut self, m: usize, request: &FenceRequest) {
        let own_query = (self.machines[m].process_id, request.device.clone());
        if self.status.running.iter().any(|((machine, _), query)| *machine == m && *query == own_query) {
            Checks::fail(
                self,
                format!("n{} runs {} of {} during its own query", m + 1, request.action, request.device),
            );
        }
    }
}
