//! Formats the journal as a log: one short line for an event, in whole sentences.
//!
//! The journal (`rhapsody_protocol::Event`) has every step with its fields, and most matter only for debugging.
//! [`Story`] picks those that an operator needs. The system's journal, the `logfile` of corosync.conf and
//! `rhapsody log` all get their lines from here.
//!
//! Start reading at [`Story::tell`]. [`failover`] detects and times failovers, and [`notice`] formats the failures of
//! checks and alerts.

pub mod failover;
pub mod notice;
mod operation;

use failover::{Failover, Tracker};
use jiff::Timestamp;
use rhapsody_protocol::{Detection, Event, EventData, Topic};
use rhapsody_text::printable;
use std::collections::BTreeSet;

/// The syslog levels that the log uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Priority {
    Error = 3,
    Warning = 4,
    Notice = 5,
    Info = 6,
}

impl Priority {
    pub fn as_str(self) -> &'static str {
        match self {
            Priority::Error => "error",
            Priority::Warning => "warning",
            Priority::Notice => "notice",
            Priority::Info => "info",
        }
    }
}

/// One line of the log, without its time and node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    pub priority: Priority,
    pub text: String,
}

impl Line {
    /// As a line of a log: `Dec 17 12:20:53 n1 info: Resource web started on n3. (rc=0, 0.118 s)`
    pub fn logged(&self, wall_ms: u64, node: &str) -> String {
        let time = i64::try_from(wall_ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
        let time = time.unwrap_or_default().to_zoned(rhapsody_cib::time::zone());
        format!("{} {node} {}: {}", time.strftime("%b %e %H:%M:%S"), self.priority.as_str(), self.text)
    }
}

/// Every line is created here, so that its text is escaped and no value in an event can forge another line.
fn line(priority: Priority, text: impl Into<String>) -> Line {
    Line { priority, text: printable::line(&text.into()).into_owned() }
}

/// The formatter of one node's events, with the state that later lines depend on.
#[derive(Debug, Default)]
pub struct Story {
    members: BTreeSet<String>,
    /// Nodes that announced their shutdown.
    leaving: BTreeSet<String>,
    /// Nodes whose fencing the DC has reported already.
    fenced: BTreeSet<String>,
    quorate: Option<bool>,
    dc: Option<String>,
    /// A configuration change has been logged, so the `Command` event that follows it needs no line.
    changed: bool,
    failovers: Tracker,
    /// The last failover whose end was logged.
    ended: Option<Failover>,
    /// See [`Story::take_withdrawn`].
    withdrawn: Option<(String, Line)>,
}

/// Whether [`Story`] or the failover tracker uses an event; the others need not be sent.
pub fn concerns(event: &Event) -> bool {
    match event.data() {
        data @ (EventData::OperationStarted { .. } | EventData::OperationDone { .. }) => {
            operation::summary(&data).is_some()
        }
        data @ EventData::Attribute { .. } => attribute_line(&data).is_some(),
        EventData::ConfigVersion { num_updates, .. } => num_updates.is_none(),
        EventData::TransitionAborted { .. } | EventData::UnknownAction { .. } | EventData::ViewFailed {} => {
            false
        }
        _ => true,
    }
}

impl Story {
    /// Processes an event from another node's journal. It produces no line, but may be part of a failover.
    pub fn overhear(&mut self, event: &Event) {
        match event.data() {
            EventData::FenceSucceeded { node, .. } | EventData::FenceConfirmed { node } => {
                _ = self.fenced.insert(node)
            }
            data if matches!(data.topic(), Topic::Resource | Topic::Transition) => {
                _ = self.failovers.observe(event)
            }
            _ => {}
        }
    }

    /// Returns the lines for the next event, usually one or none.
    pub fn tell(&mut self, event: &Event) -> Vec<Line> {
        let data = event.data();
        let ends_transition = matches!(data, EventData::TransitionEnded { .. });
        let mut lines = match data {
            EventData::ViewInstalled { members, before, anew, .. } => {
                self.view_lines(members, before, anew.unwrap_or_default())
            }
            EventData::OperationStarted { .. } | EventData::OperationDone { .. } => {
                operation::summary(&data).into_iter().chain(operation::stderr(&data)).collect()
            }
            data => Vec::from_iter(self.single_line(data, &event.text)),
        };
        // A failover's end is logged only at the end of a transition, because only that event gives its true time.
        self.failovers.expire(event.wall_ms);
        for failover in self.failovers.observe(event) {
            match failover.duration_ms {
                None => {
                    lines.extend(self.correct_last_failover(&failover));
                    lines.push(line(Priority::Notice, format!("Start fail-over: {}.", failover.reason())))
                }
                Some(_) if ends_transition => lines.push(failover_end_line(self.ended.insert(failover))),
                Some(_) => {}
            }
        }
        lines
    }

