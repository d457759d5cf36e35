//! Compares our daemons with Corosync, Pacemaker, qdevice, qnetd and sbd, on two nodes and a witness. Our commands set
//! up both stacks.

use crate::dummy_service::{self, Failover, STATE_FILE};
use crate::options::wants_peer;
use crate::table::Table;
use rhapsody_tests::{Cluster, has};
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The witness's vote counts in a split only when its connection is older than a lease.
const LEASE_WAIT: Duration = Duration::from_secs(3);

/// Installs the fence agent, and keeps the peer's daemons from rebooting the node themselves, ahead of its watchdog.
const PREPARE_NODE: &str = "ln -s rhapsody-agent /usr/sbin/fence_rhapsody_lab && \
    for unit in sbd corosync pacemaker; do printf '[Service]\\nCapabilityBoundingSet=~CAP_SYS_BOOT\\n' | \
    install -Dm 644 /dev/stdin /etc/systemd/system/$unit.service.d/lab.conf; done && systemctl daemon-reload";

/// The settings in which the two stacks differ.
struct Settings {
    engine: &'static str,
    /// The command that sets up and starts the witness.
    start_witness: &'static str,
    /// A pattern for the names of the stack's processes.
    daemons: &'static str,
    watchdog: WatchdogSettings,
}

/// The settings of a cluster that fences only with watchdogs.
struct WatchdogSettings {
    quorum_device_options: &'static str,
    sbd_options: &'static str,
    stonith_watchdog_timeout: &'static str,
}

const OURS: Settings = Settings {
    engine: "embedded",
    start_witness: "rhapsody qdevice setup model net --start",
    daemons: "^rhapsody",
    watchdog: WatchdogSettings { quorum_device_options: "", sbd_options: "", stonith_watchdog_timeout: "-1" },
};

const PEER: Settings = Settings {
    engine: "pacemaker",
    start_witness: "install -dg coroqnetd /etc/corosync/qnetd && corosync-qnetd-certutil -i && \
                    rhapsody qdevice start net",
    daemons: "^(corosync|pacemaker|sbd)",
    // With the peer's defaults, the survivor can reset itself before it has the vote.
    watchdog: WatchdogSettings {
        quorum_device_options: "timeout=2000 sync_timeout=8000",
        sbd_options: "SBD_WATCHDOG_TIMEOUT=10",
        stonith_watchdog_timeout: "20",
    },
};

pub fn measure_split(table: &mut Table, runs: usize) {
    let (ours, peer) = on_both_stacks(runs, split_with_power_switch);
    table.add("split of two nodes, witness and power switch: failover", "ms", "0.35", ours, peer);
}

/// Separates the nodes, which both still reach the witness. Returns the failover time in milliseconds.
fn split_with_power_switch(stack: &Settings) -> f64 {
    let lab = set_up(stack, &[], "");
    let fencing = "stonith create switch fence_rhapsody_lab pcmk_host_list=n1,n2 pcmk_reboot_action=off";
    let failover = Failover { fault: &["partition", "n1 / n2"], victim: "n2", survivor: "n1" };
    start_service(&lab, fencing, failover.victim);
    failover.measure_ms(&lab, POLL_INTERVAL)
}

struct WatchdogSample {
    failover_ms: f64,
    survivor_mib: f64,
    witness_mib: f64,
}

pub fn measure_watchdog(table: &mut Table, runs: usize) {
    let (ours, peer) = on_both_stacks(runs, isolate_with_watchdog);
    let mut add_row =
        |label: &str, unit: &'static str, target: &'static str, select: fn(&WatchdogSample) -> f64| {
            let column = |samples: &[WatchdogSample]| samples.iter().map(select).collect();
            table.add(label, unit, target, column(&ours), column(&peer));
        };
    add_row("two nodes, witness and watchdog only: failover", "ms", "", |sample| sample.failover_ms);
    let label = "memory of the survivor's daemons (PSS; the peer without pcsd)";
    add_row(label, "MiB", "20 MiB", |sample| sample.survivor_mib);
    add_row("memory of the witness (RSS)", "MiB", "10 MiB", |sample| sample.witness_mib);
}

