//! Runs the health checks as the cluster does. Scripts stand for the cluster's tools, so that they can fail or hang.

use std::os::unix::fs::PermissionsExt;
use std::process::Command;
use tempfile::TempDir;

const CIB: &str = "echo '<cib><configuration><resources><primitive id=\"web\"><meta_attributes>\
                   <nvpair name=\"migration-threshold\" value=\"1\"/></meta_attributes></primitive></resources>\
                   </configuration><status><node_state id=\"1\" uname=\"n1\"/></status></cib>'";
const STAYS: &str = "echo 'Transition Summary:'; echo '* Stop web ( n1 )'";
const MOVES: &str = "echo 'Transition Summary:'; echo '* Move web ( n1 -> n2 )'";
const HANGS: &str = "exec sleep 20";

/// A node with the check `c` of `web`, which passes while the file `good` exists.
struct Node {
    directory: TempDir,
    agent: &'static str,
}

impl Node {
    fn new(agent: &'static str, scheduler: &str) -> Node {
        let node = Node { directory: tempfile::tempdir().unwrap(), agent };
        node.install("cibadmin", CIB);
        node.install("crm_simulate", scheduler);
        node.install("attrd_updater", "echo \"$*\" >> updates");
        node.install("crm_resource", "exit 1");
        node.install("crm_failcount", "echo value=0");
        node
    }

    /// A shell writes the script, because a file that the child of another thread has inherited cannot be run.
    fn install(&self, tool: &str, script: &str) {
        let path = self.directory.path().join(tool);
        let mut writer = Command::new("sh");
        writer.args(["-c", "printf '#!/bin/sh\\n%s\\n' \"$1\" > \"$0\""]).arg(&path).arg(script);
        assert!(writer.status().unwrap().success());
        std::fs::set_permissions(path, PermissionsExt::from_mode(0o755)).unwrap();
    }

    fn start_passing(&self) {
        let good = self.directory.path().join("good");
        std::fs::write(&good, "").unwrap();
        assert!(self.succeeds("start", "20000"));
        std::fs::remove_file(good).unwrap();
    }

    fn succeeds(&self, action: &str, timeout_ms: &str) -> bool {
        let directory = self.directory.path();
        let parameters = [
            ("command", "test -e good"),
            ("fall", "1"),
            ("fail_open", "true"),
            ("CRM_meta_container", "web"),
            ("CRM_meta_on_node", "n1"),
            ("CRM_meta_interval", if action == "monitor" { "10000" } else { "0" }),
            ("CRM_meta_timeout", timeout_ms),
        ];
        let mut command = Command::new(env!("CARGO_BIN_EXE_rhapsody-agent"));
        command.args([&format!("ocf:rhapsody:{}", self.agent), action]).current_dir(directory);
        command.env("PATH", format!("{}:/usr/bin:/bin", directory.display())).env("HA_RSCTMP", directory);
        command.env("OCF_RESOURCE_INSTANCE", "c");
        command.envs(parameters.map(|(name, value)| (format!("OCF_RESKEY_{name}"), value)));
        command.output().unwrap().status.success()
    }

    fn updates(&self) -> String {
        std::fs::read_to_string(self.directory.path().join("updates")).unwrap_or_default()
    }
}

#[test]
fn a_start_without_an_answer_stays_open_and_the_service_leaves_once_there_is_one() {
    for scheduler in [HANGS, "exit 1"] {
        let node = Node::new("ServiceCheck", scheduler);
        assert!(node.succeeds("start", "2000"), "{scheduler}");
        node.install("crm_simulate", MOVES);
        assert!(!node.succeeds("monitor", "20000"));
        assert!(
            node.updates().contains("fail-count-c#monitor_10000 --update INFINITY"),
            "{}",
            node.updates()
        );
    }
}

#[test]
fn a_monitor_without_an_answer_asks_again() {
    for (tool, script) in [("crm_simulate", HANGS), ("cibadmin", "exit 1")] {
        let node = Node::new("ServiceCheck", MOVES);
        node.start_passing();
        node.install(tool, script);
        assert!(node.succeeds("monitor", "2000"), "{tool}");
        node.install("cibadmin", CIB);
        node.install("crm_simulate", MOVES);
        assert!(!node.succeeds("monitor", "20000"), "{tool}");
    }
}

#[test]
fn an_open_check_that_is_started_again_does_not_wait_for_its_service() {
    let node = Node::new("ServiceCheck", STAYS);
    node.start_passing();
    assert!(node.succeeds("monitor", "20000"));
    node.install("crm_simulate", MOVES);
    // A start that waited would end with the verdict that the service can move.
    assert!(node.succeeds("start", "20000"));
    assert!(!node.succeeds("monitor", "20000"));
}

#[test]
fn steering_without_an_answer_bans_no_node() {
    let node = Node::new("NodeCheck", "exit 1");
    node.start_passing();
    assert!(node.succeeds("monitor", "20000"));
    let updates = node.updates();
    assert!(
        updates.contains("#check-failing-c --update 1/1") && !updates.contains("passes-c --update 0"),
        "{updates}"
    );
}
