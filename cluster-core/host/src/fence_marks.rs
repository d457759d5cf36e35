//! Reads `pcsd/fence-history.json`. The file has a mark for each fencing target: the time up to which this
//! node hides that target's fencing history.
//!
//! Only releases up to 0.8.0 write it. Readers of the history leave out the fencings for which [`FenceMarks::hides`] is true.

use crate::state::StateFile;
use crate::{Paths, format};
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

    /// Whether a fencing of `target` at the time `wall_ms` is hidden.
    pub fn hides(&self, target: &str, wall_ms: u64) -> bool {
        [ALL_TARGETS, target].iter().any(|key| self.0.get(*key).is_some_and(|until| wall_ms <= *until))
    }
}
