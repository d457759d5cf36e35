//! Measures three live nodes: the outages of an address, start-up time, the status command, and memory.

use crate::{peer, table::Table};
use rhapsody_tests::Cluster;
use std::io::{BufRead, BufReader};
use std::sync::mpsc::channel;
use std::thread;
use std::time::{Duration, Instant};

const VIP: &str = "10.77.0.100";

/// The operations that the benchmark needs from a cluster stack. Both stacks implement them with the same meaning.
pub trait Stack {
    /// Starts every node of a cluster that is set up.
    fn start(&self);
    /// Waits until all nodes are online and the cluster is idle.
    fn settle(&self);
    fn create_address(&self);
    fn stop(&self);
    /// The node that holds the address, once the cluster has settled.
    fn holder(&self) -> String;
    fn standby(&self, node: &str, on: bool);
    fn boot(&self, node: &str);
    fn lab(&self) -> &Cluster;
    /// The command that shows the cluster.
    fn status(&self) -> &'static str;
    /// Names of all daemons of the stack.
    fn daemons(&self) -> &'static [&'static str];
}

/// Rhapsody with its embedded engine.
pub struct Ours(Cluster);

impl Ours {
    fn new() -> Ours {
        let lab = Cluster::boot("bench", 3);
        lab.authenticate();
        // Use the default `consensus` of `cluster setup`, which `set_up` would otherwise shorten.
        lab.set_up("bench", &["totem consensus=1200"]);
        Ours(lab)
    }
}

impl Stack for Ours {
    fn start(&self) {
        self.0.ok("n1", "rhapsody cluster start --all --wait=60");
    }

    fn settle(&self) {
        self.0.see("n1", "all three", 60, |v| v.all_online(3));
        self.0.ok("n1", "rhapsody status wait 60");
    }

    fn create_address(&self) {
        self.0.ok("n1", "rhapsody property set stonith-enabled=false");
        self.0.ok("n1", &format!("rhapsody resource create vip ocf:heartbeat:IPaddr2 ip={VIP} cidr_netmask=24 op monitor interval=30s"));
    }

    fn stop(&self) {
        self.0.ok("n1", "rhapsody cluster stop --all");
    }

    fn holder(&self) -> String {
        let observer =
            self.0.nodes().iter().find(|n| self.0.view(n).is_ok()).cloned().unwrap_or_else(|| "n1".into());
        self.0.started_elsewhere(&observer, "vip", "")
    }

    fn standby(&self, node: &str, on: bool) {
        self.0.ok("n1", &format!("rhapsody node {}standby {node}", if on { "" } else { "un" }));
    }

    fn boot(&self, node: &str) {
        self.0.must(&["boot", node]);
        self.0.ok(node, "rhapsody cluster start");
    }

    fn lab(&self) -> &Cluster {
        &self.0
    }

    fn status(&self) -> &'static str {
        "rhapsody status"
    }

    fn daemons(&self) -> &'static [&'static str] {
        &["rhapsody-core", "rhapsody-pcsd"]
    }
}

/// The figures of one stack.
#[derive(Default)]
struct Figures {
    crash_ms: Vec<f64>,
    move_ms: Vec<f64>,
    start_ms: Vec<f64>,
    status_ms: Vec<f64>,
    memory_mib: Vec<f64>,
}

fn figures(stack: &dyn Stack, runs: usize) -> Figures {
    let mut samples = Figures::default();
    let lab = stack.lab();
    stack.start();
    stack.settle();
    stack.create_address();
    for _ in 0..runs {
        // A planned move: the holder goes into standby.
        stack.settle();
        let holder = stack.holder();
        let probe = lab.probe(VIP, 4);
        stack.standby(&holder, true);
        samples.move_ms.extend(longest_outage(&probe.finish().stdout));
        stack.standby(&holder, false);
        // A power cut of the holder.
        stack.settle();
        let holder = stack.holder();
        let cut = lab.must(&["probe", VIP, "--duration", "8", "--crash", &holder]);
        samples.crash_ms.extend(longest_outage(&cut.stdout));
        stack.boot(&holder);
        // A cold start of the whole cluster.
        stack.settle();
        stack.stop();
        samples.start_ms.push(start_ms(stack));
        stack.settle();
        for _ in 0..5 {
            samples.status_ms.extend(time_inside(lab, "n1", stack.status()));
        }
        samples.memory_mib.push(memory_mib(lab, "n1", stack.daemons()));
    }
    samples
}

