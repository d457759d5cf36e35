//! The one subscription to the engine that all listeners share. It starts when it is first needed.

use super::ClusterEvent;
use super::log::Log;
use crate::app::App;
use crate::commands::fence_loops::Record;
use crate::http::v1::lock;
use rhapsody_api::core::{Event, EventData};
use rhapsody_engine::Subscription;
use rhapsody_story::failover::{Failover, Tracker};
use std::cell::Cell;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, Once};
use std::time::Duration;
use tokio::sync::{Notify, watch};

/// The interval at which an idle hub ends overdue failovers, and at which it tries to subscribe again.
const TICK: Duration = Duration::from_secs(1);
/// The number of ended failovers that are retained.
const FAILOVERS_MAX: usize = 100;

/// The place of an event in the journal. The time comes first, because numbers do not order events across restarts.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    wall_ms: u64,
    number: u64,
}

impl From<&Event> for Position {
    fn from(event: &Event) -> Position {
        Position { wall_ms: event.wall_ms, number: event.number }
    }
}

/// The recent events and failovers of the cluster.
pub struct Hub {
    pub(super) log: Mutex<Log>,
    /// Has two uses. Its receivers, the listeners, are notified of each new event. Its value becomes true once the
    /// journal has been read for the first time, which [`Hub::get`] waits for.
    pub(super) published: watch::Sender<bool>,
    failovers: Mutex<Failovers>,
    fencings: Mutex<Record>,
    /// Is notified of each successful fencing.
    pub fenced: Notify,
    start: Once,
}

#[derive(Default)]
struct Failovers {
    tracker: Tracker,
    /// The failovers that have ended, the newest first.
    ended: VecDeque<Failover>,
}

impl Default for Hub {
    fn default() -> Hub {
        Hub {
            log: Mutex::default(),
            published: Default::default(),
            failovers: Mutex::default(),
            fencings: Mutex::default(),
            fenced: Notify::new(),
            start: Once::new(),
        }
    }
}

impl Hub {
    /// Returns the hub once it has read the journal. The first call starts it.
    pub async fn get(app: &Arc<App>) -> &Hub {
        let hub = &app.v1.events;
        hub.start.call_once(|| drop(tokio::spawn(feed(app.clone()))));
        let _ = hub.published.subscribe().wait_for(|ready| *ready).await;
        hub
    }

    /// The recent failovers, the newest first, including one in progress.
    pub fn failovers(&self) -> Vec<Failover> {
        let failovers = lock(&self.failovers);
        failovers.tracker.current().into_iter().chain(&failovers.ended).cloned().collect()
    }

    /// The record is empty until the hub has started.
    pub fn read_fencings<T>(&self, read: impl FnOnce(&Record) -> T) -> T {
        read(&lock(&self.fencings))
    }

    pub fn listener_count(&self) -> usize {
        lock(&self.log).listener_count()
    }

    /// Sends an event to the listeners.
    pub fn push(&self, event: ClusterEvent) {
        lock(&self.log).push(event);
        self.published.send_modify(|_| {});
    }

    /// Runs a step of the tracker, and records the failovers that end in it. Returns an event for each one that begins or
    /// ends.
    fn track(&self, time_ms: u64, step: impl FnOnce(&mut Tracker) -> Vec<Failover>) -> Vec<ClusterEvent> {
        let mut failovers = lock(&self.failovers);
        let begun_or_ended = step(&mut failovers.tracker);
        for failover in &begun_or_ended {
            let has_ended = failover.duration_ms.is_some();
            if has_ended {
                failovers.ended.push_front(failover.clone());
            } else if let Some(previous) = failovers.ended.front_mut() {
                // If a resource fails again soon after the previous failover, it no longer counts as recovered there.
                previous.note_relapse(failover);
            }
        }
        failovers.ended.truncate(FAILOVERS_MAX);
        begun_or_ended.into_iter().map(|failover| ClusterEvent::from_failover(failover, time_ms)).collect()
    }

    /// Ends the current failover if it is overdue.
    fn expire_failover(&self, now_ms: u64) {
        let ended = self.track(now_ms, |tracker| Vec::from_iter(tracker.expire(now_ms)));
        ended.into_iter().for_each(|event| self.push(event));
    }

    /// Sends an event of the engine to the listeners, followed by the starts and ends of failovers that it implies.
    fn publish(&self, mut event: Event) {
        crate::event_filter::mask_attribute(&mut event);
        lock(&self.fencings).observe(&event);
        if matches!(event.data(), EventData::Fenced { .. }) {
            self.fenced.notify_one();
        }
        self.expire_failover(event.wall_ms);
        let failovers = self.track(event.wall_ms, |tracker| tracker.observe(&event));
        self.push(event.into());
        failovers.into_iter().for_each(|event| self.push(event));
    }

    /// Publishes the subscription's events until it ends. `last` is the position of the last event that was replayed from
    /// the journal. Returns the position of the last event that was published.
    async fn follow(&self, mut subscription: Subscription, mut last: Position) -> Position {
        let replayed = last;
        loop {
            match tokio::time::timeout(TICK, subscription.recv()).await {
                // The subscription began before the journal was read, so its first events may be published already. An
                // event is skipped only if neither its time nor its number is new: a restart resets the numbers, and the
                // clock may be set back.
                Ok(Some(event)) if event.wall_ms <= replayed.wall_ms && event.number <= replayed.number => {}
                Ok(Some(event)) => {
                    last = Position::from(&event);
                    self.publish(event);
                }
                Ok(None) => return last,
                Err(_idle) => self.expire_failover(now_ms()),
            }
        }
    }
}

fn now_ms() -> u64 {
    std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64
}

/// Feeds the hub from the journal and the engine, and subscribes again whenever the engine restarts.
async fn feed(app: Arc<App>) {
    let (hub, mut last) = (&app.v1.events, Position::default());
    loop {
        // Subscribing first leaves no hole between the journal and the subscription. 0 selects only future events.
        let subscription = app.engine().subscribe(0).await;
        // The first round reads the journal even while the cluster is stopped, because `Hub::get` waits for that.
        if subscription.is_ok() || !*hub.published.borrow() {
            let app = app.clone();
            last = tokio::task::spawn_blocking(move || replay_journal(&app, last)).await.unwrap_or(last);
            hub.expire_failover(now_ms());
            hub.published.send_replace(true);
        }
        if let Ok(subscription) = subscription {
            last = hub.follow(subscription, last).await;
            hub.push(ClusterEvent::gap(now_ms(), "the connection to the cluster on this node ended"));
        }
        tokio::time::sleep(TICK).await;
    }
}

/// Publishes the journal's events that follow `after`, and returns the position of the last one.
fn replay_journal(app: &App, after: Position) -> Position {
    let last = Cell::new(after);
    let period_s = after.wall_ms / 1000..=u64::MAX;
    // `journal` collects the events that its filter accepts. This filter publishes each event and then rejects it, so
    // that the whole journal is never in memory at once.
    app.engine().journal(&period_s, &|event| {
        let position = Position::from(event);
        if position > after {
            last.set(position);
            app.v1.events.publish(event.clone());
        }
        false
    });
    last.get()
}
