//! The node's deadline, and the order in which the components run their timers after each input.

use super::{Lifecycle, Node};
use crate::clients::Clients;
use crate::controller::Controller;
use crate::fencer::{Fencer, STARTS_AWAIT_ATTRIBUTE, UNRESOLVED_ATTRIBUTE};
use crate::heartbeat::Beacon;
use crate::local::LocalOperations;
use crate::membership::Membership;
use crate::replica::Replica;
use crate::replica::records::UNSTORED_ATTRIBUTE;
use crate::watchdog::Watchdog;
use crate::{Now, Output};

/// The maximum rounds of work for one input, each of which may cause another. The bound keeps a call short.
const ROUNDS_MAX: usize = 1000;

impl Node {
    /// The latest time for the next [`Input::Timer`](crate::Input::Timer), in monotonic milliseconds.
    pub fn deadline(&self) -> Option<u64> {
        if self.lifecycle != Lifecycle::Running {
            return None;
        }
        let deadlines = [
            self.transport.deadline(),
            self.outbox.deadline(),
            self.replica.deadline(),
            self.membership.deadline(&self.membership_reads()),
            self.membership.conf_deadline(&self.membership_reads()),
            self.membership.witness_deadline(),
            self.local.deadline(&self.local_reads()),
            self.watchdog.deadline(&self.watchdog_reads()),
            self.fencer.deadline(&self.fencer_reads()),
            self.controller.as_ref().and_then(|c| c.deadline(&self.controller_reads())),
            self.clients.deadline(),
        ];
        deadlines.into_iter().flatten().min()
    }

    /// How long after its deadline the node is called, if that is at least `token` (invariant S5 in protocol.md).
    pub(super) fn stall_ms(&self, now: Now) -> Option<u64> {
        let token_ms = self.env.token_ms();
        if now.mono_ms < self.env.now.mono_ms + token_ms {
            return None;
        }
        Some(now.mono_ms.saturating_sub(self.deadline()?)).filter(|delay_ms| *delay_ms >= token_ms)
    }

    /// Runs the timers of all components, and repeats that while they sequence new entries.
    pub(super) fn tick(&mut self) {
        for _ in 0..ROUNDS_MAX {
            self.apply_log();
            self.membership(Membership::tick_corosync_confs);
            self.clients(Clients::tick_reloads);
            self.membership(Membership::tick_peers);
            self.membership(Membership::tick_witness);
            self.membership(Membership::tick);
            self.local(LocalOperations::tick);
            self.replica(Replica::tick);
            self.publish_if_changed(
                UNSTORED_ATTRIBUTE,
                self.replica.holds_records_in_memory().then_some("true"),
            );
            self.watchdog(Watchdog::tick);
            self.tick_unresolved_peers();
            self.tick_fencer();
            self.tick_controller();
            self.clients(Clients::tick_detaching);
            if self.log.is_applied() || self.lifecycle == Lifecycle::Exited {
                break;
            }
        }
        // A permit that this node grants to itself is used in the next round.
        for _ in 0..ROUNDS_MAX {
            if !self.fencer(Fencer::tick_queries) {
                break;
            }
        }
        self.clients(Clients::tick);
        self.advertise();
    }

    /// Passes this node's beacon to the heartbeat, if it has changed.
    fn advertise(&mut self) {
        let beacon = self.membership.beacon(&self.membership_reads(), || self.local.runs_nothing());
        let beacon = Beacon { powered_off: self.fencer.powered_off(), ..beacon };
        if beacon != self.beacon {
            self.beacon = beacon.clone();
            self.output(Output::Advertise(beacon));
        }
    }

    fn tick_unresolved_peers(&mut self) {
        let value = self.fencer.unresolved_attribute(&self.fencer_reads());
        self.publish_if_changed(UNRESOLVED_ATTRIBUTE, value.as_deref());
        self.fencer(|f, cx| f.track_unresolved_peers(cx));
        let value = self.fencer.starts_await_attribute(&self.fencer_reads());
        self.publish_if_changed(STARTS_AWAIT_ATTRIBUTE, value.as_deref());
    }

    fn publish_if_changed(&mut self, name: &'static str, value: Option<&str>) {
        if self.own_attribute(name) != value {
            self.local(|l, cx| l.publish_attribute(cx, name, value));
        }
    }

    pub(super) fn tick_fencer(&mut self) {
        self.local(LocalOperations::tick_self_fence);
        self.fencer(Fencer::tick_calls);
        self.fencer(Fencer::tick_unfencing);
        for _ in 0..ROUNDS_MAX {
            if !self.fencer(Fencer::advance) {
                break;
            }
        }
    }

    /// Runs the DC's timers. Each is a separate call, so that it sees the effects of those before it.
    pub(super) fn tick_controller(&mut self) {
        if !self.cluster().is_dc() || self.cluster().awaits_vote() {
            return;
        }
        self.controller(Controller::release_clients);
        self.controller(Controller::tick_changes);
        self.controller(Controller::next_change);
        self.controller(Controller::tick_turns);
        self.controller(Controller::tick_dampening);
        if !self.cluster().may_act() {
            return;
        }
        self.controller(Controller::tick_quorate_timers);
        self.controller(Controller::tick_transition);
        self.controller(Controller::allow_detach);
        self.controller(Controller::leave_without_fencing);
        // The transition's fencing begins in the same step.
        self.tick_fencer();
        self.controller(Controller::tick_waiters);
    }
}
