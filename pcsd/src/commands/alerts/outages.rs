//! Follows the outage of each service from its first failed check to its return, and words it.

use super::services::{Cause, Services, State};
use rhapsody_event_log::failover::{Failover, STAY_UP_MS};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// An outage that no failover reports must last this long to get a message of its own.
const STEADY_MS: u64 = 15_000;
/// A failed operation explains an outage unless it is this much older. The clocks of nodes may differ.
const FAILURE_LEAD_MS: u64 = 30_000;
/// A change of state is noticed within this time.
const SAMPLING_MS: u64 = 10_000;
/// A message describes at most this many services that are down, and as many that are back.
const NAMED_MAX: usize = 5;

#[derive(Default)]
pub struct Outages {
    services: Services,
    /// The services that have worked since they were last enabled. `None` before the first observation.
    have_worked: Option<BTreeSet<String>>,
    outages: BTreeMap<String, Outage>,
    /// The nodes whose failed fencing has had its message.
    announced_fencing: BTreeSet<String>,
}

#[derive(Default)]
struct Outage {
    /// `None` if it began before the first observation.
    since_ms: Option<u64>,
    /// The latest cause. The service's own is kept while the cluster tries again, when the status shows none.
    cause: Option<Cause>,
    /// Since when it has had a cause.
    caused_ms: u64,
    /// The recipients know of it, and so must hear of its end.
    is_announced: bool,
    /// Since when the service has worked again.
    back_ms: Option<u64>,
}

/// What a message says about services.
#[derive(Default)]
pub struct News {
    /// Sentences without their full stops. Those about what is down come first.
    pub sentences: Vec<String>,
    pub down: Vec<Value>,
    pub back: Vec<Value>,
    /// The ids of the services in `down` and `back`.
    named: BTreeSet<String>,
}

impl Outages {
    pub fn services(&self) -> &Services {
        &self.services
    }

    pub fn observe(&mut self, services: Services, now_ms: u64) {
        let is_first = self.have_worked.is_none();
        let have_worked = self.have_worked.get_or_insert_default();
        have_worked.retain(|id| !matches!(services.states.get(id), None | Some(State::Unwatched)));
        self.outages.retain(|id, outage| match services.states.get(id) {
            None => false,
            Some(State::Up { .. }) => outage.is_announced || outage.was_long(now_ms),
            // Its cause would count as old if the outage began again after a maintenance.
            Some(State::Unwatched) => outage.is_announced || outage.cause.is_some(),
            Some(State::Doubtful | State::Down { .. }) => true,
        });
        for (id, state) in &services.states {
            if matches!(state, State::Up { .. } | State::Doubtful) || services.stranded.contains(id) {
                have_worked.insert(id.clone());
            }
            if matches!(state, State::Doubtful | State::Down { .. }) {
                let since_ms = (!is_first).then_some(now_ms);
                self.outages.entry(id.clone()).or_insert(Outage { since_ms, ..Outage::default() });
            }
            let Some(outage) = self.outages.get_mut(id) else { continue };
            outage.back_ms = matches!(state, State::Up { .. }).then(|| outage.back_ms.unwrap_or(now_ms));
            if let State::Down { cause, .. } = state {
                if matches!(self.services.states.get(id), Some(State::Unwatched)) {
                    outage.caused_ms = now_ms;
                }
                outage.note_cause(cause.as_ref(), have_worked.contains(id), now_ms);
                // An earlier pcsd has reported what was down before this one began.
                outage.is_announced |= is_first && outage.cause.is_some();
            }
        }
        if !services.awaits_fencing {
            self.announced_fencing.clear();
        }
        if is_first {
            self.announced_fencing.extend(services.failed_fencing.keys().cloned());
        }
        self.services = services;
    }

