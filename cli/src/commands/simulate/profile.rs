//! `simulate --profile DIR`: measures the scheduler's time for each CIB in a directory.

use super::unpack;
use crate::commands::status::model;
use crate::failure::Failure;
use rhapsody_scheduler::simulate::read_cib;
use rhapsody_scheduler::{Options, schedule_document};
use std::path::{Path, PathBuf};
use std::time::Instant;

/// The values of `--profile` and `--repeat`.
#[derive(Debug, PartialEq, Eq)]
pub struct Profile {
    pub directory: String,
    pub repeat: u32,
}

/// Schedules every `*.xml` file in the directory `repeat` times, and prints the time taken. A file that is not a CIB is
/// reported and skipped.
pub fn run(profile: &Profile) -> Result<(), Failure> {
    let failed =
        |path: &Path, e: &dyn std::fmt::Display| Failure::Message(format!("{}: {e}", path.display()));
    let directory = Path::new(&profile.directory);
    let mut files: Vec<PathBuf> = std::fs::read_dir(directory)
        .and_then(|entries| entries.map(|e| e.map(|e| e.path())).collect())
        .map_err(|e| failed(directory, &e))?;
    files.retain(|path| path.extension().is_some_and(|e| e == "xml"));
    files.sort();
    say!("Timings:");
    for path in &files {
        let seconds =
            std::fs::File::open(path).and_then(unpack).map_err(|e| e.to_string()).and_then(|text| {
                let doc = read_cib(text)?;
                let now = model::now();
                let began = Instant::now();
                for _ in 0..profile.repeat {
                    schedule_document(&doc, &Options { now, ..Options::default() });
                }
                Ok(began.elapsed().as_secs_f64())
            });
        match seconds {
            Ok(seconds) => say!("  * Testing {} ... {seconds:.2} secs", path.display()),
            Err(problem) => eprintln!("Error: {}: {problem}", path.display()),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_names_a_missing_directory() {
        let profile = Profile { directory: "/nonexistent/inputs".to_owned(), repeat: 1 };
        let Err(Failure::Message(text)) = run(&profile) else { panic!("it ran") };
        assert!(text.contains("/nonexistent/inputs"), "{text}");
    }
}