/// Cuts n1 off from both n2 and the witness, so that its watchdog resets it.
fn isolate_with_watchdog(stack: &Settings) -> WatchdogSample {
    let WatchdogSettings { quorum_device_options, sbd_options, stonith_watchdog_timeout } = stack.watchdog;
    let lab = set_up(stack, &["--watchdog"], quorum_device_options);
    let enable_sbd =
        format!("rhapsody stonith sbd enable watchdog=/dev/watchdog {sbd_options} --no-watchdog-validation");
    lab.ok("n1", &enable_sbd);
    let fencing = format!("property set stonith-watchdog-timeout={stonith_watchdog_timeout}");
    let failover = Failover { fault: &["partition", "n1 / n2,n3"], victim: "n1", survivor: "n2" };
    start_service(&lab, &fencing, failover.victim);
    lab.ok("n1", "rhapsody stonith test --force");

    lab.ok("n3", "systemctl stop rhapsody-pcsd");
    let witness_mib = memory_mib(&lab, "n3", stack, "Rss");
    let failover_ms = failover.measure_ms(&lab, POLL_INTERVAL);
    // Measured after the failover, so that no other cluster node shares the pages of the survivor's programs.
    let survivor_mib = memory_mib(&lab, failover.survivor, stack, "Pss");
    WatchdogSample { failover_ms, survivor_mib, witness_mib }
}

/// Returns our samples and the peer's. The peer has none if it is not installed.
fn on_both_stacks<T>(runs: usize, scenario: impl Fn(&Settings) -> T) -> (Vec<T>, Vec<T>) {
    let has_peer =
        wants_peer() && ["pacemakerd", "corosync-qdevice", "corosync-qnetd", "sbd"].into_iter().all(has);
    let samples = |stack: &Settings| (0..runs).map(|_| scenario(stack)).collect::<Vec<T>>();
    (samples(&OURS), if has_peer { samples(&PEER) } else { Vec::new() })
}

/// Returns a stopped cluster of n1 and n2, with its witness on n3.
fn set_up(stack: &Settings, lab_options: &[&str], device_options: &str) -> Cluster {
    let lab = Cluster::boot_with("bench-witness", 3, &[&["--systemd"], lab_options].concat());
    lab.on_each(|node| drop(lab.ok(node, PREPARE_NODE)));
    lab.authenticate();
    lab.ok("n3", stack.start_witness);
    lab.ok("n1", &format!("rhapsody cluster setup bench n1 n2 --engine {}", stack.engine));
    lab.ok("n1", &format!("rhapsody quorum device add {device_options} model net host=n3 algorithm=ffsplit"));
    lab
}

/// Starts the cluster, configures fencing with the command `fencing`, and starts the service on `holder`.
fn start_service(lab: &Cluster, fencing: &str, holder: &str) {
    for command in [
        "cluster start --all --wait=180",
        fencing,
        &dummy_service::create_command(),
        &format!("constraint location service prefers {holder}=100"),
        "resource enable service --wait=120",
    ] {
        lab.ok("n1", &format!("rhapsody {command}"));
    }
    for node in ["n1", "n2"] {
        lab.shows(node, "rhapsody quorum status", &["Total votes: 3"]);
    }
    lab.ok(holder, &format!("test -e {STATE_FILE}"));
    std::thread::sleep(LEASE_WAIT);
}

/// Sums a field of `smaps_rollup` over the stack's daemons on a node.
fn memory_mib(lab: &Cluster, node: &str, stack: &Settings, field: &str) -> f64 {
    let script = format!(
        "for pid in $(pgrep '{}'); do cat /proc/$pid/smaps_rollup; done | \
         awk '/^{field}:/ {{ kib += $2 }} END {{ print kib }}'",
        stack.daemons
    );
    lab.ok(node, &script).trim().parse::<f64>().expect("the daemons run") / 1024.0
}
