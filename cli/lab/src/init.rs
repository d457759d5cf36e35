//! The first process in each set of namespaces. `__init` is PID 1 of a node, and `__hold` keeps the namespaces of the
//! bridge or the client alive.

use std::time::Duration;

use anyhow::Result;
use rustix::io::Errno;
use rustix::process::{WaitOptions, wait};

use crate::paths::Dir;
use crate::state::State;
use crate::{disk, startup, systemd};

/// How often an init without children checks for orphans. Nothing signals their arrival.
const ORPHAN_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// `__init`: mounts the node's files, reports that it is ready, and reaps orphans until it is killed. In a systemd node
/// it executes systemd instead.
pub fn run(dir: &Dir, node: &str) -> Result<()> {
    let _ = rustix::process::setsid();
    set_up_node(dir, node).inspect_err(startup::report_error)?;
    std::env::set_current_dir("/")?;
    startup::report_ready();
    loop {
        match wait(WaitOptions::empty()) {
            Ok(_) | Err(Errno::INTR) => {}
            // `wait` fails while there are no children.
            Err(_) => std::thread::sleep(ORPHAN_POLL_INTERVAL),
        }
    }
}

fn set_up_node(dir: &Dir, node: &str) -> Result<()> {
    let mut state = State::load(dir)?;
    if state.systemd {
        systemd::become_init(dir, &mut state, node)
    } else {
        disk::mount_all(dir, &state, node)
    }
}

/// `__hold`: reports that it is ready, and sleeps until it is killed.
pub fn hold() -> ! {
    let _ = rustix::process::setsid();
    startup::report_ready();
    loop {
        std::thread::park();
    }
}
