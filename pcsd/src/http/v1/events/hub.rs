//! The one subscription to the engine that all listeners share. It starts when it is first needed.

use super::ClusterEvent;
use super::log::Log;
use crate::app::App;
use crate::http::v1::lock;
use rhapsody_api::core::Event;
use rhapsody_engine::Subscription;
use rhapsody_story::failover::{Failover, Tracker};
use std::cell::Cell;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, Once};
use std::time::Duration;
use tokio::sync::watch;

const TICK: Duration = Duration::from_secs(1);
const FAILOVERS_MAX: usize = 100;

/// The time and number of an event. Numbers alone do not order events across restarts.
type Position = (u64, u64);

pub struct Hub {
    pub(super) log: Mutex<Log>,
    /// Notifies of new events. True once the journal has been read.
    pub(super) published: watch::Sender<bool>,
    failovers: Mutex<Failovers>,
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

    pub fn failovers(&self) -> Vec<Failover> {
        let failovers = lock(&self.failovers);
        failovers.tracker.current().into_iter().chain(&failovers.ended).cloned().collect()
    }

    pub fn listeners(&self) -> usize {
        lock(&self.log).listeners()
    }

    pub fn push(&self, event: ClusterEvent) {
        lock(&self.log).push(event);
        self.published.send_modify(|_| {});
    }

    /// Runs a step of the tracker, and returns an event for each failover that begins or ends in it.
    fn track(&self, time_ms: u64, step: impl FnOnce(&mut Tracker) -> Vec<Failover>) -> Vec<ClusterEvent> {
        let mut failovers = lock(&self.failovers);
        let changes = step(&mut failovers.tracker);
        for change in &changes {
            if change.duration_ms.is_some() {
                failovers.ended.push_front(change.clone());
            } else if let Some(last) = failovers.ended.front_mut() {
                last.note_relapse(change);
            }
        }
        failovers.ended.truncate(FAILOVERS_MAX);
        changes.into_iter().map(|failover| ClusterEvent::of_failover(failover, time_ms)).collect()
    }

    fn expire(&self, now_ms: u64) {
        let ended = self.track(now_ms, |tracker| Vec::from_iter(tracker.expire(now_ms)));
        ended.into_iter().for_each(|event| self.push(event));
    }

    fn publish(&self, mut event: Event) {
        crate::event_filter::mask_attribute(&mut event);
        self.expire(event.wall_ms);
        let failovers = self.track(event.wall_ms, |tracker| tracker.observe(&event));
        self.push(event.into());
        failovers.into_iter().for_each(|event| self.push(event));
    }

    /// Publishes until the subscription ends, and returns the position of its last event.
    async fn follow(&self, mut subscription: Subscription, mut last: Position) -> Position {
        let replayed = last;
        loop {
            match tokio::time::timeout(TICK, subscription.recv()).await {
                Ok(Some(event)) if event.wall_ms <= replayed.0 && event.number <= replayed.1 => {}
                Ok(Some(event)) => {
                    last = (event.wall_ms, event.number);
                    self.publish(event);
                }
                Ok(None) => return last,
                Err(_) => self.expire(now_ms()),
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
        // Subscribing first leaves no hole between the journal and the subscription.
        let subscription = app.engine().subscribe(0).await;
        if subscription.is_ok() || !*hub.published.borrow() {
            let app = app.clone();
            last = tokio::task::spawn_blocking(move || replay_journal(&app, last)).await.unwrap_or(last);
            hub.expire(now_ms());
            hub.published.send_replace(true);
        }
        if let Ok(subscription) = subscription {
            last = hub.follow(subscription, last).await;
            hub.push(ClusterEvent::gap(now_ms(), "the connection to the cluster on this node ended"));
        }
        tokio::time::sleep(TICK).await;
    }
}

fn replay_journal(app: &App, after: Position) -> Position {
    let last = Cell::new(after);
    // The filter consumes the events, so that the journal is never in memory as a list.
    app.engine().journal(&(after.0 / 1000..=u64::MAX), &|event| {
        if (event.wall_ms, event.number) > after {
            last.set((event.wall_ms, event.number));
            app.v1.events.publish(event.clone());
        }
        false
    });
    last.get()
}
