//! The one way for a test to report that it cannot run on this machine. Start reading at [`missing`] and [`skipped`].
//!
//! Cargo counts a test that returns early as passed. So a test that needs root or a package is marked
//! `#[ignore = "needs WHAT: make test-system"]`. If it is run all the same and lacks something, it fails, unless
//! `make test-system` collects the reasons and corrects the counts.

pub mod old_kernel;
mod public_copy;
mod wait;

pub use public_copy::PublicCopy;
use std::io::Write;
use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;
pub use wait::Wait;

/// The directory `target/PROFILE` of the running test, or the directory of any other running program.
pub fn profile_dir() -> PathBuf {
    let exe = std::env::current_exe().expect("the path of the running test is known");
    let directory = exe.parent().expect("a program is in a directory");
    // Cargo puts a test into `build/PACKAGE/HASH/out`.
    let build = directory.ancestors().nth(3).filter(|it| it.ends_with("build") && directory.ends_with("out"));
    build.and_then(|build| build.parent()).unwrap_or(directory).to_owned()
}

/// Reports a missing requirement that `make test-system` provides: root itself, a package, or one of our
/// programs. The test counts as skipped.
///
/// # Panics
///
/// If `RHAPSODY_REQUIRE_ALL` is set, which `make test-system` does when it has provided all such requirements.
pub fn missing(what: &str) {
    if std::env::var_os("RHAPSODY_REQUIRE_ALL").is_some() {
        panic!("this machine was set up for all tests, but this one cannot run: {what}");
    }
    skipped(what);
}

/// Whether this process is root, and may make namespaces and mount in them. Root in a default container may not. If
/// not, reports the missing requirement.
pub fn has_namespaces() -> bool {
    // Otherwise a test without its mark would go unnoticed until an ordinary user runs it.
    assert!(
        std::env::var_os("RHAPSODY_BASIC").is_none(),
        "mark this test with #[ignore = \"needs root with namespaces: make test-system\"]"
    );
    static IS_ALLOWED: LazyLock<bool> = LazyLock::new(|| {
        let trial =
            Command::new("unshare").args(["--net", "--pid", "--fork", "--mount-proc", "true"]).output();
        trial.is_ok_and(|output| output.status.success())
    });
    if !*IS_ALLOWED {
        missing("needs root with namespaces");
    }
    *IS_ALLOWED
}

/// Reports a skipped test. Call it directly for a requirement that cannot be installed, such as a kernel feature.
///
/// # Panics
///
/// Outside the make targets, where the test would count as passed.
pub fn skipped(why: &str) {
    let test = std::env::var("NEXTEST_TEST_NAME")
        .unwrap_or_else(|_| std::thread::current().name().unwrap_or("a test").to_owned());
    let Some(path) = std::env::var_os("RHAPSODY_SKIPPED") else {
        panic!("this test cannot run here: {why}");
    };
    // The runner collects the reasons in this file. Each line is one write, because tests run in parallel.
    let program = std::env::var("NEXTEST_BINARY_ID").ok().or(std::env::args().next()).unwrap_or_default();
    let line = format!("{}\t{program} {test}\n", why.replace(['\n', '\t'], " "));
    let file = std::fs::File::options().append(true).create(true).open(path);
    if let Err(error) = file.and_then(|mut file| file.write_all(line.as_bytes())) {
        panic!("cannot record why the test is skipped: {error}");
    }
}