/// Measures from the start of the cluster until a node's kernel has the address. It waits for netlink events, because
/// polling would take processor time from the agents.
fn start_ms(stack: &dyn Stack) -> f64 {
    let lab = stack.lab();
    let (sender, receiver) = channel();
    let mut watchers = Vec::new();
    for node in lab.nodes() {
        let mut watcher = lab.spawn(node, "echo $$; exec timeout 120 ip monitor address");
        let mut lines = watcher.stdout.take().map(BufReader::new).expect("its output is piped").lines();
        watchers.push((node, lines.next().and_then(Result::ok).unwrap_or_default(), watcher));
        let sender = sender.clone();
        thread::spawn(move || {
            lines.map_while(Result::ok).find(|l| l.contains(VIP)).map(|_| sender.send(Instant::now()))
        });
    }
    let begin = Instant::now();
    stack.start();
    let up = receiver.recv_timeout(Duration::from_secs(120)).expect("the address comes up");
    for (node, pid, mut watcher) in watchers {
        lab.ok(node, &format!("kill {pid}"));
        let _ = watcher.wait();
    }
    (up - begin).as_secs_f64() * 1000.0
}

/// Measures planned moves of an address that `ocf:rhapsody:IPaddr2` manages.
fn native_moves(stack: &Ours, runs: usize) -> Vec<f64> {
    let (lab, address) = (stack.lab(), "10.77.0.101");
    lab.ok("n1", &format!("rhapsody resource create fast ocf:rhapsody:IPaddr2 ip={address} cidr_netmask=24 op monitor interval=30s"));
    let mut times = Vec::new();
    for _ in 0..runs {
        stack.settle();
        let holder = lab.started_elsewhere("n1", "fast", "");
        let probe = lab.probe(address, 4);
        stack.standby(&holder, true);
        times.extend(longest_outage(&probe.finish().stdout));
        stack.standby(&holder, false);
    }
    times
}

/// Parses `longest outage N ms` from a probe's output. N is 0 if no gap exceeded the probe's threshold of 25 ms.
fn longest_outage(text: &str) -> Option<f64> {
    let line = text.lines().rev().find(|l| l.starts_with("longest outage"))?;
    line.split_whitespace().nth(2)?.parse().ok()
}

/// Times a command from inside a node, so that entering the node does not count.
fn time_inside(lab: &Cluster, node: &str, command: &str) -> Option<f64> {
    let script = format!("s=$(date +%s%N); {command} >/dev/null 2>&1; e=$(date +%s%N); echo $((e-s))");
    let ns: f64 = lab.ok(node, &script).trim().parse().ok()?;
    Some(ns / 1e6)
}

/// Proportional set size of all daemons of a stack on a node, in MiB.
fn memory_mib(lab: &Cluster, node: &str, daemons: &[&str]) -> f64 {
    let script = format!(
        "for n in {}; do for p in $(pgrep -x \"$(echo $n | cut -c1-15)\"); do awk '/^Pss:/{{s+=$2}} END{{print s}}' /proc/$p/smaps_rollup; done; done",
        daemons.join(" ")
    );
    lab.ok(node, &script).lines().filter_map(|l| l.trim().parse::<f64>().ok()).sum::<f64>() / 1024.0
}

/// Measures the stacks that `ours` and `peer` select.
pub fn measure(table: &mut Table, runs: usize, ours: bool, peer: bool) {
    if !ours && !peer {
        return;
    }
    let (ours, native_ms) = if ours {
        let stack = Ours::new();
        (figures(&stack, runs), native_moves(&stack, runs))
    } else {
        (Figures::default(), Vec::new())
    };
    let peer = match peer.then(peer::Peer::new).flatten() {
        Some(stack) => figures(&stack, runs),
        None => Figures::default(),
    };
    table.add(
        "crash of the holder, 3 nodes, token 1000: outage",
        "ms",
        "token + 200 ms",
        ours.crash_ms,
        peer.crash_ms,
    );
    table.add("planned move (standby): outage", "ms", "50 ms", ours.move_ms, peer.move_ms);
    table.add("the same with the native agent (ocf:rhapsody:IPaddr2)", "ms", "50 ms", native_ms, Vec::new());
    table.add("start of all nodes until the address is up", "ms", "3000 ms", ours.start_ms, peer.start_ms);
    table.add("status", "ms", "30 ms", ours.status_ms, peer.status_ms);
    table.add("memory of all daemons on a node (PSS)", "MiB", "40 MiB", ours.memory_mib, peer.memory_mib);
}
