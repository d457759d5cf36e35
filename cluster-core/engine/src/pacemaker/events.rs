//! Describes how two states of the CIB differ, with the events of the embedded core's journal.

use crate::node_state;
use rhapsody_api::core::{Event, EventData};
use rhapsody_cib::{Cib, Document, Element, Version};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of elements that the description of a change names.
const CHANGES_MAX: usize = 5;
/// The `op-status` of an operation that is still running.
const PENDING: i64 = -1;
// OCF exit codes.
pub const OCF_SUCCESS: i32 = 0;
pub const OCF_ERR_GENERIC: i32 = 1;
pub const OCF_NOT_RUNNING: i32 = 7;
pub const OCF_RUNNING_PROMOTED: i32 = 8;

/// The facts of one CIB version from which events are derived.
pub struct CibState {
    pub version: Version,
    quorate: bool,
    dc: Option<String>,
    online: BTreeSet<String>,
    /// Nodes that have announced their shutdown.
    leaving: BTreeSet<String>,
    /// Nodes that are lost, and not yet known to be down.
    unclean: BTreeSet<String>,
    /// The transient attributes, keyed by node and name.
    attributes: BTreeMap<(String, String), String>,
    /// This is a set because the CIB records a failed operation twice.
    operations: BTreeSet<Operation>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Operation {
    node: String,
    call_id: i64,
    resource: String,
    task: String,
    interval_ms: i64,
    status: i64,
    rc: i32,
    target_rc: i32,
    exec_ms: i64,
    reason: String,
}

impl CibState {
    pub fn has_pending(&self) -> bool {
        self.operations.iter().any(|operation| operation.status == PENDING)
    }

    pub fn new(cib: &Cib) -> CibState {
        let names = |matches: &dyn Fn(Element) -> bool| {
            node_state::all(cib)
                .filter(|(_, state)| matches(*state))
                .map(|(name, _)| name.to_owned())
                .collect()
        };
        let (mut attributes, mut operations) = (BTreeMap::new(), BTreeSet::new());
        for (node, state) in node_state::all(cib) {
            for (name, value) in node_state::attributes(cib, state) {
                attributes.insert((node.to_owned(), name.to_owned()), value.to_owned());
            }
            let entries = cib.descendants(state).filter(|entry| cib.name(*entry) == "lrm_rsc_op");
            operations.extend(entries.map(|entry| Operation::read(cib, node, entry)));
        }
        let is_leaving = |state| {
            cib.attr(state, "expected") == Some("down")
                || node_state::attributes(cib, state).any(|(name, value)| name == "shutdown" && value != "0")
        };
        CibState {
            version: cib.version(),
            quorate: cib.have_quorum(),
            dc: node_state::dc(cib).map(str::to_owned),
            online: names(&|state| node_state::is_online(cib, state)),
            unclean: names(&|state| {
                !node_state::is_online(cib, state)
                    && cib.attr(state, "expected") == Some("member")
                    && !is_leaving(state)
            }),
            leaving: names(&is_leaving),
            attributes,
            operations,
        }
    }
}

impl Operation {
    fn read(cib: &Cib, node: &str, entry: Element) -> Operation {
        let text = |name| cib.attr(entry, name).unwrap_or_default();
        let number = |name| text(name).parse().unwrap_or(0);
        Operation {
            node: node.to_owned(),
            call_id: number("call-id"),
            resource: cib
                .parent(entry)
                .and_then(|resource| cib.attr(resource, "id"))
                .unwrap_or_default()
                .to_owned(),
            task: text("operation").to_owned(),
            interval_ms: number("interval"),
            status: number("op-status"),
            rc: text("rc-code").parse().unwrap_or(0),
            // The transition key is `action:transition:target_rc:uuid`.
            target_rc: text("transition-key").split(':').nth(2).and_then(|rc| rc.parse().ok()).unwrap_or(0),
            exec_ms: number("exec-time"),
            reason: text("exit-reason").to_owned(),
        }
    }

