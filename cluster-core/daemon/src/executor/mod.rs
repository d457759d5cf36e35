//! The executor: a small and steady process that supervises agents and the node process.
//!
//! One thread, one poll loop, because every operation is forked from here (see [`supervised`]). It
//! decides nothing about resources. It remembers, for the next node process: blobs it does not
//! understand, and results nobody has acknowledged. If it dies itself, the node process starts its
//! successor, which adopts the node process and all operations.

mod follow;
mod keeper;
mod link;
pub mod lock;
pub mod protocol;
mod remembered;
mod supervised;

use crate::{log, sys};
use anyhow::Context;
use link::Link;
use lock::Lock;
use protocol::{Known, OperationResult, Run, ToExecutor, ToNode};
use rhapsody_host::Paths;
use rhapsody_host::Process;
use rhapsody_host::files;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Signal, WaitStatus};
use std::collections::{BTreeMap, HashMap};
use std::fs;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::PathBuf;
use std::time::{Duration, Instant};
use supervised::Supervised;

/// More operations than this at once are refused.
const OPERATIONS_MAX: usize = 1024;
/// A node process that is there but does not connect for so long is replaced.
const CONNECT_PATIENCE: Duration = Duration::from_secs(3);
/// Between SIGTERM and SIGKILL for operations that are cancelled.
const GRACE: Duration = Duration::from_secs(5);

/// How the executor is started.
pub struct Options {
    pub paths: Paths,
    /// Arguments for the node process.
    pub node_args: Vec<String>,
    /// Started by a node process whose executor died: its lock may take a moment to go.
    pub successor: bool,
    /// Started by a service manager: stand by a core that runs already.
    pub follow: bool,
}

struct NodeProcess {
    process: Process,
    watch: OwnedFd,
    since: Instant,
}

struct Executor {
    options: Options,
    program: PathBuf,
    folder: PathBuf,
    listener: UnixListener,
    signals: OwnedFd,
    node: Option<NodeProcess>,
    link: Option<Link>,
    /// When a node process without a connection is replaced.
    connect_by: Option<Instant>,
    restart_at: Option<Instant>,
    restart_delay: Duration,
    greeted_once: bool,
    operations: BTreeMap<u64, Supervised>,
    remembered: remembered::Remembered,
    terminate: bool,
    leaving: Option<Leaving>,
    reaped: HashMap<u32, WaitStatus>,
}

struct Leaving {
    detach: bool,
    give_up: Instant,
}

/// Runs until the node process leaves; the exit code of the program.
pub fn run(options: Options) -> anyhow::Result<i32> {
    // Agents and the node process are watched by it. Without it each would count as lost, although it runs.
    rustix::process::pidfd_open(rustix::process::getpid(), rustix::process::PidfdFlags::empty())
        .context("the system call pidfd_open does not work here; Rhapsody needs Linux 5.3 or later")?;
    let run = options.paths.run();
    let folder = run.join("executor");
    // Others come through here to the socket of pcsd.
    std::fs::create_dir_all(&run).with_context(|| format!("cannot make {}", run.display()))?;
    files::private_folder(&folder).with_context(|| format!("cannot make {}", folder.display()))?;
    let _ = files::private_folder(&options.paths.log());
    if options.follow && follow::until_over(&options.paths)? {
        return Ok(0);
    }
    let patience = if options.successor { Duration::from_millis(500) } else { Duration::ZERO };
    let lock = Lock::take(&options.paths.core_lock(), patience)?;
    log::open(&options.paths.log(), "executor");
    // Before signals are blocked, so that a stop ends it.
    crate::feeder::start_delay::wait(&options.paths);
    let signals = sys::signals(&[libc::SIGTERM, libc::SIGINT, libc::SIGHUP, libc::SIGCHLD, libc::SIGPIPE])?;
    // The last to go when memory is short; children put it back.
    let _ = fs::write("/proc/self/oom_score_adj", "-900");
    let path = options.paths.executor_socket();
    let _ = fs::remove_file(&path);
    let listener =
        UnixListener::bind(&path).with_context(|| format!("cannot listen at {}", path.display()))?;
    listener.set_nonblocking(true)?;
    let mut executor = Executor {
        program: std::env::current_exe().context("cannot find my own program")?,
        remembered: remembered::Remembered::load(folder.join("remember")),
        folder,
        listener,
        signals,
        node: None,
        link: None,
        connect_by: None,
        restart_at: Some(Instant::now()),
        restart_delay: Duration::ZERO,
        // The port of a node process that has just been killed is free in a moment.
        greeted_once: options.successor,
        operations: BTreeMap::new(),
        terminate: false,
        leaving: None,
        reaped: HashMap::new(),
        options,
    };
    executor.adopt();
    let code = executor.serve()?;
    let _ = fs::remove_file(executor.options.paths.executor_socket());
    lock.release();
    Ok(code)
}

