//! What goes into a node process and what comes out of it.

mod stand_in;

use super::{Event, Packet, WALL_START_MS, World};
use crate::checks::Checks;
use crate::machine::Process;
use crate::plan::Sent;
use crate::tally::Fault;
#[cfg(debug_assertions)]
use rhapsody_node::format::SPEAKS;
use rhapsody_node::heartbeat::{Beat, usable_consensus_ms};
use rhapsody_node::{Document, Exit, Input, Now, Output};
use rhapsody_watchdog::Announcement;
use rustix::time::{ClockId, clock_gettime};
use std::panic::resume_unwind;
use std::rc::Rc;
use std::time::Duration;

impl World {
    pub fn clock(&self, m: usize) -> Now {
        let machine = &self.machines[m];
        let wall = (WALL_START_MS + self.now).saturating_add_signed(machine.wall_skew);
        Now { mono_ms: self.now - machine.booted_at + 1000, wall_ms: wall }
    }

    /// A node is called when it has asked for it, and no sooner: a deadline that it forgets shows.
    pub(super) fn wake(&mut self, m: usize, life: u64) {
        let machine = &mut self.machines[m];
        let is_awaited = |process: &&mut Process| machine.life == life && process.wake_at <= self.now;
        let Some(process) = machine.process.as_mut().filter(is_awaited) else { return };
        process.wake_at = u64::MAX;
        self.beat(m);
        let now = self.clock(m).mono_ms;
        if self.machines[m].process.as_ref().is_some_and(|process| process.deadline <= now) {
            self.drive(m, Input::Timer);
        }
    }

    pub(super) fn packet(&mut self, m: usize, from: usize, packet: Packet) {
        let now = self.clock(m);
        let machine = &mut self.machines[m];
        let Some(process) = &mut machine.process else { return };
        match packet {
            Packet::Beat(beat) => {
                machine.heard.insert(from, self.now);
                process.heartbeat.take(now.mono_ms, from as u32 + 1, &beat);
                self.beat(m);
            }
            Packet::Datagram(bytes) => self.drive(m, Input::Datagram { from: from as u32 + 1, bytes }),
        }
    }

    /// Programs before protocol version 3 know no `consensus`.
    pub(super) fn set_consensus(&mut self, m: usize, watchdog: Option<Announcement>) {
        let machine = &mut self.machines[m];
        if let Some(process) = machine.process.as_mut().filter(|_| machine.speaks.1 >= 3) {
            let usable =
                usable_consensus_ms(self.plan.consensus_ms, process.node.corosync(), watchdog.as_ref());
            process.heartbeat.set_consensus(usable);
        }
    }

    /// What the heartbeat thread does when it runs.
    fn beat(&mut self, m: usize) {
        let now = self.clock(m);
        let Some(process) = &mut self.machines[m].process else { return };
        let beat = process.heartbeat.due(now.mono_ms);
        let changed = process.heartbeat.changed(now.mono_ms);
        if let Some(mut beat) = beat {
            let peers: Vec<u32> = process.heartbeat.peers().collect();
            if self.plan.writes_beats || self.plan.listener.is_some() {
                match Beat::read(&self.said(m, true, beat.write(), peers.len())) {
                    Some(read) => beat = read,
                    None => Checks::fail(self, format!("a beat of n{} cannot be read", m + 1)),
                }
            }
            let beat = Rc::new(beat);
            for to in peers {
                self.send(m, to as usize - 1, Packet::Beat(beat.clone()));
            }
        }
        if let Some(connectivity) = changed {
            self.drive(m, Input::Connectivity(connectivity));
        }
        self.schedule_wake(m);
    }

    /// These bytes as the program of a machine says them, to so many peers.
    fn said(&mut self, _from: usize, beat: bool, bytes: Vec<u8>, peers: usize) -> Vec<u8> {
        #[cfg(debug_assertions)]
        let later = self.machines[_from].speaks.1 > SPEAKS.1;
        #[cfg(debug_assertions)]
        let bytes = if later { rhapsody_node::format::with_more(&bytes) } else { bytes };
        self.sent_bytes += (bytes.len() * peers) as u64;
        if let Some(listener) = &self.plan.listener {
            let _ = listener.send(Sent { beat, bytes: bytes.clone() });
        }
        bytes
    }

    fn send(&mut self, from: usize, to: usize, packet: Packet) {
        let bytes = || match &packet {
            Packet::Beat(beat) => beat.write().len(),
            Packet::Datagram(bytes) => bytes.len(),
        };
        let uplink = self.network.uplinks.get_mut(&from);
        let Some(queued) = uplink.map_or(Some(0), |uplink| uplink.enqueue(self.now, bytes())) else { return };
        for detour in self.network.ways(from, to, matches!(packet, Packet::Beat(_))).into_iter().flatten() {
            for delay in self.network.carry(&mut self.rng, &mut self.tally, from, to).into_iter().flatten() {
                self.after(queued + detour + delay, Event::Packet { m: to, from, packet: packet.clone() });
            }
        }
    }

