//! The threads for slow work: writing the configuration, scheduling, and writing the journal. Each has its own
//! thread, so that a hung disk delays neither membership nor the next transition.

use super::{LoopEvent, authkey, corosync_conf};
use crate::agent::AgentLocations;
use crate::log;
use crate::store::cib::Store;
use crate::store::event_log::EventLog;
use crate::store::journal::Writer;
use crate::store::log_file;
use crate::store::transitions::Inputs;
use rhapsody_conf::Conf;
use rhapsody_host::{Paths, files};
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::{Basis, Cib, Document, Picture, Runner};
use rhapsody_protocol::{Event, EventData};
use rhapsody_transition::Transition;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, SyncSender, channel, sync_channel};
use std::thread;
use std::time::Duration;

/// The limit of lines that wait for a slow disk. Further ones are missing from the file, but still reach subscribers.
const LINES_MAX: usize = 4096;
/// The limit of scheduler inputs that wait to be compressed. Further ones are dropped.
const INPUTS_WAITING: usize = 4;
/// Scheduling a deeply nested configuration needs a large stack.
const SCHEDULER_STACK_BYTES: usize = 8 << 20;
const STACK_BYTES: usize = 512 << 10;
/// At this size agents.log is rotated; one older file is kept.
const AGENTS_LOG_BYTES_MAX: u64 = 8 << 20;
const ROTATION_INTERVAL: Duration = Duration::from_secs(10);

pub struct Workers {
    persist: Sender<Persist>,
    schedule: Sender<Schedule>,
    journal: SyncSender<Arc<Event>>,
}

enum Persist {
    Write {
        seq: u64,
        document: Document,
    },
    Loser {
        origin: String,
        document: Document,
    },
    Cache {
        path: PathBuf,
        bytes: Vec<u8>,
    },
    CorosyncConf(CorosyncConf),
    /// The sender is dropped when the thread has reached this job.
    Barrier(Sender<()>),
}

enum Schedule {
    Compute { request: u64, snapshot: Box<Picture>, basis: Box<Basis>, now: i64 },
    Free(Box<Runner>),
}

impl Workers {
    pub fn start(
        paths: &Paths,
        node: &str,
        store: Store,
        locations: &AgentLocations,
        to_loop: &SyncSender<LoopEvent>,
    ) -> std::io::Result<Workers> {
        let (persist, waiting) = channel();
        let (results, thread_paths) = (to_loop.clone(), paths.clone());
        spawn("persist", STACK_BYTES, move || {
            write_configurations(&thread_paths, store, &waiting, &results)
        })?;
        let (schedule, waiting) = channel();
        let (save_input, inputs_to_save) = sync_channel(INPUTS_WAITING);
        let mut inputs = Inputs::open(&paths.transitions());
        spawn("inputs", STACK_BYTES, move || {
            inputs_to_save.iter().for_each(|(cib, limit): (String, i64)| inputs.store(&cib, limit))
        })?;
        let results = to_loop.clone();
        spawn("scheduler", SCHEDULER_STACK_BYTES, move || run_schedules(&save_input, &waiting, &results))?;
        let (journal, waiting) = sync_channel(LINES_MAX);
        let (writer, event_log) = (Writer::open(&paths.journal()), EventLog::open(paths, node));
        let (paths, agents_log) = (paths.clone(), locations.surroundings.log_file.clone());
        spawn("journal", STACK_BYTES, move || write_lines(&paths, &agents_log, writer, event_log, &waiting))?;
        Ok(Workers { persist, schedule, journal })
    }

    pub fn persist(&self, seq: u64, document: Document) {
        let _ = self.persist.send(Persist::Write { seq, document });
    }

    pub fn keep_loser(&self, origin: String, document: Document) {
        let _ = self.persist.send(Persist::Loser { origin, document });
    }

    /// This shares the CIB's thread, because the next CIB file may record that this version was in force.
    pub fn store_corosync_conf(&self, corosync: CorosyncConf) {
        let _ = self.persist.send(Persist::CorosyncConf(corosync));
    }

    pub fn await_writes(&self, timeout: Duration) {
        let (barrier, done) = channel();
        let _ = self.persist.send(Persist::Barrier(barrier));
        let _ = done.recv_timeout(timeout);
    }

    /// Writes a cache file, without sync and without reporting errors.
    pub fn cache(&self, path: PathBuf, bytes: Vec<u8>) {
        let _ = self.persist.send(Persist::Cache { path, bytes });
    }

    pub fn schedule(&self, request: u64, snapshot: Box<Picture>, basis: Box<Basis>, now: i64) {
        let _ = self.schedule.send(Schedule::Compute { request, snapshot, basis, now });
    }

    /// Drops a finished transition on the scheduler's thread, so that the loop does not spend the time.
    pub fn free(&self, runner: Box<Runner>) {
        let _ = self.schedule.send(Schedule::Free(runner));
    }

    pub fn write_line(&self, event: Arc<Event>) {
        let _ = self.journal.try_send(event);
    }
}

