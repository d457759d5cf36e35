//! Runs alert agents for events, with the interface of those in /usr/share/pacemaker/alerts.
//!
//! As in Pacemaker, each node reports its own operations, every member reports nodes and fencing, and the DC reports
//! attributes. The executor runs the agents as hacluster. For each recipient they run one at a time, in the order of
//! the events. An agent that hangs delays the next one by ten seconds. A webhook that fails temporarily is run
//! again, and the later alerts of its recipient wait for it.

mod events;

use crate::agent::last_line;
use crate::executor::protocol::Run;
use crate::{log, sys};
use events::{Alert, Translator};
use rhapsody_agents_run::alerts::{self, Kind, Retries, Target, targets};
use rhapsody_agents_run::exec::{End, Finished};
use rhapsody_agents_run::local_secrets::PLACEHOLDER;
use rhapsody_agents_run::surroundings::Surroundings;
use rhapsody_cib::Cib;
use rhapsody_cib::rules::Dialect;
use rhapsody_event_log::notice::ALERT_FAILED;
use rhapsody_protocol::Event;
use std::collections::{BTreeMap, VecDeque};

/// This bit is set in the run numbers of alerts. Fence agents use the bit above it, and operations neither.
const RUN_NUMBER_BIT: u64 = 1 << 62;
/// The run numbers of a node process begin at its incarnation, shifted by this many bits. So they differ from those of
/// earlier node processes, whose runs may still be in progress.
const INCARNATION_SHIFT: u32 = 20;
/// The time for which a running agent delays the next one of the same recipient.
const HEAD_OF_LINE_TIMEOUT_MS: u64 = 10_000;
/// The limit of concurrent agents for one recipient.
const RUNNING_MAX: usize = 8;
/// The limit of queued alerts for one recipient. Further ones are dropped.
const WAITING_MAX: usize = 1_000;

/// The alerts that are queued or running.
pub struct Alerts {
    surroundings: Surroundings,
    translator: Translator,
    /// The last `CRM_alert_node_sequence`.
    sequence: u64,
    last_run_number: u64,
    /// The queue of each recipient, by its id.
    queues: BTreeMap<String, Queue>,
    /// The delivery of each running agent, by run number.
    running: BTreeMap<u64, Delivery>,
    /// The node attributes that have yet to be published, by name: the reason why a recipient's latest run has failed,
    /// or `None` after a success.
    pub notices: BTreeMap<String, Option<String>>,
}

/// The alerts of one recipient.
#[derive(Default)]
struct Queue {
    /// In the order of the events.
    waiting: VecDeque<Delivery>,
    /// When to repeat a delivery that has failed. Nothing starts before then.
    retry_mono_ms: Option<u64>,
    /// The number of running agents.
    running: usize,
    /// When the latest agent was started.
    started_mono_ms: u64,
}

/// One alert for one recipient.
struct Delivery {
    target: Target,
    /// The `CRM_alert_*` variables, without that prefix.
    variables: Vec<(&'static str, String)>,
    sequence: u64,
    /// The time of the event.
    mono_ms: u64,
    retries: Retries,
}

impl Alerts {
    pub fn new(surroundings: Surroundings, incarnation: u64) -> Alerts {
        Alerts {
            surroundings,
            translator: Translator::default(),
            sequence: 0,
            last_run_number: RUN_NUMBER_BIT | ((incarnation << INCARNATION_SHIFT) & (RUN_NUMBER_BIT - 1)),
            queues: BTreeMap::new(),
            running: BTreeMap::new(),
            notices: BTreeMap::new(),
        }
    }

    /// Queues the alerts for an event of the journal. `node_id_of` maps the name of a node to its id.
    pub fn on_event(&mut self, event: &Event, cib: &Cib, node_id_of: impl Fn(&str) -> Option<u32>) {
        let wall_s = i64::try_from(event.wall_ms / 1000).unwrap_or(0);
        self.update_retried_targets(cib, wall_s);
        for alert in self.translator.translate(event, node_id_of) {
            for target in targets(cib, alert.kind, alert.attribute.as_deref(), wall_s) {
                let delivery = self.next_delivery(target, &alert, event);
                let queue = self.queues.entry(delivery.target.id.clone()).or_default();
                if queue.waiting.len() < WAITING_MAX {
                    queue.waiting.push_back(delivery);
                }
            }
        }
    }

    /// Gives the alerts that wait for a retry the current settings of their recipient, or drops them if it is gone.
    fn update_retried_targets(&mut self, cib: &Cib, wall_s: i64) {
        for (id, queue) in self.queues.iter_mut().filter(|(_, queue)| queue.retry_mono_ms.is_some()) {
            match targets(cib, Kind::Summary, None, wall_s).into_iter().find(|target| target.id == *id) {
                Some(target) => {
                    for delivery in queue.waiting.iter_mut().filter(|delivery| delivery.target != target) {
                        delivery.target = target.clone();
                    }
                }
                None => queue.waiting.clear(),
            }
        }
    }

