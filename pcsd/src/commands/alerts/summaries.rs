//! Decides which messages are due. Every node keeps this state, so that a new DC continues where the old one ended.

use super::mirrors::MirrorFaults;
use super::outages::{News, Outages};
use super::programs::Message;
use super::services::Services;
use crate::detectors::warnings::fence_loops::Notice;
use rhapsody_event_log::failover::{Failover, STAY_UP_MS};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A failover that takes this long may be stuck, for example at fencing, and is reported before its end.
const OVERDUE_MS: u64 = 60_000;
/// A change of readiness, or a fault of a mirror, must last this long.
pub const STEADY_MS: u64 = 15_000;
/// Services whose outages differ by no more than this share one time in a message.
const SAME_OUTAGE_MS: u64 = 3_000;
/// The most messages within [`BURST_WINDOW_MS`], so that a service that keeps failing does not flood a channel.
const BURST_MAX: usize = 10;
const BURST_WINDOW_MS: u64 = 600_000;

/// The result of `cluster check`.
#[derive(Clone)]
pub struct ReadinessVerdict {
    pub is_ready: bool,
    pub text: String,
}

/// Turns failovers, outages and changes of readiness into messages, at a limited rate.
#[derive(Default)]
pub struct Summaries {
    cluster: String,
    /// Failovers that began before this time have been handled.
    since_ms: u64,
    /// The failover that was already reported as overdue.
    overdue_id: Option<String>,
    outages: Outages,
    pub mirrors: MirrorFaults,
    /// The readiness that the recipients last received.
    announced_ready: Option<bool>,
    /// Since when the readiness has differed from `announced_ready`.
    differs_since_ms: Option<u64>,
    /// The messages about overdue maintenance that have been handled. It is `None` before the first configuration.
    overdue_maintenance: Option<Vec<String>>,
    /// The keys of the fencing loops and bans that have been handled. It is `None` before the first configuration.
    fence_loops: Option<BTreeSet<String>>,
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

    /// Records the current state of the services.
    pub fn observe(&mut self, services: Services, now_ms: u64) {
        self.outages.observe(services, now_ms);
    }

    /// Whether an outage or a return needs a message of its own. It needs none if the message of the `pending` failover
    /// is still to come.
    pub fn has_service_news(&self, pending: Option<&Failover>, now_ms: u64) -> bool {
        let is_stuck = |failover: &Failover| {
            failover.duration_ms.is_none()
                && self.overdue_id.as_ref() == Some(&failover.id)
                && !self.lacks_only_its_end(failover)
        };
        pending.is_none_or(is_stuck) && self.outages.has_news(now_ms)
    }

    /// Whether all runs again, although no event has ended the failover yet. Its message follows when it times out.
    fn lacks_only_its_end(&self, failover: &Failover) -> bool {
        failover.duration_ms.is_none() && !failover.recovered.is_empty() && !self.outages.has_trouble()
    }

    /// Queues the message for an outage or a return.
    pub fn handle_services(&mut self, verdict: Option<ReadinessVerdict>, now_ms: u64) {
        let news = self.outages.announce(false, now_ms);
        let (outlook, ready) = self.announce_readiness(verdict, &news);
        self.enqueue("service", news, Vec::from_iter(outlook), json!({"ready": ready}));
    }

    /// Queues the message for a failover, unless it is one more vain attempt to recover a service.
    pub fn handle_failover(&mut self, failover: &Failover, verdict: Option<ReadinessVerdict>, now_ms: u64) {
        match failover.duration_ms {
            Some(_) => self.since_ms = failover.started_ms + 1,
            None => self.overdue_id = Some(failover.id.clone()),
        }
        let mut concerned = failover.resource.iter().chain(failover.recovered.keys());
        if self.lacks_only_its_end(failover)
            || (failover.resource.is_some() && concerned.all(|resource| self.outages.is_known_down(resource)))
        {
            return;
        }
        let began_ms = failover.outage_began_ms();
        self.outages.adopt(failover);
        let news = self.outages.announce(true, now_ms);
        let reason = failover
            .failure_reason
            .as_ref()
            .map(|reason| format!(" ({})", self.outages.services().quote(reason)));
        let mut sentences = vec![format!("{}{}", failover.reason(), reason.unwrap_or_default())];
        if !news.sentences.is_empty() {
            sentences[0].insert_str(0, "Failover: ");
        }
        match failover.ended_ms() {
            Some(_) => sentences.extend(self.describe_outcome(failover, began_ms, &news)),
            None => sentences
                .push("The failover is not complete after a minute; see 'rhapsody status'".to_owned()),
        }
        let (outlook, ready) = self.announce_readiness(verdict, &news);
        sentences.extend(outlook);
        self.enqueue("failover", news, sentences, json!({"ready": ready, "failover": failover}));
    }

