//! Temporary files for editors and other programs, deleted on drop. Their contents may be secret.

use crate::shell::Failure;
use rhapsody_text::input::{self, Kind};
use std::fs::{File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

/// The number of existing files to skip before creating a file fails.
const COLLISIONS_MAX: u32 = 1000;

/// A temporary file that is deleted on drop.
pub struct Scratch {
    path: PathBuf,
}

impl Scratch {
    /// Creates a file with this content that only its owner can read. An existing file or link is never reused.
    pub fn new(text: impl AsRef<[u8]>, extension: &str) -> Result<Scratch, Failure> {
        let (path, mut file) = create_private_file(extension)?;
        // Built before the write, so that the file is deleted if the write fails.
        let scratch = Scratch { path };
        file.write_all(text.as_ref()).map_err(|error| write_failure(&scratch.path, &error))?;
        Ok(scratch)
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn read(&self) -> Result<String, Failure> {
        input::file(&self.path, Kind::Commands)
            .map_err(|error| format!("cannot read {}: {error}", self.path.display()).into())
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.path);
    }
}

/// Creates the first file of the form `crm-PID-NUMBER.EXTENSION` that does not exist in the temporary directory.
fn create_private_file(extension: &str) -> Result<(PathBuf, File), Failure> {
    let directory = std::env::temp_dir();
    let pid = std::process::id();
    let mut number = 0;
    loop {
        let path = directory.join(format!("crm-{pid}-{number}.{extension}"));
        match OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path) {
            Ok(file) => return Ok((path, file)),
            Err(error) if error.kind() == ErrorKind::AlreadyExists && number < COLLISIONS_MAX => number += 1,
            Err(error) => return Err(write_failure(&path, &error)),
        }
    }
}

fn write_failure(path: &Path, error: &io::Error) -> Failure {
    Failure::Text(format!("cannot write {}: {error}", path.display()))
}
