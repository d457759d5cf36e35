//! Follows the engine for all duties, wakes them, and shares one reading of the CIB among them.
//!
//! While the cluster is quiet, it waits for the engine's next event. While the cluster is busy, it polls the version
//! instead, because a large transition has thousands of events.
//!
//! On a remote node it never looks, so the duties treat the cluster as stopped. Each reading passes through the node's
//! connection. If the holder dies in the middle of its answer, pacemaker-remoted 2.1 waits a minute for the rest, accepts
//! no other member meanwhile, and the node is fenced.

use super::driver::lock;
use super::{Id, Job, Next, Wake, Work};
use crate::app::App;
use rhapsody_engine::{EngineError, Snapshot, VersionKey};
use rhapsody_procedures::View;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::sync::OnceCell;

/// The interval while the CIB changes.
const BUSY_INTERVAL: Duration = Duration::from_millis(500);
/// The interval without a subscription, as while the cluster is stopped.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The interval beside a subscription. It finds the few changes that have no event.
const QUIET_INTERVAL: Duration = Duration::from_secs(5);
/// After this time without a look, the observer has failed, and the duties ask the engine themselves.
const OVERDUE: Duration = Duration::from_secs(12);
/// The text of the CIB is kept this long, because several duties wait for a quiet cluster, each by its own timer.
const TEXT_KEPT_TIME: Duration = Duration::from_secs(6);
/// The view of a larger CIB is not kept for the next duty. Its megabytes would add to the
/// memory of the requests that come meanwhile.
const KEPT_BYTES_MAX: usize = 256 << 10;

type Parsed = Arc<OnceCell<Result<Arc<View>, String>>>;

#[derive(Default)]
pub struct Observer {
    /// The time of the last look, and the version unless the engine gave none.
    last: Mutex<Option<(Instant, Option<VersionKey>)>>,
    /// The CIB that was read for a version, and when.
    text: tokio::sync::Mutex<Option<(VersionKey, Snapshot, Instant)>>,
    /// The last CIB that was parsed, with the second for which its rules were evaluated.
    view: Mutex<Option<(Arc<str>, i64, Parsed)>>,
}

impl Observer {
    async fn parse(&self, text: Arc<str>) -> Result<Arc<View>, String> {
        let now = rhapsody_host::unix_seconds() as i64;
        let parsed = {
            let mut cached = lock(&self.view);
            cached.take_if(|(other, at, _)| *at != now || *other != text);
            cached.get_or_insert_with(|| (text.clone(), now, Parsed::default())).2.clone()
        };
        let compute = || async move {
            let view = tokio::task::spawn_blocking(move || View::parse(text, now).map(Arc::new)).await;
            view.unwrap_or_else(|_| Err("the scheduler failed; see the log of rhapsody-pcsd".to_owned()))
        };
        parsed.get_or_init(compute).await.clone()
    }

    async fn parse_for_duty(&self, text: Arc<str>) -> Result<Arc<View>, String> {
        let view = self.parse(text).await;
        lock(&self.view).take_if(|(text, ..)| text.len() > KEPT_BYTES_MAX);
        view
    }

    /// Returns after a pause if the observer has failed, and otherwise never.
    pub(super) async fn overdue(&self) {
        let time_left = || lock(&self.last).and_then(|(at, _)| OVERDUE.checked_sub(at.elapsed()));
        loop {
            tokio::time::sleep(time_left().unwrap_or(POLL_INTERVAL)).await;
            if time_left().is_none() {
                return;
            }
        }
    }
}

/// The version of the CIB at the last look, or `None` if the cluster is stopped on this node or does not respond.
pub async fn version(app: &App) -> Option<VersionKey> {
    let last = *lock(&app.observer.last);
    match last {
        Some((at, version)) if at.elapsed() < OVERDUE => version,
        _ => read_version(app).await.map(|(version, _)| version),
    }
}

/// Also returns whether the engine has the version at hand. Otherwise a hash of the CIB stands in for the epoch.
async fn read_version(app: &App) -> Option<(VersionKey, bool)> {
    if crate::local::cluster_files::is_remote_node(app) {
        return None;
    }
    let engine = app.engine();
    if let Some(version) = engine.version().await.ok()? {
        return Some((version, true));
    }
    let (snapshot, mut hasher) = (engine.snapshot().await.ok()?, DefaultHasher::new());
    snapshot.cib.hash(&mut hasher);
    let version = (0, hasher.finish(), 0, 0);
    *app.observer.text.lock().await = Some((version, snapshot, Instant::now()));
    Some((version, false))
}

