//! Makes each case of the scripts `tests/suites/SUITE/run` an ignored test named `SUITE::CASE`, so that one runner
//! selects, limits and repeats them together with the Rust tests. `dispatch` in `tests/lab.sh` has their command line.

use libtest_mimic::{Arguments, Failed, Trial};
use rhapsody_tests::{bin_dir, tree};
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

/// `.config/nextest.toml` has their tiers and timeouts, and names those that run alone.
const SUITES: &[&str] = &[
    "accounts",
    "api",
    "clients",
    "conformance",
    "console",
    "daemons",
    "demo",
    "deny",
    "diagnosis",
    "differential",
    "docs",
    "endurance",
    "engines",
    "exhaustive",
    "fuzz",
    "hosts",
    "links",
    "machines",
    "options",
    "packages",
    "puppet",
    "recipes",
    "rolling",
    "simulation",
    "soak",
    "surface",
    "twin",
    "verdicts",
    "witness",
];

fn script(suite: &str) -> Command {
    let mut command = Command::new(tree().join("tests/suites").join(suite).join("run"));
    command.current_dir(tree()).env("RHAPSODY_BIN_DIR", bin_dir()).stdin(Stdio::null());
    command
}

fn cases(suite: &str) -> Vec<String> {
    let output = script(suite).arg("--list").stderr(Stdio::inherit()).output().expect(suite);
    assert!(output.status.success() && !output.stdout.is_empty(), "{suite} does not list its cases");
    String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect()
}

fn run(suite: &str, case: &str) -> Result<(), Failed> {
    // Nextest starts a process for each test. If that is the script itself, a timeout waits for its cleanup.
    if std::env::var_os("NEXTEST").is_some() {
        return Err(script(suite).arg(case).exec().into());
    }
    let status = script(suite).arg(case).status()?;
    if status.success() { Ok(()) } else { Err(status.into()) }
}

fn main() {
    // A plain `cargo test` must not need the scripts' tools, and may pass several filters, which `Arguments` refuses.
    if !std::env::args().any(|word| ["--list", "--ignored", "--include-ignored"].contains(&word.as_str())) {
        return;
    }
    let arguments = Arguments::from_args();
    let exact = arguments.filter.as_deref().filter(|_| arguments.exact);
    let mut trials = Vec::new();
    for suite in SUITES.iter().filter(|suite| exact.is_none_or(|name| name.starts_with(**suite))) {
        for case in cases(suite) {
            trials.push(
                Trial::test(format!("{suite}::{case}"), move || run(suite, &case)).with_ignored_flag(true),
            );
        }
    }
    libtest_mimic::run(&arguments, trials).exit();
}
