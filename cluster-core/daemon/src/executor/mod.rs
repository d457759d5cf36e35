//! The executor: a small, long-lived process that supervises agents and the node process.
//!
//! It has one thread and one poll loop, because it forks each [`supervisor`]. It makes no
//! decisions about resources. For the next node process it keeps opaque values, and the results that were not
//! acknowledged. If the executor dies, the node process starts a successor, which adopts the node process and all
//! operations.

pub mod callers;
mod follow;
mod link;
pub mod lock;
mod node_supervision;
mod operation_files;
pub mod protocol;
mod remembered;
mod supervised;
mod supervisor;

use crate::{log, sys, systemd};
use anyhow::Context;
use link::Link;
use lock::Lock;
use protocol::{KnownOperation, Run, STOPPING_KEY, ToExecutor, ToNode};
use remembered::Remembered;
use rhapsody_host::{ExitWatch, Paths, Process, files};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Signal, WaitStatus};
use std::collections::{BTreeMap, HashMap};
use std::fs;
use std::io::Write;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd, RawFd};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use supervised::Supervised;

/// Further concurrent operations are refused.
const OPERATIONS_MAX: usize = 1024;
/// A running node process that has no connection for this long is replaced.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// The time between SIGTERM and SIGKILL for a cancelled operation.
const GRACE: Duration = Duration::from_secs(5);
/// The time for a node process that has announced its exit. It exceeds the sum of that process's last waits.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(30);
/// After SIGTERM, a node process that crashes is restarted this often, so that it can finish the shutdown.
const RESTARTS_WHILE_STOPPING: u32 = 3;
/// How long a successor waits for the lock of the executor that has died.
const SUCCESSOR_LOCK_TIMEOUT: Duration = Duration::from_millis(500);
/// Makes the OOM killer choose this process last. Child processes reset the value.
const OOM_SCORE_ADJ: &str = "-900";

/// How the executor is started.
pub struct Options {
    pub paths: Paths,
    /// Arguments for the node process.
    pub node_args: Vec<String>,
    /// Set if a node process has started this executor to replace a dead one, whose lock may take a moment to be
    /// released.
    pub successor: bool,
    /// Set by a service manager. If a core is already running, this process [follows](follow) it.
    pub follow: bool,
}

struct NodeProcess {
    process: Process,
    watch: ExitWatch,
    /// When it was started or adopted.
    since: Instant,
}

struct Executor {
    options: Options,
    /// This program, which is also run as the node process.
    program: PathBuf,
    /// The directory in /run with the files of the operations.
    directory: PathBuf,
    listener: UnixListener,
    signals: OwnedFd,
    node: Option<NodeProcess>,
    link: Option<Link>,
    /// The time at which a node process that has not connected is replaced.
    connect_by: Option<Instant>,
    /// The time at which the next node process is started. `None` while there is one.
    restart_at: Option<Instant>,
    /// The delay before the next restart. It grows while the node process keeps crashing.
    restart_delay: Duration,
    /// A node process has started successfully, so a later failure to start is retried instead of being fatal.
    has_started_once: bool,
    /// The operations that are running or not yet acknowledged, by id.
    operations: BTreeMap<u64, Supervised>,
    idle_supervisors: supervisor::Pool,
    remembered: Remembered,
    /// SIGTERM or SIGINT has arrived.
    terminate: bool,
    restarts_while_stopping: u32,
    leaving: Option<Leaving>,
    /// The exit status of reaped node processes, by pid.
    reaped: HashMap<u32, WaitStatus>,
}

/// The node process has announced its exit. It is killed if it is still alive at `deadline`.
struct Leaving {
    /// Resources keep running; see [`ToExecutor::Leave`].
    detach: bool,
    deadline: Instant,
}

/// Runs until the node process shuts down or detaches. Returns the exit code of the program.
pub fn run(options: Options) -> anyhow::Result<i32> {
    let directory = create_directories(&options.paths)?;
    if options.follow && follow::follow_until_exit(&options.paths)? {
        return Ok(0);
    }
    let lock_timeout = if options.successor { SUCCESSOR_LOCK_TIMEOUT } else { Duration::ZERO };
    let lock = Lock::take(&options.paths.core_lock(), lock_timeout)?;
    log::open(&options.paths.log(), "executor");
    // This comes before signals are blocked, so that a stop interrupts the waits.
    crate::feeder::disk_wait::wait(&options.paths).context("cannot arm the watchdog (sbd)")?;
    crate::feeder::start_delay::wait(&options.paths);
    let signals = sys::signals(&[libc::SIGTERM, libc::SIGINT, libc::SIGHUP, libc::SIGCHLD, libc::SIGPIPE])?;
    let _ = fs::write("/proc/self/oom_score_adj", OOM_SCORE_ADJ);
    let mut executor = Executor::new(options, directory, signals)?;
    executor.adopt();
    let code = executor.serve()?;
    let _ = fs::remove_file(executor.options.paths.executor_socket());
    lock.release();
    Ok(code)
}

