//! `rhapsody-core witness`: the witness for any number of clusters. One thread serves all connections.

use super::storage::{self, Writer};
use super::stream::Stream;
use super::{openssl, status, tls};
use crate::clock::mono_ms;
use crate::threads::Waker;
use crate::{executor, log, sys, systemd};
use anyhow::{Context, Result, anyhow, ensure};
use rhapsody_host::{Paths, Process, files};
use rhapsody_witness::server::{ClusterId, ConnectionId, Output, Server};
use rustix::event::{PollFd, PollFlags};
use rustix::fs::{FlockOperation, flock};
use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The port of corosync-qnetd.
const DEFAULT_PORT: u16 = 5403;
/// The log is rate-limited, because a rejected client retries several times a second.
const LOG_LINES_PER_MINUTE: u32 = 300;
const MS_PER_MINUTE: u64 = 60_000;

/// `arguments` follow the word `witness`.
pub fn main(paths: Paths, arguments: &[String]) -> Result<()> {
    let usage_error = || anyhow!("unknown arguments {arguments:?} (see rhapsody-core --help)");
    let words: Vec<&str> = arguments.iter().map(String::as_str).collect();
    match words.as_slice() {
        [] => {
            let addresses: [SocketAddr; 2] =
                [(Ipv6Addr::UNSPECIFIED, DEFAULT_PORT).into(), (Ipv4Addr::UNSPECIFIED, DEFAULT_PORT).into()];
            serve(paths, &addresses)
        }
        ["--listen", address] => {
            serve(paths, &[address.parse().with_context(|| format!("{address:?} is not ADDRESS:PORT"))?])
        }
        ["status", options @ ..] => {
            status::print(&paths.witness_socket(), &status::Request::parse(options).ok_or_else(usage_error)?)
        }
        _ => Err(usage_error()),
    }
}

/// The state machine, which the threads for the connections, the disk and the status share.
#[derive(Clone)]
struct SharedServer(Arc<Mutex<Server>>);

impl SharedServer {
    fn lock(&self) -> MutexGuard<'_, Server> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Listens on the first of the `addresses` that works.
fn serve(paths: Paths, addresses: &[SocketAddr]) -> Result<()> {
    sys::limit_malloc();
    log::open(&paths.log(), "witness");
    ensure!(paths.witness_ca().exists(), "the witness is not set up; run 'rhapsody qdevice setup model net'");
    let _lock = lock_directory(&paths)?;
    let rustls = tls::Acceptor::new(&paths.witness_ca(), &paths.witness_identity())?;
    let listener =
        TcpListener::bind(addresses).with_context(|| format!("cannot listen on {}", addresses[0]))?;
    listener.set_nonblocking(true)?;
    let directory = paths.witness_clusters();
    let server = SharedServer(Arc::new(Mutex::new(Server::new(mono_ms(), storage::load(&directory)?))));
    let waker = Waker::new()?;
    let writer = start_writer(directory, &server, waker.clone())?;
    start_status_thread(&paths, server.clone(), listener.local_addr()?.to_string())?;
    files::write_volatile(&paths.witness_pid(), format!("{}\n", Process::current()).as_bytes(), 0o600)?;
    systemd::ready();

    let mut sockets = Sockets {
        paths,
        listener,
        rustls,
        openssl: None,
        writer,
        streams: BTreeMap::new(),
        last_connection: 0,
        log_limit: LogLimit::default(),
    };
    loop {
        let deadline = server.lock().deadline();
        let ready = sockets.wait(&waker, deadline);
        sockets.step(&mut server.lock(), ready);
    }
}

/// Keeps a second witness from starting for as long as the returned file is open.
fn lock_directory(paths: &Paths) -> Result<File> {
    let directory = File::open(paths.witness())?;
    let is_locked = flock(&directory, FlockOperation::NonBlockingLockExclusive).is_ok();
    ensure!(is_locked, "the witness is already running on this host");
    Ok(directory)
}

/// Starts the disk's thread. A finished write may release votes, so it wakes the connections' thread.
fn start_writer(directory: PathBuf, server: &SharedServer, waker: Waker) -> Result<Writer> {
    let on_stored = {
        let server = server.clone();
        move |cluster: &ClusterId, number: u64| {
            server.lock().stored(mono_ms(), cluster, number);
            waker.wake();
        }
    };
    let server = server.clone();
    Writer::start(directory, on_stored, move |is_writable| server.lock().set_disk_writable(is_writable))
}

/// `address` is the one on which the witness listens for nodes.
fn start_status_thread(paths: &Paths, server: SharedServer, address: String) -> Result<()> {
    let listener = status::bind(&paths.witness_socket())?;
    log::info(format!("the witness listens on {address}"));
    let render = move |request: &status::Request| {
        server.lock().status(&address, request.verbose, request.cluster.as_deref())
    };
    super::thread("status").spawn(move || status::serve(&listener, render))?;
    Ok(())
}

/// The I/O around the state machine.
struct Sockets {
    paths: Paths,
    listener: TcpListener,
    rustls: tls::Acceptor,
    /// It is loaded when the first corosync-qdevice connects.
    openssl: Option<openssl::Acceptor>,
    writer: Writer,
    streams: BTreeMap<ConnectionId, Stream>,
    last_connection: ConnectionId,
    log_limit: LogLimit,
}

impl Sockets {
    /// Waits for a socket, the waker or the deadline. Returns the connections that are ready.
    fn wait(&self, waker: &Waker, deadline: Option<u64>) -> Vec<ConnectionId> {
        // The streams come first, so that their descriptors line up with their ids.
        let others = [waker.poll_fd(), PollFd::new(&self.listener, PollFlags::IN)];
        let mut poll_fds: Vec<_> = self.streams.values().map(Stream::poll_fd).chain(others).collect();
        let timeout =
            deadline.map(|at| executor::timespec(Duration::from_millis(at.saturating_sub(mono_ms()))));
        let _ = rustix::event::poll(&mut poll_fds, timeout.as_ref());
        waker.reset();
        let connections = self.streams.keys().zip(poll_fds);
        connections.filter(|(_, poll_fd)| !poll_fd.revents().is_empty()).map(|(id, _)| *id).collect()
    }

