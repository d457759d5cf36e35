//! Writes the human-readable event log, as formatted by `rhapsody_event_log`. The `logging` section of corosync.conf
//! selects the destinations: the system's journal, with structured fields, and a `logfile`.

use super::log_file::LogFile;
use rhapsody_conf::{Conf, Logging};
use rhapsody_event_log::{Line, Story};
use rhapsody_host::Paths;
use rhapsody_protocol::{Event, EventData};
use rhapsody_text::printable;
use serde_json::Value;
use std::os::unix::net::UnixDatagram;
use std::path::Path;

/// The socket on which systemd's journal accepts entries with fields.
const JOURNAL: &str = "/run/systemd/journal/socket";
/// The socket of any other syslog daemon.
const SYSLOG: &str = "/dev/log";
const SYSLOG_IDENTIFIER: &str = "rhapsody-core";
/// `journalctl -u UNIT` also shows the entries of root that name the unit in this field. So one entry appears under the
/// names where people look for the cluster's events, and only once in the whole journal.
const ORIGINAL_UNITS: &str = "OBJECT_SYSTEMD_UNIT=corosync.service\nOBJECT_SYSTEMD_UNIT=pacemaker.service\n";
/// At this size the `logfile` is rotated.
const BYTES_MAX: u64 = 16 << 20;
const ROTATED_FILES: u32 = 1;

pub struct EventLog {
    paths: Paths,
    node: String,
    formatter: Story,
    logging: Logging,
    syslog: Option<Syslog>,
    file: Option<LogFile>,
}

impl EventLog {
    pub fn open(paths: &Paths, node: &str) -> EventLog {
        let (paths, node) = (paths.clone(), node.to_owned());
        // Nothing is logged until `read_settings` has opened the destinations.
        let logging = Conf::new().settings().logging;
        let mut event_log =
            EventLog { paths, node, formatter: Story::default(), logging, syslog: None, file: None };
        event_log.read_settings();
        event_log
    }

    /// Applies the `logging` section of corosync.conf. An unreadable file counts as empty, and one that cannot be parsed
    /// changes nothing. Neither is reported here, because the start and the reload do that.
    fn read_settings(&mut self) {
        let text = rhapsody_host::text_file::read_settings(self.paths.corosync_conf()).unwrap_or_default();
        let Ok(conf) = Conf::parse(&text) else { return };
        self.logging = conf.settings().logging;
        let Logging { to_syslog, to_logfile, logfile, .. } = self.logging.clone();
        self.syslog = if to_syslog && self.paths.root().is_none() { Syslog::connect() } else { None };
        let path = logfile.filter(|_| to_logfile).map(|path| self.paths.at(&path));
        if self.file.as_ref().map(LogFile::path) != path.as_deref() {
            self.file = path.map(|path| LogFile::new(path, BYTES_MAX, ROTATED_FILES));
        }
    }

    /// Logs the lines for an event. An event about corosync.conf also brings its `logging` section into force.
    pub fn write(&mut self, event: &Event) {
        if matches!(event.data(), EventData::CorosyncConf { .. }) {
            self.read_settings();
        }
        for line in self.formatter.tell(event) {
            let level = line.priority as u8;
            if let Some(syslog) = self.syslog.as_ref().filter(|_| level <= self.logging.syslog_priority) {
                syslog.send(event, &line, self.logging.syslog_facility);
            }
            if let Some(file) = self.file.as_mut().filter(|_| level <= self.logging.logfile_priority) {
                // If the disk is full or broken, the line is dropped.
                let _ = file.append(format!("{}\n", line.logged(event.wall_ms, &self.node)).as_bytes());
            }
        }
    }
}

/// A connection to the system's log.
struct Syslog {
    socket: UnixDatagram,
    /// It is systemd's journal, which accepts fields.
    is_journal: bool,
}

impl Syslog {
    fn connect() -> Option<Syslog> {
        let socket = UnixDatagram::unbound().ok()?;
        // A busy system journal must not delay the core's own journal.
        socket.set_nonblocking(true).ok()?;
        let is_journal = Path::new(JOURNAL).exists();
        socket.connect(if is_journal { JOURNAL } else { SYSLOG }).ok()?;
        Some(Syslog { socket, is_journal })
    }

    /// Errors are ignored, because the event is also in the core's own journal.
    fn send(&self, event: &Event, line: &Line, facility: u8) {
        let entry =
            if self.is_journal { journal_entry(event, line, facility) } else { syslog_entry(line, facility) };
        let _ = self.socket.send(&entry);
    }
}

