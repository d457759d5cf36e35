//! Simulates the resource agents: how long they run, how faults make them fail, and what they do to their services.

use super::defects::{self, Defect};
use super::{Event, Stream, World};
use crate::checks::Checks;
use crate::machine::{Machine, Running};
use crate::tally::Fault;
use crate::topics::{arrangements, leaving, migration, neighbours, resources};
use rhapsody_node::{Executed, OpStatus, Operation, OperationId};
use rhapsody_scheduler::observe::rc::{NOT_CONFIGURED, NOT_RUNNING, OK};

/// The OCF exit code for a generic error.
pub(crate) const GENERIC_ERROR: i32 = 1;
/// Stands in for the exit code of an agent that hangs until its timeout.
const TIMED_OUT: i32 = -1;
/// The probability and the duration of a slow start.
const SLOW_START_PERCENT: u64 = 5;
const SLOW_START_MS: u64 = 3000;
/// An agent with [`Defect::Slow`] takes four fifths of its timeout, or of this time if the timeout is longer.
const SLOW_DEFECT_MAX_MS: u64 = 5000;

/// The course of an agent's run, which is decided when it starts.
pub(super) struct Outcome {
    pub duration_ms: u64,
    /// The exit code that a fault has decided. Without one, the state of the service decides at the end.
    pub rc: Option<i32>,
}

impl Outcome {
    fn fail(&mut self) {
        self.rc = Some(GENERIC_ERROR);
    }

    fn hang(&mut self, operation: &Operation) {
        self.duration_ms = operation.timeout_ms;
        self.rc = Some(TIMED_OUT);
    }
}

impl World {
    /// Starts an agent. The caller schedules its end.
    pub(super) fn start_agent(&mut self, m: usize, operation: &Operation) -> Outcome {
        Checks::before_operation(self, m, operation);
        Checks::operation_begins(self, m, operation);
        if operation.task == "stop" {
            Checks::before_stop(self, m, operation);
        }
        arrangements::before_operation(self, m, operation);
        if operation.interval_ms == 0 {
            self.log_line(m, || exec_line(operation));
        }
        let mut outcome = Outcome { duration_ms: self.draw_duration_ms(m, operation), rc: None };
        match (operation.resource.class.as_str(), operation.task.as_str()) {
            ("stonith", "start" | "monitor") => self.call_fence_device(m, operation, &mut outcome),
            ("ocf", task) if neighbours::is_neighbour(&operation.resource.id) => {
                if task == "start" {
                    self.begin_start(m, operation, &outcome);
                }
            }
            ("ocf", task) => {
                // A later fault overrides an earlier one.
                self.apply_recovery(m, operation, &mut outcome);
                self.apply_loss_of_storage(m, operation, &mut outcome);
                if self.refuses_probe.take_if(|refusing| *refusing == m && is_probe(operation)).is_some() {
                    outcome.rc = Some(NOT_CONFIGURED);
                }
                self.apply_defect(m, operation, &mut outcome);
                self.apply_pending_fault(m, operation, &mut outcome);
                if task == "start" {
                    self.begin_start(m, operation, &outcome);
                }
            }
            _ => {}
        }
        outcome
    }

    /// The duration of an operation that does not hang.
    fn draw_duration_ms(&mut self, m: usize, operation: &Operation) -> u64 {
        if let Some(duration_ms) = self.neighbours.duration_ms(self.now, operation) {
            return duration_ms;
        }
        let task = operation.task.as_str();
        let agent = Stream::agent(m, &operation.resource.id);
        let mut duration_ms = match task {
            "start" => self.draws(agent).between(5, 200),
            "stop" => {
                leaving::stop_ms(&operation.resource.id).unwrap_or_else(|| self.draws(agent).between(5, 100))
            }
            "migrate_to" => migration::begin_migration(self, m, operation),
            // The number of a monitor's runs must not shift the other draws.
            _ => self.draws(Stream::agent(m, task)).between(1, 10),
        };
        if task == "start" && self.draws(agent).percent(SLOW_START_PERCENT) && !self.prompt_starts {
            duration_ms = SLOW_START_MS;
            self.had_slow_device_start |= operation.resource.class == "stonith";
        }
        if operation.interval_ms == 0
            && let Some(index) = self.slow_agents.iter().position(|(slow_task, _)| *slow_task == task)
        {
            (_, duration_ms) = self.slow_agents.remove(index);
            self.checks.record_fault(self.now, duration_ms);
        }
        duration_ms
    }

