//! Sends the daemon's log to the systemd journal or to stderr.

use rhapsody_text::printable;
use std::io::{Result, Write};
use tracing_journald::{Priority, PriorityMappings};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, fmt};

pub fn init() {
    let filter = EnvFilter::try_from_env("RHAPSODY_LOG").unwrap_or_else(|_| EnvFilter::new("info"));
    // The journal records the time and the process itself, and accepts fields. JOURNAL_STREAM is set when a service
    // manager has started this process.
    let journal = std::env::var_os("JOURNAL_STREAM").and_then(|_| tracing_journald::layer().ok());
    let to_journal = journal.is_some();
    let stderr =
        || fmt::layer().with_writer(|| OneLine(std::io::stderr())).with_ansi(false).with_target(false);
    tracing_subscriber::registry()
        .with(filter)
        .with(journal.map(configure_journal))
        .with((!to_journal).then(stderr))
        .init();
}

fn configure_journal(journal: tracing_journald::Layer) -> tracing_journald::Layer {
    let priorities = PriorityMappings { info: Priority::Informational, ..PriorityMappings::new() };
    journal.with_syslog_identifier("rhapsody-pcsd".to_owned()).with_priority_mappings(priorities)
}

/// Keeps each event on one line, whatever a request has put into its fields. It relies on `tracing_subscriber::fmt`,
/// which passes each formatted event in a single write.
struct OneLine<W>(W);

impl<W: Write> Write for OneLine<W> {
    fn write(&mut self, event: &[u8]) -> Result<usize> {
        let text = String::from_utf8_lossy(event);
        self.0.write_all(format!("{}\n", printable::line(text.trim_end_matches('\n'))).as_bytes())?;
        Ok(event.len())
    }

    fn flush(&mut self) -> Result<()> {
        self.0.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_field_makes_no_line_of_its_own() {
        let mut log = OneLine(Vec::new());
        log.write_all(b"user=a\nERROR forged\x1b\n").unwrap();
        assert_eq!(log.0, b"user=a\\nERROR forged\\u001b\n");
    }
}
