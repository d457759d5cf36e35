//! Writes the audit records on one thread of its own, so that a disk that hangs takes no thread from the commands.
//!
//! Records that cannot be written wait in memory. If too many do, the oldest are dropped, and a record says how many.

use rhapsody_engine::audit::Record;
use rhapsody_host::Paths;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::oneshot;

const WAITING_MAX: usize = 1000;
/// A write that takes longer counts as failing.
const SLOW_WRITE: Duration = Duration::from_secs(10);

pub struct Writer {
    paths: Paths,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    waiting: VecDeque<Job>,
    /// The number of dropped records that the log does not mention yet.
    dropped: u64,
    /// While the thread runs, the time at which it has begun its present write.
    writing_since: Option<Instant>,
    /// Why the last attempt has failed.
    error: Option<String>,
}

struct Job {
    record: Record,
    is_durable: bool,
    /// It is dropped after the first attempt.
    tried: Option<oneshot::Sender<()>>,
}

impl Writer {
    pub fn new(paths: Paths) -> Arc<Writer> {
        Arc::new(Writer { paths, state: Mutex::default() })
    }

    /// Queues a record. The receiver closes when that is written, or has to wait for another attempt.
    pub fn store(self: &Arc<Self>, record: Record, is_durable: bool) -> oneshot::Receiver<()> {
        let (tried, receiver) = oneshot::channel();
        let mut state = self.lock();
        if state.waiting.len() >= WAITING_MAX {
            state.waiting.pop_front();
            state.dropped += 1;
        }
        state.waiting.push_back(Job { record, is_durable, tried: Some(tried) });
        drop(state);
        self.resume();
        receiver
    }

    /// Begins to write the records that wait, unless that is under way.
    pub fn resume(self: &Arc<Self>) {
        let mut state = self.lock();
        if state.writing_since.is_some() || state.waiting.is_empty() {
            return;
        }
        state.writing_since = Some(Instant::now());
        let this = self.clone();
        let started = std::thread::Builder::new().name("audit".to_owned()).spawn(move || this.write_all());
        drop(state);
        if started.is_err() {
            // The runtime keeps its threads, and only one of them is taken.
            let this = self.clone();
            tokio::task::spawn_blocking(move || this.write_all());
        }
    }

    /// Why records are not being written.
    pub fn problem(&self) -> Option<String> {
        let state = self.lock();
        let is_slow = state.writing_since.is_some_and(|since| since.elapsed() > SLOW_WRITE);
        let reason = state.error.as_deref().or(is_slow.then_some("its disk does not answer"))?;
        Some(format!("cannot write {}: {reason}", self.paths.audit_log().display()))
    }

    /// Logs what is lost with this process.
    pub fn report_unwritten(&self) {
        let state = self.lock();
        let count = state.waiting.len() as u64 + state.dropped + u64::from(state.writing_since.is_some());
        if count > 0 {
            tracing::error!("up to {count} records are missing from {}", self.paths.audit_log().display());
        }
    }

    fn write_all(&self) {
        let mut state = self.lock();
        while let Some(job) = state.waiting.pop_front() {
            let dropped = std::mem::take(&mut state.dropped);
            state.writing_since = Some(Instant::now());
            drop(state);
            let noted = self.note_gap(dropped);
            let unnoted = if noted.is_ok() { 0 } else { dropped };
            let written = noted.and_then(|()| job.record.write(&self.paths));
            let written = written.and_then(|file| if job.is_durable { file.sync_data() } else { Ok(()) });
            state = self.lock();
            state.dropped += unnoted;
            let Err(error) = written else {
                state.error = None;
                continue;
            };
            if state.error.replace(error.to_string()).is_none() {
                tracing::error!("cannot write {}: {error}", self.paths.audit_log().display());
            }
            state.waiting.push_front(job);
            state.waiting.iter_mut().for_each(|job| job.tried = None);
            break;
        }
        state.writing_since = None;
    }

    fn note_gap(&self, dropped: u64) -> std::io::Result<()> {
        if dropped == 0 {
            return Ok(());
        }
        let words = format!("{dropped} records were dropped, because this log could not be written");
        Record::new("rhapsody-pcsd", None, words).write(&self.paths).map(drop)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn records_wait_for_the_disk_and_those_that_are_dropped_are_counted() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::below(root.path());
        std::fs::create_dir_all(paths.audit_log()).unwrap();
        let writer = Writer::new(paths.clone());
        let store = async |number: usize| {
            _ = writer.store(Record::new("ann", None, format!("c{number}")), false).await
        };
        for number in 0..WAITING_MAX + 2 {
            store(number).await;
        }
        assert!(writer.problem().unwrap().contains("audit.jsonl"));

        std::fs::remove_dir(paths.audit_log()).unwrap();
        store(WAITING_MAX + 2).await;
        assert_eq!(writer.problem(), None);
        let log = std::fs::read_to_string(paths.audit_log()).unwrap();
        assert_eq!(log.lines().count(), 1 + WAITING_MAX);
        assert!(log.contains("'3 records were dropped") && log.contains("'c3'") && !log.contains("'c2'"));
    }
}
