//! The threads for slow work: writing the configuration, scheduling, and writing the journal. Each has its own
//! thread, so that a hung disk delays neither membership nor the next transition.

mod cib_copy;
mod journal;
mod persist;
mod scheduler;

use super::LoopEvent;
use super::conf_file::ConfStore;
use crate::agent::AgentLocations;
use crate::store::cib::Store;
use rhapsody_host::Paths;
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::{Basis, CibSnapshot, Document, Runner};
use rhapsody_protocol::Event;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Sender, SyncSender, channel};
use std::time::{Duration, Instant};

/// The name of the scheduler's thread, by which the panic hook recognizes it.
pub const SCHEDULER_THREAD: &str = "scheduler";
const STACK_BYTES: usize = 512 << 10;

/// The queues of the threads. Results arrive as a [`LoopEvent`].
pub struct Workers {
    cib_copy: Arc<cib_copy::CibCopy>,
    persist: Sender<persist::Job>,
    scheduler: Sender<scheduler::Job>,
    journal: SyncSender<journal::Job>,
}

impl Workers {
    pub fn start(
        paths: &Paths,
        node_name: &str,
        store: Store,
        cib_file: crate::store::prepared::Found,
        conf_store: ConfStore,
        locations: &AgentLocations,
        to_loop: &SyncSender<LoopEvent>,
    ) -> std::io::Result<Workers> {
        let cib_copy = cib_copy::CibCopy::start(paths.clone(), store.current_xml(), cib_file)?;
        Ok(Workers {
            persist: persist::start(paths.clone(), store, conf_store, cib_copy.clone(), to_loop.clone())?,
            cib_copy,
            scheduler: scheduler::start(paths, to_loop.clone())?,
            journal: journal::start(paths, node_name, locations.surroundings.log_file.clone())?,
        })
    }

    /// Writes a configuration durably. [`LoopEvent::Persisted`] follows.
    pub fn persist(&self, seq: u64, document: Document) {
        let _ = self.persist.send(persist::Job::Write { seq, document });
    }

    /// Saves a configuration that lost in a merge. [`LoopEvent::LoserSaved`] follows if that succeeds.
    pub fn keep_loser(&self, origin: String, document: Document) {
        let _ = self.persist.send(persist::Job::Loser { origin, document });
    }

    /// This shares the CIB's thread, because the next CIB file may record that this version was in force.
    pub fn store_corosync_conf(&self, corosync: CorosyncConf) {
        let _ = self.persist.send(persist::Job::CorosyncConf(corosync));
    }

    /// Blocks until the queued versions of corosync.conf are written, or until the timeout.
    pub fn await_corosync_conf(&self, timeout: Duration) {
        let (barrier, reached) = channel();
        let _ = self.persist.send(persist::Job::Barrier(barrier));
        let _ = reached.recv_timeout(timeout);
    }

    /// Blocks until the clean stop is [recorded](rhapsody_host::reset), or until the timeout.
    pub fn record_stop(&self, timeout: Duration) {
        let (done, recorded) = channel();
        let _ = self.persist.send(persist::Job::Stop(done));
        let _ = recorded.recv_timeout(timeout);
    }

    /// The file of the configuration that a reset has set aside.
    pub fn before_reset(&self) -> Option<String> {
        self.cib_copy.before_reset()
    }

    pub fn unused_cib_files(&self) -> Vec<rhapsody_event_log::unused_cib::UnusedCib> {
        self.cib_copy.unused()
    }

    /// Writes a cache file, without sync and without reporting errors.
    pub fn write_cache(&self, path: PathBuf, bytes: Vec<u8>) {
        let _ = self.persist.send(persist::Job::Cache { path, bytes });
    }

    /// Computes a transition. [`LoopEvent::Scheduled`] follows.
    pub fn schedule(&self, request: u64, snapshot: Box<CibSnapshot>, basis: Box<Basis>, now: i64) {
        let _ = self.scheduler.send(scheduler::Job::Compute { request, snapshot, basis, now });
    }

    /// Drops a finished transition on the scheduler's thread, so that the loop does not spend the time.
    pub fn free(&self, runner: Box<Runner>) {
        let _ = self.scheduler.send(scheduler::Job::Free(runner));
    }

    /// Drops the event if the thread's queue is full.
    pub fn write_to_journal(&self, event: Arc<Event>) {
        let _ = self.journal.try_send(journal::Job::Write(event));
    }

    /// Blocks until the queued events are written, or until the deadline.
    pub fn await_journal(&self, deadline: Instant) {
        let (barrier, reached) = channel();
        let _ = self.journal.try_send(journal::Job::Barrier(Box::new(barrier)));
        let _ = reached.recv_timeout(deadline.saturating_duration_since(Instant::now()));
    }
}
