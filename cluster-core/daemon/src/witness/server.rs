//! `rhapsody-core witness`: the witness for any number of clusters. One thread serves all connections.

use super::storage::{self, Writer};
use super::stream::Stream;
use super::{Waker, openssl, tls};
use crate::clock::mono_ms;
use crate::{executor, log, sys, systemd};
use anyhow::{Context, Result, bail, ensure};
use rhapsody_host::{Paths, Process, files};
use rhapsody_witness::server::{ConnectionId, Output, Server};
use rustix::event::{PollFd, PollFlags};
use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, Ipv6Addr, Shutdown, SocketAddr, TcpListener};
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

const PORT: u16 = 5403;
const STATUS_TIMEOUT: Option<Duration> = Some(Duration::from_secs(10));
/// The log is rate-limited, because a rejected client retries several times a second.
const LOG_LINES_PER_MINUTE: u32 = 300;

/// `arguments` follow the word `witness`.
pub fn main(paths: Paths, arguments: &[String]) -> Result<()> {
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [] => serve(paths, &[(Ipv6Addr::UNSPECIFIED, PORT).into(), (Ipv4Addr::UNSPECIFIED, PORT).into()]),
        ["--listen", address] => {
            serve(paths, &[address.parse().with_context(|| format!("{address:?} is not ADDRESS:PORT"))?])
        }
        ["status", "--full", ref cluster @ ..] if cluster.len() < 2 => {
            print_status(&paths, true, cluster.first().copied())
        }
        ["status", ref cluster @ ..] if cluster.len() < 2 => {
            print_status(&paths, false, cluster.first().copied())
        }
        _ => bail!("unknown arguments {arguments:?} (see rhapsody-core --help)"),
    }
}

fn print_status(paths: &Paths, verbose: bool, cluster: Option<&str>) -> Result<()> {
    let mut socket =
        UnixStream::connect(paths.witness_socket()).context("the witness is not running on this host")?;
    socket.set_read_timeout(STATUS_TIMEOUT)?;
    serde_json::to_writer(&socket, &(verbose, cluster))?;
    socket.shutdown(Shutdown::Write)?;
    std::io::copy(&mut socket, &mut std::io::stdout()).map(drop).context("the witness does not answer")
}

#[derive(Clone)]
struct Shared(Arc<Mutex<Server>>);

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Server> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn serve_status(&self, mut socket: &UnixStream, address: &str) -> Result<()> {
        socket.set_read_timeout(STATUS_TIMEOUT)?;
        socket.set_write_timeout(STATUS_TIMEOUT)?;
        let (verbose, cluster): (bool, Option<String>) = serde_json::from_reader(socket.take(4096))?;
        let text = self.lock().status(address, verbose, cluster.as_deref());
        Ok(socket.write_all(text.as_bytes())?)
    }
}

/// Listens on the first of the `addresses` that works.
fn serve(paths: Paths, addresses: &[SocketAddr]) -> Result<()> {
    sys::lean_malloc();
    log::open(&paths.log(), "witness");
    ensure!(paths.witness_ca().exists(), "the witness is not set up; run 'rhapsody qdevice setup model net'");
    let lock = std::fs::File::open(paths.witness())?;
    let is_alone = rustix::fs::flock(&lock, rustix::fs::FlockOperation::NonBlockingLockExclusive).is_ok();
    ensure!(is_alone, "the witness is already running on this host");
    let rustls = tls::Acceptor::new(&paths.witness_ca(), &paths.witness_identity())?;
    let listener =
        TcpListener::bind(addresses).with_context(|| format!("cannot listen on {}", addresses[0]))?;
    listener.set_nonblocking(true)?;
    let directory = paths.witness().join("clusters");
    let server = Shared(Arc::new(Mutex::new(Server::new(mono_ms(), storage::load(&directory)?))));

    let waker = Waker::new()?;
    let (shared, woken) = (server.clone(), waker.clone());
    let on_stored = move |cluster: &_, number| {
        shared.lock().stored(mono_ms(), cluster, number);
        woken.wake();
    };
    let shared = server.clone();
    let writer =
        Writer::start(directory, on_stored, move |is_writable| shared.lock().set_disk_writable(is_writable))?;

    let (socket, shared, address) =
        (paths.witness_socket(), server.clone(), listener.local_addr()?.to_string());
    socket.parent().map(files::private_folder).transpose()?;
    files::remove(&socket)?;
    let status =
        UnixListener::bind(&socket).with_context(|| format!("cannot listen on {}", socket.display()))?;
    log::info(format!("the witness listens on {address}"));
    super::thread("status").spawn(move || {
        status.incoming().flatten().for_each(|socket| drop(shared.serve_status(&socket, &address)))
    })?;
    files::write_volatile(&paths.witness_pid(), format!("{}\n", Process::current()).as_bytes(), 0o600)?;
    systemd::ready();

    let mut sockets = Sockets {
        paths,
        listener,
        rustls,
        openssl: None,
        writer,
        streams: BTreeMap::new(),
        accepted: 0,
        log_minute: 0,
        log_lines: 0,
    };
    loop {
        let deadline = server.lock().deadline();
        let ready = sockets.wait(&waker, deadline);
        sockets.step(&mut server.lock(), ready);
    }
}

