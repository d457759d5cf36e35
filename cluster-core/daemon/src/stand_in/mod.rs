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
use std::path::{Path, PathBuf};
use std::sync::mpsc::sync_channel;
use std::time::{Duration, Instant};

/// The other nodes wait at most this long for a detached node.
const LIFETIME: Duration = Duration::from_secs(600);
/// How long a new core may take to request the sockets. One that does not is of a version that cannot inherit them,
/// so the stand-in exits to let it bind the port.
const CLAIM_TIMEOUT: Duration = Duration::from_millis(500);
/// The timeout for the handshakes with the members.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(1);
/// The interval of the checks that have no descriptor to wait for.
const TICK: Duration = Duration::from_millis(10);
/// Makes the OOM killer choose this process last.
const OOM_SCORE_ADJ: &str = "-900";

/// The settings that a detaching node process passes on. The next version reads them, so the fields must stay
/// compatible.
#[derive(Serialize, Deserialize)]
pub struct Settings {
    pub id: NodeId,
    pub incarnation: u64,
    pub cluster_name: String,
    pub corosync: CorosyncConf,
    pub consensus_ms: u64,
    /// The members that the stand-in must reach before the node process exits.
    pub members: Vec<NodeId>,
    pub addresses: Addresses,
    pub authkey: Vec<u8>,
    pub encrypted: bool,
}

/// The socket is in a directory that only the core's user can enter.
fn socket_path(paths: &Paths) -> PathBuf {
    paths.stand_in_socket()
}

/// Runs the stand-in. Its stdin is a connection to the detaching node process.
pub fn run(paths: &Paths) -> anyhow::Result<()> {
    let signals = sys::signals(&[libc::SIGTERM, libc::SIGINT])?;
    let _ = std::fs::write("/proc/self/oom_score_adj", OOM_SCORE_ADJ);
    let mut parent = UnixStream::from(std::io::stdin().as_fd().try_clone_to_owned()?);
    let sockets = handover::receive(&parent).context("only a core that detaches starts its stand-in")?;
    let settings: Settings = serde_json::from_reader(BufReader::new(&parent))?;
    let path = socket_path(paths);
    let listener = listen(&path)?;
    let config = settings.config();
    let mut links = settings.start_links(sockets.clone())?;
    sys::lock_memory();
    // Confirms the start, after which the node process exits.
    let _ = parent.write_all(&[0]);
    let end = serve(paths, &listener, &signals, &sockets);
    let _ = std::fs::remove_file(&path);
    if let End::ReleasesPort = end {
        links.advertise(Beacon::last_of_stand_in(&config));
        wait_for_heartbeat(config.corosync.token_ms);
    }
    links.stop();
    Ok(())
}

fn listen(path: &Path) -> std::io::Result<UnixListener> {
    path.parent().map(files::private_folder).transpose()?;
    let _ = std::fs::remove_file(path);
    let listener = UnixListener::bind(path)?;
    listener.set_nonblocking(true)?;
    Ok(listener)
}

/// Sleeps until the links have sent their next heartbeat.
fn wait_for_heartbeat(token_ms: u64) {
    std::thread::sleep(Duration::from_millis(interval_ms(token_ms)) + TICK);
}

/// Why the stand-in ends.
enum End {
    /// The new node process waits for this connection to close.
    TakenOver { _connection: UnixStream },
    /// The stand-in frees the port. The machine stays up, so the other nodes should keep waiting.
    ReleasesPort,
    /// A signal has arrived, as at a shutdown of the machine, which ends its resources too.
    Terminated,
}

/// Offers the sockets to the next node process, until that takes over or a signal arrives. The stand-in also ends, and
/// releases the port, after [`LIFETIME`], after [`CLAIM_TIMEOUT`], or when corosync.conf is deleted.
fn serve(paths: &Paths, listener: &UnixListener, signals: &OwnedFd, sockets: &Sockets) -> End {
    let begun = Instant::now();
    let old_core = lock::owner(&paths.core_lock());
    // The connection of a node process that has the sockets, but has not confirmed that it takes over.
    let mut claimant: Option<UnixStream> = None;
    let mut was_claimed = false;
    // Set once a new core runs.
    let mut claim_deadline = None;
    while begun.elapsed() < LIFETIME && paths.corosync_conf().exists() {
        let is_claimant_readable = wait_for_tick(listener, signals, claimant.as_ref());
        if let Some(mut stream) = claimant.take_if(|_| is_claimant_readable)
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
            claimant = Some(stream);
            was_claimed = true;
        }
        if lock::owner(&paths.core_lock()).is_some_and(|core| Some(core) != old_core) {
            claim_deadline.get_or_insert(Instant::now() + CLAIM_TIMEOUT);
        }
        if !was_claimed && claim_deadline.is_some_and(|at| Instant::now() >= at) {
            break;
        }
    }
    End::ReleasesPort
}

/// Waits for one [`TICK`], or until a descriptor is readable. Returns whether the claimant's is.
fn wait_for_tick(listener: &UnixListener, signals: &OwnedFd, claimant: Option<&UnixStream>) -> bool {
    let fds = claimant.map(UnixStream::as_fd).into_iter().chain([listener.as_fd(), signals.as_fd()]);
    let mut poll_fds: Vec<_> = fds.map(|fd| PollFd::from_borrowed_fd(fd, PollFlags::IN)).collect();
    let _ = poll(&mut poll_fds, Some(&timespec(TICK)));
    claimant.is_some() && !poll_fds[0].revents().is_empty()
}

impl Settings {
    /// The fields that heartbeats do not use have placeholder values.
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

    /// Starts the links on the inherited sockets. Returns once the members have had time to get a heartbeat. A member
    /// that is not connected within [`HANDSHAKE_TIMEOUT`] causes no error.
    fn start_links(self, inherited: Sockets) -> std::io::Result<Links> {
        let setup = links::Setup {
            id: self.id,
            peers: PeerLinks::of_stand_in(&self.config(), self.consensus_ms),
            sessions: self.sessions(),
            addresses: self.addresses,
            routing: Routing::default(),
            inherited,
        };
        let members = self.members;
        let (connected, all_connected) = sync_channel(1);
        #[allow(clippy::result_large_err, reason = "a box would allocate on the real-time thread")]
        let links = Links::start(setup, move |event| {
            if let LinkEvent::Connectivity(connectivity) = event
                && members.iter().all(|id| connectivity.rows.contains_key(id))
            {
                let _ = connected.try_send(());
            }
            Ok(())
        })?;
        let _ = all_connected.recv_timeout(HANDSHAKE_TIMEOUT);
        // A heartbeat during the handshake may have been dropped.
        wait_for_heartbeat(self.corosync.token_ms);
        Ok(links)
    }

    fn sessions(&self) -> Sessions {
        let mut sessions = Sessions::new(
            self.id,
            self.incarnation,
            &self.cluster_name,
            self.corosync.nodes.iter().map(|peer| peer.id),
            Secret::new(&self.authkey, self.encrypted),
            Box::new(sys::random_bytes),
        );
        sessions.set_boot(sys::boot_id());
        sessions.set_token(self.corosync.token_ms);
        sessions
    }
}
