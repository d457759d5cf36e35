//! A lost node is fenced before its resources start elsewhere, and no resource is ever active on two nodes. A test
//! agent logs its starts and stops, and the journal records when fencing was confirmed. Both use the host's monotonic
//! clock.

mod long;

use rhapsody_tests::{Cluster, can_run_live, until};
use std::time::Duration;

/// An agent that logs each start and stop to a file that all nodes share.
fn stamping_agent(log: &str) -> String {
    format!(
        r#"#!/bin/sh
# OCF agent for tests: says when it runs
state="${{HA_RSCTMP:-/run}}/stamp-$OCF_RESOURCE_INSTANCE"
stamp() {{ echo "$(cut -d' ' -f1 /proc/uptime) $1 $(uname -n)" >> {log}; }}
case "$1" in
start) [ -e "$state" ] || {{ : > "$state"; stamp start; }}; exit 0 ;;
stop) [ ! -e "$state" ] || {{ rm -f "$state"; stamp stop; }}; exit 0 ;;
monitor) [ -e "$state" ] && exit 0; exit 7 ;;
meta-data) cat <<META
<?xml version="1.0"?>
<resource-agent name="Stamp" version="1.0"><version>1.1</version><longdesc lang="en">Test agent</longdesc>
<shortdesc lang="en">Test agent</shortdesc><parameters/>
<actions><action name="start" timeout="20s"/><action name="stop" timeout="20s"/><action name="monitor" timeout="20s" interval="10s" depth="0"/><action name="meta-data" timeout="5s"/></actions>
</resource-agent>
META
exit 0 ;;
*) exit 3 ;;
esac
"#
    )
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_lost_node_is_fenced_before_its_resource_starts_elsewhere() {
    if !can_run_live() {
        return;
    }
    // Declared first, so that it outlives the agents that write to it.
    let temp = tempfile::tempdir().unwrap();
    let c = Cluster::start("fencing", 3, &["totem token=1000"]);
    let log = temp.path().join("stamps");
    let directory = "/usr/lib/ocf/resource.d/rhapsody-test";
    std::fs::create_dir_all(directory).expect("root may write agents");
    let agent = format!("{directory}/Stamp");
    std::fs::write(&agent, stamping_agent(&log.display().to_string())).expect("agent");
    std::fs::set_permissions(&agent, std::os::unix::fs::PermissionsExt::from_mode(0o755)).expect("mode");

    // With fencing enabled and no device, nothing starts, and the status gives the reason.
    c.ok("n1", "rhapsody resource create stamp ocf:rhapsody-test:Stamp");
    let status = c.ok("n1", "rhapsody status");
    assert!(status.contains("No stonith devices and stonith-enabled is not false"), "{status}");
    assert!(c.view("n1").expect("status").running("stamp").is_empty());

    c.ok("n1", "rhapsody stonith create fence fence_rhapsody_lab pcmk_host_list='n1 n2 n3' --wait");
    let mut holder = c.started_elsewhere("n2", "stamp", "");
    let mut losses = Vec::new();

    for how in ["crash", "cut off"] {
        let observer = c.other_than(&[&holder]);
        c.ok(&observer, &format!("rhapsody cluster enable {holder}"));
        match how {
            "crash" => drop(c.must(&["crash", &holder])),
            _ => drop(c.must(&["link", &holder, "down"])),
        }
        let next = c.started_elsewhere(&observer, "stamp", &holder);
        losses.push((holder.clone(), fenced_at_ms(&c, &holder)));
        c.lab(&["link", &holder, "up"]);
        c.lab(&["boot", &holder]);
        // A stale connection from before the node's reboot must not make this fail.
        c.ok(&observer, &format!("rhapsody cluster disable {holder}"));
        c.on(&holder, "rhapsody cluster start");
        c.see(&observer, &format!("{holder} is back after: {how}"), 60, |v| v.all_online(3));
        holder = next;
    }

    no_overlap(&std::fs::read_to_string(&log).expect("the agent wrote its stamps"), &losses);
    let _ = std::fs::remove_dir_all(directory);
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn who_joins_or_leaves_in_order_is_not_fenced() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot("fencing-nodes", 4);
    c.authenticate();
    let host = |node: &str| format!("{node} addr={}", c.address(node));
    let first = [host("n1"), host("n2"), host("n3")].join(" ");
    c.ok("n1", &format!("rhapsody cluster setup linuxha {first} --start --wait=60"));
    c.ok("n1", "rhapsody stonith create fence fence_rhapsody_lab pcmk_host_list='n1 n2 n3 n4' --wait=30");

    // A node that was added but never started does not block the cluster.
    c.ok("n1", &format!("rhapsody cluster node add {}", host("n4")));
    c.ok("n2", "rhapsody resource create r1 ocf:heartbeat:Dummy --wait=30");
    c.ok("n4", "rhapsody cluster start --wait=60");
    c.see("n1", "four nodes", 30, |view| view.all_online(4));

    c.ok("n1", "rhapsody cluster node remove n4");
    c.ok("n2", "rhapsody resource create r2 ocf:heartbeat:Dummy --wait=30");
    c.see("n3", "three nodes are all", 30, |view| view.all_online(3));
    for node in ["n1", "n2", "n3"] {
        let journal = c.ok(node, "cat /var/log/rhapsody/journal.jsonl");
        assert!(!journal.contains("\"code\":\"fence"), "{node}: {journal}");
    }
}