/// Creates the directories in /run and that of the log. Returns the one for the files of the operations.
fn create_directories(paths: &Paths) -> anyhow::Result<PathBuf> {
    let run = paths.run();
    // This directory is not private, because other users must reach pcsd's socket in it.
    fs::create_dir_all(&run).with_context(|| format!("cannot make {}", run.display()))?;
    let directory = paths.executor();
    files::private_folder(&directory).with_context(|| format!("cannot make {}", directory.display()))?;
    let _ = files::private_folder(&paths.log());
    Ok(directory)
}

/// Listens for the node process, in place of any earlier executor.
fn listen(socket: &Path) -> anyhow::Result<UnixListener> {
    let _ = fs::remove_file(socket);
    let listener =
        UnixListener::bind(socket).with_context(|| format!("cannot listen at {}", socket.display()))?;
    listener.set_nonblocking(true)?;
    Ok(listener)
}

impl Executor {
    fn new(options: Options, directory: PathBuf, signals: OwnedFd) -> anyhow::Result<Executor> {
        let listener = listen(&options.paths.executor_socket())?;
        Ok(Executor {
            program: std::env::current_exe().context("cannot find my own program")?,
            remembered: Remembered::load(directory.join("remember")),
            idle_supervisors: supervisor::Pool::new(&directory),
            directory,
            listener,
            signals,
            node: None,
            link: None,
            connect_by: None,
            restart_at: Some(Instant::now()),
            restart_delay: Duration::ZERO,
            // A successor retries a failed start: the port of a node process that was just killed will soon be free.
            has_started_once: options.successor,
            operations: BTreeMap::new(),
            terminate: false,
            restarts_while_stopping: 0,
            leaving: None,
            reaped: HashMap::new(),
            options,
        })
    }

    /// Takes over the operations and the node process of an earlier executor of this boot.
    fn adopt(&mut self) {
        for operation in Supervised::adopt_all(&self.directory) {
            let state = if operation.result().is_some() { " (finished)" } else { "" };
            log::info(format!("adopted {}{state}", operation.description.label));
            self.operations.insert(operation.description.id, operation);
        }
        let node = fs::read_to_string(self.options.paths.node_pid())
            .ok()
            .and_then(|text| text.parse::<Process>().ok());
        if let Some(process) = node
            && let Some(watch) = ExitWatch::of(process)
        {
            log::info(format!("adopted the node process {}", process.pid));
            self.node = Some(NodeProcess { process, watch, since: Instant::now() });
            self.connect_by = Some(Instant::now() + CONNECT_TIMEOUT);
            self.restart_at = None;
            self.has_started_once = true;
        } else if !self.options.successor {
            // The core was killed during a shutdown, and someone has now asked for a start.
            self.remembered.set(STOPPING_KEY.to_owned(), None);
        }
    }

    fn serve(&mut self) -> anyhow::Result<i32> {
        let mut ready = Vec::new();
        loop {
            self.reap();
            if let Some(code) = self.step(&ready)? {
                return Ok(code);
            }
            ready = self.wait()?;
        }
    }

    /// Does all work that is due. `ready` is the result of the last wait. Returns the exit code if the executor is to end.
    fn step(&mut self, ready: &[RawFd]) -> anyhow::Result<Option<i32>> {
        let now = Instant::now();
        self.handle_signals();
        // Even an `accept` that finds nothing allocates a socket in the kernel.
        while is_readable(self.listener.as_fd())
            && let Ok((stream, _)) = self.listener.accept()
        {
            self.accept(stream);
        }
        self.receive_messages();
        for id in self.ended_operations(ready) {
            self.report_result(id);
        }
        self.idle_supervisors.end_idle(now);
        for operation in self.operations.values_mut() {
            if operation.kill_at.is_some_and(|at| now >= at) {
                operation.cancel(GRACE);
            }
        }
        if let Some(code) = self.watch_node(now) {
            return Ok(Some(code));
        }
        if self.leaving.is_none() && self.restart_at.is_some_and(|at| now >= at) {
            self.restarts_while_stopping += u32::from(self.terminate);
            // In a forced reboot no unit can be stopped, and the other nodes would wait for a node that tries.
            let cannot_stop = !self.has_started_once
                || self.restarts_while_stopping > RESTARTS_WHILE_STOPPING
                || systemd::is_gone();
            if self.terminate && cannot_stop {
                log::warning("there is no node process to leave with; what runs is left running");
                return Ok(Some(1));
            }
            self.start_node()?;
        }
        Ok(None)
    }

