//! Compares the scheduler, as a whole process, with crm_simulate: processor time and peak memory on generated clusters,
//! the growth of that time, and the median over small cases.

use crate::clusters::{Size, cib};
use crate::table::{Table, median};
use rhapsody_tests::bin_dir;
use rustix::process::{Pid, WaitId, WaitIdOptions, waitid};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

const SIZES: [Size; 5] = [
    Size { nodes: 4, primitives: 100 },
    Size { nodes: 8, primitives: 300 },
    Size { nodes: 16, primitives: 1000 },
    Size { nodes: 32, primitives: 1000 },
    Size { nodes: 32, primitives: 3000 },
];

/// A program that uses more processor time is killed. The peer is then not run on larger inputs of the same kind.
const CPU_LIMIT_MS: f64 = 60_000.0;
/// The limit on wall time. Even on a busy machine, a minute of processor time takes less than this.
const WALL_LIMIT: Duration = Duration::from_secs(20 * 60);
/// The peer's runs for a row are repeated until they have used this much time.
const PEER_BUDGET_MS: f64 = 2_000.0;

#[derive(Clone, Copy, Default)]
struct Run {
    /// Processor time. These programs never wait, so it equals wall time on an idle machine and stays valid on a busy
    /// one.
    ms: f64,
    peak_mib: f64,
    /// Whether the program was killed at a limit.
    stopped: bool,
}

impl Run {
    /// Reads a process's time and peak memory from /proc. After it has exited, only the time is available.
    fn sample(&mut self, process: &str) {
        let read = |file: &str| std::fs::read_to_string(format!("{process}/{file}")).unwrap_or_default();
        let ns: Option<f64> = read("schedstat").split(' ').next().and_then(|ns| ns.parse().ok());
        let status = read("status");
        let peak = status.lines().find_map(|l| l.strip_prefix("VmHWM:")?.trim().strip_suffix(" kB"));
        let kib: Option<f64> = peak.and_then(|kib| kib.parse().ok());
        self.ms = ns.map_or(self.ms, |ns| ns / 1e6);
        self.peak_mib = kib.map_or(self.peak_mib, |kib| kib / 1024.0);
    }
}

/// Runs a program until it exits or reaches a limit. The peak memory is that of the last sample.
fn run(program: &Path, words: &[&str]) -> Option<Run> {
    let mut child =
        Command::new(program).args(words).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok()?;
    let (pid, begin) = (Pid::from_child(&child), Instant::now());
    let process = format!("/proc/{}", child.id());
    let mut run = Run::default();
    loop {
        // `NOWAIT` leaves an exited process unreaped, so that its final time can be sampled.
        let ended =
            waitid(WaitId::Pid(pid), WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT)
                .ok()?;
        run.sample(&process);
        if ended.is_some() {
            return child.wait().ok()?.success().then_some(run);
        }
        if run.ms >= CPU_LIMIT_MS || begin.elapsed() > WALL_LIMIT {
            let _ = child.kill();
            let _ = child.wait();
            return Some(Run { stopped: true, ..run });
        }
        // Sample often enough to see the peak of a short run, and rarely enough not to disturb a long one.
        std::thread::sleep((begin.elapsed() / 200).max(Duration::from_micros(500)));
    }
}

pub fn processor_ms(program: &Path, words: &[&str]) -> Option<f64> {
    run(program, words).map(|run| run.ms)
}

/// Returns the performance target of a row, or an empty string if it has none.
fn target(size: Size, probed: bool, flag: &str) -> &'static str {
    match (size.nodes, size.primitives, probed, flag) {
        (16, 1000, false, "-R") => "250 ms",
        (32, 1000, false, "-R") => "500 ms",
        (16, 1000, true, "-R") => "100 ms",
        (8, 300, false, "-S") => "500 ms",
        _ => "",
    }
}

pub fn measure(table: &mut Table, runs: usize, shared: Option<&str>) {
    let ours = bin_dir().join("rhapsody");
    let peer = rhapsody_tests::has("crm_simulate").then(|| PathBuf::from("crm_simulate"));
    for flag in ["-R", "-S"] {
        for probed in [false, true] {
            series(table, runs, &ours, peer.as_deref(), flag, probed);
        }
    }
    measure_cases(table, &ours, peer.as_deref(), shared.map(Path::new));
}

/// Measures `simulate -R` at two sizes, alternating with an older `rhapsody`, and compares it with crm_simulate.
pub fn measure_beside_older(table: &mut Table, runs: usize, older: &Path) {
    let ours = bin_dir().join("rhapsody");
    let file = std::env::temp_dir().join(format!("rhapsody-bench-{}.xml", std::process::id()));
    let path = file.to_string_lossy().into_owned();
    let words = ["simulate", "-R", "-x", &path];
    let ms = |runs: &[Run]| runs.iter().map(|run| run.ms).collect::<Vec<f64>>();
    let mib = |runs: &[Run]| runs.iter().map(|run| run.peak_mib).filter(|mib| *mib > 0.0).collect();
    for (size, probed) in [SIZES[2], SIZES[4]].into_iter().flat_map(|size| [(size, false), (size, true)]) {
        std::fs::write(&file, cib(size, probed)).expect("the temporary directory can be written");
        let what = format!("{} {}x{}", if probed { "probed" } else { "fresh" }, size.nodes, size.primitives);
        let (mut our_runs, mut before) = (Vec::new(), Vec::new());
        for _ in 0..runs {
            our_runs.extend(run(&ours, &words));
            before.extend(run(older, &words));
        }
        table.add(&format!("{what}, beside the older"), "ms", "ratio 1", ms(&our_runs), ms(&before));
        table.add(
            &format!("{what}, beside the older: peak memory"),
            "MiB",
            "ratio 1",
            mib(&our_runs),
            mib(&before),
        );
        if let Some(peer) = run(Path::new("crm_simulate"), &words[1..]) {
            table.add(&format!("{what}, beside crm_simulate"), "ms", "", ms(&our_runs), vec![peer.ms]);
            if peer.stopped {
                table.peer_was_stopped();
            }
        }
    }
    let _ = std::fs::remove_file(file);
}

