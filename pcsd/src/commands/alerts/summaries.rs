//! Decides which messages are due. Every node keeps this state, so that a new DC continues where the old one ended.

use super::programs::Message;
use rhapsody_story::failover::{Failover, STAY_UP_MS};
use serde_json::json;
use std::collections::VecDeque;

/// A failover that takes this long may be stuck, for example at fencing, and is reported before its end.
const OVERDUE_MS: u64 = 60_000;
/// A change of readiness must last this long.
const STEADY_MS: u64 = 15_000;
/// A service that keeps failing must not flood a channel: at most this many messages in this time.
const BURST: (usize, u64) = (10, 600_000);

/// The result of `cluster check`.
#[derive(Clone)]
pub struct Prospect {
    pub is_ready: bool,
    pub text: String,
}

#[derive(Default)]
pub struct Summaries {
    cluster: String,
    /// Failovers that began before this time have been handled.
    since_ms: u64,
    overdue_id: Option<String>,
    announced_ready: Option<bool>,
    differs_since_ms: Option<u64>,
    sent_ms: VecDeque<u64>,
    /// The newest message that waits for the limit, and how many it has replaced.
    held: Option<(Message, usize)>,
}

impl Summaries {
    pub fn new(cluster: String, since_ms: u64) -> Summaries {
        Summaries { cluster, since_ms, ..Summaries::default() }
    }

    /// The oldest failover that has not been handled. `all` has the newest first.
    pub fn pending<'a>(&self, all: &'a [Failover]) -> Option<&'a Failover> {
        all.iter().rfind(|failover| failover.started_ms >= self.since_ms)
    }

    /// Whether to report the failover yet. One that has ended is due once its resources have stayed up.
    pub fn is_due(&self, failover: &Failover, now_ms: u64) -> bool {
        match failover.ended_ms() {
            Some(ended_ms) => now_ms > ended_ms + STAY_UP_MS,
            None => {
                now_ms > failover.started_ms + OVERDUE_MS && self.overdue_id.as_ref() != Some(&failover.id)
            }
        }
    }

    /// Queues the message for a failover. It includes the readiness, because a lost node usually changes that.
    pub fn note_failover(&mut self, failover: &Failover, prospect: Option<Prospect>) {
        let mut text = format!("Cluster {}: {}.", self.cluster, failover.reason());
        match failover.duration_ms {
            Some(ms) => {
                self.since_ms = failover.started_ms + 1;
                text += &outcome(failover, ms);
            }
            None => {
                self.overdue_id = Some(failover.id.clone());
                text += " The failover is not complete after a minute; see 'rhapsody status'.";
            }
        }
        let ready = prospect.as_ref().map(|prospect| prospect.is_ready);
        text.extend(prospect.map(|prospect| format!(" Next failure: {}", prospect.text)));
        (self.announced_ready, self.differs_since_ms) = (ready.or(self.announced_ready), None);
        let details = json!({"cluster": self.cluster, "ready": ready, "failover": failover});
        self.hold(Message { kind: "failover", text, details });
    }

    pub fn note_readiness(&mut self, prospect: Prospect, now_ms: u64) {
        if *self.announced_ready.get_or_insert(prospect.is_ready) == prospect.is_ready {
            self.differs_since_ms = None;
        } else if now_ms >= *self.differs_since_ms.get_or_insert(now_ms) + STEADY_MS {
            (self.announced_ready, self.differs_since_ms) = (Some(prospect.is_ready), None);
            let text = format!("Cluster {}: its readiness has changed. {}", self.cluster, prospect.text);
            let details = json!({"cluster": self.cluster, "ready": prospect.is_ready});
            self.hold(Message { kind: "readiness", text, details });
        }
    }

    fn hold(&mut self, message: Message) {
        self.held = Some((message, self.held.take().map_or(0, |(_, replaced)| replaced + 1)));
    }

    pub fn next_message(&mut self, now_ms: u64) -> Option<Message> {
        self.sent_ms.retain(|sent_ms| now_ms.abs_diff(*sent_ms) < BURST.1);
        let is_allowed = self.sent_ms.len() < BURST.0;
        let (mut message, replaced) = self.held.take_if(|_| is_allowed)?;
        if replaced > 0 {
            message.text += &format!(" Earlier messages that were left out: {replaced}; see 'rhapsody log'.");
        }
        self.sent_ms.push_back(now_ms);
        Some(message)
    }
}

fn outcome(failover: &Failover, duration_ms: u64) -> String {
    let mut text = String::new();
    if !failover.recovered.is_empty() {
        text += &format!(" Running again after {:.1} s: {}.", duration_ms as f64 / 1000.0, failover.places());
    }
    if !failover.not_recovered.is_empty() {
        text += &format!(" Not recovered: {}.", Vec::from_iter(failover.not_recovered.clone()).join(", "));
    }
    if text.is_empty() { " No resource was started.".to_owned() } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_api::core::{Event, EventData};
    use rhapsody_story::failover::Tracker;

    fn prospect(is_ready: bool) -> Prospect {
        Prospect { is_ready, text: format!("Ready: {is_ready}.") }
    }

    fn lost_node(wall_ms: u64) -> Failover {
        let (members, before) = (vec!["n1".to_owned()], Some(vec!["n1".to_owned(), "n2".to_owned()]));
        let view =
            EventData::ViewInstalled { view: None, members, before, anew: None, dc: None, version: None };
        Tracker::default().observe(&Event { wall_ms, ..Event::new("", view) }).remove(0)
    }

    #[test]
    fn a_lost_node_and_the_lost_readiness_are_one_message() {
        let mut summaries = Summaries::new("web".to_owned(), 500);
        summaries.note_readiness(prospect(true), 600);
        let mut all = [lost_node(1000), lost_node(100)];
        assert!(!summaries.is_due(&all[0], 30_000) && summaries.is_due(&all[0], 70_000));
        all[0].duration_ms = Some(2500);
        all[0].recovered.insert("vip".to_owned(), "n1".to_owned());
        let failover = summaries.pending(&all).unwrap();
        assert!(!summaries.is_due(failover, 4000) && summaries.is_due(failover, 9000));
        summaries.note_failover(failover, Some(prospect(false)));
        assert_eq!(
            summaries.next_message(9000).unwrap().text,
            "Cluster web: node n2 is lost. Running again after 2.5 s: vip on n1. Next failure: Ready: false."
        );
        for now_ms in [10_000, 90_000] {
            summaries.note_readiness(prospect(false), now_ms);
        }
        assert!(summaries.pending(&all).is_none() && summaries.next_message(90_000).is_none());
    }

    #[test]
    fn only_a_lasting_change_of_readiness_is_sent() {
        let mut summaries = Summaries::default();
        let mut sends = |is_ready, now_ms| {
            summaries.note_readiness(prospect(is_ready), now_ms);
            summaries.next_message(now_ms).is_some()
        };
        let steps =
            [(true, 0), (false, 1), (true, 20_000), (false, 21_000), (false, 40_000), (false, 60_000)];
        assert_eq!(
            steps.map(|(is_ready, now_ms)| sends(is_ready, now_ms)),
            [false, false, false, false, true, false]
        );
    }

    #[test]
    fn a_flood_is_cut_short_and_its_last_message_follows() {
        let mut summaries = Summaries::default();
        let mut sends = |now_ms| {
            summaries.note_failover(&lost_node(now_ms), None);
            summaries.next_message(now_ms).is_some()
        };
        assert_eq!((0..15).filter(|now_ms| sends(*now_ms)).count(), 10);
        assert!(summaries.next_message(700_000).unwrap().text.contains("left out: 4;"));
    }
}
