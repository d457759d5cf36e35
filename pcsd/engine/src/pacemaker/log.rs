//! Reads events from Pacemaker's detail log, which is complete even for times when pcsd was not running.
//!
//! Its messages are not a stable interface. Errors are passed on as they are; other unknown lines are skipped.

use super::events::{self, OCF_ERR_GENERIC, OCF_NOT_RUNNING, OCF_RUNNING_PROMOTED, OCF_SUCCESS};
use super::log_line::{Line, capture};
use crate::{files, journal, node_state};
use rhapsody_reports::core::{Event, EventData};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::path::Path;

// Texts by which lines of pacemaker-based are recognised.
const DIFF_BEGINS: &str = "\tinfo: Diff: --- ";
const CIB_REQUEST_ENDS: &str = ": Completed cib_";
const CIB_REQUEST_SUCCEEDED: &str = "(rc=0,";

/// Pacemaker's rule for logrotate keeps 99 files of up to 100 MB, which would take minutes to read.
const FILES_MAX: usize = 4;
/// A file is converted in pieces of about this size.
const PIECE_BYTES: usize = 1 << 20;

/// Like [`journal::visit`], for Pacemaker's log.
pub fn visit(log: &Path, period: &RangeInclusive<u64>, visit: &mut dyn FnMut(Event)) -> Vec<String> {
    let mut paths = journal::files(log);
    paths.retain(|path| journal::is_written_since(path, *period.start()));
    if let Some(last) =
        paths.iter().position(|path| files::modified(path).is_some_and(|at| at > *period.end()))
    {
        paths.truncate((last + 1).max(FILES_MAX));
    }
    let (skipped, paths) = paths.split_at(paths.len().saturating_sub(FILES_MAX));
    let mut gaps =
        Vec::from_iter(skipped.last().map(|path| {
            format!("{} and older files were not read; ask for a shorter period", path.display())
        }));
    let mut reader = Reader::default();
    for path in paths {
        let written_s = files::modified(path).unwrap_or_default() as i64;
        let mut convert = |piece: String| {
            let second = |line| Some(Line::parse(line)?.wall_ms(written_s)? / 1000);
            let latest = piece.lines().find_map(second).max(piece.lines().rev().find_map(second));
            if latest.is_none_or(|latest| latest >= *period.start()) {
                let events = reader.read(&piece, written_s).into_iter();
                events.filter(|event| period.contains(&(event.wall_ms / 1000))).for_each(&mut *visit);
            }
        };
        let mut piece = String::new();
        let read = journal::for_each_line(path, |line| {
            let line = String::from_utf8_lossy(line);
            // A diff and its result belong into one piece.
            if piece.len() >= 4 * PIECE_BYTES || (piece.len() >= PIECE_BYTES && line.contains(DIFF_BEGINS)) {
                convert(std::mem::take(&mut piece));
            }
            piece.push_str(&line);
        });
        convert(piece);
        gaps.extend(read.err());
    }
    gaps
}

/// Converts log files into events. Its state carries over from one file to the next, so they must be read in order.
#[derive(Default)]
pub struct Reader {
    /// The members after the last line that was read.
    members: BTreeSet<String>,
    /// When the running operation of each resource began.
    began_ms: BTreeMap<String, u64>,
    /// Whether the previous line added a whole section, such as `alerts`, to the configuration. A section has no id to
    /// report, so the event is made from the following line, which has the first object in the section.
    in_new_section: bool,
}

impl Reader {
    /// Returns the events of one file. `modified_s` is the file's modification time in seconds since 1970.
    pub fn read(&mut self, text: &str, modified_s: i64) -> Vec<Event> {
        let mut events = Vec::new();
        // Pacemaker 3.0.0 logs the diff of a change before it validates it, and the result afterwards. So the index of
        // a diff's first event is remembered, and the diff's events are removed again if the change was rejected.
        let mut diff_start = None;
        for line in text.lines() {
            if line.contains(DIFF_BEGINS) {
                diff_start = Some(events.len());
            } else if line.contains(CIB_REQUEST_ENDS)
                && let Some(start) = diff_start.take()
                && !line.contains(CIB_REQUEST_SUCCEEDED)
            {
                remove_element_changes(&mut events, start);
            }
            events.extend(self.read_line(line, modified_s));
        }
        events
    }

