//! Runs the [`Driver`](rhapsody_node::driver::Driver) of a node process, and carries out its effects.

use super::{Event, WALL_START_MS, World};
use crate::checks::Checks;
use crate::machine::Process;
use crate::tally::Fault;
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::driver::Effect;
use rhapsody_node::{Agent, Document, Executed, Input, Now, Start, agent_name};
use rustix::time::{ClockId, clock_gettime};
use std::panic::resume_unwind;
use std::time::Duration;

/// The value of a machine's monotonic clock when it boots.
const MONO_AT_BOOT_MS: u64 = 1000;

/// One call of the driver.
pub enum Step {
    Input(Input),
    Start(Box<Start>),
    /// A reload of corosync.conf. `unchanged` is the bit mask of the links that the new file does not change.
    Reload {
        id: u64,
        corosync: Box<CorosyncConf>,
        unchanged: u8,
    },
    Executed {
        executed: Executed,
        never_started: bool,
    },
    Described(Agent),
    CorosyncConfStored(Result<(), String>),
}

impl Step {
    fn apply(self, now: Now, Process { driver, links, .. }: &mut Process, missed: Option<(u64, u64)>) {
        match self {
            Step::Input(Input::Timer) => driver.on_timer(now),
            Step::Input(input) => driver.on_input(now, input),
            Step::Start(start) => driver.start(now, *start, missed),
            Step::Reload { id, mut corosync, unchanged } => {
                let CorosyncConf { version, text, .. } = driver.node().corosync().clone();
                let changes =
                    CorosyncConf { version, text, ..*corosync.clone() } != *driver.node().corosync();
                corosync.version = driver.version_of_reload(corosync.version, changes);
                driver.on_reload(now, id, *corosync, |peer| (links.up(now.mono_ms, peer), unchanged));
            }
            Step::Executed { executed, never_started } => {
                driver.on_run_reported(executed.id);
                driver.on_executed(now, executed, never_started);
            }
            Step::Described(agent) => driver.on_description(now, agent, true),
            Step::CorosyncConfStored(result) => driver.on_corosync_conf_stored(now, result),
        }
    }
}

impl World {
    /// The monotonic and wall clocks of machine `m`.
    pub fn clock(&self, m: usize) -> Now {
        let machine = &self.machines[m];
        let wall = (WALL_START_MS + self.now).saturating_add_signed(machine.wall_skew);
        Now { mono_ms: self.now - machine.booted_at + MONO_AT_BOOT_MS, wall_ms: wall }
    }

    /// Runs a node's timers only at the deadline that it has requested, so that a forgotten deadline causes a
    /// failure.
    pub(super) fn wake(&mut self, m: usize, process_id: u64) {
        let machine = &mut self.machines[m];
        let is_awaited =
            |process: &&mut Process| machine.process_id == process_id && process.wake_at <= self.now;
        let Some(process) = machine.process.as_mut().filter(is_awaited) else { return };
        process.wake_at = u64::MAX;
        self.run_links(m);
        let now = self.clock(m).mono_ms;
        if self.machines[m].process.as_ref().is_some_and(|process| process.deadline <= now) {
            self.drive(m, Input::Timer);
        }
    }

    pub(super) fn schedule_wake(&mut self, m: usize) {
        let machine = &mut self.machines[m];
        let (offset, process_id) = (machine.booted_at, machine.process_id);
        let Some(process) = &mut machine.process else { return };
        let mono = process.deadline.min(process.links.deadline());
        if mono == u64::MAX {
            return;
        }
        let at = (mono.saturating_sub(MONO_AT_BOOT_MS) + offset).max(self.now);
        if at < process.wake_at {
            process.wake_at = at;
            self.at(at, Event::Wake { m, process_id });
        }
    }

    /// Gives an input to the node on machine `m`.
    pub fn drive(&mut self, m: usize, input: Input) {
        let step = match input {
            Input::Reload { id, corosync } => Step::Reload { id, corosync, unchanged: u8::MAX },
            other => Step::Input(other),
        };
        self.submit_step(m, step);
    }

