//! Compares the start of many resources on a live cluster with the same calls of their agent from a shell loop, or with
//! an older build. The agent only touches a file, so the figures show the stack's own cost.

use crate::clusters::Size;
use crate::process::TICKS_PER_SECOND;
use crate::table::Table;
use crate::touched::{self, numbers_on_all_nodes};
use rhapsody_tests::{Cluster, bin_dir};
use std::path::Path;
use std::time::Instant;

pub const DEFAULT_SIZES: &str = "16x300,8x1000";

/// Makes the cluster's calls for each resource: a probe for each node, a start and a monitor. Its arguments are the
/// numbers of nodes and resources. It runs one loop for each processor.
const SHELL_LOOP: &str = r#"agent=/usr/lib/ocf/resource.d/bench/Touch loops=$(nproc)
for ((loop = 0; loop < loops; loop++)); do
  for ((n = loop; n < $2; n += loops)); do
    export OCF_RESOURCE_INSTANCE=loop$n
    for ((node = 0; node < $1; node++)); do $agent monitor; done
    $agent start && $agent monitor
  done &
done
wait"#;

/// Prints the clock ticks of the core's processes, and of their children that have exited.
const TICKS: &str = "for p in $(pgrep rhapsody-core); do cut -d' ' -f14-17 /proc/$p/stat || true; done";
/// Prints the number of UDP datagrams that the node has sent.
const DATAGRAMS: &str = "awk '/^Udp: [0-9]/ { print $5 }' /proc/net/snmp";
/// The cost of starting all resources once.
struct Sample {
    wall_seconds: f64,
    /// The wall time of the same calls from a shell loop.
    shell_loop_seconds: f64,
    processor_seconds: f64,
    datagrams: f64,
    /// The data of the core on the node where it is largest.
    core_mib: f64,
}

/// Parses the numbers of nodes and resources from a list such as `16x300,8x1000`.
pub fn parse_sizes(text: &str) -> Option<Vec<Size>> {
    text.split(',').map(parse_size).collect()
}

fn parse_size(text: &str) -> Option<Size> {
    let positive = |text: &str| text.parse::<usize>().ok().filter(|number| *number > 0);
    let (nodes, primitives) = text.split_once('x')?;
    Some(Size { nodes: positive(nodes)?, primitives: positive(primitives)? })
}

/// `older` is the path of an older `rhapsody`, with its daemons in the same directory.
pub fn measure(table: &mut Table, runs: usize, sizes: &[Size], older: Option<&Path>) {
    for &size in sizes {
        let (mut our_samples, mut older_samples) = (Vec::new(), Vec::new());
        for _ in 0..runs {
            our_samples.push(start_resources(&bin_dir().join("rhapsody"), size));
            older_samples.extend(older.map(|program| start_resources(program, size)));
        }
        add_rows(table, size, &our_samples, &older_samples);
    }
}

fn add_rows(table: &mut Table, size: Size, ours: &[Sample], older: &[Sample]) {
    let (cluster, shell_loop) =
        ours.iter().map(|sample| (sample.wall_seconds, sample.shell_loop_seconds)).unzip();
    let label = format!("{} x {}: all are started, beside a shell loop", size.nodes, size.primitives);
    table.add(&label, "s", "2.5", cluster, shell_loop);
    let mut add_row = |name: &str, unit: &'static str, target: &'static str, select: fn(&Sample) -> f64| {
        let column = |samples: &[Sample]| samples.iter().map(select).collect();
        let label = format!("{} x {}: {name}", size.nodes, size.primitives);
        table.add(&label, unit, target, column(ours), column(older));
    };
    if !older.is_empty() {
        add_row("all are started, beside the older", "s", "", |sample| sample.wall_seconds);
    }
    add_row("processor time, with the agents", "s", "", |sample| sample.processor_seconds);
    add_row("datagrams", "k", "", |sample| sample.datagrams / 1000.0);
    add_row("data of the largest core", "MiB", "1.1", |sample| sample.core_mib);
}

/// Sets up a new cluster with `program`, and creates all resources in one batch.
fn start_resources(program: &Path, size: Size) -> Sample {
    let lab = touched::boot(program, size.nodes);
    touched::set_up(&lab, touched::PATIENT_TOTEM);
    let shell_loop_seconds = time_shell_loop(&lab, size);
    let total = |script: &str| numbers_on_all_nodes(&lab, script).iter().sum::<f64>();
    let (ticks_before, datagrams_before) = (total(TICKS), total(DATAGRAMS));

    let wall_seconds = touched::start_resources(&lab, size.primitives);

    Sample {
        wall_seconds,
        shell_loop_seconds,
        processor_seconds: (total(TICKS) - ticks_before) / TICKS_PER_SECOND,
        datagrams: total(DATAGRAMS) - datagrams_before,
        core_mib: touched::largest_mib(&lab, "rhapsody-core"),
    }
}

/// Runs [`SHELL_LOOP`] on one node of the idle cluster, and returns its wall time in seconds.
fn time_shell_loop(lab: &Cluster, size: Size) -> f64 {
    lab.write("n1", "/tmp/loop", SHELL_LOOP);
    let began = Instant::now();
    lab.ok("n1", &format!("bash /tmp/loop {} {}", size.nodes, size.primitives));
    let seconds = began.elapsed().as_secs_f64();
    lab.ok("n1", "find /run/touched -type f -delete");
    seconds
}
