//! Implements [`Storage`] for the embedded core: its checkpoints, state and journal.

use super::{Embedded, checkpoints, leftovers};
use crate::files::{modified, names_in, remove_tree, tail};
use crate::{Checkpoint, Storage};
use rhapsody_api::core::Event;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

impl Storage for Embedded {
    fn checkpoints(&self) -> anyhow::Result<Vec<Checkpoint>> {
        checkpoints::list(&self.paths)
    }

    fn checkpoint(&self, number: u64) -> anyhow::Result<Option<String>> {
        checkpoints::read(&self.paths, number)
    }

    fn stored_cib(&self) -> anyhow::Result<Option<String>> {
        checkpoints::newest(&self.paths)
    }

    fn store_cib(&self, xml: &str) -> anyhow::Result<()> {
        checkpoints::add(&self.paths, xml)
    }

    fn store_old_cib(&self, xml: &str) -> anyhow::Result<()> {
        checkpoints::add_restored(&self.paths, xml)
    }

    fn erase(&self) -> anyhow::Result<()> {
        let paths = &self.paths;
        checkpoints::complete_wipe(paths)?;
        let state = [
            paths.cib(),
            leftovers::executor_directory(paths),
            paths.node_name(),
            paths.corosync_conf_in_force(),
            paths.corosync_conf_changed(),
            paths.corosync_conf_version(),
        ];
        state.iter().try_for_each(|path| remove_tree(path))
    }

    fn transitions_directory(&self) -> PathBuf {
        self.paths.transitions()
    }

    fn log_directories(&self) -> Vec<PathBuf> {
        vec![self.paths.log()]
    }

    fn journal(&self, period: &RangeInclusive<u64>, filter: &dyn Fn(&Event) -> bool) -> Vec<Event> {
        read_journal(&self.paths.log(), period, filter)
    }
}

/// Reads the events of `period` (in seconds since 1970) that `filter` accepts, from the journal and its rotated files.
pub fn read_journal(
    directory: &Path,
    period: &RangeInclusive<u64>,
    filter: impl Fn(&Event) -> bool,
) -> Vec<Event> {
    let mut selected = Vec::new();
    for path in journal_files(directory) {
        if modified(&path).is_some_and(|modified| modified >= *period.start()) {
            let bytes = tail(&path).unwrap_or_default();
            let is_selected = |event: &Event| period.contains(&(event.wall_ms / 1000)) && filter(event);
            selected.extend(parse_events(&bytes).filter(is_selected));
        }
    }
    selected
}

/// The journal and its rotated files, oldest first. The oldest has the highest suffix, and the newest has none.
fn journal_files(directory: &Path) -> Vec<PathBuf> {
    let mut names = names_in(directory);
    names.retain(|name| name.starts_with("journal.jsonl"));
    names.sort_unstable();
    names.iter().rev().map(|name| directory.join(name)).collect()
}

/// Skips the lines that are not events, such as a first line that was cut.
fn parse_events(bytes: &[u8]) -> impl Iterator<Item = Event> {
    bytes.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rotated_journals_are_read_in_order() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path();
        let line = |second: u64| {
            format!(r#"{{"number":1,"wall_ms":{second}000,"mono_ms":0,"code":"dc","text":"t"}}"#) + "\n"
        };
        std::fs::write(directory.join("journal.jsonl.2"), line(20)).unwrap();
        std::fs::write(directory.join("journal.jsonl.1"), line(21) + &line(22)).unwrap();
        std::fs::write(directory.join("journal.jsonl"), line(23)).unwrap();
        let events = read_journal(directory, &(21..=30), |_| true);
        assert_eq!(events.iter().map(|event| event.wall_ms / 1000).collect::<Vec<_>>(), [21, 22, 23]);
    }
}
