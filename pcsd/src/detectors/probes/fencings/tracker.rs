//! Follows the services of a fenced node from view to view, without I/O.

use rhapsody_cib::Role;
use rhapsody_procedures::{Failure, Instance, View, default_watch_s};
use rhapsody_readiness::checks;
use rhapsody_readiness::tested::{Takeover, is_taken_over, service_names};
use rhapsody_reports::core::{FenceEvent, FenceState};
use std::collections::{BTreeMap, BTreeSet};

/// A service has not come back if it is still down when no operation has run for this long.
const IDLE_MAX_S: i64 = 120;
/// A node that has its service back sooner may just have been faster than the spare, which shows nothing.
const QUICK_RETURN_S: i64 = 30;
/// An older entry of the history is no news.
const AGE_MAX_S: i64 = 600;

#[derive(Default)]
pub struct Tracker {
    /// The target and the time of the successful fencings. It is `None` before the first step.
    known: Option<BTreeSet<(String, i64)>>,
    /// The primitives that each node runs or has promoted. A lost node keeps them until it is fenced.
    hosted: BTreeSet<(String, String)>,
    /// The targets of pending fencings.
    pending: BTreeSet<String>,
    failures: BTreeSet<Failure>,
    watches: BTreeMap<String, Watch>,
}

/// A takeover whose outcome is not final.
struct Watch {
    from: String,
    /// The time of the fencing in the history, which is the same on all nodes. The other times are this node's.
    at: i64,
    primitives: BTreeSet<String>,
    began: i64,
    last_activity: i64,
    serving_since: Option<i64>,
}

enum Progress {
    Waiting,
    /// The service is back, and is watched further.
    Returned,
    Failed(String),
    /// There is nothing more to learn.
    Ended,
}

impl Tracker {
    pub fn is_busy(&self) -> bool {
        !self.watches.is_empty() || !self.pending.is_empty()
    }

    /// Returns the takeovers whose outcome has become known, by service.
    pub fn step(&mut self, view: &View, history: &[FenceEvent], now: i64) -> BTreeMap<String, Takeover> {
        let in_state =
            |state| history.iter().filter(move |event| event.action != "on" && event.state == state);
        let fenced: BTreeSet<_> =
            in_state(FenceState::Success).filter_map(|it| Some((it.target.clone(), it.completed?))).collect();
        if let Some(known) = self.known.replace(fenced.clone()) {
            // Pacemaker gives a node that has joined the earlier history only after a while.
            for fencing in fenced.difference(&known).filter(|(_, at)| *at > now - AGE_MAX_S) {
                self.begin_watches(view, fencing.clone(), now);
            }
        }
        self.pending = in_state(FenceState::Pending).map(|event| event.target.clone()).collect();

        let mut seen = BTreeMap::new();
        let failures = view.failures();
        let new: Vec<&Failure> = failures.difference(&self.failures).collect();
        self.watches.retain(|service, watch| {
            let (failure, goes_on) = match watch.advance(view, &new, now) {
                Progress::Waiting => return true,
                Progress::Ended => return false,
                Progress::Returned => (None, true),
                Progress::Failed(reason) => (Some(reason), false),
            };
            seen.insert(service.clone(), Takeover::new(watch.at, &watch.from, failure));
            goes_on
        });
        self.failures = failures;
        self.remember_places(view);
        seen
    }

    fn begin_watches(&mut self, view: &View, (node, at): (String, i64), now: i64) {
        let names = service_names(&view.cib, &view.cluster.config);
        let mut services: BTreeMap<&String, BTreeSet<String>> = BTreeMap::new();
        for (id, name) in names.iter().filter(|(id, _)| self.hosted.remove(&(node.clone(), (*id).clone()))) {
            services.entry(name).or_default().insert(id.clone());
        }
        for (name, primitives) in services {
            let watch = Watch {
                from: node.clone(),
                at,
                primitives,
                began: now,
                last_activity: now,
                serving_since: None,
            };
            self.watches.insert(name.clone(), watch);
        }
    }

    fn remember_places(&mut self, view: &View) {
        let serving: Vec<Instance> = serving(view).collect();
        let placed: BTreeSet<&str> = serving.iter().map(|instance| instance.id).collect();
        // A stop that is under way may yet fail, and get the node fenced.
        self.hosted.retain(|(node, id)| {
            self.pending.contains(node) || (!placed.contains(id.as_str()) && view.is_active_on(id, node))
        });
        self.hosted.extend(serving.iter().map(|instance| (instance.node.to_owned(), instance.id.to_owned())));
    }
}

/// The instances that another node would have to replace.
fn serving(view: &View) -> impl Iterator<Item = Instance<'_>> {
    let config = &view.cluster.config;
    view.instances().filter(|it| {
        is_taken_over(config, it.primitive) && (it.promoted || !config.is_promotable(it.primitive))
    })
}

impl Watch {
    fn advance(&mut self, view: &View, new_failures: &[&Failure], now: i64) -> Progress {
        let (config, observed) = (&view.cluster.config, &view.cluster.observed);
        let is_ours = |id: &String, node: &String| self.primitives.contains(id) && *node != self.from;
        if let Some(failure) = new_failures.iter().find(|failure| is_ours(&failure.id, &failure.node)) {
            return Progress::Failed(view.describe_failure(failure));
        }
        let mut failing = checks::failing(&view.cib).into_iter();
        if let Some(check) = failing.find(|check| check.is_down && is_ours(&check.id, &check.node)) {
            return Progress::Failed(check.text);
        }
        let primitives = || self.primitives.iter().map(|id| config.resource_or_instance(id));
        if let Some(since) = self.serving_since {
            let interval_ms = primitives().flatten().filter_map(|it| view.monitor_interval_ms(it)).max();
            return if now - since > default_watch_s(interval_ms) as i64 {
                Progress::Ended
            } else {
                Progress::Waiting
            };
        }
        if primitives().any(|it| it.is_none_or(|it| config[it].target_role == Some(Role::Stopped))) {
            return Progress::Ended;
        }

        let up: Vec<Instance> =
            serving(view).filter(|it| self.primitives.contains(it.id) && view.is_monitored(it)).collect();
        let is_up = |is_home: bool| {
            self.primitives
                .iter()
                .all(|id| up.iter().any(|it| it.id == id && (it.node == self.from) == is_home))
        };
        if view.services().any(|primitive| observed[primitive].pending.is_some()) {
            self.last_activity = now;
        }
        if is_up(false) {
            self.serving_since = Some(now);
            Progress::Returned
        } else if is_up(true) {
            // A view may also be from just before the fencing, so this must last.
            match up.iter().map(|it| view.running_since(it)).min().unwrap_or_default() - self.at {
                QUICK_RETURN_S.. => Progress::Failed(format!("it was down until {} had returned", self.from)),
                ..0 if now - self.began < QUICK_RETURN_S => Progress::Waiting,
                _ => Progress::Ended,
            }
        } else if now - self.last_activity > IDLE_MAX_S {
            Progress::Failed("it did not come back on another node".to_owned())
        } else {
            Progress::Waiting
        }
    }
}
