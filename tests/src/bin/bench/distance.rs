//! Commands and Tab on a workstation that is far from three nodes with 300 resources.

use crate::delay::{Counts, Network, ROUND_TRIP};
use crate::table::Table;
use rhapsody_tests::{Cluster, bin_dir};
use std::process::Command;
use std::time::Instant;

const RESOURCES: usize = 300;
const TAB_TRIES: usize = 20;
const TAB_MS_MAX: f64 = 1500.0;

struct Run {
    ms: f64,
    counts: Counts,
    stdout: String,
}

pub fn measure(table: &mut Table, runs: usize) {
    // Its nodes have loopback addresses, which a proxy in this process can reach.
    let cluster = Cluster::boot_plain("bench-distance", 3, &["--cluster"]);
    cluster.ok("n1", "rhapsody property set stonith-enabled=false");
    cluster
        .ok("n1", &format!("seq -f 'resource create r%g ocf:rhapsody:Dummy' {RESOURCES} | rhapsody batch"));
    cluster.ok("n1", "rhapsody status wait 300");
    let (network, home) = (Network::default(), tempfile::tempdir().expect("a temporary directory"));
    let run = |words: &str| {
        let mut command = Command::new(bin_dir().join("rhapsody"));
        command.args(words.split(' ')).env_clear().env("RHAPSODY_HOST", cluster.nodes().join(","));
        command.env("HOME", home.path()).env("RHAPSODY_ROOT", home.path());
        let start = Instant::now();
        let output = command.output().expect("rhapsody runs");
        let ms = start.elapsed().as_secs_f64() * 1000.0;
        assert!(output.status.success(), "{words}: {output:?}");
        Run {
            ms,
            counts: network.take_counts(),
            stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
        }
    };
    let password = cluster.ok("n1", "cat lab-password");
    let addresses = cluster.ok("n1", "rhapsody cluster config get nodelist.node.ring0_addr");
    for (node, address) in cluster.nodes().iter().zip(addresses.lines()) {
        let proxy = network.proxy(format!("{address}:2224"));
        run(&format!("host auth {node} addr={proxy} -u hacluster -p {}", password.trim()));
    }

    let tabs = Vec::from_iter((0..TAB_TRIES).map(|_| run("completion words -- resource disable r")));
    let good = tabs.iter().filter(|tab| tab.ms <= TAB_MS_MAX && tab.stdout.lines().count() == RESOURCES);
    table.add_without_peer(
        "Tab gives all names within 1.5 s",
        "of 20 tries",
        "20",
        vec![good.count() as f64],
    );
    add_rows(table, "Tab", "-", &tabs);
    for (label, words, target) in [
        ("status", "status", "4"),
        ("resource why", "resource why r150", "6"),
        ("resource create", "resource create new# ocf:rhapsody:Dummy", "4"),
    ] {
        let samples = Vec::from_iter((0..runs).map(|number| run(&words.replace('#', &number.to_string()))));
        add_rows(table, label, target, &samples);
    }
}

fn add_rows(table: &mut Table, command: &str, round_trips_max: &'static str, runs: &[Run]) {
    let label = format!("{command}, three hosts at {} ms", ROUND_TRIP.as_millis());
    let mut add = |unit, target, value: fn(&Run) -> f64| {
        table.add_without_peer(&label, unit, target, runs.iter().map(value).collect())
    };
    add("ms", "-", |run| run.ms);
    add("round trips", round_trips_max, |run| run.counts.round_trips.into());
    add("requests", "-", |run| run.counts.requests.into());
    add("handshakes", "-", |run| run.counts.handshakes.into());
}
