//! The node process's end of its connection to the executor.
//!
//! If the executor dies, this starts a successor, which adopts the node process and all running operations. A stalled
//! executor is killed first.

use super::LoopEvent;
use crate::executor::protocol::{FRAME_BYTES_MAX, KnownOperation, Run, ToExecutor, ToNode};
use crate::{log, threads};
use anyhow::{Context, bail};
use rhapsody_client::frame;
use rhapsody_host::Process;
use rustix::process::Signal;
use std::collections::BTreeMap;
use std::io::{BufReader, BufWriter, Write};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, Sender, SyncSender, channel};
use std::thread;
use std::time::{Duration, Instant};

/// How long a connection to an executor is retried before another one is started.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const CONNECT_RETRY_INTERVAL: Duration = Duration::from_millis(2);
/// The pause before another successor is started, if the last one could not be reached.
const SUCCESSOR_RETRY_INTERVAL: Duration = Duration::from_millis(100);
const STACK_BYTES: usize = 256 << 10;

/// Sends requests to the executor. Its messages arrive as [`LoopEvent::Executor`].
pub struct ExecutorLink {
    launcher: Launcher,
    to_loop: SyncSender<LoopEvent>,
    /// The executor at the other end of the connection.
    process: Option<Process>,
    /// The queue of the writing thread. `None` while there is no executor.
    writer: Option<Sender<Vec<ToExecutor>>>,
    /// The messages that wait for [`end_batch`](Self::end_batch). Without a batch, each is sent at once.
    batch: Option<Vec<ToExecutor>>,
    /// The number of the current connection, so that the end of an earlier one can be ignored.
    connection: u64,
    /// Runs without a result. They are sent again to a successor that does not know them.
    pending: BTreeMap<u64, Run>,
    /// The values that the executor should store. They are also sent again to a successor.
    values: BTreeMap<String, String>,
    /// The `Leave` that was sent. A successor needs it too.
    leave: Option<ToExecutor>,
    /// The executor's confirmation is awaited; see [`request_receipt`](Self::request_receipt).
    wants_receipt: bool,
}

/// The content of the executor's `Hello`.
pub struct Greeting {
    pub remembered: BTreeMap<String, String>,
    pub operations: Vec<KnownOperation>,
}

impl ExecutorLink {
    /// Connects to the running executor. `args` are the arguments for its successors.
    pub fn connect(
        socket: &Path,
        args: &[String],
        to_loop: SyncSender<LoopEvent>,
    ) -> anyhow::Result<(ExecutorLink, Greeting)> {
        let program = std::env::current_exe().context("cannot find my own program")?;
        let mut link = ExecutorLink {
            launcher: Launcher { program, args: args.to_vec(), socket: socket.to_owned() },
            to_loop,
            process: None,
            writer: None,
            batch: None,
            connection: 0,
            pending: BTreeMap::new(),
            values: BTreeMap::new(),
            leave: None,
            wants_receipt: false,
        };
        let (stream, greeting) =
            connect_within(socket, CONNECT_TIMEOUT).context("cannot reach the executor")?;
        link.values.clone_from(&greeting.remembered);
        link.attach(stream)?;
        Ok((link, greeting))
    }

    pub fn run(&mut self, run: Run) {
        self.pending.insert(run.id, run.clone());
        self.send(ToExecutor::Run(Box::new(run)));
    }

    /// Confirms that the result of a run was handled.
    pub fn acknowledge(&mut self, id: u64) {
        self.pending.remove(&id);
        self.send(ToExecutor::Acknowledge { id });
    }

    pub fn cancel(&mut self, id: u64) {
        self.send(ToExecutor::Cancel { id });
    }

    /// Stores a value for the next node process. `None` deletes it.
    pub fn remember(&mut self, key: String, value: Option<String>) {
        match &value {
            Some(value) => self.values.insert(key.clone(), value.clone()),
            None => self.values.remove(&key),
        };
        self.send(ToExecutor::Remember { key, value });
    }

    pub fn remembered(&self, key: &str) -> Option<&str> {
        self.values.get(key).map(String::as_str)
    }

    /// Announces that this process will exit, and must not be restarted.
    pub fn leave(&mut self, detach: bool) {
        self.leave = Some(ToExecutor::Leave { detach });
        self.send(ToExecutor::Leave { detach });
    }