    /// The sentences about those resources of a finished failover of which `news` says nothing.
    fn describe_outcome(&mut self, failover: &Failover, began_ms: u64, news: &News) -> Vec<String> {
        let mut rest = failover.clone();
        rest.recovered.retain(|resource, _| !self.outages.is_covered(resource, news));
        rest.not_recovered
            .retain(|resource| !self.outages.is_covered(resource, news) && !self.outages.is_up(resource));
        for resource in &rest.not_recovered {
            self.outages.await_return(resource, began_ms);
        }
        let mut sentences = Vec::new();
        if !rest.not_recovered.is_empty() {
            sentences
                .push(format!("Not recovered: {}", Vec::from_iter(rest.not_recovered.clone()).join(", ")));
        }
        sentences.extend(self.describe_returns(&rest));
        if failover.recovered.is_empty() && failover.not_recovered.is_empty() {
            sentences.push("No resource was started".to_owned());
        }
        sentences
    }

    /// The sentences about the recovered services, the slowest first.
    fn describe_returns(&self, failover: &Failover) -> Vec<String> {
        let mut services: BTreeMap<&String, Vec<&String>> = BTreeMap::new();
        for resource in failover.recovered.keys() {
            services
                .entry(self.outages.services().owners.get(resource).unwrap_or(resource))
                .or_default()
                .push(resource);
        }
        let mut outages: Vec<_> =
            services.into_values().map(|ids| (failover.outage_of(&ids).unwrap_or(0), ids)).collect();
        outages.sort();
        let mut sentences = Vec::new();
        while let Some(&(longest_ms, _)) = outages.last() {
            let alike =
                outages.split_off(outages.partition_point(|(ms, _)| ms + SAME_OUTAGE_MS < longest_ms));
            let mut part = failover.clone();
            part.recovered.retain(|id, _| alike.iter().any(|(_, ids)| ids.contains(&id)));
            sentences.push(format!(
                "Running again after {:.1} s: {}",
                longest_ms as f64 / 1000.0,
                part.places()
            ));
        }
        sentences
    }

    /// Counts the readiness as announced, because a failure usually changes it. Returns its sentence and its value. There
    /// is no sentence about the next failure while this one is not over.
    fn announce_readiness(
        &mut self,
        verdict: Option<ReadinessVerdict>,
        news: &News,
    ) -> (Option<String>, Option<bool>) {
        let ready = verdict.as_ref().map(|verdict| verdict.is_ready);
        self.announced_ready = ready.or(self.announced_ready);
        self.differs_since_ms = None;
        let outlook = verdict.filter(|_| news.down.is_empty());
        (outlook.map(|verdict| format!("Next failure: {}", verdict.text)), ready)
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
        let news = self.outages.announce(false, now_ms);
        let change =
            if news.sentences.is_empty() { "its readiness has changed" } else { "The readiness has changed" };
        self.enqueue(
            "readiness",
            news,
            vec![change.to_owned(), verdict.text],
            json!({"ready": verdict.is_ready}),
        );
    }

    /// Queues a message with the sentences from [`MirrorFaults::announce`].
    pub fn handle_mirrors(
        &mut self,
        mut sentences: Vec<String>,
        verdict: Option<ReadinessVerdict>,
        now_ms: u64,
    ) {
        let news = self.outages.announce(false, now_ms);
        let (outlook, ready) = self.announce_readiness(verdict, &news);
        sentences.extend(outlook);
        self.enqueue("volume", news, sentences, json!({"ready": ready}));
    }

    /// Queues a message if a maintenance has become overdue. `overdue` describes all that are. Those that already were
    /// when this pcsd began have had their message.
    pub fn handle_maintenance(&mut self, overdue: Vec<String>, now_ms: u64) {
        let handled = self.overdue_maintenance.replace(overdue.clone());
        if handled.is_some_and(|handled| overdue.iter().any(|text| !handled.contains(text))) {
            let news = self.outages.announce(false, now_ms);
            self.enqueue("maintenance", news, overdue, json!({}));
        }
    }

    /// Queues a message for new fencing loops and bans, and returns whether there are any. The bans that existed when this
    /// pcsd began have had theirs.
    pub fn handle_fence_loops(&mut self, notices: Vec<Notice>) -> bool {
        let is_first = self.fence_loops.is_none();
        // The keys stay, because a loop can look ended between two of its fencings.
        let handled = self.fence_loops.get_or_insert_default();
        let is_new = |notice: &Notice| handled.insert(notice.key.clone()) && !(is_first && notice.is_ban());
        let texts: Vec<String> =
            notices.into_iter().filter(is_new).map(|notice| notice.warning.sentence()).collect();
        let has_news = !texts.is_empty();
        if has_news {
            // No later message would repeat this one, so the rate limit makes room for it.
            if self.sent_ms.len() >= BURST_MAX {
                self.sent_ms.pop_front();
            }
            self.enqueue("fencing-loop", News::default(), texts, json!({}));
        }
        has_news
    }