struct Sockets {
    paths: Paths,
    listener: TcpListener,
    rustls: tls::Acceptor,
    openssl: Option<openssl::Acceptor>,
    writer: Writer,
    streams: BTreeMap<ConnectionId, Stream>,
    accepted: ConnectionId,
    /// The minute in which the last line was logged, and the number of lines in that minute.
    log_minute: u64,
    log_lines: u32,
}

impl Sockets {
    fn wait(&self, waker: &Waker, deadline: Option<u64>) -> Vec<ConnectionId> {
        let others = [waker.poll_fd(), PollFd::new(&self.listener, PollFlags::IN)];
        let mut poll_fds: Vec<_> = self.streams.values().map(Stream::poll_fd).chain(others).collect();
        let timeout =
            deadline.map(|at| executor::timespec(Duration::from_millis(at.saturating_sub(mono_ms()))));
        let _ = rustix::event::poll(&mut poll_fds, timeout.as_ref());
        waker.reset();
        self.streams
            .keys()
            .zip(poll_fds)
            .filter(|(_, wait)| !wait.revents().is_empty())
            .map(|(id, _)| *id)
            .collect()
    }

    fn step(&mut self, server: &mut Server, ready: Vec<ConnectionId>) {
        // Silence is judged as of the poll: what has arrived since is still unread.
        let polled = mono_ms();
        for id in ready {
            match self.streams.get_mut(&id).map(Stream::exchange) {
                Some(Ok(bytes)) => server.receive(mono_ms(), id, &bytes),
                Some(Err(error)) => server.close(mono_ms(), id, &format!("{error:#}")),
                None => {}
            }
            self.carry_out(server);
        }
        if let Ok((socket, peer)) = self.listener.accept()
            && let Ok(stream) = Stream::new(socket)
        {
            self.accepted += 1;
            self.streams.insert(self.accepted, stream);
            server.accept(
                mono_ms(),
                self.accepted,
                SocketAddr::new(peer.ip().to_canonical(), peer.port()).to_string(),
            );
        }
        server.tick(polled);
        self.carry_out(server);
    }

    fn carry_out(&mut self, server: &mut Server) {
        let mut outputs = std::collections::VecDeque::from(server.take_outputs());
        while let Some(output) = outputs.pop_front() {
            if let Err((id, error)) = self.perform(output) {
                server.close(mono_ms(), id, &format!("{error:#}"));
                outputs.extend(server.take_outputs());
            }
        }
    }

    fn perform(&mut self, output: Output) -> Result<(), (ConnectionId, anyhow::Error)> {
        match output {
            Output::Send(id, bytes) => self
                .streams
                .get_mut(&id)
                .map_or(Ok(()), |stream| stream.send(&bytes))
                .map_err(|error| (id, error))?,
            Output::StartTls { connection, cluster, received, own_client } => {
                let session = self.session(own_client).map_err(|error| (connection, error))?;
                if let Some(stream) = self.streams.get_mut(&connection) {
                    stream.start_tls(session, cluster, &received).map_err(|error| (connection, error))?;
                }
            }
            Output::Close(id) => drop(self.streams.remove(&id)),
            Output::Store { cluster, number, memory } => self.writer.store(cluster, number, memory),
            Output::Log(text) => {
                let minute = mono_ms() / 60_000;
                self.log_lines = if self.log_minute == minute { self.log_lines + 1 } else { 1 };
                self.log_minute = minute;
                if self.log_lines <= LOG_LINES_PER_MINUTE {
                    log::info(text);
                }
            }
        }
        Ok(())
    }

    /// Starts a TLS session: with rustls for Rhapsody's own client, and with [`openssl`] for corosync-qdevice.
    fn session(&mut self, own_client: bool) -> Result<Box<dyn tls::Session>> {
        match &mut self.openssl {
            _ if own_client => self.rustls.accept(),
            Some(acceptor) => acceptor.accept(),
            slot => slot
                .insert(openssl::Acceptor::new(&self.paths.witness_ca(), &self.paths.witness_identity())?)
                .accept(),
        }
    }
}
