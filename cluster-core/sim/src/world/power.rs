//! Powers machines on and off, pauses them, and starts and kills their node processes.

use super::{Event, Step, World};
use crate::checks::Checks;
use crate::machine::Process;
use crate::tally::Fault;
use rhapsody_node::driver::{Driver, OWN_KEYS, Resumed};
use rhapsody_node::links::PeerLinks;
use rhapsody_node::{Config, Incarnation, OpStatus, OperationId, Start};

impl World {
    /// Switches a machine on if one of its supplies has power, and schedules the start of its node process.
    pub fn boot(&mut self, m: usize) {
        let machine = &mut self.machines[m];
        if machine.powered || machine.supplies == [false; 2] {
            return;
        }
        machine.powered = true;
        machine.boot += 1;
        machine.booted_at = self.now;
        machine.enabled = true;
        let boot = machine.boot;
        if boot > 1 {
            self.tally.count(Fault::Restart);
        }
        self.checks.booted(m);
        self.log_line(m, || "power on".to_owned());
        let delay = self.rng.between(5, 60);
        self.after(delay, Event::StartProcess { m, boot });
    }

    /// Cuts a machine's power. Everything but the synced content of its disk is lost.
    pub fn power_off(&mut self, m: usize, reason: &str) {
        let machine = &mut self.machines[m];
        if !machine.powered {
            return;
        }
        machine.powered = false;
        machine.process = None;
        machine.process_id += 1;
        machine.boot += 1;
        machine.remembered.clear();
        (machine.watchdog.armed, machine.watchdog.hung_until) = (None, 0);
        machine.states_at_crash.clear();
        machine.running.clear();
        machine.unreported.clear();
        machine.purposes.clear();
        machine.executor_stalls = false;
        machine.active.clear();
        machine.stopped.clear();
        machine.last_received.clear();
        machine.deferred.clear();
        machine.paused_until = 0;
        machine.process_paused_until = 0;
        if machine.disk.pending > 0 {
            machine.disk.pending = 0;
            self.tally.count(Fault::DiskForgot);
            let stored = machine.disk.stored.as_ref().map(|document| (document.admin_epoch, document.epoch));
            // First record the versions that views have put in force since the last periodic check.
            (0..self.plan.nodes).for_each(|other| Checks::same_configuration(self, other));
            self.checks.forget_versions_above(stored.unwrap_or_default());
        }
        let now = self.now;
        self.checks.mark_disturbed(Some(m), now + 3000);
        self.log_line(m, || format!("POWER OFF ({reason})"));
        self.checks.powered_off(m);
        if self.machines.iter().all(|machine| !machine.powered) {
            // A version that only some disks have may be reused too, because the other machines may boot first.
            let stored = self.machines.iter().filter_map(|machine| machine.disk.stored.as_ref());
            let versions = stored.map(|document| (document.admin_epoch, document.epoch));
            self.checks.forget_versions_above(versions.clone().min().unwrap_or_default());
            self.checks.forget_unstored_versions(versions.max().unwrap_or_default());
        }
    }

    pub fn pause_machine(&mut self, m: usize, ms: u64) {
        self.pause(m, ms, false);
    }

    /// Pauses only the node process. Agents and the watchdog's feeder keep running.
    pub fn pause_process(&mut self, m: usize, ms: u64) {
        self.pause(m, ms, true);
    }

    fn pause(&mut self, m: usize, ms: u64, only_process: bool) {
        let (now, machine) = (self.now, &mut self.machines[m]);
        if !machine.powered || (only_process && !machine.is_up()) {
            return;
        }
        let until = if only_process { &mut machine.process_paused_until } else { &mut machine.paused_until };
        // Never shorten a pause: a freeze that ended early would set the clocks back afterwards.
        *until = (now + ms).max(*until);
        self.tally.count(if only_process { Fault::ProcessPause } else { Fault::Pause });
        self.checks.paused(m, now);
        self.checks.mark_disturbed(Some(m), now + ms + 2000);
        self.after(ms, Event::PauseEnd { m });
    }

