//! Simulates the `status` action of fence devices.

use super::fencing::{QUERY_MS, REFUSAL_MS, failure, success};
use super::{Device, World};
use crate::checks::Checks;
use crate::machine::Machine;
use rhapsody_node::{FenceRequest, FenceResult};
use std::collections::BTreeMap;

/// The exit code with which `status` reports that a machine is off.
const STATUS_OFF: i32 = 2;
/// The time that an agent needs to exit after a signal.
const KILL_MS: u64 = 3;

/// The behaviour of the `status` action of power devices. It does not change how they fence.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum StatusMode {
    #[default]
    Works,
    /// The response is this many milliseconds old when it arrives.
    Late(u64),
    /// A machine is reported as on for this many milliseconds after it has lost power.
    Lags(u64),
    /// Every machine is reported as off.
    SaysOff,
    /// Every machine is reported as on.
    SaysOn,
    /// There is no response before the timeout.
    Hangs,
    /// Queries are refused as too frequent.
    Throttles,
}

/// The calls of `status` on all machines.
#[derive(Default)]
pub(super) struct StatusQueries {
    mode: StatusMode,
    /// When each machine last lost its power.
    pub off_since: BTreeMap<usize, u64>,
    /// The running queries of power devices, by machine and request id.
    running: BTreeMap<(usize, u64), Query>,
}

struct Query {
    process_id: u64,
    device: String,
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
        self.checks.device_reports_off = matches!(mode, StatusMode::SaysOff);
        self.status.mode = mode;
    }

    /// Runs `status` on machine `m`, and schedules its result.
    pub(super) fn query_status(&mut self, m: usize, target: Option<usize>, request: &FenceRequest) {
        let device = self.plan.rack.device(&request.device).cloned().unwrap_or_default();
        let true_status = match target {
            Some(target) if appears_off(&self.machines[target], &device) => status_off(),
            _ => success(),
        };
        if let Some(action) = request.params.get("action").filter(|action| *action != "status") {
            Checks::fail(self, format!("n{} runs '{action}' to ask for a power state", m + 1));
        }
        // The faults of `status` affect only power devices.
        if device.unfences || device.feeds.is_empty() {
            return self.end_fence_agent_after(m, request.id, QUERY_MS, true_status);
        }
        let off_since = target.and_then(|target| self.status.off_since.get(&target));
        let (mut duration_ms, mut result) = match self.status.mode {
            _ if device.broken || !self.plan.rack.reaches(m, device.id) => (REFUSAL_MS, failure("no route")),
            StatusMode::Lags(ms) if off_since.is_some_and(|at| self.now < at + ms) => (QUERY_MS, success()),
            StatusMode::Works | StatusMode::Lags(_) => (QUERY_MS, true_status),
            StatusMode::Late(ms) => (ms, true_status),
            StatusMode::SaysOff => (QUERY_MS, status_off()),
            StatusMode::SaysOn => (QUERY_MS, success()),
            StatusMode::Hangs => (request.timeout_ms, FenceResult::Timeout),
            StatusMode::Throttles => (QUERY_MS, failure("too many requests")),
        };
        if !self.log_in(device.id, (m, request.id), duration_ms) {
            (duration_ms, result) = (QUERY_MS, failure("too many sessions"));
        }
        self.log_line(m, || {
            format!("STATUS of {} by {}", request.target.as_deref().unwrap_or_default(), request.device)
        });
        self.check_device_is_free(m, request);
        let query = Query { process_id: self.machines[m].process_id, device: request.device.clone() };
        self.status.running.insert((m, request.id), query);
        self.end_fence_agent_after(m, request.id, duration_ms, result);
    }

    /// Kills the agent of a query. It keeps its session until it has exited.
    pub(super) fn kill_query(&mut self, m: usize, id: u64) {
        self.end_fence_agent_after(m, id, KILL_MS, failure("killed"));
    }

    /// Checks that a node does not call a device during its own query, which a device with one session would refuse.
    pub(super) fn check_device_is_free(&mut self, m: usize, request: &FenceRequest) {
        let FenceRequest { action, device, .. } = request;
        let process_id = self.machines[m].process_id;
        let is_querying = self.status.running.iter().any(|((machine, _), query)| {
            *machine == m && query.process_id == process_id && query.device == *device
        });
        if is_querying {
            Checks::fail(self, format!("n{} runs {action} of {device} during its own query", m + 1));
        }
    }
}

/// Whether a working device reports this machine as off.
fn appears_off(machine: &Machine, device: &Device) -> bool {
    match device.feeds {
        // A power strip knows only its own outlet.
        [supply] => !machine.supplies[*supply],
        _ => machine.fabric_fenced || !machine.powered,
    }
}

fn status_off() -> FenceResult {
    FenceResult::Failed { rc: STATUS_OFF, reason: String::new() }
}
