//! Decides when a failover begins and ends.

use super::open::OpenFailover;
use super::{Failover, FailoverCause};
use rhapsody_protocol::{Detection, Event, EventData};
use std::collections::{BTreeMap, BTreeSet};

/// A transition that starts this long after an attribute has crossed a threshold is unrelated to it.
const THRESHOLD_REACTION_MS: u64 = 5_000;

/// Follows one node's events in order, and reports the failovers that begin and end.
#[derive(Debug, Default)]
pub struct Tracker {
    open: Option<OpenFailover>,
    /// The members of the latest view.
    members: Vec<String>,
    /// Nodes that announced their shutdown.
    leaving: BTreeSet<String>,
    /// The nodes that were suspected since that view was installed.
    suspected: BTreeMap<String, Suspicion>,
    /// A failover for a crossed threshold. It begins only if a transition follows, which is not the case on a node
    /// that runs nothing.
    crossed: Option<Failover>,
}

#[derive(Debug)]
struct Suspicion {
    time_ms: u64,
    /// How long the node had been silent at `time_ms`.
    silent_ms: u64,
    /// The evidence that ended the wait for the node.
    ended_by: Option<Detection>,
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
            if self.open.is_none() {
                changes.push(cause.clone());
            }
            self.open.get_or_insert_with(|| OpenFailover::new(cause.clone())).add_cause(cause, now_ms);
        }
        match (&data, &mut self.open) {
            // The cluster has started again on this node, so the earlier state no longer applies.
            (EventData::Started { .. }, _) => {
                changes.extend(self.end());
                *self = Tracker::default();
            }
            (EventData::TransitionEnded { .. }, Some(open)) if open.has_transition() => {
                changes.extend(self.end())
            }
            (_, Some(open)) => open.advance(data, now_ms),
            (_, None) => {}
        }
        changes
    }

    /// Ends and returns the failover in progress, if it has been idle for longer than its timeout.
    pub fn expire(&mut self, now_ms: u64) -> Option<Failover> {
        if self.open.as_ref()?.has_timed_out(now_ms) { self.end() } else { None }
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
                let before = before.as_ref().unwrap_or(&previous);
                let failover = self.detect_loss(event, before);
                self.forget_departures(before, anew.as_deref().unwrap_or_default());
                return failover;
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

    /// Returns a failover for the first node of `before` that the new view has lost without an announced shutdown.
    /// Also clears the suspicions.
    fn detect_loss(&mut self, event: &Event, before: &[String]) -> Option<Failover> {
        let (members, suspected) = (&self.members, std::mem::take(&mut self.suspected));
        let has_rebooted = |node: &str| {
            suspected.get(node).is_some_and(|suspicion| suspicion.ended_by == Some(Detection::NewBoot))
        };
        let mut departed = before.iter().filter(|node| !members.contains(node) || has_rebooted(node));
        let lost = departed.find(|node| !self.leaving.contains(*node))?;
        let mut failover = Failover::new(event, FailoverCause::NodeLost, lost);
        if let Some(Suspicion { time_ms, silent_ms, ended_by }) = suspected.get(&failover.node) {
            failover.detected_by = ended_by.map(|detection| detection.as_str().to_owned());
            failover.started_ms = time_ms.saturating_sub(*silent_ms);
            failover.extend_phase("detection", *time_ms);
            failover.extend_phase("membership", event.wall_ms);
        }
        Some(failover)
    }

    /// Keeps the announcement of a shutdown only for a node that has been a member throughout the change of view, so
    /// that a later crash of the others counts as a loss.
    fn forget_departures(&mut self, before: &[String], restarted: &[String]) {
        let members = &self.members;
        self.leaving
            .retain(|node| before.contains(node) && members.contains(node) && !restarted.contains(node));
    }
}

/// A `ConfigVersion` with `num_updates` comes from Pacemaker, where it may be a mere change of the status.
fn changes_configuration(data: &EventData) -> bool {
    matches!(
        data,
        EventData::ConfigVersion { num_updates: None, .. }
            | EventData::Change { .. }
            | EventData::ElementChanged { .. }
    )
}
