//! Sends the daemon's log to stderr, which under systemd is the journal.
//!
//! A thread of its own writes the lines, so that no request waits for the journal. If too many wait, further ones are
//! dropped, and a later line says how many.

use rhapsody_text::printable;
use std::fs::File;
use std::io::{Result, Write};
use std::os::fd::AsFd;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, Sender, SyncSender, channel, sync_channel};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tracing::{Level, Metadata};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::MakeWriter;

const WAITING_LINES_MAX: usize = 1024;
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

static LOG: OnceLock<Log> = OnceLock::new();

#[derive(Clone)]
struct Log {
    queue: SyncSender<Job>,
    dropped: Arc<AtomicU64>,
    /// The journal records the time itself, and reads a priority from the start of each line.
    is_journal: bool,
}

enum Job {
    Write(String),
    /// It is dropped once the earlier lines are written.
    Barrier(Sender<()>),
}

pub fn init() -> Result<()> {
    // The lock of `std::io::stderr` is avoided, because a write that hangs would keep it.
    let stderr = File::from(std::io::stderr().as_fd().try_clone_to_owned()?);
    let identity = rustix::fs::fstat(&stderr).map(|file| format!("{}:{}", file.st_dev, file.st_ino))?;
    let is_journal = std::env::var("JOURNAL_STREAM").is_ok_and(|stream| stream == identity);
    let log = Log::start(stderr, is_journal)?;
    let filter = EnvFilter::try_from_env("RHAPSODY_LOG").unwrap_or_else(|_| EnvFilter::new("info"));
    let builder = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(log.clone())
        .with_ansi(false)
        .with_target(false);
    if is_journal {
        builder.without_time().with_level(false).init();
    } else {
        builder.init();
    }
    let _ = LOG.set(log);
    // The default hook writes to stderr on the thread that has panicked.
    std::panic::set_hook(Box::new(|info| {
        tracing::error!("{info}");
        if std::thread::current().name() == Some("main") {
            flush();
        }
    }));
    Ok(())
}

/// Prints the error with which the process ends, after the lines of its log.
pub fn print_error(text: &str) {
    match LOG.get() {
        Some(log) => log.push(Level::ERROR, text),
        None => eprintln!("{text}"),
    }
}

/// Waits briefly for the queued lines to be written.
pub fn flush() {
    if let Some(log) = LOG.get() {
        log.flush(FLUSH_TIMEOUT);
    }
}

impl Log {
    fn start(out: impl Write + Send + 'static, is_journal: bool) -> Result<Log> {
        let (queue, jobs) = sync_channel(WAITING_LINES_MAX);
        let log = Log { queue, dropped: Arc::default(), is_journal };
        let dropped = log.dropped.clone();
        std::thread::Builder::new()
            .name("log".to_owned())
            .spawn(move || write_lines(out, &jobs, &dropped))?;
        Ok(log)
    }

    fn push(&self, level: Level, text: &str) {
        let priority = match level {
            _ if !self.is_journal => "",
            Level::ERROR => "<3>",
            Level::WARN => "<4>",
            Level::INFO => "<6>",
            _ => "<7>",
        };
        if self.queue.try_send(Job::Write(format!("{priority}{text}\n"))).is_err() {
            self.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn flush(&self, timeout: Duration) {
        let (barrier, reached) = channel();
        let _ = self.queue.try_send(Job::Barrier(barrier));
        let _ = reached.recv_timeout(timeout);
    }
}

fn write_lines(mut out: impl Write, jobs: &Receiver<Job>, dropped: &AtomicU64) {
    for job in jobs {
        match job {
            Job::Write(line) => _ = out.write_all(line.as_bytes()),
            Job::Barrier(reached) => drop(reached),
        }
        if let count @ 1.. = dropped.swap(0, Ordering::Relaxed) {
            let note = format!(
                "{count} lines of this log were dropped, because they could not be written in time\n"
            );
            let _ = out.write_all(note.as_bytes());
        }
    }
}

/// Keeps each event on one line, whatever a request has put into its fields. It relies on `tracing_subscriber::fmt`,
/// which passes each formatted event in a single write.
struct OneLine<'a>(&'a Log, Level);

impl<'a> MakeWriter<'a> for Log {
    type Writer = OneLine<'a>;

    fn make_writer(&'a self) -> OneLine<'a> {
        OneLine(self, Level::INFO)
    }

    fn make_writer_for(&'a self, event: &Metadata<'_>) -> OneLine<'a> {
        OneLine(self, *event.level())
    }
}

impl Write for OneLine<'_> {
    fn write(&mut self, event: &[u8]) -> Result<usize> {
        self.0.push(self.1, &printable::line(String::from_utf8_lossy(event).trim_end_matches('\n')));
        Ok(event.len())
    }

    fn flush(&mut self) -> Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::read_to_string;
    use std::os::unix::net::UnixStream;

    #[test]
    fn a_field_makes_no_line_of_its_own() {
        let (out, journal) = UnixStream::pair().unwrap();
        let log = Log::start(out, true).unwrap();
        OneLine(&log, Level::WARN).write_all(b"user=a\nERROR forged\x1b\n").unwrap();
        drop(log);
        assert_eq!(read_to_string(journal).unwrap(), "<4>user=a\\nERROR forged\\u001b\n");
    }

    #[test]
    fn a_journal_that_blocks_delays_nobody_and_each_dropped_line_is_counted() {
        const LINES: usize = 20 * WAITING_LINES_MAX;
        let (out, journal) = UnixStream::pair().unwrap();
        let (log, line) = (Log::start(out, false).unwrap(), "x".repeat(1000));
        (0..LINES).for_each(|_| log.push(Level::INFO, &line));
        log.flush(Duration::from_millis(1));
        drop(log);
        let text = read_to_string(journal).unwrap();
        let count = |line: &str| line.split_once(' ').map_or(1, |(count, _)| count.parse().unwrap());
        assert!(text.contains("were dropped"));
        assert_eq!(text.lines().map(count).sum::<usize>(), LINES);
    }
}
