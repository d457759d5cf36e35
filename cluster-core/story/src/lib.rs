//! The cluster's journal as people read it: one short line an event, in whole sentences.
//!
//! The journal (`rhapsody_protocol::Event`) has every step with its fields; most are of interest only
//! to whoever looks for a fault. [`Story`] tells what an operator is asked about in the morning. The
//! system's journal, the `logfile` of corosync.conf and `rhapsody log` all have their lines from here.

mod failover;
mod operation;

use failover::Failover;
use jiff::Timestamp;
use rhapsody_protocol::Event;
use rhapsody_text::printable;
use serde_json::Value;
use std::collections::BTreeSet;

/// Syslog's levels, as far as they are used.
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

/// Every line is made here, so that no value in an event can begin a line of its own.
fn line(priority: Priority, text: impl Into<String>) -> Line {
    Line { priority, text: printable::line(&text.into()).into_owned() }
}

/// What was told so far, as far as it matters for what comes next.
#[derive(Debug, Default)]
pub struct Story {
    members: BTreeSet<String>,
    /// They said that they would go.
    leaving: BTreeSet<String>,
    /// Their fencing was told by who ordered it.
    fenced: BTreeSet<String>,
    quorate: Option<bool>,
    dc: Option<String>,
    /// What the next command did was told.
    changed: bool,
    failover: Failover,
}

pub(crate) fn text<'a>(event: &'a Event, name: &str) -> &'a str {
    event.fields.get(name).and_then(Value::as_str).unwrap_or_default()
}

pub(crate) fn number(event: &Event, name: &str) -> Option<u64> {
    event.fields.get(name).and_then(Value::as_u64)
}

/// Whether [`Story`] makes anything of an event; the others need not travel.
pub fn concerns(event: &Event) -> bool {
    match event.code.as_str() {
        "operation" => operation::concerns(event),
        "transition" => matches!(text(event, "phase"), "start" | "failed" | "end"),
        "attribute" => attribute(event).is_some(),
        "view" => false,
        "config" => event.fields.get("epoch").is_none(),
        _ => true,
    }
}

impl Story {
    /// What another node did: it is told there, but a fail-over may begin or end with it.
    pub fn overhear(&mut self, event: &Event) {
        match event.code.as_str() {
            "operation" => drop(self.failover.operation(event)),
            "fence" if matches!(text(event, "result"), "ok" | "confirmed") => {
                self.fenced.insert(text(event, "node").to_owned());
            }
            _ => {}
        }
    }

    /// The lines for the next event: mostly one, or none.
    pub fn tell(&mut self, event: &Event) -> Vec<Line> {
        use Priority::{Error, Info, Notice, Warning};
        let node = text(event, "node");
        let flag = |name: &str| event.fields.get(name).and_then(Value::as_bool);
        let said = || sentence(&event.text);
        let one = match event.code.as_str() {
            "view_installed" => return self.view(event),
            "operation" => {
                let lines = operation::tell(event);
                return lines
                    .into_iter()
                    .chain(operation::stderr(event))
                    .chain(self.failover.operation(event))
                    .collect();
            }
            "transition" => return self.failover.transition(event).into_iter().collect(),
            "fence" => self.fence(event),
            "started" => {
                // Another life: nothing of the one before counts.
                *self = Story::default();
                Some(line(Notice, "The cluster starts on this node."))
            }
            "peer_suspected" => Some(line(
                Warning,
                match text(event, "ended_by") {
                    "power_off" => format!("Node {node} does not answer, and its power is off."),
                    "new_boot" => format!("Node {node} has rebooted without leaving the cluster."),
                    _ => format!("Node {node} does not answer."),
                },
            )),
            "power_check" => Some(line(Info, format!("Node {}.", event.text))),
            "power_device" => (flag("trusted") != Some(true)).then(|| line(Warning, said())),
            "left" => {
                self.leaving.insert(node.to_owned());
                None
            }
            "quorum" => match flag("quorate") {
                None => Some(line(Notice, said())),
                Some(quorate) if self.quorate == Some(quorate) => None,
                Some(quorate) => {
                    self.quorate = Some(quorate);
                    Some(match quorate {
                        true => line(Notice, "The cluster has quorum."),
                        false => line(Warning, "The cluster has no quorum."),
                    })
                }
            },
            "dc" if self.dc.as_deref() == Some(node) => None,
            "dc" => {
                self.dc = Some(node.to_owned());
                Some(line(Info, format!("Node {node} is the DC.")))
            }
            "fenced" => (!self.fenced.remove(node)).then(|| line(Notice, format!("Node {node} was fenced."))),
            "change" => {
                self.changed = true;
                let (user, changes) = (text(event, "user"), text(event, "changes"));
                Some(line(Info, format!("User {user} changed the configuration: {changes}.")))
            }
            "command" if std::mem::take(&mut self.changed) => None,
            "command" => {
                Some(line(Info, format!("User {} ran {}.", text(event, "user"), text(event, "command"))))
            }
            "attribute" => {
                self.failover.attribute(event);
                attribute(event)
            }
            // The change itself was told.
            "config" if event.fields.get("epoch").is_some() => None,
            "config_damaged" | "config" if flag("forced") != Some(true) => Some(line(Error, said())),
            "disk" if flag("ok") == Some(false) => Some(line(Error, said())),
            "link" if flag("up") == Some(false) => Some(line(Warning, said())),
            "config_conflict" | "config" | "late" | "lost" | "refused" => Some(line(Warning, said())),
            // Tried again at once.
            "view" => None,
            _ => Some(line(Notice, said())),
        };
        one.into_iter().collect()
    }

