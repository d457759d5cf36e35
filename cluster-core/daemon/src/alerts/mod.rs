//! Runs alert agents for events, with the interface of those in /usr/share/pacemaker/alerts.
//!
//! As in Pacemaker, each node reports its own operations, every member reports nodes and fencing, and the DC reports
//! attributes. The executor runs the agents as hacluster. For each recipient they run one at a time, in the order of
//! the events. An agent that hangs delays the next one by ten seconds.

use crate::agent::last_line;
use crate::executor::protocol::Run;
use crate::{log, sys};
use rhapsody_agents_run::alerts::{self, Kind, Target, targets};
use rhapsody_agents_run::exec::{Command, End, Finished};
use rhapsody_agents_run::local_secrets::PLACEHOLDER;
use rhapsody_agents_run::surroundings::Surroundings;
use rhapsody_cib::Cib;
use rhapsody_protocol::{Event, EventData};
use rhapsody_story::notice::ALERT_FAILED;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// This bit is set in the run numbers of alerts. Fence agents use the bit above it, and operations neither.
const RUN_NUMBER_BIT: u64 = 1 << 62;
/// The time for which a running agent delays the next one of the same recipient.
const HEAD_OF_LINE_TIMEOUT_MS: u64 = 10_000;
/// The limit of concurrent agents for one recipient.
const RUNNING_MAX: usize = 8;
/// The limit of queued alerts for one recipient. Further ones are dropped.
const WAITING_MAX: usize = 1_000;
pub struct Alerts {
    surroundings: Surroundings,
    /// The members of the last view.
    members: Option<BTreeSet<String>>,
    /// The action of each fencing that was started on this node, by target.
    fence_actions: BTreeMap<String, String>,
    /// The last `CRM_alert_node_sequence`.
    sequence: u64,
    last_run: u64,
    /// The queue of each recipient, by its id.
    queues: BTreeMap<String, Queue>,
    /// The recipient of each running agent, by run number.
    running: BTreeMap<u64, String>,
    /// The node attributes that show how the latest runs ended, until they are published.
    pub notices: BTreeMap<String, Option<String>>,
}

#[derive(Default)]
struct Queue {
    waiting: VecDeque<Command>,
    running: usize,
    started_mono_ms: u64,
}

/// One alert, before it is matched with its recipients.
struct Alert {
    kind: Kind,
    /// The attribute that changed.
    name: Option<String>,
    /// The `CRM_alert_*` variables, without that prefix.
    variables: Vec<(&'static str, String)>,
}

impl Alerts {
    pub fn new(surroundings: Surroundings, incarnation: u64) -> Alerts {
        Alerts {
            surroundings,
            members: None,
            fence_actions: BTreeMap::new(),
            sequence: 0,
            // These numbers differ from those of earlier node processes, whose runs may still be in progress.
            last_run: RUN_NUMBER_BIT | (incarnation << 20 & (RUN_NUMBER_BIT - 1)),
            queues: BTreeMap::new(),
            running: BTreeMap::new(),
            notices: BTreeMap::new(),
        }
    }

    /// Queues the alerts for an event of the journal. `node_id_of` maps the name of a node to its id.
    pub fn on_event(&mut self, event: &Event, cib: &Cib, node_id_of: impl Fn(&str) -> Option<u32>) {
        for alert in self.alerts_of(event, node_id_of) {
            let wall_s = i64::try_from(event.wall_ms / 1000).unwrap_or(0);
            for target in targets(cib, alert.kind, alert.name.as_deref(), wall_s) {
                let command = self.command(&target, &alert, event.wall_ms);
                let queue = self.queues.entry(target.id).or_default();
                if queue.waiting.len() < WAITING_MAX {
                    queue.waiting.push_back(command);
                }
            }
        }
    }

