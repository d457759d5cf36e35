//! The power check with real agents: a hung query is killed for a fencing, and a power cut needs no timeout.

use rhapsody_tests::{Cluster, can_run_live};

/// The lab's agent, with a `status` that hangs or waits on demand.
const AGENT: &str = r#"#!/bin/sh
input=$(cat)
case $input in *action=status*)
    test ! -e /run/hang || exec sleep 987
    for _ in $(seq 150); do test -e /run/wait || break; sleep 0.1; done ;;
esac
echo "$input" | rhapsody-agent fence_rhapsody_lab "$@"
"#;

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_power_cut_ends_the_wait_and_a_hung_query_yields_to_fencing() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot_with("power-check", 3, &["--systemd"]);
    for node in c.nodes() {
        c.write(node, "/usr/sbin/fence_hanging", AGENT);
        c.ok(node, "chmod +x /usr/sbin/fence_hanging");
    }
    c.authenticate();
    // The token timeout is longer than any wait of this test.
    c.set_up("linuxha", &["totem token=100000 consensus=120000 --start --wait=60"]);
    // Without a host list, the device must list its nodes before their power is queried.
    c.ok(
        "n1",
        "rhapsody stonith create power fence_hanging pcmk_reboot_action=off meta power-check=true --disabled",
    );
    c.ok("n1", "rhapsody constraint location power prefers n1 && rhapsody stonith enable power");
    c.shows("n1", "grep power_device /var/log/rhapsody/journal.jsonl", &["n2 as on", "n3 as on"]);

    // The lab cuts the link first, and reports the node as on until its last process has ended. On a busy machine that
    // can take longer than the peers wait before their one query, so the answer waits for the end of the crash.
    let survivors = ["n1", "n2"];
    for node in survivors {
        c.ok(node, "touch /run/wait");
    }
    c.must(&["crash", "n3"]);
    for node in survivors {
        c.ok(node, "rm /run/wait");
    }
    c.shows("n1", "rhapsody status failover", &["reports it as off", "the power is off", "fenced"]);
    c.shows("n2", "rhapsody log", &["n3 does not answer, and its power is off", "n3 was fenced"]);
    // A node queries the power only if it could fence without the silent node, so n3 must rejoin first.
    c.must(&["boot", "n3"]);
    c.ok("n3", "rhapsody cluster start --wait=60");
    c.shows("n1", "grep -c 'n3 as on' /var/log/rhapsody/journal.jsonl", &["2"]);

    let hung_queries = "pgrep -cfx 'sleep 987'";
    c.ok("n1", "touch /run/hang");
    c.must(&["pause", "n2"]);
    c.shows("n1", hung_queries, &["1"]);
    c.must(&["resume", "n2"]);
    c.ok("n1", "rhapsody stonith fence n2 --off");
    assert_eq!(c.on("n1", hung_queries).stdout.trim(), "0");
}