    fn handle_signals(&mut self) {
        while let Some(signal) = sys::next_signal(&self.signals) {
            match signal {
                // Only the node process reads the configuration.
                libc::SIGHUP => {
                    if let Some(node) = self.node.as_ref().filter(|node| node.process.is_alive()) {
                        node.process.signal_group(Signal::HUP);
                    }
                }
                libc::SIGTERM | libc::SIGINT if !self.terminate => {
                    log::info("asked to end: leaving in order");
                    self.terminate = true;
                    self.send(&ToNode::Terminate);
                }
                _ => {}
            }
        }
    }

    /// Replaces the connection to the node process. Connections of other users are ignored.
    fn accept(&mut self, stream: UnixStream) {
        let peer = rustix::net::sockopt::socket_peercred(&stream);
        let our_uid = rustix::process::geteuid();
        if !peer.is_ok_and(|peer| peer.uid == our_uid) {
            return;
        }
        // The last messages of the previous connection still count.
        self.receive_messages();
        match Link::new(stream) {
            Ok(link) => self.link = Some(link),
            Err(error) => log::error(format!("cannot talk to the node process: {error}")),
        }
    }

    fn send(&mut self, message: &ToNode) {
        let Some(link) = &mut self.link else { return };
        if let Err(error) = link.send(message) {
            log::warning(format!("connection to the node process: {error:#}"));
            self.disconnect();
        }
    }

    fn disconnect(&mut self) {
        self.link = None;
        if self.node.is_some() {
            self.connect_by = Some(Instant::now() + CONNECT_TIMEOUT);
        }
    }

    fn receive_messages(&mut self) {
        let Some(link) = &mut self.link else { return };
        let flushed = link.flush();
        let (messages, received) = link.receive();
        for message in messages {
            self.handle_message(message);
        }
        if flushed.and(received).is_err() && self.link.is_some() {
            self.disconnect();
        }
    }

    fn handle_message(&mut self, message: ToExecutor) {
        match message {
            ToExecutor::Hello { pid } => self.handle_hello(pid),
            ToExecutor::Run(run) => self.start_operation(*run),
            ToExecutor::Acknowledge { id } => {
                // The acknowledgement of a running operation is ignored, because it would lose the result.
                if self.operations.get(&id).is_some_and(|operation| operation.result().is_some())
                    && let Some(operation) = self.operations.remove(&id)
                {
                    operation.remove_files();
                }
            }
            ToExecutor::Cancel { id } => {
                if let Some(operation) = self.operations.get_mut(&id) {
                    operation.cancel(GRACE);
                }
            }
            ToExecutor::Remember { key, value } => self.remembered.set(key, value),
            ToExecutor::Leave { detach } => self.begin_leaving(detach),
        }
    }

    fn begin_leaving(&mut self, detach: bool) {
        self.remembered.retry_failed_writes();
        self.leaving = Some(Leaving { detach, deadline: Instant::now() + LEAVE_TIMEOUT });
    }

    /// Gives a node process that has connected the stored values and the unacknowledged operations.
    fn handle_hello(&mut self, pid: u32) {
        self.connect_by = None;
        self.has_started_once = true;
        if self.node.as_ref().is_none_or(|node| node.process.pid != pid) {
            log::warning(format!("process {pid} speaks as node process"));
        }
        let operations = self.operations.values().map(to_known_operation).collect();
        let remembered = self.remembered.values.clone();
        self.send(&ToNode::Hello { remembered, operations });
        if self.terminate && self.leaving.is_none() {
            self.send(&ToNode::Terminate);
        }
    }

