//! Measures the recovery of a killed service under both engines, with the same agents and a monitor interval of 10 s.
//! The restart in place is turned on.

use crate::options::wants_peer;
use crate::table::Table;
use rhapsody_tests::{Cluster, has};
use std::hash::{BuildHasher, RandomState};

const INTERVAL_MS: u64 = 10_000;
/// The minimum time between a kill and a regular monitor. A monitor itself takes about this long.
const MARGIN_MS: u64 = 500;

struct Service {
    /// The name of both the resource and its agent.
    name: &'static str,
    program: &'static str,
    port: u16,
}

const SERVICES: [Service; 2] = [
    Service { name: "nginx", program: "nginx", port: 80 },
    Service { name: "redis", program: "redis-server", port: 6379 },
];

/// Logs each call, and runs Debian's agent of the same name.
const AGENT: &str = r#"#!/bin/bash
echo "${EPOCHREALTIME/./} $1" >> "/run/calls-$OCF_RESOURCE_INSTANCE"
exec "/usr/lib/ocf/resource.d/heartbeat/${0##*/}" "$@"
"#;

/// The times that follow one kill.
struct Recovery {
    /// Until the next monitor starts.
    monitor_ms: f64,
    /// Until the service accepts connections again.
    outage_ms: f64,
}

pub fn measure(table: &mut Table, runs: usize) {
    if !SERVICES.iter().all(|service| has(service.program)) {
        return;
    }
    let phases_ms = random_phases_ms(runs);
    let ours = measure_engine("embedded", &phases_ms);
    let peer = if wants_peer() && has("pacemakerd") {
        measure_engine("pacemaker", &phases_ms)
    } else {
        Default::default()
    };
    for (index, Service { name, .. }) in SERVICES.iter().enumerate() {
        let mut add_row = |event: &str, target: &'static str, select: fn(&Recovery) -> f64| {
            let column = |samples: &[Recovery]| samples.iter().map(select).collect();
            table.add(
                &format!("{name} killed: {event}"),
                "ms",
                target,
                column(&ours[index]),
                column(&peer[index]),
            );
        };
        add_row("monitor starts", "50 ms", |recovery| recovery.monitor_ms);
        add_row("service is back", "0.1", |recovery| recovery.outage_ms);
    }
}

/// Chooses the points within the monitor interval at which the services are killed.
fn random_phases_ms(count: usize) -> Vec<u64> {
    let random = RandomState::new();
    (0..count).map(|run| MARGIN_MS + random.hash_one(run) % (INTERVAL_MS - 2 * MARGIN_MS)).collect()
}

/// Returns one sample for each phase, for each of `SERVICES`.
fn measure_engine(engine: &str, phases_ms: &[u64]) -> [Vec<Recovery>; SERVICES.len()] {
    let lab = Cluster::boot_with("bench-recovery", 1, &["--systemd"]);
    lab.authenticate();
    lab.ok(
        "n1",
        &format!("rhapsody cluster setup bench {} --engine {engine} --start --wait=180", lab.hosts()),
    );
    lab.ok("n1", "rhapsody property set stonith-enabled=false");
    lab.ok("n1", "rhapsody resource defaults update early-monitor=auto");
    lab.write("n1", "/tmp/agent", AGENT);
    lab.write("n1", "/tmp/kill-service", include_str!("kill-service"));
    SERVICES.map(|service| {
        service.create(&lab);
        phases_ms.iter().map(|&phase_ms| service.kill_at_mirrored_phases(&lab, phase_ms)).collect()
    })
}

impl Service {
    fn create(&self, lab: &Cluster) {
        let name = self.name;
        lab.ok("n1", &format!("install -D /tmp/agent /usr/lib/ocf/resource.d/logged/{name}"));
        let monitor = format!("op monitor interval={INTERVAL_MS}ms");
        lab.ok("n1", &format!("rhapsody resource create {name} ocf:logged:{name} {monitor} --wait=120"));
    }

    /// Kills the service at a phase and at its mirror image, and returns the mean. The two phases average to half an
    /// interval, so even a few runs are unbiased.
    fn kill_at_mirrored_phases(&self, lab: &Cluster, phase_ms: u64) -> Recovery {
        let (first, mirrored) = (self.kill(lab, phase_ms), self.kill(lab, INTERVAL_MS - phase_ms));
        Recovery {
            monitor_ms: first.monitor_ms.midpoint(mirrored.monitor_ms),
            outage_ms: first.outage_ms.midpoint(mirrored.outage_ms),
        }
    }

    fn kill(&self, lab: &Cluster, phase_ms: u64) -> Recovery {
        let Service { name, program, port } = self;
        let output =
            lab.ok("n1", &format!("bash /tmp/kill-service {name} {program} {port} {phase_ms} {INTERVAL_MS}"));
        let (monitor_us, outage_us) = output.trim().split_once(' ').expect("the script prints two times");
        let to_ms = |us: &str| us.parse::<f64>().expect("microseconds") / 1000.0;
        Recovery { monitor_ms: to_ms(monitor_us), outage_ms: to_ms(outage_us) }
    }
}
