//! Carries out the driver's effects, up to the end of this process.

use super::agents::Step;
use super::{Shell, now, thresholds};
use crate::executor::protocol::{OperationResult, Run};
use crate::{clock, log, stand_in};
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_node::Input;
use rhapsody_node::driver::{Effect, StandIn};
use rhapsody_protocol::{Event, EventData};
use std::time::Duration;

/// How long a process that exits cleanly waits for the write of a new corosync.conf.
const LAST_WRITE_TIMEOUT: Duration = Duration::from_secs(5);

/// Why this process exits.
#[derive(Clone, Copy, PartialEq)]
enum Exit {
    /// The executor stays, and starts another node process.
    Restart,
    /// The executor exits too.
    Shutdown,
    /// The executor exits too, but keeps its state for the next core.
    Detach,
}

impl Shell {
    /// Handles one input and all that follows from it. Returns the exit code if the process is to end.
    pub(super) fn handle(&mut self, input: Input) -> Option<i32> {
        self.driver.on_input(now(), input);
        self.carry_out_effects()
    }

    pub(super) fn carry_out_effects(&mut self) -> Option<i32> {
        while let Some(effect) = self.driver.next_effect() {
            if let Some(code) = self.carry_out(effect) {
                return Some(code);
            }
        }
        None
    }

    #[deny(clippy::wildcard_enum_match_arm)]
    fn carry_out(&mut self, effect: Effect) -> Option<i32> {
        match effect {
            Effect::Datagram(to, bytes) => self.links.send(to, bytes),
            Effect::Witness(output) => self.witness.carry_out(output),
            Effect::Advertise(beacon) => self.links.advertise(beacon),
            Effect::Schedule(request, snapshot, basis, now) => {
                self.workers.schedule(request, snapshot, basis, now)
            }
            Effect::Spent(runner) => self.workers.free(runner),
            Effect::Persist(seq, document) => self.workers.persist(seq, document),
            Effect::KeepLoser(origin, document) => self.workers.keep_loser(origin, document),
            Effect::Execute(call) => {
                self.service_events.on_operation(&call.operation);
                let step = self.agents.execute(&call.operation, call.purpose, call.start_before_ms);
                self.advance(step);
            }
            Effect::Describe(resource) => {
                let step = self.agents.describe(*resource);
                self.advance(step);
            }
            Effect::ReadFeeder => {
                self.driver
                    .on_feeder_state(now(), self.feeder.as_ref().is_some_and(|feeder| feeder.is_fenced()));
            }
            Effect::Fence(request) => {
                let step = self.agents.fence(&request);
                self.advance(step);
            }
            Effect::Cancel(id) => self.executor.cancel(self.agents.run_of(id)),
            Effect::ReplaceExecutor(id) => self.executor.kill(id),
            Effect::GiveUp(id) => {
                self.finished(
                    id,
                    &OperationResult { lost: true, ..OperationResult::not_started("the result is unknown") },
                );
            }
            Effect::LeftAlone(resource) => {
                self.service_events.forget(&resource.id);
                if matches!(resource.class.as_str(), "systemd" | "service") {
                    crate::systemd::unit::leave_alone(&resource.agent);
                }
            }
            Effect::Watchdog(lease) => self.feeder.iter_mut().for_each(|feeder| feeder.grant(lease)),
            Effect::Permit(event) => self.permits.deliver(&event),
            Effect::Remember(key, value) => {
                self.executor.remember(key, value.map(|bytes| BASE64_STANDARD.encode(bytes)));
            }
            Effect::RememberText(key, text) => self.executor.remember(key, Some(text)),
            Effect::Reply(id, response) => self.reply(id, response),
            Effect::Event(event) => self.publish(event),
            Effect::Warning(event) => {
                log::warning(&event.text);
                self.publish(event);
            }
            Effect::ApplyCorosyncConf(corosync) => self.apply_corosync_conf(&corosync),
            Effect::StoreCorosyncConf(corosync) => self.workers.store_corosync_conf(*corosync),
            Effect::Leave => {
                let _ = std::fs::remove_file(self.paths.corosync_conf_in_force());
                self.prepare_exit(Exit::Shutdown);
                return Some(0);
            }
            Effect::Detach(stand_in) => {
                log::info("detached: resources keep running");
                stand_in.into_iter().for_each(|stand_in| self.start_stand_in(*stand_in));
                self.prepare_exit(Exit::Detach);
                return Some(0);
            }
            Effect::Restart(reason) => return Some(self.restart(&reason)),
            _ => unreachable!("the lint above rejects an effect without an arm"),
        }
        None
    }