    /// The start and the monitor of a fence device log in to it.
    fn call_fence_device(&mut self, m: usize, operation: &Operation, outcome: &mut Outcome) {
        let device = &operation.resource.id;
        if !self.plan.rack.reaches(m, device) || !self.log_in(device, (m, operation.id), outcome.duration_ms)
        {
            outcome.fail();
        }
    }

    /// Slows the start of a service that has to recover from a crash.
    fn apply_recovery(&mut self, m: usize, operation: &Operation, outcome: &mut Outcome) {
        if operation.task != "start" {
            return;
        }
        let Some(&recovery_ms) = self.recoveries.get(&(m, operation.resource.id.clone())) else { return };
        outcome.duration_ms = recovery_ms;
        if recovery_ms >= operation.timeout_ms {
            outcome.hang(operation);
        }
        self.checks.record_fault(self.now, outcome.duration_ms);
    }

    fn apply_loss_of_storage(&self, m: usize, operation: &Operation, outcome: &mut Outcome) {
        if !self.machines[m].fabric_fenced {
            return;
        }
        match self.plan.rack.devices.iter().find_map(|device| device.fault_without_storage) {
            Some(Fault::AgentHung) => outcome.hang(operation),
            Some(_) => outcome.fail(),
            None => {}
        }
    }

    fn apply_defect(&mut self, m: usize, operation: &Operation, outcome: &mut Outcome) {
        let Some(defect) = defects::defect(self, m, operation) else { return };
        match defect {
            Defect::Fails => outcome.fail(),
            Defect::Hangs => outcome.hang(operation),
            Defect::Slow => {
                let slow_ms = operation.timeout_ms.min(SLOW_DEFECT_MAX_MS) * 4 / 5;
                outcome.duration_ms = outcome.duration_ms.max(slow_ms);
            }
        }
        self.checks.record_fault(self.now, outcome.duration_ms);
        self.log_line(m, || format!("{defect:?}: {} {}", operation.task, operation.resource.id));
    }

    /// Uses up the first of [`World::agent_faults`] that matches the operation.
    fn apply_pending_fault(&mut self, m: usize, operation: &Operation, outcome: &mut Outcome) {
        let mut pending = self.agent_faults.iter();
        let index = pending.position(|(machine, fault)| *machine == m && hits_task(*fault, &operation.task));
        let Some(index) = index else { return };
        let (_, fault) = self.agent_faults.remove(index);
        self.tally.count(fault);
        // The fault may have waited long for its operation, so record it at the time when it takes effect.
        self.checks.record_fault(self.now, 0);
        self.log_line(m, || format!("{fault:?}: {} {}", operation.task, operation.resource.id));
        if fault == Fault::AgentHung {
            outcome.hang(operation);
        } else {
            outcome.fail();
        }
    }

    /// Unless a start fails outright, its service may be active from the agent's first instruction.
    fn begin_start(&mut self, m: usize, operation: &Operation, outcome: &Outcome) {
        let (machine, resource) = (&mut self.machines[m], &operation.resource.id);
        machine.stopped.remove(resource);
        // The DC is idle during a start in place, so nothing else shows that the cluster has not settled.
        if is_in_place(operation) {
            machine.half_started.insert(resource.clone());
        }
        if outcome.rc != Some(GENERIC_ERROR) {
            resources::record_start(machine, operation);
            machine.active.insert(resource.clone());
            Checks::becomes_active(self, m, resource, operation);
        }
    }