    fn view(&mut self, event: &Event) -> Vec<Line> {
        let names = |field: &str| -> BTreeSet<String> {
            let names = event.fields.get(field).and_then(Value::as_array).into_iter().flatten();
            names.filter_map(Value::as_str).map(str::to_owned).collect()
        };
        let mut before = std::mem::replace(&mut self.members, names("members"));
        // Whoever reads on from here has not heard who was there.
        if event.fields.get("before").is_some() {
            before = names("before");
        }
        let anew = names("anew");
        let mut lines = Vec::new();
        for node in before.iter().filter(|node| anew.contains(*node) || !self.members.contains(*node)) {
            if self.leaving.remove(node) {
                lines.push(line(Priority::Notice, format!("Node {node} has left the cluster.")));
            } else if anew.contains(node) {
                // What it runs went on.
                lines.push(line(Priority::Warning, format!("The core of node {node} was restarted.")));
            } else {
                lines.push(line(Priority::Warning, format!("Node {node} is lost.")));
                lines.extend(self.failover.begins(event.wall_ms, &format!("node {node} is lost")));
            }
        }
        before.retain(|node| !anew.contains(node));
        for node in self.members.difference(&before) {
            self.leaving.remove(node);
            lines.push(line(Priority::Notice, format!("Node {node} is online.")));
        }
        lines
    }

    fn fence(&mut self, event: &Event) -> Option<Line> {
        let (node, action) = (text(event, "node"), text(event, "action"));
        Some(match (text(event, "phase"), text(event, "result")) {
            ("start", _) | (_, "ok") if action == "on" => line(Priority::Notice, sentence(&event.text)),
            ("start", _) => {
                let why = match text(event, "reason") {
                    "" => String::new(),
                    reason => format!(": {reason}"),
                };
                line(Priority::Warning, format!("Node {node} is to be fenced ({action}){why}."))
            }
            (_, "ok") => {
                self.fenced.insert(node.to_owned());
                let took = seconds(number(event, "exec_ms").unwrap_or(0));
                let device = text(event, "device");
                line(Priority::Notice, format!("Node {node} was fenced by {device}. ({action}, {took})"))
            }
            (_, "failed") => line(Priority::Error, sentence(&event.text)),
            (_, "confirmed") => {
                self.fenced.insert(node.to_owned());
                line(Priority::Notice, sentence(&event.text))
            }
            _ => line(Priority::Warning, sentence(&event.text)),
        })
    }
}

/// Those of agents and administrators; the cluster's own go with what was told already.
fn attribute(event: &Event) -> Option<Line> {
    let (node, name) = (text(event, "node"), text(event, "name"));
    let own = ["fail-count-", "last-failure-", "#"].iter().any(|own| name.starts_with(own));
    if own || matches!(name, "shutdown" | "probe_complete") {
        return None;
    }
    if let Some(threshold) = event.fields.get("threshold").and_then(Value::as_str) {
        let value = text(event, "value");
        let text = format!(
            "Attribute {name} of node {node} is {value}, which bans resources from it. ({threshold})"
        );
        return Some(line(Priority::Warning, text));
    }
    let text = match event.fields.get("value").and_then(Value::as_str) {
        Some(value) => format!("Attribute {name} of node {node} is {value}."),
        None => format!("Attribute {name} of node {node} is gone."),
    };
    Some(line(Priority::Info, text))
}

/// With a capital letter and a full stop. Names at its beginning stay as they are written.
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
