//! Runs the low-level tools on a CIB file, and compares their output with `compat/transcript.txt`. If Pacemaker is
//! installed, its tools must print the same.
//!
//! In the transcript, a line `# FILE` selects the CIB in `compat/` for the cases after it. A case consists of a line
//! `$ COMMAND`, its stdout, `+ TAG` for each start tag that it adds to the file, `- TAG` for each that it removes, and
//! `= EXIT CODE`. `>` instead of `$` marks a case in which Pacemaker before 3.0 prints something else, or in which we
//! use our own wording. `UPDATE=1` regenerates the transcript from our tools.

#[path = "compat/agent_calls.rs"]
mod agent_calls;
#[path = "compat/clients.rs"]
mod clients;

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

const TRANSCRIPT: &str = include_str!("compat/transcript.txt");
/// A healthy cluster, one with lost, standby and maintenance nodes and all kinds of failures, and a multi-site cluster.
const CIBS: &[(&str, &str)] = &[
    ("cib.xml", include_str!("compat/cib.xml")),
    ("troubled.xml", include_str!("compat/troubled.xml")),
    ("tickets.xml", include_str!("compat/tickets.xml")),
];

struct Case {
    cib: &'static (&'static str, &'static str),
    command: String,
    /// `$`, or `>` if the installed Pacemaker's output differs.
    sign: char,
    answer: String,
}

fn cases() -> Vec<Case> {
    let mut cases: Vec<Case> = Vec::new();
    let mut cib = &CIBS[0];
    for line in TRANSCRIPT.lines() {
        if let Some(file) = line.strip_prefix("# ") {
            cib = CIBS.iter().find(|(name, _)| *name == file).unwrap();
        } else if let Some(command) = line.strip_prefix("$ ").or(line.strip_prefix("> ")) {
            let sign = if line.starts_with('$') { '$' } else { '>' };
            cases.push(Case { cib, command: command.to_owned(), sign, answer: String::new() });
        } else if let Some(case) = cases.last_mut() {
            case.answer.push_str(line);
            case.answer.push('\n');
        }
    }
    cases
}

/// Start tags of a document, without the counters of its root.
fn tags(text: &str) -> BTreeSet<String> {
    text.split('<')
        .filter(|part| !part.is_empty() && !part.starts_with(['/', '!', '?']) && !part.starts_with("cib "))
        .filter_map(|part| part.split('>').next())
        .map(|tag| tag.trim_end_matches('/').trim().to_owned())
        .filter(|tag| !tag.is_empty())
        .collect()
}

/// Splits a line at spaces, except inside single quotes.
fn words(line: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut quoted = false;
    for c in line.chars() {
        match c {
            '\'' => quoted = !quoted,
            ' ' if !quoted => words.push(String::new()),
            c => words.last_mut().unwrap().push(c),
        }
    }
    words
}

/// Runs a tool (ours, or the real one) on a fresh copy of the CIB.
fn answer(case: &Case, real: bool, directory: &Path) -> String {
    let (command, cib) = (&case.command, case.cib.1);
    let file = directory.join("cib.xml");
    std::fs::write(&file, cib).unwrap();
    let words = words(command);
    let mut process = if real {
        Command::new(&words[0])
    } else {
        let mut process = Command::new(env!("CARGO_BIN_EXE_rhapsody"));
        process.arg("tools").arg(&words[0]);
        process
    };
    let out = process
        .args(&words[1..])
        .env("CIB_file", &file)
        .env("TZ", "UTC")
        .env_remove("OCF_RESOURCE_INSTANCE")
        .stdin(std::process::Stdio::null())
        .output()
        .unwrap();
    let mut text = String::from_utf8_lossy(&out.stdout).into_owned();
    // Drop the lines that contain the current time.
    text = text
        .lines()
        .filter(|line| !line.contains("Last updated:") && !line.contains("<last_update"))
        // Newer versions of Pacemaker print "maintenance" where older ones print "unmanaged".
        .map(|line| line.replace("(maintenance", "(unmanaged"))
        .map(|line| format!("{line}\n"))
        .collect();
    let (before, after) = (tags(cib), tags(&std::fs::read_to_string(&file).unwrap()));
    for tag in before.difference(&after) {
        text.push_str(&format!("- {tag}\n"));
    }
    for tag in after.difference(&before) {
        text.push_str(&format!("+ {tag}\n"));
    }
    text.push_str(&format!("= {}\n", out.status.code().unwrap_or(-1)));
    text
}

