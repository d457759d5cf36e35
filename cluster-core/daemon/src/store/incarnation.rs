//! The file with the incarnation of the last node process. The next one takes a higher number.

use rhapsody_host::files;
use std::path::Path;

const FILE_NAME: &str = "incarnation";

/// `None` if the file is missing or damaged.
pub fn read(directory: &Path) -> Option<u64> {
    std::fs::read_to_string(directory.join(FILE_NAME)).ok()?.trim().parse().ok()
}

/// A failure is only logged, because the executor and the clock keep the numbers rising too.
pub fn write(directory: &Path, incarnation: u64) {
    let path = directory.join(FILE_NAME);
    let written = files::private_folder(directory)
        .and_then(|()| files::write_volatile(&path, format!("{incarnation}\n").as_bytes(), 0o600));
    if let Err(error) = written {
        crate::log::warning(format!("cannot write {}: {error}", path.display()));
    }
}
