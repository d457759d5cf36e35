//! Decides which messages are due. Every node keeps this state, so that a new DC continues where the old one ended.

use super::programs::Message;
use rhapsody_story::failover::{Failover, STAY_UP_MS};
use serde_json::json;
use std::collections::VecDeque;

/// A failover that takes this long may be stuck, for example at fencing, and is reported before its end.
const OVERDUE_MS: u64 = 60_000;
/// A change of readiness must last this long.
const STEADY_MS: u64 = 15_000;
/// The most messages within [`BURST_WINDOW_MS`], so that a service that keeps failing does not flood a channel.
const BURST_MAX: usize = 10;
const BURST_WINDOW_MS: u64 = 600_000;

/// The result of `cluster check`.
#[derive(Clone)]
pub struct ReadinessVerdict {
    pub is_ready: bool,
    pub text: String,
}

/// Turns failovers and changes of readiness into messages, at a limited rate.
#[derive(Default)]
pub struct Summaries {
    cluster: String,
    /// Failovers that began before this time have been handled.
    since_ms: u64,
    /// The failover that was already reported as overdue.
    overdue_id: Option<String>,
    /// The readiness that the recipients last received.
    announced_ready: Option<bool>,
    /// Since when the readiness has differed from `announced_ready`.
    differs_since_ms: Option<u64>,
    /// The messages about overdue maintenance that have been handled. It is `None` before the first configuration.
    overdue_maintenance: Option<Vec<String>>,
    /// The times of the messages that count against [`BURST_MAX`].
    sent_ms: VecDeque<u64>,
    queued: Option<Queued>,
}

/// The newest message that has not been sent.
struct Queued {
    message: Message,
    /// How many older messages it has replaced while the rate limit held them back.
    replaced: usize,
}

impl Summaries {
    pub fn new(cluster: String, since_ms: u64) -> Summaries {
        Summaries { cluster, since_ms, ..Summaries::default() }
    }

    /// The oldest failover that has not been handled. `failovers` has the newest first.
    pub fn pending<'a>(&self, failovers: &'a [Failover]) -> Option<&'a Failover> {
        failovers.iter().rfind(|failover| failover.started_ms >= self.since_ms)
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
    pub fn handle_failover(&mut self, failover: &Failover, verdict: Option<ReadinessVerdict>) {
        let mut text = format!("Cluster {}: {}.", self.cluster, failover.reason());
        match failover.duration_ms {
            Some(duration_ms) => {
                self.since_ms = failover.started_ms + 1;
                text += &describe_outcome(failover, duration_ms);
            }
            None => {
                self.overdue_id = Some(failover.id.clone());
                text += " The failover is not complete after a minute; see 'rhapsody status'.";
            }
        }
        let ready = verdict.as_ref().map(|verdict| verdict.is_ready);
        text.extend(verdict.map(|verdict| format!(" Next failure: {}", verdict.text)));
        self.announced_ready = ready.or(self.announced_ready);
        self.differs_since_ms = None;
        let details = json!({"cluster": self.cluster, "ready": ready, "failover": failover});
        self.enqueue(Message { kind: "failover", text, details });
    }

    /// Queues a message once the readiness has differed from the announced one for [`STEADY_MS`].
    pub fn handle_readiness(&mut self, verdict: ReadinessVerdict, now_ms: u64) {
        // The first verdict is the baseline, and is not announced.
        let announced_ready = *self.announced_ready.get_or_insert(verdict.is_ready);
        if verdict.is_ready == announced_ready {
            self.differs_since_ms = None;
            return;
        }
        let differs_since_ms = *self.differs_since_ms.get_or_insert(now_ms);
        if now_ms < differs_since_ms + STEADY_MS {
            return;
        }
        self.announced_ready = Some(verdict.is_ready);
        self.differs_since_ms = None;
        let text = format!("Cluster {}: its readiness has changed. {}", self.cluster, verdict.text);
        let details = json!({"cluster": self.cluster, "ready": verdict.is_ready});
        self.enqueue(Message { kind: "readiness", text, details });
    }

    /// Queues a message if a maintenance has become overdue. `overdue` describes all that are. Those that already were
    /// when this pcsd began have had their message.
    pub fn handle_maintenance(&mut self, overdue: Vec<String>) {
        let handled = self.overdue_maintenance.replace(overdue.clone());
        if handled.is_some_and(|handled| overdue.iter().any(|text| !handled.contains(text))) {
            let text = format!("Cluster {}: {}.", self.cluster, overdue.join(". "));
            self.enqueue(Message { kind: "maintenance", text, details: json!({"cluster": self.cluster}) });
        }
    }

    fn enqueue(&mut self, message: Message) {
        let replaced = self.queued.as_ref().map_or(0, |queued| queued.replaced + 1);
        self.queued = Some(Queued { message, replaced });
    }

    /// Takes the queued message, unless the rate limit holds it back.
    pub fn next_message(&mut self, now_ms: u64) -> Option<Message> {
        self.sent_ms.retain(|sent_ms| now_ms.abs_diff(*sent_ms) < BURST_WINDOW_MS);
        let is_allowed = self.sent_ms.len() < BURST_MAX;
        let Queued { mut message, replaced } = self.queued.take_if(|_| is_allowed)?;
        if replaced > 0 {
            message.text += &format!(" Earlier messages that were left out: {replaced}; see 'rhapsody log'.");
        }
        self.sent_ms.push_back(now_ms);
        Some(message)
    }
}

