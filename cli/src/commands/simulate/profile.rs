//! `simulate --profile DIR`: measures the scheduler's time for each CIB in a directory.

use crate::Done;
use crate::commands::status::model;
use crate::failure::Failure;
use rhapsody_scheduler::simulate::read_cib;
use rhapsody_scheduler::{Options, schedule_document};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// The values of `--profile` and `--repeat`.
#[derive(Debug, PartialEq, Eq)]
pub struct Profile {
    pub directory: String,
    pub repeat: u32,
}

/// Schedules every `*.xml` file in the directory `repeat` times, and prints the time taken. A file that is not a CIB is
/// reported and skipped.
pub fn run(profile: &Profile) -> Done {
    let files = xml_files(Path::new(&profile.directory))
        .map_err(|error| Failure::Message(format!("{}: {error}", profile.directory)))?;
    say!("Timings:");
    for path in &files {
        match time_scheduler(path, profile.repeat) {
            Ok(elapsed) => say!("  * Testing {} ... {:.2} secs", path.display(), elapsed.as_secs_f64()),
            Err(error) => eprintln!("Error: {}: {error}", path.display()),
        }
    }
    Ok(())
}

/// Returns the paths of the directory's `*.xml` files, sorted.
fn xml_files(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "xml") {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}

/// Returns the total time of `repeat` runs of the scheduler. Reading and parsing the file is not included.
fn time_scheduler(path: &Path, repeat: u32) -> Result<Duration, String> {
    let xml = rhapsody_host::text_file::read(path).map_err(|error| error.to_string())?;
    let doc = read_cib(xml)?;
    let now = model::now();
    let start = Instant::now();
    for _ in 0..repeat {
        schedule_document(&doc, &Options { now, ..Options::default() });
    }
    Ok(start.elapsed())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_names_a_missing_directory() {
        let profile = Profile { directory: "/nonexistent/inputs".to_owned(), repeat: 1 };
        let Err(Failure::Message(text)) = run(&profile) else { panic!("expected an error message") };
        assert!(text.contains("/nonexistent/inputs"), "{text}");
    }
}
