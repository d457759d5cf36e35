//! Carries out the effects of a node process, as the daemon does.

use super::{Event, Step, Stream, World};
use crate::checks::Checks;
use crate::tally::Fault;
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::driver::Effect;
use rhapsody_node::replica::snapshot::CibSnapshot;
use rhapsody_node::{Agent, Basis, Beacon, agent_name};
use rhapsody_scheduler::Options;
use rhapsody_transition::ActionResource;
use std::panic::resume_unwind;

/// The time that an agent needs to print its metadata.
const DESCRIBE_MS: u64 = 5;

impl World {
    /// Carries out the effects in order, until one of them ends the process.
    pub(super) fn carry_out_all(&mut self, m: usize, effects: Vec<Effect>) {
        let process_id = self.machines[m].process_id;
        for effect in effects {
            if self.machines[m].process_id != process_id {
                break;
            }
            self.carry_out(m, effect);
        }
    }

    fn carry_out(&mut self, m: usize, effect: Effect) {
        match effect {
            Effect::Datagram(to, bytes) => self.send_data(m, to, bytes),
            Effect::Advertise(beacon) => self.advertise(m, beacon),
            Effect::Witness(output) => self.witness_output(m, output),
            Effect::Schedule(request, snapshot, basis, now) => {
                self.run_scheduler(m, request, *snapshot, *basis, now);
            }
            Effect::Spent(runner) => self.on_other_thread(move || drop(runner)),
            Effect::Persist(seq, document) => self.persist(m, seq, document),
            Effect::KeepLoser(origin, document) => {
                self.log_line(m, || format!("keeps the losing CIB: {origin}"));
                self.lost_documents.push(document.xml);
            }
            Effect::ApplyCorosyncConf(corosync) => self.apply_corosync_conf(m, &corosync),
            Effect::StoreCorosyncConf(corosync) => self.store_corosync_conf(m, *corosync),
            Effect::Execute(call) => self.execute(m, *call),
            Effect::Describe(resource) => self.describe_agent(m, &resource),
            Effect::Cancel(id) if self.status.is_running(m, id) => self.kill_query(m, id),
            Effect::Cancel(id) => self.cancel_operation(m, id),
            Effect::ReplaceExecutor(_) => self.replace_executor(m),
            Effect::GiveUp(id) => {
                Checks::fail(self, format!("n{} gives up operation {id} of a healthy executor", m + 1));
            }
            Effect::LeftAlone(resource) => self.log_line(m, || format!("leaves {} alone", resource.id)),
            Effect::Fence(request) => self.run_fence_agent(m, &request),
            Effect::Watchdog(lease) => self.grant_lease(m, lease),
            Effect::Remember(key, value) => match value {
                Some(value) => _ = self.machines[m].remembered.insert(key, value),
                None => _ = self.machines[m].remembered.remove(&key),
            },
            Effect::RememberText(key, text) => _ = self.machines[m].remembered.insert(key, text.into_bytes()),
            Effect::Reply(id, response) => self.handle_response(m, id, response),
            // The node on which such an event has happened reports it too.
            Effect::Event(event) if event.is_elsewhere() => {}
            Effect::Event(event) | Effect::Warning(event) => {
                self.log_line(m, || format!("{}: {}", event.code, event.text));
                self.checks.records.on_event(m, &event);
                self.checks.follow_event(m, &event);
                Checks::fenced_only_once(self, m, &event);
                Checks::note_fenced_peer(self, m, &event);
                Checks::unresolved_peer_is_spared(self, m, &event);
            }
            Effect::Leave => self.leave(m),
            Effect::Detach(stand_in) => self.detach(m, stand_in.as_deref()),
            Effect::Restart(reason) => {
                self.log_line(m, || format!("restarts itself: {reason}"));
                self.restart_process(m);
            }
            // No simulated client asks for a permit, and the feeder is read within the step.
            Effect::Permit(_) | Effect::ReadFeeder => {}
        }
    }

    /// Changes the content of the node's heartbeats, as soon as the machine's `advertises_from` allows it.
    fn advertise(&mut self, m: usize, beacon: Beacon) {
        let delay_ms = self.machines[m].advertises_from.saturating_sub(self.now);
        if delay_ms > 0 {
            self.later_in_process(m, delay_ms, move |world| world.advertise(m, beacon));
        } else if let Some(process) = &mut self.machines[m].process {
            process.links.advertise(beacon);
        }
    }

    /// Computes a transition at once, and delivers it after a simulated delay. `now` is in seconds since 1970.
    fn run_scheduler(&mut self, m: usize, request: u64, snapshot: CibSnapshot, basis: Basis, now: i64) {
        self.checks.schedule_requested(m, self.machines[m].wall_skew);
        let options = Options { now, live: true, ..Options::default() };
        let transition = self.on_other_thread(move || {
            basis.prepare(rhapsody_scheduler::schedule(&snapshot.write(), &options).transition)
        });
        self.checks.follow_schedule(m, transition.transition());
        let delay_ms = if self.slow_schedules {
            self.tally.count(Fault::SlowSchedule);
            self.draws(Stream::Scheduler(m)).between(300, 2500)
        } else {
            self.scheduler_ms + self.draws(Stream::Scheduler(m)).between(1, 5)
        };
        let process_id = self.machines[m].process_id;
        self.after(delay_ms, Event::Scheduled { m, process_id, request, transition });
    }

    fn apply_corosync_conf(&mut self, m: usize, corosync: &CorosyncConf) {
        let consensus_ms = self.consensus_ms(m, corosync);
        if let Some(process) = &mut self.machines[m].process {
            process.links.set_corosync_conf(corosync, consensus_ms);
        }
    }

    /// Responds with the metadata of a resource's agent.
    fn describe_agent(&mut self, m: usize, resource: &ActionResource) {
        let not_reloadable = self.plan.reloads.then(|| vec!["state".to_owned(), "value".to_owned()]);
        let agent = Agent { name: agent_name(resource), fixed: not_reloadable, secret: Vec::new() };
        let process_id = self.machines[m].process_id;
        self.after(DESCRIBE_MS, Event::Step { m, process_id, step: Step::Described(agent) });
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
}
