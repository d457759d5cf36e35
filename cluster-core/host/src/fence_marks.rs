//! Reads and writes `pcsd/fence-history.json`. The file has a mark for each fencing target: the time up to which this
//! node hides that target's fencing history.
//!
//! pcsd adds a mark when it handles `rhapsody.stonith.history_forget`. Readers of the history then leave out the
//! fencings for which [`FenceMarks::hides`] is true.

use crate::state::StateFile;
use crate::{Paths, files, format};
use std::collections::BTreeMap;

/// The key of the mark that applies to all targets.
const ALL_TARGETS: &str = "*";

/// The marks by target, in milliseconds since 1970.
#[derive(Debug, Default)]
pub struct FenceMarks(BTreeMap<String, u64>);

impl FenceMarks {
    /// Reads the marks. A file that is missing, unreadable or damaged has none: at worst, old fencings are shown again.
    pub fn read(paths: &Paths) -> FenceMarks {
        match StateFile::read_json(&paths.fence_history_marks(), format::CURRENT) {
            StateFile::Intact(marks) => FenceMarks(marks),
            StateFile::Absent | StateFile::Damaged(_) => FenceMarks::default(),
        }
    }

    /// Updates the file to hide the history of `target` up to `until_ms`. Without a target, the mark applies to all
    /// nodes, and replaces all earlier marks. A file that cannot be read is replaced by one with only the new mark.
    pub fn add(paths: &Paths, target: Option<&str>, until_ms: u64) -> std::io::Result<()> {
        let FenceMarks(mut marks) = FenceMarks::read(paths);
        if target.is_none() {
            marks.clear();
        }
        marks.insert(target.unwrap_or(ALL_TARGETS).to_owned(), until_ms);
        files::write_whole(&paths.fence_history_marks(), &serde_json::to_vec_pretty(&marks)?, 0o600)
    }

    /// Whether a fencing of `target` at the time `wall_ms` is hidden.
    pub fn hides(&self, target: &str, wall_ms: u64) -> bool {
        [ALL_TARGETS, target].iter().any(|key| self.0.get(*key).is_some_and(|until| wall_ms <= *until))
    }
}