    /// Reads from the `ready` connections, accepts a new one, and runs the timers.
    fn step(&mut self, server: &mut Server, ready: Vec<ConnectionId>) {
        // Timeouts are checked as of the poll, because data that has arrived since is still unread.
        let polled_at = mono_ms();
        for id in ready {
            match self.streams.get_mut(&id).map(Stream::exchange) {
                Some(Ok(bytes)) => server.receive(mono_ms(), id, &bytes),
                Some(Err(error)) => server.close(mono_ms(), id, &format!("{error:#}")),
                None => {}
            }
            self.carry_out_all(server);
        }
        self.accept(server);
        server.tick(polled_at);
        self.carry_out_all(server);
    }

    fn accept(&mut self, server: &mut Server) {
        let Ok((socket, peer)) = self.listener.accept() else { return };
        let Ok(stream) = Stream::new(socket) else { return };
        self.last_connection += 1;
        self.streams.insert(self.last_connection, stream);
        // An IPv4 client of an IPv6 socket is shown with its IPv4 address.
        let peer = SocketAddr::new(peer.ip().to_canonical(), peer.port());
        server.accept(mono_ms(), self.last_connection, peer.to_string());
    }

    fn carry_out_all(&mut self, server: &mut Server) {
        let mut outputs = VecDeque::from(server.take_outputs());
        while let Some(output) = outputs.pop_front() {
            if let Err((id, error)) = self.carry_out(output) {
                server.close(mono_ms(), id, &format!("{error:#}"));
                outputs.extend(server.take_outputs());
            }
        }
    }

    /// An error names the connection that has to be closed.
    fn carry_out(&mut self, output: Output) -> Result<(), (ConnectionId, anyhow::Error)> {
        match output {
            Output::Send(connection, bytes) => {
                if let Some(stream) = self.streams.get_mut(&connection) {
                    stream.send(&bytes).map_err(|error| (connection, error))?;
                }
            }
            Output::StartTls { connection, cluster, received, own_client } => {
                let session = if own_client { self.rustls.accept() } else { self.accept_corosync_qdevice() };
                let session = session.map_err(|error| (connection, error))?;
                if let Some(stream) = self.streams.get_mut(&connection) {
                    stream.start_tls(session, cluster, &received).map_err(|error| (connection, error))?;
                }
            }
            Output::Close(connection) => drop(self.streams.remove(&connection)),
            Output::Store { cluster, number, memory } => self.writer.store(cluster, number, memory),
            Output::Log(text) => self.log_limit.log(&text),
        }
        Ok(())
    }

    /// Starts a TLS session with [`openssl`], because rustls rejects this client.
    fn accept_corosync_qdevice(&mut self) -> Result<Box<dyn tls::Session>> {
        let acceptor = match &mut self.openssl {
            Some(acceptor) => acceptor,
            slot => {
                slot.insert(openssl::Acceptor::new(&self.paths.witness_ca(), &self.paths.witness_identity())?)
            }
        };
        acceptor.accept()
    }
}

/// Drops the lines beyond [`LOG_LINES_PER_MINUTE`].
#[derive(Default)]
struct LogLimit {
    /// The minute of the last line, on the monotonic clock.
    minute: u64,
    lines_in_minute: u32,
}

impl LogLimit {
    fn log(&mut self, text: &str) {
        let minute = mono_ms() / MS_PER_MINUTE;
        if minute != self.minute {
            *self = LogLimit { minute, lines_in_minute: 0 };
        }
        self.lines_in_minute += 1;
        if self.lines_in_minute <= LOG_LINES_PER_MINUTE {
            log::info(text);
        }
    }
}
