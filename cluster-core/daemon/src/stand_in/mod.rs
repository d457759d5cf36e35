//! `rhapsody-core stand-in`: keeps the sockets and the heartbeats of a detached node until its core is back.
//!
//! This way the other nodes notice if the machine dies during an upgrade, and no local user can take the port.

pub mod handover;

use crate::executor::{lock, timespec};
use crate::links::{self, Addresses, LinkEvent, Links, Secret, Sessions};
use crate::sys;
use anyhow::Context;
use handover::Sockets;
use rhapsody_host::{Paths, files};
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::heartbeat::interval_ms;
use rhapsody_node::links::{PeerLinks, Routing};
use rhapsody_node::{Beacon, Config, NodeId};
use rustix::event::{PollFd, PollFlags, poll};
use serde::{Deserialize, Serialize};
use std::io::{BufReader, Read, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::PathBuf;
use std::sync::mpsc::sync_channel;
use std::time::{Duration, Instant};

/// The other nodes wait at most this long for a detached node.
const LIFETIME: Duration = Duration::from_secs(600);
/// A new core that has not requested the sockets within this time is of a version that needs the port to be free.
const CLAIM_TIMEOUT: Duration = Duration::from_millis(500);
/// The timeout for the handshakes with the members.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(1);
const TICK: Duration = Duration::from_millis(10);

/// The settings that a detaching node process passes on. The next version reads them, so the fields must stay
/// compatible.
#[derive(Serialize, Deserialize)]
pub struct Settings {
    pub id: NodeId,
    pub incarnation: u64,
    pub cluster_name: String,
    pub corosync: CorosyncConf,
    pub consensus_ms: u64,
    pub members: Vec<NodeId>,
    pub addresses: Addresses,
    pub authkey: Vec<u8>,
    pub encrypted: bool,
}

/// The socket is in a directory that only the core's user can enter.
fn socket_path(paths: &Paths) -> PathBuf {
    paths.run().join("stand-in/socket")
}

pub fn run(paths: &Paths) -> anyhow::Result<()> {
    let signals = sys::signals(&[libc::SIGTERM, libc::SIGINT])?;
    let _ = std::fs::write("/proc/self/oom_score_adj", "-900");
    let mut parent = UnixStream::from(std::io::stdin().as_fd().try_clone_to_owned()?);
    let sockets = handover::receive(&parent).context("only a core that detaches starts its stand-in")?;
    let settings: Settings = serde_json::from_reader(BufReader::new(&parent))?;
    let path = socket_path(paths);
    path.parent().map(files::private_folder).transpose()?;
    let _ = std::fs::remove_file(&path);
    let listener = UnixListener::bind(&path)?;
    listener.set_nonblocking(true)?;
    let config = settings.config();
    let mut links = settings.start_links(sockets.clone())?;
    sys::lock_memory();
    let _ = parent.write_all(&[0]);
    let end = serve(paths, &listener, &signals, &sockets);
    let _ = std::fs::remove_file(&path);
    if let End::ReleasesPort = end {
        links.advertise(Beacon::last_of_stand_in(&config));
        std::thread::sleep(Duration::from_millis(interval_ms(config.corosync.token_ms)) + TICK);
    }
    links.stop();
    Ok(())
}

enum End {
    /// The new node process waits for this connection to close.
    TakenOver { _connection: UnixStream },
    /// The stand-in frees the port. The machine stays up, so the other nodes should keep waiting.
    ReleasesPort,
    /// A signal has arrived, as at a shutdown of the machine, which ends its resources too.
    Terminated,
}

/// Offers the sockets to the next node process, and returns when the stand-in has to end.
fn serve(paths: &Paths, listener: &UnixListener, signals: &OwnedFd, sockets: &Sockets) -> End {
    let (begun, old_core) = (Instant::now(), lock::owner(&paths.core_lock()));
    let (mut claim_by, mut is_claimed, mut claimant) = (None, false, None);
    while begun.elapsed() < LIFETIME && paths.corosync_conf().exists() {
        let poll_fds =
            [listener.as_fd(), signals.as_fd()].into_iter().chain(claimant.iter().map(UnixStream::as_fd));
        let mut poll_fds: Vec<_> = poll_fds.map(|fd| PollFd::from_borrowed_fd(fd, PollFlags::IN)).collect();
        let _ = poll(&mut poll_fds, Some(&timespec(TICK)));
        let has_confirmed = poll_fds.get(2).is_some_and(|wait| !wait.revents().is_empty());
        if let Some(mut stream) = claimant.take_if(|_| has_confirmed)
            && stream.read_exact(&mut [0]).is_ok()
        {
            return End::TakenOver { _connection: stream };
        }
        if sys::next_signal(signals).is_some() {
            return End::Terminated;
        }
        if let Ok((stream, _)) = listener.accept()
            && handover::send(&stream, sockets).is_ok()
        {
            (is_claimed, claimant) = (true, Some(stream));
        }
        if lock::owner(&paths.core_lock()).is_some_and(|core| Some(core) != old_core) {
            claim_by.get_or_insert(Instant::now() + CLAIM_TIMEOUT);
        }
        if !is_claimed && claim_by.is_some_and(|at| Instant::now() >= at) {
            break;
        }
    }
    End::ReleasesPort
}

impl Settings {
    fn config(&self) -> Config {
        Config {
            id: self.id,
            cluster_name: self.cluster_name.clone(),
            incarnation: self.incarnation,
            corosync: self.corosync.clone(),
            version: String::new(),
            have_watchdog: false,
            speaks: rhapsody_node::format::SPEAKS,
            cores: 1,
            bug: None,
        }
    }

    fn start_links(self, inherited: Sockets) -> std::io::Result<Links> {
        let peers = PeerLinks::of_stand_in(&self.config(), self.consensus_ms);
        let Settings { id, incarnation, corosync, members, addresses, .. } = self;
        let (ids, secret) =
            (corosync.nodes.iter().map(|peer| peer.id), Secret::new(&self.authkey, self.encrypted));
        let mut sessions =
            Sessions::new(id, incarnation, &self.cluster_name, ids, secret, Box::new(sys::random_bytes));
        sessions.set_boot(sys::boot());
        sessions.set_token(corosync.token_ms);
        let (token_ms, routing) = (corosync.token_ms, Routing::default());
        let (connected, all_connected) = sync_channel(1);
        #[allow(clippy::result_large_err, reason = "a box would allocate on the real-time thread")]
        let links = Links::start(
            links::Setup { id, addresses, sessions, peers, routing, inherited },
            move |event| {
                if matches!(event, LinkEvent::Connectivity(net) if members.iter().all(|id| net.rows.contains_key(id)))
                {
                    let _ = connected.try_send(());
                }
                Ok(())
            },
        )?;
        let _ = all_connected.recv_timeout(HANDSHAKE_TIMEOUT);
        // A heartbeat during the handshake may have been dropped.
        std::thread::sleep(Duration::from_millis(interval_ms(token_ms)) + TICK);
        Ok(links)
    }
}
