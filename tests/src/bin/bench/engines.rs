//! Compares our commands with pcs, on one live Pacemaker cluster.

use crate::options::wants_peer;
use crate::process::PCS;
use crate::table::Table;
use rhapsody_tests::{Cluster, has};
use std::ops::Range;

/// The label and the arguments of each command. `$RANDOM` gives each new resource its own name.
const COMMANDS: [(&str, &str); 3] = [
    ("status", "status"),
    ("config", "config"),
    ("resource create", "resource create new$RANDOM$RANDOM ocf:pacemaker:Dummy --disabled"),
];

/// A size to which the cluster grows, and the targets at that size.
struct Stage {
    resources: usize,
    time_target: &'static str,
    memory_target: &'static str,
}

const STAGES: [Stage; 2] = [
    Stage { resources: 30, time_target: "0.1", memory_target: "30 MiB" },
    Stage { resources: 1000, time_target: "0.25", memory_target: "-" },
];

pub fn measure(table: &mut Table, runs: usize) {
    if !has("pacemakerd") || !has("pcs") {
        return;
    }
    let lab = start_cluster();
    let mut existing = 0;
    for stage in &STAGES {
        add_resources(&lab, existing..stage.resources);
        existing = stage.resources;
        measure_commands(table, runs, &lab, stage);
        measure_pcsd_memory(table, &lab, stage);
    }
}

fn start_cluster() -> Cluster {
    // One node, because Pacemaker takes minutes to probe a thousand resources on each.
    let lab = Cluster::boot_with("bench-engines", 1, &["--systemd"]);
    lab.authenticate();
    lab.set_up("bench", &["--engine pacemaker --start --wait=180"]);
    lab.ok("n1", "rhapsody property set stonith-enabled=false load-threshold=10000% node-action-limit=8");
    lab.ok("n1", "rhapsody resource op defaults update record-pending=false timeout=300s");
    lab
}

fn add_resources(lab: &Cluster, numbers: Range<usize>) {
    let primitive = |n| {
        format!(
            "<primitive id='r{n}' class='ocf' provider='pacemaker' type='Dummy'><operations>\
             <op id='r{n}-m' name='monitor' interval='1h'/></operations></primitive>"
        )
    };
    let resources: String = numbers.map(primitive).collect();
    lab.write("n1", "/tmp/resources", format!("<resources>{resources}</resources>"));
    lab.ok("n1", "/usr/sbin/cibadmin --modify --scope resources --xml-file /tmp/resources");
}

/// Measures pcs once, and our commands without and with our pcsd, which is left running.
fn measure_commands(table: &mut Table, runs: usize, lab: &Cluster, stage: &Stage) {
    let peer_runs = if wants_peer() { runs } else { 0 };
    let peer = COMMANDS.map(|(_, args)| times_ms(lab, &format!("{PCS} {args}"), peer_runs));
    for (verb, mode) in [("stop", "without pcsd"), ("start", "with pcsd")] {
        lab.ok("n1", &format!("systemctl {verb} rhapsody-pcsd"));
        for ((name, args), peer) in COMMANDS.iter().zip(&peer) {
            let ours = times_ms(lab, &format!("rhapsody {args}"), runs);
            let label = format!("{name} on Pacemaker, {} resources, {mode}", stage.resources);
            table.add(&label, "ms", stage.time_target, ours, peer.clone());
        }
    }
}

fn measure_pcsd_memory(table: &mut Table, lab: &Cluster, stage: &Stage) {
    let script = "awk '/^VmHWM/ { print $2 / 1024 }' /proc/$(systemctl show -P MainPID rhapsody-pcsd)/status";
    let peak_mib: Option<f64> = lab.ok("n1", script).trim().parse().ok();
    let label = format!("peak memory of pcsd on Pacemaker, {} resources", stage.resources);
    table.add_without_peer(&label, "MiB", stage.memory_target, Vec::from_iter(peak_mib));
}

/// Returns the wall time of each run, taken inside the node, each time on an idle cluster.
fn times_ms(lab: &Cluster, command: &str, runs: usize) -> Vec<f64> {
    let script = format!(
        "rhapsody tools crm_resource --wait --timeout 3600s && PATH=/usr/sbin:/usr/bin \
         bash -c 'TIMEFORMAT=%3R; time {command} > /dev/null 2>&1' 2>&1"
    );
    let seconds = || lab.ok("n1", &script).trim().parse::<f64>().expect("bash prints the time");
    (0..runs).map(|_| seconds() * 1000.0).collect()
}
