//! Reads old events from the journal's files. It uses binary search and small batches, so that a long journal costs
//! hardly more than a short one.

use rhapsody_protocol::Event;
use std::fs::File;
use std::io::{BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::PathBuf;

/// The limit for the length of a line.
const LINE_BYTES_MAX: u64 = 1 << 20;
/// The binary search stops within this many bytes of the wanted line, and the rest is read sequentially.
const SCAN_BYTES: u64 = 64 << 10;

/// Returns at most `count` events with numbers above `since` and below `until`, oldest first. `files` must be oldest
/// first too.
pub fn read(files: &[PathBuf], since: u64, until: u64, count: usize) -> Vec<Event> {
    let mut events: Vec<Event> = Vec::new();
    for path in files {
        let Ok(file) = File::open(path) else { continue };
        let mut reader = BufReader::new(file);
        if seek_before(&mut reader, since).is_none() {
            continue;
        }
        while events.len() < count
            && let Some(line) = next_line(&mut reader)
        {
            let last = events.last().map_or(since, |event| event.number);
            match serde_json::from_slice::<Event>(&line) {
                Ok(event) if event.number >= until => return events,
                Ok(event) if event.number > last => events.push(event),
                // Skips a partial line from a crash, or an event that was already returned.
                _ => {}
            }
        }
    }
    events
}

/// Seeks to the start of a line that precedes all events above `since`.
fn seek_before(reader: &mut BufReader<File>, since: u64) -> Option<()> {
    let (mut low, mut high) = (0, reader.seek(SeekFrom::End(0)).ok()?);
    while high - low > SCAN_BYTES {
        let middle = low + (high - low) / 2;
        reader.seek(SeekFrom::Start(middle)).ok()?;
        // `middle` is usually within a line, whose rest is skipped.
        let skipped = next_line(reader)?.len() as u64;
        match next_number(reader) {
            Some(number) if number <= since => low = middle + skipped,
            _ => high = middle,
        }
    }
    reader.seek(SeekFrom::Start(low)).ok().map(drop)
}

/// Reads up to the next intact event, and returns its number.
fn next_number(reader: &mut BufReader<File>) -> Option<u64> {
    #[derive(serde::Deserialize)]
    struct Numbered {
        number: u64,
    }
    loop {
        if let Ok(event) = serde_json::from_slice::<Numbered>(&next_line(reader)?) {
            return Some(event.number);
        }
    }
}

/// The next line with its terminator. `None` at the end of the file, or after an error.
fn next_line(reader: &mut BufReader<File>) -> Option<Vec<u8>> {
    let mut line = Vec::new();
    let read = reader.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line);
    (read.is_ok() && !line.is_empty()).then_some(line)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use std::io::{BufWriter, Write};
    use std::ops::RangeInclusive;
    use std::path::Path;

    /// Writes events of varying length, and a partial line after every thousandth.
    fn write_journal(path: &Path, numbers: RangeInclusive<u64>) {
        let mut file = BufWriter::new(File::create(path).unwrap());
        for number in numbers {
            let text = "t".repeat((number % 7 * 100) as usize);
            let event = json!({"number": number, "wall_ms": 1, "mono_ms": 2, "code": "dc", "text": text});
            writeln!(file, "{event}").unwrap();
            if number % 1000 == 0 {
                file.write_all(b"{\"number\":99999999,\"wa\n").unwrap();
            }
        }
    }

    #[test]
    fn any_event_is_found_in_long_files() {
        let temp = tempfile::tempdir().unwrap();
        let files = ["missing", "old", "new"].map(|name| temp.path().join(name));
        write_journal(&files[1], 1..=5000);
        write_journal(&files[2], 5001..=8000);
        let numbers = |since, until, count| -> Vec<u64> {
            read(&files, since, until, count).iter().map(|event| event.number).collect()
        };
        for since in [0, 1, 999, 1000, 2500, 4990, 4999, 5000, 5001, 7000, 7990] {
            let end = (since + 50).min(8000);
            assert_eq!(numbers(since, 9000, 50), (since + 1..=end).collect::<Vec<_>>(), "{since}");
        }
        assert_eq!(numbers(4999, 5003, 50), [5000, 5001, 5002]);
        assert!(numbers(8000, 9000, 50).is_empty());
    }
}
