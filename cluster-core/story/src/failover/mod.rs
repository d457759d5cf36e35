//! Finds failovers in a node's events, and times their phases. The log, the CLI, the API and the console all use it.
//!
//! A failover begins when a node is lost, when a recurring monitor fails, or when a transition follows an attribute
//! that bans resources from its node. A cause that arises during a failover is a part of it. A failover ends with the
//! transition that completes it. If there is none, it ends when the cluster has stopped working on it.

mod relapse;
#[cfg(test)]
mod tests;

pub use relapse::STAY_UP_MS;

use rhapsody_protocol::{Detection, Event, EventData};
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// The cluster reacts to a cause within this time. Without a reaction, a later cause or change is unrelated.
const REACTION_MS: u64 = 1_000;
/// A transition that starts this long after an attribute has crossed a threshold is unrelated to it.
const THRESHOLD_REACTION_MS: u64 = 5_000;
/// A failover ends after this long without events, if no transition runs.
const IDLE_TIMEOUT_MS: u64 = 15_000;
/// The idle limit during a transition. It is needed because only the DC logs an abort, and no end event follows it.
const TRANSITION_TIMEOUT_MS: u64 = 120_000;
/// The idle limit during an operation or fencing, whose end event may have been lost with a node.
const BUSY_TIMEOUT_MS: u64 = 3_600_000;

#[derive(Debug, Clone, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Failover {
    pub id: String,
    pub cause: FailoverCause,
    /// The node that was lost, on which the resource failed, or whose attribute crossed a threshold.
    pub node: String,
    /// The resource that failed.
    pub resource: Option<String>,
    /// The rule expression that bans resources from the node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub threshold: Option<String>,
    /// Milliseconds since 1970: the lost node's last message, or when the failure was noticed.
    pub started_ms: u64,
    /// Null while it is in progress.
    pub duration_ms: Option<u64>,
    /// How the loss of the node was detected: `timeout`, `power_off` or `new_boot`.
    pub detected_by: Option<String>,
    pub phases: Vec<Phase>,
    /// The node on which each resource was started or promoted.
    pub recovered: BTreeMap<String, String>,
    /// The resources in `recovered` that were promoted.
    pub promoted: BTreeSet<String>,
    /// The resources whose last start failed, or that failed within five seconds of it.
    pub not_recovered: BTreeSet<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum FailoverCause {
    NodeLost,
    ResourceFailed,
    ThresholdCrossed,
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
    fn new(event: &Event, cause: FailoverCause, node: &str) -> Failover {
        Failover {
            id: format!("{}-{}", event.wall_ms, event.number),
            cause,
            node: node.to_owned(),
            resource: None,
            threshold: None,
            started_ms: event.wall_ms,
            duration_ms: None,
            detected_by: None,
            phases: Vec::new(),
            recovered: BTreeMap::new(),
            promoted: BTreeSet::new(),
            not_recovered: BTreeSet::new(),
        }
    }

    /// The cause as a clause, such as "node n2 is lost".
    pub fn reason(&self) -> String {
        match (&self.resource, &self.threshold) {
            (Some(resource), _) => format!("resource {resource} has failed on {}", self.node),
            (None, Some(threshold)) => format!("{threshold} on {}", self.node),
            (None, None) => format!("node {} is lost", self.node),
        }
    }

    fn elapsed_ms(&self) -> u64 {
        self.phases.last().map_or(0, |phase| phase.start_ms + phase.duration_ms)
    }

    /// Extends the phase `name` up to `time_ms`, and appends it first if it is not the last phase.
    fn extend_phase(&mut self, name: &'static str, time_ms: u64) {
        let start_ms = self.elapsed_ms();
        let duration_ms = time_ms.saturating_sub(self.started_ms + start_ms);
        match self.phases.last_mut().filter(|last| last.name == name) {
            Some(last) => last.duration_ms += duration_ms,
            None => self.phases.push(Phase { name, start_ms, duration_ms }),
        }
    }
}

/// Follows one node's events in order, and reports the failovers that begin and end.
#[derive(Debug, Default)]
pub struct Tracker {
    open: Option<OpenFailover>,
    members: Vec<String>,
    /// Nodes that announced their shutdown.
    leaving: BTreeSet<String>,
    suspected: BTreeMap<String, Suspicion>,
    /// A failover for a crossed threshold. It begins only if a transition follows, which is not the case on a node
    /// that runs nothing.
    crossed: Option<Failover>,
}

#[derive(Debug)]
struct Suspicion {
    time_ms: u64,
    silent_ms: u64,
    ended_by: Option<Detection>,
}

