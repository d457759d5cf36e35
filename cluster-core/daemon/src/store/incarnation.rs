//! The file with the incarnation of the last node process. The next one takes a higher number.

use rhapsody_host::{Paths, files};

/// `None` if the file is missing or damaged.
pub fn read(paths: &Paths) -> Option<u64> {
    std::fs::read_to_string(paths.incarnation()).ok()?.trim().parse().ok()
}

/// A failure is only logged, because the executor and the clock keep the numbers rising too.
pub fn write(paths: &Paths, incarnation: u64) {
    let path = paths.incarnation();
    let written = files::private_folder(&paths.state())
        .and_then(|()| files::write_volatile(&path, format!("{incarnation}\n").as_bytes(), 0o600));
    if let Err(error) = written {
        crate::log::warning(format!("cannot write {}: {error}", path.display()));
    }
}