    /// If the last event has disproved an earlier line, returns that line's text and its replacement. It is for callers
    /// that can still edit their output; [`Story::tell`] also returns a correcting line for those that cannot.
    pub fn take_withdrawn(&mut self) -> Option<(String, Line)> {
        self.withdrawn.take()
    }

    /// If `next` shows that a resource of the last failover did not stay up, corrects that failover's line and returns
    /// a line that reports it.
    fn correct_last_failover(&mut self, next: &Failover) -> Option<Line> {
        let ended = self.ended.as_mut()?;
        let before = failover_end_line(ended).text;
        ended.note_relapse(next).then_some(())?;
        self.withdrawn = Some((before, failover_end_line(ended)));
        let (resource, node) = (next.resource.as_ref()?, &next.node);
        Some(line(
            Priority::Error,
            format!("Resource {resource} did not stay up on {node}, so it was not recovered."),
        ))
    }

    /// The line for an event that has at most one. `text` is the event's own text from the journal.
    fn single_line(&mut self, data: EventData, text: &str) -> Option<Line> {
        use Priority::{Error, Info, Notice, Warning};
        let as_written = |priority| line(priority, sentence(text));
        Some(match data {
            EventData::Started { .. } => {
                *self = Story::default();
                line(Notice, "The cluster starts on this node.")
            }
            EventData::PeerSuspected { node, ended_by, .. } => line(
                Warning,
                match ended_by {
                    Some(Detection::PowerOff) => {
                        format!("Node {node} does not answer, and its power is off.")
                    }
                    Some(Detection::NewBoot) => {
                        format!("Node {node} has rebooted without leaving the cluster.")
                    }
                    Some(Detection::Timeout) | None => format!("Node {node} does not answer."),
                },
            ),
            EventData::PowerCheck { .. } => line(Info, format!("Node {text}.")),
            EventData::Left { node } => {
                self.leaving.insert(node);
                return None;
            }
            EventData::Quorum { quorate, .. } if self.quorate == Some(quorate) => return None,
            EventData::Quorum { quorate, .. } => {
                self.quorate = Some(quorate);
                if quorate {
                    line(Notice, "The cluster has quorum.")
                } else {
                    line(Warning, "The cluster has no quorum.")
                }
            }
            EventData::Dc { node } if self.dc.as_ref() == Some(&node) => return None,
            EventData::Dc { node } => line(Info, format!("Node {} is the DC.", self.dc.insert(node))),
            EventData::Change { user, changes, .. } => {
                self.changed = true;
                line(Info, format!("User {user} changed the configuration: {changes}."))
            }
            EventData::Command { .. } if std::mem::take(&mut self.changed) => return None,
            EventData::Command { user, command } => line(Info, format!("User {user} ran {command}.")),
            EventData::Attribute { .. } => return attribute_line(&data),
            EventData::ConfigDamaged
            | EventData::ConfigUnreadable {}
            | EventData::Disk { ok: false }
            | EventData::SchedulerFailed {} => as_written(Error),
            EventData::CallRefused { .. }
            | EventData::ConfigConflict { .. }
            | EventData::ConfigForced {}
            | EventData::JoinRefused { .. }
            | EventData::Link { up: false, .. }
            | EventData::Lost { .. }
            | EventData::OperationLost { .. }
            | EventData::PowerDevice { trusted: None | Some(false), .. }
            | EventData::Stalled { .. }
            | EventData::WrongAuthkey {} => as_written(Warning),
            // A new version is logged by its `Change` event, and a failed view is retried at once.
            EventData::ConfigVersion { .. } | EventData::PowerDevice { .. } | EventData::ViewFailed {} => {
                return None;
            }
            _ if data.topic() == Topic::Transition => return None,
            _ if data.topic() == Topic::Fence => return self.fence_line(data, text),
            _ => as_written(Notice),
        })
    }