    fn read_line(&mut self, line: &str, modified_s: i64) -> Option<Event> {
        let line = Line::parse(line)?;
        let adds_section = line.text.starts_with("++ /cib/configuration:");
        let follows_new_section = std::mem::replace(&mut self.in_new_section, adds_section);
        if follows_new_section && let Some([_, id, _]) = capture(line.text, "++  * id=\"*\"*") {
            return Some(Event { wall_ms: line.wall_ms(modified_s)?, ..element_event(id, "added") });
        }
        // At the level `info`, only changes of the configuration and of the DC are of interest.
        if line.level == "info"
            && !line.text.contains(" /cib/configuration")
            && !line.text.starts_with("Set DC")
        {
            return None;
        }
        let wall_ms = line.wall_ms(modified_s)?;
        let event = self
            .operation_start(line.message, wall_ms)
            .or_else(|| self.operation_result(&line, wall_ms))
            .or_else(|| self.membership_event(&line))
            .or_else(|| attribute_event(line.message))
            .or_else(|| fencing_event(line.message))
            .or_else(|| dc_event(line.message))
            .or_else(|| diff_or_status_event(&line))?;
        Some(Event { wall_ms, ..event })
    }

    fn operation_start(&mut self, message: &str, wall_ms: u64) -> Option<Event> {
        let [task, resource, node] =
            capture(message, "Requesting local execution of * operation for * on *")?;
        self.began_ms.insert(resource.to_owned(), wall_ms);
        let data = EventData::OperationStarted {
            node: node.to_owned(),
            resource: resource.to_owned(),
            operation: task.to_owned(),
            interval_ms: None,
            view: None,
        };
        Some(Event::new(message, data))
    }

    /// Converts the result of an operation, unless it was cancelled. A line without `rc` counts as a generic error.
    fn operation_result(&mut self, line: &Line, wall_ms: u64) -> Option<Event> {
        let [task, resource, node, result] = capture(line.message, "Result of * operation for * on *: *")?;
        if result.starts_with("Cancelled") {
            return None;
        }
        let rc: i32 = line.field("rc").and_then(|rc| rc.parse().ok()).unwrap_or(OCF_ERR_GENERIC);
        // The key is `RESOURCE_TASK_INTERVAL`.
        let interval_ms = line.field("key").and_then(|key| key.rsplit('_').next()?.parse::<u64>().ok());
        // The log has "probe" for a monitor without an interval, which usually expects the resource to be stopped.
        let (task, target_rc) =
            if task == "probe" { ("monitor", OCF_NOT_RUNNING) } else { (task, OCF_SUCCESS) };
        // The line does not name the expected role, so a promoted resource never counts as failed.
        let is_promoted = task == "monitor" && rc == OCF_RUNNING_PROMOTED;
        let failed = rc != OCF_SUCCESS && rc != target_rc && !is_promoted;
        let data = EventData::OperationDone {
            node: node.to_owned(),
            resource: resource.to_owned(),
            operation: task.to_owned(),
            interval_ms,
            rc,
            target_rc: Some(target_rc),
            status: None,
            exec_ms: self.began_ms.remove(resource).map(|began| wall_ms.saturating_sub(began)),
            failed,
            reason: failed.then(|| result.to_owned()),
            stderr: None,
        };
        Some(Event::new(line.message, data))
    }

