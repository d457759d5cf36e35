//! Finds Rhapsody's other programs: first beside the running one, then in the installation directories.

use anyhow::bail;
use std::path::{Path, PathBuf};

const INSTALL_DIRECTORIES: [&str; 4] =
    ["/usr/lib/rhapsody", "/usr/sbin", "/usr/local/lib/rhapsody", "/usr/local/sbin"];

/// Returns the path of the program `name`.
pub fn find(name: &str) -> anyhow::Result<PathBuf> {
    let executable = std::env::current_exe().ok();
    let executable_directory = executable.as_deref().and_then(Path::parent);
    // PREFIX/sbin/rhapsody-pcsd has its siblings in PREFIX/lib/rhapsody and PREFIX/bin.
    let prefix = executable_directory.and_then(Path::parent).into_iter();
    let library = prefix.flat_map(|prefix| [prefix.join("lib/rhapsody"), prefix.join("bin")]);
    let directories = executable_directory
        .map(Path::to_owned)
        .into_iter()
        .chain(library)
        .chain(INSTALL_DIRECTORIES.iter().map(PathBuf::from));
    for directory in directories {
        let path = directory.join(name);
        if path.is_file() {
            return Ok(path);
        }
    }
    bail!(
        "the program {name} is neither beside {} nor in {}; install it or run this one from its build folder",
        executable.unwrap_or_default().display(),
        INSTALL_DIRECTORIES.join(", ")
    )
}
