//! Finds failovers in the stream of events, and times their phases.

use super::events::ClusterEvent;
use super::schema::items;
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

const KEPT_MAX: usize = 100;
/// A failover that needs no action has no transition to end it, and ends after this long without events.
const QUIET_MS: u64 = 15_000;
/// The same while an operation or a transition is under way, whose end may have been lost with a node.
const BUSY_MS: u64 = 3_600_000;

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Failover {
    pub id: String,
    pub cause: FailoverCause,
    /// The node that was lost, or on which the resource failed.
    pub node: String,
    /// The resource that failed.
    pub resource: Option<String>,
    /// Milliseconds since 1970: the lost node's last message, or when the failure was noticed.
    pub started_ms: u64,
    /// Null while it is in progress.
    pub duration_ms: Option<u64>,
    /// What ended the wait for a lost node: `timeout`, `power_off` or `new_boot`.
    pub detected_by: Option<String>,
    pub phases: Vec<Phase>,
    /// The node on which each resource was started or promoted.
    pub recovered: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FailoverCause {
    NodeLost,
    ResourceFailed,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Phase {
    /// `detection`, `membership`, `scheduling`, `fencing` or `recovery`.
    pub name: &'static str,
    /// Since the start of the failover.
    pub start_ms: u64,
    pub duration_ms: u64,
}

impl Failover {
    fn elapsed_ms(&self) -> u64 {
        self.phases.last().map_or(0, |phase| phase.start_ms + phase.duration_ms)
    }

    /// Counts the time since the last phase towards this one.
    fn reach(&mut self, name: &'static str, time_ms: u64) {
        let start_ms = self.elapsed_ms();
        let duration_ms = time_ms.saturating_sub(self.started_ms + start_ms);
        match self.phases.last_mut().filter(|last| last.name == name) {
            Some(last) => last.duration_ms += duration_ms,
            None => self.phases.push(Phase { name, start_ms, duration_ms }),
        }
    }
}

#[derive(Default)]
pub struct Tracker {
    open: Option<Open>,
    /// The newest first.
    ended: VecDeque<Failover>,
    /// Nodes that announced their shutdown.
    leaving: BTreeSet<String>,
    /// When each node was suspected, for how long it had been silent, and what ended the wait.
    suspected: BTreeMap<String, (u64, u64, Option<String>)>,
}

struct Open {
    failover: Failover,
    in_transition: bool,
    in_operation: bool,
}

impl Tracker {
    /// The newest first.
    pub fn all(&self) -> Vec<Failover> {
        self.open.iter().map(|open| &open.failover).chain(&self.ended).cloned().collect()
    }

    /// Returns the failover that this event starts or ends.
    pub fn observe(&mut self, event: &ClusterEvent) -> Option<Failover> {
        let caused = self.caused_by(event);
        let Some(open) = &mut self.open else {
            self.open =
                caused.clone().map(|failover| Open { failover, in_transition: false, in_operation: false });
            return caused;
        };
        let (failover, operation) = (&mut open.failover, event.operation.as_deref().unwrap_or_default());
        match (event.code.as_str(), event.phase.as_deref().unwrap_or_default()) {
            ("transition", "start") if !open.in_transition => {
                open.in_transition = true;
                failover.reach("scheduling", event.time_ms);
            }
            ("transition", "end") if open.in_transition => return self.end(),
            ("started", _) => return self.end(),
            ("fenced", _) => failover.reach("fencing", event.time_ms),
            ("operation", "start") if operation != "monitor" => open.in_operation = true,
            ("operation", "done") if operation != "monitor" => {
                open.in_operation = false;
                failover.reach("recovery", event.time_ms);
                if !event.failed && matches!(operation, "start" | "promote" | "migrate_from") {
                    failover.recovered.extend(event.resource.clone().zip(event.node.clone()));
                }
            }
            _ => {}
        }
        None
    }

    /// Ends and returns the failover in progress, if nothing has happened in it for long.
    pub fn expire(&mut self, now_ms: u64) -> Option<Failover> {
        let Open { failover, in_transition, in_operation } = self.open.as_ref()?;
        let limit_ms = if *in_transition || *in_operation { BUSY_MS } else { QUIET_MS };
        if now_ms > failover.started_ms + failover.elapsed_ms() + limit_ms { self.end() } else { None }
    }

    fn end(&mut self) -> Option<Failover> {
        let mut failover = self.open.take()?.failover;
        failover.duration_ms = Some(failover.elapsed_ms());
        self.ended.push_front(failover.clone());
        self.ended.truncate(KEPT_MAX);
        Some(failover)
    }

    fn caused_by(&mut self, event: &ClusterEvent) -> Option<Failover> {
        let new = |cause, node: &str| Failover {
            id: event.id.clone(),
            cause,
            node: node.to_owned(),
            resource: event.resource.clone(),
            started_ms: event.time_ms,
            duration_ms: None,
            detected_by: None,
            phases: Vec::new(),
            recovered: BTreeMap::new(),
        };
        let number = |name: &str| event.fields[name].as_u64().unwrap_or(0);
        match event.code.as_str() {
            "left" => self.leaving.extend(event.node.clone()),
            "peer_suspected" => {
                let ended_by = event.fields["ended_by"].as_str().map(str::to_owned);
                self.suspected.extend([(event.node.clone()?, (event.time_ms, number("silent_ms"), ended_by))])
            }
            // 190 and 191 report a degraded resource, which is not recovered.
            "operation"
                if event.failed && number("interval_ms") > 0 && !matches!(number("rc"), 190 | 191) =>
            {
                return Some(new(FailoverCause::ResourceFailed, event.node.as_deref()?));
            }
            "view_installed" => {
                let names = |field: &str| {
                    items(&event.fields[field])
                        .iter()
                        .filter_map(|name| name.as_str())
                        .collect::<BTreeSet<_>>()
                };
                let (before, members, suspected) =
                    (names("before"), names("members"), std::mem::take(&mut self.suspected));
                let has_rebooted = |node: &str| {
                    suspected.get(node).is_some_and(|(.., by)| by.as_deref() == Some("new_boot"))
                };
                let mut gone = before.iter().filter(|node| !members.contains(**node) || has_rebooted(node));
                let lost = gone.find(|node| !self.leaving.contains(**node));
                self.leaving.retain(|node| before.contains(node.as_str()) && members.contains(node.as_str()));
                let mut failover = new(FailoverCause::NodeLost, lost?);
                if let Some((time_ms, silent_ms, ended_by)) = suspected.get(&failover.node) {
                    failover.detected_by.clone_from(ended_by);
                    failover.started_ms = time_ms.saturating_sub(*silent_ms);
                    failover.reach("detection", *time_ms);
                    failover.reach("membership", event.time_ms);
                }
                return Some(failover);
            }
            _ => {}
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_api::core::Event;
    use serde_json::{Value, json};

    fn track(events: &[(u64, &str, Value)]) -> Tracker {
        let mut tracker = Tracker::default();
        for (wall_ms, code, fields) in events.iter().cloned() {
            let event =
                Event { number: 1, wall_ms, mono_ms: 0, code: code.into(), text: String::new(), fields };
            tracker.observe(&event.into());
        }
        tracker
    }

    #[test]
    fn the_phases_of_a_lost_node_add_up() {
        let tracker = track(&[
            (5000, "peer_suspected", json!({"node": "n2", "silent_ms": 1000})),
            (5010, "view_installed", json!({"before": ["n1", "n2"], "members": ["n1"]})),
            (5012, "transition", json!({"phase": "start"})),
            (5312, "fenced", json!({"node": "n2"})),
            (
                5352,
                "operation",
                json!({"phase": "done", "operation": "start", "resource": "vip", "node": "n1"}),
            ),
            (5400, "transition", json!({"phase": "end"})),
        ]);
        let failover = &tracker.all()[0];
        let phases: Vec<_> = failover.phases.iter().map(|phase| (phase.name, phase.duration_ms)).collect();
        assert_eq!(
            phases,
            [("detection", 1000), ("membership", 10), ("scheduling", 2), ("fencing", 300), ("recovery", 40)]
        );
        assert_eq!((failover.duration_ms, failover.recovered["vip"].as_str()), (Some(1352), "n1"));
    }

    #[test]
    fn a_reboot_within_the_timeout_is_a_failover() {
        let tracker = track(&[
            (1, "peer_suspected", json!({"node": "n2", "ended_by": "new_boot"})),
            (1, "view_installed", json!({"before": ["n1", "n2"], "members": ["n1", "n2"]})),
        ]);
        assert_eq!(tracker.all()[0].detected_by.as_deref(), Some("new_boot"));
    }

    #[test]
    fn a_shutdown_is_no_failover_and_an_ignored_failure_ends_by_itself() {
        let mut tracker = track(&[
            (1, "left", json!({"node": "n2"})),
            (2, "view_installed", json!({"before": ["n1", "n2"], "members": ["n1"]})),
            (3, "operation", json!({"failed": true, "interval_ms": 10, "resource": "db", "node": "n1"})),
        ]);
        assert!(tracker.expire(QUIET_MS).is_none());
        assert_eq!(tracker.expire(2 * QUIET_MS).unwrap().cause, FailoverCause::ResourceFailed);
        assert_eq!(tracker.all().len(), 1);
    }
}
