//! Measures a live cluster with the most nodes that the embedded engine allows, and with the default timeouts.

use crate::table::Table;
use crate::touched::{self, now_s};
use rhapsody_tests::bin_dir;

const NODES: usize = 32;
const RESOURCES: usize = 100;
const ROWS: [(&str, &str); 5] = [
    ("from host auth until the cluster is idle", "s"),
    ("100 resources are started", "s"),
    ("the last node's resources are back after its power cut", "s"),
    ("data of the largest core", "MiB"),
    ("data of the largest pcsd", "MiB"),
];

pub fn measure(table: &mut Table, runs: usize) {
    let samples: Vec<_> = (0..runs).map(|_| figures()).collect();
    for (row, (name, unit)) in ROWS.into_iter().enumerate() {
        let column = samples.iter().map(|figures| figures[row]).collect();
        table.add_without_peer(&format!("{NODES} nodes: {name}"), unit, "", column);
    }
}

fn figures() -> [f64; ROWS.len()] {
    let lab = touched::boot(&bin_dir().join("rhapsody"), NODES);
    let began = now_s();
    touched::set_up(&lab, "");
    let setup_s = now_s() - began;
    let start_s = touched::start_resources(&lab, RESOURCES);
    let [core_mib, pcsd_mib] =
        ["rhapsody-core", "rhapsody-pcsd"].map(|daemon| touched::largest_mib(&lab, daemon));

    let (victim, survivors) = lab.nodes().split_last().expect("the lab has nodes");
    let cut_at = now_s();
    lab.must(&["crash", victim]);
    // This fails if the load has cost another node its power.
    let failover_s = touched::await_last_start(&lab, survivors, RESOURCES) - cut_at;
    assert!(failover_s > 0.0, "{victim} has run no resource");
    [setup_s, start_s, failover_s, core_mib, pcsd_mib]
}
