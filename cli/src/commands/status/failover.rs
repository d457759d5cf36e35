//! `status failover`: the timeline of the last failover.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use rhapsody_api::core::{Event, EventData, Topic};
use rhapsody_rest as rest;
use rhapsody_rest::journal::Period;
use rhapsody_story::failover::{Failover, FailoverCause, Tracker};
use serde::Serialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt::Write;

/// One line of the timeline.
#[derive(Debug, Clone, PartialEq, Serialize)]
struct Step {
    /// Milliseconds since the cause was noticed.
    at_ms: u64,
    code: String,
    text: String,
    /// The duration of the step, if both its start and its end are known.
    #[serde(skip_serializing_if = "Option::is_none")]
    took_ms: Option<u64>,
    fields: Value,
}

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let format = context.format(&["text", "json"])?;
    // Read the journal on disk, because a failover may be examined hours later.
    let events = context.run(rest::LOG_PART, &Period { from: 0, to: u64::MAX })?;
    let last = last_failover(&events);
    let named_events = last
        .as_ref()
        .map(|(_, events)| if format == "json" { events.to_vec() } else { with_member_names(events) });
    let steps = named_events.map(|events| timeline(&events)).unwrap_or_default();
    context.line(match last {
        _ if format == "json" => serde_json::to_string_pretty(&steps).unwrap_or_default(),
        None => "No node was lost and no resource has failed as far as the journal of this node goes back."
            .to_owned(),
        Some((failover, _)) => text(&failover, &steps).trim_end().to_owned(),
    });
    Ok(())
}

/// Replaces the text of each membership event, which has only the view's number, with the list of members.
fn with_member_names(events: &[Event]) -> Vec<Event> {
    let with_names = |event: &Event| match event.data() {
        EventData::ViewInstalled { members, .. } => {
            Event { text: format!("the members are {}", members.join(", ")), ..event.clone() }
        }
        _ => event.clone(),
    };
    events.iter().map(with_names).collect()
}

/// The last failover, with the events from its start to its end.
fn last_failover(events: &[Event]) -> Option<(Failover, &[Event])> {
    let (mut tracker, mut last) = (Tracker::default(), None);
    for (index, event) in events.iter().enumerate() {
        for failover in tracker.observe(event) {
            match &mut last {
                Some((begun, _, end)) if failover.duration_ms.is_some() => {
                    // Only the ended failover has all its phases.
                    *begun = failover;
                    *end = index + usize::from(matches!(event.data(), EventData::TransitionEnded { .. }));
                }
                _ => last = Some((failover, index, events.len())),
            }
        }
    }
    let (failover, begin, end) = last?;
    // The cause precedes the event at which the tracker detects the failover: a loss starts at the node's last message,
    // and a crossed threshold at its attribute's change.
    let earlier =
        events[..begin].iter().rev().take_while(|event| event.wall_ms >= failover.started_ms).count();
    let is_cause = |event: &Event| match (failover.cause, event.data()) {
        (FailoverCause::NodeLost, EventData::PeerSuspected { .. } | EventData::PowerCheck { .. }) => true,
        (FailoverCause::ThresholdCrossed, EventData::Attribute { threshold, .. }) => threshold.is_some(),
        _ => false,
    };
    let first = (begin - earlier..begin).find(|index| is_cause(&events[*index])).unwrap_or(begin);
    Some((failover, &events[first..end]))
}

/// Selects the events of a failover, and measures each operation, fence action and transition. Recurring monitors
/// appear only when they fail.
fn timeline(events: &[Event]) -> Vec<Step> {
    // Events from Pacemaker's log have no monotonic time.
    let time_ms = |event: &Event| if event.mono_ms > 0 { event.mono_ms } else { event.wall_ms };
    let noticed = events.iter().find(|event| !matches!(event.data(), EventData::PowerCheck { .. }));
    let (origin_ms, mut start_times, mut steps) = (noticed.map_or(0, time_ms), BTreeMap::new(), Vec::new());
    // The number of steps up to the last resource, fencing or transition event. Later steps are dropped.
    let mut relevant_steps = None;
    for event in events {
        let (data, now_ms) = (event.data(), time_ms(event));
        let activity = (&event.code, event.node(), event.resource());
        let took_ms = match data {
            EventData::OperationStarted { interval_ms: Some(1..), .. }
            | EventData::OperationDone { interval_ms: Some(1..), failed: false, .. } => continue,
            EventData::OperationStarted { .. }
            | EventData::FenceStarted { .. }
            | EventData::TransitionStarted { .. } => {
                start_times.insert(activity, now_ms);
                None
            }
            EventData::OperationDone { .. }
            | EventData::FenceSucceeded { .. }
            | EventData::FenceFailed { .. }
            | EventData::FenceCancelled { .. }
            | EventData::TransitionEnded { .. }
            | EventData::SchedulerFailed {} => {
                start_times.remove(&activity).map(|started_ms| now_ms.saturating_sub(started_ms))
            }
            EventData::PowerCheck { exec_ms, .. } => Some(exec_ms),
            EventData::PeerSuspected { .. }
            | EventData::ViewInstalled { .. }
            | EventData::Dc { .. }
            | EventData::ConfigConflict { .. }
            | EventData::Attribute { threshold: Some(_), .. } => None,
            _ if matches!(data.topic(), Topic::Resource | Topic::Quorum | Topic::Fence) => None,
            _ => continue,
        };
        let Event { code, text, fields, .. } = event.clone();
        steps.push(Step { at_ms: now_ms.saturating_sub(origin_ms), code, text, took_ms, fields });
        if matches!(data.topic(), Topic::Resource | Topic::Fence | Topic::Transition) {
            relevant_steps = Some(steps.len());
        }
    }
    steps.truncate(relevant_steps.unwrap_or(steps.len()));
    steps
}

