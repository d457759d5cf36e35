//! Measures three live nodes: the outages of an address, start-up time, the status command, and memory.

use crate::stack::{Ours, Peer, Stack, VIP};
use crate::table::Table;
use rhapsody_tests::Cluster;
use std::io::{BufRead, BufReader};
use std::process::Child;
use std::sync::mpsc::{Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

/// A second address, which our own agent manages.
const NATIVE_VIP: &str = "10.77.0.101";
/// How long the address is probed for a planned move.
const MOVE_PROBE_SECONDS: u32 = 4;
const STATUS_SAMPLES_PER_RUN: usize = 5;

/// Selects the stacks to measure.
pub struct Stacks {
    pub ours: bool,
    pub peer: bool,
}

/// The figures of one stack.
#[derive(Default)]
struct Figures {
    move_ms: Vec<f64>,
    start_ms: Vec<f64>,
    status_ms: Vec<f64>,
    memory_mib: Vec<f64>,
}

pub fn measure(table: &mut Table, runs: usize, stacks: Stacks) {
    if !stacks.ours && !stacks.peer {
        return;
    }
    let (ours, native_move_ms) = if stacks.ours {
        let stack = Ours::set_up();
        (measure_stack(&stack, runs), measure_native_moves(&stack, runs))
    } else {
        (Figures::default(), Vec::new())
    };
    let peer = match stacks.peer.then(Peer::set_up).flatten() {
        Some(stack) => measure_stack(&stack, runs),
        None => Figures::default(),
    };
    table.add("planned move (standby): outage", "ms", "50 ms", ours.move_ms, peer.move_ms);
    let label = "the same with the native agent (ocf:rhapsody:IPaddr2)";
    table.add_without_peer(label, "ms", "50 ms", native_move_ms);
    table.add("start of all nodes until the address is up", "ms", "3000 ms", ours.start_ms, peer.start_ms);
    table.add("status", "ms", "30 ms", ours.status_ms, peer.status_ms);
    table.add("memory of all daemons on a node (PSS)", "MiB", "40 MiB", ours.memory_mib, peer.memory_mib);
}

fn measure_stack(stack: &dyn Stack, runs: usize) -> Figures {
    let mut figures = Figures::default();
    stack.start();
    stack.settle();
    stack.create_address();
    for _ in 0..runs {
        stack.settle();
        figures.move_ms.extend(move_outage_ms(stack, &stack.holder(), &VIP.to_string()));
        stack.settle();
        stack.stop();
        figures.start_ms.push(start_ms(stack));
        stack.settle();
        for _ in 0..STATUS_SAMPLES_PER_RUN {
            figures.status_ms.push(status_ms(stack));
        }
        figures.memory_mib.push(memory_mib(stack));
    }
    figures
}

/// Measures planned moves of an address that `ocf:rhapsody:IPaddr2` manages.
fn measure_native_moves(stack: &Ours, runs: usize) -> Vec<f64> {
    let options = format!("ip={NATIVE_VIP} cidr_netmask=24 op monitor interval=30s");
    stack.lab().ok("n1", &format!("rhapsody resource create fast ocf:rhapsody:IPaddr2 {options}"));
    let mut outages = Vec::new();
    for _ in 0..runs {
        stack.settle();
        let holder = stack.lab().started_elsewhere("n1", "fast", "");
        outages.extend(move_outage_ms(stack, &holder, NATIVE_VIP));
    }
    outages
}

/// Moves `address` by putting its holder into standby, and returns the longest outage. Ends the standby afterwards.
fn move_outage_ms(stack: &dyn Stack, holder: &str, address: &str) -> Option<f64> {
    let probe = stack.lab().probe(address, MOVE_PROBE_SECONDS);
    stack.standby(holder);
    let outage = parse_longest_outage(&probe.finish().stdout);
    stack.unstandby(holder);
    outage
}

/// Parses `longest outage N ms` from a probe's output. N is 0 if no gap exceeded the probe's threshold of 25 ms.
/// Returns `None` if the probe printed no such line; the row then has one sample fewer.
fn parse_longest_outage(output: &str) -> Option<f64> {
    let line = output.lines().rfind(|line| line.starts_with("longest outage"))?;
    line.split_whitespace().nth(2)?.parse().ok()
}

/// Starts the stopped cluster, and measures until a node's kernel has the address.
fn start_ms(stack: &dyn Stack) -> f64 {
    let lab = stack.lab();
    let (sender, receiver) = channel();
    let watchers: Vec<_> =
        lab.nodes().iter().map(|node| AddressWatcher::start(lab, node, sender.clone())).collect();
    let began = Instant::now();
    stack.start();
    let address_added = receiver.recv_timeout(Duration::from_secs(120)).expect("the address comes up");
    for watcher in watchers {
        watcher.stop(lab);
    }
    (address_added - began).as_secs_f64() * 1000.0
}

/// `ip monitor` on one node. It waits for netlink events, because polling would take processor time from the agents.
struct AddressWatcher {
    node: String,
    /// The process id inside the node.
    pid: String,
    lab_exec: Child,
}

impl AddressWatcher {
    /// Sends the time at which the address appears on `node`.
    fn start(lab: &Cluster, node: &str, sender: Sender<Instant>) -> AddressWatcher {
        let mut lab_exec = lab.spawn(node, "echo $$; exec timeout 120 ip monitor address");
        let mut lines = lab_exec.stdout.take().map(BufReader::new).expect("its output is piped").lines();
        let pid = lines.next().and_then(Result::ok).expect("the shell prints its process id");
        let address = VIP.to_string();
        thread::spawn(move || {
            if lines.map_while(Result::ok).any(|line| line.contains(&address)) {
                let _ = sender.send(Instant::now());
            }
        });
        AddressWatcher { node: node.to_owned(), pid, lab_exec }
    }

    fn stop(mut self, lab: &Cluster) {
        lab.ok(&self.node, &format!("kill {}", self.pid));
        let _ = self.lab_exec.wait();
    }
}

/// Times the status command from inside n1, so that entering the node does not count.
fn status_ms(stack: &dyn Stack) -> f64 {
    let command = stack.status_command();
    let script = format!("s=$(date +%s%N); {command} >/dev/null 2>&1; e=$(date +%s%N); echo $((e-s))");
    let ns: f64 = stack.lab().ok("n1", &script).trim().parse().expect("the script prints nanoseconds");
    ns / 1e6
}

/// The proportional set size of all daemons of a stack on n1.
fn memory_mib(stack: &dyn Stack) -> f64 {
    // The kernel keeps only the first 15 characters of a process's name.
    let script = format!(
        "for n in {}; do for p in $(pgrep -x \"$(echo $n | cut -c1-15)\"); do \
         awk '/^Pss:/{{s+=$2}} END{{print s}}' /proc/$p/smaps_rollup; done; done",
        stack.daemons().join(" ")
    );
    let kib_by_process = stack.lab().ok("n1", &script);
    kib_by_process.lines().filter_map(|kib| kib.trim().parse::<f64>().ok()).sum::<f64>() / 1024.0
}