impl Executor {
    /// Takes over what an earlier executor of this boot left.
    fn adopt(&mut self) {
        for operation in Supervised::adopt_all(&self.folder) {
            log::info(format!(
                "adopted {}{}",
                operation.label,
                if operation.result.is_some() { " (finished)" } else { "" }
            ));
            self.operations.insert(operation.id, operation);
        }
        let node = fs::read_to_string(self.options.paths.run().join("node.pid"))
            .ok()
            .and_then(|text| text.parse::<Process>().ok());
        if let Some((process, watch)) = node.and_then(|p| Some((p, p.watch()?))) {
            log::info(format!("adopted the node process {}", process.pid));
            self.node = Some(NodeProcess { process, watch, since: Instant::now() });
            self.connect_by = Some(Instant::now() + CONNECT_PATIENCE);
            self.restart_at = None;
            self.greeted_once = true;
        }
    }

    fn serve(&mut self) -> anyhow::Result<i32> {
        loop {
            self.reap();
            if let Some(code) = self.turn()? {
                return Ok(code);
            }
            self.wait()?;
        }
    }

    /// Everything that is due; the exit code when all is over.
    fn turn(&mut self) -> anyhow::Result<Option<i32>> {
        let now = Instant::now();
        while let Some(signal) = sys::next_signal(&self.signals) {
            if signal == libc::SIGHUP {
                // The configuration is the node process's affair.
                if let Some(node) = &self.node {
                    node.process.signal_group(Signal::HUP);
                }
            }
            if matches!(signal, libc::SIGTERM | libc::SIGINT) && !self.terminate {
                log::info("asked to end: leaving in order");
                self.terminate = true;
                self.tell(&ToNode::Terminate);
            }
        }
        while let Ok((stream, _)) = self.listener.accept() {
            self.accept(stream);
        }
        self.hear();
        for id in self.ended_operations() {
            self.finish(id);
        }
        for operation in self.operations.values_mut() {
            if operation.kill_at.is_some_and(|at| now >= at) {
                operation.cancel(GRACE);
            }
        }
        if let Some(code) = self.watch_node(now) {
            return Ok(Some(code));
        }
        if self.leaving.is_none() && self.restart_at.is_some_and(|at| now >= at) {
            if self.terminate {
                log::warning("there is no node process to leave with; what runs is left running");
                return Ok(Some(1));
            }
            self.start_node()?;
        }
        Ok(None)
    }

    fn accept(&mut self, stream: UnixStream) {
        let peer = rustix::net::sockopt::socket_peercred(&stream);
        let own = rustix::process::geteuid();
        if !peer.is_ok_and(|peer| peer.uid == own) {
            return;
        }
        // What the last one said before it went away still counts.
        self.hear();
        match Link::new(stream) {
            Ok(link) => self.link = Some(link),
            Err(error) => log::error(format!("cannot talk to the node process: {error}")),
        }
    }

    fn tell(&mut self, message: &ToNode) {
        let Some(link) = &mut self.link else { return };
        if let Err(error) = link.send(message) {
            log::warning(format!("connection to the node process: {error:#}"));
            self.unlink();
        }
    }

    fn unlink(&mut self) {
        self.link = None;
        if self.node.is_some() {
            self.connect_by = Some(Instant::now() + CONNECT_PATIENCE);
        }
    }

    fn hear(&mut self) {
        let Some(link) = &mut self.link else { return };
        let flushed = link.flush();
        let (messages, end) = link.receive();
        for message in messages {
            self.obey(message);
        }
        if flushed.and(end).is_err() && self.link.is_some() {
            self.unlink();
        }
    }