    /// Takes the times from the failover, which the log and the console show too. The states here are only sampled.
    /// An outage that it has ended, and of which the recipients know nothing, is left to its message.
    pub fn adopt(&mut self, failover: &Failover) {
        let owners = &self.services.owners;
        let failed = failover.resource.as_ref().and_then(|resource| owners.get(resource));
        let recovered: BTreeSet<&String> =
            failover.recovered.keys().filter_map(|id| owners.get(id)).collect();
        self.outages.retain(|id, outage| {
            if !outage.is_announced && failed.is_none_or(|service| service == id) {
                outage.since_ms = outage.since_ms.min(Some(failover.outage_began_ms()));
            }
            let (Some(back_ms), Some(ended_ms), true) =
                (outage.back_ms, failover.ended_ms(), recovered.contains(id))
            else {
                return true;
            };
            // A check may pass only long after its service has started.
            if back_ms > ended_ms + SAMPLING_MS {
                return true;
            }
            outage.back_ms = Some(back_ms.min(ended_ms));
            // The failover may be only the last part of the outage.
            outage.is_announced
                || outage.since_ms.is_some_and(|ms| ms + SAMPLING_MS < failover.outage_began_ms())
        });
    }

    /// Whether a service is down or in doubt, or a node has yet to be fenced.
    pub fn has_trouble(&self) -> bool {
        self.services.awaits_fencing
            || self
                .services
                .states
                .values()
                .any(|state| matches!(state, State::Down { .. } | State::Doubtful))
    }

    /// Notes that a message has called this resource lost, so that the return of its service gets one too.
    pub fn await_return(&mut self, resource: &str, began_ms: u64) {
        let Some(service) = self.services.owners.get(resource) else { return };
        let outage = Outage { since_ms: Some(began_ms), ..Outage::default() };
        self.outages.entry(service.clone()).or_insert(outage).is_announced = true;
    }

    /// Whether there is something that deserves a message of its own.
    pub fn has_news(&self, now_ms: u64) -> bool {
        let is_news = |(id, outage): (&String, &Outage)| match outage.back_ms {
            Some(back_ms) => now_ms >= back_ms + STAY_UP_MS,
            None => {
                self.is_down(id)
                    && !outage.is_announced
                    && outage.cause.is_some()
                    && now_ms >= outage.caused_ms + STEADY_MS
            }
        };
        self.outages.iter().any(is_news)
            || self.services.failed_fencing.keys().any(|node| !self.announced_fencing.contains(node))
    }

    fn is_down(&self, service: &str) -> bool {
        matches!(self.services.states.get(service), Some(State::Down { .. }))
    }

    /// Whether the recipients already know that the service of this resource is down.
    pub fn is_known_down(&self, resource: &str) -> bool {
        let Some(service) = self.services.owners.get(resource) else { return false };
        self.is_down(service) && self.outages.get(service).is_some_and(|outage| outage.is_announced)
    }

    /// Whether `news` speaks of the service of this resource.
    pub fn is_covered(&self, resource: &str, news: &News) -> bool {
        self.services.owners.get(resource).is_some_and(|service| news.named.contains(service))
    }

    /// Whether the service of this resource works.
    pub fn is_up(&self, resource: &str) -> bool {
        let state = self.services.owners.get(resource).and_then(|service| self.services.states.get(service));
        matches!(state, Some(State::Up { .. }))
    }

