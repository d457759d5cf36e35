//! The one way for a test to report that it cannot run on this machine. `make test` lists the reasons in its last line,
//! and fails if the machine could have run the test. Start reading at [`missing`] and [`skipped`].

mod public_copy;

pub use public_copy::PublicCopy;
use std::io::Write;

/// Reports a missing requirement that `make test` provides when run as root: root itself, a package, or one of our
/// programs. The test counts as skipped.
///
/// # Panics
///
/// If `RHAPSODY_REQUIRE_ALL` is set, which `make test` does when it has provided all such requirements.
pub fn missing(what: &str) {
    if std::env::var_os("RHAPSODY_REQUIRE_ALL").is_some() {
        panic!("this machine was set up for all tests, but this one cannot run: {what}");
    }
    skipped(what);
}

/// Reports a skipped test. Call it directly for a requirement that cannot be installed, such as a kernel feature.
pub fn skipped(why: &str) {
    println!("skipped: {why}");
    // The test harness hides the output of passing tests, so `make test` collects the reasons in this file.
    let Some(path) = std::env::var_os("RHAPSODY_SKIPPED") else { return };
    let file = std::fs::File::options().append(true).create(true).open(path);
    if let Err(error) = file.and_then(|mut file| writeln!(file, "{why}")) {
        panic!("cannot record why the test is skipped: {error}");
    }
}
