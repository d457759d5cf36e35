//! Carries out the driver's effects: sends datagrams, has the executor run agents, and publishes events.

use super::agents::Step;
use super::feeder_link::FeederLink;
use super::{Shell, now, thresholds};
use crate::executor::protocol::{OperationResult, Run};
use crate::{clock, log, systemd};
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_node::Input;
use rhapsody_node::driver::Effect;
use rhapsody_protocol::{Event, EventData};
use rhapsody_transition::ActionResource;

impl Shell {
    /// Handles one input and all that follows from it. Returns the exit code if the process is to end.
    pub(super) fn handle(&mut self, input: Input) -> Option<i32> {
        self.driver.on_input(now(), input);
        self.carry_out_effects()
    }

    pub(super) fn carry_out_effects(&mut self) -> Option<i32> {
        while let Some(effect) = self.driver.next_effect() {
            // Any other effect, such as a reply or an exit, may rely on a value that was saved before it.
            if !matches!(effect, Effect::Remember(..) | Effect::Execute(_) | Effect::Event(_)) {
                self.executor.end_batch();
            }
            if let Some(code) = self.carry_out(effect) {
                return Some(code);
            }
        }
        None
    }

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
            Effect::Execute(mut call) => {
                self.decide_about_leftovers(&mut call.operation);
                self.service_events.on_operation(&call.operation);
                if let ("stop", _) | ("monitor", 0) =
                    (call.operation.task.as_str(), call.operation.interval_ms)
                {
                    self.forget_protection(&call.operation.resource);
                }
                let step = self.agents.execute(&call.operation, call.purpose, call.start_before_ms);
                self.advance(step);
            }
            Effect::Describe(resource) => {
                let step = self.agents.describe(*resource);
                self.advance(step);
            }
            Effect::ReadFeeder => self.report_feeder_state(),
            Effect::Fence(request) => {
                let step = self.agents.fence(&request);
                self.advance(step);
            }
            Effect::Cancel(id) => self.executor.cancel(self.agents.run_of(id)),
            Effect::ReplaceExecutor(id) => self.executor.kill(id),
            Effect::GiveUp(id) => self.report_lost_run(id),
            Effect::LeftAlone(resource) => self.stop_managing(&resource),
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
            Effect::Leave => return Some(self.leave()),
            Effect::Detach(stand_in) => return Some(self.detach(stand_in)),
            Effect::Restart(reason) => return Some(self.restart(&reason)),
        }
        None
    }

    fn report_feeder_state(&mut self) {
        self.driver.on_feeder_state(now(), self.feeder.as_ref().is_some_and(FeederLink::is_fenced));
    }

    fn report_lost_run(&mut self, id: u64) {
        let result = OperationResult { lost: true, ..OperationResult::not_started("the result is unknown") };
        self.on_run_finished(id, &result);
    }

    /// Ends the watch on a resource that may keep running, and returns its unit to systemd's control.
    fn stop_managing(&mut self, resource: &ActionResource) {
        self.service_events.forget(&resource.id);
        self.forget_protection(resource);
        if matches!(resource.class.as_str(), "systemd" | "service") {
            systemd::unit::leave_alone(&resource.agent);
        }
    }

    pub(super) fn send_run(&mut self, run: Run) {
        // After the timeout, one grace period follows SIGTERM and another follows SIGKILL.
        let limit_ms = run.command.timeout_ms.saturating_add(2 * run.command.grace_ms);
        self.driver.on_run_sent(clock::mono_ms(), run.id, limit_ms);
        self.executor.run(run);
    }

    /// Passes the result of a run to the alerts or to the agents. The caller must carry out the effects.
    pub(super) fn on_run_finished(&mut self, id: u64, result: &OperationResult) {
        self.driver.on_run_reported(id);
        self.executor.acknowledge(id);
        if !self.alerts.finished(id, &result.finished, crate::clock::mono_ms())
            && let Some(step) = self.agents.finished(id, result)
        {
            if matches!(step, Step::Executed { .. }) {
                self.note_protection(&result.finished.stdout);
                self.note_survivors(&result.finished.stdout);
            }
            self.advance(step);
        }
    }

    /// Continues the call of an agent: starts its next run, or gives its result to the driver.
    fn advance(&mut self, step: Step) {
        match step {
            Step::Run(run) => self.send_run(*run),
            Step::Executed { executed, never_started } => {
                self.driver.on_executed(now(), executed, never_started)
            }
            Step::Fenced { id, result } => self.driver.on_input(now(), Input::Fenced { id, result }),
            Step::Described { agent, has_metadata } => {
                if let Some(bytes) = self.agents.descriptions.take_if_changed() {
                    self.workers.write_cache(self.paths.descriptions(), bytes);
                }
                self.driver.on_description(now(), agent, has_metadata);
            }
        }
    }

    /// Numbers an event, and passes it to the subscribers, the alerts and the journal.
    fn publish(&mut self, mut event: Event) {
        let node = self.driver.node();
        thresholds::annotate(&mut event, node.configuration());
        let event = self.recent_events.add(event);
        let id_of =
            |name: &str| node.corosync().nodes.iter().find(|peer| peer.name == name).map(|peer| peer.id);
        self.alerts.on_event(&event, node.configuration(), id_of);
        self.workers.write_to_journal(event);
    }

    /// Publishes an event of the daemon itself, and also logs it as a warning.
    pub(super) fn publish_warning(&mut self, text: String, data: EventData) {
        log::warning(&text);
        self.publish_event(text, data);
    }

    /// Publishes an event of the daemon itself.
    pub(super) fn publish_event(&mut self, text: String, data: EventData) {
        let now = now();
        self.publish(Event { wall_ms: now.wall_ms, mono_ms: now.mono_ms, ..Event::new(text, data) });
    }
}