    /// Queues a message that begins with `news`.
    fn enqueue(&mut self, kind: &'static str, news: News, sentences: Vec<String>, mut details: Value) {
        let sentences: Vec<&str> =
            news.sentences.iter().chain(&sentences).map(|text| text.trim_end_matches('.')).collect();
        let text = format!("Cluster {}: {}.", self.cluster, sentences.join(". "));
        (details["cluster"], details["down"], details["back"]) =
            (json!(self.cluster), json!(news.down), json!(news.back));
        let replaced = self.queued.as_ref().map_or(0, |queued| queued.replaced + 1);
        self.queued = Some(Queued { message: Message::new(kind, text, details), replaced });
    }

    /// Whether [`next_message`](Self::next_message) has one.
    pub fn has_message(&self, now_ms: u64) -> bool {
        let recent = self.sent_ms.iter().filter(|sent_ms| now_ms.abs_diff(**sent_ms) < BURST_WINDOW_MS);
        self.queued.is_some() && recent.count() < BURST_MAX
    }

    /// Takes the queued message, unless the rate limit holds it back.
    pub fn next_message(&mut self, now_ms: u64) -> Option<Message> {
        self.sent_ms.retain(|sent_ms| now_ms.abs_diff(*sent_ms) < BURST_WINDOW_MS);
        let is_allowed = self.has_message(now_ms);
        let Queued { mut message, replaced } = self.queued.take_if(|_| is_allowed)?;
        if replaced > 0 {
            message.text += &format!(" Earlier messages that were left out: {replaced}; see 'rhapsody log'.");
        }
        self.sent_ms.push_back(now_ms);
        Some(message)
    }
}

#[cfg(test)]
mod tests {
    use super::super::outages::tests::{down, shop, up};
    use super::super::services::State;
    use super::*;
    use rhapsody_event_log::failover::Tracker;
    use rhapsody_reports::core::{Event, EventData};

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
        summaries.handle_failover(failover, Some(verdict(false)), 9000);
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
    fn a_known_outage_does_not_hide_that_of_another_service() {
        let mut summaries = Summaries::new("web".to_owned(), 0);
        summaries.observe(shop(down("broken")), 0);
        let mut failover = lost_node(1000);
        (failover.resource, failover.duration_ms) = (Some("unit".to_owned()), Some(2000));
        for (resource, is_sent) in [("unit", false), ("proxy", true)] {
            failover.recovered.insert(resource.to_owned(), "n1".to_owned());
            summaries.handle_failover(&failover, None, 9000);
            assert_eq!(summaries.next_message(9000).is_some(), is_sent);
        }
    }

    #[test]
    fn an_overdue_maintenance_is_sent_once() {
        let mut summaries = Summaries::new("web".to_owned(), 0);
        let mut sends = |overdue: &[&str]| {
            summaries.handle_maintenance(overdue.iter().map(|text| text.to_string()).collect(), 0);
            summaries.next_message(0).map(|message| message.text)
        };
        assert_eq!(sends(&[]), None);
        assert_eq!(sends(&["n2 is overdue"]).unwrap(), "Cluster web: n2 is overdue.");
        assert_eq!(sends(&["n2 is overdue"]), None);
        assert_eq!(sends(&[]), None);
    }

    #[test]
    fn a_fencing_loop_is_sent_once_in_spite_of_the_rate_limit() {
        let mut summaries = Summaries::new("web".to_owned(), 0);
        summaries.sent_ms.extend([0; BURST_MAX]);
        let mut sends = |keys: &[&str]| {
            let notice = |key: &&str| Notice {
                key: key.to_string(),
                warning: if *key == "old" {
                    rhapsody_reports::conditions::Kind::FencingBan
                } else {
                    rhapsody_reports::conditions::Kind::FencingRepeats
                }
                .says(format!("{key} loops")),
            };
            summaries.handle_fence_loops(keys.iter().map(notice).collect());
            summaries.next_message(0).map(|message| message.text)
        };
        assert_eq!(sends(&["old"]), None);
        assert_eq!(sends(&["old", "db"]).unwrap(), "Cluster web: db loops.");
        assert_eq!(sends(&["old"]), None);
        assert_eq!(sends(&["old", "db"]), None);
    }

