//! Reads events from Pacemaker's detail log, which is complete even for times when pcsd was not running.
//!
//! Its messages are not a stable interface. Errors are passed on as they are; other unknown lines are skipped.

use super::events::{self, OCF_ERR_GENERIC, OCF_NOT_RUNNING, OCF_RUNNING_PROMOTED, OCF_SUCCESS};
use rhapsody_api::core::{Event, EventData};
use rhapsody_cib::time;
use std::collections::{BTreeMap, BTreeSet};

const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

#[derive(Default)]
pub struct Reader {
    members: BTreeSet<String>,
    /// When the running operation of each resource began.
    began_ms: BTreeMap<String, u64>,
    /// The previous line added a section. A section has no id, so the event names its first object, on the next line.
    in_new_section: bool,
}

impl Reader {
    /// `modified` is the file's modification time in seconds since 1970. It supplies the year, which the lines lack.
    pub fn read(&mut self, text: &str, modified: i64) -> Vec<Event> {
        let mut events: Vec<Event> = Vec::new();
        // The index of the last diff's first event. Pacemaker 3.0.0 logs a diff before validating it, so the events
        // of a rejected diff must be removed again.
        let mut diff_start = None;
        for line in text.lines() {
            if line.contains("\tinfo: Diff: --- ") {
                diff_start = Some(events.len());
            } else if line.contains(": Completed cib_")
                && let Some(begin) = diff_start.take()
                && !line.contains("(rc=0,")
            {
                let since = events.split_off(begin);
                events.extend(
                    since
                        .into_iter()
                        .filter(|event| !matches!(event.data(), EventData::ElementChanged { .. })),
                );
            }
            events.extend(self.read_line(line, modified));
        }
        events
    }

    fn read_line(&mut self, line: &str, modified: i64) -> Option<Event> {
        let (prefix, rest) = line.split_once('\t')?;
        let (level, message) = rest.split_once(": ")?;
        let is_section = message.starts_with("++ /cib/configuration:");
        if std::mem::replace(&mut self.in_new_section, is_section)
            && let Some([_, id, _]) = capture(message, "++  * id=\"*\"*")
        {
            return Some(Event { wall_ms: timestamp(prefix, modified)?, ..element_changed(id, "added") });
        }
        if level == "info" && !message.contains(" /cib/configuration") && !message.starts_with("Set DC") {
            return None;
        }
        let wall_ms = timestamp(prefix, modified)?;
        // The text after the bar is detail for developers.
        let (message, detail) = message.split_once(" | ").unwrap_or((message, ""));
        let event = self
            .operation(message, detail, wall_ms)
            .or_else(|| self.membership(prefix, message))
            .or_else(|| stateless_event(level, message))?;
        Some(Event { wall_ms, ..event })
    }

    fn operation(&mut self, message: &str, detail: &str, wall_ms: u64) -> Option<Event> {
        if let Some([task, resource, node]) =
            capture(message, "Requesting local execution of * operation for * on *")
        {
            self.began_ms.insert(resource.to_owned(), wall_ms);
            let (node, resource, operation) = (node.to_owned(), resource.to_owned(), task.to_owned());
            return Some(Event::new(
                message,
                EventData::OperationStarted { node, resource, operation, interval_ms: None, view: None },
            ));
        }
        let [task, resource, node, result] = capture(message, "Result of * operation for * on *: *")?;
        if result.starts_with("Cancelled") {
            return None;
        }
        let field = |name: &str| detail.split(' ').find_map(|word| word.strip_prefix(name));
        let rc: i32 = field("rc=").and_then(|rc| rc.parse().ok()).unwrap_or(OCF_ERR_GENERIC);
        let interval_ms = field("key=").and_then(|key| key.rsplit('_').next()?.parse::<u64>().ok());
        let (task, target_rc) =
            if task == "probe" { ("monitor", OCF_NOT_RUNNING) } else { (task, OCF_SUCCESS) };
        let failed = rc != OCF_SUCCESS && rc != target_rc && (task, rc) != ("monitor", OCF_RUNNING_PROMOTED);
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
        Some(Event::new(message, data))
    }