/// Every node reports a failed fencing, until the history is cleaned up on any one of them.
#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_failed_fencing_is_seen_everywhere() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("fencing-fails", 3, &["totem token=1000"]);
    c.ok("n1", "rhapsody stonith create fence fence_rhapsody_lab pcmk_host_list='n1 n2 n3' --wait=30");
    // Map n3 to a machine that the device does not know.
    c.ok("n1", "rhapsody stonith update fence pcmk_host_map='n3:nowhere' pcmk_host_list=");
    c.refused("n2", "rhapsody stonith fence n3", &["n3"]);
    for node in c.nodes() {
        for command in ["rhapsody status", "crm_mon -1"] {
            let shown = c.ok(node, command);
            let failed = shown.split("Failed Fencing Actions:\n").nth(1).unwrap_or_default();
            assert!(failed.starts_with("  * reboot of n3 by "), "{node}# {command}\n{shown}");
        }
    }
    assert!(c.ok("n3", "rhapsody stonith history").ends_with("1 event found\n"));
    c.ok("n3", "rhapsody stonith history cleanup n3");
    assert_eq!(c.ok("n1", "rhapsody stonith history"), "0 events found\n");
    assert!(!c.ok("n2", "rhapsody status").contains("Fencing Actions"));
}

/// Three devices for a node, as in clusters that used cluster-glue: a check whether the node is already dead, its BMC,
/// and manual confirmation.
#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn old_devices_fall_through_to_a_person() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("glue", 3, &["totem token=1000"]);
    for line in [
        // One of the addresses still answers, and the BMC does not exist, so the first two devices fail.
        // A real ipmitool, if this machine has one, would try for longer than this test waits.
        "primitive s1 stonith:external/stonith-helper params hostlist=n3 dead_check_target='10.77.0.13 10.77.0.11' \
         standby_wait_time=1",
        "primitive s2 stonith:external/ipmi params hostname=n3 ipaddr=10.77.0.99 userid=admin passwd=x \
         ipmitool=/bin/false",
        "primitive s3 stonith:meatware params hostlist=n3",
        "group grpStonith3 s1 s2 s3",
        "primitive r ocf:heartbeat:Dummy",
        "location here r 100: n3",
    ] {
        c.ok("n1", &format!("rhapsody crm -F configure {line}"));
    }
    c.see("n1", "r runs on n3", 30, |view| view.running("r") == ["n3"]);
    c.must(&["crash", "n3"]);
    until("the person is asked", Duration::from_secs(30), || {
        let asked = c.on("n1", "pgrep -af '[m]eatware'; true").stdout
            + &c.on("n2", "pgrep -af '[m]eatware'; true").stdout;
        if asked.is_empty() { Err(c.ok("n1", "rhapsody status")) } else { Ok(()) }
    });
    assert!(c.ok("n1", "crm_mon -1").contains("Pending Fencing Actions:\n  * reboot of n3 for "));
    assert_ne!(c.on("n1", "echo n | rhapsody tools meatclient -c n3").code, 0);
    assert_eq!(c.view("n1").expect("a status").running("r"), ["n3"], "n3 is not yet confirmed down");
    c.ok("n2", "echo y | rhapsody tools meatclient -c n3");
    c.started_elsewhere("n1", "r", "n3");
    assert!(c.ok("n1", "rhapsody stonith history").contains("delegate=a human"));

    // If none of the node's addresses answers, the first device succeeds and no confirmation is needed.
    c.must(&["boot", "n3"]);
    c.ok("n1", "rhapsody stonith update s1 dead_check_target=10.77.0.13");
    until("n3 takes commands", Duration::from_secs(20), || {
        let start = c.on("n1", "rhapsody cluster start n3");
        if start.code == 0 { Ok(()) } else { Err(start.all()) }
    });
    c.see("n1", "r is back on n3", 60, |view| view.all_online(3) && view.running("r") == ["n3"]);
    c.must(&["crash", "n3"]);
    c.started_elsewhere("n1", "r", "n3");
}

