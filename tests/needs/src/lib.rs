//! The one way for a test to report that it cannot run on this machine. `make test` lists the reasons in its last line,
//! and fails if the machine could have run the test. Start reading at [`missing`] and [`skipped`].

mod public_copy;

pub use public_copy::PublicCopy;
use std::io::Write;

/// Reports a requirement that `make test` provides when run as root: root itself, a package, or one of our programs. In
/// that case it sets `RHAPSODY_REQUIRE_ALL`, and this panics. Otherwise the test counts as skipped.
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
    let Some(list) = std::env::var_os("RHAPSODY_SKIPPED") else { return };
    let list = std::fs::File::options().append(true).create(true).open(list);
    if let Err(error) = list.and_then(|mut list| writeln!(list, "{why}")) {
        panic!("the reason cannot be kept: {error}");
    }
}
