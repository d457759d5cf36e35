//! Temporary directories for unit tests.

use std::path::PathBuf;

/// Creates an empty directory whose name is unique to this process.
pub fn directory(name: &str) -> PathBuf {
    let directory = std::env::temp_dir().join(format!("rhapsody-engine-{}-{name}", std::process::id()));
    let _ = std::fs::remove_dir_all(&directory);
    std::fs::create_dir_all(&directory).expect("the temporary directory is writable");
    directory
}
