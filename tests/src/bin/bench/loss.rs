//! Measures a change and a group's start while the links of one node of three lose packets, on both engines.

use crate::options::wants_peer;
use crate::table::Table;
use rhapsody_tests::{Cluster, has};
use std::time::Duration;

/// The label of each condition, and its options of `lab link`. A second link is added after the first.
const CONDITIONS: [(&str, &[&str]); 2] =
    [("5 % loss", &["--loss", "5"]), ("one of two links loses 50 %", &["--loss", "50", "--port", "5405"])];
const GROUP_SIZE: usize = 10;
/// One sample is the mean of this many changes, because most single ones meet no loss.
const CHANGES: usize = 10;
/// The time that both engines get to notice a fault.
const SETTLE_TIME: Duration = Duration::from_secs(15);
/// A measurement is cut short after this time.
const LIMIT_S: u32 = 60;
/// The exit code of `timeout` at its limit.
const TIMED_OUT: i32 = 124;
/// The last member of the group makes this file when it starts.
const STARTED_FILE: &str = "/run/last-member";

/// The samples of one condition, in milliseconds.
#[derive(Default)]
struct Samples {
    changes: Vec<f64>,
    starts: Vec<f64>,
}

pub fn measure(table: &mut Table, runs: usize) {
    if !has("nft") || !has("systemctl") {
        return;
    }
    let ours = measure_engine("embedded", "rhapsody tools ", runs);
    let has_peer = wants_peer() && has("pacemakerd");
    let peer = if has_peer { measure_engine("pacemaker", "/usr/sbin/", runs) } else { Default::default() };
    for (((label, _), ours), peer) in CONDITIONS.into_iter().zip(ours).zip(peer) {
        table.add(&format!("{label}: a change"), "ms", "ratio 1", ours.changes, peer.changes);
        table.add(
            &format!("{label}: the start of a group of {GROUP_SIZE}"),
            "ms",
            "ratio 1",
            ours.starts,
            peer.starts,
        );
    }
}

/// `tools` is what precedes the name of one of the engine's own low-level tools.
fn measure_engine(engine: &str, tools: &str, runs: usize) -> [Samples; 2] {
    let lab = start_cluster(engine);
    let [(_, only_link), (_, one_of_two)] = CONDITIONS;
    let first = measure_condition(&lab, tools, only_link, runs);
    lab.ok("n1", "rhapsody cluster link add n1=fd00:77::11 n2=fd00:77::12 n3=fd00:77::13");
    [first, measure_condition(&lab, tools, one_of_two, runs)]
}

fn start_cluster(engine: &str) -> Cluster {
    let lab = Cluster::boot_with("bench-loss", 3, &["--systemd"]);
    lab.authenticate();
    lab.ok(
        "n1",
        &format!("rhapsody cluster setup bench {} --engine {engine} --start --wait=180", lab.hosts()),
    );
    lab.ok("n1", "rhapsody property set stonith-enabled=false load-threshold=10000%");
    for number in 1..=GROUP_SIZE {
        let state =
            if number == GROUP_SIZE { STARTED_FILE.to_owned() } else { format!("/run/member{number}") };
        lab.ok(
            "n1",
            &format!("rhapsody resource create r{number} ocf:heartbeat:Dummy state={state} --group g"),
        );
    }
    lab
}

/// The commands and the group run on the impaired node. That is not the DC, so each step crosses its links.
fn measure_condition(lab: &Cluster, tools: &str, fault: &[&str], runs: usize) -> Samples {
    let view = lab.see("n1", "all nodes and a DC", 120, |view| view.all_online(3) && view.dc.is_some());
    let node = lab.other_than(&[&view.dc.unwrap_or_default()]);
    let set_role = |role: &str| format!("{tools}crm_resource -r g --meta -p target-role -v {role}");
    let stop = format!("{} && {tools}crm_resource --wait --timeout 600s", set_role("Stopped"));
    lab.ok(&node, &format!("{stop} && {tools}crm_resource -r g --move --node {node}"));
    lab.must(&[&["link", &node], fault].concat());
    std::thread::sleep(SETTLE_TIME);

    let changes =
        format!("for i in $(seq {CHANGES}); do {tools}crm_attribute -t rsc_defaults -n note -v $i; done");
    let start = format!("{}; until [ -e {STARTED_FILE} ]; do sleep 0.01; done", set_role("Started"));
    let mut samples = Samples::default();
    for _ in 0..runs {
        samples.changes.push(time_ms(lab, &node, &changes) / CHANGES as f64);
        lab.ok(&node, &format!("{stop} && test ! -e {STARTED_FILE}"));
        samples.starts.push(time_ms(lab, &node, &start));
        lab.ok(&node, &stop);
    }
    lab.must(&["link", &node, "up"]);
    samples
}

/// The wall time of a script, taken inside the node.
fn time_ms(lab: &Cluster, node: &str, script: &str) -> f64 {
    lab.write(node, "/run/measured", script);
    let timed = format!(
        "began=$(date +%s%N); timeout {LIMIT_S} sh -e /run/measured >&2 || [ $? = {TIMED_OUT} ] || exit 1; \
         echo $(($(date +%s%N) - began))"
    );
    lab.ok(node, &timed).trim().parse::<f64>().expect("the shell prints nanoseconds") / 1e6
}
