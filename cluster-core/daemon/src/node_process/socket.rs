//! The core socket: /run/rhapsody/core.sock, for root and `hacluster`.
//!
//! Each client has two small threads: one passes its requests to the event loop, and one writes its responses. The
//! loop's queue holds at most one request of each client, and one process cannot take all connections.

use super::LoopEvent;
use super::clients::{CLIENTS_OF_PROCESS_MAX, Client, ClientId, Clients, Outgoing, Requester};
use crate::executor::callers;
use crate::store::journal::RecentEvents;
use crate::{log, threads};
use anyhow::{Context, anyhow, bail};
use rhapsody_client::frame;
use rhapsody_host::Paths;
use rhapsody_protocol::{CoreError, Hello, PROTOCOL, Request, RequestFrame, Response, ResponseFrame};
use std::fs;
use std::io::{BufWriter, Write};
use std::net::Shutdown;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::Duration;

/// The limit of queued responses and events for one client.
const OUTGOING_MAX: usize = 4096;
/// A client's protocol version may differ from the core's by this much.
const PROTOCOL_DISTANCE_MAX: u32 = 1;
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);
const HELLO_BYTES_MAX: usize = 4096;
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
const ACCEPT_RETRY_INTERVAL: Duration = Duration::from_millis(10);
/// How soon a stream of events notices that its client is gone.
const EVENT_WAIT: Duration = Duration::from_secs(1);
/// The pause between deliveries during a burst of events.
const BURST_PAUSE: Duration = Duration::from_millis(100);
/// Only requests with a patch are large.
const REQUEST_BYTES_MAX: usize = 64 << 20;
const STACK_BYTES: usize = 256 << 10;

/// Travels with a request to the loop. The client's next request is read only after this is dropped.
pub struct RequestSlot {
    _sender: SyncSender<()>,
}

/// The state that the clients' threads share.
#[derive(Clone)]
struct Shared {
    /// `None` if the account does not exist, or does not own the socket.
    hacluster_uid: Option<u32>,
    /// The directory of the executor's operations.
    operations: PathBuf,
    hello: Hello,
    clients: Clients,
    recent_events: Arc<RecentEvents>,
    to_loop: SyncSender<LoopEvent>,
}

/// Binds the socket, and starts the thread that accepts clients.
pub fn listen(
    paths: &Paths,
    node_name: &str,
    recent_events: Arc<RecentEvents>,
    to_loop: SyncSender<LoopEvent>,
) -> anyhow::Result<Clients> {
    let path = &paths.core_socket();
    let listener = bind_private(path)?;
    // boothd runs as hacluster, and must be able to revoke a ticket while pcsd is down.
    let hacluster_uid =
        hacluster_uid().filter(|uid| std::os::unix::fs::chown(path, Some(*uid), None).is_ok());
    let hello = Hello {
        protocol: PROTOCOL,
        build: format!("rhapsody-core {}", env!("CARGO_PKG_VERSION")),
        name: node_name.to_owned(),
    };
    let clients = Clients::default();
    let shared = Shared {
        hacluster_uid,
        operations: paths.executor(),
        hello,
        clients: clients.clone(),
        recent_events,
        to_loop,
    };
    threads::spawn("clients", STACK_BYTES, move || accept_clients(&listener, &shared))?;
    Ok(clients)
}

/// Binds a socket of the node process, with access for its owner only.
pub fn bind_private(path: &Path) -> anyhow::Result<UnixListener> {
    // A socket that exists is stale, because the executor runs only one node process at a time.
    let _ = fs::remove_file(path);
    let listener =
        UnixListener::bind(path).with_context(|| format!("cannot listen at {}", path.display()))?;
    fs::set_permissions(path, fs::Permissions::from_mode(0o600))?;
    Ok(listener)
}

/// Reads the local file, because a directory service could delay the start of the node.
fn hacluster_uid() -> Option<u32> {
    let accounts = fs::read("/etc/passwd").ok()?;
    // A line begins with `NAME:PASSWORD:UID:`.
    String::from_utf8_lossy(&accounts)
        .lines()
        .find_map(|line| line.strip_prefix("hacluster:")?.split(':').nth(1)?.parse().ok())
}

fn accept_clients(listener: &UnixListener, shared: &Shared) {
    let mut last_client: ClientId = 0;
    for stream in listener.incoming() {
        let Ok(stream) = stream else {
            // Descriptors have run out. They are freed when clients disconnect.
            std::thread::sleep(ACCEPT_RETRY_INTERVAL);
            continue;
        };
        last_client += 1;
        if let Err(error) = admit(stream, last_client, shared) {
            log::warning(format!("core socket: {error:#}"));
        }
    }
}

/// Checks the user and the limits, and starts the thread that reads from the client.
fn admit(stream: UnixStream, client: ClientId, shared: &Shared) -> anyhow::Result<()> {
    let peer = rustix::net::sockopt::socket_peercred(&stream)?;
    let is_allowed = peer.uid.is_root()
        || peer.uid == rustix::process::geteuid()
        || Some(peer.uid.as_raw()) == shared.hacluster_uid;
    if !is_allowed {
        bail!("uid {} is not allowed to speak to the core", peer.uid.as_raw());
    }
    stream.set_read_timeout(Some(HELLO_TIMEOUT))?;
    stream.set_write_timeout(Some(WRITE_TIMEOUT))?;
    let pid = peer.pid.as_raw_pid();
    if !shared.clients.wait_for_capacity(pid) {
        bail!("process {pid} has {CLIENTS_OF_PROCESS_MAX} connections; it gets no more");
    }
    let (queue, outgoing) = sync_channel(OUTGOING_MAX);
    shared
        .clients
        .insert(client, Client { queue: queue.clone(), stream: stream.try_clone()?, pid, last_event: None });
    let connection = Connection { client, pid, queue, shared: shared.clone() };
    let started = threads::spawn("client", STACK_BYTES, move || {
        let _ = connection.serve(stream, outgoing);
        connection.close();
    });
    if started.is_err() {
        shared.clients.remove(client);
    }
    started.context("cannot start a thread")
}

