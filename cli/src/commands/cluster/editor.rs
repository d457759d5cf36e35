//! Lets the user edit a temporary copy of a file in `$EDITOR`.

use crate::Done;
use crate::failure::Failure;
use std::fs::{self, OpenOptions};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The file that is edited.
pub struct Subject {
    /// Its name in messages.
    pub title: &'static str,
    /// The copy is named `STEM-RANDOM.EXTENSION`.
    pub stem: &'static str,
    pub extension: &'static str,
}

pub struct Editor {
    /// The value of `$EDITOR`.
    command: String,
}

impl Editor {
    pub fn from_env() -> Result<Editor, Failure> {
        match std::env::var("EDITOR") {
            Ok(command) if !command.trim().is_empty() => Ok(Editor { command }),
            _ => Err(Failure::message("$EDITOR environment variable is not set")),
        }
    }

    /// Opens a copy of `original`, and passes the new text to `apply` if the user has changed it.
    pub fn edit(&self, subject: &Subject, original: &str, apply: impl FnOnce(String) -> Done) -> Done {
        let copy = write_copy(subject, original)?;
        let edited = self.open(&copy).and_then(|()| read_copy(&copy)).inspect_err(|_| remove_copy(&copy))?;
        if edited == original {
            remove_copy(&copy);
            eprintln!("{} not updated, no changes detected", subject.title);
            return Ok(());
        }
        let result = apply(edited);
        match &result {
            Ok(()) => remove_copy(&copy),
            // Keep the copy, so that a typo does not lose the user's work.
            Err(_) => eprintln!("The edited copy is kept in '{}'", copy.display()),
        }
        result
    }

    /// Runs the editor and waits for it to exit. It runs through a shell, because `$EDITOR` may include options.
    fn open(&self, copy: &Path) -> Done {
        let cannot_open = format!("unable to open file with $EDITOR: {}", self.command);
        let status = Command::new("/bin/sh")
            .args(["-c", &format!("{} \"$1\"", self.command), "sh"])
            .arg(copy)
            .status()
            .map_err(|error| Failure::Message(format!("{cannot_open}: {error}")))?;
        match status.code() {
            Some(0) => Ok(()),
            // A shell returns these codes for a program that is missing or not executable.
            Some(126 | 127) => Err(Failure::Message(cannot_open)),
            _ => Err(Failure::Message(format!(
                "the editor ended with an error ({status}), nothing was changed"
            ))),
        }
    }
}

/// Writes `text` to a temporary file that only this user can read, because a CIB may contain passwords.
fn write_copy(subject: &Subject, text: &str) -> Result<PathBuf, Failure> {
    let mut random = [0u8; 8];
    getrandom::fill(&mut random)
        .map_err(|error| Failure::Message(format!("unable to generate a random file name: {error}")))?;
    let random = hex::encode(random);
    let path = std::env::temp_dir().join(format!("{}-{random}.{}", subject.stem, subject.extension));
    OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&path)
        .and_then(|mut file| file.write_all(text.as_bytes()))
        .map_err(|error| file_error("write a copy to", &path, &error))?;
    Ok(path)
}

fn read_copy(copy: &Path) -> Result<String, Failure> {
    rhapsody_host::text_file::read(copy).map_err(|error| file_error("read the edited copy", copy, &error))
}

fn remove_copy(copy: &Path) {
    let _ = fs::remove_file(copy);
}

fn file_error(action: &str, path: &Path, error: &std::io::Error) -> Failure {
    Failure::Message(format!("unable to {action} '{}': {error}", path.display()))
}