    /// Makes the executor send [`ToNode::Hello`] once it has handled all earlier messages. Every version answers a
    /// `Hello`, whereas an older one would close the connection at a new message.
    pub fn request_receipt(&mut self) {
        self.wants_receipt = true;
        self.send(ToExecutor::Hello { pid: std::process::id() });
    }

    /// Collects the following messages, because an operation takes about eight, and each write wakes the executor.
    pub fn begin_batch(&mut self) {
        self.batch.get_or_insert_default();
    }

    pub fn end_batch(&mut self) {
        if let Some(messages) = self.batch.take().filter(|messages| !messages.is_empty()) {
            self.write(messages);
        }
    }

    fn send(&mut self, message: ToExecutor) {
        match &mut self.batch {
            Some(batch) => add_to_batch(batch, message),
            None => self.write(vec![message]),
        }
    }

    fn write(&self, messages: Vec<ToExecutor>) {
        if let Some(writer) = &self.writer {
            let _ = writer.send(messages);
        }
    }

    /// Starts the threads that write to and read from a new connection.
    fn attach(&mut self, stream: UnixStream) -> anyhow::Result<()> {
        self.connection += 1;
        let peer = rustix::net::sockopt::socket_peercred(&stream)?;
        self.process = Process::of(peer.pid.as_raw_nonzero().get().unsigned_abs());
        let connection = self.connection;
        let (writer, queue) = channel();
        let outgoing = stream.try_clone()?;
        threads::spawn("executor-out", STACK_BYTES, move || write_messages(outgoing, &queue))?;
        let to_loop = self.to_loop.clone();
        threads::spawn("executor", STACK_BYTES, move || read_messages(stream, connection, &to_loop))?;
        self.writer = Some(writer);
        Ok(())
    }

    /// Kills an executor that has not reported this run. A successor is started when its connection ends.
    pub fn kill(&mut self, id: u64) {
        let label = self.pending.get(&id).map_or("a run", |run| &run.label);
        log::error(format!("the executor has stalled: no result for {label}; killing it"));
        self.process.iter().for_each(|process| process.signal(Signal::KILL));
    }

    /// Starts a successor of the executor after its connection has ended. Does not block.
    pub fn on_disconnected(&mut self, connection: u64) {
        if connection != self.connection {
            return;
        }
        self.writer = None;
        log::error("the executor is gone; starting its successor");
        let (launcher, to_loop) = (self.launcher.clone(), self.to_loop.clone());
        let started = threads::spawn("successor", STACK_BYTES, move || launcher.run_successor(&to_loop));
        if let Err(error) = started {
            // Without the thread, only a restart of the core can recover from this.
            log::error(format!("cannot start a thread: {error}"));
            super::abort(super::EXIT_FAILURE);
        }
    }

    /// Connects to a successor, and repeats the values and runs that it may have missed. Returns the operations that
    /// it already knows.
    pub fn on_reconnected(&mut self, stream: UnixStream, greeting: Greeting) -> Vec<KnownOperation> {
        // The batch was meant for the old connection, and what it holds is repeated below.
        self.end_batch();
        if let Err(error) = self.attach(stream) {
            log::error(format!("cannot talk to the executor: {error:#}"));
            super::abort(super::EXIT_FAILURE);
        }
        let mut messages = Vec::new();
        for (key, value) in &self.values {
            messages.push(ToExecutor::Remember { key: key.clone(), value: Some(value.clone()) });
        }
        for key in greeting.remembered.keys().filter(|key| !self.values.contains_key(*key)) {
            messages.push(ToExecutor::Remember { key: key.clone(), value: None });
        }
        let adopted_ids: Vec<u64> = greeting.operations.iter().map(|operation| operation.id).collect();
        for run in self.pending.values().filter(|run| !adopted_ids.contains(&run.id)) {
            messages.push(ToExecutor::Run(Box::new(run.clone())));
        }
        messages.extend(self.leave.clone());
        self.write(messages);
        if self.wants_receipt {
            self.request_receipt();
        }
        greeting.operations
    }
}