#[test]
fn ours_answer_as_recorded() {
    let temp = tempfile::tempdir().unwrap();
    let directory = temp.path();
    let mut all = String::new();
    let mut wrong = Vec::new();
    let mut cib = "";
    for case in cases() {
        if case.cib.0 != cib {
            cib = case.cib.0;
            all.push_str(&format!("# {cib}\n"));
        }
        let ours = answer(&case, false, directory);
        all.push_str(&format!("{} {}\n{ours}", case.sign, case.command));
        if ours != case.answer {
            wrong.push(format!("$ {}\nrecorded:\n{}ours:\n{ours}", case.command, case.answer));
        }
    }
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/compat/transcript.txt"), all).unwrap();
        return;
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Removes the differences between Pacemaker 2.1 and 3.0, because any version may be installed. Our tools follow 3.0,
/// which words operation results differently and has more XML attributes.
fn normalize_version(text: &str) -> String {
    const NEW: [&str; 5] = [
        " removed=\"",
        " maintenance=\"",
        " fencing-enabled=\"",
        " fencing-timeout-ms=\"",
        " api-version=\"",
    ];
    const OPTIONS: [&str; 2] = [" stonith-enabled=\"", " stonith-timeout-ms=\""];
    let line = |line: &str| {
        let mut line = line.to_owned();
        for name in NEW.iter().chain(&OPTIONS) {
            while let Some(at) = line.find(name) {
                let value = at + name.len();
                let end = line[value..].find('"').map_or(line.len(), |end| value + end + 1);
                line.replace_range(at..end, "");
            }
        }
        line.to_lowercase()
            .replace(": complete", ": done")
            .replace(" (not installed) ", "")
            .replace("  name=", " name=")
            + "\n"
    };
    text.lines().map(line).collect()
}

#[test]
#[ignore = "needs Pacemaker: make test-system"]
fn the_real_tools_answer_as_recorded() {
    let is_installed =
        Command::new("crm_attribute").arg("--version").output().is_ok_and(|out| out.status.success());
    if !is_installed {
        rhapsody_test_support::missing("Pacemaker is not installed");
        return;
    }
    let temp = tempfile::tempdir().unwrap();
    let directory = temp.path();
    let mut wrong = Vec::new();
    for case in cases().into_iter().filter(|case| case.sign == '$') {
        let real = answer(&case, true, directory);
        if normalize_version(&real) != normalize_version(&case.answer) {
            wrong.push(format!("$ {}\nrecorded:\n{}real:\n{real}", case.command, case.answer));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_closed_pipe_is_not_an_error() {
    let temp = tempfile::tempdir().unwrap();
    let directory = temp.path();
    let file = directory.join("cib.xml");
    std::fs::write(&file, CIBS[0].1).unwrap();
    let (reader, writer) = std::os::unix::net::UnixStream::pair().unwrap();
    drop(reader);
    let out = Command::new(env!("CARGO_BIN_EXE_rhapsody"))
        .args(["tools", "crm_mon", "-1", "--output-as=xml"])
        .env("CIB_file", &file)
        .stdout(std::os::fd::OwnedFd::from(writer))
        .output()
        .unwrap();
    assert!(out.status.success(), "{out:?}");
    assert_eq!(String::from_utf8_lossy(&out.stderr), "");
}
