//! The recent events, and how far each listener has read. Publishing never waits for a listener.

use super::ClusterEvent;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use tokio::sync::Notify;

/// The number of events that are retained. A listener that falls further behind is disconnected.
const EVENTS_MAX: usize = 4096;
/// The number of events that one read returns, and that a full log drops at a time.
const BATCH_MAX: usize = 64;
/// The limit on open event streams.
pub const LISTENERS_MAX: usize = 2048;
/// One user cannot take all streams.
const LISTENERS_PER_USER_MAX: usize = 1024;

#[derive(Default)]
pub struct Log {
    events: VecDeque<Arc<ClusterEvent>>,
    /// The position of the oldest event, counted from the first that was ever pushed.
    first: usize,
    /// The cursors by the id of their listener.
    cursors: HashMap<u64, Cursor>,
    last_listener_id: u64,
}

struct Cursor {
    /// The position of the next event to read.
    position: usize,
    user: String,
    /// Closes the listener's connection.
    close: Arc<Notify>,
}

impl Log {
    /// Appends an event. A full log drops its oldest events, and disconnects the listeners that have not read them.
    pub fn push(&mut self, event: ClusterEvent) {
        if self.events.len() == EVENTS_MAX {
            self.events.drain(..BATCH_MAX);
            self.first += BATCH_MAX;
            let overtaken = self.cursors.extract_if(|_, cursor| cursor.position < self.first);
            overtaken.for_each(|(_, cursor)| cursor.close.notify_one());
        }
        self.events.push_back(Arc::new(event));
    }

    /// Returns the position at which a listener with this `Last-Event-ID` resumes. No id selects only future events,
    /// and `0` selects all. An id that is too old, or from another node, is placed by the time that it begins with, and
    /// comes with a gap event to send first.
    pub fn position_after(&self, id: Option<&str>) -> (usize, Option<ClusterEvent>) {
        let Some(id) = id else { return (self.first + self.events.len(), None) };
        if id == "0" {
            return (self.first, None);
        }
        if let Some(index) = self.events.iter().rposition(|event| event.id == id) {
            return (self.first + index + 1, None);
        }
        let time_ms = id.split('-').next().and_then(|time| time.parse().ok()).unwrap_or(0);
        let index =
            self.events.iter().position(|event| event.time_ms >= time_ms).unwrap_or(self.events.len());
        (self.first + index, Some(ClusterEvent::gap(time_ms, "this node does not have the last event")))
    }

    /// Registers a listener and returns its id, or `None` if there are too many.
    pub fn register(&mut self, position: usize, user: &str, close: Arc<Notify>) -> Option<u64> {
        let user_count = self.cursors.values().filter(|cursor| cursor.user == user).count();
        if self.cursors.len() >= LISTENERS_MAX || user_count >= LISTENERS_PER_USER_MAX {
            return None;
        }
        self.last_listener_id += 1;
        self.cursors.insert(self.last_listener_id, Cursor { position, user: user.to_owned(), close });
        Some(self.last_listener_id)
    }

    pub fn unregister(&mut self, listener: u64) {
        self.cursors.remove(&listener);
    }

    pub fn listener_count(&self) -> usize {
        self.cursors.len()
    }

    /// Returns the listener's next events and advances its cursor; `None` if it has been disconnected.
    pub fn read(&mut self, listener: u64) -> Option<Vec<Arc<ClusterEvent>>> {
        let cursor = self.cursors.get_mut(&listener)?;
        let batch: Vec<_> =
            self.events.range(cursor.position - self.first..).take(BATCH_MAX).cloned().collect();
        cursor.position += batch.len();
        Some(batch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;

    fn event(time_ms: u64) -> ClusterEvent {
        ClusterEvent { id: format!("{time_ms}-1"), time_ms, ..Default::default() }
    }

    #[test]
    fn a_listener_that_does_not_read_is_cut_off_and_others_miss_nothing() {
        let (mut log, close) = (Log::default(), Arc::<Notify>::default());
        let stalled = log.register(0, "a", close.clone()).unwrap();
        let reading = log.register(0, "a", Arc::default()).unwrap();
        for time_ms in 0..2 * EVENTS_MAX as u64 {
            log.push(event(time_ms));
            assert_eq!(log.read(reading).unwrap()[0].time_ms, time_ms);
        }
        assert!(log.read(stalled).is_none() && close.notified().now_or_never().is_some());
        assert!(log.events.len() <= EVENTS_MAX);
    }

    #[test]
    fn only_a_known_id_resumes_without_a_gap() {
        let mut log = Log::default();
        [10, 20, 30].into_iter().for_each(|time_ms| log.push(event(time_ms)));
        let resume = |id| {
            let (position, gap) = log.position_after(id);
            (position, gap.is_some())
        };
        assert_eq!(resume(None), (3, false));
        assert_eq!(resume(Some("0")), (0, false));
        assert_eq!(resume(Some("20-1")), (2, false));
        assert_eq!(resume(Some("20-7")), (1, true));
        assert_eq!(resume(Some("junk")), (0, true));
    }
}
