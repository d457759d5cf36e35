//! Measures one run of a program on this machine: its wall time, or its processor time and peak memory.
//!
//! A run that fails is reported on stderr and yields no figure, so callers can leave it out of their row and continue. A
//! program that cannot be started yields none either, without a message, because the peers need not be installed.

use rustix::process::{Pid, WaitId, WaitIdOptions, waitid};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// The original pcs, which may not be installed.
pub const PCS: &str = "/usr/sbin/pcs";
/// The unit of the processor times in `/proc/PID/stat`.
pub const TICKS_PER_SECOND: f64 = 100.0;

/// `usage` kills a program that takes more processor time.
const CPU_LIMIT_MS: f64 = 60_000.0;
/// The limit on wall time. Even on a busy machine, a minute of processor time takes less than this.
const WALL_LIMIT: Duration = Duration::from_secs(20 * 60);
/// The pause between samples is the elapsed time divided by this. That is often enough to see the peak of a short run,
/// and rarely enough not to disturb a long one.
const SAMPLE_PAUSE_DIVISOR: u32 = 200;
const SAMPLE_PAUSE_MIN: Duration = Duration::from_micros(500);

/// Runs a command with its output discarded. Returns the time from exec to exit, or `None` if the command fails.
pub fn wall_ms(command: &mut Command) -> Option<f64> {
    let began = Instant::now();
    let status = command.stdout(Stdio::null()).stderr(Stdio::null()).status().ok()?;
    let elapsed = began.elapsed();
    if !status.success() {
        eprintln!("not measured: {command:?} failed ({status})");
        return None;
    }
    Some(elapsed.as_secs_f64() * 1000.0)
}

/// The resources that one process has used, without its children.
#[derive(Clone, Copy, Default)]
pub struct Usage {
    /// For a program that never waits, this equals wall time on an idle machine and stays valid on a busy one.
    pub processor_ms: f64,
    /// The peak as of the last sample, or zero if the process exited before the first.
    pub peak_mib: f64,
    /// Whether the program was killed at a limit.
    pub was_killed: bool,
}

impl Usage {
    /// Updates the figures from /proc. After the process has exited, only its time is available.
    fn sample(&mut self, pid: u32) {
        let read = |file: &str| std::fs::read_to_string(format!("/proc/{pid}/{file}")).unwrap_or_default();
        let ns: Option<f64> = read("schedstat").split(' ').next().and_then(|ns| ns.parse().ok());
        let status = read("status");
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.trim().strip_suffix(" kB"));
        let kib: Option<f64> = peak.and_then(|kib| kib.parse().ok());
        self.processor_ms = ns.map_or(self.processor_ms, |ns| ns / 1e6);
        self.peak_mib = kib.map_or(self.peak_mib, |kib| kib / 1024.0);
    }
}

/// Runs a program until it exits or reaches a limit. Returns `None` if it cannot be started or fails.
pub fn usage(program: &Path, args: &[&str]) -> Option<Usage> {
    let mut child =
        Command::new(program).args(args).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok()?;
    let (pid, began) = (Pid::from_child(&child), Instant::now());
    let mut usage = Usage::default();
    loop {
        // `NOWAIT` leaves an exited process unreaped, so that its final time can be sampled.
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
        let has_exited = waitid(WaitId::Pid(pid), options).ok()?.is_some();
        usage.sample(child.id());
        if has_exited {
            let status = child.wait().ok()?;
            if !status.success() {
                eprintln!("not measured: {} {} failed ({status})", program.display(), args.join(" "));
            }
            return status.success().then_some(usage);
        }
        if usage.processor_ms >= CPU_LIMIT_MS || began.elapsed() > WALL_LIMIT {
            let _ = child.kill();
            let _ = child.wait();
            return Some(Usage { was_killed: true, ..usage });
        }
        std::thread::sleep((began.elapsed() / SAMPLE_PAUSE_DIVISOR).max(SAMPLE_PAUSE_MIN));
    }
}

/// Like `usage`, but returns only the processor time.
pub fn processor_ms(program: &Path, args: &[&str]) -> Option<f64> {
    usage(program, args).map(|usage| usage.processor_ms)
}
