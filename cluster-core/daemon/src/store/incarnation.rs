//! The file with the number of the last node process.

use rhapsody_host::files;
use std::path::Path;

const NAME: &str = "incarnation";

pub fn read(directory: &Path) -> Option<u64> {
    std::fs::read_to_string(directory.join(NAME)).ok()?.trim().parse().ok()
}

/// A failure is only logged, because the executor and the clock keep the numbers rising too.
pub fn write(directory: &Path, incarnation: u64) {
    let path = directory.join(NAME);
    let written = files::private_folder(directory)
        .and_then(|()| files::write_volatile(&path, format!("{incarnation}\n").as_bytes(), 0o600));
    if let Err(error) = written {
        crate::log::warning(format!("cannot write {}: {error}", path.display()));
    }
}
