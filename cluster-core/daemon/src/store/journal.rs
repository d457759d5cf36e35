//! The journal, /var/log/rhapsody/journal.jsonl: one event a line, numbered without a gap.
//!
//! The numbering continues across restarts as long as the file exists. The file is rotated by size, and the last few
//! are kept. If the disk is full, lines are missing from the file, but subscribers still get the events.

use super::log_file::LogFile;
use super::old_events;
use rhapsody_host::rotation::rotated_path;
use rhapsody_protocol::Event;
use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// At this size the file is rotated.
const BYTES_MAX: u64 = 16 << 20;
/// The number of rotated files: `journal.jsonl.1` to `.3`.
const ROTATED_FILES: u32 = 3;
/// The number of events that are kept in memory for subscribers that resume.
const RECENT_MAX: usize = 1024;
/// The limit of events that one call returns to a subscriber.
const BATCH_MAX: usize = 256;
/// This many events of operations, without a failure or any other event between them, are a burst.
const BURST_MIN: u64 = 64;
/// How much of the file's end is read to find the last number. The first size is usually enough.
const TAIL_BYTES: [u64; 2] = [4 << 10, 256 << 10];

/// Numbers the events, and keeps the latest in memory. The event loop only adds. Each subscriber fetches events on
/// its own thread, at its own pace.
pub struct RecentEvents {
    path: PathBuf,
    buffer: Mutex<Buffer>,
    event_added: Condvar,
    burst_ended: Condvar,
    /// Held while old events are read, so that only one subscriber at a time uses the disk.
    reading: Mutex<()>,
}

struct Buffer {
    next_number: u64,
    /// The number of the last event that cannot be part of a burst.
    last_urgent: u64,
    events: VecDeque<Arc<Event>>,
}

impl Buffer {
    /// The number of the oldest event in memory, or of the next one if there is none.
    fn first_number(&self) -> u64 {
        self.events.front().map_or(self.next_number, |event| event.number)
    }

    fn batch_from(&self, index: usize) -> Vec<Arc<Event>> {
        self.events.iter().skip(index).take(BATCH_MAX).cloned().collect()
    }
}

impl RecentEvents {
    /// Continues the numbering of the journal at `path`.
    pub fn open(path: &Path) -> RecentEvents {
        let last_number =
            last_number_in(path).or_else(|| last_number_in(&rotated_path(path, 1))).unwrap_or(0);
        RecentEvents {
            path: path.to_owned(),
            buffer: Mutex::new(Buffer {
                next_number: last_number + 1,
                last_urgent: last_number,
                events: VecDeque::new(),
            }),
            event_added: Condvar::new(),
            burst_ended: Condvar::new(),
            reading: Mutex::new(()),
        }
    }

    /// Numbers an event, and wakes the subscribers.
    pub fn add(&self, mut event: Event) -> Arc<Event> {
        let mut buffer = self.buffer();
        event.number = buffer.next_number;
        buffer.next_number += 1;
        if event.code != "operation" || event.fields["failed"] == true {
            buffer.last_urgent = event.number;
            self.burst_ended.notify_all();
        }
        if buffer.events.len() == RECENT_MAX {
            buffer.events.pop_front();
        }
        let event = Arc::new(event);
        buffer.events.push_back(event.clone());
        drop(buffer);
        self.event_added.notify_all();
        event
    }

    /// The number of the latest event; 0 if there has been none.
    pub fn last_number(&self) -> u64 {
        self.buffer().next_number - 1
    }

    /// Returns a batch of the events after number `since`. Those that have left the memory are read from the files.
    /// The batch is empty if nothing new arrives within `timeout`.
    pub fn after(&self, since: u64, timeout: Duration) -> Vec<Arc<Event>> {
        let buffer = self.wait_while(timeout, |buffer| buffer.next_number <= since + 1);
        let first_in_memory = buffer.first_number();
        if let Some(index) = (since + 1).checked_sub(first_in_memory) {
            return buffer.batch_from(usize::try_from(index).unwrap_or(usize::MAX));
        }
        drop(buffer);
        let _reading = self.reading.lock().unwrap_or_else(PoisonError::into_inner);
        let from_files = old_events::read(&files(&self.path), since, first_in_memory, BATCH_MAX);
        if from_files.is_empty() {
            // The events were lost to a full disk or to rotation. Continue with those in memory, or wait for the
            // next.
            return self.wait_while(timeout, |buffer| buffer.events.is_empty()).batch_from(0);
        }
        from_files.into_iter().map(Arc::new).collect()
    }

    /// During a burst, lets further events gather after number `since`, because each delivery wakes several threads.
    /// A subscriber that is behind does not wait.
    pub fn wait_during_burst(&self, since: u64, timeout: Duration) {
        let should_wait = |buffer: &mut Buffer| {
            since >= buffer.last_urgent + BURST_MIN && buffer.next_number.saturating_sub(since) <= BURST_MIN
        };
        drop(self.burst_ended.wait_timeout_while(self.buffer(), timeout, should_wait));
    }

