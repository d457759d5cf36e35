//! A source of events, and the thread that waits for it.

use crate::log;
use rustix::event::{EventfdFlags, PollFd, PollFlags, Timespec, eventfd, poll};
use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, TryRecvError, sync_channel};
use std::time::{Duration, Instant};

/// A thread that is this far behind is stuck. A dropped watch is repeated with the next monitor.
const QUEUE_MAX: usize = 2048;
const STACK_BYTES: usize = 512 << 10;

pub type Report = Arc<dyn Fn(&str, String) + Send + Sync>;

pub trait Source: Default + 'static {
    const THREAD: &'static str;
    /// The description of what is watched for one resource.
    type Target: Send;

    /// Called at each run of the resource's monitor.
    fn watch(&mut self, resource: String, target: Self::Target);
    fn forget(&mut self, resource: &str);
    /// Reports what has happened since the last call. Returns when to call again, if no descriptor gets readable.
    fn check(&mut self, report: &Report) -> Option<Instant>;
    fn descriptors(&self) -> Vec<BorrowedFd<'_>>;
}

/// A resource and its target; `None` forgets it. Boxed, because the queue is allocated whole.
type Change<S> = Box<(String, Option<<S as Source>::Target>)>;

/// Starts its thread with the first watch.
pub struct Watcher<S: Source> {
    report: Report,
    thread: Option<(SyncSender<Change<S>>, OwnedFd)>,
}

impl<S: Source> Watcher<S> {
    pub fn new(report: Report) -> Self {
        Watcher { report, thread: None }
    }

    pub fn watch(&mut self, resource: &str, target: S::Target) {
        if self.thread.is_none()
            && let Err(error) = self.start()
        {
            log::warning(format!("cannot watch {resource} between its monitors: {error}"));
        }
        self.send(resource, Some(target));
    }

    pub fn forget(&self, resource: &str) {
        self.send(resource, None);
    }

    fn send(&self, resource: &str, target: Option<S::Target>) {
        if let Some((changes, wake)) = &self.thread {
            let _ = changes.try_send(Box::new((resource.to_owned(), target)));
            let _ = rustix::io::write(wake, &1_u64.to_ne_bytes());
        }
    }

    fn start(&mut self) -> io::Result<()> {
        let wake = eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK)?;
        let (sender, changes) = sync_channel(QUEUE_MAX);
        let (woken, report) = (wake.try_clone()?, self.report.clone());
        let thread = std::thread::Builder::new().name(S::THREAD.to_owned()).stack_size(STACK_BYTES);
        thread.spawn(move || run::<S>(&changes, &woken, &report))?;
        self.thread = Some((sender, wake));
        Ok(())
    }
}

fn run<S: Source>(changes: &Receiver<Change<S>>, wake: &OwnedFd, report: &Report) {
    let mut source = S::default();
    loop {
        match changes.try_recv().map(|change| *change) {
            Ok((resource, Some(target))) => source.watch(resource, target),
            Ok((resource, None)) => source.forget(&resource),
            Err(TryRecvError::Disconnected) => return,
            Err(TryRecvError::Empty) => {
                let timeout = source.check(report).map(|at| at.saturating_duration_since(Instant::now()));
                wait(&[source.descriptors(), vec![wake.as_fd()]].concat(), timeout);
                let _ = rustix::io::read(wake, &mut [0; 8]);
            }
        }
    }
}

pub fn is_readable(fd: impl AsFd) -> bool {
    wait(&[fd.as_fd()], Some(Duration::ZERO))
}

fn wait(fds: &[BorrowedFd], timeout: Option<Duration>) -> bool {
    let mut fds: Vec<_> = fds.iter().map(|fd| PollFd::new(fd, PollFlags::IN)).collect();
    let timeout = timeout.and_then(|timeout| Timespec::try_from(timeout).ok());
    poll(&mut fds, timeout.as_ref()).is_ok_and(|ready| ready > 0)
}