    fn alerts_of(&mut self, event: &Event, node_id_of: impl Fn(&str) -> Option<u32>) -> Vec<Alert> {
        let node_id = |node: &str| node_id_of(node).map(|id| id.to_string()).unwrap_or_default();
        let single = |kind, variables| vec![Alert { kind, name: None, variables }];
        match event.data() {
            _ if event.is_elsewhere() => Vec::new(),
            EventData::ViewInstalled { members, anew, .. } => {
                let (members, restarted) = (BTreeSet::from_iter(members), anew.unwrap_or_default());
                // The first view causes no alerts, because its members were there before this node.
                let Some(before) = self.members.replace(members.clone()) else { return Vec::new() };
                let alert = |node: &String, state: &str| Alert {
                    kind: Kind::Node,
                    name: None,
                    variables: vec![
                        ("node", node.clone()),
                        ("nodeid", node_id(node)),
                        ("desc", state.to_owned()),
                    ],
                };
                let lost = before.iter().filter(|node| restarted.contains(*node) || !members.contains(*node));
                let joined =
                    members.iter().filter(|node| restarted.contains(*node) || !before.contains(*node));
                lost.map(|node| alert(node, "lost")).chain(joined.map(|node| alert(node, "member"))).collect()
            }
            EventData::OperationDone {
                node,
                resource,
                operation,
                interval_ms,
                rc,
                target_rc,
                status,
                exec_ms,
                ..
            } => {
                let is_probe = operation == "monitor" && interval_ms == Some(0);
                if is_probe && Some(rc) == target_rc {
                    return Vec::new();
                }
                single(
                    Kind::Resource,
                    vec![
                        ("node", node),
                        ("rsc", resource),
                        ("task", operation),
                        ("interval", or_empty(interval_ms)),
                        ("desc", result_text(status.unwrap_or(0), rc).to_owned()),
                        ("status", or_empty(status)),
                        ("target_rc", or_empty(target_rc)),
                        ("rc", rc.to_string()),
                        ("exec_time", or_empty(exec_ms)),
                    ],
                )
            }
            EventData::FenceStarted { node, action, .. } => {
                self.fence_actions.insert(node, action);
                Vec::new()
            }
            EventData::FenceFailed { node, action, reason, .. } => {
                single(Kind::Fencing, fencing(&node, &or_empty(action), "1", &or_empty(reason)))
            }
            EventData::FenceDeviceFailed { node, reason, .. } => {
                single(Kind::Fencing, fencing(&node, "", "1", &reason))
            }
            // All members receive any other success as `Fenced`.
            EventData::FenceSucceeded { node, action, .. } if action == "on" => {
                single(Kind::Fencing, fencing(&node, &action, "0", ""))
            }
            EventData::Fenced { node } => {
                let action = self.fence_actions.remove(&node).unwrap_or_else(|| "reboot".to_owned());
                single(Kind::Fencing, fencing(&node, &action, "0", ""))
            }
            // An alert about the failure of an alert could repeat for ever.
            EventData::Attribute { node, name, value, .. } if !name.starts_with(ALERT_FAILED) => {
                let variables = vec![
                    ("nodeid", node_id(&node)),
                    ("node", node),
                    ("attribute_name", name.clone()),
                    ("attribute_value", or_empty(value)),
                ];
                vec![Alert { kind: Kind::Attribute, name: Some(name), variables }]
            }
            _ => Vec::new(),
        }
    }

    fn command(&mut self, target: &Target, alert: &Alert, wall_ms: u64) -> Command {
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
            ("timestamp", sys::local_time(&target.timestamp, wall_ms)),
            ("timestamp_epoch", seconds.to_string()),
            ("timestamp_usec", (wall_ms % 1000 * 1000).to_string()),
        ]);
        target.command(&self.surroundings, variables)
    }

    /// Returns the runs that can start.
    pub fn next(&mut self, now_mono_ms: u64) -> Vec<Run> {
        let mut runs = Vec::new();
        for (id, queue) in &mut self.queues {
            while queue.is_ready(now_mono_ms)
                && let Some(command) = queue.waiting.pop_front()
            {
                self.last_run += 1;
                queue.running += 1;
                queue.started_mono_ms = now_mono_ms;
                self.running.insert(self.last_run, id.clone());
                let label = format!("alert {id}");
                runs.push(Run {
                    id: self.last_run,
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
    fn is_ready(&self, now_mono_ms: u64) -> bool {
        let is_late = now_mono_ms >= self.started_mono_ms + HEAD_OF_LINE_TIMEOUT_MS;
        self.running == 0 || (is_late && self.running < RUNNING_MAX)
    }
}

fn or_empty(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

/// The `CRM_alert_*` variables of a fencing alert. `rc` is "0" for a success.
fn fencing(node: &str, action: &str, rc: &str, reason: &str) -> Vec<(&'static str, String)> {
    let outcome = if rc == "0" { "OK".to_owned() } else { format!("Error occurred ({reason})") };
    vec![
        ("node", node.to_owned()),
        ("task", "st_notify_fence".to_owned()),
        ("rc", rc.to_owned()),
        ("desc", format!("Operation {action} of {node} by the cluster for rhapsody: {outcome}")),
    ]
}

/// Pacemaker's description of an operation's result. `status` is the `op-status`. Only if that is 0 (done), the OCF
/// exit code `rc` is meaningful.
fn result_text(status: i32, rc: i32) -> &'static str {
    match (status, rc) {
        (0, 0) => "ok",
        (0, 1) => "error",
        (0, 2) => "invalid parameter",
        (0, 3) => "unimplemented feature",
        (0, 4) => "insufficient privileges",
        (0, 5) => "not installed",
        (0, 6) => "not configured",
        (0, 7) => "not running",
        (0, 8) => "promoted",
        (0, 9) => "promoted (failed)",
        (0, _) => "unknown",
        (1, _) => "Cancelled",
        (2, _) => "Timed Out",
        (3, _) => "Not Supported",
        (7, _) => "Not installed",
        _ => "Error",
    }
}

#[cfg(test)]
mod tests;
