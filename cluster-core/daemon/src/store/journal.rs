//! The journal, /var/log/rhapsody/journal.jsonl: one event a line, numbered without a gap.
//!
//! Numbers go on over restarts as long as the file is there. It is moved aside by size; the last
//! files are kept. A disk that takes nothing costs lines, not events: those who listen get them.

use super::log_file::{LogFile, older};
use super::past;
use rhapsody_protocol::Event;
use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::time::Duration;

const BYTES_MAX: u64 = 16 << 20;
/// `journal.jsonl.1` to `.3`.
const OLDER: u32 = 3;
/// Events kept in memory for listeners that resume.
const RECENT: usize = 1024;
/// A listener gets no more events with one look.
const AT_ONCE: usize = 256;
/// Read from the end of the file to find the last number: mostly the first is enough.
const TAIL_BYTES: [u64; 2] = [4 << 10, 256 << 10];

/// Numbers events and keeps the last of them. The node's loop only adds; who listens takes what he
/// has not had yet, on a thread of his own and at his own pace.
pub struct Recent {
    path: PathBuf,
    kept: Mutex<Kept>,
    more: Condvar,
    /// Held while old events are read: one listener at a time keeps the disk busy.
    reading: Mutex<()>,
}

struct Kept {
    next: u64,
    events: VecDeque<Arc<Event>>,
}

impl Recent {
    pub fn open(path: &Path) -> Recent {
        let last = last_number(path).or_else(|| last_number(&older(path, 1))).unwrap_or(0);
        let kept = Kept { next: last + 1, events: VecDeque::new() };
        let (kept, more, reading) = (Mutex::new(kept), Condvar::new(), Mutex::new(()));
        Recent { path: path.to_owned(), kept, more, reading }
    }

    /// Gives an event its number and tells those who listen.
    pub fn add(&self, mut event: Event) -> Arc<Event> {
        let mut kept = self.kept();
        event.number = kept.next;
        kept.next += 1;
        if kept.events.len() == RECENT {
            kept.events.pop_front();
        }
        let event = Arc::new(event);
        kept.events.push_back(event.clone());
        drop(kept);
        self.more.notify_all();
        event
    }

    fn kept(&self) -> MutexGuard<'_, Kept> {
        self.kept.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    pub fn last(&self) -> u64 {
        self.kept().next - 1
    }

    /// The next events after number `since`, some of them, as far as they are still known: from the
    /// files where memory does not reach back. None when there is nothing new for so long.
    pub fn after(&self, since: u64, wait: Duration) -> Vec<Arc<Event>> {
        let nothing_new = |kept: &mut Kept| kept.next <= since + 1;
        let waited = self.more.wait_timeout_while(self.kept(), wait, nothing_new);
        let (kept, _) = waited.unwrap_or_else(|poisoned| poisoned.into_inner());
        let first = kept.events.front().map_or(kept.next, |event| event.number);
        if since + 1 >= first {
            let told = usize::try_from(since + 1 - first).unwrap_or(usize::MAX);
            return kept.events.iter().skip(told).take(AT_ONCE).cloned().collect();
        }
        drop(kept);
        let _reading = self.reading.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        let old = past::read(&files(&self.path), since, first, AT_ONCE);
        if old.is_empty() {
            // Lost to a full disk, or rotated away: it goes on with what there is, or will be.
            let none = |kept: &mut Kept| kept.events.is_empty();
            let waited = self.more.wait_timeout_while(self.kept(), wait, none);
            let (kept, _) = waited.unwrap_or_else(|poisoned| poisoned.into_inner());
            return kept.events.iter().take(AT_ONCE).cloned().collect();
        }
        old.into_iter().map(Arc::new).collect()
    }
}

/// The rotated files and the current one, oldest first.
pub fn files(path: &Path) -> Vec<PathBuf> {
    (1..=OLDER).rev().map(|n| older(path, n)).chain([path.to_owned()]).collect()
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
    // The last line may be half written, the first of the tail half read.
    let lines = bytes.rsplit(|byte| *byte == b'\n');
    lines.filter_map(|line| serde_json::from_slice::<Event>(line).ok()).map(|event| event.number).next()
}

/// Writes lines; belongs to a thread of its own.
pub struct Writer(LogFile);

impl Writer {
    pub fn open(path: &Path) -> Writer {
        Writer(LogFile::new(path.to_owned(), BYTES_MAX, OLDER))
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
    use std::fs::{self, OpenOptions};
    use std::io::Write;

    fn event(code: &str) -> Event {
        let (code, text) = (code.to_owned(), "t".repeat(1000));
        Event { number: 0, wall_ms: 1, mono_ms: 2, code, text, fields: serde_json::json!({"view": 1}) }
    }

    #[test]
    fn numbers_go_on_and_streams_resume() {
        let folder = std::env::temp_dir().join(format!("rhapsody-journal-{}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        let path = folder.join("journal.jsonl");
        let (recent, mut writer) = (Recent::open(&path), Writer::open(&path));
        for _ in 0..1500 {
            writer.write(&recent.add(event("dc"))).unwrap();
        }
        let numbers = |since: u64, recent: &Recent| -> Vec<u64> {
            let mut numbers = vec![];
            loop {
                let after = numbers.last().copied().unwrap_or(since);
                let next = recent.after(after, Duration::ZERO);
                assert!(next.len() <= AT_ONCE);
                if next.is_empty() {
                    return numbers;
                }
                numbers.extend(next.iter().map(|event| event.number));
            }
        };
        assert_eq!(numbers(1498, &recent), [1499, 1500]);
        assert_eq!(numbers(0, &recent), (1..=1500).collect::<Vec<_>>());
        // A crash in the middle of a line.
        OpenOptions::new().append(true).open(&path).unwrap().write_all(b"{\"number\":15").unwrap();
        let (recent, mut writer) = (Recent::open(&path), Writer::open(&path));
        assert_eq!(recent.last(), 1500);
        writer.write(&recent.add(event("dc"))).unwrap();
        let recent = Recent::open(&path);
        assert_eq!(numbers(1499, &recent), [1500, 1501]);
        fs::remove_dir_all(folder).unwrap();
    }
}
