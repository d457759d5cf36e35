//! Runs alert agents for events, with the interface of those in /usr/share/pacemaker/alerts.
//!
//! As in Pacemaker, each node reports its own operations, every member reports nodes and fencing, and the DC reports
//! attributes. The executor runs the agents as hacluster. For each recipient they run one at a time, in the order of
//! the events. An agent that hangs delays the next one by ten seconds.

mod events;

use crate::agent::last_line;
use crate::executor::protocol::Run;
use crate::{log, sys};
use events::{Alert, Translator};
use rhapsody_agents_run::alerts::{self, Target, targets};
use rhapsody_agents_run::exec::{Command, End, Finished};
use rhapsody_agents_run::local_secrets::PLACEHOLDER;
use rhapsody_agents_run::surroundings::Surroundings;
use rhapsody_cib::Cib;
use rhapsody_protocol::Event;
use rhapsody_story::notice::ALERT_FAILED;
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
    /// The recipient of each running agent, by run number.
    running: BTreeMap<u64, String>,
    /// The node attributes that have yet to be published, by name: the reason why a recipient's latest run has failed,
    /// or `None` after a success.
    pub notices: BTreeMap<String, Option<String>>,
}

/// The alerts of one recipient.
#[derive(Default)]
struct Queue {
    waiting: VecDeque<Command>,
    /// The number of running agents.
    running: usize,
    /// When the latest agent was started.
    started_mono_ms: u64,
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
        for alert in self.translator.translate(event, node_id_of) {
            let wall_s = i64::try_from(event.wall_ms / 1000).unwrap_or(0);
            for target in targets(cib, alert.kind, alert.attribute.as_deref(), wall_s) {
                let command = self.next_command(&target, &alert, event.wall_ms);
                let queue = self.queues.entry(target.id).or_default();
                if queue.waiting.len() < WAITING_MAX {
                    queue.waiting.push_back(command);
                }
            }
        }
    }

    /// Builds the command that delivers an alert to one recipient, with the next sequence number.
    fn next_command(&mut self, target: &Target, alert: &Alert, wall_ms: u64) -> Command {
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
            ("timestamp", sys::format_local_time(&target.timestamp, wall_ms)),
            ("timestamp_epoch", seconds.to_string()),
            ("timestamp_usec", (wall_ms % 1000 * 1000).to_string()),
        ]);
        target.command(&self.surroundings, variables)
    }

    /// Takes the alerts that can start from their queues, and counts them as running.
    pub fn next(&mut self, now_mono_ms: u64) -> Vec<Run> {
        let mut runs = Vec::new();
        for (id, queue) in &mut self.queues {
            while queue.is_ready(now_mono_ms)
                && let Some(command) = queue.waiting.pop_front()
            {
                self.last_run_number += 1;
                queue.running += 1;
                queue.started_mono_ms = now_mono_ms;
                self.running.insert(self.last_run_number, id.clone());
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
        waiting.map(|queue| queue.started_mono_ms + HEAD_OF_LINE_TIMEOUT_MS).min()
    }

    /// Records the end of a run. Returns false if the run was not an alert.
    pub fn finished(&mut self, id: u64, finished: &Finished) -> bool {
        let Some(target) = self.running.remove(&id) else { return false };
        if let Some(queue) = self.queues.get_mut(&target) {
            queue.running -= 1;
        }
        self.notices
            .insert(format!("{ALERT_FAILED}{}", alerts::subject(&target)), alerts::failure(&finished.end));
        if finished.end != End::Exited(0) {
            log::warning(format!("alert {target}: {:?} {}", finished.end, last_line(finished)));
        }
        true
    }
}

impl Queue {
    /// Whether another agent may start: none is running, or the latest one has delayed the queue for long enough.
    fn is_ready(&self, now_mono_ms: u64) -> bool {
        let is_late = now_mono_ms >= self.started_mono_ms + HEAD_OF_LINE_TIMEOUT_MS;
        self.running == 0 || (is_late && self.running < RUNNING_MAX)
    }
}

#[cfg(test)]
mod tests;
