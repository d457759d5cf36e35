//! The daemon's own log, in /var/log/rhapsody/core.log and on stderr.
//!
//! It serves to diagnose the daemon itself. The cluster's events are in the journal. Logging never fails and never
//! blocks for long: on a full disk, lines are dropped.

use crate::clock;
use crate::store::log_file::LogFile;
use std::io::Write;
use std::path::Path;
use std::sync::mpsc::{Receiver, SyncSender, channel, sync_channel};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

/// At this size the file is rotated. One older file is kept.
const BYTES_MAX: u64 = 8 << 20;
/// The limit of lines that wait for a slow disk. Further ones are dropped.
const LINES_MAX: usize = 256;
const FLUSH_TIMEOUT: Duration = Duration::from_millis(500);
const STACK_BYTES: usize = 128 << 10;

struct Log {
    process: String,
    stderr: Stderr,
    file: Mutex<LogFile>,
}

/// The destination of stderr, which depends on how the process was started.
#[derive(Clone, Copy, PartialEq)]
enum Stderr {
    /// The log file itself, so lines must not be written twice.
    SameFile,
    /// The systemd journal, which adds the time and the process itself.
    Journal,
    Elsewhere,
}

struct Line {
    to_stderr: String,
    to_file: String,
}

static LOG: OnceLock<Log> = OnceLock::new();
/// The queue of the writing thread, and a channel that closes when that thread has ended.
static WRITER: Mutex<Option<(SyncSender<Line>, Receiver<()>)>> = Mutex::new(None);

fn writer() -> MutexGuard<'static, Option<(SyncSender<Line>, Receiver<()>)>> {
    WRITER.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Moves the writing to a thread, so that no caller waits for the disk. Call [`flush`] before the process ends.
pub fn write_in_background() {
    let ((lines, waiting), (running, ended)) = (sync_channel(LINES_MAX), channel());
    let work = move || {
        waiting.into_iter().for_each(append);
        drop(running);
    };
    if std::thread::Builder::new().name("log".to_owned()).stack_size(STACK_BYTES).spawn(work).is_ok() {
        *writer() = Some((lines, ended));
    }
}

/// Waits briefly for the queued lines to be written. Later lines are written directly.
pub fn flush() {
    let Some((lines, ended)) = writer().take() else { return };
    drop(lines);
    let _ = ended.recv_timeout(FLUSH_TIMEOUT);
}

/// Opens the log. `process` is the name that appears in each line.
pub fn open(directory: &Path, process: &str) {
    let mut file = LogFile::new(directory.join("core.log"), BYTES_MAX, 1);
    let identity = |stat: rustix::fs::Stat| (stat.st_dev, stat.st_ino);
    let log_file = file.file().ok().and_then(|file| rustix::fs::fstat(file).ok()).map(identity);
    let stderr = match rustix::fs::fstat(std::io::stderr()).ok().map(identity) {
        stderr_file if stderr_file.is_some() && stderr_file == log_file => Stderr::SameFile,
        Some((device, inode))
            if std::env::var("JOURNAL_STREAM").is_ok_and(|stream| stream == format!("{device}:{inode}")) =>
        {
            Stderr::Journal
        }
        _ => Stderr::Elsewhere,
    };
    let _ = LOG.set(Log { process: process.to_owned(), stderr, file: Mutex::new(file) });
}

pub fn info(text: impl AsRef<str>) {
    write("info", text.as_ref());
}

pub fn warning(text: impl AsRef<str>) {
    write("warning", text.as_ref());
}

pub fn error(text: impl AsRef<str>) {
    write("error", text.as_ref());
}

fn write(level: &str, text: &str) {
    let process = LOG.get().map_or("core", |log| log.process.as_str());
    let text = text.replace('\n', " | ");
    let text = rhapsody_text::printable::line(&text);
    let line =
        format!("{} {process}[{}] {level}: {text}\n", clock::utc(clock::wall_ms()), std::process::id());
    let to_stderr = match LOG.get().map_or(Stderr::Elsewhere, |log| log.stderr) {
        Stderr::SameFile => String::new(),
        Stderr::Journal => {
            // The syslog priorities, as sd-daemon(3) reads them from a line prefix.
            let priority = match level {
                "error" => 3,
                "warning" => 4,
                _ => 6,
            };
            format!("<{priority}>{text}\n")
        }
        Stderr::Elsewhere => line.clone(),
    };
    let line = Line { to_stderr, to_file: line };
    let queue = writer().as_ref().map(|(lines, _)| lines.clone());
    match queue {
        Some(queue) => drop(queue.try_send(line)),
        None => append(line),
    }
}

fn append(line: Line) {
    let _ = std::io::stderr().write_all(line.to_stderr.as_bytes());
    let Some(log) = LOG.get() else { return };
    let Ok(mut file) = log.file.lock() else { return };
    let _ = file.append(line.to_file.as_bytes());
}
