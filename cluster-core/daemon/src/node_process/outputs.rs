//! What the machine wants is carried out, up to the end of this process.

use super::agents::{self, Agents};
use super::{OPERATION_STEP, OWN, Shell, now, thresholds};
use crate::{log, stand_in};
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_node::{Exit, FenceResult, Input, Output};
use rhapsody_protocol::{Event, EventData};

impl Shell {
    /// One input, then everything that comes of it.
    pub(super) fn handle(&mut self, input: Input) -> Option<i32> {
        self.at_once.push_back(input);
        while let Some(input) = self.at_once.pop_front() {
            self.machine.handle(now(), input);
            while let Some(event) = self.machine.next_permit_event() {
                self.permits.deliver(&event);
            }
            while let Some(output) = self.machine.next_output() {
                if let Some(code) = self.carry_out(output) {
                    return Some(code);
                }
            }
        }
        None
    }

    fn carry_out(&mut self, output: Output) -> Option<i32> {
        match output {
            Output::Datagram { to, bytes } => self.links.send(to, bytes),
            Output::Witness(output) => self.witness.carry_out(output),
            Output::Advertise(beacon) => self.links.advertise(beacon),
            Output::Schedule { request, picture, basis, now } => {
                self.workers.schedule(request, picture, basis, now)
            }
            Output::Spent(runner) => self.workers.free(runner),
            Output::Persist { seq, document } => self.workers.persist(seq, document),
            Output::KeepLoser { origin, document } => self.workers.keep_loser(origin, document),
            Output::Execute(operation) => {
                if operation.id >= self.operations_reserved {
                    self.operations_reserved = operation.id + OPERATION_STEP;
                    let reserved = Some(self.operations_reserved.to_string());
                    self.executor.remember(format!("{OWN}next_operation"), reserved);
                }
                self.service_events.on_operation(&operation);
                self.begin_run(|agents| agents.execute(&operation));
                if let Some(run) = self.agents.ask_beforehand(&operation) {
                    self.executor.run(run);
                }
            }
            Output::Cancel(id) => match self.agents.cancelled(id) {
                Some(answer) => self.at_once.push_back(answer),
                None => self.executor.cancel(self.agents.fence_run(id).unwrap_or(id)),
            },
            Output::LeftAlone(resource) => {
                self.service_events.forget(&resource.id);
                if matches!(resource.class.as_str(), "systemd" | "service") {
                    crate::systemd::unit::leave_alone(&resource.agent);
                }
            }
            Output::Fence(request) => {
                match self.machine.sbd_refusal(&request).or_else(|| self.feeder.as_ref()?.fencing_refusal()) {
                    Some(reason) => {
                        let result = FenceResult::NotRun { reason };
                        self.at_once.push_back(Input::Fenced { id: request.id, result });
                    }
                    None => self.begin_run(|agents| agents.fence(&request)),
                }
            }
            Output::Watchdog(lease) => self.feeder.iter_mut().for_each(|feeder| feeder.grant(lease)),
            Output::Remember { key, value } => {
                self.executor.remember(key, value.map(|bytes| BASE64_STANDARD.encode(bytes)));
            }
            Output::Reply { id, response } => self.reply(id, response),
            Output::Event(event) => {
                self.publish(event);
                self.look_for_the_missed();
            }
            Output::CorosyncConf(corosync) => self.take_corosync_conf(&corosync),
            Output::Exit(exit) => return self.exit(exit),
        }
        None
    }

    fn begin_run(&mut self, plan: impl FnOnce(&mut Agents) -> agents::Begun) {
        match plan(&mut self.agents) {
            agents::Begun::Run(run) => self.executor.run(*run),
            agents::Begun::Answered(input) => self.at_once.push_back(*input),
        }
        if let Some(devices) = self.agents.devices_to_remember() {
            self.executor.remember(format!("{OWN}stonith"), Some(devices));
        }
    }

    pub(super) fn exit(&mut self, exit: Exit) -> Option<i32> {
        match exit {
            Exit::Left => {
                let _ = std::fs::remove_file(self.paths.corosync_conf_in_force());
                self.end(Some(false));
                Some(0)
            }
            Exit::Detached => {
                log::info("detached: resources keep running");
                self.start_stand_in();
                self.end(Some(true));
                Some(0)
            }
            Exit::Outlive(life) => {
                self.executor.remember(format!("{OWN}incarnation"), Some(life.to_string()));
                self.exit(Exit::Restart {
                    reason: "the other nodes know a later incarnation of this node".to_owned(),
                })
            }
            Exit::Restart { reason } => {
                log::warning(format!("the node process starts again: {reason}"));
                self.end(None);
                Some(1)
            }
        }
    }

    fn start_stand_in(&mut self) {
        let Some(view) = self.machine.belief().view.filter(|view| view.version >= stand_in::VERSION) else {
            return;
        };
        let Some(incarnation) = view.members.get(&self.setup.id).map(|own| own + 1) else { return };
        self.executor.remember(format!("{OWN}incarnation"), Some(incarnation.to_string()));
        let duty = stand_in::Duty {
            id: self.setup.id,
            incarnation,
            cluster_name: self.setup.cluster_name.clone(),
            corosync: self.machine.corosync().clone(),
            consensus_ms: self.setup.usable_consensus_ms(self.feeder.as_ref()),
            members: view.members.into_keys().collect(),
            addresses: self.addresses.clone(),
            authkey: self.setup.authkey.clone(),
            encrypted: self.setup.encrypted,
        };
        if let Err(error) = stand_in::handover::start(&duty, &self.links.stop()) {
            log::warning(format!("no stand-in sends heartbeats while the core is away: {error:#}"));
        }
    }

    /// Tells everybody and waits until they have heard it. `leave`: the executor ends too, and
    /// whether it keeps what it knows.
    fn end(&mut self, leave: Option<bool>) {
        self.permits.revoke_all();
        self.links.stop();
        if let Some(detach) = leave {
            self.deliver_last_alerts();
            self.executor.leave(detach);
        }
        self.clients.flush();
    }

    fn publish(&mut self, mut event: Event) {
        thresholds::note(&mut event, self.machine.configuration());
        let event = self.recent.add(event);
        let nodes = &self.machine.corosync().nodes;
        let id_of = |name: &str| nodes.iter().find(|node| node.name == name).map(|node| node.id);
        self.alerts.heard(&event, self.machine.configuration(), id_of);
        self.workers.write_line(event);
    }

    /// What a quorum has not brought back is gone, and may have been acknowledged.
    fn look_for_the_missed(&mut self) {
        let Some(missed) = self.missed.take_if(|_| self.machine.is_quorate()) else { return };
        if self.machine.belief().config < missed {
            let version = format!("{}.{}", missed.0, missed.1);
            self.warning_event(
                format!("no member has the configuration {version} any more"),
                EventData::ConfigDamaged,
            );
            let input = self.own_attribute("#missed-configuration", Some(version));
            self.at_once.push_back(input);
        }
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