    fn membership_event(&mut self, line: &Line) -> Option<Event> {
        if line.prefix.contains(" pacemakerd") && line.message.starts_with("Starting Pacemaker") {
            self.members.clear();
            return Some(Event::new(line.message, EventData::Started { incarnation: None, epoch: None }));
        }
        // Every daemon logs the state of nodes, so only the controller's copy is used.
        if !line.prefix.contains("pacemaker-controld") {
            return None;
        }
        let [node, state] = capture(line.message, "Node * state is now *")?;
        let mut before = self.members.clone();
        if state == "member" {
            self.members.insert(node.to_owned());
        } else {
            // The node may have joined before the start of this file.
            before.insert(node.to_owned());
            self.members.remove(node);
        }
        Some(events::view(&before, &self.members))
    }
}

fn element_event(id: &str, verb: &str) -> Event {
    Event::new(
        format!("Configuration: {id} was {verb}"),
        EventData::ElementChanged { resource: id.to_owned() },
    )
}

/// Removes the changes of configuration elements among the events from index `start` on.
fn remove_element_changes(events: &mut Vec<Event>, start: usize) {
    let mut recent = events.split_off(start);
    recent.retain(|event| !matches!(event.data(), EventData::ElementChanged { .. }));
    events.append(&mut recent);
}

fn attribute_event(message: &str) -> Option<Event> {
    let [name, node, _, value] = capture(message, "Setting *[*]* -> *")?;
    Some(if value == "(unset)" {
        events::attribute(node, name, None)
    } else if node_state::announces_shutdown(name, value) {
        events::left(node)
    } else {
        events::attribute(node, name, Some(value))
    })
}

fn fencing_event(message: &str) -> Option<Event> {
    let data = if let Some([action, node]) = capture(message, "Requesting peer fencing (*) targeting *") {
        let (node, action) = (node.to_owned(), action.to_owned());
        EventData::FenceStarted { node, action, wait_ms: None, reason: None }
    } else if let Some([node, _]) = capture(message, "Peer * was terminated *") {
        EventData::Fenced { node: node.to_owned() }
    } else {
        let [node, _] = capture(message, "Peer * was not terminated *")?;
        EventData::FenceFailed { node: node.to_owned(), action: None, attempt: None, reason: None }
    };
    Some(Event::new(message, data))
}

fn dc_event(message: &str) -> Option<Event> {
    let [node, _] = capture(message, "Set DC to * *")?;
    Some(events::dc(node))
}

/// A line of a diff is never passed on as it is, because it has values, which may be secrets.
fn diff_or_status_event(line: &Line) -> Option<Event> {
    match capture(line.message, "* /cib/configuration*") {
        Some([sign @ ("++" | "--" | "+ "), change]) => diff_event(sign, change),
        _ => status_event(line.level, line.message),
    }
}

/// `sign` is `++` for an addition, `--` for a removal and `+ ` for a modification. `change` is `PATH:  CONTENT`, with
/// a path below the configuration.
fn diff_event(sign: &str, change: &str) -> Option<Event> {
    let (path, content) = change.split_once(":  ").unwrap_or((change, ""));
    let (id, verb) = match (sign, capture(content, "<* id=\"*\"*")) {
        ("++", Some([_, id, _])) => (id, "added"),
        ("--", _) => (events::last_id(path), "removed"),
        _ => (events::last_id(path), "changed"),
    };
    let name = if id.is_empty() { path.strip_prefix('/')? } else { id };
    Some(element_event(name, verb))
}

