//! The file with the last configuration that this node has seen, by which it recognises restored records.

use rhapsody_host::state::StateFile;
use rhapsody_host::{Paths, files};
use rhapsody_procedures::records::restored::Seen;
use std::path::PathBuf;

pub fn path(paths: &Paths) -> PathBuf {
    paths.planned_work()
}

/// A node without the file has seen nothing, as after an upgrade, and trusts every record.
pub fn load(paths: &Paths) -> Seen {
    let loaded = StateFile::read_json(&path(paths), u32::MAX).into_result();
    loaded.map(Option::unwrap_or_default).unwrap_or_else(|damage| {
        tracing::warn!("unfinished planned work is stopped, because {damage}");
        Seen::distrusting()
    })
}

pub fn store(paths: &Paths, seen: &Seen) -> std::io::Result<()> {
    files::write_whole(&path(paths), &serde_json::to_vec(seen)?, 0o600)
}

/// Makes every record count as restored.
pub fn distrust(paths: &Paths) -> std::io::Result<()> {
    store(paths, &Seen::distrusting())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_file_trusts_the_records_and_a_damaged_one_does_not() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::below(root.path());
        assert_eq!(load(&paths), Seen::default());
        let text = r#"{"epoch":7,"at":1000,"records":{"rhapsody-standby@n1@10":2}}"#;
        let seen: Seen = serde_json::from_str(text).unwrap();
        store(&paths, &seen).unwrap();
        assert_eq!(load(&paths), seen);
        for length in 0..text.len() {
            std::fs::write(path(&paths), &text[..length]).unwrap();
            assert_eq!(load(&paths), Seen::distrusting());
        }
    }
}
