//! Routes the effects of each part. They are carried out in order, each with all its consequences before the next.

use super::{Lifecycle, Node};
use crate::context::Emitted;
use crate::controller::Controller;
use crate::local::LocalOperations;
use crate::membership::Membership;
use crate::membership::view::View;
use crate::outbox::{BATCH_VERSION, linger_ms};
use crate::permit::PermitMessage;
use crate::replica::Replica;
use crate::replica::disk::DISK_FAILING;
use crate::replica::entry::Entry;
use crate::replica::log::Log;
use crate::wire::{Message, Submission};
use crate::{NodeId, Output, clients, controller, fencer, format, local, membership, replica, watchdog};

impl Node {
    /// Most calls are timers with nothing due, so that case is inlined.
    #[inline]
    pub(super) fn carry_out<E>(&mut self, emitted: Vec<Emitted<E>>, route: fn(&mut Node, E)) {
        if !emitted.is_empty() {
            self.carry_out_each(emitted, route);
        }
    }

    fn carry_out_each<E>(&mut self, emitted: Vec<Emitted<E>>, route: fn(&mut Node, E)) {
        for item in emitted {
            match item {
                Emitted::Output(output) => self.output(output),
                Emitted::Send(to, message) => self.send(to, &message),
                Emitted::Submit(entry) => self.submit(entry),
                Emitted::Effect(effect) => route(self, effect),
            }
        }
    }

    pub(super) fn replica_effect(&mut self, effect: replica::Effect) {
        use replica::Effect;
        match effect {
            Effect::Stored { stamp, ok } => {
                let Some(&View { id: view, dc, .. }) = self.membership.view() else { return };
                if dc == self.env.me() {
                    self.controller(|c, cx| c.handle_stored(cx, dc, view, &stamp, ok));
                } else {
                    self.send(dc, &Message::Stored { view, stamp, ok });
                }
            }
            Effect::DiskHealthChanged => self.publish_disk_health(),
            Effect::CannotPersist => self.membership(|m, cx| m.resign_as_dc(cx)),
            Effect::Committed => {
                self.local(LocalOperations::probe_removed);
                self.controller(|c, cx| c.forget_removed(cx));
            }
            Effect::Diverged => self.membership.break_view(),
        }
    }

    pub(super) fn membership_effect(&mut self, effect: membership::Effect) {
        use membership::Effect;
        match effect {
            Effect::ViewLeft => {
                self.send_batches(u64::MAX);
                self.log = Log::default();
                self.controller(Controller::end_phase);
            }
            Effect::Flushed(facts) => self.local.on_flush(facts),
            Effect::ViewAgreed(install, merged) => self.install_view(*install, merged.map(|merged| *merged)),
            Effect::ViewDurable(view) => self.replica.on_view_durable(view),
            Effect::QuorumLost => self.local(|l, cx| l.on_quorum_lost(cx)),
            Effect::AllStanding => self.replica(Replica::on_all_standing),
            Effect::PeerStarted(peer, incarnation) => {
                self.transport.connect(peer, incarnation);
                self.replica(Replica::save_peer_down);
            }
            Effect::PeerLost(peer) => self.transport.reset(peer),
            Effect::PeerLeft(peer, incarnation) => self.replica.on_peer_left(peer, incarnation),
            Effect::DeclaredFenced(reason) => self.local(|l, cx| l.declare_fenced(cx, reason)),
            Effect::CorosyncConfAdopted(corosync) => {
                self.env.set_corosync_conf(&corosync);
                self.replica(|r, cx| r.prune_removed_nodes(cx));
                self.env.prune_names(self.replica.status());
                self.transport.configure(&self.env.config);
            }
            Effect::Flag(name, is_set) => {
                self.local(|l, cx| l.set_attribute(cx, name, is_set.then_some("1")))
            }
        }
    }

