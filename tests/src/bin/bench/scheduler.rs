//! Compares the scheduler, as a whole process, with crm_simulate: processor time and peak memory on generated clusters,
//! the growth of that time, and the median over small cases.

use crate::clusters::{self, History, Size};
use crate::options::wants_peer;
use crate::process::{Usage, processor_ms, usage};
use crate::table::{Table, median};
use crate::temp;
use rhapsody_tests::{bin_dir, has};
use std::path::{Path, PathBuf};

const SIZES: [Size; 5] = [
    Size { nodes: 4, primitives: 100 },
    Size { nodes: 8, primitives: 300 },
    Size { nodes: 16, primitives: 1000 },
    Size { nodes: 32, primitives: 1000 },
    Size { nodes: 32, primitives: 3000 },
];
/// The sizes at which an older `rhapsody` is compared.
const SIZES_BESIDE_OLDER: [Size; 2] =
    [Size { nodes: 16, primitives: 1000 }, Size { nodes: 32, primitives: 3000 }];
const HISTORIES: [History; 2] = [History::Fresh, History::Probed];

/// The peer's runs for a row are repeated until they have used this much time.
const PEER_BUDGET_MS: f64 = 2_000.0;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    /// Only computes the transition.
    Run,
    /// Also simulates the transition's actions.
    Simulate,
}

impl Mode {
    fn flag(self) -> &'static str {
        match self {
            Mode::Run => "-R",
            Mode::Simulate => "-S",
        }
    }
}

struct Programs {
    ours: PathBuf,
    /// `None` if crm_simulate is not installed.
    peer: Option<&'static Path>,
}

/// `shared` is the directory that may contain the recorded cases.
pub fn measure(table: &mut Table, runs: usize, shared: Option<&Path>) {
    let peer = (wants_peer() && has("crm_simulate")).then_some(Path::new("crm_simulate"));
    let programs = Programs { ours: bin_dir().join("rhapsody"), peer };
    for mode in [Mode::Run, Mode::Simulate] {
        for history in HISTORIES {
            measure_sizes(table, runs, &programs, mode, history);
        }
    }
    let own_cases = Path::new(env!("CARGO_MANIFEST_DIR")).join("../cluster-core/scheduler/testdata");
    measure_cases(table, &programs, "the project's own cases", &own_cases);
    if let Some(shared) = shared {
        measure_cases(table, &programs, "the recorded cases", &shared.join("conformance/scheduler/xml"));
    }
}

/// Measures all sizes of one kind of input, and how the time grows with the size.
fn measure_sizes(table: &mut Table, runs: usize, programs: &Programs, mode: Mode, history: History) {
    let file = temp::xml_path("bench");
    let series = format!("simulate {}, {history}", mode.flag());
    let mut log_log_points = Vec::new();
    let mut killed_peer = None;
    for size in SIZES {
        temp::write(&file, &clusters::cib(size, history));
        let label = format!("{series} {}x{}", size.nodes, size.primitives);
        eprintln!("{label}");
        let (ours, peer) = programs.run_alternately(runs, mode, &file.to_string_lossy(), killed_peer);
        killed_peer = peer.iter().find(|run| run.was_killed).copied();
        if let Some(median_ms) = median(&times_ms(&ours)) {
            log_log_points.push((((size.nodes * size.primitives) as f64).ln(), median_ms.ln()));
        }
        table.add(&label, "ms", time_target(size, history, mode), times_ms(&ours), times_ms(&peer));
        if killed_peer.is_some() {
            table.mark_peer_killed();
        }
        table.add(&format!("{label}: peak memory"), "MiB", "a tenth", peaks_mib(&ours), peaks_mib(&peer));
        if killed_peer.is_some() {
            table.mark_peer_killed();
        }
    }
    let _ = std::fs::remove_file(file);
    let label = format!("{series}: slope of the log-log line");
    let target = if mode == Mode::Run { "1.15" } else { "" };
    table.add_without_peer(&label, "", target, Vec::from_iter(slope(&log_log_points)));
}

impl Programs {
    /// Returns our successful runs and the peer's. The peer runs only until it has used up `PEER_BUDGET_MS`.
    ///
    /// `killed_peer` is set if the peer was killed at a limit on a smaller input. It would reach the limit again, so
    /// that run is reused as a lower bound. Its time counts against the budget, which keeps the peer from running.
    fn run_alternately(
        &self,
        runs: usize,
        mode: Mode,
        path: &str,
        killed_peer: Option<Usage>,
    ) -> (Vec<Usage>, Vec<Usage>) {
        let (mut our_runs, mut peer_runs) = (Vec::new(), Vec::from_iter(killed_peer));
        for _ in 0..runs {
            our_runs.extend(usage(&self.ours, &["simulate", mode.flag(), "-x", path]));
            let spent_ms: f64 = peer_runs.iter().map(|run| run.processor_ms).sum();
            if let Some(peer) = self.peer.filter(|_| spent_ms < PEER_BUDGET_MS) {
                peer_runs.extend(usage(peer, &[mode.flag(), "-x", path]));
            }
        }
        (our_runs, peer_runs)
    }
}

