//! Numbers events, and keeps the recent ones for subscribers that reconnect.

use crate::Subscription;
use rhapsody_api::core::Event;
use rustix::time::{ClockId, clock_gettime};
use std::collections::VecDeque;
use tokio::sync::{mpsc, watch};

const EVENTS_MAX: usize = 1000;

#[derive(Default)]
pub struct History {
    recent: watch::Sender<VecDeque<Event>>,
}

fn now_ms(clock: ClockId) -> u64 {
    let now = clock_gettime(clock);
    now.tv_sec as u64 * 1000 + now.tv_nsec as u64 / 1_000_000
}

impl History {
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
        let mut last = if since == 0 { newest } else { since.min(newest) };
        let (sender, subscription) = mpsc::channel(16);
        tokio::spawn(async move {
            let forward = async {
                loop {
                    let next = recent.borrow_and_update().iter().find(|event| event.number > last).cloned();
                    let is_open = match next {
                        Some(event) => {
                            last = event.number;
                            sender.send(event).await.is_ok()
                        }
                        None => recent.changed().await.is_ok(),
                    };
                    if !is_open {
                        break;
                    }
                }
            };
            tokio::select! {
                biased;
                () = forward => {}
                () = sender.closed() => {}
                () = until => {}
            }
        });
        subscription
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pacemaker::events::command;

    #[tokio::test]
    async fn a_subscriber_resumes_after_its_last_number() {
        let history = History::default();
        history.publish(command("joe", "before"));
        let mut live = history.subscribe(0, std::future::pending());
        history.publish(command("joe", "first"));
        history.publish(command("joe", "second"));
        let first = live.recv().await.unwrap();
        assert_eq!(first.fields["command"], "first");
        let mut resumed = history.subscribe(first.number, async {});
        assert_eq!(resumed.recv().await.unwrap().fields["command"], "second");
        assert_eq!(resumed.recv().await, None);
    }
}