/// How a successor of the executor is started and reached.
#[derive(Clone)]
struct Launcher {
    program: PathBuf,
    args: Vec<String>,
    socket: PathBuf,
}

impl Launcher {
    /// Starts successors until one can be reached, and passes the connection to the loop. Returns when that successor
    /// has exited.
    fn run_successor(&self, to_loop: &SyncSender<LoopEvent>) {
        loop {
            let successor = Command::new(&self.program)
                .arg("--successor")
                .args(&self.args)
                .process_group(0)
                .stdin(Stdio::null())
                .stdout(Stdio::null())
                .spawn();
            if let Err(error) = &successor {
                log::error(format!("cannot start {}: {error}", self.program.display()));
            }
            match connect_within(&self.socket, CONNECT_TIMEOUT) {
                Ok((stream, greeting)) => {
                    let _ = to_loop.send(LoopEvent::ExecutorBack { stream, greeting });
                    // The successor is a child of this process, and must be reaped if it exits.
                    if let Ok(mut child) = successor {
                        let _ = child.wait();
                    }
                    return;
                }
                Err(error) => log::error(format!("no executor: {error:#}")),
            }
            thread::sleep(SUCCESSOR_RETRY_INTERVAL);
        }
    }
}

/// A value replaces only one that directly precedes it. The executor may get any prefix of a batch, and recovery depends
/// on the order of different keys.
fn add_to_batch(batch: &mut Vec<ToExecutor>, message: ToExecutor) {
    if let ToExecutor::Remember { key, .. } = &message {
        batch.pop_if(|last| matches!(last, ToExecutor::Remember { key: earlier, .. } if earlier == key));
    }
    batch.push(message);
}

fn write_messages(stream: UnixStream, queue: &Receiver<Vec<ToExecutor>>) {
    let mut out = BufWriter::new(stream);
    for first in queue {
        for message in std::iter::once(first).chain(queue.try_iter()).flatten() {
            if frame::write(&mut out, &message).is_err() {
                return;
            }
        }
        if out.flush().is_err() {
            return;
        }
    }
}

/// Passes the executor's messages to the loop, and finally the end of the connection with this number.
fn read_messages(stream: UnixStream, connection: u64, to_loop: &SyncSender<LoopEvent>) {
    let mut stream = BufReader::new(stream);
    while let Ok(message) = frame::read_bounded::<ToNode>(&mut stream, FRAME_BYTES_MAX) {
        if to_loop.send(LoopEvent::Executor(message)).is_err() {
            return;
        }
    }
    let _ = to_loop.send(LoopEvent::ExecutorGone { connection });
}

fn connect_within(socket: &Path, timeout: Duration) -> anyhow::Result<(UnixStream, Greeting)> {
    let deadline = Instant::now() + timeout;
    loop {
        match handshake(socket) {
            Ok(connected) => return Ok(connected),
            Err(error) if Instant::now() >= deadline => return Err(error),
            Err(_) => thread::sleep(CONNECT_RETRY_INTERVAL),
        }
    }
}

fn handshake(socket: &Path) -> anyhow::Result<(UnixStream, Greeting)> {
    let stream = UnixStream::connect(socket).with_context(|| format!("{}", socket.display()))?;
    stream.set_read_timeout(Some(CONNECT_TIMEOUT))?;
    frame::write(&mut &stream, &ToExecutor::Hello { pid: std::process::id() })?;
    let ToNode::Hello { remembered, operations } = frame::read_bounded(&mut &stream, FRAME_BYTES_MAX)? else {
        bail!("the executor did not answer the handshake");
    };
    stream.set_read_timeout(None)?;
    Ok((stream, Greeting { remembered, operations }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_drops_only_a_value_that_is_replaced_at_once() {
        let set =
            |key: &str, value: &str| ToExecutor::Remember { key: key.into(), value: Some(value.into()) };
        let kept =
            || [set("a", "2"), set("b", "1"), set("a", "3"), ToExecutor::Cancel { id: 1 }, set("a", "4")];
        let mut batch = vec![set("a", "1")];
        kept().into_iter().for_each(|message| add_to_batch(&mut batch, message));
        assert_eq!(serde_json::to_value(batch).unwrap(), serde_json::to_value(kept()).unwrap());
    }
}
