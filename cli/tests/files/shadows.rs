//! Tests the commands while `CIB_shadow` is set. No daemon runs, so a command that goes to the live cluster fails.

use super::{CIB, TestDir, stderr};
use std::process::Command;

fn run(dir: &TestDir, variables: &[(&str, &str)], line: &str) -> (bool, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_rhapsody"));
    command.args(line.split(' ')).env("CIB_shadow_dir", dir.0.path()).env("RHAPSODY_ROOT", dir.0.path());
    let output = command.env("HOME", dir.0.path()).envs(variables.iter().copied()).output().unwrap();
    (output.status.success(), stderr(&output))
}

#[test]
fn a_change_goes_into_the_shadow_and_names_it() {
    let dir = TestDir::new();
    let shadow = dir.0.path().join("shadow.trial");
    std::fs::write(&shadow, CIB).unwrap();
    let (trial, change) = (("CIB_shadow", "trial"), "resource meta a priority=4711");
    for (variables, line, says) in [
        (&[("CIB_shadow", "")][..], change, ""),
        (&[trial, ("OCF_RESOURCE_INSTANCE", "a")], change, ""),
        (&[("CIB_shadow", "other")], change, "unable to read the shadow CIB 'other'"),
        (&[trial], "resource move a", "cannot work on the shadow CIB 'trial'"),
        (&[trial], &format!("--host n1 {change}"), "unset CIB_shadow"),
    ] {
        let (is_done, reports) = run(&dir, variables, line);
        assert!(!is_done && reports.contains(says), "{variables:?}: {reports}");
        assert_eq!(std::fs::read_to_string(&shadow).unwrap(), CIB);
    }
    let (is_done, reports) = run(&dir, &[trial], change);
    assert!(is_done && reports.contains("shadow CIB 'trial'"), "{reports}");
    assert!(std::fs::read_to_string(&shadow).unwrap().contains("4711"));
}
