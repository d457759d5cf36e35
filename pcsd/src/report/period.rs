//! The files of a report that depend on its period: logs, and the scheduler's inputs.

use super::{Files, without_secrets};
use rhapsody_api::core::Event;
use rhapsody_engine::files::{modified, names_in, tail};
use rhapsody_host::files::FILE_BYTES_MAX;
use std::collections::BTreeSet;
use std::io::{Read, Write};
use std::ops::RangeInclusive;
use std::path::Path;

/// A span of time, in seconds since 1970.
pub type Period = RangeInclusive<u64>;

/// The most scheduler inputs in a report. The newest of the period are taken.
const INPUTS_MAX: usize = 200;

/// Collects the journal's events in the period, and the end of each other log that was written since the period began.
pub fn logs(directory: &Path, period: &Period) -> Files {
    let mut files = Files::new();
    for name in names_in(directory) {
        let path = directory.join(&name);
        if modified(&path).is_none_or(|modified| modified < *period.start()) {
            continue;
        }
        let Ok(bytes) = tail(&path) else { continue };
        // A rotated journal has a suffix.
        let bytes = if name.starts_with("journal.jsonl") { events(&bytes, period) } else { bytes };
        files.insert(name, bytes);
    }
    files
}

/// Selects the lines of a journal that are events of the period, and masks the values of secret attributes in them.
fn events(journal: &[u8], period: &Period) -> Vec<u8> {
    let mut selected = Vec::new();
    for line in journal.split_inclusive(|byte| *byte == b'\n') {
        let Ok(mut event) = serde_json::from_slice::<Event>(line) else { continue };
        if !period.contains(&(event.wall_ms / 1000)) {
            continue;
        }
        let is_masked = crate::event_filter::mask_attribute(&mut event);
        if !is_masked {
            selected.extend_from_slice(line);
        } else if let Ok(masked) = serde_json::to_vec(&event) {
            selected.extend(masked);
            selected.push(b'\n');
        }
    }
    selected
}

/// Collects the scheduler's inputs in the period, and adds the secrets that it hides in them to `known_secrets`. An
/// input that cannot be read is left out.
pub fn scheduler_inputs(directory: &Path, period: &Period, known_secrets: &mut BTreeSet<String>) -> Files {
    let mut inputs: Vec<(u64, String)> = names_in(directory)
        .into_iter()
        .filter(|name| name.ends_with(".bz2"))
        .filter_map(|name| Some((modified(&directory.join(&name))?, name)))
        .filter(|(written, _)| period.contains(written))
        .collect();
    inputs.sort();
    let surplus = inputs.len().saturating_sub(INPUTS_MAX);
    let mut files = Files::new();
    for (_, name) in inputs.into_iter().skip(surplus) {
        if let Ok(bytes) = redact_input(&directory.join(&name), known_secrets) {
            files.insert(format!("transitions/{name}"), bytes);
        }
    }
    files
}

/// Decompresses a CIB, hides its secrets, and compresses it again.
fn redact_input(path: &Path, known_secrets: &mut BTreeSet<String>) -> std::io::Result<Vec<u8>> {
    let decoder = bzip2::read::BzDecoder::new(std::fs::File::open(path)?);
    let xml = std::io::read_to_string(decoder.take(FILE_BYTES_MAX))?;
    let mut encoder = bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::fast());
    encoder.write_all(without_secrets(&xml, known_secrets).as_bytes())?;
    encoder.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_events_of_the_period_are_collected() {
        let line = |second: u64| {
            format!("{{\"number\":1,\"wall_ms\":{second}000,\"mono_ms\":0,\"code\":\"dc\",\"text\":\"t\"}}\n")
        };
        let journal = [line(10), line(20), "half a li\n".to_owned(), line(30)].concat();
        assert_eq!(events(journal.as_bytes(), &(15..=25)), line(20).as_bytes());
    }

    #[test]
    fn a_log_is_collected_only_if_it_was_written_since_the_period_began() {
        let temp = tempfile::tempdir().unwrap();
        std::fs::write(temp.path().join("core.log"), "text\n").unwrap();
        std::fs::write(temp.path().join("journal.jsonl"), "half a li\n").unwrap();
        let now = rhapsody_host::unix_seconds();
        assert!(logs(temp.path(), &(now + 60..=now + 70)).is_empty());
        assert_eq!(logs(temp.path(), &(now - 60..=now + 1))["core.log"], b"text\n");
    }

    #[test]
    fn a_damaged_scheduler_input_is_left_out() {
        let temp = tempfile::tempdir().unwrap();
        std::fs::write(temp.path().join("pe-input-1.bz2"), "damaged").unwrap();
        let now = rhapsody_host::unix_seconds();
        assert!(scheduler_inputs(temp.path(), &(now - 60..=now + 1), &mut BTreeSet::new()).is_empty());
    }
}
