//! The process that sends the heartbeats of a detached node.

use super::{Packet, World};
use rhapsody_node::heartbeat::{interval_ms, usable_consensus_ms};
use rhapsody_node::{Config, Heartbeat, Start};
use std::rc::Rc;

impl World {
    /// Call it just before the node process ends.
    pub(super) fn start_stand_in(&mut self, m: usize) {
        let watchdog = self.with_watchdog(m, Start::default()).watchdog;
        let machine = &mut self.machines[m];
        let Some(node) = machine.process.as_ref().map(|process| &process.node) else { return };
        if node.belief().view.is_none_or(|view| view.version < 3) {
            return;
        }
        machine.incarnation += 1;
        let config = Config {
            id: machine.id,
            cluster_name: String::new(),
            incarnation: machine.incarnation,
            corosync: node.corosync().clone(),
            version: String::new(),
            have_watchdog: false,
            speaks: machine.speaks,
            cores: 1,
            bug: None,
        };
        let mut heartbeat = Heartbeat::of_stand_in(&config);
        heartbeat.set_consensus(usable_consensus_ms(
            self.plan.consensus_ms,
            &config.corosync,
            watchdog.as_ref(),
        ));
        let life = machine.life + 1;
        self.later(20, move |world| world.stand_in(m, life, heartbeat));
    }

    fn stand_in(&mut self, m: usize, life: u64, mut heartbeat: Heartbeat) {
        if self.machines[m].life != life {
            return;
        }
        if self.now >= self.machines[m].paused_until
            && let Some(beat) = heartbeat.due(self.clock(m).mono_ms).map(Rc::new)
        {
            heartbeat.peers().for_each(|to| self.send(m, to as usize - 1, Packet::Beat(beat.clone())));
        }
        self.later(interval_ms(self.plan.token_ms).min(100), move |world| world.stand_in(m, life, heartbeat));
    }
}