    pub(super) fn local_effect(&mut self, effect: local::Effect) {
        match effect {
            local::Effect::LeaveView => self.membership(Membership::stay_out),
            local::Effect::Permit(to, message) => self.send_permit_message(to, message),
        }
    }

    pub(super) fn watchdog_effect(&mut self, effect: watchdog::Effect) {
        match effect {
            watchdog::Effect::Learned(records) => self.replica(|r, cx| r.merge_watchdogs(cx, records)),
        }
    }

    pub(super) fn fencer_effect(&mut self, effect: fencer::Effect) {
        use fencer::Effect;
        match effect {
            Effect::Answer(origin, response) => self.clients(|c, cx| c.answer(cx, origin, response)),
            Effect::SubmitPlanned(entry) if self.cluster().is_dc() => self.sequence_planned(entry),
            Effect::SubmitPlanned(entry) => self.submit(entry),
            Effect::Finished { target, action, ok } => {
                self.controller(|c, cx| c.on_fencing_finished(cx, &target, action, ok))
            }
            Effect::AbortTransition(why) => self.controller(|c, cx| c.abort_transition(cx, &why)),
            Effect::DeviceFree(device) => self.local(|l, cx| l.resume_queues(cx, &device)),
            Effect::AskPermit { grantor, id, resource, kind, timeout_ms } if grantor == self.env.me() => {
                self.local(|l, cx| l.queue_permit(cx, (grantor, id), &resource, kind, timeout_ms))
            }
            Effect::AskPermit { grantor, id, resource: device, timeout_ms, .. } => {
                self.send_permit_message(grantor, PermitMessage::AskPermit { id, device, timeout_ms })
            }
            Effect::Permit(to, message) => self.send_permit_message(to, message),
            Effect::ResetThisNode => self.watchdog(|w, cx| w.handle_reset(cx, cx.me())),
            Effect::FabricFenced(device) => {
                // Otherwise the next incarnation would continue alone, and fence the winner.
                self.membership(Membership::wait_for_all_again);
                self.local(|l, cx| l.declare_fenced(cx, format!("{device} has fabric-fenced this node")));
            }
        }
    }

    pub(super) fn controller_effect(&mut self, effect: controller::Effect) {
        use controller::Effect;
        match effect {
            Effect::Sequence(entry) => self.sequence(entry),
            Effect::SequencePlanned(entry) => self.sequence_planned(entry),
            Effect::SequenceConfirmed(entry, awaiting) => {
                self.sequence(entry.clone());
                self.controller(|c, cx| c.request_receipts(cx, entry, awaiting));
            }
            Effect::Answer(origin, response) => self.clients(|c, cx| c.answer(cx, origin, response)),
            Effect::Prepared(next, origin) => {
                self.clients(|c, cx| c.on_prepared(cx, origin, &next.stamp));
                self.replica.stage(*next);
            }
            Effect::RolledBack(stamp) => self.replica.note_rollback(stamp),
            Effect::RecordAtWitness(revision) => self.membership(|m, cx| m.record_at_witness(cx, revision)),
            Effect::ChangeDecided => {
                self.apply_log();
                self.controller(Controller::next_change);
            }
            Effect::TransitionStarted => self.transitions += 1,
            Effect::ScheduleWasStale => self.counters.schedules_stale += 1,
            Effect::Fence(action) => self.fencer(|f, cx| f.handle_action(cx, &action)),
            Effect::FenceRequested(origin, target, action) => {
                self.fencer(|f, cx| f.handle_request(cx, origin, &target, action))
            }
            Effect::FenceConfirmed { target, by } => {
                self.fencer(|f, cx| f.record_confirmation(cx, &target, by))
            }
        }
    }

    pub(super) fn clients_effect(&mut self, effect: clients::Effect) {
        use clients::Effect;
        match effect {
            Effect::Request(origin, request, made) => {
                self.controller(|c, cx| c.handle_request(cx, origin, request, made))
            }
            Effect::DetachRequested => {
                self.tick_fencer();
                self.tick_controller();
            }
            Effect::WaitForAllAgain => self.membership(Membership::wait_for_all_again),
            Effect::Stay => self.membership.break_view(),
        }
    }

