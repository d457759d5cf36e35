//! The first process in each set of namespaces. `__init` is PID 1 of a node, and `__hold` keeps the namespaces of the
//! bridge or the client alive.

use std::io::Write;
use std::time::Duration;

use anyhow::Result;
use rustix::process::{WaitOptions, wait};

use crate::disk;
use crate::paths::Dir;
use crate::state::State;
use crate::systemd;

/// Mounts the node's files, prints `ready`, and reaps orphans until it is killed. In a systemd node it executes systemd
/// instead.
pub fn init(dir: &Dir, node: &str) -> Result<()> {
    let _ = rustix::process::setsid();
    let mounted = State::load(dir).and_then(|mut state| {
        if state.systemd {
            systemd::become_init(dir, &mut state, node)
        } else {
            disk::mount_all(dir, &state, node)
        }
    });
    if let Err(e) = mounted {
        notify_parent(&format!("error {e:#}"));
        return Err(e);
    }
    std::env::set_current_dir("/")?;
    notify_parent("ready");
    loop {
        match wait(WaitOptions::empty()) {
            Ok(_) | Err(rustix::io::Errno::INTR) => {}
            // `wait` fails while there are no children, and nothing signals the arrival of an orphan, so poll.
            Err(_) => std::thread::sleep(Duration::from_millis(100)),
        }
    }
}

/// Prints `ready`, and sleeps until it is killed.
pub fn hold() -> ! {
    let _ = rustix::process::setsid();
    notify_parent("ready");
    loop {
        std::thread::park();
    }
}

fn notify_parent(line: &str) {
    let mut out = std::io::stdout();
    let _ = writeln!(out, "{line}");
    let _ = out.flush();
}
