//! Rotates log files by size. `NAME.1` is the newest rotated file.

use std::fs;
use std::path::{Path, PathBuf};

/// The path of the `n`th rotated file, such as `core.log.1`.
pub fn rotated_path(path: &Path, n: u32) -> PathBuf {
    path.with_added_extension(n.to_string())
}

/// Renames a file that is longer than `bytes_max`, and keeps at most `rotated_files` renamed ones.
pub fn rotate(path: &Path, bytes_max: u64, rotated_files: u32) {
    if !fs::metadata(path).is_ok_and(|metadata| metadata.len() > bytes_max) {
        return;
    }
    for n in (1..rotated_files).rev() {
        let _ = fs::rename(rotated_path(path, n), rotated_path(path, n + 1));
    }
    let _ = fs::rename(path, rotated_path(path, 1));
}
