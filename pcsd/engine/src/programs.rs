//! Finds Rhapsody's other programs: first beside the running one, then in the installation directories.

use anyhow::anyhow;
use std::path::{Path, PathBuf};

const INSTALL_DIRECTORIES: [&str; 4] =
    ["/usr/lib/rhapsody", "/usr/sbin", "/usr/local/lib/rhapsody", "/usr/local/sbin"];

/// Returns the path of the program `name`.
pub fn find(name: &str) -> anyhow::Result<PathBuf> {
    let executable = std::env::current_exe().ok();
    let directories = search_directories(executable.as_deref().and_then(Path::parent));
    let mut candidates = directories.into_iter().map(|directory| directory.join(name));
    candidates.find(|path| path.is_file()).ok_or_else(|| {
        anyhow!(
            "the program {name} is neither beside {} nor in {}; \
             install it or run this one from its build directory",
            executable.unwrap_or_default().display(),
            INSTALL_DIRECTORIES.join(", ")
        )
    })
}

/// The directories to search, in order.
fn search_directories(executable_directory: Option<&Path>) -> Vec<PathBuf> {
    let mut directories = Vec::new();
    if let Some(directory) = executable_directory {
        directories.push(directory.to_owned());
        // PREFIX/sbin/rhapsody-pcsd has its siblings in PREFIX/lib/rhapsody and PREFIX/bin.
        if let Some(prefix) = directory.parent() {
            directories.extend([prefix.join("lib/rhapsody"), prefix.join("bin")]);
        }
    }
    directories.extend(INSTALL_DIRECTORIES.map(PathBuf::from));
    directories
}