    pub(super) fn publish_disk_health(&mut self) {
        self.local(|l, cx| {
            l.publish_attribute(cx, DISK_FAILING, cx.replica.disk_is_failing().then_some("true"))
        });
    }

    /// The step in which a node exits runs to its end, but its further outputs are dropped.
    pub(super) fn output(&mut self, output: Output) {
        match output {
            _ if self.lifecycle == Lifecycle::Exited => return,
            Output::Event(_) => self.counters.events += 1,
            Output::Execute(_) => self.counters.operations += 1,
            Output::Schedule { .. } => {
                self.env.next_schedule += 1;
                self.counters.schedules += u64::from(self.cluster().may_act());
            }
            Output::Exit(ref exit) => {
                let last = self.watchdog.last_outputs(&self.watchdog_reads(), exit);
                self.outputs.extend(last);
                self.send_batches(u64::MAX);
                self.transport.flush(self.env.now.mono_ms, &mut self.outputs);
                self.lifecycle = Lifecycle::Exited;
            }
            _ => {}
        }
        self.outputs.push_back(output);
    }

    fn submit(&mut self, entry: Entry) {
        let Some(&View { id: view, dc, .. }) = self.membership.view() else { return };
        if dc == self.env.me() {
            self.controller(|c, cx| c.handle_submitted(cx, entry));
        } else {
            self.send(dc, &Message::Submit { view, submission: Submission::Entry(entry) });
        }
    }

    fn sequence(&mut self, entry: Entry) {
        let Some(&View { id: view, version, .. }) = self.membership.view() else { return };
        let message = Message::Ordered { view, number: self.log.last() + 1, entry };
        let bytes = format::write(&message);
        let Message::Ordered { entry, .. } = message else { return };
        for member in self.cluster().other_members().collect::<Vec<_>>() {
            self.messages_sent += 1;
            let is_full = self.outbox.push(member, &bytes, self.env.now.mono_ms + linger_ms(&entry, member));
            if is_full || version < BATCH_VERSION {
                self.send_batch(member);
            }
        }
        self.log.append(entry);
    }

    fn sequence_planned(&mut self, entry: Entry) {
        self.sequence(entry);
        self.controller(|c, cx| c.expect_entry(cx.log.last()));
    }

    pub(super) fn send(&mut self, to: NodeId, message: &Message) {
        let bytes = format::write(message);
        if message.may_overtake(self.cluster().last_view()) && self.transport.overtake(to, &bytes) {
            return;
        }
        self.send_encoded(to, &bytes);
    }

    pub(super) fn send_encoded(&mut self, to: NodeId, bytes: &[u8]) {
        self.messages_sent += 1;
        // No other message overtakes an entry.
        self.send_batch(to);
        self.send_bytes(to, bytes);
    }

    pub(super) fn send_batches(&mut self, due_by: u64) {
        for to in self.outbox.due_by(due_by) {
            self.send_batch(to);
        }
    }

    fn send_batch(&mut self, to: NodeId) {
        if let Some(bytes) = self.outbox.take(to) {
            self.send_bytes(to, &bytes);
        }
    }

    fn send_bytes(&mut self, to: NodeId, bytes: &[u8]) {
        // A simulated node of a later version adds an unknown message and an unknown field.
        #[cfg(debug_assertions)]
        let later = (self.env.config.speaks.1 > format::SPEAKS.1).then(|| {
            let _ = self.transport.send(to, &format::write(&"Later"));
            format::with_more(bytes)
        });
        #[cfg(debug_assertions)]
        let bytes = later.as_deref().unwrap_or(bytes);
        if self.transport.send(to, bytes).is_err() {
            self.membership.break_view();
        }
    }
}