pub fn spawn(name: &str, stack: usize, work: impl FnOnce() + Send + 'static) -> std::io::Result<()> {
    thread::Builder::new().name(name.to_owned()).stack_size(stack).spawn(work).map(|_| ())
}

fn write_configurations(
    paths: &Paths,
    mut store: Store,
    waiting: &Receiver<Persist>,
    to_loop: &SyncSender<LoopEvent>,
) {
    while let Ok(first) = waiting.recv() {
        // Of the configurations that have queued up during the last write, only the newest is written.
        let mut newest: Option<(Vec<u64>, Document)> = None;
        for job in std::iter::once(first).chain(waiting.try_iter()) {
            match job {
                Persist::Write { seq, document } => {
                    let mut seqs = newest.take().map_or_else(Vec::new, |(seqs, _)| seqs);
                    seqs.push(seq);
                    newest = Some((seqs, document));
                }
                Persist::Barrier(barrier) => drop(barrier),
                Persist::CorosyncConf(corosync) => {
                    let result = corosync_conf::store(paths, &corosync).map_err(|error| format!("{error:#}"));
                    let conf = Conf::parse(&corosync.text).map_err(anyhow::Error::new);
                    let key = conf.and_then(|conf| authkey::read(paths, &conf));
                    let _ = to_loop.send(LoopEvent::CorosyncConfStored {
                        version: corosync.version,
                        result,
                        key,
                    });
                }
                Persist::Cache { path, bytes } => drop(files::write_volatile(&path, &bytes, 0o600)),
                Persist::Loser { origin, document } => match store.keep_loser(&origin, &document) {
                    Ok(name) => {
                        log::warning(format!("configuration of {origin} lost in a merge; kept as {name}"));
                        if to_loop.send(LoopEvent::LoserSaved { name }).is_err() {
                            return;
                        }
                    }
                    Err(error) => log::error(format!("cannot keep the configuration of {origin}: {error:#}")),
                },
            }
        }
        let Some((seqs, document)) = newest else { continue };
        let result = store.write(&document).map_err(|error| format!("{error:#}"));
        if let Err(error) = &result {
            log::error(format!("the configuration is not on disk: {error}"));
        }
        for seq in seqs {
            if to_loop.send(LoopEvent::Persisted { seq, result: result.clone() }).is_err() {
                return;
            }
        }
    }
}

fn run_schedules(
    inputs: &SyncSender<(String, i64)>,
    waiting: &Receiver<Schedule>,
    to_loop: &SyncSender<LoopEvent>,
) {
    for work in waiting {
        let (request, snapshot, basis, now) = match work {
            Schedule::Compute { request, snapshot, basis, now } => (request, snapshot, basis, now),
            Schedule::Free(runner) => {
                drop(runner);
                continue;
            }
        };
        let mut cib = snapshot.write();
        let input = &cib;
        let computed = catch_unwind(AssertUnwindSafe(move || basis.prepare(compute_transition(input, now))));
        let transition = computed.map_err(|_| "the scheduler failed on this configuration".to_owned());
        let should_save = transition.as_ref().map_or(true, |runner| !runner.transition().actions.is_empty());
        if to_loop.send(LoopEvent::Scheduled { request, transition }).is_err() {
            return;
        }
        if should_save {
            // Records the time, so that a replay makes the same decisions.
            let root = cib.root();
            cib.set_attr(root, "execution-date", &now.to_string());
            let limit = rhapsody_cib::ClusterOptions::at(&cib, now).integer("pe-input-series-max");
            let _ = inputs.try_send((cib.to_xml(), limit));
        }
    }
}

fn compute_transition(cib: &Cib, now: i64) -> Transition {
    let options = rhapsody_scheduler::Options { now, live: true, ..rhapsody_scheduler::Options::default() };
    rhapsody_scheduler::schedule(cib, &options).transition
}

fn write_lines(
    paths: &Paths,
    agents_log: &Path,
    mut writer: Writer,
    mut event_log: EventLog,
    waiting: &Receiver<Arc<Event>>,
) {
    let mut failed = false;
    loop {
        // Agents open the file for each line, so it can be renamed at any time.
        log_file::rotate(agents_log, AGENTS_LOG_BYTES_MAX, 1);
        let event = match waiting.recv_timeout(ROTATION_INTERVAL) {
            Ok(event) => event,
            Err(RecvTimeoutError::Timeout) => continue,
            Err(RecvTimeoutError::Disconnected) => return,
        };
        let result = writer.write(&event);
        event_log.write(&event);
        match event.data() {
            EventData::FenceHistoryCleaned { node } => {
                crate::store::fence_history::clean(paths, node.as_deref())
            }
            // An administrator looks in the daemon's own log when a node does not join.
            EventData::JoinRefused { .. } | EventData::WrongAuthkey {} | EventData::CallRefused { .. } => {
                log::warning(&event.text)
            }
            _ => {}
        }
        if let Err(error) = &result
            && !failed
        {
            log::error(format!("the journal cannot be written: {error}"));
        }
        failed = result.is_err();
    }
}