    fn view_lines(
        &mut self,
        members: Vec<String>,
        before: Option<Vec<String>>,
        restarted: Vec<String>,
    ) -> Vec<Line> {
        let previous = std::mem::replace(&mut self.members, BTreeSet::from_iter(members));
        // A reader that starts at this event has not seen the previous view.
        let mut before = before.map_or(previous, BTreeSet::from_iter);
        let mut lines = Vec::new();
        for node in before.iter().filter(|node| restarted.contains(*node) || !self.members.contains(*node)) {
            lines.push(if self.leaving.remove(node) {
                line(Priority::Notice, format!("Node {node} has left the cluster."))
            } else if restarted.contains(node) {
                // Its resources kept running.
                line(Priority::Warning, format!("The core of node {node} was restarted."))
            } else {
                line(Priority::Warning, format!("Node {node} is lost."))
            });
        }
        before.retain(|node| !restarted.contains(node));
        for node in self.members.difference(&before) {
            self.leaving.remove(node);
            lines.push(line(Priority::Notice, format!("Node {node} is online.")));
        }
        lines
    }

    fn fence_line(&mut self, data: EventData, text: &str) -> Option<Line> {
        use Priority::{Error, Notice, Warning};
        Some(match data {
            EventData::FenceStarted { action, .. } | EventData::FenceSucceeded { action, .. }
                if action == "on" =>
            {
                line(Notice, sentence(text))
            }
            EventData::FenceStarted { node, action, reason, .. } => {
                let reason = reason.filter(|reason| !reason.is_empty());
                let reason = reason.map(|reason| format!(": {reason}")).unwrap_or_default();
                line(Warning, format!("Node {node} is to be fenced ({action}){reason}."))
            }
            EventData::FenceSucceeded { node, device, action, exec_ms } => {
                let text = format!("Node {node} was fenced by {device}. ({action}, {})", seconds(exec_ms));
                self.fenced.insert(node);
                line(Notice, text)
            }
            EventData::FenceConfirmed { node } => {
                self.fenced.insert(node);
                line(Notice, sentence(text))
            }
            EventData::Fenced { node } if self.fenced.remove(&node) => return None,
            EventData::Fenced { node } => line(Notice, format!("Node {node} was fenced.")),
            EventData::FenceHistoryCleaned { .. } => line(Notice, sentence(text)),
            _ if data.is_failure() => line(Error, sentence(text)),
            _ => line(Warning, sentence(text)),
        })
    }
}

fn failover_end_line(failover: &Failover) -> Line {
    let (duration, locations) = (seconds(failover.duration_ms.unwrap_or(0)), failover.places());
    let locations = if locations.is_empty() { locations } else { format!(": {locations}") };
    if failover.not_recovered.is_empty() {
        return line(Priority::Notice, format!("Fail-over is complete after {duration}{locations}."));
    }
    let missing = Vec::from_iter(failover.not_recovered.clone()).join(", ");
    line(
        Priority::Error,
        format!(
            "Fail-over has ended after {duration} without recovering {missing}{}.",
            locations.replacen(':', "; running:", 1)
        ),
    )
}

/// The line for a changed node attribute. The cluster's own attributes have none, because they follow from events that
/// have one.
fn attribute_line(data: &EventData) -> Option<Line> {
    let EventData::Attribute { node, name, value, threshold } = data else { return None };
    if let Some(notice) = notice::Notice::read(node, name, value.as_deref()) {
        let priority = if value.is_some() { Priority::Warning } else { Priority::Info };
        return Some(line(priority, sentence(&notice.text)));
    }
    let is_internal = ["fail-count-", "last-failure-", "#"].iter().any(|prefix| name.starts_with(prefix));
    if is_internal || matches!(name.as_str(), "shutdown" | "probe_complete") {
        return None;
    }
    let state = format!("Attribute {name} of node {node} is {}", value.as_deref().unwrap_or("gone"));
    Some(match threshold {
        Some(threshold) => {
            line(Priority::Warning, format!("{state}, which bans resources from it. ({threshold})"))
        }
        None => line(Priority::Info, format!("{state}.")),
    })
}

/// Capitalizes the text and adds a full stop. A first word that looks like a name, such as `n1`, is not capitalized.
fn sentence(text: &str) -> String {
    let mut letters = text.chars();
    let first_word = text.split(' ').next().unwrap_or_default();
    let is_word = first_word.chars().all(|c| c.is_ascii_lowercase());
    let capital = letters.next().filter(|_| is_word).map(|first| first.to_ascii_uppercase());
    let rest = if capital.is_some() { letters.as_str() } else { text };
    format!("{}{}.", capital.map(String::from).unwrap_or_default(), rest.trim_end_matches('.'))
}

pub(crate) fn seconds(ms: u64) -> String {
    format!("{}.{:03} s", ms / 1000, ms % 1000)
}

#[cfg(test)]
mod tests;