    #[test]
    fn a_failover_that_only_lacks_its_end_is_reported_once_with_its_own_time() {
        let mut summaries = Summaries::new("web".to_owned(), 0);
        for (state, now_ms) in [(up(), 0), (down("broken"), 12_000), (up(), 40_000)] {
            summaries.observe(shop(state), now_ms);
        }
        let mut failover = failed_check(&["unit"], &[]);
        let duration_ms = failover.duration_ms.take();
        summaries.handle_failover(&failover, None, 95_000);
        assert!(!summaries.has_message(95_000) && !summaries.has_service_news(Some(&failover), 95_000));
        failover.duration_ms = duration_ms;
        summaries.handle_failover(&failover, None, 155_000);
        assert!(
            summaries
                .next_message(155_000)
                .unwrap()
                .text
                .ends_with("Running again after 22.0 s: unit on n1.")
        );
        assert!(!summaries.has_service_news(None, 170_000));
    }

    #[test]
    fn a_flood_is_cut_short_and_its_last_message_follows() {
        let mut summaries = Summaries::default();
        let mut sends = |now_ms| {
            summaries.handle_failover(&lost_node(now_ms), None, now_ms);
            summaries.next_message(now_ms).is_some()
        };
        assert_eq!((0..15).filter(|now_ms| sends(*now_ms)).count(), 10);
        assert!(summaries.next_message(700_000).unwrap().text.contains("left out: 4;"));
    }

    /// A failover from 30 s to 32 s that has started these resources. The check has failed since 10 s.
    fn failed_check(recovered: &[&str], not_recovered: &[&str]) -> Failover {
        let mut failover = lost_node(30_000);
        (failover.resource, failover.failure_reason) =
            (Some("check".to_owned()), Some("no answer".to_owned()));
        (failover.first_failed_check_ms, failover.duration_ms) = (Some(10_000), Some(2000));
        failover.recovered.extend(recovered.iter().map(|id| (id.to_string(), "n1".to_owned())));
        failover.not_recovered.extend(not_recovered.iter().map(|id| id.to_string()));
        failover
    }

    #[test]
    fn a_recovery_has_the_reason_and_the_time_since_the_first_failed_check() {
        let mut summaries = Summaries::new("web".to_owned(), 0);
        summaries.observe(shop(up()), 38_000);
        summaries.handle_failover(&failed_check(&["unit"], &[]), None, 38_000);
        assert_eq!(
            summaries.next_message(38_000).unwrap().text,
            "Cluster web: resource check has failed on n2 (no answer). Running again after 22.0 s: unit on n1."
        );
    }

    #[test]
    fn a_service_that_stays_down_comes_first_and_its_return_follows() {
        let mut summaries = Summaries::new("web".to_owned(), 0);
        let failover = failed_check(&["address"], &["check", "unit"]);
        summaries.observe(shop(up()), 0);
        summaries.observe(shop(down("it does not start")), 12_000);
        assert!(!summaries.has_service_news(Some(&failover), 38_000));
        summaries.handle_failover(&failover, Some(verdict(false)), 38_000);
        assert_eq!(
            summaries.next_message(38_000).unwrap().text,
            "Cluster web: shop is down for 28 s: it does not start. Failover: resource check has failed on n2 (no answer)."
        );
        summaries.handle_failover(&failover, None, 50_000);
        assert!(!summaries.has_message(50_000), "a further vain attempt");
        summaries.observe(shop(up()), 70_000);
        assert!(summaries.has_service_news(None, 76_000));
        summaries.handle_services(Some(verdict(true)), 76_000);
        let message = summaries.next_message(76_000).unwrap();
        assert_eq!(message.text, "Cluster web: shop is back on n1 after 60 s. Next failure: Ready: true.");
        assert_eq!(message.details["back"], json!([{"service": "shop", "duration_ms": 60_000}]));
    }

    #[test]
    fn a_service_that_was_called_lost_during_a_maintenance_has_its_return_reported() {
        let mut summaries = Summaries::new("web".to_owned(), 0);
        summaries.observe(shop(up()), 0);
        summaries.observe(shop(State::Unwatched), 34_000);
        summaries.handle_failover(&failed_check(&[], &["unit"]), None, 38_000);
        assert!(summaries.next_message(38_000).unwrap().text.contains("Not recovered: unit"));
        summaries.observe(shop(up()), 70_000);
        assert!(summaries.has_service_news(None, 76_000));
        summaries.handle_services(None, 76_000);
        assert_eq!(
            summaries.next_message(76_000).unwrap().text,
            "Cluster web: shop is back on n1 after 60 s."
        );
    }
}