/// Formats an entry for systemd's journal, with one field on each line. Line breaks in values are escaped.
fn journal_entry(event: &Event, line: &Line, facility: u8) -> Vec<u8> {
    let mut text = format!(
        "MESSAGE={}\n\
         PRIORITY={}\n\
         SYSLOG_FACILITY={facility}\n\
         SYSLOG_IDENTIFIER={SYSLOG_IDENTIFIER}\n\
         {ORIGINAL_UNITS}\
         RHAPSODY_EVENT={}\n",
        printable::line(&line.text),
        line.priority as u8,
        event.code
    );
    for (name, value) in event.fields.as_object().into_iter().flatten() {
        let value = match value {
            Value::String(text) => printable::line(text).into_owned(),
            Value::Number(_) | Value::Bool(_) => value.to_string(),
            _ => continue,
        };
        text += &format!("RHAPSODY_{}={value}\n", name.to_ascii_uppercase());
    }
    text.into_bytes()
}

/// Formats an entry as syslog(3) does, but without a timestamp.
fn syslog_entry(line: &Line, facility: u8) -> Vec<u8> {
    let priority = (facility << 3) | line.priority as u8;
    format!("<{priority}>{SYSLOG_IDENTIFIER}[{}]: {}", std::process::id(), printable::line(&line.text))
        .into_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use std::fs;

    fn event(code: &str, fields: Value) -> Event {
        Event { number: 1, wall_ms: 0, mono_ms: 0, code: code.into(), text: "x".into(), fields }
    }

    #[test]
    fn the_logfile_is_the_one_of_corosync_conf() {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path();
        let paths = Paths::below(root);
        let conf = paths.corosync_conf();
        fs::create_dir_all(conf.parent().unwrap()).unwrap();
        let logging = |file: &str| format!("logging {{\n  to_logfile: yes\n  logfile: {file}\n}}\n");
        fs::write(&conf, logging("/var/log/cluster/corosync.log")).unwrap();
        let mut event_log = EventLog::open(&paths, "n1");
        event_log.write(&event("peer_suspected", json!({"node": "n2"})));
        fs::write(&conf, logging("/var/log/other.log")).unwrap();
        event_log.write(&event("corosync_conf", Value::Null));
        event_log.write(&event("peer_suspected", json!({"node": "n3"})));
        let read = |file: &str| fs::read_to_string(paths.at(file)).unwrap();
        assert!(read("/var/log/cluster/corosync.log").ends_with(" n1 warning: Node n2 does not answer.\n"));
        assert!(read("/var/log/other.log").ends_with(" n1 warning: Node n3 does not answer.\n"));
    }

    #[test]
    fn priorities_and_the_facility_are_those_of_corosync_conf() {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path();
        let paths = Paths::below(root);
        fs::create_dir_all(paths.at("/etc/corosync")).unwrap();
        for (priority, is_logged) in [("err", false), ("warning", true)] {
            let options = format!(
                "to_logfile: yes\nlogfile: /a.log\nlogfile_priority: {priority}\nsyslog_facility: local4"
            );
            fs::write(paths.corosync_conf(), format!("logging {{\n{options}\n}}\n")).unwrap();
            let mut event_log = EventLog::open(&paths, "n1");
            event_log.write(&event("peer_suspected", json!({"node": "n2"})));
            let log = fs::read_to_string(paths.at("/a.log")).unwrap_or_default();
            assert_eq!(log.contains("n2"), is_logged, "{priority}");
            let line = Line { priority: rhapsody_event_log::Priority::Error, text: "x".into() };
            // local4 is facility 20, and an error has level 3: 20 * 8 + 3.
            assert!(syslog_entry(&line, event_log.logging.syslog_facility).starts_with(b"<163>"));
        }
    }

    #[test]
    fn journal_entries_have_the_escaped_fields_of_the_event() {
        let event =
            event("operation", json!({"node": "n1", "rc": 7, "reason": "a\nMESSAGE=b", "view": null}));
        let line = Line { priority: rhapsody_event_log::Priority::Error, text: "It failed.".into() };
        let entry = String::from_utf8(journal_entry(&event, &line, 3)).unwrap();
        let lines: Vec<&str> = entry.lines().collect();
        assert_eq!(lines[..3], ["MESSAGE=It failed.", "PRIORITY=3", "SYSLOG_FACILITY=3"]);
        assert_eq!(
            lines[4..],
            [
                "OBJECT_SYSTEMD_UNIT=corosync.service",
                "OBJECT_SYSTEMD_UNIT=pacemaker.service",
                "RHAPSODY_EVENT=operation",
                "RHAPSODY_NODE=n1",
                "RHAPSODY_RC=7",
                "RHAPSODY_REASON=a\\nMESSAGE=b"
            ]
        );
    }
}
