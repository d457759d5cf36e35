//! A test that cannot run here says so, in one way: `make test` repeats it in its last line, and fails
//! where the machine could have run it.

mod public_copy;

pub use public_copy::PublicCopy;
use std::io::Write;

/// Root, a package, a program of ours: what `make test` as root brings by itself. It sets
/// `RHAPSODY_REQUIRE_ALL` then, and this is a failure.
pub fn missing(what: &str) {
    if std::env::var_os("RHAPSODY_REQUIRE_ALL").is_some() {
        panic!("this machine was set up for all tests, but this one cannot run: {what}");
    }
    skipped(what);
}

/// What nobody can install: a kernel without some feature.
pub fn skipped(why: &str) {
    println!("skipped: {why}");
    // The file in which `make test` collects the reasons: the harness hides what a passing test prints.
    let Some(list) = std::env::var_os("RHAPSODY_SKIPPED") else { return };
    let list = std::fs::File::options().append(true).create(true).open(list);
    if let Err(error) = list.and_then(|mut list| writeln!(list, "{why}")) {
        panic!("the reason cannot be kept: {error}");
    }
}