    pub(super) fn schedule_wake(&mut self, m: usize) {
        let machine = &mut self.machines[m];
        let (offset, life) = (machine.booted_at, machine.life);
        let Some(process) = &mut machine.process else { return };
        let mono = process.deadline.min(process.heartbeat.deadline());
        if mono == u64::MAX {
            return;
        }
        let at = (mono.saturating_sub(1000) + offset).max(self.now);
        if at < process.wake_at {
            process.wake_at = at;
            self.at(at, Event::Wake { m, life });
        }
    }

    /// On a slow processor inputs queue up, while the heartbeats keep their priority.
    pub fn drive(&mut self, m: usize, input: Input) {
        let machine = &mut self.machines[m];
        let is_free = machine.step_ms == 0 && machine.busy_until.is_none_or(|until| self.now > until);
        if is_free || matches!(input, Input::Start(_)) {
            return self.step_node(m, input);
        }
        let (life, until) = (machine.life, machine.busy_until.unwrap_or(0).max(self.now) + machine.step_ms);
        if let (Input::Timer, Some(process)) = (&input, &mut machine.process) {
            process.deadline = u64::MAX;
            // Every step runs the timers.
            if machine.busy_until > Some(self.now) {
                return;
            }
        }
        machine.busy_until = Some(until);
        self.later(until - self.now, move |world| {
            if world.machines[m].life == life {
                world.step_node(m, input);
            }
        });
    }

    fn step_node(&mut self, m: usize, input: Input) {
        // Who asks a node that stalls has to wait.
        let awake = self.machines[m].paused_until.max(self.machines[m].process_paused_until);
        if self.now < awake && matches!(input, Input::Request { .. } | Input::Reload { .. }) {
            self.insisting += 1;
            return self.later(awake - self.now + 1, move |world| {
                world.insisting -= 1;
                world.checks.calm_since = None;
                world.drive(m, input);
            });
        }
        let now = self.clock(m);
        let dies_after = self.machines[m].dies_after.filter(|_| matches!(input, Input::Executed(_)));
        let Some(process) = &mut self.machines[m].process else { return };
        self.checks.view_before = process.node.view_id().map_or(0, |v| v.counter);
        let tended = dies_after.map(|_| process.node.tended());
        let began = self.longest_step.map(|_| processor_time());
        process.node.handle(now, input);
        process.deadline = process.node.deadline().unwrap_or(u64::MAX);
        self.longest_step = self.longest_step.max(began.map(|began| processor_time() - began));
        let mut outputs = Vec::new();
        while let Some(output) = process.node.next_output() {
            outputs.push(output);
        }
        if let Some(fingerprint) = &mut self.fingerprint {
            fingerprint.add(self.now, m, &outputs, process.deadline);
        }
        // A planted bug has to be caught by the checker that it is for.
        if self.plan.bug.is_none()
            && let Err(invariant) = process.node.check_invariants()
        {
            Checks::fail(self, format!("an invariant of n{} does not hold: {invariant}", m + 1));
        }
        Checks::look(self, m);
        let words = dies_after.filter(|words| *words < outputs.len());
        for output in outputs.into_iter().take(words.unwrap_or(usize::MAX)) {
            self.output(m, output);
        }
        if words.is_some() {
            self.machines[m].dies_after = None;
            self.machines[m].tended.extend(tended);
            self.kill_process(m, false);
            let boot = self.machines[m].boot;
            self.after(50, Event::StartProcess { m, boot });
        }
        self.schedule_wake(m);
    }

