//! `cluster edit`: opens a copy of the CIB in the user's editor, and pushes the changes.

use super::cib;
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_ops::cluster::cib_push::Request;
use rhapsody_ops::table;
use std::fs::{self, OpenOptions};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let cib::Arguments { file: None, scope, .. } = cib::parse(context, words, &["scope"])? else {
        return Err(usage());
    };
    let editor = editor()?;
    let before = format!("{}\n", cib::text(context, scope.as_deref())?.trim_end());
    let copy = write_copy(&before, "cib", "xml")?;
    let edited = edit_copy(&editor, &copy).inspect_err(|_| remove_copy(&copy))?;
    if edited == before {
        remove_copy(&copy);
        eprintln!("CIB not updated, no changes detected");
        return Ok(());
    }
    let pushed = push(context, scope, before, edited);
    match &pushed {
        Ok(()) => remove_copy(&copy),
        // Keep the copy, so that a typo does not lose the user's work.
        Err(_) => eprintln!("The edited copy is kept in '{}'", copy.display()),
    }
    pushed
}

/// Without a scope only the difference is pushed, so concurrent changes are preserved.
fn push(context: &mut Context, scope: Option<String>, before: String, edited: String) -> Done {
    let diff_against = if scope.is_none() { Some(before) } else { None };
    let request = Request { cib: edited, scope, diff_against, force_flags: context.force_flags() };
    if context.change(table::CLUSTER_CIB_PUSH, &request)? {
        eprintln!("CIB updated");
    }
    Ok(())
}

pub(super) fn editor() -> Result<String, Failure> {
    let editor = std::env::var("EDITOR").ok().filter(|editor| !editor.trim().is_empty());
    editor.ok_or_else(|| Failure::message("$EDITOR environment variable is not set"))
}

/// Runs the editor on the copy and returns the new text.
pub(super) fn edit_copy(editor: &str, copy: &Path) -> Result<String, Failure> {
    run_editor(editor, copy)?;
    rhapsody_host::text_file::read(copy).map_err(|error| file_error("read the edited copy", copy, &error))
}

/// Writes `text` to a temporary file that only this user can read, because a CIB may contain passwords.
pub(super) fn write_copy(text: &str, name: &str, extension: &str) -> Result<PathBuf, Failure> {
    let mut random = [0u8; 8];
    getrandom::fill(&mut random)
        .map_err(|error| Failure::Message(format!("there are no random numbers for a file name: {error}")))?;
    let random: String = random.iter().map(|byte| format!("{byte:02x}")).collect();
    let path = std::env::temp_dir().join(format!("{name}-{random}.{extension}"));
    OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&path)
        .and_then(|mut file| file.write_all(text.as_bytes()))
        .map_err(|error| file_error("write a copy to", &path, &error))?;
    Ok(path)
}

/// Runs the editor through a shell, because `$EDITOR` may include options.
fn run_editor(editor: &str, copy: &Path) -> Done {
    let status =
        Command::new("/bin/sh").args(["-c", &format!("{editor} \"$1\""), "sh"]).arg(copy).status().map_err(
            |error| Failure::Message(format!("unable to open file with $EDITOR: {editor}: {error}")),
        )?;
    match status.code() {
        Some(0) => Ok(()),
        // A shell returns these codes for a program that is missing or not executable.
        Some(126 | 127) => Err(Failure::Message(format!("unable to open file with $EDITOR: {editor}"))),
        _ => Err(Failure::Message(format!("the editor ended with an error ({status}), nothing was changed"))),
    }
}

fn file_error(what: &str, path: &Path, error: &std::io::Error) -> Failure {
    Failure::Message(format!("unable to {what} '{}': {error}", path.display()))
}

pub(super) fn remove_copy(copy: &Path) {
    let _ = fs::remove_file(copy);
}
