//! Numbers events, and keeps the recent ones for subscribers that reconnect.

use crate::Subscription;
use crate::types::SUBSCRIPTION_CAPACITY;
use rhapsody_reports::core::Event;
use rustix::time::{ClockId, clock_gettime};
use std::collections::VecDeque;
use tokio::sync::{mpsc, watch};

/// The number of events that are kept.
const EVENTS_MAX: usize = 1000;

/// The recent events of this process, in memory.
#[derive(Default)]
pub struct EventLog {
    recent: watch::Sender<VecDeque<Event>>,
}

impl EventLog {
    /// Gives an event its number and times, and passes it to the subscribers.
    pub fn publish(&self, event: Event) {
        let (wall_ms, mono_ms) = (now_ms(ClockId::Realtime), now_ms(ClockId::Monotonic));
        self.recent.send_modify(|recent| {
            // Starting from the clock keeps the numbers rising across restarts.
            let number = recent.back().map_or(wall_ms, |last| last.number + 1);
            if recent.len() == EVENTS_MAX {
                recent.pop_front();
            }
            recent.push_back(Event { number, wall_ms, mono_ms, ..event });
        });
    }

    /// Streams the events numbered above `since` (with 0, only future events), until `until` completes.
    pub fn subscribe(&self, since: u64, until: impl Future<Output = ()> + Send + 'static) -> Subscription {
        let mut recent = self.recent.subscribe();
        let newest = recent.borrow().back().map_or(0, |event| event.number);
        let since = if since == 0 { newest } else { since.min(newest) };
        let (subscriber, subscription) = mpsc::channel(SUBSCRIPTION_CAPACITY);
        tokio::spawn(async move {
            // The bias delivers the events that are ready before `until` ends the stream.
            tokio::select! {
                biased;
                () = forward(&mut recent, since, &subscriber) => {}
                () = subscriber.closed() => {}
                () = until => {}
            }
        });
        subscription
    }
}

/// Sends the events numbered above `since` as they appear, until the log or the subscriber is dropped.
async fn forward(
    recent: &mut watch::Receiver<VecDeque<Event>>,
    mut since: u64,
    subscriber: &mpsc::Sender<Event>,
) {
    loop {
        let next = recent.borrow_and_update().iter().find(|event| event.number > since).cloned();
        let is_open = match next {
            Some(event) => {
                since = event.number;
                subscriber.send(event).await.is_ok()
            }
            None => recent.changed().await.is_ok(),
        };
        if !is_open {
            return;
        }
    }
}

fn now_ms(clock: ClockId) -> u64 {
    let now = clock_gettime(clock);
    now.tv_sec as u64 * 1000 + now.tv_nsec as u64 / 1_000_000
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pacemaker::events::command;

    #[tokio::test]
    async fn a_subscriber_resumes_after_its_last_number() {
        let log = EventLog::default();
        log.publish(command("joe", "before"));
        let mut live = log.subscribe(0, std::future::pending());
        log.publish(command("joe", "first"));
        log.publish(command("joe", "second"));
        let first = live.recv().await.unwrap();
        assert_eq!(first.fields["command"], "first");
        let mut resumed = log.subscribe(first.number, async {});
        assert_eq!(resumed.recv().await.unwrap().fields["command"], "second");
        assert_eq!(resumed.recv().await, None);
    }
}
