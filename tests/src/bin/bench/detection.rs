//! Measures how both engines, with fencing and their default settings, handle a node that loses power, hangs or pauses.

use crate::dummy_service::{self, Failover, has_power};
use crate::options::wants_peer;
use crate::table::Table;
use rhapsody_tests::{Cluster, has};
use std::thread::sleep;
use std::time::Duration;

/// Longer than either stack waits for a node.
const PAUSE_MS_MAX: u64 = 12_000;
/// The number of bisection steps in the search for the longest pause, which gives a resolution of 188 ms.
const BISECTIONS: usize = 6;
const RESOLUTION_MS: u64 = PAUSE_MS_MAX.div_ceil(1 << BISECTIONS);
pub const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The time that the cluster gets to become idle before a fault, and to react after a pause.
pub const GRACE_PERIOD: Duration = Duration::from_secs(3);

/// The failover times of one engine.
#[derive(Default)]
struct Failovers {
    power_cut_ms: Vec<f64>,
    hang_ms: Vec<f64>,
}

pub fn measure_failovers(table: &mut Table, runs: usize) {
    let (ours, peer) = on_both_engines(|lab| Failovers {
        power_cut_ms: lab.failovers_ms("crash", runs),
        hang_ms: lab.failovers_ms("pause", runs),
    });
    let long_token_ms = Lab::start("embedded", "totem token=30000").failovers_ms("crash", runs);
    let label = "power cut that the device can see: failover";
    table.add(label, "ms", "0.1", ours.power_cut_ms.clone(), peer.power_cut_ms);
    table.add("the same with token 30000, beside our default", "ms", "1", long_token_ms, ours.power_cut_ms);
    table.add("hung node: failover", "ms", "at most 0.75", ours.hang_ms, peer.hang_ms);
}

pub fn measure_pauses(table: &mut Table, runs: usize) {
    let (ours, peer) = on_both_engines(|lab| {
        let first_ms = lab.longest_pause_ms();
        let further_ms = (1..runs).map(|_| lab.longest_pause_near_ms(first_ms));
        [first_ms].into_iter().chain(further_ms).map(|ms| ms as f64).collect()
    });
    table.add("longest pause that fences nobody", "ms", "at least 1", ours, peer);
}

/// Returns the results of the embedded engine and of Pacemaker. The latter is the default if it is not installed.
pub fn on_both_engines<T: Default>(measure: impl Fn(&Lab) -> T) -> (T, T) {
    let ours = measure(&Lab::start("embedded", ""));
    (
        ours,
        if wants_peer() && has("pacemakerd") { measure(&Lab::start("pacemaker", "")) } else { T::default() },
    )
}

/// Three nodes. The service runs on n3, which gets the faults, and fails over to n2.
pub struct Lab {
    pub cluster: Cluster,
}

impl Lab {
    fn start(engine: &str, options: &str) -> Lab {
        let cluster = Cluster::boot_with("bench-detection", 3, &["--systemd"]);
        cluster.on_each(|node| drop(cluster.ok(node, "ln -s rhapsody-agent /usr/sbin/fence_rhapsody_lab")));
        cluster.authenticate();
        for command in [
            &format!("cluster setup bench n1 n2 n3 {options} --engine {engine} --enable --start --wait=180"),
            "stonith create switch fence_rhapsody_lab pcmk_host_list=n1,n2,n3 pcmk_reboot_action=off",
            &dummy_service::create_command(),
            "constraint location service prefers n3=100 n2=50",
            "resource enable service",
        ] {
            cluster.ok("n1", &format!("rhapsody {command}"));
        }
        Lab { cluster }
    }

    /// Boots n3 if necessary, and waits until the service runs there again.
    pub fn restore(&self) {
        if !has_power(&self.cluster, "n3") {
            self.cluster.must(&["boot", "n3"]);
        }
        dummy_service::await_start(&self.cluster, "n3", POLL_INTERVAL);
        self.cluster.ok("n1", "rhapsody status wait 120");
        sleep(GRACE_PERIOD);
    }

    /// Measures `runs` failovers from n3 to n2. `fault` is a subcommand of `rhapsody lab`.
    pub fn failovers_ms(&self, fault: &str, runs: usize) -> Vec<f64> {
        let failover = Failover { fault: &[fault, "n3"], victim: "n3", survivor: "n2" };
        let mut times = Vec::new();
        for _ in 0..runs {
            self.restore();
            times.push(failover.measure_ms(&self.cluster, POLL_INTERVAL));
        }
        times
    }

    /// Finds the longest pause of n3 after which no node is fenced, by bisection.
    fn longest_pause_ms(&self) -> u64 {
        let (mut survived_ms, mut fenced_ms) = (0, PAUSE_MS_MAX);
        for _ in 0..BISECTIONS {
            let pause_ms = u64::midpoint(survived_ms, fenced_ms);
            if self.survives_pause(pause_ms) {
                survived_ms = pause_ms;
            } else {
                fenced_ms = pause_ms;
            }
        }
        survived_ms
    }

    /// Finds the same limit in single steps from an earlier result, which takes fewer pauses than a bisection.
    fn longest_pause_near_ms(&self, earlier_ms: u64) -> u64 {
        let longer = (earlier_ms..PAUSE_MS_MAX).step_by(RESOLUTION_MS as usize);
        let mut shorter = (0..=earlier_ms).rev().step_by(RESOLUTION_MS as usize).skip(1);
        let survives = |pause_ms: &u64| self.survives_pause(*pause_ms);
        longer.take_while(survives).last().or_else(|| shorter.find(survives)).unwrap_or(0)
    }

    fn survives_pause(&self, pause_ms: u64) -> bool {
        self.restore();
        self.cluster.must(&["pause", "n3"]);
        sleep(Duration::from_millis(pause_ms));
        // The exit code is ignored, because the node may be fenced already.
        self.cluster.lab(&["resume", "n3"]);
        sleep(GRACE_PERIOD);
        self.cluster.ok("n1", "rhapsody status wait 120");
        self.cluster.nodes().iter().all(|node| has_power(&self.cluster, node))
    }
}