/// The time of the latest confirmed fencing of `victim` in the survivors' journals.
fn fenced_at_ms(c: &Cluster, victim: &str) -> u64 {
    let survivors = c.nodes().iter().filter(|n| *n != victim);
    let journals: String = survivors.map(|n| c.ok(n, "cat /var/log/rhapsody/journal.jsonl")).collect();
    let confirmed = journals
        .lines()
        .filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok())
        .filter(|e| e["code"] == "fence" && e["fields"]["node"] == victim && e["fields"]["result"] == "ok")
        .filter_map(|e| e["mono_ms"].as_u64());
    confirmed.max().unwrap_or_else(|| panic!("no confirmed fencing of {victim} in: {journals}"))
}

/// /proc/uptime is truncated to hundredths of a second, so a stamp may be this much too early.
const STAMP_STEP_MS: u64 = 10;

/// Asserts that each move of the resource corresponds to one loss, and starts only after the lost node's fencing was
/// confirmed. That node may have stopped the resource itself on losing quorum, or have died without a stop.
fn no_overlap(stamps: &str, losses: &[(String, u64)]) {
    let mut losses = losses.iter();
    let mut held: Option<&str> = None;
    for line in stamps.lines() {
        let words: Vec<&str> = line.split(' ').collect();
        let [at, what, node] = words[..] else { panic!("not a stamp: {line:?} in\n{stamps}") };
        let at_ms = (at.parse::<f64>().expect("seconds of /proc/uptime") * 1000.0).round() as u64;
        match (what, held) {
            ("start", Some(before)) => {
                let (victim, fenced_ms) =
                    losses.next().unwrap_or_else(|| panic!("{node} starts what {before} held:\n{stamps}"));
                assert_eq!(victim, before, "{node} starts what {before} held, which was not lost:\n{stamps}");
                assert!(
                    at_ms + STAMP_STEP_MS > *fenced_ms,
                    "started on {node} at {at_ms} ms, but {before} was fenced only at {fenced_ms} ms:\n{stamps}"
                );
                held = Some(node);
            }
            ("start", None) => held = Some(node),
            (_, before) => assert_eq!(before, Some(node), "{node} stops what it does not hold:\n{stamps}"),
        }
    }
    assert!(losses.next().is_none(), "a lost node's resource was not started elsewhere:\n{stamps}");
}

#[test]
#[should_panic(expected = "was fenced only at")]
fn a_start_before_the_fencing_is_noticed() {
    no_overlap("1.00 start n1\n2.00 start n2\n", &[("n1".to_owned(), 2500)]);
}

#[test]
#[should_panic(expected = "starts what n1 held")]
fn an_overlap_without_a_loss_is_noticed() {
    no_overlap("1.00 start n1\n2.00 start n2\n", &[]);
}
