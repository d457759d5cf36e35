//! Simulates the executor and the resource agents.

use super::defects::{self, Defect};
use super::{Event, Step, World};
use crate::checks::Checks;
use crate::machine::Running;
use crate::tally::Fault;
use crate::topics::{arrangements, leaving, migration, resources};
use rhapsody_node::driver::Call;
use rhapsody_node::{Executed, OpStatus, OperationId};
use rhapsody_scheduler::observe::rc::{NOT_CONFIGURED, NOT_RUNNING};

/// The OCF exit code for a generic error.
const GENERIC_ERROR: i32 = 1;
/// Stands in for the exit code of an agent that hangs until its timeout.
const TIMED_OUT: i32 = -1;
/// The exit reason of an agent that could not be spawned.
const NEVER_STARTED: &str = "too many open files";

impl World {
    /// Starts an agent. Its duration, and any failure that a fault causes, are decided now.
    pub(super) fn execute(&mut self, m: usize, Call { operation, purpose, start_before_ms, .. }: Call) {
        let (boot, id, mono_ms) = (self.machines[m].boot, operation.id, self.clock(m).mono_ms);
        self.machines[m].purposes.insert(id, purpose);
        if start_before_ms.is_some_and(|at| mono_ms > at) {
            return self.end_without_agent(m, id, OpStatus::NotExecuted, "too late");
        }
        if self.now < self.machines[m].spawns_from {
            return self.end_without_agent(m, id, OpStatus::Done, NEVER_STARTED);
        }
        let rsc = operation.resource.id.clone();
        let task = operation.task.clone();
        Checks::before_operation(self, m, &operation);
        if task == "stop" {
            Checks::before_stop(self, m, &operation);
        }
        arrangements::before_operation(self, m, &operation);
        if operation.interval_ms == 0 {
            let notify_meta = |what: &str| operation.params.get(&format!("CRM_meta_notify_{what}"));
            self.log_line(m, || match notify_meta("type").zip(notify_meta("operation")) {
                Some((when, what)) => format!("EXEC {task} {rsc} {when}-{what}"),
                None => format!("EXEC {task} {rsc}"),
            });
        }
        let mut delay = match task.as_str() {
            "start" => self.rng.between(5, 200),
            "stop" => leaving::stop_ms(&rsc).unwrap_or_else(|| self.rng.between(5, 100)),
            "migrate_to" => migration::begin_migration(self, m, &operation),
            _ => self.rng.between(1, 10),
        };
        if task == "start" && self.rng.percent(5) && !self.prompt_starts {
            delay = 3000;
        }
        if let Some(at) =
            self.slow_agents.iter().position(|(slow, _)| *slow == task && operation.interval_ms == 0)
        {
            delay = self.slow_agents.remove(at).1;
            self.checks.record_fault(self.now, delay);
        }
        let pending_fault = self.agent_faults.iter().position(|(at, fault)| {
            *at == m
                && match fault {
                    Fault::StopFailed => task == "stop",
                    Fault::AgentFailed => matches!(task.as_str(), "start" | "monitor"),
                    Fault::AgentHung => true,
                    _ => false,
                }
        });
        let calls_device =
            operation.resource.class == "stonith" && matches!(task.as_str(), "start" | "monitor");
        let fails = calls_device && !(self.plan.rack.reaches(m, &rsc) && self.log_in(&rsc, (m, id), delay));
        let mut rc = fails.then_some(GENERIC_ERROR);
        if operation.resource.class == "ocf" {
            let fault_without_storage =
                self.plan.rack.devices.iter().find_map(|device| device.fault_without_storage);
            match fault_without_storage.filter(|_| self.machines[m].fabric_fenced) {
                Some(Fault::AgentHung) => (delay, rc) = (operation.timeout_ms, Some(TIMED_OUT)),
                Some(_) => rc = Some(GENERIC_ERROR),
                None => {}
            }
            let is_probe = task == "monitor" && operation.interval_ms == 0;
            if self.refuses_probe.take_if(|at| *at == m && is_probe).is_some() {
                rc = Some(NOT_CONFIGURED);
            }
            if let Some(defect) = defects::defect(self, m, &operation) {
                match defect {
                    Defect::Fails => rc = Some(GENERIC_ERROR),
                    Defect::Hangs => (delay, rc) = (operation.timeout_ms, Some(TIMED_OUT)),
                    Defect::Slow => delay = delay.max(operation.timeout_ms.min(5000) * 4 / 5),
                }
                self.checks.record_fault(self.now, delay);
                self.log_line(m, || format!("{defect:?}: {task} {rsc}"));
            }
            if let Some(at) = pending_fault {
                let (_, fault) = self.agent_faults.remove(at);
                self.tally.count(fault);
                // The fault may have waited long for its operation, so record it at the time when it takes effect.
                self.checks.record_fault(self.now, 0);
                self.log_line(m, || format!("{fault:?}: {task} {rsc}"));
                match fault {
                    Fault::AgentHung => delay = operation.timeout_ms,
                    _ => rc = Some(GENERIC_ERROR),
                }
                if fault == Fault::AgentHung {
                    rc = Some(TIMED_OUT);
                }
            }
            if task == "start" {
                self.machines[m].stopped.remove(&rsc);
            }
            if task == "start" && rc != Some(GENERIC_ERROR) {
                // The service may be active from the agent's first instruction.
                resources::record_start(&mut self.machines[m], &operation);
                self.machines[m].active.insert(rsc.clone());
                Checks::becomes_active(self, m, &rsc);
            }
        }
        if let Some(process) = &mut self.machines[m].process {
            process.driver.on_run_sent(mono_ms, id, operation.timeout_ms.max(delay));
            process.deadline = process.deadline.min(process.driver.deadline().unwrap_or(u64::MAX));
        }
        let begun = self.now;
        self.machines[m].running.insert(id, Running { operation, begun, is_orphaned: false, rc });
        self.after(delay, Event::OpEnd { m, boot, id });
    }

