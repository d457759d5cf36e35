//! Routes the effects of each component. They are carried out in order, each with all its consequences before the next.

use super::{Lifecycle, Node};
use crate::context::Emitted;
use crate::controller::Controller;
use crate::local::LocalOperations;
use crate::membership::Membership;
use crate::membership::view::View;
use crate::permit::PermitMessage;
use crate::replica::Replica;
use crate::replica::disk::DISK_FAILING;
use crate::replica::log::Log;
use crate::wire::Message;
use crate::{Exit, Output, clients, controller, fencer, local, membership, replica, watchdog};

impl Node {
    /// Carries out the effects of one call; `route` handles those of the component's own type. Most calls are timers
    /// with nothing due, so that case is inlined.
    #[inline]
    pub(super) fn dispatch_effects<E>(&mut self, emitted: Vec<Emitted<E>>, route: fn(&mut Node, E)) {
        if !emitted.is_empty() {
            self.dispatch_each(emitted, route);
        }
    }

    fn dispatch_each<E>(&mut self, emitted: Vec<Emitted<E>>, route: fn(&mut Node, E)) {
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
            Effect::CannotPersist => self.controller(Controller::on_disk_failing),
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
                self.send_all_batches();
                self.log = Log::default();
                self.controller(Controller::end_phase);
            }
            Effect::Flushed(facts) => self.local.on_flush(facts),
            Effect::StepSent(peer) => self.transport.follow_delivery(peer),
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
            Effect::SetFlagAttribute { name, is_set } => {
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
            watchdog::Effect::RecordsReceived(records) => {
                self.replica(|r, cx| r.merge_watchdogs(cx, records))
            }
        }
    }

    pub(super) fn fencer_effect(&mut self, effect: fencer::Effect) {
        use fencer::Effect;
        match effect {
            Effect::Respond(origin, response) => self.clients(|c, cx| c.respond(cx, origin, response)),
            Effect::SubmitForTransition(entry) if self.cluster().is_dc() => {
                self.sequence_for_transition(entry)
            }
            Effect::SubmitForTransition(entry) => self.submit(entry),
            Effect::Finished { target, action, ok } => {
                if !ok && action.is_off_or_reboot() {
                    self.controller(|c, cx| c.on_fencing_failed(cx, &target));
                }
                self.controller(|c, cx| c.on_fencing_finished(cx, &target, action, ok))
            }
            Effect::AbortTransition(reason) => self.controller(|c, cx| c.abort_transition(cx, &reason)),
            Effect::DeviceFree(device) => self.local(|l, cx| l.resume_queues(cx, &device)),
            Effect::RequestPermit { grantor, id, resource, kind, timeout_ms } if grantor == self.env.me() => {
                self.local(|l, cx| l.queue_permit(cx, grantor, id, &resource, kind, timeout_ms))
            }
            // Only queries of fence devices are granted by other nodes.
            Effect::RequestPermit { grantor, id, resource: device, timeout_ms, .. } => {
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
            Effect::SequenceForTransition(entry) => self.sequence_for_transition(entry),
            Effect::SequenceConfirmed(entry, awaiting) => {
                self.sequence(entry.clone());
                self.controller(|c, cx| c.request_receipts(cx, entry, awaiting));
            }
            Effect::Respond(origin, response) => self.clients(|c, cx| c.respond(cx, origin, response)),
            Effect::Prepared(next, origin) => {
                self.clients(|c, cx| c.on_prepared(cx, origin, &next.stamp));
                self.replica.stage(*next);
            }
            Effect::RolledBack(stamp) => self.replica.record_rollback(stamp),
            Effect::RecordAtWitness(revision) => self.membership(|m, cx| m.record_at_witness(cx, revision)),
            Effect::ChangeDecided => {
                self.apply_log();
                self.controller(Controller::next_change);
            }
            Effect::Resign => self.membership.break_view(),
            Effect::LeaveOut(member) => {
                self.membership(|m, cx| m.exclude_silent(cx, member, "the request for its status"))
            }
            Effect::TransitionStarted => self.transitions = self.transitions.wrapping_add(1),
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
            Effect::Request(origin, request, prepared) => {
                self.controller(|c, cx| c.handle_request(cx, origin, request, prepared))
            }
            Effect::AttributeOfClient(origin, request) => {
                self.controller(|c, cx| c.handle_attribute_of_client(cx, origin, request))
            }
            Effect::Records(origin, edits, race_wait_ends) => {
                self.controller(|c, cx| c.handle_records(cx, origin, edits, race_wait_ends))
            }
            Effect::DetachRequested => {
                self.tick_fencer();
                self.tick_controller();
            }
            Effect::WaitForAllAgain => self.membership(Membership::wait_for_all_again),
            Effect::DismissedUnexpectedly => self.membership.break_view(),
        }
    }

    /// Sets or clears the attribute that marks this node's disk as failing.
    pub(super) fn publish_disk_health(&mut self) {
        let value = self.replica.disk_is_failing().then_some("true");
        self.local(|l, cx| l.publish_attribute(cx, DISK_FAILING, value));
    }

    /// Queues an output for the driver. The step in which a node exits runs to its end, but its further outputs are
    /// dropped.
    pub(super) fn output(&mut self, output: Output) {
        if self.lifecycle == Lifecycle::Exited {
            return;
        }
        match output {
            Output::Event(_) => self.counters.events += 1,
            Output::Execute(_) => self.counters.operations += 1,
            Output::Schedule { .. } => {
                self.env.next_schedule += 1;
                // A local stop calls the scheduler too, but is not counted.
                self.counters.schedules += u64::from(self.cluster().may_act());
            }
            Output::Exit(ref exit) => {
                if *exit == Exit::Left {
                    let claims = self.local.claims();
                    self.replica(|r, cx| r.store_claims(cx, claims));
                }
                let watchdog_outputs = self.watchdog.last_outputs(&self.watchdog_reads(), exit);
                self.outputs.extend(watchdog_outputs);
                self.send_all_batches();
                self.transport.flush(self.env.now.mono_ms, &mut self.outputs);
                self.lifecycle = Lifecycle::Exited;
            }
            _ => {}
        }
        self.outputs.push_back(output);
    }
}
