//! The thread that keeps [`cib.xml`](rhapsody_host::cib_copy) up to date, and watches the files that a start has set
//! aside. No change and no failover waits for it.

use super::STACK_BYTES;
use crate::store::prepared::Found;
use crate::store::unused::Unused;
use crate::{log, threads};
use rhapsody_cib::settings::Settings;
use rhapsody_event_log::unused_cib::UnusedCib;
use rhapsody_host::reset::{self, StopRecord};
use rhapsody_host::{Paths, cib_copy, unused_cib};
use std::sync::mpsc::Sender;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// Keeps a burst of changes from doubling the load on the store's disk.
const PAUSE: Duration = Duration::from_millis(50);
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// How long a node without a configuration waits for the cluster's, before it calls an unused file different.
const PEERS_TIMEOUT: Duration = Duration::from_secs(6);

/// It holds only the newest configuration, so a hung disk lets no queue grow.
#[derive(Default)]
struct State {
    next: Option<String>,
    /// It is dropped when the stop has been recorded, or cannot be.
    stop: Option<Sender<()>>,
    before_reset: Option<String>,
    unused: Vec<UnusedCib>,
    /// The configuration of the prepared file, if it has just lost a merge.
    loser: Option<String>,
}

#[derive(Default)]
pub struct CibCopy {
    state: Mutex<State>,
    changed: Condvar,
    found: Found,
}

impl CibCopy {
    pub(super) fn start(paths: Paths, stored: Option<String>, found: Found) -> std::io::Result<Arc<CibCopy>> {
        let copy = Arc::new(CibCopy { found, ..CibCopy::default() });
        *copy.lock() = State { next: stored, before_reset: saved_configuration(&paths), ..State::default() };
        let shared = copy.clone();
        threads::spawn("cib-copy", STACK_BYTES, move || shared.run(&paths))?;
        Ok(copy)
    }

    pub(super) fn update(&self, xml: String) {
        self.lock().next = Some(xml);
        self.changed.notify_one();
    }

    pub(super) fn record_stop(&self, done: Sender<()>) {
        self.lock().stop = Some(done);
        self.changed.notify_one();
    }

    /// The file of the configuration that a reset has set aside.
    pub(super) fn before_reset(&self) -> Option<String> {
        self.lock().before_reset.clone()
    }

    pub(super) fn unused(&self) -> Vec<UnusedCib> {
        self.lock().unused.clone()
    }

    /// If the `loser` of a merge is the prepared file, has it reported as unused, and returns true.
    pub(super) fn report_if_prepared(&self, loser: &str) -> bool {
        let is_prepared =
            self.found.taken.as_ref().is_some_and(|(taken, _)| Settings::of(loser).as_ref() == Some(taken));
        if is_prepared {
            self.lock().loser = Some(loser.to_owned());
        }
        is_prepared
    }

    /// Keeps that loser once the winner is the `newest`, unless they have the same settings. Returns whether it did.
    fn keep_loser(&self, paths: &Paths, newest: Option<&str>) -> bool {
        let loser = self.lock().loser.take_if(|loser| newest != Some(loser.as_str()));
        let Some((xml, (settings, written))) = loser.zip(self.found.taken.as_ref()) else { return false };
        newest.and_then(Settings::of).as_ref() != Some(settings)
            && unused_cib::keep_text(paths, &xml, *written)
                .inspect_err(|error| log::warning(format!("cannot keep the prepared cib.xml: {error}")))
                .is_ok()
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn run(&self, paths: &Paths) {
        let (mut newest, mut is_due, mut has_failed) = (None, false, false);
        let (mut unused, mut awaits_peers, started) =
            (Unused::read(paths), self.found.awaits_peers, Instant::now());
        loop {
            let was_reset = self.before_reset().is_some();
            let must_poll = is_due || was_reset || !unused.is_empty();
            let (next, stop) = self.wait(if must_poll { RETRY_INTERVAL } else { Duration::MAX });
            unused.update(next.as_deref());
            // Only a DC sets that property.
            awaits_peers = awaits_peers
                && started.elapsed() < PEERS_TIMEOUT
                && !next.as_ref().is_some_and(|xml| xml.contains("\"dc-version\""));
            // A stop writes in any case, because a file that was deleted while the cluster ran is no wipe.
            is_due |= next.is_some() || stop.is_some();
            newest = next.or(newest);
            if self.keep_loser(paths, newest.as_deref()) {
                unused = Unused::read(paths);
            }
            if !awaits_peers {
                self.lock().unused = unused.shown();
            }
            if is_due && let Some(xml) = &newest {
                let written = cib_copy::write(paths, xml);
                if !has_failed && let Err(error) = &written {
                    log::warning(format!("cannot write {}: {error}", cib_copy::path(paths).display()));
                }
                (is_due, has_failed) = (!matches!(written, Ok(true)), written.is_err());
            }
            if stop.is_some() {
                if !is_due && let Err(error) = StopRecord::write(paths) {
                    log::warning(format!("cannot write {}: {error}", paths.stop_record().display()));
                }
                return;
            }
            if was_reset {
                let saved = saved_configuration(paths);
                self.lock().before_reset = saved;
            }
            std::thread::sleep(PAUSE);
        }
    }

    fn wait(&self, timeout: Duration) -> (Option<String>, Option<Sender<()>>) {
        let is_idle = |state: &mut State| state.next.is_none() && state.stop.is_none();
        let (mut state, _) = self
            .changed
            .wait_timeout_while(self.lock(), timeout, is_idle)
            .unwrap_or_else(PoisonError::into_inner);
        (state.next.take(), state.stop.take())
    }
}

fn saved_configuration(paths: &Paths) -> Option<String> {
    reset::saved_configuration(paths).map(|path| path.display().to_string())
}
