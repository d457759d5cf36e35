//! The journal, /var/log/rhapsody/journal.jsonl: one event a line, numbered without a gap.
//!
//! The numbering continues across restarts as long as the file exists. The file is rotated by size, and the last few
//! are kept. If the disk is full, lines are missing from the file, but subscribers still get the events.

use super::log_file::{LogFile, older};
use super::old_events;
use rhapsody_protocol::Event;
use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::time::Duration;

const BYTES_MAX: u64 = 16 << 20;
/// The number of rotated files: `journal.jsonl.1` to `.3`.
const ROTATED_FILES: u32 = 3;
/// The number of events that are kept in memory for subscribers that resume.
const RECENT_MAX: usize = 1024;
/// The limit of events that one call returns to a subscriber.
const BATCH_MAX: usize = 256;
/// How much of the file's end is read to find the last number. The first size is usually enough.
const TAIL_BYTES: [u64; 2] = [4 << 10, 256 << 10];

/// Numbers the events, and keeps the latest in memory. The event loop only adds. Each subscriber fetches events on
/// its own thread, at its own pace.
pub struct Recent {
    path: PathBuf,
    buffer: Mutex<Buffer>,
    event_added: Condvar,
    /// Held while old events are read, so that only one subscriber at a time uses the disk.
    reading: Mutex<()>,
}

struct Buffer {
    next: u64,
    events: VecDeque<Arc<Event>>,
}

impl Recent {
    pub fn open(path: &Path) -> Recent {
        let last = last_number(path).or_else(|| last_number(&older(path, 1))).unwrap_or(0);
        let buffer = Buffer { next: last + 1, events: VecDeque::new() };
        let (buffer, event_added, reading) = (Mutex::new(buffer), Condvar::new(), Mutex::new(()));
        Recent { path: path.to_owned(), buffer, event_added, reading }
    }

    /// Numbers an event, and wakes the subscribers.
    pub fn add(&self, mut event: Event) -> Arc<Event> {
        let mut buffer = self.buffer();
        event.number = buffer.next;
        buffer.next += 1;
        if buffer.events.len() == RECENT_MAX {
            buffer.events.pop_front();
        }
        let event = Arc::new(event);
        buffer.events.push_back(event.clone());
        drop(buffer);
        self.event_added.notify_all();
        event
    }

    fn buffer(&self) -> MutexGuard<'_, Buffer> {
        self.buffer.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    pub fn last(&self) -> u64 {
        self.buffer().next - 1
    }

    /// Returns a batch of the events after number `since`. Those that have left the memory are read from the files.
    /// The batch is empty if nothing new arrives within `wait`.
    pub fn after(&self, since: u64, wait: Duration) -> Vec<Arc<Event>> {
        let nothing_new = |buffer: &mut Buffer| buffer.next <= since + 1;
        let waited = self.event_added.wait_timeout_while(self.buffer(), wait, nothing_new);
        let (buffer, _) = waited.unwrap_or_else(|poisoned| poisoned.into_inner());
        let first = buffer.events.front().map_or(buffer.next, |event| event.number);
        if since + 1 >= first {
            let delivered = usize::try_from(since + 1 - first).unwrap_or(usize::MAX);
            return buffer.events.iter().skip(delivered).take(BATCH_MAX).cloned().collect();
        }
        drop(buffer);
        let _reading = self.reading.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        let old = old_events::read(&files(&self.path), since, first, BATCH_MAX);
        if old.is_empty() {
            // The events were lost to a full disk or to rotation. Continue with those in memory, or wait for the
            // next.
            let is_empty = |buffer: &mut Buffer| buffer.events.is_empty();
            let waited = self.event_added.wait_timeout_while(self.buffer(), wait, is_empty);
            let (buffer, _) = waited.unwrap_or_else(|poisoned| poisoned.into_inner());
            return buffer.events.iter().take(BATCH_MAX).cloned().collect();
        }
        old.into_iter().map(Arc::new).collect()
    }
}

/// The rotated files and the current one, oldest first.
pub fn files(path: &Path) -> Vec<PathBuf> {
    (1..=ROTATED_FILES).rev().map(|n| older(path, n)).chain([path.to_owned()]).collect()
}

fn last_number(path: &Path) -> Option<u64> {
    TAIL_BYTES.into_iter().find_map(|tail| last_number_within(path, tail))
}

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

    fn event(code: &str) -> Event {
        let (code, text) = (code.to_owned(), "t".repeat(1000));
        Event { number: 0, wall_ms: 1, mono_ms: 2, code, text, fields: serde_json::json!({"view": 1}) }
    }

    #[test]
    fn numbers_go_on_and_streams_resume() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path();
        let path = directory.join("journal.jsonl");
        let (recent, mut writer) = (Recent::open(&path), Writer::open(&path));
        for _ in 0..1500 {
            writer.write(&recent.add(event("dc"))).unwrap();
        }
        let numbers = |since: u64, recent: &Recent| -> Vec<u64> {
            let mut numbers = vec![];
            loop {
                let after = numbers.last().copied().unwrap_or(since);
                let next = recent.after(after, Duration::ZERO);
                assert!(next.len() <= BATCH_MAX);
                if next.is_empty() {
                    return numbers;
                }
                numbers.extend(next.iter().map(|event| event.number));
            }
        };
        assert_eq!(numbers(1498, &recent), [1499, 1500]);
        assert_eq!(numbers(0, &recent), (1..=1500).collect::<Vec<_>>());
        // Simulates a crash in the middle of a line.
        OpenOptions::new().append(true).open(&path).unwrap().write_all(b"{\"number\":15").unwrap();
        let (recent, mut writer) = (Recent::open(&path), Writer::open(&path));
        assert_eq!(recent.last(), 1500);
        writer.write(&recent.add(event("dc"))).unwrap();
        let recent = Recent::open(&path);
        assert_eq!(numbers(1499, &recent), [1500, 1501]);
    }
}
