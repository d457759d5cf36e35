//! The daemon's own log, in /var/log/rhapsody/core.log and on stderr.
//!
//! It serves to diagnose the daemon itself. The cluster's events are in the journal. Logging never fails and never
//! blocks for long: on a full disk, lines are dropped.

use crate::clock;
use crate::store::log_file::LogFile;
use rustix::fs::{Stat, fstat};
use rustix::net::{SendFlags, send};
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
    /// The name of this process in each line.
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

impl Stderr {
    fn detect(log_file: &mut LogFile) -> Stderr {
        let identity = |stat: Stat| (stat.st_dev, stat.st_ino);
        let log_identity = log_file.file().ok().and_then(|file| fstat(file).ok()).map(identity);
        let Ok((device, inode)) = fstat(std::io::stderr()).map(identity) else { return Stderr::Elsewhere };
        if log_identity == Some((device, inode)) {
            Stderr::SameFile
        } else if std::env::var("JOURNAL_STREAM").is_ok_and(|stream| stream == format!("{device}:{inode}")) {
            Stderr::Journal
        } else {
            Stderr::Elsewhere
        }
    }
}

#[derive(Clone, Copy)]
enum Level {
    Info,
    Warning,
    Error,
}

impl Level {
    fn name(self) -> &'static str {
        match self {
            Level::Info => "info",
            Level::Warning => "warning",
            Level::Error => "error",
        }
    }

    /// The syslog priority, which sd-daemon(3) reads from the prefix of a line.
    fn priority(self) -> i32 {
        match self {
            Level::Info => libc::LOG_INFO,
            Level::Warning => libc::LOG_WARNING,
            Level::Error => libc::LOG_ERR,
        }
    }
}

/// One message, formatted for each destination.
struct Line {
    to_stderr: String,
    to_file: String,
}

/// The thread that writes the lines.
struct Writer {
    queue: SyncSender<Line>,
    /// Closes when the thread has ended.
    ended: Receiver<()>,
}

static LOG: OnceLock<Log> = OnceLock::new();
/// `None` while each caller writes its own lines.
static WRITER: Mutex<Option<Writer>> = Mutex::new(None);

fn writer() -> MutexGuard<'static, Option<Writer>> {
    WRITER.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Moves the writing to a thread, so that no caller waits for the disk. Call [`flush`] before the process ends.
pub fn write_in_background() {
    let (queue, waiting) = sync_channel(LINES_MAX);
    let (running, ended) = channel();
    let work = move || {
        waiting.into_iter().for_each(append);
        drop(running);
    };
    if std::thread::Builder::new().name("log".to_owned()).stack_size(STACK_BYTES).spawn(work).is_ok() {
        *writer() = Some(Writer { queue, ended });
    }
}

/// Waits briefly for the queued lines to be written. Later lines are written directly.
pub fn flush() {
    let Some(Writer { queue, ended }) = writer().take() else { return };
    drop(queue);
    let _ = ended.recv_timeout(FLUSH_TIMEOUT);
}

/// Opens the log. `process` is the name that appears in each line.
pub fn open(directory: &Path, process: &str) {
    let mut file = LogFile::new(directory.join("core.log"), BYTES_MAX, 1);
    let stderr = Stderr::detect(&mut file);
    let _ = LOG.set(Log { process: process.to_owned(), stderr, file: Mutex::new(file) });
}

pub fn info(text: impl AsRef<str>) {
    write(Level::Info, text.as_ref());
}

pub fn warning(text: impl AsRef<str>) {
    write(Level::Warning, text.as_ref());
}

pub fn error(text: impl AsRef<str>) {
    write(Level::Error, text.as_ref());
}

fn write(level: Level, text: &str) {
    let process = LOG.get().map_or("core", |log| log.process.as_str());
    let text = text.replace('\n', " | ");
    let text = rhapsody_text::printable::line(&text);
    let time = clock::utc(clock::wall_ms());
    let line = format!("{time} {process}[{}] {}: {text}\n", std::process::id(), level.name());
    let to_stderr = match LOG.get().map_or(Stderr::Elsewhere, |log| log.stderr) {
        Stderr::SameFile => String::new(),
        Stderr::Journal => format!("<{}>{text}\n", level.priority()),
        Stderr::Elsewhere => line.clone(),
    };
    let line = Line { to_stderr, to_file: line };
    let queue = writer().as_ref().map(|writer| writer.queue.clone());
    match queue {
        Some(queue) => drop(queue.try_send(line)),
        None => append(line),
    }
}

fn append(line: Line) {
    if LOG.get().is_some_and(|log| log.stderr == Stderr::Journal) {
        // The executor has no thread for its log, and must not wait for journald. The file still gets the line.
        let _ = send(std::io::stderr(), line.to_stderr.as_bytes(), SendFlags::DONTWAIT | SendFlags::NOSIGNAL);
    } else {
        let _ = std::io::stderr().write_all(line.to_stderr.as_bytes());
    }
    let Some(log) = LOG.get() else { return };
    let Ok(mut file) = log.file.lock() else { return };
    let _ = file.append(line.to_file.as_bytes());
    if log.stderr == Stderr::SameFile
        && let Ok(current) = file.file()
    {
        // Otherwise stderr would keep a rotated file open for ever, and a panic's message would go there.
        let _ = rustix::stdio::dup2_stderr(&*current);
    }
}