    /// Submits a step to the node. On a slow processor, steps queue up, while heartbeats keep their priority.
    pub fn submit_step(&mut self, m: usize, step: Step) {
        let machine = &mut self.machines[m];
        let is_free = machine.step_ms == 0 && machine.busy_until.is_none_or(|until| self.now > until);
        if is_free || matches!(step, Step::Start(_)) {
            return self.step_node(m, step);
        }
        let (process_id, until) =
            (machine.process_id, machine.busy_until.unwrap_or(0).max(self.now) + machine.step_ms);
        if let (Step::Input(Input::Timer), Some(process)) = (&step, &mut machine.process) {
            process.deadline = u64::MAX;
            // Every step runs the node's timers, and sets the deadline again.
            if machine.busy_until > Some(self.now) {
                return;
            }
        }
        machine.busy_until = Some(until);
        self.later(until - self.now, move |world| {
            if world.machines[m].process_id == process_id {
                world.step_node(m, step);
            }
        });
    }

    fn step_node(&mut self, m: usize, step: Step) {
        // A client of a stalled node has to wait.
        let resumes_at = self.machines[m].resumes_at();
        if self.now < resumes_at && matches!(step, Step::Input(Input::Request { .. }) | Step::Reload { .. }) {
            self.waiting_clients += 1;
            return self.later(resumes_at - self.now + 1, move |world| {
                world.waiting_clients -= 1;
                world.checks.settled_since = None;
                world.submit_step(m, step);
            });
        }
        let (now, machine) = (self.clock(m), &mut self.machines[m]);
        let (process_id, is_fenced) = (machine.process_id, machine.watchdog.has_read_pill());
        let dies_after = machine.dies_after.filter(|_| matches!(step, Step::Executed { .. }));
        let Some(process) = &mut machine.process else { return };
        self.checks.view_before = process.node().view_id().map_or(0, |v| v.counter);
        let states_before = dies_after.map(|_| process.node().tended());
        let began = self.longest_step.map(|_| processor_time());
        step.apply(now, process, machine.disk.missed);
        let mut effects = Vec::new();
        while let Some(effect) = process.driver.next_effect() {
            match effect {
                Effect::ReadFeeder => process.driver.on_feeder_state(now, is_fenced),
                other => effects.push(other),
            }
        }
        process.deadline = process.driver.deadline().unwrap_or(u64::MAX);
        self.longest_step = self.longest_step.max(began.map(|began| processor_time() - began));
        if let Some(fingerprint) = &mut self.fingerprint {
            fingerprint.add(self.now, m, &effects, process.deadline);
        }
        // Skip the node's own invariants with a planted bug, which the external checkers must catch.
        if self.plan.bug.is_none()
            && let Err(invariant) = process.node().check_invariants()
        {
            Checks::fail(self, format!("an invariant of n{} does not hold: {invariant}", m + 1));
        }
        Checks::after_step(self, m);
        let effects_before_death = dies_after.filter(|count| *count < effects.len());
        for effect in effects.into_iter().take(effects_before_death.unwrap_or(usize::MAX)) {
            if self.machines[m].process_id == process_id {
                self.carry_out(m, effect);
            }
        }
        if effects_before_death.is_some() {
            self.machines[m].dies_after = None;
            self.machines[m].states_at_crash.extend(states_before);
            self.kill_process(m);
            let boot = self.machines[m].boot;
            self.after(50, Event::StartProcess { m, boot });
        }
        self.schedule_wake(m);
    }

