//! A cluster that is born old. Its clocks pass 2^32 ms, its counters wrap, and its journal is about to be rotated.

use rhapsody_tests::{Cluster, bin_dir, can_run_live};
use std::os::unix::fs::PermissionsExt;
use std::time::{Duration, Instant};

/// The monotonic clocks reach 2^32 ms, or 49.7 days, this long after the test has begun.
const WRAP_AFTER_S: u64 = 30;

/// Fills the journal to just below its limit. The first event is the only one about `ancient`.
const FILL_JOURNAL: &str = r#"awk -v now="$(date +%s)" 'BEGIN {
    pad = sprintf("%2000s", "")
    while (size < 16 * 2^20 - 5000) {
        command = ++number == 1 ? "resource restart ancient" : "resource cleanup"
        line = "{\"number\":" number ",\"wall_ms\":" now "000,\"mono_ms\":0,\"code\":\"command\",\"text\":\"\"," \
            "\"fields\":{\"user\":\"ann\",\"command\":\"" command "\"}}" pad
        print line
        size += length(line) + 1
    }
}' > /var/log/rhapsody/journal.jsonl"#;

/// Boots a lab whose commands, and so its nodes, all have the same shifted clocks.
fn boot_old() -> Cluster {
    let uptime = std::fs::read_to_string("/proc/uptime").unwrap();
    let uptime_s: i64 = uptime.split('.').next().unwrap().parse().unwrap();
    let shift_s = (1 << 32) / 1000 - WRAP_AFTER_S as i64 - uptime_s;
    let (program, wrapper) = (bin_dir().join("rhapsody"), bin_dir().join("old-lab"));
    let unshare = format!("unshare --time --fork --monotonic={shift_s} --boottime={shift_s}");
    std::fs::write(&wrapper, format!("#!/bin/sh\nexec {unshare} '{}' \"$@\"\n", program.display())).unwrap();
    std::fs::set_permissions(&wrapper, PermissionsExt::from_mode(0o755)).unwrap();
    Cluster::boot_from(&wrapper, "age", 3, &[])
}

/// Restarts the core of a node with this value in the counter that the executor keeps for it.
fn set_call_id(c: &Cluster, node: &str, value: u64) {
    let file = "/run/rhapsody/executor/remember/$(printf call-id | base64 | tr -d =)";
    let write = format!("test -f {file} && printf {value} | base64 -w 0 > {file}");
    c.ok(node, &format!("core=$(pidof rhapsody-core) && kill -STOP $core && {write} && kill -KILL $core"));
    c.shows(node, "rhapsody cluster start; rhapsody status", &["Online: [ n1 n2 n3 ]"]);
}

#[test]
#[ignore = "takes long: make test-long"]
fn an_old_cluster_recovers_a_service_and_finds_its_oldest_event() {
    if !can_run_live() {
        return;
    }
    let (c, began) = (boot_old(), Instant::now());
    c.ok("n1", FILL_JOURNAL);
    c.authenticate();
    c.set_up("old", &["totem token=10000 --start --wait=60"]);
    c.ok(
        "n1",
        "rhapsody stonith create power fence_rhapsody_lab pcmk_host_list=n1,n2,n3 pcmk_reboot_action=off",
    );
    c.ok("n1", "rhapsody resource create app ocf:rhapsody:Dummy state=/run/app op monitor interval=1s");
    for (node, bits) in [("n1", 30), ("n2", 31), ("n3", 32)] {
        c.ok("n1", &format!("rhapsody resource move-with-constraint app {node} --wait=60"));
        set_call_id(&c, node, (1 << bits) - 2);
        for _ in 0..2 {
            c.ok(node, "rhapsody status wait 60 && rm /run/app");
            c.shows(node, "test -e /run/app && echo recovered", &["recovered"]);
        }
    }
    std::thread::sleep(Duration::from_secs(WRAP_AFTER_S + 4).saturating_sub(began.elapsed()));
    c.must(&["crash", "n3"]);
    c.started_elsewhere("n1", "app", "n3");
    c.ok("n1", r#"grep -qE '"mono_ms":429(49[7-9]|5)[0-9]{4,6},' /var/log/rhapsody/journal.jsonl"#);

    c.ok("n1", "gzip /var/log/rhapsody/journal.jsonl.1");
    assert!(c.ok("n2", "rhapsody log --all --resource ancient").contains("resource restart ancient"));
    assert!(c.ok("n1", "rhapsody log 2>&1 > /dev/null").contains("events are missing"));
}
