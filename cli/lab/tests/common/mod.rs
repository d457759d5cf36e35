//! Helpers for the lab's integration tests.
#![allow(dead_code)] // each test program uses a part

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use rhapsody_lab::{Lab, Options};

/// Creates a bare lab with a unique name. Without namespaces, reports the missing requirement and returns `None`.
pub fn lab(test: &str, nodes: u8) -> Option<Lab> {
    lab_with(test, Options { program: Some(program()), ..Options::bare(&new_name(), nodes) })
}

pub fn new_name() -> String {
    static NUMBER: AtomicU32 = AtomicU32::new(0);
    format!("t-{}-{}", std::process::id(), NUMBER.fetch_add(1, Ordering::SeqCst))
}

pub fn lab_with(test: &str, options: Options) -> Option<Lab> {
    rhapsody_test_support::has_namespaces().then(|| Lab::up(&options).expect(test))
}

/// Returns the path of the `lab` example.
pub fn program() -> PathBuf {
    let path = rhapsody_test_support::profile_dir().join("examples/lab");
    assert!(
        path.is_file(),
        "{} is not built; run: tests/tools/cargo-with-clippy build --example lab",
        path.display()
    );
    path
}

pub fn run(lab: &Lab, node: &str, script: &str) -> String {
    let out = lab.exec(node, &["sh", "-c", script]).unwrap();
    assert!(out.status.success(), "{node}: {script}: {}", String::from_utf8_lossy(&out.stderr));
    String::from_utf8_lossy(&out.stdout).trim().to_owned()
}

#[track_caller]
pub fn until(what: &str, f: impl FnMut() -> bool) {
    rhapsody_test_support::Wait::new(Duration::from_secs(10), 5).until_true(what, f);
}

/// Returns the command lines that contain `word`.
pub fn processes_of(word: &str) -> Vec<String> {
    std::fs::read_dir("/proc")
        .unwrap()
        .flatten()
        .filter_map(|e| std::fs::read(e.path().join("cmdline")).ok())
        .map(|c| String::from_utf8_lossy(&c).replace('\0', " "))
        .filter(|c| c.contains(word))
        .collect()
}

pub fn nothing_left(name: &str, directory: &Path, disks: &Path) {
    assert_eq!(processes_of(directory.to_str().unwrap()), [""; 0]);
    assert!(!directory.exists(), "{}", directory.display());
    assert!(!disks.exists(), "{}", disks.display());
    assert!(!Lab::list().contains(&name.to_owned()));
    let mounts = std::fs::read_to_string("/proc/self/mountinfo").unwrap();
    assert!(!mounts.contains(name), "{mounts}");
}
