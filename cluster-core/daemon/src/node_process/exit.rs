//! The last steps of a node process that leaves the cluster, detaches or restarts.

use super::{EXIT_FAILURE, Shell};
use crate::{log, stand_in};
use rhapsody_node::driver::StandIn;
use std::time::Duration;

/// How long a process that exits cleanly waits for each of its last writes.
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
    /// Prepares the exit of a node that has left the cluster. Returns the exit code.
    pub(super) fn leave(&mut self) -> i32 {
        let _ = std::fs::remove_file(self.paths.corosync_conf_in_force());
        self.prepare_exit(Exit::Shutdown);
        0
    }

    /// Prepares an exit that leaves the resources running. Returns the exit code.
    pub(super) fn detach(&mut self, stand_in: Option<Box<StandIn>>) -> i32 {
        log::info("detached: resources keep running");
        if let Some(stand_in) = stand_in {
            self.start_stand_in(*stand_in);
        }
        self.prepare_exit(Exit::Detach);
        0
    }

    /// Prepares for a restart by the executor. Returns the exit code.
    pub(super) fn restart(&mut self, reason: &str) -> i32 {
        log::warning(format!("the node process starts again: {reason}"));
        self.prepare_exit(Exit::Restart);
        EXIT_FAILURE
    }

    /// Stops the links, and passes their sockets to a [stand-in](crate::stand_in).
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
        self.executor.end_batch();
        self.permits.revoke_all();
        self.links.stop();
        if exit != Exit::Restart {
            self.deliver_last_alerts();
            if self.driver.is_storing_corosync_conf() {
                self.workers.await_corosync_conf(LAST_WRITE_TIMEOUT);
            }
            if exit == Exit::Shutdown {
                self.workers.record_stop(LAST_WRITE_TIMEOUT);
            }
            self.executor.leave(exit == Exit::Detach);
        }
        self.clients.wait_for_writes();
    }
}
