//! A source of events, and the thread that waits for it.

use crate::log;
use crate::threads::{self, Waker};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use std::io;
use std::os::fd::{AsFd, BorrowedFd};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, TryRecvError, sync_channel};
use std::time::{Duration, Instant};

/// A thread that is this far behind is stuck. A dropped watch is repeated with the next monitor.
const QUEUE_MAX: usize = 2048;
const STACK_BYTES: usize = 512 << 10;

/// Is called with the id of a resource and a description of its event.
pub type Report = Arc<dyn Fn(&str, String) + Send + Sync>;

/// One way to learn of changes of resources. All its methods run on its own thread.
pub trait Source: Default + 'static {
    const THREAD_NAME: &'static str;
    /// The description of what is watched for one resource.
    type Target: Send;

    /// Called at each run of the resource's monitor.
    fn watch(&mut self, resource: String, target: Self::Target);
    fn forget(&mut self, resource: &str);
    /// Reports what has happened since the last call. Returns when to call again, if no descriptor gets readable.
    fn check(&mut self, report: &Report) -> Option<Instant>;
    /// The descriptors that get readable when there is something to check.
    fn descriptors(&self) -> Vec<BorrowedFd<'_>>;
}

/// A message to the thread of a source.
struct Update<S: Source> {
    resource: String,
    /// `None` ends the watch.
    target: Option<S::Target>,
}

/// The event loop's handle of a source. It starts the thread with the first watch.
pub struct Watcher<S: Source> {
    report: Report,
    thread: Option<SourceThread<S>>,
}

struct SourceThread<S: Source> {
    /// The updates are boxed, because the queue is allocated whole.
    updates: SyncSender<Box<Update<S>>>,
    waker: Waker,
}

impl<S: Source> Watcher<S> {
    pub fn new(report: Report) -> Self {
        Watcher { report, thread: None }
    }

    pub fn watch(&mut self, resource: &str, target: S::Target) {
        if self.thread.is_none()
            && let Err(error) = self.start_thread()
        {
            log::warning(format!("cannot watch {resource} between its monitors: {error}"));
        }
        self.send(resource, Some(target));
    }

    pub fn forget(&self, resource: &str) {
        self.send(resource, None);
    }

    fn send(&self, resource: &str, target: Option<S::Target>) {
        if let Some(thread) = &self.thread {
            let _ = thread.updates.try_send(Box::new(Update { resource: resource.to_owned(), target }));
            thread.waker.wake();
        }
    }

    fn start_thread(&mut self) -> io::Result<()> {
        let waker = Waker::new()?;
        let (updates, queued) = sync_channel(QUEUE_MAX);
        let (thread_waker, report) = (waker.clone(), self.report.clone());
        threads::spawn(S::THREAD_NAME, STACK_BYTES, move || run::<S>(&queued, &thread_waker, &report))?;
        self.thread = Some(SourceThread { updates, waker });
        Ok(())
    }
}

/// Applies all queued updates, checks the source, and sleeps until there is more to do.
fn run<S: Source>(updates: &Receiver<Box<Update<S>>>, waker: &Waker, report: &Report) {
    let mut source = S::default();
    loop {
        match updates.try_recv().map(|update| *update) {
            Ok(Update { resource, target: Some(target) }) => source.watch(resource, target),
            Ok(Update { resource, target: None }) => source.forget(&resource),
            Err(TryRecvError::Disconnected) => return,
            Err(TryRecvError::Empty) => {
                let timeout = source.check(report).map(|at| at.saturating_duration_since(Instant::now()));
                wait_readable(&[source.descriptors(), vec![waker.as_fd()]].concat(), timeout);
                waker.reset();
            }
        }
    }
}

pub fn is_readable(fd: impl AsFd) -> bool {
    wait_readable(&[fd.as_fd()], Some(Duration::ZERO))
}

/// Returns whether one of the descriptors became readable within the timeout.
fn wait_readable(fds: &[BorrowedFd], timeout: Option<Duration>) -> bool {
    let mut fds: Vec<_> = fds.iter().map(|fd| PollFd::new(fd, PollFlags::IN)).collect();
    let timeout = timeout.and_then(|timeout| Timespec::try_from(timeout).ok());
    poll(&mut fds, timeout.as_ref()).is_ok_and(|ready| ready > 0)
}