    /// Words what is down and what is back, and counts that as announced. A service that is down without a known fault
    /// may just be moving, so it is included only `after_failover`.
    pub fn announce(&mut self, after_failover: bool, now_ms: u64) -> News {
        let mut news = News::default();
        let (mut down, mut back) = (Vec::new(), Vec::new());
        for (id, outage) in &mut self.outages {
            let has_worked = self.have_worked.as_ref().is_some_and(|ids| ids.contains(id));
            let duration_ms =
                outage.since_ms.map(|since_ms| outage.back_ms.unwrap_or(now_ms).saturating_sub(since_ms));
            let time =
                |word: &str| duration_ms.map(|ms| format!(" {word} {}", duration(ms))).unwrap_or_default();
            match self.services.states.get(id) {
                Some(State::Up { places }) => {
                    let unknown_cause = outage.cause.as_ref().filter(|_| !outage.is_announced);
                    let cause = unknown_cause.map(|cause| format!(". It was down: {}", cause.text));
                    back.push(format!(
                        "{id} is back on {places}{}{}",
                        time("after"),
                        cause.unwrap_or_default()
                    ));
                    news.back.push(json!({"service": id, "duration_ms": duration_ms}));
                }
                Some(State::Down { is_running, .. })
                    if outage.is_announced || outage.cause.is_some() || (after_failover && has_worked) =>
                {
                    let cause = outage
                        .cause
                        .as_ref()
                        .map(|cause| cause.text.clone())
                        .unwrap_or_else(|| format!("see 'rhapsody resource why {id}'"));
                    let state = if *is_running { "running but failing" } else { "down" };
                    down.push(format!("{id} is {state}{}: {cause}", time("for")));
                    news.down.push(json!({"service": id, "duration_ms": duration_ms, "reason": cause}));
                    outage.is_announced = true;
                }
                _ => continue,
            }
            news.named.insert(id.clone());
        }
        self.outages.retain(|_, outage| outage.back_ms.is_none());
        news.sentences = shortened(down, "down");
        for (node, text) in &self.services.failed_fencing {
            self.announced_fencing.insert(node.clone());
            if !news.sentences.iter().any(|sentence| sentence.ends_with(text)) {
                news.sentences.push(format!("Recovery is blocked: {text}"));
            }
        }
        news.sentences.extend(shortened(back, "back"));
        news
    }
}

impl Outage {
    /// Whether a fault has kept the service down for long enough to deserve a message, even if it showed only late.
    fn was_long(&self, now_ms: u64) -> bool {
        let back_ms = self.back_ms.unwrap_or(now_ms);
        self.cause.is_some() && self.since_ms.is_some_and(|since_ms| back_ms >= since_ms + STEADY_MS)
    }

    fn note_cause(&mut self, cause: Option<&Cause>, has_worked: bool, now_ms: u64) {
        let is_old = |cause: &Cause| {
            cause
                .failed_at_ms
                .zip(self.since_ms)
                .is_some_and(|(at, since)| at.saturating_add(FAILURE_LEAD_MS) < since)
        };
        let cause = cause.filter(|cause| !is_old(cause) && (has_worked || !cause.is_of_cluster)).cloned();
        if self.cause.is_none() {
            self.caused_ms = now_ms;
        }
        self.cause = cause.or(self.cause.take().filter(|earlier| !earlier.is_of_cluster));
    }
}

fn shortened(mut sentences: Vec<String>, state: &str) -> Vec<String> {
    let further = sentences.len().saturating_sub(NAMED_MAX);
    sentences.truncate(NAMED_MAX);
    sentences.extend((further > 0).then(|| format!("Further services that are {state}: {further}")));
    sentences
}

/// The states are sampled, so there are no fractions of a second.
fn duration(ms: u64) -> String {
    match ms / 1000 {
        seconds @ ..600 => format!("{seconds} s"),
        seconds @ ..7200 => format!("{} min", seconds / 60),
        seconds => format!("{} h {} min", seconds / 3600, seconds / 60 % 60),
    }
}

#[cfg(test)]
pub mod tests {
    use super::*;

    pub fn shop(state: State) -> Services {
        let mut services = Services::default();
        services.states.insert("shop".to_owned(), state);
        services.owners.extend(["address", "unit", "check"].map(|id| (id.to_owned(), "shop".to_owned())));
        services
    }

    pub fn up() -> State {
        State::Up { places: "n1".to_owned() }
    }

    pub fn down(cause: &str) -> State {
        State::Down { is_running: false, cause: (!cause.is_empty()).then(|| Cause::new(cause.to_owned())) }
    }

