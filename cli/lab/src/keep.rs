//! `__keep`: runs a daemon in a node and restarts it if a signal kills it, like systemd's `Restart=on-abnormal`. A
//! daemon that exits by itself is not restarted.

use std::os::unix::process::ExitStatusExt;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};

const RESTART_DELAY: Duration = Duration::from_millis(100);
/// A daemon that is killed this often within `CRASH_WINDOW` is not restarted again.
const CRASHES_MAX: usize = 10;
const CRASH_WINDOW: Duration = Duration::from_secs(10);

/// Runs `command`, a program with its arguments, until it exits by itself or has crashed too often.
pub fn run(command: &[String]) -> Result<()> {
    let [program, args @ ..] = command else {
        bail!("no program was named");
    };
    let mut crashes: Vec<Instant> = Vec::new();
    loop {
        let status =
            Command::new(program).args(args).status().with_context(|| format!("cannot start {program}"))?;
        let Some(signal) = status.signal() else {
            return Ok(());
        };
        crashes.retain(|crash| crash.elapsed() < CRASH_WINDOW);
        crashes.push(Instant::now());
        if crashes.len() >= CRASHES_MAX {
            bail!("{program} died {CRASHES_MAX} times within {CRASH_WINDOW:?}, at last by signal {signal}");
        }
        eprintln!("{program} was ended by signal {signal}; starting it again");
        std::thread::sleep(RESTART_DELAY);
    }
}