    /// Pauses the machine together with its clocks, so that it cannot measure the pause.
    pub fn freeze(&mut self, m: usize, ms: u64) {
        let boot = self.machines[m].boot;
        self.later(ms, move |world| {
            let machine = &mut world.machines[m];
            if machine.powered && machine.boot == boot {
                machine.booted_at += ms;
                machine.wall_skew -= ms as i64;
                world.checks.resumed_from_freeze(m, world.now);
            }
        });
        self.pause_machine(m, ms);
    }

    /// Kills the node process. The executor and its operations survive.
    pub fn kill_process(&mut self, m: usize) {
        self.kill(m, false);
    }

    /// Kills the node process and the executor, so that the results of running operations are lost.
    pub fn kill_process_and_executor(&mut self, m: usize) {
        self.kill(m, true);
    }

    pub(crate) fn kill(&mut self, m: usize, executor_too: bool) {
        self.close_witness_connection(m);
        let machine = &mut self.machines[m];
        let Some(process) = machine.process.take() else { return };
        machine.states_at_crash.push(process.node().tended());
        machine.process_id += 1;
        if executor_too {
            for running in machine.running.values_mut() {
                running.is_orphaned = true;
            }
            for executed in &mut machine.unreported {
                executed.status = OpStatus::Lost;
            }
        }
        self.log_line(m, || if executor_too { "EXECUTOR KILLED" } else { "NODE PROCESS KILLED" }.to_owned());
    }

    pub(super) fn config(&self, m: usize, incarnation: Incarnation) -> Config {
        let machine = &self.machines[m];
        Config {
            id: machine.id,
            cluster_name: "sim".to_owned(),
            incarnation,
            corosync: machine.corosync.clone(),
            version: "sim".to_owned(),
            have_watchdog: false,
            speaks: machine.speaks,
            cores: 8,
            bug: self.plan.bug,
        }
    }

    pub(super) fn start_process(&mut self, m: usize) {
        let machine = &self.machines[m];
        if machine.process.is_some() || !machine.powered || !machine.enabled || !self.arm_watchdog(m) {
            return;
        }
        let machine = &mut self.machines[m];
        let text = |key: &str| String::from_utf8(machine.remembered.get(key)?.clone()).ok();
        // The checkers compare incarnations with the time of the run, so that is the clock here.
        let resumed = Resumed::new(self.now + 1, Some(machine.incarnation), text);
        (machine.process_id, machine.incarnation) = (machine.process_id + 1, resumed.incarnation());
        self.checks.must_not_be_fenced.remove(&m);
        let config = self.config(m, resumed.incarnation());
        let links = PeerLinks::new(&config, self.consensus_ms(m, &config.corosync));
        self.log_line(m, || format!("node process starts, incarnation {}", config.incarnation));
        let (machine, mut driver) = (&mut self.machines[m], Driver::new(config, resumed));
        machine.purposes.iter().for_each(|(id, purpose)| driver.adopt(*id, purpose.clone()));
        let mut remembered = machine.remembered.clone();
        remembered.retain(|key, _| !key.starts_with(OWN_KEYS));
        let start = Start {
            document: machine.disk.stored.clone(),
            lost: machine.disk.lost,
            added: machine.disk.added,
            edited: machine.disk.edited,
            remembered,
            ..Start::default()
        };
        let (sessions, wake_at, deadline) = (Default::default(), u64::MAX, u64::MAX);
        machine.process = Some(Process { driver, links, sessions, wake_at, deadline, checked_cib: None });
        let boot = machine.boot;
        let waiting: Vec<OperationId> = machine.unreported.iter().map(|e| e.id).collect();
        self.submit_step(m, Step::Start(Box::new(self.with_watchdog(m, start))));
        Checks::state_survives_crash(self, m);
        for id in waiting {
            self.after(1, Event::Result { m, boot, id });
        }
    }

    pub(super) fn pause_ends(&mut self, m: usize) {
        let machine = &mut self.machines[m];
        if self.now < machine.paused_until || self.now < machine.process_paused_until {
            return;
        }
        let process_id = machine.process_id;
        let deferred = std::mem::take(&mut machine.deferred);
        self.log_line(m, || format!("runs again, {} events waited", deferred.len()));
        self.at(self.now, Event::Wake { m, process_id });
        for event in deferred {
            self.at(self.now, event);
        }
        self.checks.resumed(m, self.now);
    }
}