    #[deny(clippy::wildcard_enum_match_arm)]
    fn carry_out(&mut self, m: usize, effect: Effect) {
        let process_id = self.machines[m].process_id;
        match effect {
            Effect::Datagram(to, bytes) => self.send_data(m, to, bytes),
            Effect::Advertise(_) if self.now < self.machines[m].advertises_from => {
                self.later(self.machines[m].advertises_from - self.now, move |world| {
                    if world.machines[m].process_id == process_id {
                        world.carry_out(m, effect);
                    }
                });
            }
            Effect::Advertise(beacon) => {
                if let Some(process) = &mut self.machines[m].process {
                    process.links.advertise(beacon);
                }
            }
            Effect::Schedule(request, snapshot, basis, now) => {
                self.checks.schedule_requested(m);
                let options =
                    rhapsody_scheduler::Options { now, live: true, ..rhapsody_scheduler::Options::default() };
                let transition = self.on_other_thread(move || {
                    basis.prepare(rhapsody_scheduler::schedule(&snapshot.write(), &options).transition)
                });
                let slow = self.slow_schedules;
                let delay = if slow { self.rng.between(300, 2500) } else { self.rng.between(1, 5) };
                if slow {
                    self.tally.count(Fault::SlowSchedule);
                }
                self.after(delay, Event::Scheduled { m, process_id, request, transition });
            }
            Effect::Witness(output) => self.witness_output(m, output),
            Effect::Spent(runner) => self.on_other_thread(move || drop(runner)),
            Effect::Persist(seq, document) => {
                let boot = self.machines[m].boot;
                let disk = &mut self.machines[m].disk;
                disk.pending += 1;
                let (slow, refuses) =
                    (self.now < disk.slow_until, self.now < disk.refuses_until || !disk.claim_room());
                let delay = if slow { self.rng.between(2500, 5000) } else { self.rng.between(1, 15) };
                let delay = delay + disk.stalled_until.saturating_sub(self.now);
                if slow {
                    self.tally.count(Fault::DiskSlow);
                }
                if refuses {
                    self.tally.count(Fault::DiskRefused);
                }
                self.after(
                    delay,
                    Event::Stored { m, boot, process_id, seq, document: Box::new(document), ok: !refuses },
                );
            }
            Effect::LeftAlone(resource) => self.log_line(m, || format!("leaves {} alone", resource.id)),
            Effect::KeepLoser(origin, document) => {
                self.log_line(m, || format!("keeps the losing CIB: {origin}"));
                self.lost_documents.push(document.xml);
            }
            Effect::ApplyCorosyncConf(corosync) => {
                let consensus_ms = self.consensus_ms(m, &corosync);
                if let Some(process) = &mut self.machines[m].process {
                    process.links.set_corosync_conf(&corosync, consensus_ms);
                }
            }
            Effect::StoreCorosyncConf(corosync) => self.store_corosync_conf(m, *corosync),
            Effect::Execute(call) => self.execute(m, *call),
            Effect::Describe(resource) => {
                let fixed = self.plan.reloads.then(|| vec!["state".to_owned(), "value".to_owned()]);
                let agent = Agent { name: agent_name(&resource), fixed, secret: Vec::new() };
                self.after(5, Event::Step { m, process_id, step: Step::Described(agent) });
            }
            Effect::Cancel(id) if self.status.is_running(m, id) => self.kill_query(m, id),
            Effect::Cancel(id) => self.cancel(m, id),
            Effect::ReplaceExecutor(_) => self.replace_executor(m),
            Effect::GiveUp(id) => {
                Checks::fail(self, format!("n{} gives up operation {id} of a healthy executor", m + 1))
            }
            Effect::Fence(request) => self.fence(m, *request),
            Effect::Watchdog(lease) => self.grant_lease(m, lease),
            Effect::Remember(key, value) => match value {
                Some(value) => _ = self.machines[m].remembered.insert(key, value),
                None => _ = self.machines[m].remembered.remove(&key),
            },
            Effect::RememberText(key, text) => _ = self.machines[m].remembered.insert(key, text.into_bytes()),
            Effect::Reply(id, response) => self.reply(m, id, response),
            Effect::Event(event) if event.is_elsewhere() => {}
            Effect::Event(event) | Effect::Warning(event) => {
                self.log_line(m, || format!("{}: {}", event.code, event.text));
                Checks::fenced_only_once(self, m, &event);
            }
            Effect::Leave => {
                self.log_line(m, || "left cleanly".to_owned());
                self.close_witness_connection(m);
                let machine = &mut self.machines[m];
                machine.process = None;
                machine.process_id += 1;
                machine.enabled = false;
                machine.remembered.retain(|key, _| key.starts_with(rhapsody_node::KEPT));
                // The executor exits too, and its running operations end with it.
                machine.running.clear();
                machine.unreported.clear();
                machine.purposes.clear();
                self.checks.left(m);
                if self.faults_have_ended {
                    let machine = &mut self.machines[m];
                    machine.enabled = true;
                    let boot = machine.boot;
                    self.after(100, Event::StartProcess { m, boot });
                }
            }
            Effect::Detach(stand_in) => {
                self.log_line(m, || "detached".to_owned());
                self.kill_process(m);
                stand_in.iter().for_each(|stand_in| self.start_stand_in(m, &stand_in.config));
                let (boot, upgrade) = (self.machines[m].boot, self.rng.between(200, 8000));
                self.checks.mark_disturbed(Some(m), self.now + upgrade);
                self.after(upgrade, Event::StartProcess { m, boot });
            }
            Effect::Restart(reason) => {
                self.log_line(m, || format!("restarts itself: {reason}"));
                self.kill_process(m);
                let boot = self.machines[m].boot;
                self.after(50, Event::StartProcess { m, boot });
            }
            // No simulated client asks for a permit, and the feeder is read within the step.
            Effect::Permit(_) | Effect::ReadFeeder => {}
            _ => unreachable!("the lint above rejects an effect without an arm"),
        }
    }