    /// Applies the effect of a finished agent to its service, and queues the result.
    pub(super) fn operation_ends(&mut self, m: usize, boot: u64, id: OperationId) {
        let machine = &mut self.machines[m];
        if machine.boot != boot {
            return;
        }
        let Some(running) = machine.running.remove(&id) else { return };
        let Running { operation, begun, is_orphaned, rc } = running;
        let mut rc = rc.or_else(|| migration::end_migration(self, m, &operation)).unwrap_or(OK);
        if rc == OK {
            rc = apply_to_service(&mut self.machines[m], &operation);
        } else {
            Checks::action_failed(self, m, &operation);
        }
        if rc == TIMED_OUT {
            Checks::agent_is_killed(self, m, &operation, begun);
        } else if rc == OK && operation.task == "start" {
            self.recoveries.remove(&(m, operation.resource.id.clone()));
            if self.neighbours.crashes(self.now, &operation.resource.id) {
                self.machines[m].active.remove(&operation.resource.id);
            }
        }
        let machine = &mut self.machines[m];
        // The result of a start in place may still be lost, which a real node takes for a killed agent.
        if operation.task == "start" && (rc == TIMED_OUT || is_in_place(&operation)) {
            machine.half_started.insert(operation.resource.id.clone());
        } else {
            machine.half_started.remove(&operation.resource.id);
        }
        let status = if is_orphaned {
            OpStatus::Lost
        } else if rc == TIMED_OUT {
            OpStatus::Timeout
        } else {
            OpStatus::Done
        };
        machine.unreported.push(Executed {
            id,
            status,
            rc,
            exit_reason: String::new(),
            stderr: String::new(),
            exec_ms: self.now - begun,
            queue_ms: 0,
        });
        self.after(0, Event::Result { m, boot, id });
        if rc == OK {
            arrangements::after_success(self, m, &operation);
        }
    }
}

/// Does what a working agent does to its service, and returns the agent's exit code.
fn apply_to_service(machine: &mut Machine, operation: &Operation) -> i32 {
    let resource = &operation.resource.id;
    let matches_start = resources::matches_start(machine, operation);
    match operation.task.as_str() {
        "start" => {
            machine.active.insert(resource.clone());
        }
        "stop" if matches_start => {
            machine.active.remove(resource);
            // For the cluster, a resource stays started through a restart in place.
            if !is_in_place(operation) {
                machine.stopped.insert(resource.clone());
            }
        }
        "monitor" if !machine.active.contains(resource) || !matches_start => return NOT_RUNNING,
        _ => {}
    }
    arrangements::apply_success(machine, operation).unwrap_or(OK)
}

fn hits_task(fault: Fault, task: &str) -> bool {
    match fault {
        Fault::StopFailed => task == "stop",
        Fault::AgentFailed => matches!(task, "start" | "monitor"),
        Fault::AgentHung => true,
        _ => false,
    }
}

fn is_in_place(operation: &Operation) -> bool {
    operation.params.contains_key("CRM_meta_in_place")
}

pub(super) fn is_probe(operation: &Operation) -> bool {
    operation.task == "monitor" && operation.interval_ms == 0
}

/// A notification's `type` (`pre` or `post`), or the `operation` that it is about.
pub(crate) fn notify_meta<'a>(operation: &'a Operation, field: &str) -> Option<&'a String> {
    operation.params.get(&format!("CRM_meta_notify_{field}"))
}

fn exec_line(operation: &Operation) -> String {
    let (task, resource) = (&operation.task, &operation.resource.id);
    match notify_meta(operation, "type").zip(notify_meta(operation, "operation")) {
        Some((phase, subject)) => format!("EXEC {task} {resource} {phase}-{subject}"),
        None => format!("EXEC {task} {resource}"),
    }
}