    fn membership(&mut self, prefix: &str, message: &str) -> Option<Event> {
        if prefix.contains(" pacemakerd") && message.starts_with("Starting Pacemaker") {
            self.members.clear();
            return Some(Event::new(message, EventData::Started { incarnation: None, epoch: None }));
        }
        // Every daemon logs this message, so only the controller's copy is used.
        let [node, state] =
            capture(message, "Node * state is now *").filter(|_| prefix.contains("pacemaker-controld"))?;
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

fn element_changed(id: &str, verb: &str) -> Event {
    Event::new(
        format!("Configuration: {id} was {verb}"),
        EventData::ElementChanged { resource: id.to_owned() },
    )
}

/// Converts the messages whose meaning does not depend on earlier lines.
fn stateless_event(level: &str, message: &str) -> Option<Event> {
    let with = |data| Some(Event::new(message, data));
    if let Some([name, node, _, value]) = capture(message, "Setting *[*]* -> *") {
        let value = Some(value).filter(|value| *value != "(unset)");
        let is_leaving = name == "shutdown" && value.is_some_and(|time| time != "0");
        return Some(if is_leaving { events::left(node) } else { events::attribute(node, name, value) });
    }
    if let Some([action, node]) = capture(message, "Requesting peer fencing (*) targeting *") {
        let (node, action) = (node.to_owned(), action.to_owned());
        return with(EventData::FenceStarted { node, action, wait_ms: None, reason: None });
    }
    if let Some([node, _]) = capture(message, "Peer * was terminated *") {
        return with(EventData::Fenced { node: node.to_owned() });
    }
    if let Some([node, _]) = capture(message, "Peer * was not terminated *") {
        return with(EventData::FenceFailed {
            node: node.to_owned(),
            action: None,
            attempt: None,
            reason: None,
        });
    }
    if let Some([node, _]) = capture(message, "Set DC to * *") {
        return Some(events::dc(node));
    }
    if let Some([sign @ ("++" | "--" | "+ "), rest]) = capture(message, "* /cib/configuration*") {
        // The rest of the line has values, which may be secrets.
        let (path, content) = rest.split_once(":  ").unwrap_or((rest, ""));
        let (id, verb) = match (sign, capture(content, "<* id=\"*\"*")) {
            ("++", Some([_, id, _])) => (id, "added"),
            ("--", _) => (events::last_id(path), "removed"),
            _ => (events::last_id(path), "changed"),
        };
        let name = if id.is_empty() { path.strip_prefix('/')? } else { id };
        return Some(element_changed(name, verb));
    }
    match message {
        "Quorum acquired" => Some(events::quorum(true)),
        "Quorum lost" => Some(events::quorum(false)),
        _ if message.starts_with("Calculated transition") => Some(events::transition_started(message)),
        _ if message.ends_with("-> S_IDLE") => Some(events::transition_ended(message)),
        _ if matches!(level, "error" | "crit") => {
            Some(Event::new(format!("Pacemaker {level}: {message}"), EventData::EngineError {}))
        }
        _ => None,
    }
}

/// Returns the shortest text that each `*` of `pattern` matches. The pattern must end with a `*`.
fn capture<'a, const N: usize>(text: &'a str, pattern: &str) -> Option<[&'a str; N]> {
    let mut literals = pattern.split('*');
    let mut rest = text.strip_prefix(literals.next()?)?;
    let mut captures = [""; N];
    for (slot, literal) in captures.iter_mut().zip(literals) {
        (*slot, rest) = if literal.is_empty() { (rest, "") } else { rest.split_once(literal)? };
    }
    Some(captures)
}

/// Parses a line's `Dec 28 03:38:03.094 ...` into milliseconds since 1970.
fn timestamp(prefix: &str, modified: i64) -> Option<u64> {
    let mut words = prefix.split_whitespace();
    let (month, day, clock) = (words.next()?, words.next()?, words.next()?);
    let month = MONTHS.iter().position(|name| *name == month)? as i8 + 1;
    let (clock, ms) = clock.split_once('.').unwrap_or((clock, "0"));
    let last = time::civil(modified, time::local_offset_s(modified))?;
    // A month after that of the last write belongs to the previous year.
    let year = last.year() - i16::from(month > last.month());
    let seconds = time::parse_local(&format!("{year}-{month}-{day} {clock}"))?;
    Some(u64::try_from(seconds).ok()? * 1000 + u64::from(ms.parse::<u16>().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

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

    #[test]
    fn a_refused_change_is_left_out_and_a_first_alert_is_named() {
        let lines = [
            "info: Diff: --- 0.5.6 2",
            "info: ++ /cib/configuration:  <alerts/>",
            "info: ++                        <alert id=\"a\" path=\"/x\"/>",
            "info: Completed cib_create operation for section configuration: OK (rc=0, origin=n1)",
            "info: Diff: --- 0.6.0 2",
            "info: ++ /cib/configuration/resources:  <primitive id=\"bad\"/>",
            "warning: Completed cib_create operation for section resources: invalid (rc=-203, origin=n1)",
        ];
        let log =
            lines.map(|text| format!("Dec 31 03:38:03.100 n1 pacemaker-based [30] (f) \t{text}\n")).concat();
        let texts: Vec<String> =
            Reader::default().read(&log, 1_800_000_000).into_iter().map(|event| event.text).collect();
        assert_eq!(texts, ["Configuration: a was added"]);
    }

    #[test]
    fn lines_become_events_of_the_right_year() {
        let events = Reader::default().read(&log(), time::parse_local("2027-1-2").unwrap());
        assert_eq!(events.len(), 5);
        assert_eq!(events[0].wall_ms as i64, time::parse_local("2026-12-31 3:38:03").unwrap() * 1000);
        assert_eq!((&events[1].fields["exec_ms"], &events[1].fields["failed"]), (&json!(100), &json!(false)));
        assert_eq!(
            (&events[2].fields["interval_ms"], &events[2].fields["failed"]),
            (&json!(2000), &json!(true))
        );
        assert_eq!(events[3].fields["before"], json!(["n2"]));
        assert_eq!(events[4].text, "Configuration: f-password was changed");
    }

    #[test]
    fn a_damaged_byte_affects_only_its_own_lines() {
        let mut random = fastrand::Rng::with_seed(2);
        for _ in 0..500 {
            let mut bytes = log().into_bytes();
            let at = random.usize(..bytes.len());
            bytes[at] = random.u8(..);
            assert!(Reader::default().read(&String::from_utf8_lossy(&bytes), 1_800_000_000).len() >= 3);
        }
    }
}
