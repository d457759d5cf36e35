//! The event queue, ordered by time. Events with the same time keep their insertion order.

use super::Event;
use std::collections::{BTreeMap, VecDeque};

#[derive(Default)]
pub(super) struct Queue {
    /// The time of the events in `present`.
    now: u64,
    /// The events of the current millisecond. Most packets arrive without delay, so they need no sorting.
    present: VecDeque<Event>,
    /// The future events, by time and sequence number.
    later: BTreeMap<(u64, u64), Box<Event>>,
    /// The sequence number of the last event that was put into `later`.
    sequence: u64,
}

impl Queue {
    pub fn push(&mut self, time: u64, event: Event) {
        if time <= self.now {
            self.present.push_back(event);
        } else {
            self.sequence += 1;
            self.later.insert((time, self.sequence), Box::new(event));
        }
    }

    /// Removes the next event, and returns it with its time.
    pub fn pop(&mut self) -> Option<(u64, Event)> {
        if self.present.is_empty() {
            let (&(next_time, _), _) = self.later.first_key_value()?;
            self.now = next_time;
            while let Some(next) = self.later.first_entry().filter(|next| next.key().0 == next_time) {
                self.present.push_back(*next.remove());
            }
        }
        Some((self.now, self.present.pop_front()?))
    }
}