    pub(super) fn send_run(&mut self, run: Run) {
        let limit_ms = run.command.timeout_ms.saturating_add(2 * run.command.grace_ms);
        self.driver.on_run_sent(clock::mono_ms(), run.id, limit_ms);
        self.executor.run(run);
    }

    /// Passes the result of a run on. The caller must carry out the effects.
    pub(super) fn finished(&mut self, id: u64, result: &OperationResult) {
        self.driver.on_run_reported(id);
        self.executor.acknowledge(id);
        if !self.alerts.finished(id, &result.finished)
            && let Some(step) = self.agents.finished(id, result)
        {
            self.advance(step);
        }
    }

    fn advance(&mut self, step: Step) {
        match step {
            Step::Run(run) => self.send_run(*run),
            Step::Executed { executed, never_started } => {
                self.driver.on_executed(now(), executed, never_started)
            }
            Step::Fenced { id, result } => self.driver.on_input(now(), Input::Fenced { id, result }),
            Step::Described { agent, has_metadata } => {
                if let Some(bytes) = self.agents.descriptions.take_if_changed() {
                    self.workers.cache(self.paths.descriptions(), bytes);
                }
                self.driver.on_description(now(), agent, has_metadata);
            }
        }
    }

    /// Prepares for a restart by the executor. Returns the exit code.
    pub(super) fn restart(&mut self, reason: &str) -> i32 {
        log::warning(format!("the node process starts again: {reason}"));
        self.prepare_exit(Exit::Restart);
        1
    }

    fn start_stand_in(&mut self, StandIn { config, members, .. }: StandIn) {
        let settings = stand_in::Settings {
            id: config.id,
            incarnation: config.incarnation,
            cluster_name: config.cluster_name,
            corosync: config.corosync,
            consensus_ms: self.setup.usable_consensus_ms(self.feeder.as_ref()),
            members,
            addresses: self.addresses.clone(),
            authkey: self.setup.authkey.clone(),
            encrypted: self.setup.encrypted,
        };
        if let Err(error) = stand_in::handover::start(&settings, &self.links.stop()) {
            log::warning(format!("no stand-in sends heartbeats while the core is away: {error:#}"));
        }
    }

    fn prepare_exit(&mut self, exit: Exit) {
        self.permits.revoke_all();
        self.links.stop();
        if exit != Exit::Restart {
            self.deliver_last_alerts();
            if self.driver.is_storing_corosync_conf() {
                self.workers.await_writes(LAST_WRITE_TIMEOUT);
            }
            self.executor.leave(exit == Exit::Detach);
        }
        self.clients.flush();
    }

    fn publish(&mut self, mut event: Event) {
        let node = self.driver.node();
        thresholds::annotate(&mut event, node.configuration());
        let event = self.recent.add(event);
        let id_of =
            |name: &str| node.corosync().nodes.iter().find(|peer| peer.name == name).map(|peer| peer.id);
        self.alerts.on_event(&event, node.configuration(), id_of);
        self.workers.write_line(event);
    }

    /// Publishes an event of the daemon itself, and also logs it as a warning.
    pub(super) fn warning_event(&mut self, text: String, data: EventData) {
        log::warning(&text);
        self.event(text, data);
    }

    pub(super) fn event(&mut self, text: String, data: EventData) {
        let now = now();
        self.publish(Event { wall_ms: now.wall_ms, mono_ms: now.mono_ms, ..Event::new(text, data) });
    }
}
