//! Compares the start of many resources on a live cluster with an older version. The agent only touches a file, so the
//! figures show the stack's own cost.

use crate::table::Table;
use rhapsody_tests::{Cluster, bin_dir, until};
use std::path::Path;
use std::time::{Duration, SystemTime};

pub const SIZES: &str = "16x300,8x1000";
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
/// Scripts that print numbers to add up: clock ticks with those of ended children, datagrams, and KiB.
const TICKS: &str = "for p in $(pgrep rhapsody-core); do cut -d' ' -f14-17 /proc/$p/stat || true; done";
const DATAGRAMS: &str = "awk '/^Udp: [0-9]/ { print $5 }' /proc/net/snmp";
const MEMORY: &str = "for p in $(pgrep rhapsody-core); do awk '/^Pss_(Anon|Shmem)/ { print $2 }' /proc/$p/smaps_rollup || true; done";

const TICKS_PER_SECOND: f64 = 100.0;

/// Parses the numbers of nodes and resources from a list such as `16x300,8x1000`.
pub fn parse_sizes(text: &str) -> Option<Vec<(usize, usize)>> {
    let number = |text: &str| text.parse().ok().filter(|number| *number > 0);
    text.split(',')
        .map(|size| size.split_once('x').and_then(|(nodes, resources)| number(nodes).zip(number(resources))))
        .collect()
}

/// `older` is the path of an older `rhapsody`, with its daemons in the same directory.
pub fn measure(table: &mut Table, runs: usize, sizes: &[(usize, usize)], older: Option<&Path>) {
    for &(nodes, resources) in sizes {
        let (mut ours, mut theirs) = (Vec::new(), Vec::new());
        for _ in 0..runs {
            ours.push(run(&bin_dir().join("rhapsody"), nodes, resources));
            theirs.extend(older.map(|program| run(program, nodes, resources)));
        }
        let rows = [
            ("all are started", "s", "0.25"),
            ("processor time, with the agents", "s", ""),
            ("datagrams", "k", ""),
            ("data of the largest core", "MiB", "at most 1"),
        ];
        for (i, (what, unit, target)) in rows.into_iter().enumerate() {
            let column = |runs: &[[f64; 4]]| runs.iter().map(|run| run[i]).collect();
            table.add(
                &format!("{nodes} x {resources}: {what}"),
                unit,
                target,
                column(&ours),
                column(&theirs),
            );
        }
    }
}

/// Returns the figures in the order of the rows in `measure`.
fn run(program: &Path, nodes: usize, resources: usize) -> [f64; 4] {
    let lab = set_up(program, nodes);
    let numbers = |node: &str, script: &str| -> Vec<f64> {
        lab.ok(node, script).split_whitespace().map(|word| word.parse().expect("a number")).collect()
    };
    let from_all_nodes =
        |script| lab.nodes().iter().flat_map(|node| numbers(node, script)).collect::<Vec<_>>();
    let counters = || [TICKS, DATAGRAMS].map(|script| from_all_nodes(script).iter().sum::<f64>());
    let create = |i| format!("resource create r{i} ocf:bench:Touch op monitor interval=30s timeout=60s\n");
    lab.write("n1", "/tmp/commands", (0..resources).map(create).collect::<String>());
    let before = counters();
    let began = SystemTime::UNIX_EPOCH.elapsed().expect("the clock is after 1970");
    lab.ok("n1", "rhapsody batch < /tmp/commands");
    let ended = until("all resources are started", Duration::from_secs(900), || {
        // Poll rarely: polling costs processor time, and the files record the exact start times.
        std::thread::sleep(Duration::from_secs(2));
        let times = from_all_nodes("find /run/touched -type f -printf '%T@ '");
        if times.len() == resources {
            Ok(times.into_iter().fold(0.0, f64::max))
        } else {
            Err(times.len().to_string())
        }
    });
    lab.ok("n1", "rhapsody status wait 300");
    let after = counters();
    let kib = lab.nodes().iter().map(|node| numbers(node, MEMORY).iter().sum()).fold(0.0, f64::max);
    [
        ended - began.as_secs_f64(),
        (after[0] - before[0]) / TICKS_PER_SECOND,
        (after[1] - before[1]) / 1000.0,
        kib / 1024.0,
    ]
}

fn set_up(program: &Path, nodes: usize) -> Cluster {
    let lab = Cluster::boot_from(program, "bench-start", nodes, &[]);
    for node in lab.nodes() {
        lab.write(node, "/tmp/agent", AGENT);
        lab.ok(node, "mkdir /run/touched && install -D /tmp/agent /usr/lib/ocf/resource.d/bench/Touch");
    }
    let names = lab.nodes().join(" ");
    for command in [
        &format!("host auth {names} -u hacluster -p rhapsody"),
        &format!("cluster setup bench {names} totem token=1000 token_coefficient=650 --start --wait=300"),
        &format!("stonith create switch fence_rhapsody_lab pcmk_host_list='{names}' pcmk_reboot_action=off"),
        "resource defaults update resource-stickiness=100",
        "status wait 120",
    ] {
        lab.ok("n1", &format!("rhapsody {command}"));
    }
    lab
}