fn text(failover: &Failover, steps: &[Step]) -> String {
    let mut text = match failover.cause {
        FailoverCause::NodeLost => {
            "Time line of the last loss of a node (ms since it was suspected):\n".to_owned()
        }
        _ => format!("Time line of the last failover (ms since it was noticed), {}:\n", failover.reason()),
    };
    for step in steps {
        let took = step.took_ms.map(|ms| format!(" ({ms} ms)")).unwrap_or_default();
        let _ = writeln!(text, "{:>8}  {:<15} {}{took}", step.at_ms, step.code, step.text);
    }
    if !failover.phases.is_empty() {
        text += "\nPhases (start and length in ms):\n";
    }
    for phase in &failover.phases {
        let _ = writeln!(text, "{:>8}  {:<15} {}", phase.start_ms, phase.name, phase.duration_ms);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn event((ms, code, fields): &(u64, &str, Value)) -> Event {
        let (code, fields) = ((*code).into(), fields.clone());
        Event { number: 1, wall_ms: *ms, mono_ms: *ms, code, text: String::new(), fields }
    }

    fn steps(events: &[(u64, &str, Value)]) -> Vec<(u64, String, Option<u64>)> {
        let events: Vec<Event> = events.iter().map(event).collect();
        let steps = last_failover(&events).map(|(_, events)| timeline(events)).unwrap_or_default();
        steps.into_iter().map(|step| (step.at_ms, step.code, step.took_ms)).collect()
    }

    fn start(phase: &str) -> Value {
        json!({"phase": phase, "node": "n1", "resource": "vip", "operation": "start"})
    }

    #[test]
    fn only_the_last_loss_is_shown_and_its_operations_are_measured() {
        let events = [
            (100, "peer_suspected", json!({"node": "n4"})),
            (
                110,
                "view_installed",
                json!({"before": ["n1", "n2", "n3", "n4"], "members": ["n1", "n2", "n3"]}),
            ),
            (500, "power_check", json!({"exec_ms": 7})),
            (8_990, "power_check", json!({"exec_ms": 9})),
            (9_000, "peer_suspected", json!({"node": "n2", "silent_ms": 400})),
            (9_010, "peer_suspected", json!({"node": "n3", "silent_ms": 400})),
            (9_020, "view_installed", json!({"before": ["n1", "n2", "n3"], "members": ["n1"]})),
            (9_030, "transition", json!({"phase": "start"})),
            (9_040, "operation", start("start")),
            (9_050, "operation", json!({"phase": "done", "interval_ms": 10_000})),
            (9_060, "disk", json!({})),
            (9_090, "operation", start("done")),
            (9_095, "transition", json!({"phase": "end"})),
            (10_500, "transition", json!({"phase": "start"})),
            (10_510, "operation", start("done")),
        ];
        let expected = [
            (0, "power_check", Some(9)),
            (0, "peer_suspected", None),
            (10, "peer_suspected", None),
            (20, "view_installed", None),
            (30, "transition", None),
            (40, "operation", None),
            (90, "operation", Some(50)),
            (95, "transition", Some(65)),
        ];
        assert_eq!(steps(&events), expected.map(|(at, code, took)| (at, code.to_owned(), took)));
        assert!(steps(&events[7..]).is_empty());
    }

    #[test]
    fn an_ended_failover_has_its_later_phases() {
        let events = [
            (10, "view_installed", json!({"before": ["n1", "n2"], "members": ["n1"]})),
            (20, "transition", json!({"phase": "start"})),
            (90, "operation", start("done")),
            (95, "transition", json!({"phase": "end"})),
        ];
        let (failover, _) = last_failover(&events.each_ref().map(event)).unwrap();
        assert_eq!(failover.phases.last().unwrap().name, "recovery");
    }

    #[test]
    fn a_failed_resource_has_a_timeline_that_a_reboot_ends() {
        let seen = steps(&[
            (
                1_000,
                "operation",
                json!({"phase": "done", "resource": "vip", "interval_ms": 10, "failed": true}),
            ),
            (1_005, "transition", json!({"phase": "start"})),
            (9_000, "started", json!({})),
            (9_100, "operation", start("done")),
        ]);
        assert_eq!(seen, [(0, "operation".into(), None), (5, "transition".into(), None)]);
    }
}