/// A failover in progress, with the state that decides when it ends.
#[derive(Debug)]
struct OpenFailover {
    failover: Failover,
    /// The time of its latest event.
    last_event_ms: u64,
    /// A transition has started since the failover began.
    has_transition: bool,
    /// A transition is running.
    in_transition: bool,
    /// The node and resource of each operation in flight.
    operations: BTreeSet<(String, String)>,
    /// Nodes whose fencing a transition may be waiting for.
    unclean: BTreeSet<String>,
    /// The resources that failed or were stopped; starts of other resources do not count as recovery. `None` once a
    /// node is lost, because the events do not say what ran there.
    affected: Option<BTreeSet<String>>,
}

impl Tracker {
    /// The failover in progress.
    pub fn current(&self) -> Option<&Failover> {
        self.open.as_ref().map(|open| &open.failover)
    }

    /// Returns the failovers that end or begin with this event, in that order. Only one that ended has a duration.
    pub fn observe(&mut self, event: &Event) -> Vec<Failover> {
        let (data, now_ms) = (event.data(), event.wall_ms);
        let mut changes = Vec::from_iter(self.expire(now_ms));
        let cause = self.track_cause(event, &data);
        let is_settled = self.open.as_ref().is_some_and(|open| open.is_settled(now_ms));
        if is_settled && (cause.is_some() || changes_configuration(&data)) {
            changes.extend(self.end());
        }
        if let Some(cause) = cause {
            let open = self.open.get_or_insert_with(|| {
                changes.push(cause.clone());
                OpenFailover::new(cause.clone())
            });
            open.add_cause(cause, now_ms);
        }
        match (&data, &mut self.open) {
            (EventData::Started { .. }, _) => {
                changes.extend(self.end());
                *self = Tracker::default();
            }
            (EventData::TransitionEnded { .. }, Some(open)) if open.has_transition => {
                changes.extend(self.end())
            }
            (_, Some(open)) => open.advance(data, now_ms),
            (_, None) => {}
        }
        changes
    }

    /// Ends and returns the failover in progress, if it has been idle for longer than its timeout.
    pub fn expire(&mut self, now_ms: u64) -> Option<Failover> {
        let open = self.open.as_ref()?;
        if now_ms.saturating_sub(open.last_event_ms) > open.timeout_ms() { self.end() } else { None }
    }

    fn end(&mut self) -> Option<Failover> {
        let failover = self.open.take()?.failover;
        Some(Failover { duration_ms: Some(failover.elapsed_ms()), ..failover })
    }

    /// Updates the state that causes are derived from, and returns the failover that this event would begin.
    fn track_cause(&mut self, event: &Event, data: &EventData) -> Option<Failover> {
        match data {
            EventData::Left { node } => _ = self.leaving.insert(node.clone()),
            EventData::PeerSuspected { node, silent_ms, ended_by } => {
                let suspicion =
                    Suspicion { time_ms: event.wall_ms, silent_ms: *silent_ms, ended_by: *ended_by };
                self.suspected.insert(node.clone(), suspicion);
            }
            EventData::ViewInstalled { members, before, anew, .. } => {
                let previous = std::mem::replace(&mut self.members, members.clone());
                return self.detect_loss(
                    event,
                    before.as_ref().unwrap_or(&previous),
                    anew.as_deref().unwrap_or_default(),
                );
            }
            EventData::OperationDone { node, resource, interval_ms: Some(1..), failed: true, .. }
                if !data.is_degraded() =>
            {
                let failover = Failover::new(event, FailoverCause::ResourceFailed, node);
                return Some(Failover { resource: Some(resource.clone()), ..failover });
            }
            EventData::Attribute { node, threshold: threshold @ Some(_), .. } => {
                let failover = Failover::new(event, FailoverCause::ThresholdCrossed, node);
                self.crossed = Some(Failover { threshold: threshold.clone(), ..failover });
            }
            EventData::TransitionStarted { .. } => {
                let is_recent = |crossed: &Failover| {
                    event.wall_ms.saturating_sub(crossed.started_ms) <= THRESHOLD_REACTION_MS
                };
                return self.crossed.take().filter(is_recent);
            }
            _ => {}
        }
        None
    }

    /// Returns a failover for the first node that the new view has lost. Also clears the suspicions, and the shutdown
    /// announcements of nodes that have left.
    fn detect_loss(&mut self, event: &Event, before: &[String], restarted: &[String]) -> Option<Failover> {
        let (members, suspected) = (&self.members, std::mem::take(&mut self.suspected));
        let has_rebooted = |node: &str| {
            suspected.get(node).is_some_and(|suspicion| suspicion.ended_by == Some(Detection::NewBoot))
        };
        let mut departed = before.iter().filter(|node| !members.contains(node) || has_rebooted(node));
        let lost = departed.find(|node| !self.leaving.contains(*node));
        self.leaving
            .retain(|node| before.contains(node) && members.contains(node) && !restarted.contains(node));
        let mut failover = Failover::new(event, FailoverCause::NodeLost, lost?);
        if let Some(Suspicion { time_ms, silent_ms, ended_by }) = suspected.get(&failover.node) {
            failover.detected_by = ended_by.map(|detection| detection.as_str().to_owned());
            failover.started_ms = time_ms.saturating_sub(*silent_ms);
            failover.extend_phase("detection", *time_ms);
            failover.extend_phase("membership", event.wall_ms);
        }
        Some(failover)
    }
}