/// One client, as the threads that read its requests and stream its events see it.
#[derive(Clone)]
struct Connection {
    client: ClientId,
    pid: i32,
    queue: SyncSender<Outgoing>,
    shared: Shared,
}

impl Connection {
    /// Exchanges the `Hello`s, starts the writing thread, and reads requests until the connection ends.
    fn serve(&self, stream: UnixStream, outgoing: Receiver<Outgoing>) -> anyhow::Result<()> {
        frame::write(&mut &stream, &self.shared.hello)?;
        let client_hello: Hello = frame::read_bounded(&mut &stream, HELLO_BYTES_MAX)?;
        if client_hello.protocol.abs_diff(PROTOCOL) > PROTOCOL_DISTANCE_MAX {
            return Ok(());
        }
        stream.set_read_timeout(None)?;
        let write_end = stream.try_clone()?;
        threads::spawn("client-out", STACK_BYTES, move || write_messages(&write_end, outgoing))?;
        self.read_requests(&stream)
    }

    fn read_requests(&self, mut stream: &UnixStream) -> anyhow::Result<()> {
        let mut is_streaming = false;
        loop {
            // The frame is parsed in two steps, so that an unknown request is refused under its id.
            let value: serde_json::Value = frame::read_bounded(&mut stream, REQUEST_BYTES_MAX)?;
            let id = value.get("id").and_then(serde_json::Value::as_u64).unwrap_or(0);
            match serde_json::from_value::<RequestFrame>(value).map(|frame| (frame.request, frame.is_brief)) {
                Ok((Request::Events { .. }, _)) if is_streaming => {
                    let text = "this connection has a stream of events".to_owned();
                    self.refuse(id, CoreError::Refused { text })?;
                }
                Ok((Request::Events { since }, _)) => {
                    is_streaming = true;
                    self.start_event_stream(id, since)?;
                }
                Ok((request, is_brief)) => self.pass_to_loop(id, request, is_brief)?,
                Err(_) => self.refuse(id, CoreError::Unsupported)?,
            }
        }
    }

    fn refuse(&self, id: u64, error: CoreError) -> anyhow::Result<()> {
        let message = Outgoing::Frame(ResponseFrame { id, response: Response::Error(error) });
        self.queue.try_send(message).map_err(|_| anyhow!("the client does not read"))
    }

    /// Returns when the loop has handled the request, which may be before its response.
    fn pass_to_loop(&self, id: u64, request: Request, is_brief: bool) -> anyhow::Result<()> {
        let (sender, released) = sync_channel(0);
        let is_change = matches!(request, Request::Apply { .. } | Request::SetAttribute { .. });
        let operation = is_change.then(|| callers::operation_of(&self.shared.operations, self.pid)).flatten();
        let requester = Requester { client: self.client, id, operation, is_brief };
        let slot = RequestSlot { _sender: sender };
        self.shared.to_loop.send(LoopEvent::Request { requester, request, slot })?;
        // Nothing is ever sent: this returns when the loop drops the slot.
        let _ = released.recv();
        Ok(())
    }

    /// A `since` of 0 requests only future events.
    fn start_event_stream(&self, id: u64, since: u64) -> std::io::Result<()> {
        let connection = self.clone();
        let since = if since == 0 { self.shared.recent_events.last_number() } else { since };
        threads::spawn("client-events", STACK_BYTES, move || connection.stream_events(id, since))
    }

    /// Streams the events after number `since`, as fast as the client reads, until it disconnects.
    fn stream_events(&self, id: u64, mut since: u64) {
        let send = |response| self.queue.send(Outgoing::Frame(ResponseFrame { id, response })).is_ok();
        if !send(Response::Done) {
            return;
        }
        while self.shared.clients.note_streamed(self.client, since) {
            for event in self.shared.recent_events.after(since, EVENT_WAIT) {
                since = event.number;
                if !send(Response::Event((*event).clone())) {
                    return;
                }
            }
            self.shared.clients.note_streamed(self.client, since);
            self.shared.recent_events.wait_during_burst(since, BURST_PAUSE);
        }
    }

    /// Removes the client, which ends its other threads, and notifies the loop.
    fn close(self) {
        let Connection { client, queue, shared, .. } = self;
        drop(queue);
        shared.clients.remove(client);
        let _ = shared.to_loop.send(LoopEvent::ClientGone { client });
    }
}

fn write_messages(stream: &UnixStream, outgoing: Receiver<Outgoing>) {
    let mut out = BufWriter::new(stream);
    for first in &outgoing {
        let mut queued = std::iter::once(first).chain(outgoing.try_iter());
        if queued.any(|message| message.write_to(&mut out).is_err()) || out.flush().is_err() {
            break;
        }
    }
    let _ = stream.shutdown(Shutdown::Both);
}