    fn event(&self) -> Event {
        let Operation { node, resource, task, interval_ms, rc, target_rc, .. } = self;
        let (operation, interval_ms) = (task.clone(), u64::try_from(*interval_ms).ok());
        let (node, resource) = (node.clone(), resource.clone());
        if self.status == PENDING {
            let text = format!("{task} of {resource} begins on {node}");
            return Event::new(
                text,
                EventData::OperationStarted { node, resource, operation, interval_ms, view: None },
            );
        }
        let is_probe_result = task == "monitor"
            && interval_ms == Some(0)
            && matches!(*rc, OCF_SUCCESS | OCF_NOT_RUNNING | OCF_RUNNING_PROMOTED);
        Event::new(
            format!("{task} of {resource} on {node} returned {rc}"),
            EventData::OperationDone {
                node,
                resource,
                operation,
                interval_ms,
                rc: *rc,
                target_rc: Some(*target_rc),
                status: None,
                exec_ms: u64::try_from(self.exec_ms).ok(),
                failed: rc != target_rc && !is_probe_result,
                reason: Some(self.reason.clone()),
                stderr: None,
            },
        )
    }
}

pub fn command(user: &str, command: &str) -> Event {
    Event::new(
        format!("{user}: {command}"),
        EventData::Command { user: user.to_owned(), command: command.to_owned() },
    )
}

pub fn attribute(node: &str, name: &str, value: Option<&str>) -> Event {
    let text = format!("{name} of {node} is {}", value.unwrap_or("deleted"));
    let (node, name, value) = (node.to_owned(), name.to_owned(), value.map(str::to_owned));
    Event::new(text, EventData::Attribute { node, name, value, threshold: None })
}

pub fn quorum(quorate: bool) -> Event {
    let text = if quorate { "quorum gained" } else { "quorum lost" };
    Event::new(text, EventData::Quorum { quorate, votes: None, needed: None })
}

pub fn dc(node: &str) -> Event {
    Event::new(format!("{node} is the DC"), EventData::Dc { node: node.to_owned() })
}

pub fn transition_started(text: &str) -> Event {
    Event::new(text, EventData::TransitionStarted { transition: None, actions: None })
}

pub fn transition_ended(text: &str) -> Event {
    Event::new(text, EventData::TransitionEnded { transition: None, left_over: None })
}

pub fn left(node: &str) -> Event {
    Event::new(format!("{node} leaves"), EventData::Left { node: node.to_owned() })
}

pub fn view(before: &BTreeSet<String>, members: &BTreeSet<String>) -> Event {
    let members: Vec<String> = members.iter().cloned().collect();
    let before = Some(before.iter().cloned().collect());
    Event::new(
        format!("members: {}", members.join(" ")),
        EventData::ViewInstalled { view: None, members, before, anew: None, dc: None, version: None },
    )
}

/// The event for a configuration change. It names the elements but omits their values, which may be secrets.
pub fn change(user: Option<&str>, diff: Option<&Document>) -> Event {
    let describe = |diff: &Document, change: Element| {
        let path = diff.attr(change, "path")?.strip_prefix("/cib/configuration")?;
        let created = diff.children(change).find_map(|child| diff.attr(child, "id"));
        Some(format!("{} {}", diff.attr(change, "operation")?, created.unwrap_or(last_id(path))))
    };
    let descriptions = diff
        .into_iter()
        .flat_map(|diff| diff.children(diff.root()).filter_map(move |change| describe(diff, change)));
    let changes: Vec<String> = descriptions.take(CHANGES_MAX).collect();
    let changes = if changes.is_empty() { "a new version".to_owned() } else { changes.join(", ") };
    let user = user.unwrap_or("(unknown)");
    Event::new(
        format!("{user}: {changes}"),
        EventData::Change { user: user.to_owned(), version: None, changes },
    )
}

/// The last id in a path such as `/resources/primitive[@id='a']`, or the path itself if it has no id.
pub fn last_id(path: &str) -> &str {
    path.rsplit('\'').nth(1).unwrap_or(path.trim_start_matches('/'))
}

/// The events that lead from `old` to `new`. There is always at least one, so that subscribers notice every change.
pub fn between(old: &CibState, new: &CibState) -> Vec<Event> {
    let mut events = Vec::new();
    if old.online != new.online {
        events.extend(
            old.online
                .difference(&new.online)
                .filter(|node| old.leaving.contains(*node))
                .map(|node| left(node)),
        );
        events.push(view(&old.online, &new.online));
    }
    for node in old.unclean.intersection(&new.leaving).filter(|node| !new.online.contains(*node)) {
        events.push(Event::new(format!("{node} was fenced"), EventData::Fenced { node: node.clone() }));
    }
    if old.quorate != new.quorate {
        events.push(quorum(new.quorate));
    }
    events.extend(new.dc.as_deref().filter(|_| old.dc != new.dc).map(dc));
    events.extend(new.operations.difference(&old.operations).map(Operation::event));
    for key in old.attributes.keys().chain(new.attributes.keys()).collect::<BTreeSet<_>>() {
        let value = new.attributes.get(key);
        if old.attributes.get(key) != value {
            events.push(attribute(&key.0, &key.1, value.map(String::as_str)));
        }
    }
    if events.is_empty() || old.version.base() != new.version.base() {
        let Version { admin_epoch, epoch, num_updates } = new.version;
        let data =
            EventData::ConfigVersion { admin_epoch, epoch, digest: None, num_updates: Some(num_updates) };
        events.push(Event::new(format!("the CIB is at {}", new.version), data));
    }
    events
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn state(attributes: &str, history: &str) -> CibState {
        let text = format!(
            "<cib><configuration/><status><node_state id='1' uname='n1' crmd='online' {attributes}>\
             <lrm><lrm_resources><lrm_resource id='a'>{history}</lrm_resource></lrm_resources></lrm></node_state></status></cib>"
        );
        CibState::new(&Cib::parse(&text).unwrap())
    }

    #[test]
    fn a_failure_is_reported_once_and_a_probe_result_is_not_a_failure() {
        for (interval, failed) in [(2000, true), (0, false)] {
            let entry = format!(
                "<lrm_rsc_op operation='monitor' interval='{interval}' rc-code='7' transition-key='3:0:0:u'/>"
            );
            let events = between(&state("", ""), &state("", &entry.repeat(2)));
            assert_eq!(events.len(), 1);
            assert_eq!(
                (&events[0].fields["resource"], &events[0].fields["failed"]),
                (&json!("a"), &json!(failed))
            );
        }
    }

    #[test]
    fn a_shutdown_differs_from_a_loss() {
        let codes = |before: &str| -> Vec<String> {
            between(&state(before, ""), &state("in_ccm='false'", ""))
                .into_iter()
                .map(|event| event.code)
                .collect()
        };
        assert_eq!(codes("in_ccm='true'"), ["view_installed"]);
        assert_eq!(codes("in_ccm='true' expected='down'"), ["left", "view_installed"]);
        assert_eq!(codes("in_ccm='false'"), ["config"]);
    }
}