    /// Writes corosync.conf. The write ends no later than a following write of the CIB, because they share a thread.
    fn store_corosync_conf(&mut self, m: usize, corosync: CorosyncConf) {
        let machine = &self.machines[m];
        let (process_id, disk) = (machine.process_id, &machine.disk);
        let delay =
            disk.stalled_until.saturating_sub(self.now) + if self.now < disk.slow_until { 2500 } else { 0 };
        let is_full = self.now < disk.refuses_until;
        let finish = move |world: &mut World| {
            let machine = &mut world.machines[m];
            if machine.process_id != process_id {
                return;
            }
            // The administrator may have installed a newer file meanwhile.
            let is_needed = corosync.version > machine.corosync.version;
            let result =
                if is_needed && is_full { Err("no space left on device".to_owned()) } else { Ok(()) };
            if is_needed && !is_full {
                machine.corosync = corosync;
            }
            world.after(0, Event::Step { m, process_id, step: Step::CorosyncConfStored(result) });
        };
        self.later(delay, finish);
    }

    /// Runs work that the daemon does on another thread. If steps are timed, it uses another thread here too, because
    /// the allocator's cleanup after the work would otherwise count towards the next step.
    fn on_other_thread<T: Send>(&self, work: impl FnOnce() -> T + Send) -> T {
        match self.longest_step {
            None => work(),
            Some(_) => std::thread::scope(|scope| {
                scope.spawn(work).join().unwrap_or_else(|panic| resume_unwind(panic))
            }),
        }
    }

    /// Completes a write of the CIB, which has failed unless `ok`, and reports the result to the node.
    pub(super) fn stored(
        &mut self,
        m: usize,
        boot: u64,
        process_id: u64,
        seq: u64,
        document: Document,
        ok: bool,
    ) {
        let machine = &mut self.machines[m];
        if machine.boot != boot {
            return;
        }
        machine.disk.pending = machine.disk.pending.saturating_sub(1);
        let result = if ok {
            machine.disk.put((process_id, seq), document);
            Ok(())
        } else {
            machine.disk.roll_back((process_id, seq), &document);
            Err("no space left on device".to_owned())
        };
        if machine.process_id == process_id {
            self.drive(m, Input::Persisted { seq, result });
        }
    }
}

/// The processor time of this thread, which excludes other load on the host.
fn processor_time() -> Duration {
    // A large allocation makes the allocator consolidate freed memory. All nodes share the allocator, so this charges
    // each step for its own frees instead of charging the next node.
    drop(std::hint::black_box(Vec::<u8>::with_capacity(4096)));
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}
