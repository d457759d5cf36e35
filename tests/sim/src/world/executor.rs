//! Simulates the executor, which runs agents for the node process and holds their results until it has reported them.

use super::agents::{GENERIC_ERROR, Outcome};
use super::{Event, Step, World};
use crate::checks::Checks;
use crate::machine::Running;
use crate::topics::arrangements;
use rhapsody_node::driver::Call;
use rhapsody_node::{Executed, OpStatus, OperationId};

/// The exit reason of an agent that could not be spawned.
const NEVER_STARTED: &str = "too many open files";
/// The time until the replacement of a stalled executor runs.
const REPLACEMENT_MS: u64 = 50;

impl World {
    /// Starts an operation's agent, unless it is too late for the operation or no agent can be spawned.
    pub(super) fn execute(&mut self, m: usize, call: Call) {
        let Call { operation, purpose, start_before_ms, .. } = call;
        let (boot, id, mono_ms) = (self.machines[m].boot, operation.id, self.clock(m).mono_ms);
        self.machines[m].purposes.insert(id, purpose);
        arrangements::on_request(self, m, &operation);
        if start_before_ms.is_some_and(|deadline| mono_ms > deadline) {
            return self.end_without_agent(m, id, OpStatus::NotExecuted, "too late");
        }
        if self.now < self.machines[m].spawns_from {
            return self.end_without_agent(m, id, OpStatus::Done, NEVER_STARTED);
        }
        let Outcome { duration_ms, rc } = self.start_agent(m, &operation);
        let machine = &mut self.machines[m];
        if let Some(process) = &mut machine.process {
            process.driver.on_run_sent(mono_ms, id, operation.timeout_ms.max(duration_ms));
            process.deadline = process.deadline.min(process.driver.deadline().unwrap_or(u64::MAX));
        }
        machine.running.insert(id, Running { operation, begun: self.now, is_orphaned: false, rc });
        self.after(duration_ms, Event::OpEnd { m, boot, id });
    }

    pub(super) fn cancel_operation(&mut self, m: usize, id: OperationId) {
        if let Some(running) = self.machines[m].running.remove(&id) {
            Checks::agent_is_killed(self, m, &running.operation, running.begun);
            self.end_without_agent(m, id, OpStatus::Cancelled, "");
        }
    }

    /// Queues a failure for an operation whose agent has not run to its end.
    fn end_without_agent(&mut self, m: usize, id: OperationId, status: OpStatus, reason: &str) {
        let machine = &mut self.machines[m];
        machine.unreported.push(Executed {
            id,
            status,
            rc: GENERIC_ERROR,
            exit_reason: reason.to_owned(),
            stderr: String::new(),
            exec_ms: 0,
            queue_ms: 0,
        });
        let boot = machine.boot;
        self.after(1, Event::Result { m, boot, id });
    }

    /// Replaces a stalled executor. The new one reports the results that were waiting.
    pub(super) fn replace_executor(&mut self, m: usize) {
        self.log_line(m, || "EXECUTOR REPLACED".to_owned());
        let was_stalled = std::mem::take(&mut self.machines[m].executor_stalls);
        if !was_stalled {
            Checks::fail(self, format!("n{} kills a healthy executor", m + 1));
        }
        let boot = self.machines[m].boot;
        for id in self.unreported_ids(m) {
            self.after(REPLACEMENT_MS, Event::Result { m, boot, id });
        }
    }

    /// The operations whose results the node process has not received yet.
    pub(super) fn unreported_ids(&self, m: usize) -> Vec<OperationId> {
        self.machines[m].unreported.iter().map(|executed| executed.id).collect()
    }

    /// Reports the end of an operation to the node process. If that is impossible now, the result stays queued.
    pub(super) fn report_result(&mut self, m: usize, boot: u64, id: OperationId) {
        let machine = &mut self.machines[m];
        if machine.boot != boot || machine.process.is_none() || machine.executor_stalls {
            return;
        }
        let Some(index) = machine.unreported.iter().position(|executed| executed.id == id) else { return };
        let executed = machine.unreported.remove(index);
        machine.purposes.remove(&id);
        let never_started = executed.exit_reason == NEVER_STARTED;
        self.submit_step(m, Step::Executed { executed, never_started });
    }
}
