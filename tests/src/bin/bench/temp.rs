//! The input files of the benchmarks, in the temporary directory.

use std::path::{Path, PathBuf};

/// Returns a path for an XML file that is unique to `name` and to this process. The caller removes the file.
pub fn xml_path(name: &str) -> PathBuf {
    std::env::temp_dir().join(format!("rhapsody-{name}-{}.xml", std::process::id()))
}

pub fn write(file: &Path, content: &str) {
    std::fs::write(file, content).expect("the temporary directory can be written");
}
