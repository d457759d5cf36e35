//! Finds Rhapsody's other programs: first beside the running one, then in the installation directories.

use anyhow::bail;
use std::path::{Path, PathBuf};

const INSTALLED: [&str; 4] = ["/usr/lib/rhapsody", "/usr/sbin", "/usr/local/lib/rhapsody", "/usr/local/sbin"];

pub fn find(name: &str) -> anyhow::Result<PathBuf> {
    let own = std::env::current_exe().ok();
    let beside = own.as_deref().and_then(Path::parent);
    // PREFIX/sbin/rhapsody-pcsd has its siblings in PREFIX/lib/rhapsody and PREFIX/bin.
    let prefix = beside.and_then(Path::parent).into_iter();
    let library = prefix.flat_map(|prefix| [prefix.join("lib/rhapsody"), prefix.join("bin")]);
    let directories =
        beside.map(Path::to_owned).into_iter().chain(library).chain(INSTALLED.iter().map(PathBuf::from));
    for directory in directories {
        let path = directory.join(name);
        if path.is_file() {
            return Ok(path);
        }
    }
    bail!(
        "the program {name} is neither beside {} nor in {}; install it or run this one from its build folder",
        own.unwrap_or_default().display(),
        INSTALLED.join(", ")
    )
}