    fn buffer(&self) -> MutexGuard<'_, Buffer> {
        self.buffer.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Locks the buffer once the condition is false, or after the timeout.
    fn wait_while(
        &self,
        timeout: Duration,
        condition: impl FnMut(&mut Buffer) -> bool,
    ) -> MutexGuard<'_, Buffer> {
        let waited = self.event_added.wait_timeout_while(self.buffer(), timeout, condition);
        let (buffer, _) = waited.unwrap_or_else(PoisonError::into_inner);
        buffer
    }
}

/// The rotated files and the current one, oldest first.
pub fn files(path: &Path) -> Vec<PathBuf> {
    (1..=ROTATED_FILES).rev().map(|n| rotated_path(path, n)).chain([path.to_owned()]).collect()
}

fn last_number_in(path: &Path) -> Option<u64> {
    TAIL_BYTES.into_iter().find_map(|tail| last_number_within(path, tail))
}

/// The number of the last event that lies completely within the last `tail` bytes of the file.
fn last_number_within(path: &Path, tail: u64) -> Option<u64> {
    let mut file = File::open(path).ok()?;
    let length = file.metadata().ok()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(tail))).ok()?;
    let mut bytes = Vec::new();
    file.take(tail).read_to_end(&mut bytes).ok()?;
    // The last line may be partly written, and the first line of the tail may be cut off.
    let lines = bytes.rsplit(|byte| *byte == b'\n');
    lines.filter_map(|line| serde_json::from_slice::<Event>(line).ok()).map(|event| event.number).next()
}

/// Appends events to the file. It blocks, so it has its own thread.
pub struct Writer(LogFile);

impl Writer {
    pub fn open(path: &Path) -> Writer {
        Writer(LogFile::new(path.to_owned(), BYTES_MAX, ROTATED_FILES))
    }

    pub fn write(&mut self, event: &Event) -> io::Result<()> {
        let mut line = serde_json::to_vec(event)?;
        line.push(b'\n');
        self.0.append(&line)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs::OpenOptions;
    use std::io::Write;

    /// More events than stay in memory.
    const EVENTS: u64 = 1500;

    /// Opens the journal as a new process does, and adds this many events.
    fn open_and_add(path: &Path, count: u64) -> RecentEvents {
        let (recent, mut writer) = (RecentEvents::open(path), Writer::open(path));
        for _ in 0..count {
            let (code, text, fields) = ("dc".to_owned(), "t".repeat(1000), serde_json::json!({"view": 1}));
            let event = Event { number: 0, wall_ms: 1, mono_ms: 2, code, text, fields };
            writer.write(&recent.add(event)).unwrap();
        }
        recent
    }

    /// Fetches batches as a subscriber does, until there is no more.
    fn numbers_after(recent: &RecentEvents, since: u64) -> Vec<u64> {
        let mut numbers: Vec<u64> = Vec::new();
        loop {
            let batch = recent.after(numbers.last().copied().unwrap_or(since), Duration::ZERO);
            assert!(batch.len() <= BATCH_MAX);
            if batch.is_empty() {
                return numbers;
            }
            numbers.extend(batch.iter().map(|event| event.number));
        }
    }

    #[test]
    fn a_subscriber_resumes_from_memory_or_from_the_file() {
        let temp = tempfile::tempdir().unwrap();
        let recent = open_and_add(&temp.path().join("journal.jsonl"), EVENTS);
        assert_eq!(numbers_after(&recent, EVENTS - 2), [EVENTS - 1, EVENTS]);
        assert_eq!(numbers_after(&recent, 0), (1..=EVENTS).collect::<Vec<_>>());
    }

    #[test]
    fn only_a_burst_of_operations_holds_a_subscriber_up() {
        let temp = tempfile::tempdir().unwrap();
        let recent = Arc::new(RecentEvents::open(&temp.path().join("journal.jsonl")));
        let add = |code: &str, failed: bool| {
            let (code, fields) = (code.to_owned(), serde_json::json!({"failed": failed}));
            recent.add(Event { number: 0, wall_ms: 1, mono_ms: 2, code, text: String::new(), fields }).number
        };
        let subscriber = |since| {
            let (recent, (sender, has_returned)) = (recent.clone(), std::sync::mpsc::channel());
            std::thread::spawn(move || {
                recent.wait_during_burst(since, Duration::from_secs(600));
                sender.send(())
            });
            move |ms| has_returned.recv_timeout(Duration::from_millis(ms)).is_ok()
        };
        for (code, failed) in [("operation", true), ("quorum", false)] {
            assert!(subscriber(add("operation", false))(30_000));
            (0..2 * BURST_MIN).for_each(|_| _ = add("operation", false));
            assert!(subscriber(recent.last_number() - BURST_MIN)(30_000), "it is behind");
            let returns_within = subscriber(recent.last_number());
            add("operation", false);
            assert!(!returns_within(20));
            add(code, failed);
            assert!(returns_within(30_000), "{code}");
        }
    }

    #[test]
    fn the_numbering_continues_after_a_crash_in_the_middle_of_a_line() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("journal.jsonl");
        open_and_add(&path, EVENTS);
        OpenOptions::new().append(true).open(&path).unwrap().write_all(b"{\"number\":15").unwrap();
        assert_eq!(RecentEvents::open(&path).last_number(), EVENTS);
        open_and_add(&path, 1);
        assert_eq!(numbers_after(&RecentEvents::open(&path), EVENTS - 1), [EVENTS, EVENTS + 1]);
    }
}