/// Returns the performance target of a row, or an empty string if it has none.
fn time_target(size: Size, history: History, mode: Mode) -> &'static str {
    match (size, history, mode) {
        (Size { nodes: 16, primitives: 1000 }, History::Fresh, Mode::Run) => "250 ms",
        (Size { nodes: 32, primitives: 1000 }, History::Fresh, Mode::Run) => "500 ms",
        (Size { nodes: 16, primitives: 1000 }, History::Probed, Mode::Run) => "100 ms",
        (Size { nodes: 8, primitives: 300 }, History::Fresh, Mode::Simulate) => "500 ms",
        _ => "",
    }
}

/// The slope of the least-squares line through the points.
fn slope(points: &[(f64, f64)]) -> Option<f64> {
    let count = points.len() as f64;
    let mean_x = points.iter().map(|(x, _)| x).sum::<f64>() / count;
    let mean_y = points.iter().map(|(_, y)| y).sum::<f64>() / count;
    let covariance: f64 = points.iter().map(|(x, y)| (x - mean_x) * (y - mean_y)).sum();
    let variance: f64 = points.iter().map(|(x, _)| (x - mean_x).powi(2)).sum();
    (points.len() > 1 && variance > 0.0).then(|| covariance / variance)
}

/// Simulates each CIB below `directory` once. Adds no row if there is none.
fn measure_cases(table: &mut Table, programs: &Programs, name: &str, directory: &Path) {
    let mut files = Vec::new();
    collect_xml_files(directory, &mut files);
    if files.is_empty() {
        return;
    }
    let (mut our_ms, mut peer_ms) = (Vec::new(), Vec::new());
    for file in &files {
        our_ms.extend(processor_ms(&programs.ours, &["simulate", "-S", "-x", file]));
        peer_ms.extend(programs.peer.and_then(|peer| processor_ms(peer, &["-S", "-x", file])));
    }
    table.add(&format!("simulate -S, {name} ({})", files.len()), "ms", "5 ms", our_ms, peer_ms);
}

fn collect_xml_files(directory: &Path, files: &mut Vec<String>) {
    for entry in std::fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() {
            collect_xml_files(&path, files);
        } else if path.extension().is_some_and(|extension| extension == "xml") {
            files.push(path.to_string_lossy().into_owned());
        }
    }
}

/// Measures `simulate -R`, alternating with an older `rhapsody`, and compares it with one run of crm_simulate.
pub fn measure_beside_older(table: &mut Table, runs: usize, older: &Path) {
    let file = temp::xml_path("bench");
    for size in SIZES_BESIDE_OLDER {
        for history in HISTORIES {
            temp::write(&file, &clusters::cib(size, history));
            let name = format!("{history} {}x{}", size.nodes, size.primitives);
            compare_with_older(table, runs, older, &name, &file.to_string_lossy());
        }
    }
    let _ = std::fs::remove_file(file);
}

fn compare_with_older(table: &mut Table, runs: usize, older: &Path, name: &str, path: &str) {
    let program = bin_dir().join("rhapsody");
    let args = ["simulate", "-R", "-x", path];
    let (mut our_runs, mut older_runs) = (Vec::new(), Vec::new());
    for _ in 0..runs {
        our_runs.extend(usage(&program, &args));
        older_runs.extend(usage(older, &args));
    }
    let label = format!("{name}, beside the older");
    table.add(&label, "ms", "ratio 1", times_ms(&our_runs), times_ms(&older_runs));
    let label = format!("{label}: peak memory");
    table.add(&label, "MiB", "ratio 1", peaks_mib(&our_runs), peaks_mib(&older_runs));
    if wants_peer()
        && let Some(peer) = usage(Path::new("crm_simulate"), &["-R", "-x", path])
    {
        let label = format!("{name}, beside crm_simulate");
        table.add(&label, "ms", "", times_ms(&our_runs), vec![peer.processor_ms]);
        if peer.was_killed {
            table.mark_peer_killed();
        }
    }
}

fn times_ms(runs: &[Usage]) -> Vec<f64> {
    runs.iter().map(|run| run.processor_ms).collect()
}

/// Omits the runs that ended before their memory was sampled.
fn peaks_mib(runs: &[Usage]) -> Vec<f64> {
    runs.iter().map(|run| run.peak_mib).filter(|mib| *mib > 0.0).collect()
}
