//! Measures the recovery of a killed service under both engines, with the same agents and a monitor interval of 10 s.

use crate::table::Table;
use rhapsody_tests::{Cluster, has};
use std::hash::{BuildHasher, RandomState};

const INTERVAL_MS: u64 = 10_000;
/// The minimum time between a kill and a regular monitor. A monitor itself takes about this long.
const MARGIN_MS: u64 = 500;
/// Agent, program and port.
const SERVICES: [(&str, &str, u16); 2] = [("nginx", "nginx", 80), ("redis", "redis-server", 6379)];
/// Logs each call, and runs Debian's agent of the same name.
const AGENT: &str = r#"#!/bin/bash
echo "${EPOCHREALTIME/./} $1" >> "/run/calls-$OCF_RESOURCE_INSTANCE"
exec "/usr/lib/ocf/resource.d/heartbeat/${0##*/}" "$@"
"#;

/// Milliseconds from the kill until the monitor starts, and until the service is back.
type Figures = (Vec<f64>, Vec<f64>);

pub fn measure(table: &mut Table, runs: usize) {
    if !SERVICES.iter().all(|(_, program, _)| has(program)) {
        return;
    }
    let random = RandomState::new();
    let phases: Vec<u64> =
        (0..runs).map(|run| MARGIN_MS + random.hash_one(run) % (INTERVAL_MS - 2 * MARGIN_MS)).collect();
    let ours = figures("embedded", &phases);
    let peer = if has("pacemakerd") { figures("pacemaker", &phases) } else { Default::default() };
    for ((name, ..), (ours, peer)) in SERVICES.iter().zip(ours.into_iter().zip(peer)) {
        table.add(&format!("{name} killed: monitor starts"), "ms", "50 ms", ours.0, peer.0);
        table.add(&format!("{name} killed: service is back"), "ms", "0.1", ours.1, peer.1);
    }
}

/// Kills each service once for each phase, which is a point within the monitor interval, and once for its mirror image.
fn figures(engine: &str, phases: &[u64]) -> [Figures; 2] {
    let lab = Cluster::boot_with("bench-recovery", 1, &["--systemd"]);
    lab.authenticate();
    lab.set_up("bench", &["--engine", engine, "--start --wait=180"]);
    lab.ok("n1", "rhapsody property set stonith-enabled=false");
    lab.write("n1", "/tmp/agent", AGENT);
    lab.write("n1", "/tmp/kill-service", include_str!("kill-service"));
    SERVICES.map(|(name, program, port)| {
        lab.ok("n1", &format!("install -D /tmp/agent /usr/lib/ocf/resource.d/logged/{name}"));
        lab.ok("n1", &format!("rhapsody resource create {name} ocf:logged:{name} op monitor interval={INTERVAL_MS}ms --wait=120"));
        let kill = |phase: u64| -> Vec<f64> {
            let times = lab.ok("n1", &format!("bash /tmp/kill-service {name} {program} {port} {phase} {INTERVAL_MS}"));
            times.split_whitespace().map(|us| us.parse::<f64>().expect("microseconds") / 1000.0).collect()
        };
        // Pair each phase with its mirror image. The two average to half an interval, so even a few runs are unbiased.
        let pairs = phases.iter().map(|phase| (kill(*phase), kill(INTERVAL_MS - phase)));
        pairs.map(|(a, b)| (a[0].midpoint(b[0]), a[1].midpoint(b[1]))).unzip()
    })
}
