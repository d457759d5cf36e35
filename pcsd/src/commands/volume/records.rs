//! The file in which this node keeps the records of unfinished creations. They have DRBD's secret.

use rhapsody_host::state::StateFile;
use rhapsody_host::{Paths, files};
use rhapsody_procedures::volume::{Record, Reply};
use serde_json::json;
use std::collections::BTreeMap;

/// The records by the volume's name.
pub fn load(paths: &Paths) -> Reply<BTreeMap<String, Record>> {
    let records = StateFile::read_json(&paths.volumes(), u32::MAX).into_result();
    records.map(Option::unwrap_or_default).map_err(|damage| damage.to_string())
}

pub fn store(paths: &Paths, name: &str, record: Option<&Record>) -> Reply {
    let (mut records, path) = (load(paths)?, paths.volumes());
    records.remove(name);
    records.extend(record.map(|record| (name.to_owned(), record.clone())));
    let stored = if records.is_empty() {
        files::remove(&path).map(drop)
    } else {
        files::write_whole(&path, json!(records).to_string().as_bytes(), 0o600)
    };
    stored.map_err(|error| format!("cannot write {}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    #[test]
    fn the_unfinished_creation_of_a_release_is_read_whole() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/fixtures/0.7.0/unfinished");
        let paths = Paths::below(root);
        let records = load(&paths).unwrap();
        assert_eq!(json!(records).to_string(), std::fs::read_to_string(paths.volumes()).unwrap());
        assert_eq!(records["data"].nodes(), ["n1", "n2"]);
    }
}
