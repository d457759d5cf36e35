//! The core socket: /run/rhapsody/core.sock, for root and `hacluster`.
//!
//! Two small threads for each client: one reads requests and hands them to the node's loop, one
//! writes what there is for that client. A client that does not read is cut off, never waited for.
//! However many clients there are and however much they ask, the loop has at most one request of
//! each before it, and one process does not take the places of the others.

use super::Happened;
use crate::store::journal::Recent;
use anyhow::Context;
use rhapsody_client::frame::{self, FrameError};
use rhapsody_protocol::{CoreError, Hello, PROTOCOL, Request, RequestFrame, Response, ResponseFrame};
use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::net::Shutdown;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;
use std::time::Duration;

/// Clients at once; more wait until one leaves. (The tools that agents call are clients.)
const CLIENTS_MAX: usize = 128;
/// Connections of one process, which is pcsd; more are turned away.
const CLIENTS_OF_PROCESS_MAX: usize = 32;
/// Answers and events a client may have waiting.
const WAITING_MAX: usize = 4096;
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
/// How soon a stream of events notices that its client is gone.
const QUIET: Duration = Duration::from_secs(1);
/// Requests are small but for a patch.
const REQUEST_BYTES_MAX: usize = 64 << 20;
const STACK_BYTES: usize = 256 << 10;

pub type ClientId = u64;

/// What is written to a client.
pub enum Answer {
    Frame(ResponseFrame),
    /// A long response that is JSON already and shared by many.
    Ready {
        id: u64,
        response: Arc<str>,
    },
}