    /// The messages, each with its time, if the service has these states ten seconds apart.
    fn messages(states: impl IntoIterator<Item = State>) -> Vec<String> {
        let (mut outages, mut messages) = (Outages::default(), Vec::new());
        for (state, seconds) in states.into_iter().zip((100..).step_by(10)) {
            outages.observe(shop(state), seconds * 1000);
            if outages.has_news(seconds * 1000) {
                messages.push(format!(
                    "{seconds}: {}",
                    outages.announce(false, seconds * 1000).sentences.join(". ")
                ));
            }
        }
        messages
    }

    #[test]
    fn an_outage_counts_from_the_first_failed_check_and_has_two_messages() {
        let states = [
            up(),
            State::Doubtful,
            down("broken"),
            down(""),
            down(""),
            down("again"),
            up(),
            down(""),
            up(),
            up(),
            up(),
        ];
        assert_eq!(
            messages(states),
            ["140: shop is down for 30 s: broken", "190: shop is back on n1 after 70 s"]
        );
    }

    #[test]
    fn a_long_outage_whose_cause_shows_late_is_reported_at_its_end() {
        let states = [up(), down(""), down(""), down(""), down("broken"), up(), up(), up()];
        assert_eq!(messages(states), ["160: shop is back on n1 after 40 s. It was down: broken"]);
    }

    #[test]
    fn planned_work_and_short_faults_are_no_news() {
        let cause = |failed_at_ms, is_of_cluster| State::Down {
            is_running: false,
            cause: Some(Cause { text: "old".to_owned(), failed_at_ms, is_of_cluster }),
        };
        let repeated =
            |first, state: &dyn Fn() -> State| messages([first, state(), state(), state(), up(), up()]);
        assert!(repeated(up(), &|| down("")).is_empty(), "a slow move");
        assert!(repeated(up(), &|| cause(Some(5), false)).is_empty(), "with a failure of long ago");
        assert!(repeated(down(""), &|| cause(None, true)).is_empty(), "a cluster that starts");
        assert_eq!(repeated(up(), &|| cause(None, true)).len(), 2, "a cluster that loses quorum");
        assert!(repeated(up(), &|| State::Unwatched).is_empty());
        assert!(messages([up(), down("broken"), up(), up(), up()]).is_empty());
    }

    #[test]
    fn a_return_is_reported_after_a_restart_of_pcsd_and_after_a_repair() {
        let states = [down("broken"), down("broken"), down("broken"), State::Unwatched, up(), up()];
        assert_eq!(messages(states), ["150: shop is back on n1"]);
    }

    #[test]
    fn an_outage_goes_on_through_a_maintenance() {
        let failed = || State::Down {
            is_running: false,
            cause: Some(Cause { failed_at_ms: Some(110_000), ..Cause::new("broken".to_owned()) }),
        };
        let states = [up(), failed()].into_iter().chain((0..4).map(|_| State::Unwatched));
        assert_eq!(
            messages(states.chain([failed(), failed(), failed(), up(), up()])),
            ["180: shop is down for 70 s: broken", "200: shop is back on n1 after 80 s"]
        );
    }

    #[test]
    fn failed_fencing_is_named_once_even_if_no_service_is_down() {
        let mut outages = Outages::default();
        outages.observe(shop(up()), 0);
        let mut services = shop(up());
        services.failed_fencing.insert("n3".to_owned(), "fencing of n3 has failed".to_owned());
        outages.observe(services, 1);
        assert!(outages.has_news(1));
        assert_eq!(outages.announce(false, 1).sentences, ["Recovery is blocked: fencing of n3 has failed"]);
        assert!(!outages.has_news(99_000));
    }

    #[test]
    fn fencing_that_is_over_is_no_longer_the_cause() {
        let mut outages = Outages::default();
        let fencing = Cause { is_of_cluster: true, ..Cause::new("fencing".to_owned()) };
        for state in [up(), State::Down { is_running: false, cause: Some(fencing) }, down("")] {
            outages.observe(shop(state), 0);
        }
        assert_eq!(
            outages.announce(true, 0).sentences,
            ["shop is down for 0 s: see 'rhapsody resource why shop'"]
        );
    }
}
