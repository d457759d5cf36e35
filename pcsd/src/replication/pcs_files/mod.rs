//! Files that other programs expect at the paths of pcs and Pacemaker.
//!
//! Rhapsody's files stay below `/var/lib/rhapsody`, and these are copies: purging Debian's packages deletes their
//! directories, which must not reset a cluster's permissions or certificates.

pub mod cib;
mod pcs;

pub use pcs::{DIRECTORY as PCS_DIRECTORY, PcsFiles, is_foreign, unused_known_hosts};

use crate::app::App;
use crate::duties::{Id, Job, Next, Work};
use crate::local::stamps::Stamps;
use rhapsody_host::Paths;
use rustix::fs::inotify::{self, CreateFlags, WatchFlags};
use std::path::PathBuf;
use std::sync::{Arc, PoisonError};
use std::time::{Duration, Instant};
use tokio::net::unix::pipe::Receiver;

/// The longest time between two looks. It covers directories that appear later, and hosts without inotify.
const RESCAN_INTERVAL: Duration = Duration::from_secs(2);
/// Lets a burst of writes, such as a key and its certificate, count as one change.
const DEBOUNCE: Duration = Duration::from_millis(20);
const EVENT_BUFFER_BYTES: usize = 16 << 10;

/// Whether the original pcs is installed; its pcsd comes in the same package.
fn has_original_pcs(paths: &Paths) -> bool {
    paths.original_pcsd().any(|path| path.exists())
}

/// Synchronizes once, so that no request is served with outdated permissions. The duty repeats that, and reports errors.
pub fn start(app: &App, mut pcs: PcsFiles) {
    synchronize(app, &mut pcs);
    *app.pcs_files.lock().unwrap_or_else(PoisonError::into_inner) = Some(pcs);
}

/// Returns the errors of one pass.
fn synchronize(app: &App, pcs: &mut PcsFiles) -> Vec<String> {
    let mut errors = pcs.synchronize(app);
    errors.extend(app.tls.reload().err());
    errors.extend(cib::export(&app.paths, app.engine()).err());
    errors.iter().map(|error| format!("{error:#}")).collect()
}

#[derive(Default)]
pub struct MirrorFiles {
    pcs: Option<PcsFiles>,
    stamps: Stamps,
    /// The passes go on until this time, because the restoring of a deleted file is delayed.
    busy_until: Option<Instant>,
    errors: Vec<String>,
    inotify: Option<Arc<Receiver>>,
    listener: Job,
}

impl Work for MirrorFiles {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        if self.stamps.have_changed(|| watched_files(&app.paths)) {
            self.busy_until = Some(Instant::now() + pcs::RESTORE_DELAY);
        }
        if self.busy_until.is_some() || !self.errors.is_empty() {
            self.busy_until.take_if(|until| *until < Instant::now());
            self.listen(app);
            let pcs = self.pcs.get_or_insert_with(|| {
                let first = app.pcs_files.lock().unwrap_or_else(PoisonError::into_inner).take();
                first.unwrap_or_else(|| PcsFiles::load(&app.paths, app.settings.port))
            });
            self.errors = synchronize(app, pcs);
        }
        Next::after(RESCAN_INTERVAL).with_error(Some(self.errors.join("; ")).filter(|text| !text.is_empty()))
    }
}

impl MirrorFiles {
    /// Watches the directories that exist. Adding the same watch again has no effect.
    fn listen(&mut self, app: &Arc<App>) {
        if !self.listener.is_running() {
            let events = inotify::init(CreateFlags::NONBLOCK | CreateFlags::CLOEXEC).ok();
            // It is read as a pipe, because that needs no unsafe code.
            self.inotify =
                events.and_then(|events| Receiver::from_owned_fd_unchecked(events).ok()).map(Arc::new);
            let Some(events) = self.inotify.clone() else { return };
            self.listener = app.duties.spawn(Id::MirrorFiles, wake_on_events(app.clone(), events));
        }
        let (Some(events), paths) = (&self.inotify, &app.paths) else { return };
        let cib = cib::is_needed(paths).then(|| paths.cib());
        for directory in [paths.pcsd(""), paths.at(PCS_DIRECTORY)].into_iter().chain(cib) {
            let changes = WatchFlags::CLOSE_WRITE | WatchFlags::MOVED_TO | WatchFlags::DELETE;
            let _ = inotify::add_watch(events, &directory, changes);
        }
    }
}

async fn wake_on_events(app: Arc<App>, events: Arc<Receiver>) {
    while events.readable().await.is_ok() {
        tokio::time::sleep(DEBOUNCE).await;
        // The events are discarded, since it does not matter which file changed.
        if events.try_read(&mut [0_u8; EVENT_BUFFER_BYTES]).is_ok() {
            app.duties.wake(Id::MirrorFiles);
        }
    }
}

fn watched_files(paths: &Paths) -> Vec<PathBuf> {
    let theirs = paths.at(PCS_DIRECTORY);
    let mut files: Vec<PathBuf> =
        pcs::names().flat_map(|name| [paths.pcsd(name), theirs.join(name)]).collect();
    files.extend([theirs, paths.cib(), paths.pacemaker_cib(), paths.corosync_conf()]);
    files.extend(paths.original_pcsd());
    files
}