    fn start_operation(&mut self, run: Run) {
        let id = run.id;
        if self.operations.contains_key(&id) {
            // The node process repeats a request if it cannot tell whether it arrived. The operation must not run
            // twice.
            if self.operations[&id].result().is_some() {
                self.report_result(id);
            }
            return;
        }
        let operation = if self.operations.len() >= OPERATIONS_MAX {
            Supervised::refused(&self.directory, run, "too many operations at once")
        } else {
            Supervised::start(&self.directory, run, &mut self.idle_supervisors)
        };
        let is_finished = operation.result().is_some();
        self.operations.insert(id, operation);
        if is_finished {
            self.report_result(id);
        }
    }

    fn ended_operations(&self, ready: &[RawFd]) -> Vec<u64> {
        let has_ended = |operation: &&Supervised| {
            operation.watch().is_some_and(|watch| ready.contains(&watch.as_raw_fd())) && operation.has_ended()
        };
        self.operations.values().filter(has_ended).map(|operation| operation.description.id).collect()
    }

    /// Sends the result of an operation that has ended to the node process.
    fn report_result(&mut self, id: u64) {
        let Some(operation) = self.operations.get_mut(&id) else { return };
        operation.collect(&mut self.idle_supervisors);
        if let Some(result) = operation.result().cloned() {
            self.send(&ToNode::Finished { id, result: Box::new(result) });
        }
    }

    /// Kills the operations, and keeps only the values about resources that may still be running.
    fn clean_up_after_shutdown(&mut self) {
        for operation in self.operations.values_mut() {
            // The first call sends SIGTERM, and the second SIGKILL.
            operation.cancel(Duration::ZERO);
            operation.cancel(Duration::ZERO);
            operation.remove_files();
        }
        self.remembered.retain_files(rhapsody_node::KEPT);
        // Without systemd, pcsd would take a stop that it has not ordered for a crash. The file has one of two words of
        // the same length, so this also works on a full /run.
        let target_state = fs::OpenOptions::new().write(true).open(self.options.paths.core_target_state());
        let _ = target_state.and_then(|mut file| file.write_all(b"stopped"));
    }

    /// Sleeps until there is a signal, a connection, a message, an exit or a deadline to handle. Returns the
    /// descriptors that are ready.
    fn wait(&mut self) -> anyhow::Result<Vec<RawFd>> {
        let mut poll_fds =
            vec![PollFd::new(&self.signals, PollFlags::IN), PollFd::new(&self.listener, PollFlags::IN)];
        if let Some(link) = &self.link {
            let out = if link.wants_to_write() { PollFlags::OUT } else { PollFlags::empty() };
            poll_fds.push(PollFd::new(&link.stream, PollFlags::IN | out));
        }
        poll_fds.extend(self.node.iter().map(|node| PollFd::new(&node.watch, PollFlags::IN)));
        let supervisors = self.operations.values().filter_map(Supervised::watch);
        poll_fds.extend(supervisors.map(|watch| PollFd::from_borrowed_fd(watch, PollFlags::IN)));
        let timeout = self.deadline().map(|at| timespec(at.saturating_duration_since(Instant::now())));
        match poll(&mut poll_fds, timeout.as_ref()) {
            Ok(_) | Err(rustix::io::Errno::INTR) => {}
            Err(error) => return Err(error).context("poll"),
        }
        Ok(poll_fds.iter().filter(|fd| !fd.revents().is_empty()).map(|fd| fd.as_fd().as_raw_fd()).collect())
    }

    fn deadline(&self) -> Option<Instant> {
        [self.connect_by, self.restart_at, self.leaving.as_ref().map(|leaving| leaving.deadline)]
            .into_iter()
            .chain([self.idle_supervisors.deadline()])
            .chain(self.operations.values().map(|operation| operation.kill_at))
            .flatten()
            .min()
    }
}

fn to_known_operation(operation: &Supervised) -> KnownOperation {
    let description = &operation.description;
    KnownOperation { id: description.id, tag: description.tag.clone(), result: operation.result().cloned() }
}

fn is_readable(fd: BorrowedFd<'_>) -> bool {
    let mut poll_fds = [PollFd::from_borrowed_fd(fd, PollFlags::IN)];
    poll(&mut poll_fds, Some(&timespec(Duration::ZERO))).is_ok_and(|ready| ready > 0)
}

/// Converts a duration into a timeout for `poll`.
pub fn timespec(duration: Duration) -> Timespec {
    Timespec { tv_sec: duration.as_secs() as i64, tv_nsec: i64::from(duration.subsec_nanos()) }
}
