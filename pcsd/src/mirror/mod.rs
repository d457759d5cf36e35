//! Files that other programs expect at the paths of pcs and Pacemaker.
//!
//! Rhapsody's files stay below `/var/lib/rhapsody`, and these are copies: purging Debian's packages deletes their
//! directories, which must not reset a cluster's permissions or certificates.

pub mod cib;
mod pcs;

pub use pcs::{DIRECTORY as PCS_DIRECTORY, PcsFiles, is_foreign};

use crate::app::App;
use rhapsody_host::Paths;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::inotify::{self, CreateFlags, WatchFlags};
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::time::Duration;

/// The longest time between two passes. It covers directories that appear later, and hosts without inotify.
const RESCAN_INTERVAL: Timespec = Timespec { tv_sec: 2, tv_nsec: 0 };
/// Lets a burst of writes, such as a key and its certificate, count as one change.
const DEBOUNCE: Duration = Duration::from_millis(20);
const EVENT_BUFFER_BYTES: usize = 16 << 10;

/// Whether the original pcs is installed; its pcsd comes in the same package.
fn has_original_pcs(paths: &Paths) -> bool {
    paths.original_pcsd().any(|path| path.exists())
}

/// Synchronizes once, so that no request is served with outdated permissions, and then after every change.
pub fn start(app: Arc<App>, pcs: PcsFiles) {
    let mut mirror = Mirror { app, pcs, logged: Vec::new() };
    let events = inotify::init(CreateFlags::NONBLOCK | CreateFlags::CLOEXEC).ok();
    mirror.add_watches(events.as_ref());
    mirror.synchronize();
    std::thread::spawn(move || {
        loop {
            await_change(events.as_ref());
            mirror.add_watches(events.as_ref());
            mirror.synchronize();
        }
    });
}

/// Blocks until inotify reports a change, or [`RESCAN_INTERVAL`] has passed.
fn await_change(events: Option<&OwnedFd>) {
    let mut descriptors = Vec::from_iter(events.map(|events| PollFd::new(events, PollFlags::IN)));
    let _ = poll(&mut descriptors, Some(&RESCAN_INTERVAL));
    std::thread::sleep(DEBOUNCE);
    // Discard the events, since it does not matter which file changed. Those that do not fit cause one more pass.
    let _ = events.map(|events| rustix::io::read(events, &mut [0_u8; EVENT_BUFFER_BYTES]));
}

struct Mirror {
    app: Arc<App>,
    pcs: PcsFiles,
    /// The errors of the last pass; one that persists is logged once.
    logged: Vec<String>,
}

impl Mirror {
    /// Watches the directories that exist. Adding the same watch again has no effect.
    fn add_watches(&self, events: Option<&OwnedFd>) {
        let Some(events) = events else { return };
        let paths = &self.app.paths;
        let cib = cib::is_needed(paths).then(|| paths.cib());
        for directory in [paths.pcsd(""), paths.at(PCS_DIRECTORY)].into_iter().chain(cib) {
            let changes = WatchFlags::CLOSE_WRITE | WatchFlags::MOVED_TO | WatchFlags::DELETE;
            let _ = inotify::add_watch(events, &directory, changes);
        }
    }

    fn synchronize(&mut self) {
        let mut errors = self.pcs.synchronize(&self.app);
        errors.extend(self.app.tls.reload().err());
        errors.extend(cib::export(&self.app.paths, self.app.engine()).err());
        let errors: Vec<String> = errors.iter().map(|error| format!("{error:#}")).collect();
        for error in errors.iter().filter(|error| !self.logged.contains(error)) {
            tracing::error!("{error}");
        }
        self.logged = errors;
    }
}
