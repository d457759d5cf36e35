//! Runs the [`Driver`] of a node process, one step at a time and by its own clock.

use super::age::mono_at_boot_ms;
use super::links::ALL_LINKS;
use super::{Event, World};
use crate::aimed::traps;
use crate::checks::Checks;
use crate::disk::Version;
use crate::machine::Process;
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::driver::{Driver, Effect};
use rhapsody_node::{Agent, Executed, Input, Node, NodeId, Now, Start};
use rustix::time::{ClockId, clock_gettime};
use std::collections::BTreeMap;
use std::time::Duration;

/// The wall clock at the start of a run, in milliseconds since 1970.
const WALL_START_MS: u64 = 1_790_000_000_000;

/// One call of the driver.
pub enum Step {
    /// An input that has no variant of its own.
    Input(Input),
    /// The first step of a process.
    Start(Box<Start>),
    /// A reload of corosync.conf. `unchanged` is the bit mask of the links that the new file does not change.
    Reload { id: u64, corosync: Box<CorosyncConf>, unchanged: u8 },
    /// The result of an operation. With `never_started`, its agent could not be spawned.
    Executed { executed: Executed, never_started: bool },
    /// The peers whose names do not resolve.
    Unresolved(BTreeMap<NodeId, String>),
    /// The metadata of an agent.
    Described(Agent),
    /// The result of writing corosync.conf.
    CorosyncConfStored(Result<(), String>),
}

impl Step {
    /// Calls the driver as the daemon would. `damaged_version` is that of a stored CIB that cannot be read.
    fn apply(self, now: Now, process: &mut Process, damaged_version: Option<Version>) {
        let Process { driver, links, .. } = process;
        match self {
            Step::Input(Input::Timer) => driver.on_timer(now),
            Step::Input(input) => driver.on_input(now, input),
            Step::Start(start) => driver.start(now, *start, damaged_version),
            Step::Reload { id, mut corosync, unchanged } => {
                let changes_settings = differs_in_settings(&corosync, driver.node().corosync());
                corosync.version = driver.version_of_reload(corosync.version, changes_settings);
                driver.on_reload(now, id, *corosync, |peer| (links.up(now.mono_ms, peer), unchanged));
            }
            Step::Executed { executed, never_started } => {
                driver.on_run_reported(executed.id);
                driver.on_executed(now, executed, never_started);
            }
            Step::Unresolved(peers) => driver.on_unresolved_peers(now, peers),
            Step::Described(agent) => {
                let has_responded = true;
                driver.on_description(now, agent, has_responded);
            }
            Step::CorosyncConfStored(result) => driver.on_corosync_conf_stored(now, result),
        }
    }

    fn is_from_client(&self) -> bool {
        matches!(self, Step::Input(Input::Request { .. }) | Step::Reload { .. })
    }
}

/// Whether two files differ in more than their version and their text.
fn differs_in_settings(new: &CorosyncConf, old: &CorosyncConf) -> bool {
    let comparable = CorosyncConf { version: old.version, text: old.text.clone(), ..new.clone() };
    comparable != *old
}

impl World {
    /// The monotonic and wall clocks of machine `m`.
    pub fn clock(&self, m: usize) -> Now {
        let machine = &self.machines[m];
        let wall_ms = (WALL_START_MS + self.now).saturating_add_signed(machine.wall_skew);
        Now { mono_ms: self.now - machine.booted_at + mono_at_boot_ms(self.seed), wall_ms }
    }

    /// Handles a wake-up, unless it is outdated. It runs the links, and runs the node's timers only if the deadline
    /// that the node has requested is due. So a node that forgets to request a deadline hangs, and the checks notice
    /// that.
    pub(super) fn wake(&mut self, m: usize, process_id: u64) {
        let machine = &mut self.machines[m];
        let Some(process) = &mut machine.process else { return };
        if machine.process_id != process_id || process.wake_at > self.now {
            return;
        }
        process.wake_at = u64::MAX;
        self.run_links(m);
        let mono_ms = self.clock(m).mono_ms;
        if self.machines[m].process.as_ref().is_some_and(|process| process.deadline <= mono_ms) {
            self.drive(m, Input::Timer);
        }
    }

    /// Queues a wake-up for the next deadline of the node or its links, unless an earlier one is queued.
    pub(super) fn schedule_wake(&mut self, m: usize) {
        let machine = &mut self.machines[m];
        let (booted_at, process_id) = (machine.booted_at, machine.process_id);
        let Some(process) = &mut machine.process else { return };
        let deadline = process.deadline.min(process.links.deadline());
        if deadline == u64::MAX {
            return;
        }
        let at = (deadline.saturating_sub(mono_at_boot_ms(self.seed)) + booted_at).max(self.now);
        if at < process.wake_at {
            process.wake_at = at;
            self.at(at, Event::Wake { m, process_id });
        }
    }

    /// Runs a closure after `ms` milliseconds, unless the current node process of machine `m` has ended by then.
    pub(super) fn later_in_process(&mut self, m: usize, ms: u64, step: impl FnOnce(&mut World) + 'static) {
        let process_id = self.machines[m].process_id;
        self.later(ms, move |world| {
            if world.machines[m].process_id == process_id {
                step(world);
            }
        });
    }

