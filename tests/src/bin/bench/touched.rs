//! A live cluster with fencing, whose resources only touch a file. The files' times show when they have started.

use rhapsody_tests::{Cluster, until};
use std::path::Path;
use std::time::{Duration, SystemTime};

/// Gives a large cluster on two cores the time that a busy start needs.
pub const PATIENT_TOTEM: &str = "totem token=1000 token_coefficient=650";
const START_TIMEOUT: Duration = Duration::from_secs(900);
/// Long, because polling costs processor time, and the files record the exact start times.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

const AGENT: &str = r#"#!/bin/sh
state=/run/touched/$OCF_RESOURCE_INSTANCE
case $1 in
start) : > "$state" ;;
stop) exec rm -f "$state" ;;
monitor) test -e "$state" || exit 7 ;;
meta-data) echo '<resource-agent name="Touch"><version>1.0</version><parameters/><actions>
<action name="start" timeout="60s"/><action name="stop" timeout="60s"/>
<action name="monitor" timeout="60s" interval="30s"/></actions></resource-agent>' ;;
esac
"#;

/// Prints the start time of each resource on the node, in seconds since 1970.
const START_TIMES: &str = "find /run/touched -type f -printf '%T@ '";

pub fn boot(program: &Path, nodes: usize) -> Cluster {
    let lab = Cluster::boot_from(program, "bench-touched", nodes, &[]);
    for node in lab.nodes() {
        lab.install_agent(node, "bench/Touch", AGENT);
        lab.ok(node, "mkdir /run/touched");
    }
    lab
}

/// Forms and starts the cluster. `options` are those of `cluster setup`.
pub fn set_up(lab: &Cluster, options: &str) {
    let names = lab.nodes().join(" ");
    for command in [
        &format!("host auth {names} -u hacluster -p rhapsody"),
        &format!("cluster setup bench {names} {options} --start --wait=300"),
        &format!("stonith create switch fence_rhapsody_lab pcmk_host_list='{names}' pcmk_reboot_action=off"),
        "resource defaults update resource-stickiness=100",
        "status wait 120",
    ] {
        lab.ok("n1", &format!("rhapsody {command}"));
    }
}

pub fn create_command(number: usize) -> String {
    format!("resource create r{number} ocf:bench:Touch op monitor interval=30s timeout=60s\n")
}

/// Creates the resources in one batch. Returns the seconds until the last has started.
pub fn start_resources(lab: &Cluster, count: usize) -> f64 {
    lab.write("n1", "/tmp/commands", (0..count).map(create_command).collect::<String>());
    let began = now_s();
    lab.ok("n1", "rhapsody batch < /tmp/commands");
    let last_start = await_last_start(lab, lab.nodes(), count);
    lab.ok("n1", "rhapsody status wait 300");
    last_start - began
}

/// Waits until these nodes run so many resources, and returns the start time of the last, in seconds since 1970.
pub fn await_last_start(lab: &Cluster, nodes: &[String], resources: usize) -> f64 {
    until("all resources are started", START_TIMEOUT, || {
        std::thread::sleep(POLL_INTERVAL);
        let times: Vec<f64> = nodes.iter().flat_map(|node| numbers(lab, node, START_TIMES)).collect();
        if times.len() == resources {
            Ok(times.into_iter().fold(0.0, f64::max))
        } else {
            Err(times.len().to_string())
        }
    })
}

pub fn now_s() -> f64 {
    SystemTime::UNIX_EPOCH.elapsed().expect("the clock is after 1970").as_secs_f64()
}

/// The anonymous and shared memory of a daemon's processes, on the node where that is largest.
pub fn largest_mib(lab: &Cluster, daemon: &str) -> f64 {
    let script = format!(
        "for p in $(pgrep {daemon}); do awk '/^Pss_(Anon|Shmem)/ {{ print $2 }}' /proc/$p/smaps_rollup || true; done"
    );
    let kib_by_node = lab.nodes().iter().map(|node| numbers(lab, node, &script).iter().sum::<f64>());
    kib_by_node.fold(0.0, f64::max) / 1024.0
}

/// Runs a script on a node, and parses the numbers that it prints.
pub fn numbers(lab: &Cluster, node: &str, script: &str) -> Vec<f64> {
    lab.ok(node, script).split_whitespace().map(|word| word.parse().expect("a number")).collect()
}

pub fn numbers_on_all_nodes(lab: &Cluster, script: &str) -> Vec<f64> {
    lab.nodes().iter().flat_map(|node| numbers(lab, node, script)).collect()
}