    fn obey(&mut self, message: ToExecutor) {
        match message {
            ToExecutor::Hello { pid } => {
                self.connect_by = None;
                self.greeted_once = true;
                if self.node.as_ref().is_none_or(|node| node.process.pid != pid) {
                    log::warning(format!("process {pid} speaks as node process"));
                }
                let operations = self.operations.values().map(known).collect();
                let remembered = self.remembered.values.clone();
                self.tell(&ToNode::Hello { remembered, operations });
                if self.terminate {
                    self.tell(&ToNode::Terminate);
                }
            }
            ToExecutor::Run(run) => self.start(*run),
            ToExecutor::Acknowledge { id } => {
                // Acknowledged while it runs makes no sense and would lose it: ignored.
                if self.operations.get(&id).is_some_and(|operation| operation.result.is_some())
                    && let Some(operation) = self.operations.remove(&id)
                {
                    operation.forget();
                }
            }
            ToExecutor::Cancel { id } => {
                if let Some(operation) = self.operations.get_mut(&id) {
                    operation.cancel(GRACE);
                }
            }
            ToExecutor::Remember { key, value } => self.remembered.set(key, value),
            ToExecutor::Leave { detach } => {
                self.remembered.write_missing();
                self.leaving = Some(Leaving { detach, give_up: Instant::now() + GRACE });
            }
        }
    }

    fn start(&mut self, run: Run) {
        let id = run.id;
        if self.operations.contains_key(&id) {
            // Said twice by a node process that was not sure: it runs, or has run.
            if self.operations[&id].result.is_some() {
                self.finish(id);
            }
            return;
        }
        let operation = if self.operations.len() >= OPERATIONS_MAX {
            let mut refused = Supervised::start(&self.folder, Run { start_before_mono_ms: Some(0), ..run });
            refused.result = Some(OperationResult::refused("too many operations at once"));
            refused
        } else {
            Supervised::start(&self.folder, run)
        };
        let over = operation.result.is_some();
        self.operations.insert(id, operation);
        if over {
            self.finish(id);
        }
    }

    fn ended_operations(&self) -> Vec<u64> {
        let ended = |operation: &&Supervised| operation.watch.as_ref().is_some_and(|fd| readable(fd.as_fd()));
        self.operations.values().filter(ended).map(|operation| operation.id).collect()
    }

    fn finish(&mut self, id: u64) {
        let Some(operation) = self.operations.get_mut(&id) else { return };
        if operation.result.is_none() {
            operation.collect();
        }
        if let Some(result) = operation.result.clone() {
            self.tell(&ToNode::Finished { id, result: Box::new(result) });
        }
    }

    /// After an orderly leave only what is about resources that go on is left for a next life; after
    /// `detach` everything is.
    fn clean(&mut self, detach: bool) {
        if detach {
            return;
        }
        for operation in self.operations.values_mut() {
            operation.cancel(Duration::ZERO);
            operation.cancel(Duration::ZERO);
            operation.forget();
        }
        self.remembered.leave_only(rhapsody_node::KEPT);
    }

    fn wait(&mut self) -> anyhow::Result<()> {
        let mut waits =
            vec![PollFd::new(&self.signals, PollFlags::IN), PollFd::new(&self.listener, PollFlags::IN)];
        if let Some(link) = &self.link {
            let out = if link.wants_to_write() { PollFlags::OUT } else { PollFlags::empty() };
            waits.push(PollFd::new(&link.stream, PollFlags::IN | out));
        }
        waits.extend(self.node.iter().map(|node| PollFd::new(&node.watch, PollFlags::IN)));
        waits.extend(
            self.operations.values().filter_map(|o| Some(PollFd::new(o.watch.as_ref()?, PollFlags::IN))),
        );
        let deadline = [self.connect_by, self.restart_at, self.leaving.as_ref().map(|l| l.give_up)]
            .into_iter()
            .chain(self.operations.values().map(|operation| operation.kill_at))
            .flatten()
            .min();
        let timeout = deadline.map(|at| timespec(at.saturating_duration_since(Instant::now())));
        match poll(&mut waits, timeout.as_ref()) {
            Ok(_) | Err(rustix::io::Errno::INTR) => Ok(()),
            Err(error) => Err(error).context("poll"),
        }
    }
}

fn known(operation: &Supervised) -> Known {
    Known { id: operation.id, tag: operation.tag.clone(), result: operation.result.clone() }
}

fn readable(fd: BorrowedFd<'_>) -> bool {
    let mut wait = [PollFd::from_borrowed_fd(fd, PollFlags::IN)];
    let now = timespec(Duration::ZERO);
    poll(&mut wait, Some(&now)).is_ok_and(|n| n > 0)
}

pub fn timespec(duration: Duration) -> Timespec {
    Timespec { tv_sec: duration.as_secs() as i64, tv_nsec: i64::from(duration.subsec_nanos()) }
}