/// The part of a version that does not change with the status.
pub fn epochs((admin_epoch, epoch, ..): VersionKey) -> (u64, u64) {
    (admin_epoch, epoch)
}

/// The CIB at this version or a later one. A duty reads the engine itself before it changes the cluster.
pub async fn snapshot(app: &App, version: VersionKey) -> Result<Snapshot, EngineError> {
    let mut cached = app.observer.text.lock().await;
    cached.take_if(|(read_for, ..)| *read_for != version);
    if let Some((_, snapshot, _)) = cached.as_ref() {
        return Ok(snapshot.clone());
    }
    let snapshot = app.engine().snapshot().await?;
    *cached = Some((version, snapshot.clone(), Instant::now()));
    Ok(snapshot)
}

/// The same, as text.
pub async fn text(app: &App, version: VersionKey) -> Result<Arc<str>, String> {
    Ok(snapshot(app, version).await.map_err(|error| format!("cannot read the CIB: {error}"))?.cib)
}

/// The same, as the scheduler reads it.
pub async fn view(app: &App, version: VersionKey) -> Result<Arc<View>, String> {
    app.observer.parse_for_duty(text(app, version).await?).await
}

/// Parses a CIB once for all callers that have it within one second.
pub async fn parse(app: &App, text: Arc<str>) -> Result<Arc<View>, String> {
    app.observer.parse(text).await
}

/// Whether a duty has anything to do in this configuration. If not, changes of the status cost it no reading.
#[derive(Default)]
pub struct Interest(Option<((u64, u64), bool)>);

impl Interest {
    /// Whether the CIB had any of the words when its configuration last changed. A search is much cheaper than parsing.
    pub async fn in_any(&mut self, app: &App, version: VersionKey, words: &[&str]) -> Result<bool, String> {
        if let Some((_, is_found)) = self.0.filter(|(searched, _)| *searched == epochs(version)) {
            return Ok(is_found);
        }
        let text = text(app, version).await?;
        Ok(self.0.insert((epochs(version), words.iter().any(|word| text.contains(word)))).1)
    }
}

#[derive(Default)]
pub struct Observe {
    /// The job that waits for one event.
    waiter: Option<Job>,
    is_quiet: bool,
}

impl Work for Observe {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        let had_event = self.waiter.take_if(|job| !job.is_running()).is_some();
        // Subscribing first leaves no hole between the version and the events.
        if self.is_quiet
            && !had_event
            && self.waiter.is_none()
            && let Ok(mut events) = app.engine().subscribe(0).await
        {
            self.waiter = Some(app.duties.wake_after(Id::Observe, async move { _ = events.recv().await }));
        }
        let reading = read_version(app).await;
        let version = reading.map(|(version, _)| version);
        let previous = lock(&app.observer.last).replace((Instant::now(), version));
        let has_changed = previous.map(|(_, version)| version) != Some(version);
        let is_cheap = reading.is_some_and(|(_, is_cheap)| is_cheap);
        let was_quiet = std::mem::replace(&mut self.is_quiet, is_cheap && !has_changed);
        if has_changed {
            app.duties.announce(Wake::Cib);
        } else if was_quiet || !is_cheap {
            // A large CIB would otherwise stay in memory.
            *lock(&app.observer.view) = None;
            if let Ok(mut text) = app.observer.text.try_lock() {
                text.take_if(|(.., read_at)| !is_cheap || read_at.elapsed() > TEXT_KEPT_TIME);
            }
        }
        Next::after(match (self.is_quiet, self.waiter.is_some()) {
            (true, true) => QUIET_INTERVAL,
            _ if is_cheap => BUSY_INTERVAL,
            _ => POLL_INTERVAL,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_large_view_is_freed_when_the_duty_drops_it() {
        for (padding, is_kept) in [(0, true), (KEPT_BYTES_MAX, false)] {
            let observer = Observer::default();
            let text = format!("<cib><configuration/>{}<status/></cib>", " ".repeat(padding));
            let view = Arc::downgrade(&observer.parse_for_duty(text.into()).await.unwrap());
            assert_eq!(view.upgrade().is_some(), is_kept);
        }
    }
}
