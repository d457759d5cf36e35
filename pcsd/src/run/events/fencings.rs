//! Follows the journal for the causes of fencings, and for nodes that one failed stop gets fenced again and again.
//!
//! Fencing erases a node's status, but every member's journal keeps its operations.

use rhapsody_reports::core::{Detection, Event, EventData, FenceEvent, FenceState};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A node that has stayed for this long after its return has not booted into the failure.
pub const BOOT_MS: u64 = 3_600_000;
/// The journal's time of a fencing differs from the history's by no more than this.
pub const SKEW_S: u64 = 5;
/// A DC cannot record its own fencing. Its successor does, at most this much later.
const LATE_S: u64 = 30;
/// As many as the fencing history has.
const CAUSES_MAX: usize = 100;
const REASON_CHARS_MAX: usize = 200;
/// The `op-status` of an operation that has timed out.
const TIMED_OUT: i32 = 2;

#[derive(Default)]
pub struct Record {
    /// By node.
    stays: BTreeMap<String, Stay>,
    failed_stops: Vec<FailedStop>,
    /// The nodes that have left the view, and have not been fenced or returned since.
    absent: BTreeSet<String>,
    /// The newest comes first.
    causes: VecDeque<Cause>,
}

/// What has happened on a node since it was last fenced.
#[derive(Default)]
struct Stay {
    /// The time of its first operation.
    began_ms: u64,
    /// The agent's last words about a failure of each resource. A stop that fails after it often has none.
    complaints: BTreeMap<String, String>,
}

/// A primitive whose stop has failed on a node.
#[derive(Clone, Default)]
pub struct FailedStop {
    pub node: String,
    /// Without an instance number.
    pub resource: String,
    /// The agent's words. They may have secrets.
    pub reason: String,
    /// How often in a row it was followed by the fencing of the node.
    pub fencings: u32,
    /// The time of the first of those.
    pub began_ms: u64,
    /// The time of the last of those.
    pub fenced_ms: u64,
    /// When the node joined after that.
    pub returned_ms: Option<u64>,
    /// The resource's last operation on the node has succeeded.
    pub has_recovered: bool,
    /// Neither a fencing nor a successful operation has followed the stop.
    is_open: bool,
}

struct Cause {
    node: String,
    time_s: u64,
    text: String,
}

impl Record {
    pub fn failed_stops(&self) -> &[FailedStop] {
        &self.failed_stops
    }

    pub fn observe(&mut self, event: &Event) {
        match event.data() {
            data @ EventData::OperationDone { .. } => self.on_result(data, event.wall_ms),
            EventData::Fenced { node } => self.on_fenced(node, event.wall_ms),
            // The journal shows only a new boot of a DC that was back before it was missed.
            EventData::PeerSuspected { node, ended_by: Some(Detection::NewBoot), .. }
                if self.failed_stops.iter().any(|stop| stop.node == node && stop.is_open) =>
            {
                self.on_fenced(node, event.wall_ms)
            }
            EventData::ViewInstalled { members, before, .. } => {
                self.absent.extend(before.unwrap_or_default());
                self.absent.retain(|node| !members.contains(node));
                for stop in &mut self.failed_stops {
                    stop.returned_ms =
                        members.contains(&stop.node).then(|| stop.returned_ms.unwrap_or(event.wall_ms));
                }
            }
            EventData::Started { .. } => {
                for stop in &mut self.failed_stops {
                    stop.is_open = false;
                }
            }
            _ => {}
        }
    }

    fn on_result(&mut self, data: EventData, now_ms: u64) {
        let EventData::OperationDone { node, resource, operation, rc, status, failed, reason, .. } = data
        else {
            return;
        };
        let resource = resource.split(':').next().unwrap_or_default();
        let stay =
            self.stays.entry(node.clone()).or_insert_with(|| Stay { began_ms: now_ms, ..Stay::default() });
        let is_started = !failed && matches!(operation.as_str(), "start" | "promote" | "migrate_from");
        if is_started {
            stay.complaints.remove(resource);
        } else if let Some(reason) = reason.filter(|reason| failed && !reason.is_empty()) {
            stay.complaints.insert(resource.to_owned(), reason);
        }
        for stop in self.failed_stops.iter_mut().filter(|stop| stop.resource == resource) {
            if stop.node == node && operation != "notify" {
                stop.has_recovered = !failed;
                stop.is_open &= failed;
                if operation == "stop" && !failed {
                    stop.fencings = 0;
                }
            }
        }
        if operation == "stop" && failed {
            let reason = match stay.complaints.get(resource) {
                _ if status == Some(TIMED_OUT) => "timed out".to_owned(),
                Some(words) => words.trim_end_matches('.').to_owned(),
                None => format!("exit code {rc}"),
            };
            let stop = self.failed_stop(&node, resource);
            (stop.reason, stop.is_open) = (reason, true);
        }
    }

    fn failed_stop(&mut self, node: &str, resource: &str) -> &mut FailedStop {
        let known = self.failed_stops.iter().position(|stop| stop.node == node && stop.resource == resource);
        let index = known.unwrap_or_else(|| {
            let (node, resource) = (node.to_owned(), resource.to_owned());
            self.failed_stops.push(FailedStop { node, resource, ..FailedStop::default() });
            self.failed_stops.len() - 1
        });
        &mut self.failed_stops[index]
    }

    fn on_fenced(&mut self, node: String, now_ms: u64) {
        let stay = self.stays.remove(&node);
        let was_long = stay.as_ref().is_some_and(|stay| now_ms.saturating_sub(stay.began_ms) > BOOT_MS);
        let mut cause = self.absent.remove(&node).then(|| "the node has left the membership".to_owned());
        for stop in self.failed_stops.iter_mut().filter(|stop| stop.node == node) {
            if was_long {
                stop.fencings = 0;
            }
            if std::mem::take(&mut stop.is_open) {
                if stop.fencings == 0 {
                    stop.began_ms = now_ms;
                }
                stop.fencings = stop.fencings.saturating_add(1);
                (stop.fenced_ms, stop.returned_ms) = (now_ms, None);
                cause = Some(format!("the stop of {} has failed there ({})", stop.resource, stop.reason));
            }
        }
        if let Some(text) = cause {
            self.causes.push_front(Cause { node, time_s: now_ms / 1000, text });
            self.causes.truncate(CAUSES_MAX);
        }
    }

    /// The cause of a successful fencing, as far as the journal shows it.
    pub fn cause(&self, fencing: &FenceEvent) -> Option<&str> {
        let completed = fencing.completed.filter(|_| fencing.state == FenceState::Success)?.unsigned_abs();
        let distance = |cause: &&Cause| cause.time_s.abs_diff(completed);
        let span = completed.saturating_sub(SKEW_S)..=completed.saturating_add(LATE_S);
        let near =
            self.causes.iter().filter(|cause| cause.node == fencing.target && span.contains(&cause.time_s));
        near.min_by_key(distance).map(|cause| cause.text.as_str())
    }
}

/// Prepares an agent's words for one line of a message.
pub fn quote(words: &str, secrets: &BTreeSet<String>) -> String {
    let words = rhapsody_cib::secrets::scrub(words.to_owned(), secrets).replace(char::is_control, " ");
    words.chars().take(REASON_CHARS_MAX).collect()
}
