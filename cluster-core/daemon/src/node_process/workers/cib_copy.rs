//! The thread that keeps [`cib.xml`](rhapsody_host::cib_copy) up to date. No change and no failover waits for it.

use super::STACK_BYTES;
use crate::{log, threads};
use rhapsody_host::reset::{self, StopRecord};
use rhapsody_host::{Paths, cib_copy};
use std::sync::mpsc::Sender;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Keeps a burst of changes from doubling the load on the store's disk.
const PAUSE: Duration = Duration::from_millis(50);
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// It holds only the newest configuration, so a hung disk lets no queue grow.
#[derive(Default)]
struct State {
    next: Option<String>,
    /// It is dropped when the stop has been recorded, or cannot be.
    stop: Option<Sender<()>>,
    before_reset: Option<String>,
}

#[derive(Default)]
pub struct CibCopy {
    state: Mutex<State>,
    changed: Condvar,
}

impl CibCopy {
    pub(super) fn start(paths: Paths, stored: Option<String>) -> std::io::Result<Arc<CibCopy>> {
        let copy = Arc::new(CibCopy::default());
        *copy.lock() = State { next: stored, stop: None, before_reset: saved_configuration(&paths) };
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

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn run(&self, paths: &Paths) {
        let (mut newest, mut is_due, mut has_failed) = (None, false, false);
        loop {
            let was_reset = self.before_reset().is_some();
            let (next, stop) = self.wait(if is_due || was_reset { RETRY_INTERVAL } else { Duration::MAX });
            // A stop writes in any case, because a file that was deleted while the cluster ran is no wipe.
            is_due |= next.is_some() || stop.is_some();
            newest = next.or(newest);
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
