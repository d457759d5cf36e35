//! Runs `ocf:rhapsody:Hook` as the cluster does.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

/// Starts a hook whose commands run in a shell in `directory`. Its stderr is closed when it has ended.
fn start(directory: &Path, parameters: &[(&str, &str)]) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_rhapsody-agent"));
    command.args(["ocf:rhapsody:Hook", "start"]).current_dir(directory).env("HA_RSCTMP", directory);
    let variables = parameters.iter().chain(&[("shell", "true")]);
    command.envs(variables.map(|(name, value)| (format!("OCF_RESKEY_{name}"), value)));
    assert!(command.stderr(Stdio::piped()).spawn().unwrap().wait().unwrap().success());
}

#[test]
fn a_slow_command_runs_to_its_end_and_may_still_write() {
    let temp = tempfile::tempdir().unwrap();
    let script = "for i in $(seq 600); do [ -e go ] && break; sleep 0.1; done; \
                  for i in 1 2 3; do echo late >&2; sleep 0.1; done; touch done";
    start(temp.path(), &[("on_start", script), ("CRM_meta_timeout", "1000")]);
    std::fs::write(temp.path().join("go"), "").unwrap();
    let is_done = |_| {
        std::thread::sleep(Duration::from_millis(100));
        temp.path().join("done").exists()
    };
    assert!((0..600).any(is_done));
}

#[test]
fn only_a_node_that_is_known_to_lack_the_addresses_is_a_backup() {
    for (addresses, is_backup) in
        [("192.0.2.77", true), ("192.0.2.77 127.0.0.1", false), ("", false), ("x", false)]
    {
        let temp = tempfile::tempdir().unwrap();
        start(temp.path(), &[("on_backup", "touch demoted"), ("addresses", addresses)]);
        assert_eq!(temp.path().join("demoted").exists(), is_backup, "{addresses}");
    }
}
