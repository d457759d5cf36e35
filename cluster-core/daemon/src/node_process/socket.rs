//! The core socket: /run/rhapsody/core.sock, for root and `hacluster`.
//!
//! Each client has two small threads: one passes its requests to the event loop, and one writes its responses. A
//! client that does not read is disconnected, never waited for. The loop's queue holds at most one request of each
//! client, and one process cannot take all connections.

use super::LoopEvent;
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

/// The limit of concurrent clients, which include the tools that agents call. Further ones wait.
const CLIENTS_MAX: usize = 128;
/// The limit of connections from one process, in practice pcsd. Further ones are refused.
const CLIENTS_OF_PROCESS_MAX: usize = 32;
/// The limit of queued responses and events for one client.
const WAITING_MAX: usize = 4096;
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);
const HELLO_BYTES_MAX: usize = 4096;
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
/// How soon a stream of events notices that its client is gone.
const EVENT_WAIT: Duration = Duration::from_secs(1);
/// Only requests with a patch are large.
const REQUEST_BYTES_MAX: usize = 64 << 20;
const STACK_BYTES: usize = 256 << 10;

pub type ClientId = u64;

/// A message for a client.
pub enum Outgoing {
    Frame(ResponseFrame),
    /// A long response that is already serialized, and is shared by many clients.
    Serialized {
        id: u64,
        response: Arc<str>,
    },
}

/// Travels with a request to the loop. The client's next request is read only after this is dropped.
pub struct RequestSlot(#[allow(dead_code)] SyncSender<()>);

#[derive(Clone, Default)]
pub struct Clients {
    writers: Arc<Mutex<BTreeMap<ClientId, Writer>>>,
}

struct Writer {
    queue: SyncSender<Outgoing>,
    stream: UnixStream,
    process: i32,
}

impl Clients {
    fn writers(&self) -> MutexGuard<'_, BTreeMap<ClientId, Writer>> {
        self.writers.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// Queues a message for a client. A client whose queue is full is disconnected.
    pub fn send(&self, client: ClientId, message: Outgoing) {
        let mut writers = self.writers();
        let Some(writer) = writers.get(&client) else { return };
        if writer.queue.try_send(message).is_err()
            && let Some(writer) = writers.remove(&client)
        {
            crate::log::warning("a client of the core socket does not read; it is cut off");
            let _ = writer.stream.shutdown(Shutdown::Both);
        }
    }

    pub fn is_connected(&self, client: ClientId) -> bool {
        self.writers().contains_key(&client)
    }

    /// Gives the writing threads a moment before the process ends.
    pub fn flush(&self) {
        thread::sleep(Duration::from_millis(20));
    }

    fn remove(&self, client: ClientId) {
        self.writers().remove(&client);
    }

    /// Waits until another client can be admitted. Returns false if this process has reached its own limit.
    fn wait_for_capacity(&self, process: i32) -> bool {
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

/// The state that the clients' threads share.
#[derive(Clone)]
struct Shared {
    hacluster: Option<u32>,
    hello: Hello,
    clients: Clients,
    recent: Arc<Recent>,
    to_loop: SyncSender<LoopEvent>,
}

pub fn listen(
    path: &Path,
    hello: Hello,
    recent: Arc<Recent>,
    to_loop: SyncSender<LoopEvent>,
) -> anyhow::Result<Clients> {
    // A socket that exists is stale, because the executor runs only one node process at a time.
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
                // Descriptors have run out. They are freed when clients disconnect.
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

/// Reads the local file, because a directory service could delay the start of the node.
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
    if !shared.clients.wait_for_capacity(process) {
        anyhow::bail!("process {process} has {CLIENTS_OF_PROCESS_MAX} connections; it gets no more");
    }
    let (queue, waiting) = sync_channel(WAITING_MAX);
    let writer = Writer { queue: queue.clone(), stream: stream.try_clone()?, process };
    shared.clients.writers().insert(client, writer);
    let thread_shared = shared.clone();
    let started = thread::Builder::new().name("client".to_owned()).stack_size(STACK_BYTES).spawn(move || {
        let _ = serve_client(stream, client, queue, waiting, &thread_shared);
        thread_shared.clients.remove(client);
        let _ = thread_shared.to_loop.send(LoopEvent::ClientGone { client });
    });
    if started.is_err() {
        shared.clients.remove(client);
    }
    started.map(|_| ()).context("cannot start a thread")
}

fn serve_client(
    stream: UnixStream,
    client: ClientId,
    queue: SyncSender<Outgoing>,
    waiting: Receiver<Outgoing>,
    shared: &Shared,
) -> anyhow::Result<()> {
    frame::write(&mut &stream, &shared.hello)?;
    let client_hello: Hello = frame::read_bounded(&mut &stream, HELLO_BYTES_MAX)?;
    if client_hello.protocol.abs_diff(PROTOCOL) > 1 {
        return Ok(());
    }
    stream.set_read_timeout(None)?;
    let out = stream.try_clone()?;
    thread::Builder::new().name("client-out".to_owned()).stack_size(STACK_BYTES).spawn(move || {
        for message in waiting {
            if write(&out, &message).is_err() {
                break;
            }
        }
        let _ = out.shutdown(Shutdown::Both);
    })?;
    let mut is_streaming = false;
    loop {
        let value: serde_json::Value = frame::read_bounded(&mut &stream, REQUEST_BYTES_MAX)?;
        let id = value.get("id").and_then(serde_json::Value::as_u64).unwrap_or(0);
        let refuse = |error| {
            let message = Outgoing::Frame(ResponseFrame { id, response: Response::Error(error) });
            queue.try_send(message).map_err(|_| anyhow::anyhow!("it does not read"))
        };
        match serde_json::from_value::<RequestFrame>(value) {
            Ok(RequestFrame { request: Request::Events { .. }, .. }) if is_streaming => {
                refuse(CoreError::Refused { text: "this connection has a stream of events".to_owned() })?;
            }
            Ok(RequestFrame { request: Request::Events { since }, .. }) => {
                is_streaming = true;
                let (queue, shared) = (queue.clone(), shared.clone());
                let since = if since == 0 { shared.recent.last() } else { since };
                let work = move || stream_events(client, id, since, &queue, &shared);
                thread::Builder::new()
                    .name("client-events".to_owned())
                    .stack_size(STACK_BYTES)
                    .spawn(work)?;
            }
            Ok(RequestFrame { request, .. }) => {
                let (slot, released) = sync_channel(0);
                shared.to_loop.send(LoopEvent::Request { client, id, request, slot: RequestSlot(slot) })?;
                // Nothing is ever sent: this returns when the loop drops the slot.
                let _ = released.recv();
            }
            Err(_) => refuse(CoreError::Unsupported)?,
        }
    }
}

/// Streams the events after number `since`, as fast as the client reads, until it disconnects.
fn stream_events(client: ClientId, id: u64, mut since: u64, queue: &SyncSender<Outgoing>, shared: &Shared) {
    let send = |response| queue.send(Outgoing::Frame(ResponseFrame { id, response })).is_ok();
    if !send(Response::Done) {
        return;
    }
    while shared.clients.is_connected(client) {
        for event in shared.recent.after(since, EVENT_WAIT) {
            since = event.number;
            if !send(Response::Event((*event).clone())) {
                return;
            }
        }
    }
}

fn write(mut to: &UnixStream, message: &Outgoing) -> Result<(), FrameError> {
    match message {
        Outgoing::Frame(frame) => frame::write(&mut to, frame),
        // It is written in pieces, to avoid a copy of the response for each client.
        Outgoing::Serialized { id, response } => {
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
