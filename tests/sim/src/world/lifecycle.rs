//! Starts and ends node processes.

use super::{Event, Step, Stream, World};
use crate::checks::Checks;
use crate::machine::{Machine, Process};
use rhapsody_node::driver::{Driver, OWN_KEYS, Resumed, StandIn};
use rhapsody_node::links::PeerLinks;
use rhapsody_node::{Config, Incarnation, KEPT, OpStatus, Start};
use std::collections::BTreeMap;

/// The time in which the service manager restarts a node process.
const RESTART_MS: u64 = 50;
/// After the end of the faults, a node that leaves the cluster is started again after this time.
const REJOIN_MS: u64 = 100;
/// The longest time for which a node stays detached.
pub(crate) const UPGRADE_MAX_MS: u64 = 8000;

impl World {
    /// Starts the node process after `ms` milliseconds, unless the machine loses power before.
    pub(crate) fn start_process_after(&mut self, m: usize, ms: u64) {
        let boot = self.machines[m].boot;
        self.after(ms, Event::StartProcess { m, boot });
    }

    /// Starts the node process, with the state that the disk and the executor have preserved.
    pub(super) fn start_process(&mut self, m: usize) {
        let machine = &self.machines[m];
        if machine.process.is_some() || !machine.powered || !machine.enabled || !self.arm_watchdog(m) {
            return;
        }
        let machine = &mut self.machines[m];
        let saved_text = |key: &str| String::from_utf8(machine.remembered.get(key)?.clone()).ok();
        // The checkers compare incarnations with the time of the run, so that is the clock here.
        let resumed = Resumed::new(self.now + 1, Some(machine.incarnation), saved_text);
        machine.process_id += 1;
        machine.incarnation = resumed.incarnation();
        let boot = machine.boot;
        self.checks.must_not_be_fenced.remove(&m);
        self.log_line(m, || format!("node process starts, incarnation {}", resumed.incarnation()));
        let process = self.new_process(m, resumed);
        self.machines[m].process = Some(process);

        let waiting_results = self.unreported_ids(m);
        let start = self.with_watchdog(m, preserved_state(&self.machines[m]));
        self.submit_step(m, Step::Start(Box::new(start)));
        Checks::state_survives_crash(self, m);
        Checks::dropped_records_are_logged(self, m);
        if self.names.failing.contains(&m) {
            self.report_lookups(m);
        }
        for id in waiting_results {
            self.after(1, Event::Result { m, boot, id });
        }
    }

    /// A process that has adopted the executor's operations, and has not taken a step yet.
    fn new_process(&self, m: usize, resumed: Resumed) -> Process {
        let config = self.node_config(m, resumed.incarnation());
        let links = PeerLinks::new(&config, self.consensus_ms(m, &config.corosync));
        let mut driver = Driver::new(config, resumed);
        for (id, purpose) in &self.machines[m].purposes {
            driver.adopt(*id, purpose.clone());
        }
        Process {
            driver,
            links,
            sessions: BTreeMap::new(),
            wake_at: u64::MAX,
            deadline: u64::MAX,
            checked_cib: None,
        }
    }

    pub(super) fn node_config(&self, m: usize, incarnation: Incarnation) -> Config {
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

    /// Kills the node process. The executor and its operations survive.
    pub fn kill_process(&mut self, m: usize) {
        if self.end_process(m) {
            self.log_line(m, || "NODE PROCESS KILLED".to_owned());
        }
    }

    /// Kills the node process and the executor, so that the results of running operations are lost.
    pub fn kill_process_and_executor(&mut self, m: usize) {
        if !self.end_process(m) {
            return;
        }
        let machine = &mut self.machines[m];
        for running in machine.running.values_mut() {
            running.is_orphaned = true;
        }
        for executed in &mut machine.unreported {
            executed.status = OpStatus::Lost;
        }
        self.log_line(m, || "EXECUTOR KILLED".to_owned());
    }

    /// Ends the node process abruptly, and returns whether there was one.
    fn end_process(&mut self, m: usize) -> bool {
        self.close_witness_connection(m);
        let machine = &mut self.machines[m];
        let Some(process) = machine.process.take() else { return false };
        machine.states_at_crash.push(process.node().tended());
        machine.process_id += 1;
        true
    }

    /// Kills the node process, and lets the service manager start the next one.
    pub(super) fn restart_process(&mut self, m: usize) {
        self.kill_process(m);
        self.start_process_after(m, RESTART_MS);
    }

    /// Ends the node process and the executor after a clean shutdown.
    pub(super) fn leave(&mut self, m: usize) {
        self.log_line(m, || "left cleanly".to_owned());
        self.close_witness_connection(m);
        let machine = &mut self.machines[m];
        machine.process = None;
        machine.process_id += 1;
        machine.remembered.retain(|key, _| key.starts_with(KEPT));
        machine.clear_operations();
        // The cluster settles only with all nodes, so a node must not stay away after the end of the faults.
        machine.enabled = self.faults_have_ended;
        self.checks.left(m);
        self.checks.records.forget_holder(m);
        if self.faults_have_ended {
            // A failed stop can delay the shutdown far beyond the planned end of its fault.
            self.checks.mark_disturbed(Some(m), self.now);
            self.start_process_after(m, REJOIN_MS);
        }
    }

    /// Ends the node process for the duration of an upgrade. Its resources keep running.
    pub(super) fn detach(&mut self, m: usize, stand_in: Option<&StandIn>) {
        self.log_line(m, || "detached".to_owned());
        self.kill_process(m);
        if let Some(stand_in) = stand_in {
            self.start_stand_in(m, &stand_in.config);
        }
        let upgrade_ms = self.draws(Stream::Machine(m)).between(200, UPGRADE_MAX_MS);
        self.checks.mark_disturbed(Some(m), self.now + upgrade_ms);
        self.start_process_after(m, upgrade_ms);
    }
}

/// The state that a starting node finds on its disk and in the executor.
fn preserved_state(machine: &Machine) -> Start {
    let mut remembered = machine.remembered.clone();
    // These keys belong to the driver, not to the node.
    remembered.retain(|key, _| !key.starts_with(OWN_KEYS));
    Start {
        document: machine.disk.stored.clone(),
        lost: machine.disk.lost,
        added: machine.disk.added,
        edited: machine.disk.edited,
        remembered,
        ..Start::default()
    }
}
