//! Measures what one question and one change cost a large cluster, beside a small cluster and an older build.

use crate::clusters::Size;
use crate::process::TICKS_PER_SECOND;
use crate::table::Table;
use crate::touched::{self, numbers, numbers_on_all_nodes};
use rhapsody_tests::{Cluster, bin_dir};
use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

const SMALL: Size = Size { nodes: 3, primitives: 30 };
const LARGE: Size = Size { nodes: 16, primitives: 300 };
/// The runs of the services are recorded within this time.
const SETTLE_TIME: Duration = Duration::from_secs(60);
/// The background work that follows a change is over after this time.
const AFTERMATH: Duration = Duration::from_secs(20);
/// Prints the clock ticks of pcsd.
const TICKS: &str = "cut -d' ' -f14-15 /proc/$(pidof -s rhapsody-pcsd)/stat";
/// Prints the seconds until the end of the TLS handshake, and until the end of the answer. It first waits, because any
/// answer is shared within its second.
const READ: &str = "sleep 1.1; curl -sSfk -o /dev/null -w '%{time_appconnect} %{time_total}' \
    --oauth2-bearer $(cat /run/token) https://localhost:2224/v1/resources/r1";

#[derive(Default)]
struct Figures {
    read_ms: Vec<f64>,
    /// The first read after a change of the status.
    first_read_ms: Vec<f64>,
    create_ms: Vec<f64>,
    pcsd_mib: Vec<f64>,
}

/// `older` is the path of an older `rhapsody`, with its daemons in the same directory.
pub fn measure(table: &mut Table, runs: usize, older: Option<&Path>) {
    let program = bin_dir().join("rhapsody");
    let small = read(&start(&program, SMALL), runs);
    let ours = measure_large(&program, runs);
    let older = older.map(|program| measure_large(program, runs)).unwrap_or_default();
    let label = "one resource over REST, 16 x 300; 3 x 30";
    table.add(label, "ms", "ratio 2", ours.read_ms.clone(), small.read_ms);
    table.add("the same, first after a change", "ms", "", ours.first_read_ms.clone(), small.first_read_ms);
    if !older.read_ms.is_empty() {
        table.add("16 x 300: one resource over REST", "ms", "", ours.read_ms, older.read_ms);
        table.add(
            "16 x 300: the same, first after a change",
            "ms",
            "",
            ours.first_read_ms,
            older.first_read_ms,
        );
    }
    let label = "16 x 300: processor time of all pcsds in the 20 s after a resource create";
    table.add(label, "ms", "", ours.create_ms, older.create_ms);
    table.add("16 x 300: data of the largest pcsd", "MiB", "ratio 1.2", ours.pcsd_mib, older.pcsd_mib);
}

fn start(program: &Path, size: Size) -> Cluster {
    let lab = touched::boot(program, size.nodes);
    touched::set_up(&lab, touched::PATIENT_TOTEM);
    touched::start_resources(&lab, size.primitives);
    lab.ok("n1", "rhapsody token create bench scope=read > /run/token");
    // The interval of the background probes begins with this check, so that no round falls into a measurement.
    lab.on("n1", "rhapsody cluster check");
    sleep(SETTLE_TIME);
    lab
}

fn read(lab: &Cluster, runs: usize) -> Figures {
    let read_ms = || {
        let seconds = numbers(lab, "n1", READ);
        (seconds[1] - seconds[0]) * 1000.0
    };
    let mut figures = Figures::default();
    for run in 0..runs {
        lab.ok("n1", &format!("rhapsody tools attrd_updater --name bench --update {run}"));
        figures.first_read_ms.push(read_ms());
        figures.read_ms.push(read_ms());
    }
    figures
}

fn measure_large(program: &Path, runs: usize) -> Figures {
    let lab = start(program, LARGE);
    let mut create_ms = Vec::new();
    let used_ms = || numbers_on_all_nodes(&lab, TICKS).iter().sum::<f64>() * 1000.0 / TICKS_PER_SECOND;
    for run in 0..runs {
        let before_ms = used_ms();
        lab.ok("n1", &format!("rhapsody {}", touched::create_command(LARGE.primitives + run)));
        sleep(AFTERMATH);
        create_ms.push(used_ms() - before_ms);
    }
    let figures = read(&lab, runs);
    Figures { create_ms, pcsd_mib: vec![touched::largest_mib(&lab, "rhapsody-pcsd")], ..figures }
}
