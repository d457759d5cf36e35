//! Measures how both engines, with fencing and their default settings, handle a node that loses power, hangs or pauses.

use crate::table::Table;
use rhapsody_tests::{Cluster, has};
use std::thread::sleep;
use std::time::{Duration, SystemTime};

/// Longer than either stack waits for a node.
const PAUSE_MS_MAX: u64 = 12_000;
/// Dummy creates this file when it starts.
const STATE_FILE: &str = "/run/service.state";
/// The number of bisection steps in the search for the longest pause, which gives a resolution of 188 ms.
const BISECTIONS: usize = 6;

pub fn measure_failovers(table: &mut Table, runs: usize) {
    let series = |lab: &Lab, fault| (0..runs).map(|_| lab.failover_ms(fault)).collect::<Vec<_>>();
    let (ours, peer) = on_both_engines(|lab| [series(lab, "crash"), series(lab, "pause")]);
    let ([our_cut, our_hang], [peer_cut, peer_hang]) = (ours, peer);
    let long_token = series(&Lab::start("embedded", "totem token=30000"), "crash");
    table.add("power cut that the device can see: failover", "ms", "0.1", our_cut.clone(), peer_cut);
    table.add("the same with token 30000, beside our default", "ms", "1", long_token, our_cut);
    table.add("hung node: failover", "ms", "at most 0.75", our_hang, peer_hang);
}

pub fn measure_pauses(table: &mut Table, runs: usize) {
    let (ours, peer) = on_both_engines(|lab| (0..runs).map(|_| lab.longest_pause_ms() as f64).collect());
    table.add("longest pause that fences nobody", "ms", "at least 1", ours, peer);
}

fn on_both_engines<T: Default>(measure: impl Fn(&Lab) -> T) -> (T, T) {
    let ours = measure(&Lab::start("embedded", ""));
    (ours, if has("pacemakerd") { measure(&Lab::start("pacemaker", "")) } else { T::default() })
}

/// Three nodes. The service runs on n3, which gets the faults, and fails over to n2.
struct Lab(Cluster);

impl Lab {
    fn start(engine: &str, options: &str) -> Lab {
        let lab = Cluster::boot_with_defaults("bench-detection", 3, &["--systemd"]);
        lab.on_each(|node| drop(lab.ok(node, "ln -s rhapsody-agent /usr/sbin/fence_rhapsody_lab")));
        lab.authenticate();
        for command in [
            &format!("cluster setup bench n1 n2 n3 {options} --engine {engine} --enable --start --wait=180"),
            "stonith create switch fence_rhapsody_lab pcmk_host_list=n1,n2,n3 pcmk_reboot_action=off",
            &format!("resource create service ocf:heartbeat:Dummy state={STATE_FILE} --disabled"),
            "constraint location service prefers n3=100 n2=50",
            "resource enable service",
        ] {
            lab.ok("n1", &format!("rhapsody {command}"));
        }
        Lab(lab)
    }

    /// Boots n3 if necessary, and waits until the service runs there again.
    fn restore(&self) {
        if !self.has_power("n3") {
            self.0.must(&["boot", "n3"]);
        }
        self.await_service("n3");
        self.0.ok("n1", "rhapsody status wait 120");
        // Let the cluster become idle before the next fault.
        sleep(Duration::from_secs(3));
    }

    fn has_power(&self, node: &str) -> bool {
        self.0.on(node, "true").code == 0
    }

    /// Waits until the service runs on `node`, and returns its start time in seconds since 1970.
    fn await_service(&self, node: &str) -> f64 {
        let wait = format!(
            "timeout 120 sh -c 'until test -e {STATE_FILE}; do sleep 0.2; done' && stat -c %.3Y {STATE_FILE}"
        );
        self.0.ok(node, &wait).trim().parse().expect("stat prints seconds")
    }

    /// Measures from the fault until the service has started on n2. `fault` is a subcommand of `rhapsody lab`.
    fn failover_ms(&self, fault: &str) -> f64 {
        self.restore();
        let began = SystemTime::UNIX_EPOCH.elapsed().expect("the clock is after 1970");
        self.0.must(&[fault, "n3"]);
        let started = self.await_service("n2");
        assert!(!self.has_power("n3"), "the service has moved while n3 has power");
        (started - began.as_secs_f64()) * 1000.0
    }

    /// Finds the longest pause of n3 after which no node is fenced, by bisection.
    fn longest_pause_ms(&self) -> u64 {
        let (mut survived, mut fenced) = (0, PAUSE_MS_MAX);
        for _ in 0..BISECTIONS {
            let ms = u64::midpoint(survived, fenced);
            if self.survives_pause(ms) {
                survived = ms;
            } else {
                fenced = ms;
            }
        }
        survived
    }

    fn survives_pause(&self, ms: u64) -> bool {
        self.restore();
        self.0.must(&["pause", "n3"]);
        sleep(Duration::from_millis(ms));
        // This fails if the node is fenced already.
        self.0.lab(&["resume", "n3"]);
        sleep(Duration::from_secs(3));
        self.0.ok("n1", "rhapsody status wait 120");
        self.0.nodes().iter().all(|node| self.has_power(node))
    }
}
