//! The last steps of a node process that leaves the cluster, detaches or restarts.

use super::{EXIT_DETACHED, EXIT_FAILURE, EXIT_LEFT, LoopEvent, Shell};
use crate::executor::protocol::ToNode;
use crate::{log, stand_in};
use rhapsody_node::driver::StandIn;
use std::time::{Duration, Instant};

/// How long a process that exits cleanly waits for each of its last writes.
const LAST_WRITE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the journal and the clients get for the last events and responses. They only assist.
const LAST_WORDS_TIMEOUT: Duration = Duration::from_secs(2);
/// The same before a restart. The peers hear nothing meanwhile, so it is far below any usable `token`.
const RESTART_WORDS_TIMEOUT: Duration = Duration::from_millis(100);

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
        EXIT_LEFT
    }

    /// Prepares an exit that leaves the resources running. Returns the exit code.
    pub(super) fn detach(&mut self, stand_in: Option<Box<StandIn>>) -> i32 {
        log::info("detached: resources keep running");
        if let Some(stand_in) = stand_in {
            self.start_stand_in(*stand_in);
        }
        self.prepare_exit(Exit::Detach);
        EXIT_DETACHED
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
        if exit == Exit::Restart {
            // The next process starts from the values that the executor has. Heartbeats go on during this wait.
            self.await_executor();
            self.links.stop();
            return self.await_last_words(RESTART_WORDS_TIMEOUT);
        }
        // This comes first, so that a crash during the following waits does not start the node again.
        self.executor.leave(exit == Exit::Detach);
        self.links.stop();
        self.deliver_last_alerts();
        if self.driver.is_storing_corosync_conf() {
            self.workers.await_corosync_conf(LAST_WRITE_TIMEOUT);
        }
        if exit == Exit::Shutdown {
            self.workers.record_stop(LAST_WRITE_TIMEOUT);
        }
        self.await_last_words(LAST_WORDS_TIMEOUT);
        self.await_executor();
    }

    /// Waits until the clients and the journal have all responses and events, or until the timeout.
    fn await_last_words(&self, timeout: Duration) {
        let deadline = Instant::now() + timeout;
        self.clients.await_writes(self.recent_events.last_number(), deadline);
        self.workers.await_journal(deadline);
    }

    /// Waits until the executor has handled all messages, or for [`LAST_WRITE_TIMEOUT`].
    fn await_executor(&mut self) {
        self.executor.request_receipt();
        let deadline = Instant::now() + LAST_WRITE_TIMEOUT;
        while let Some(message) = self.next_executor_message(deadline) {
            if matches!(message, ToNode::Hello { .. }) {
                return;
            }
        }
        log::warning("the executor has not confirmed the last messages of this process");
    }

    /// Takes the place of the loop, and drops all events but the executor's. One that dies is still replaced. Returns
    /// `None` at the deadline.
    pub(super) fn next_executor_message(&mut self, deadline: Instant) -> Option<ToNode> {
        loop {
            match self.inbox.recv_timeout(deadline.checked_duration_since(Instant::now())?).ok()? {
                LoopEvent::Executor(message) => return Some(message),
                LoopEvent::ExecutorGone { connection } => self.executor.on_disconnected(connection),
                LoopEvent::ExecutorBack { stream, greeting } => {
                    self.executor.on_reconnected(stream, greeting);
                }
                _ => {}
            }
        }
    }
}