    pub(super) fn output(&mut self, m: usize, output: Output) {
        let life = self.machines[m].life;
        match output {
            Output::Datagram { to, bytes } => {
                let bytes = self.said(m, false, bytes, 1);
                self.send(m, to as usize - 1, Packet::Datagram(bytes));
            }
            Output::Advertise(_) if self.now < self.machines[m].advertises_from => {
                self.later(self.machines[m].advertises_from - self.now, move |world| {
                    if world.machines[m].life == life {
                        world.output(m, output);
                    }
                });
            }
            Output::Advertise(beacon) => {
                if let Some(process) = &mut self.machines[m].process {
                    process.heartbeat.advertise(beacon);
                }
            }
            Output::Schedule { request, picture, basis, now } => {
                self.checks.plans(m);
                let options =
                    rhapsody_scheduler::Options { now, live: true, ..rhapsody_scheduler::Options::default() };
                let transition = self.aside(move || {
                    basis.prepare(rhapsody_scheduler::schedule(&picture.write(), &options).transition)
                });
                let slow = self.slow_schedules;
                let delay = if slow { self.rng.between(300, 2500) } else { self.rng.between(1, 5) };
                if slow {
                    self.tally.count(Fault::SlowSchedule);
                }
                self.after(delay, Event::Planned { m, life, request, transition });
            }
            Output::Witness(output) => self.witness_output(m, output),
            Output::Spent(runner) => self.aside(move || drop(runner)),
            Output::Persist { seq, document } => {
                let boot = self.machines[m].boot;
                let disk = &mut self.machines[m].disk;
                disk.pending += 1;
                let (slow, refuses) =
                    (self.now < disk.slow_until, self.now < disk.refuses_until || !disk.takes_room());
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
                    Event::Stored { m, boot, life, seq, document: Box::new(document), ok: !refuses },
                );
            }
            Output::LeftAlone(resource) => self.say(m, || format!("leaves {} alone", resource.id)),
            Output::KeepLoser { origin, document } => {
                self.say(m, || format!("keeps a loser: {origin}"));
                self.kept.push(document.xml);
            }
            Output::CorosyncConf(corosync) => {
                if let Some(process) = &mut self.machines[m].process {
                    process.heartbeat.set_corosync_conf(&corosync);
                }
                self.set_consensus(m, self.with_watchdog(m, Default::default()).watchdog);
                // Unless the operator has put a newer one there meanwhile.
                if corosync.version > self.machines[m].corosync.version {
                    self.machines[m].corosync = *corosync;
                }
            }
            Output::Execute(operation) => self.execute(m, *operation),
            Output::Cancel(id) if self.status.is_running(m, id) => self.kill_query(m, id),
            Output::Cancel(id) => self.cancel(m, id),
            Output::Fence(request) => self.fence(m, *request),
            Output::Watchdog(lease) => self.grant_lease(m, lease),
            Output::Remember { key, value } => {
                let remembered = &mut self.machines[m].remembered;
                match value {
                    Some(value) => remembered.insert(key, value),
                    None => remembered.remove(&key),
                };
            }
            Output::Reply { id, response } => self.reply(m, id, response),
            Output::Event(event) if event.is_elsewhere() => {}
            Output::Event(event) => {
                self.say(m, || format!("{}: {}", event.code, event.text));
                Checks::fences_once(self, m, &event);
            }
            Output::Exit(Exit::Left) => {
                self.say(m, || "left in order".to_owned());
                self.close_witness_connection(m);
                let machine = &mut self.machines[m];
                machine.process = None;
                machine.life += 1;
                machine.enabled = false;
                machine.remembered.retain(|key, _| key.starts_with(rhapsody_node::KEPT));
                self.checks.left(m);
                if self.end_of_faults {
                    let machine = &mut self.machines[m];
                    machine.enabled = true;
                    let boot = machine.boot;
                    self.after(100, Event::StartProcess { m, boot });
                }
            }
            Output::Exit(Exit::Detached) => {
                self.say(m, || "detached".to_owned());
                self.start_stand_in(m);
                self.kill_process(m, false);
                let (boot, upgrade) = (self.machines[m].boot, self.rng.between(200, 8000));
                self.checks.hurt(Some(m), self.now + upgrade);
                self.after(upgrade, Event::StartProcess { m, boot });
            }
            Output::Exit(Exit::Outlive(life)) => {
                self.machines[m].incarnation = life;
                self.output(m, Output::Exit(Exit::Restart { reason: "a later life is known".to_owned() }));
            }
            Output::Exit(Exit::Restart { reason }) => {
                self.say(m, || format!("restarts itself: {reason}"));
                self.kill_process(m, false);
                let boot = self.machines[m].boot;
                self.after(50, Event::StartProcess { m, boot });
            }
        }
    }

    /// What the daemon does on another thread. So it is here where steps are timed: else the allocator would tidy up
    /// after it in the next one.
    fn aside<T: Send>(&self, work: impl FnOnce() -> T + Send) -> T {
        match self.longest_step {
            None => work(),
            Some(_) => std::thread::scope(|scope| {
                scope.spawn(work).join().unwrap_or_else(|panic| resume_unwind(panic))
            }),
        }
    }

    pub(super) fn stored(&mut self, m: usize, boot: u64, life: u64, seq: u64, document: Document, ok: bool) {
        let machine = &mut self.machines[m];
        if machine.boot != boot {
            return;
        }
        machine.disk.pending = machine.disk.pending.saturating_sub(1);
        let result = if ok {
            machine.disk.put((life, seq), document);
            Ok(())
        } else {
            machine.disk.take_back((life, seq), &document);
            Err("no space left on device".to_owned())
        };
        if machine.life == life {
            self.drive(m, Input::Persisted { seq, result });
        }
    }
}

/// Of this thread: it does not count what else the machine does meanwhile.
fn processor_time() -> Duration {
    // Asked for a large piece, the allocator tidies up what was freed. All nodes share it: so each step pays for
    // its own, and not the next node for all.
    drop(std::hint::black_box(Vec::<u8>::with_capacity(4096)));
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}
