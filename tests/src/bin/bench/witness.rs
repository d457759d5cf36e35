//! Compares our daemons with Corosync, Pacemaker, qdevice, qnetd and sbd, on two nodes and a witness. Our commands set
//! up both stacks.

use crate::table::Table;
use rhapsody_tests::{Cluster, has};
use std::time::{Duration, SystemTime};

/// Dummy creates this file when it starts.
const STATE_FILE: &str = "/run/service.state";

/// The settings in which the two stacks differ.
struct Stack {
    engine: &'static str,
    start_witness: &'static str,
    /// A pattern for the names of its processes.
    daemons: &'static str,
    /// With watchdogs: options of the quorum device, options of sbd, and `stonith-watchdog-timeout`.
    watchdog_settings: [&'static str; 3],
}

const OURS: Stack = Stack {
    engine: "embedded",
    start_witness: "rhapsody qdevice setup model net --start",
    daemons: "^rhapsody",
    watchdog_settings: ["", "", "-1"],
};
const PEER: Stack = Stack {
    engine: "pacemaker",
    start_witness: "install -dg coroqnetd /etc/corosync/qnetd && corosync-qnetd-certutil -i && rhapsody qdevice start net",
    daemons: "^(corosync|pacemaker|sbd)",
    // With its defaults the survivor can reset itself before it has the vote.
    watchdog_settings: ["timeout=2000 sync_timeout=8000", "SBD_WATCHDOG_TIMEOUT=10", "20"],
};

pub fn measure_split(table: &mut Table, runs: usize) {
    let (ours, peer) = on_both_stacks(runs, |stack| {
        let lab = set_up(stack, &[], "");
        start(
            &lab,
            "stonith create switch fence_rhapsody_lab pcmk_host_list=n1,n2 pcmk_reboot_action=off",
            "n2",
        );
        failover_ms(&lab, "n1 / n2", "n2", "n1")
    });
    table.add("split of two nodes, witness and power switch: failover", "ms", "0.35", ours, peer);
}

pub fn measure_watchdog(table: &mut Table, runs: usize) {
    let (ours, peer) = on_both_stacks(runs, |stack| {
        let [device, sbd, wait] = stack.watchdog_settings;
        let lab = set_up(stack, &["--watchdog"], device);
        lab.ok(
            "n1",
            &format!("rhapsody stonith sbd enable watchdog=/dev/watchdog {sbd} --no-watchdog-validation"),
        );
        start(&lab, &format!("property set stonith-watchdog-timeout={wait}"), "n1");
        lab.ok("n1", "rhapsody stonith test --force");
        lab.ok("n3", "systemctl stop rhapsody-pcsd");
        let witness = memory_mib(&lab, "n3", stack, "Rss");
        let failover = failover_ms(&lab, "n1 / n2,n3", "n1", "n2");
        // Measured after the failover, so that no other cluster node shares the pages of the survivor's programs.
        [failover, memory_mib(&lab, "n2", stack, "Pss"), witness]
    });
    let rows = [
        ("two nodes, witness and watchdog only: failover", "ms", ""),
        ("memory of the survivor's daemons (PSS; the peer without pcsd)", "MiB", "20 MiB"),
        ("memory of the witness (RSS)", "MiB", "10 MiB"),
    ];
    for (i, (what, unit, target)) in rows.into_iter().enumerate() {
        let column = |runs: &[[f64; 3]]| runs.iter().map(|run| run[i]).collect();
        table.add(what, unit, target, column(&ours), column(&peer));
    }
}

fn on_both_stacks<T>(runs: usize, run: impl Fn(&Stack) -> T) -> (Vec<T>, Vec<T>) {
    let has_peer = ["pacemakerd", "corosync-qdevice", "corosync-qnetd", "sbd"].into_iter().all(has);
    ((0..runs).map(|_| run(&OURS)).collect(), (0..runs).filter(|_| has_peer).map(|_| run(&PEER)).collect())
}

/// A stopped cluster of n1 and n2, with its witness on n3.
fn set_up(stack: &Stack, lab_options: &[&str], device_options: &str) -> Cluster {
    let lab = Cluster::boot_with_defaults("bench-witness", 3, &[&["--systemd"], lab_options].concat());
    // The peer's daemons would reboot the node themselves, ahead of its watchdog.
    let prepare = "ln -s rhapsody-agent /usr/sbin/fence_rhapsody_lab && for unit in sbd corosync pacemaker; do \
        printf '[Service]\\nCapabilityBoundingSet=~CAP_SYS_BOOT\\n' | \
        install -Dm 644 /dev/stdin /etc/systemd/system/$unit.service.d/lab.conf; done && systemctl daemon-reload";
    lab.on_each(|node| drop(lab.ok(node, prepare)));
    lab.authenticate();
    lab.ok("n3", stack.start_witness);
    lab.ok("n1", &format!("rhapsody cluster setup bench n1 n2 --engine {}", stack.engine));
    lab.ok("n1", &format!("rhapsody quorum device add {device_options} model net host=n3 algorithm=ffsplit"));
    lab
}

/// Starts the cluster, configures fencing with the command `fencing`, and starts the service on `holder`.
fn start(lab: &Cluster, fencing: &str, holder: &str) {
    for command in [
        "cluster start --all --wait=180",
        fencing,
        &format!("resource create service ocf:heartbeat:Dummy state={STATE_FILE} --disabled"),
        &format!("constraint location service prefers {holder}=100"),
        "resource enable service --wait=120",
    ] {
        lab.ok("n1", &format!("rhapsody {command}"));
    }
    for node in ["n1", "n2"] {
        lab.shows(node, "rhapsody quorum status", &["Total votes: 3"]);
    }
    lab.ok(holder, &format!("test -e {STATE_FILE}"));
    // A vote counts in a split only when its connection is older than a lease.
    std::thread::sleep(Duration::from_secs(3));
}

/// Measures from the partition until the service has started on the survivor.
fn failover_ms(lab: &Cluster, groups: &str, victim: &str, survivor: &str) -> f64 {
    let began = SystemTime::UNIX_EPOCH.elapsed().expect("the clock is after 1970");
    lab.must(&["partition", groups]);
    let wait = format!(
        "timeout 120 sh -c 'until test -e {STATE_FILE}; do sleep 0.1; done' && stat -c %.3Y {STATE_FILE}"
    );
    let started: f64 = lab.ok(survivor, &wait).trim().parse().expect("stat prints seconds");
    assert_ne!(lab.on(victim, "true").code, 0, "the service has moved while {victim} has power");
    (started - began.as_secs_f64()) * 1000.0
}

fn memory_mib(lab: &Cluster, node: &str, stack: &Stack, field: &str) -> f64 {
    let script = format!(
        "for pid in $(pgrep '{}'); do cat /proc/$pid/smaps_rollup; done | awk '/^{field}:/ {{ kib += $2 }} END {{ print kib }}'",
        stack.daemons
    );
    lab.ok(node, &script).trim().parse::<f64>().expect("the daemons run") / 1024.0
}