/// Measures all sizes of one kind of input, and how the time grows with the size.
fn series(table: &mut Table, runs: usize, ours: &Path, peer: Option<&Path>, flag: &str, probed: bool) {
    let file = std::env::temp_dir().join(format!("rhapsody-bench-{}.xml", std::process::id()));
    let path = file.to_string_lossy().into_owned();
    let state = if probed { "probed" } else { "fresh" };
    let mut points = Vec::new();
    let mut timed_out: Option<Run> = None;
    for size in SIZES {
        std::fs::write(&file, cib(size, probed)).expect("the temporary directory can be written");
        let what = format!("simulate {flag}, {state} {}x{}", size.nodes, size.primitives);
        eprintln!("{what}");
        // If the peer timed out on a smaller input, reuse that result instead of running it.
        let (mut our_runs, mut theirs) = (Vec::new(), Vec::from_iter(timed_out));
        for _ in 0..runs {
            our_runs.extend(run(ours, &["simulate", flag, "-x", &path]));
            let spent_ms: f64 = theirs.iter().map(|run| run.ms).sum();
            if let Some(peer) = peer.filter(|_| spent_ms < PEER_BUDGET_MS) {
                theirs.extend(run(peer, &[flag, "-x", &path]));
            }
        }
        timed_out = theirs.iter().find(|r| r.stopped).copied();
        let ms = |runs: &[Run]| runs.iter().map(|r| r.ms).collect::<Vec<f64>>();
        // A run that ended before the first sample has no memory figure.
        let peaks = |runs: &[Run]| runs.iter().map(|r| r.peak_mib).filter(|mib| *mib > 0.0).collect();
        if let Some(middle) = median(&ms(&our_runs)) {
            points.push((((size.nodes * size.primitives) as f64).ln(), middle.ln()));
        }
        let memory = format!("{what}: peak memory");
        for (what, unit, target_text, ours, peer) in [
            (&what, "ms", target(size, probed, flag), ms(&our_runs), ms(&theirs)),
            (&memory, "MiB", "a tenth", peaks(&our_runs), peaks(&theirs)),
        ] {
            table.add(what, unit, target_text, ours, peer);
            if timed_out.is_some() {
                table.peer_was_stopped();
            }
        }
    }
    let _ = std::fs::remove_file(file);
    let what = format!("simulate {flag}, {state}: slope of the log-log line");
    table.add(
        &what,
        "",
        if flag == "-R" { "1.15" } else { "" },
        slope(&points).into_iter().collect(),
        vec![],
    );
}

/// The slope of the least-squares line through the points.
fn slope(points: &[(f64, f64)]) -> Option<f64> {
    let n = points.len() as f64;
    let (mx, my) = (points.iter().map(|p| p.0).sum::<f64>() / n, points.iter().map(|p| p.1).sum::<f64>() / n);
    let covariance: f64 = points.iter().map(|(x, y)| (x - mx) * (y - my)).sum();
    let variance: f64 = points.iter().map(|(x, _)| (x - mx).powi(2)).sum();
    (points.len() > 1 && variance > 0.0).then(|| covariance / variance)
}

/// Measures the project's own cases, and the recorded ones if they are available.
fn measure_cases(table: &mut Table, ours: &Path, peer: Option<&Path>, shared: Option<&Path>) {
    let project_cases = Path::new(env!("CARGO_MANIFEST_DIR")).join("../cluster-core/scheduler/testdata");
    let recorded = shared.map(|directory| directory.join("conformance/scheduler/xml"));
    for (what, directory) in
        [("the project's own cases", Some(project_cases)), ("the recorded cases", recorded)]
    {
        let Some(directory) = directory else { continue };
        let mut files = Vec::new();
        collect_xml_files(&directory, &mut files);
        if files.is_empty() {
            continue;
        }
        let (mut our_runs, mut theirs) = (Vec::new(), Vec::new());
        for file in &files {
            our_runs.extend(run(ours, &["simulate", "-S", "-x", file]).map(|r| r.ms));
            theirs.extend(peer.and_then(|p| run(p, &["-S", "-x", file])).map(|r| r.ms));
        }
        table.add(&format!("simulate -S, {what} ({})", files.len()), "ms", "5 ms", our_runs, theirs);
    }
}

fn collect_xml_files(directory: &Path, files: &mut Vec<String>) {
    for entry in std::fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() {
            collect_xml_files(&path, files);
        } else if path.extension().is_some_and(|e| e == "xml") {
            files.push(path.to_string_lossy().into_owned());
        }
    }
}