/// Converts the messages about quorum and transitions, and errors.
fn status_event(level: &str, message: &str) -> Option<Event> {
    if message == "Quorum acquired" {
        Some(events::quorum(true))
    } else if message == "Quorum lost" {
        Some(events::quorum(false))
    } else if message.starts_with("Calculated transition") {
        Some(events::transition_started(message))
    } else if message.ends_with("-> S_IDLE") {
        Some(events::transition_ended(message))
    } else if matches!(level, "error" | "crit") {
        Some(Event::new(format!("Pacemaker {level}: {message}"), EventData::EngineError {}))
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_cib::time;
    use serde_json::json;

    /// A modification time for the tests in which the year does not matter.
    const MODIFIED: i64 = 1_800_000_000;
    /// The messages for the first alert of a cluster, which adds the section too.
    const NEW_ALERT: [&str; 4] = [
        "info: Diff: --- 0.5.6 2",
        "info: ++ /cib/configuration:  <alerts/>",
        "info: ++                        <alert id=\"a\" path=\"/x\"/>",
        "info: Completed cib_create operation for section configuration: OK (rc=0, origin=n1)",
    ];

    fn log() -> String {
        let messages = [
            "notice: Requesting local execution of start operation for a on n1 | op_key=a_start_0",
            "notice: Result of start operation for a on n1: ok | call=6 key=a_start_0 rc=0",
            "notice: Result of monitor operation for a on n1: not running | call=7 key=a_monitor_2000 rc=7",
            "notice: Node n2 state is now lost | nodeid=2",
            "info: +  /cib/configuration/resources/primitive[@id='f']/nvpair[@id='f-password']:  @value=secret",
            "notice: something else",
        ];
        let line =
            |(index, text)| format!("Dec 31 03:38:03.{index}00 n1 pacemaker-controld  [30] (f) \t{text}\n");
        messages.iter().enumerate().map(line).collect()
    }

    /// The events of [`log`], if it was last written on 2 January 2027.
    fn events_of_log() -> Vec<Event> {
        Reader::default().read(&log(), time::parse_local("2027-1-2").unwrap())
    }

    fn texts_of_cib_manager(messages: &[&str]) -> Vec<String> {
        let prefix = "Dec 31 03:38:03.100 n1 pacemaker-based [30] (f) \t";
        let log = messages.iter().map(|message| format!("{prefix}{message}\n")).collect::<Vec<_>>().concat();
        Reader::default().read(&log, MODIFIED).into_iter().map(|event| event.text).collect()
    }

    #[test]
    fn a_new_section_is_named_by_its_first_object() {
        let texts = texts_of_cib_manager(&NEW_ALERT);
        assert_eq!(texts, ["Configuration: a was added"]);
    }

    #[test]
    fn only_the_refused_change_is_left_out() {
        let refused = [
            "info: Diff: --- 0.6.0 2",
            "info: ++ /cib/configuration/resources:  <primitive id=\"bad\"/>",
            "warning: Completed cib_create operation for section resources: invalid (rc=-203, origin=n1)",
        ];
        let texts = texts_of_cib_manager(&[&NEW_ALERT[..], &refused[..]].concat());
        assert_eq!(texts, ["Configuration: a was added"]);
    }

    #[test]
    fn unknown_lines_are_skipped() {
        assert_eq!(events_of_log().len(), 5);
    }

    #[test]
    fn a_line_from_december_belongs_to_the_previous_year() {
        let expected_ms = time::parse_local("2026-12-31 3:38:03").unwrap() * 1000;
        assert_eq!(events_of_log()[0].wall_ms as i64, expected_ms);
    }

    #[test]
    fn results_have_their_duration_interval_and_outcome() {
        let events = events_of_log();
        let (start, monitor) = (&events[1].fields, &events[2].fields);
        assert_eq!((&start["exec_ms"], &start["failed"]), (&json!(100), &json!(false)));
        assert_eq!((&monitor["interval_ms"], &monitor["failed"]), (&json!(2000), &json!(true)));
    }

    #[test]
    fn a_lost_node_was_a_member_before() {
        assert_eq!(events_of_log()[3].fields["before"], json!(["n2"]));
    }

    #[test]
    fn a_change_is_reported_without_its_value() {
        assert_eq!(events_of_log()[4].text, "Configuration: f-password was changed");
    }

    #[test]
    fn a_damaged_byte_affects_only_its_own_lines() {
        let mut random = fastrand::Rng::with_seed(2);
        for _ in 0..500 {
            let mut bytes = log().into_bytes();
            let at = random.usize(..bytes.len());
            bytes[at] = random.u8(..);
            assert!(Reader::default().read(&String::from_utf8_lossy(&bytes), MODIFIED).len() >= 3);
        }
    }
}