/// The sentences about the resources of a finished failover, each with a leading space.
fn describe_outcome(failover: &Failover, duration_ms: u64) -> String {
    let mut text = String::new();
    if !failover.not_recovered.is_empty() {
        text += &format!(" Not recovered: {}.", Vec::from_iter(failover.not_recovered.clone()).join(", "));
    }
    if !failover.recovered.is_empty() {
        text += &format!(" Running again after {:.1} s: {}.", duration_ms as f64 / 1000.0, failover.places());
    }
    if text.is_empty() { " No resource was started.".to_owned() } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_api::core::{Event, EventData};
    use rhapsody_story::failover::Tracker;

    fn verdict(is_ready: bool) -> ReadinessVerdict {
        ReadinessVerdict { is_ready, text: format!("Ready: {is_ready}.") }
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
        summaries.handle_readiness(verdict(true), 600);
        let mut failovers = [lost_node(1000), lost_node(100)];
        assert!(!summaries.is_due(&failovers[0], 30_000) && summaries.is_due(&failovers[0], 70_000));
        failovers[0].duration_ms = Some(2500);
        failovers[0].recovered.insert("vip".to_owned(), "n1".to_owned());
        let failover = summaries.pending(&failovers).unwrap();
        assert!(!summaries.is_due(failover, 4000) && summaries.is_due(failover, 9000));
        summaries.handle_failover(failover, Some(verdict(false)));
        assert_eq!(
            summaries.next_message(9000).unwrap().text,
            "Cluster web: node n2 is lost. Running again after 2.5 s: vip on n1. Next failure: Ready: false."
        );
        for now_ms in [10_000, 90_000] {
            summaries.handle_readiness(verdict(false), now_ms);
        }
        assert!(summaries.pending(&failovers).is_none() && summaries.next_message(90_000).is_none());
    }

    #[test]
    fn only_a_lasting_change_of_readiness_is_sent() {
        let mut summaries = Summaries::default();
        let mut sends = |is_ready, now_ms| {
            summaries.handle_readiness(verdict(is_ready), now_ms);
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
    fn an_overdue_maintenance_is_sent_once() {
        let mut summaries = Summaries::new("web".to_owned(), 0);
        let mut sends = |overdue: &[&str]| {
            summaries.handle_maintenance(overdue.iter().map(|text| text.to_string()).collect());
            summaries.next_message(0).map(|message| message.text)
        };
        assert_eq!(sends(&[]), None);
        assert_eq!(sends(&["n2 is overdue"]).unwrap(), "Cluster web: n2 is overdue.");
        assert_eq!(sends(&["n2 is overdue"]), None);
        assert_eq!(sends(&[]), None);
    }

    #[test]
    fn a_flood_is_cut_short_and_its_last_message_follows() {
        let mut summaries = Summaries::default();
        let mut sends = |now_ms| {
            summaries.handle_failover(&lost_node(now_ms), None);
            summaries.next_message(now_ms).is_some()
        };
        assert_eq!((0..15).filter(|now_ms| sends(*now_ms)).count(), 10);
        assert!(summaries.next_message(700_000).unwrap().text.contains("left out: 4;"));
    }
}