    /// Gives an input to the node on machine `m`.
    pub fn drive(&mut self, m: usize, input: Input) {
        let step = match input {
            Input::Reload { id, corosync } => Step::Reload { id, corosync, unchanged: ALL_LINKS },
            other => Step::Input(other),
        };
        self.submit_step(m, step);
    }

    /// Submits a step to the node. Normally it runs at once. On a machine with a slow processor each step takes
    /// `step_ms`, so it is queued behind the earlier ones. The first step of a process is never queued, and
    /// heartbeats are not affected, because they are not steps.
    pub fn submit_step(&mut self, m: usize, step: Step) {
        let machine = &mut self.machines[m];
        let is_free = machine.step_ms == 0 && machine.busy_until.is_none_or(|until| self.now > until);
        if is_free || matches!(step, Step::Start(_)) {
            return self.step_node(m, step);
        }
        if let (Step::Input(Input::Timer), Some(process)) = (&step, &mut machine.process) {
            // Clear the deadline, so that the timer does not fire again while it waits. The next step sets a new one.
            process.deadline = u64::MAX;
            // Any step also runs the node's timers, so none is needed for them if another step is queued.
            if machine.busy_until > Some(self.now) {
                return;
            }
        }
        let done_at = machine.busy_until.unwrap_or(0).max(self.now) + machine.step_ms;
        machine.busy_until = Some(done_at);
        self.later_in_process(m, done_at - self.now, move |world| world.step_node(m, step));
    }

    /// Lets the node take a step, checks its state, and carries out the effects. A client's request to a paused node
    /// waits instead. If the machine's `dies_after` applies, only that many effects are carried out, and then the
    /// process restarts.
    fn step_node(&mut self, m: usize, step: Step) {
        let machine = &self.machines[m];
        if self.now < machine.resumes_at() && step.is_from_client() {
            return self.submit_after_pause(m, step);
        }
        let Some(node) = machine.node() else { return };
        let view_before = node.view_id();
        self.checks.view_before = view_before.map_or(0, |id| id.counter);
        let dies_after = machine.dies_after.filter(|_| matches!(step, Step::Executed { .. }));
        let states_before = dies_after.map(|_| node.tended());

        let mut effects = self.run_driver(m, step);
        self.check_own_invariants(m);
        Checks::after_step(self, m);
        traps::observe(self, m, view_before, &effects);
        match dies_after {
            Some(count) if count < effects.len() => {
                effects.truncate(count);
                self.carry_out_all(m, effects);
                self.machines[m].dies_after = None;
                self.machines[m].states_at_crash.extend(states_before);
                self.restart_process(m);
            }
            _ => self.carry_out_all(m, effects),
        }
        self.schedule_wake(m);
    }

    /// Makes the client of a paused node wait.
    fn submit_after_pause(&mut self, m: usize, step: Step) {
        self.waiting_clients += 1;
        let pause_ms = self.machines[m].resumes_at() - self.now;
        self.later(pause_ms + 1, move |world| {
            world.waiting_clients -= 1;
            world.checks.settled_since = None;
            world.submit_step(m, step);
        });
    }

    /// Applies a step to the driver, and returns its effects.
    fn run_driver(&mut self, m: usize, step: Step) -> Vec<Effect> {
        let now = self.clock(m);
        let machine = &mut self.machines[m];
        let is_fenced = machine.watchdog.has_read_pill();
        let has_queued_steps = machine.busy_until > Some(self.now) && !matches!(step, Step::Start(_));
        let mut effects = Vec::new();
        let Some(process) = &mut machine.process else { return effects };
        let began = self.longest_step.map(|_| processor_time());
        let mut take_effects = |driver: &mut Driver| {
            while let Some(effect) = driver.next_effect() {
                match effect {
                    Effect::ReadFeeder => driver.on_feeder_state(now, is_fenced),
                    other => effects.push(other),
                }
            }
        };
        process.driver.begin_round(now);
        step.apply(now, process, machine.disk.missed);
        take_effects(&mut process.driver);
        if !has_queued_steps || process.driver.is_round_over(now) {
            process.driver.end_round();
            take_effects(&mut process.driver);
        }
        process.deadline = process.driver.deadline().unwrap_or(u64::MAX);
        self.longest_step = self.longest_step.max(began.map(|began| processor_time() - began));
        if let Some(fingerprint) = &mut self.fingerprint {
            fingerprint.add_step(self.now, m, &effects, process.deadline);
        }
        effects
    }

    /// Checks the node's own invariants, except with a planted bug, which the external checkers must catch.
    fn check_own_invariants(&mut self, m: usize) {
        if self.plan.bug.is_none()
            && let Some(Err(invariant)) = self.machines[m].node().map(Node::check_invariants)
        {
            Checks::fail(self, format!("an invariant of n{} does not hold: {invariant}", m + 1));
        }
    }
}

/// The processor time of this thread, which excludes other load on the host.
pub(crate) fn processor_time() -> Duration {
    // A large allocation makes the allocator consolidate freed memory. All nodes share the allocator, so this charges
    // each step for its own frees instead of charging the next node.
    drop(std::hint::black_box(Vec::<u8>::with_capacity(4096)));
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}