    /// Builds the delivery of an alert to one recipient, with the next sequence number.
    fn next_delivery(&mut self, target: Target, alert: &Alert, event: &Event) -> Delivery {
        let Event { wall_ms, mono_ms, .. } = *event;
        self.sequence += 1;
        for (name, _) in target.options.iter().filter(|(_, value)| *value == PLACEHOLDER) {
            log::warning(format!(
                "alert {}: option '{name}' is left out: alerts have no {PLACEHOLDER} secrets",
                target.id
            ));
        }
        let seconds = wall_ms / 1000;
        let variables = alert.variables.iter().map(|(name, value)| (*name, value.clone())).chain([
            ("kind", alert.kind.word().to_owned()),
            ("node_sequence", self.sequence.to_string()),
            ("timestamp", sys::format_time(&target.timestamp, wall_ms, &Dialect::assumed().time_zone())),
            ("timestamp_epoch", seconds.to_string()),
            ("timestamp_usec", (wall_ms % 1000 * 1000).to_string()),
        ]);
        Delivery {
            variables: variables.collect(),
            target,
            sequence: self.sequence,
            mono_ms,
            retries: Retries::default(),
        }
    }

    /// Takes the alerts that can start from their queues, and counts them as running.
    pub fn next(&mut self, now_mono_ms: u64) -> Vec<Run> {
        let mut runs = Vec::new();
        for (id, queue) in &mut self.queues {
            while queue.is_ready(now_mono_ms)
                && let Some(delivery) = queue.waiting.pop_front()
            {
                self.last_run_number += 1;
                queue.running += 1;
                queue.started_mono_ms = now_mono_ms;
                queue.retry_mono_ms = None;
                let command = delivery.target.command(&self.surroundings, delivery.variables.clone());
                self.running.insert(self.last_run_number, delivery);
                let label = format!("alert {id}");
                runs.push(Run {
                    id: self.last_run_number,
                    tag: String::new(),
                    label,
                    command,
                    start_before_mono_ms: None,
                });
            }
        }
        self.queues.retain(|_, queue| queue.running > 0 || !queue.waiting.is_empty());
        runs
    }

    /// The number of alerts that are running or queued.
    pub fn pending(&self) -> usize {
        self.queues.values().map(|queue| queue.running + queue.waiting.len()).sum()
    }

    /// The time at which [`next`](Self::next) must be called, if no run ends earlier.
    pub fn deadline(&self) -> Option<u64> {
        let waiting =
            self.queues.values().filter(|queue| !queue.waiting.is_empty() && queue.running < RUNNING_MAX);
        waiting.map(Queue::ready_mono_ms).min()
    }

    /// Drops the alerts that wait for a retry, so that they do not delay a shutdown. Returns their number.
    pub fn abandon_retries(&mut self) -> usize {
        let retried = self.queues.values_mut().filter(|queue| queue.retry_mono_ms.is_some());
        retried.map(|queue| std::mem::take(&mut queue.waiting).len()).sum()
    }

    /// Records the end of a run. Returns false if the run was not an alert.
    pub fn finished(&mut self, id: u64, finished: &Finished, now_mono_ms: u64) -> bool {
        let Some(mut delivery) = self.running.remove(&id) else { return false };
        let target = &delivery.target;
        self.notices.insert(
            format!("{ALERT_FAILED}{}", alerts::subject(&target.id)),
            target.stated_failure(finished),
        );
        if finished.end != End::Exited(0) {
            log::warning(format!("alert {}: {:?} {}", target.id, finished.end, last_line(finished)));
        }
        let Some(queue) = self.queues.get_mut(&target.id) else { return true };
        queue.running -= 1;
        let age_ms = now_mono_ms.saturating_sub(delivery.mono_ms);
        if let Some(delay_ms) = delivery.retries.next_delay_ms(target, finished, age_ms) {
            queue.retry_mono_ms = queue.retry_mono_ms.max(Some(now_mono_ms + delay_ms));
            let position = queue.waiting.partition_point(|other| other.sequence < delivery.sequence);
            queue.waiting.insert(position, delivery);
        }
        true
    }
}

impl Queue {
    fn is_ready(&self, now_mono_ms: u64) -> bool {
        self.running < RUNNING_MAX && now_mono_ms >= self.ready_mono_ms()
    }

    /// When another agent may start: once a retry is due, and a running agent has delayed the queue for long enough.
    fn ready_mono_ms(&self) -> u64 {
        let unblocked_ms = if self.running == 0 { 0 } else { self.started_mono_ms + HEAD_OF_LINE_TIMEOUT_MS };
        unblocked_ms.max(self.retry_mono_ms.unwrap_or(0))
    }
}

#[cfg(test)]
mod tests;