/// Held by a request on its way to the loop: the next of the same client follows when it is dropped.
pub struct Turn(#[allow(dead_code)] SyncSender<()>);

#[derive(Clone, Default)]
pub struct Clients {
    writers: Arc<Mutex<BTreeMap<ClientId, Writer>>>,
}

struct Writer {
    queue: SyncSender<Answer>,
    stream: UnixStream,
    process: i32,
}

impl Clients {
    fn writers(&self) -> MutexGuard<'_, BTreeMap<ClientId, Writer>> {
        self.writers.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// Gives a client an answer; one that is gone or too slow does not get it.
    pub fn send(&self, client: ClientId, answer: Answer) {
        let mut writers = self.writers();
        let Some(writer) = writers.get(&client) else { return };
        if writer.queue.try_send(answer).is_err()
            && let Some(writer) = writers.remove(&client)
        {
            crate::log::warning("a client of the core socket does not read; it is cut off");
            let _ = writer.stream.shutdown(Shutdown::Both);
        }
    }

    pub fn is_there(&self, client: ClientId) -> bool {
        self.writers().contains_key(&client)
    }

    /// Waits a little, before the process ends, until what was sent has been written.
    pub fn flush(&self) {
        thread::sleep(Duration::from_millis(20));
    }

    fn remove(&self, client: ClientId) {
        self.writers().remove(&client);
    }

    /// Waits for a free place. False: this process has its share.
    fn wait_for_place(&self, process: i32) -> bool {
        loop {
            let writers = self.writers();
            if writers.values().filter(|writer| writer.process == process).count() >= CLIENTS_OF_PROCESS_MAX {
                return false;
            }
            if writers.len() < CLIENTS_MAX {
                return true;
            }
            drop(writers);
            thread::sleep(Duration::from_millis(2));
        }
    }
}

/// What the threads of clients share.
#[derive(Clone)]
struct Shared {
    hacluster: Option<u32>,
    hello: Hello,
    clients: Clients,
    recent: Arc<Recent>,
    to_loop: SyncSender<Happened>,
}

/// Starts to listen.
pub fn listen(
    path: &Path,
    hello: Hello,
    recent: Arc<Recent>,
    to_loop: SyncSender<Happened>,
) -> anyhow::Result<Clients> {
    // An earlier node process of ours is gone (the executor runs one at a time).
    let _ = fs::remove_file(path);
    let listener =
        UnixListener::bind(path).with_context(|| format!("cannot listen at {}", path.display()))?;
    fs::set_permissions(path, fs::Permissions::from_mode(0o600))?;
    // boothd runs as hacluster, and must be able to revoke a ticket while pcsd is down.
    let hacluster = hacluster_uid().filter(|uid| std::os::unix::fs::chown(path, Some(*uid), None).is_ok());
    let clients = Clients::default();
    let shared = Shared { hacluster, hello, clients: clients.clone(), recent, to_loop };
    thread::Builder::new().name("clients".to_owned()).stack_size(STACK_BYTES).spawn(move || {
        let mut next: ClientId = 0;
        for stream in listener.incoming() {
            let Ok(stream) = stream else {
                // Out of descriptors: they come back when clients leave.
                thread::sleep(Duration::from_millis(10));
                continue;
            };
            next += 1;
            if let Err(error) = admit(stream, next, &shared) {
                crate::log::warning(format!("core socket: {error:#}"));
            }
        }
    })?;
    Ok(clients)
}

/// From the local file, because a directory service could delay the start of the node.
fn hacluster_uid() -> Option<u32> {
    let accounts = fs::read("/etc/passwd").ok()?;
    String::from_utf8_lossy(&accounts)
        .lines()
        .find_map(|line| line.strip_prefix("hacluster:")?.split(':').nth(1)?.parse().ok())
}

fn admit(stream: UnixStream, client: ClientId, shared: &Shared) -> anyhow::Result<()> {
    let peer = rustix::net::sockopt::socket_peercred(&stream)?;
    if !peer.uid.is_root()
        && peer.uid != rustix::process::geteuid()
        && Some(peer.uid.as_raw()) != shared.hacluster
    {
        anyhow::bail!("uid {} is not allowed to speak to the core", peer.uid.as_raw());
    }
    stream.set_read_timeout(Some(HELLO_TIMEOUT))?;
    stream.set_write_timeout(Some(WRITE_TIMEOUT))?;
    let process = peer.pid.as_raw_pid();
    if !shared.clients.wait_for_place(process) {
        anyhow::bail!("process {process} has {CLIENTS_OF_PROCESS_MAX} connections; it gets no more");
    }
    let (queue, waiting) = sync_channel(WAITING_MAX);
    let writer = Writer { queue: queue.clone(), stream: stream.try_clone()?, process };
    shared.clients.writers().insert(client, writer);
    let of_thread = shared.clone();
    let started = thread::Builder::new().name("client".to_owned()).stack_size(STACK_BYTES).spawn(move || {
        let _ = converse(stream, client, queue, waiting, &of_thread);
        of_thread.clients.remove(client);
        let _ = of_thread.to_loop.send(Happened::ClientGone { client });
    });
    if started.is_err() {
        shared.clients.remove(client);
    }
    started.map(|_| ()).context("cannot start a thread")
}

fn converse(
    stream: UnixStream,
    client: ClientId,
    queue: SyncSender<Answer>,
    waiting: Receiver<Answer>,
    shared: &Shared,
) -> anyhow::Result<()> {
    frame::write(&mut &stream, &shared.hello)?;
    let theirs: Hello = frame::read_bounded(&mut &stream, 4096)?;
    if theirs.protocol.abs_diff(PROTOCOL) > 1 {
        return Ok(());
    }
    stream.set_read_timeout(None)?;
    let out = stream.try_clone()?;
    thread::Builder::new().name("client-out".to_owned()).stack_size(STACK_BYTES).spawn(move || {
        for answer in waiting {
            if write(&out, &answer).is_err() {
                break;
            }
        }
        let _ = out.shutdown(Shutdown::Both);
    })?;
    let mut listens = false;
    loop {
        let value: serde_json::Value = frame::read_bounded(&mut &stream, REQUEST_BYTES_MAX)?;
        let id = value.get("id").and_then(serde_json::Value::as_u64).unwrap_or(0);
        let refuse = |error| {
            let answer = Answer::Frame(ResponseFrame { id, response: Response::Error(error) });
            queue.try_send(answer).map_err(|_| anyhow::anyhow!("it does not read"))
        };
        match serde_json::from_value::<RequestFrame>(value) {
            Ok(RequestFrame { request: Request::Events { .. }, .. }) if listens => {
                refuse(CoreError::Refused { text: "this connection has a stream of events".to_owned() })?;
            }
            Ok(RequestFrame { request: Request::Events { since }, .. }) => {
                listens = true;
                let (queue, shared) = (queue.clone(), shared.clone());
                let since = if since == 0 { shared.recent.last() } else { since };
                let work = move || tell_events(client, id, since, &queue, &shared);
                thread::Builder::new()
                    .name("client-events".to_owned())
                    .stack_size(STACK_BYTES)
                    .spawn(work)?;
            }
            Ok(RequestFrame { request, .. }) => {
                let (turn, taken) = sync_channel(0);
                shared.to_loop.send(Happened::Asked { client, id, request, turn: Turn(turn) })?;
                // Ends with the turn; nothing is ever sent.
                let _ = taken.recv();
            }
            Err(_) => refuse(CoreError::Unsupported)?,
        }
    }
}

/// All events after number `since`, until the client is gone; as fast as it reads.
fn tell_events(client: ClientId, id: u64, mut since: u64, queue: &SyncSender<Answer>, shared: &Shared) {
    let tell = |response| queue.send(Answer::Frame(ResponseFrame { id, response })).is_ok();
    if !tell(Response::Done) {
        return;
    }
    while shared.clients.is_there(client) {
        for event in shared.recent.after(since, QUIET) {
            since = event.number;
            if !tell(Response::Event((*event).clone())) {
                return;
            }
        }
    }
}

fn write(mut to: &UnixStream, answer: &Answer) -> Result<(), FrameError> {
    match answer {
        Answer::Frame(frame) => frame::write(&mut to, frame),
        // In pieces: a copy for each client would be as large as all of them together.
        Answer::Ready { id, response } => {
            let head = format!("{{\"id\":{id},\"response\":");
            let length = u32::try_from(head.len() + response.len() + 1)
                .map_err(|_| FrameError::TooLong(response.len()))?;
            to.write_all(&[&length.to_be_bytes(), head.as_bytes()].concat())?;
            to.write_all(response.as_bytes())?;
            to.write_all(b"}")?;
            Ok(())
        }
    }
}