    /// Applies the effect of a finished agent to its service, and queues the result.
    pub(super) fn operation_ends(&mut self, m: usize, boot: u64, id: OperationId) {
        let machine = &mut self.machines[m];
        if machine.boot != boot {
            return;
        }
        let Some(running) = machine.running.remove(&id) else { return };
        let operation = &running.operation;
        let failure = running.rc.or_else(|| migration::end_migration(self, m, operation));
        if failure.is_some_and(|rc| rc != 0) {
            Checks::action_failed(self, m, operation);
        }
        let machine = &mut self.machines[m];
        let rsc = &operation.resource.id;
        let stonith = operation.resource.class == "stonith";
        let matches_start = resources::matches_start(machine, operation);
        let (mut status, mut rc) = (OpStatus::Done, failure.unwrap_or(0));
        if rc == TIMED_OUT {
            status = OpStatus::Timeout;
        } else if rc == 0 {
            match operation.task.as_str() {
                "start" => {
                    machine.active.insert(rsc.clone());
                }
                "stop" if matches_start => {
                    machine.active.remove(rsc);
                    // For the cluster, a resource stays started through a restart in place.
                    if !operation.params.contains_key("CRM_meta_in_place") {
                        machine.stopped.insert(rsc.clone());
                    }
                }
                "monitor" if !machine.active.contains(rsc) || !matches_start => rc = NOT_RUNNING,
                _ => {}
            }
            if rc == 0 {
                rc = arrangements::apply_success(machine, operation).unwrap_or(0);
            }
        }
        if operation.task == "start" && status == OpStatus::Timeout {
            machine.half_started.insert(rsc.clone());
        } else {
            machine.half_started.remove(rsc);
        }
        if stonith && operation.task == "start" && rc == 0 {
            machine.active.insert(rsc.clone());
        }
        if running.is_orphaned {
            status = OpStatus::Lost;
        }
        let operation = (rc == 0).then(|| running.operation.clone());
        machine.unreported.push(Executed {
            id,
            status,
            rc,
            exit_reason: String::new(),
            stderr: String::new(),
            exec_ms: self.now - running.begun,
            queue_ms: 0,
        });
        self.after(0, Event::Result { m, boot, id });
        if let Some(operation) = operation {
            arrangements::after_success(self, m, &operation);
        }
    }

    pub(super) fn cancel(&mut self, m: usize, id: OperationId) {
        if self.machines[m].running.remove(&id).is_some() {
            self.end_without_agent(m, id, OpStatus::Cancelled, "");
        }
    }

    fn end_without_agent(&mut self, m: usize, id: OperationId, status: OpStatus, reason: &str) {
        let (machine, exit_reason, stderr) = (&mut self.machines[m], reason.to_owned(), String::new());
        machine.unreported.push(Executed {
            id,
            status,
            rc: GENERIC_ERROR,
            exit_reason,
            stderr,
            exec_ms: 0,
            queue_ms: 0,
        });
        let boot = machine.boot;
        self.after(1, Event::Result { m, boot, id });
    }

    /// Replaces a stalled executor. The new one reports the results that were waiting.
    pub(super) fn replace_executor(&mut self, m: usize) {
        self.log_line(m, || "EXECUTOR REPLACED".to_owned());
        let machine = &mut self.machines[m];
        let (boot, waiting) = (machine.boot, Vec::from_iter(machine.unreported.iter().map(|e| e.id)));
        if !std::mem::take(&mut machine.executor_stalls) {
            Checks::fail(self, format!("n{} kills a healthy executor", m + 1));
        }
        waiting.into_iter().for_each(|id| self.after(50, Event::Result { m, boot, id }));
    }

    /// The executor reports the end of an operation to the node process.
    pub(super) fn report(&mut self, m: usize, boot: u64, id: OperationId) {
        let machine = &mut self.machines[m];
        if machine.boot != boot || machine.process.is_none() || machine.executor_stalls {
            return;
        }
        if let Some(at) = machine.unreported.iter().position(|e| e.id == id) {
            let executed = machine.unreported.remove(at);
            machine.purposes.remove(&id);
            self.submit_step(
                m,
                Step::Executed { never_started: executed.exit_reason == NEVER_STARTED, executed },
            );
        }
    }
}