impl OpenFailover {
    fn new(failover: Failover) -> OpenFailover {
        OpenFailover {
            last_event_ms: failover.started_ms,
            failover,
            has_transition: false,
            in_transition: false,
            operations: BTreeSet::new(),
            unclean: BTreeSet::new(),
            affected: Some(BTreeSet::new()),
        }
    }

    /// Merges a cause into this failover, which may be the cause that began it.
    fn add_cause(&mut self, cause: Failover, now_ms: u64) {
        self.last_event_ms = now_ms;
        if cause.cause == FailoverCause::NodeLost {
            self.affected = None;
            self.unclean.insert(cause.node);
        } else if let Some(resource) = &cause.resource {
            self.mark_affected(resource);
            self.failover.withdraw(resource, &cause.node);
        }
    }

    fn mark_affected(&mut self, resource: &str) {
        if let Some(affected) = &mut self.affected {
            affected.insert(without_instance(resource).to_owned());
        }
    }

    fn is_affected(&self, resource: &str) -> bool {
        self.affected.as_ref().is_none_or(|affected| affected.contains(without_instance(resource)))
    }

    /// Whether the cluster has had time to react, and is idle.
    fn is_settled(&self, now_ms: u64) -> bool {
        !self.in_transition
            && self.operations.is_empty()
            && now_ms.saturating_sub(self.last_event_ms) >= REACTION_MS
    }

    fn timeout_ms(&self) -> u64 {
        if !self.operations.is_empty() || (self.in_transition && !self.unclean.is_empty()) {
            BUSY_TIMEOUT_MS
        } else if self.in_transition {
            TRANSITION_TIMEOUT_MS
        } else {
            IDLE_TIMEOUT_MS
        }
    }

    /// Updates the phases and the pending work from an event.
    fn advance(&mut self, data: EventData, now_ms: u64) {
        match data {
            EventData::TransitionStarted { .. } => {
                if !self.has_transition {
                    self.failover.extend_phase("scheduling", now_ms);
                }
                (self.has_transition, self.in_transition) = (true, true);
            }
            EventData::Fenced { node } => {
                self.failover.extend_phase("fencing", now_ms);
                self.unclean.remove(&node);
                self.affected = None;
            }
            EventData::ViewInstalled { members, .. } => {
                return self.operations.retain(|(node, _)| members.contains(node));
            }
            EventData::OperationStarted { node, resource, operation, .. } if changes_role(&operation) => {
                self.operations.insert((node, resource));
            }
            EventData::OperationDone { node, resource, operation, failed, .. }
                if changes_role(&operation) =>
            {
                self.operations.remove(&(node.clone(), resource.clone()));
                self.finish_operation(node, resource, &operation, failed, now_ms);
            }
            _ => return,
        }
        self.last_event_ms = now_ms;
    }

    fn finish_operation(
        &mut self,
        node: String,
        resource: String,
        operation: &str,
        failed: bool,
        now_ms: u64,
    ) {
        if !brings_up(operation) {
            self.mark_affected(&resource);
        }
        // A failure aborts the transition. Another one starts only if something is left to do.
        self.in_transition &= !failed;
        if !self.is_affected(&resource) {
            return;
        }
        let failover = &mut self.failover;
        failover.extend_phase("recovery", now_ms);
        let name = without_instance(&resource);
        let is_stop_of_failed = operation == "stop" && failover.resource.as_ref() == Some(&resource);
        if is_stop_of_failed || (brings_up(operation) && failed) {
            failover.not_recovered.insert(name.to_owned());
        } else if brings_up(operation) {
            failover.not_recovered.remove(name);
        }
        match (operation, failed) {
            ("stop", true) => _ = self.unclean.insert(node),
            // A recovered resource may be stopped again, for example because its health check fails.
            ("stop", false) => _ = failover.withdraw(&resource, &node),
            ("promote", false) => {
                failover.promoted.insert(resource.clone());
                failover.recovered.insert(resource, node);
            }
            (_, false) if brings_up(operation) && !failover.promoted.contains(&resource) => {
                failover.recovered.insert(resource, node);
            }
            _ => {}
        }
    }
}

fn brings_up(operation: &str) -> bool {
    matches!(operation, "start" | "promote" | "migrate_from")
}

fn changes_role(operation: &str) -> bool {
    brings_up(operation) || matches!(operation, "stop" | "demote" | "migrate_to")
}

/// `web:1` is an instance of `web`.
fn without_instance(resource: &str) -> &str {
    resource.split(':').next().unwrap_or(resource)
}

fn changes_configuration(data: &EventData) -> bool {
    matches!(
        data,
        EventData::ConfigVersion { num_updates: None, .. }
            | EventData::Change { .. }
            | EventData::ElementChanged { .. }
    )
}
