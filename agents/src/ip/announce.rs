//! The background sender, which repeats the announcements of an address.
//!
//! `start` announces once and then spawns this process. It sends `arp_count` packets `arp_interval` apart, and then one
//! a second until ten seconds have passed. It repeats that whenever the carrier returns, because a rebooted switch has
//! lost its tables, and otherwise sleeps in `poll`. It exits when the address or the interface disappears. `stop` kills
//! it before removing the address, so that a node never announces an address that it is releasing.
//!
//! The sender leads its own process group and holds none of its parent's pipes. `stop` finds it by a locked file with
//! its pid and start time.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::net::IpAddr;
use std::os::fd::{AsRawFd, BorrowedFd};
use std::os::unix::fs::OpenOptionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use netlink_packet_core::{NetlinkMessage, NetlinkPayload};
use netlink_packet_route::RouteNetlinkMessage;
use netlink_sys::{Socket, SocketAddr, protocols::NETLINK_ROUTE};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FlockOperation, flock};
use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};

use super::netlink::{self, Link, Netlink};
use super::packet::Announcer;
use super::raw;

/// The first argument that runs this program as the sender.
pub const SUBCOMMAND: &str = "__announce";

/// After the initial burst, one packet is sent each `TAIL_STEP` until this much time has passed.
const TAIL: Duration = Duration::from_secs(10);
const TAIL_STEP: Duration = Duration::from_secs(1);
// The multicast groups of rtnetlink(7) for links and addresses.
const RTMGRP_LINK: u32 = 0x1;
const RTMGRP_IPV4_IFADDR: u32 = 0x10;
const RTMGRP_IPV6_IFADDR: u32 = 0x100;

/// The arguments of the sender.
#[derive(Debug, Clone)]
pub struct SenderConfig {
    /// The kernel's index of the interface.
    pub index: u32,
    pub ip: IpAddr,
    pub count: u32,
    pub interval: Duration,
    pub file: PathBuf,
}

/// The file by which `stop` finds the sender.
pub fn pid_file(tmp: &Path, ip: IpAddr, nic: &str) -> PathBuf {
    tmp.join(format!("rhapsody-announce-{ip}-{nic}"))
}

/// Starts the sender. It inherits the packet socket, because the last close of such a socket waits 10 ms or more for
/// the kernel's readers of its network lists, which would delay `start`.
pub fn spawn(config: &SenderConfig, announcer: Announcer) -> io::Result<()> {
    if let Some(dir) = config.file.parent() {
        fs::create_dir_all(dir)?;
    }
    Command::new(std::env::current_exe()?)
        .arg(SUBCOMMAND)
        .arg(config.index.to_string())
        .arg(config.ip.to_string())
        .arg(config.count.to_string())
        .arg(config.interval.as_millis().to_string())
        .arg(&config.file)
        .env_clear()
        .current_dir("/")
        .stdin(Stdio::from(announcer.into_fd()))
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        // The agent's caller may kill or wait for the agent's whole process group.
        .process_group(0)
        .spawn()?;
    Ok(())
}

/// Kills the sender that `file` names. It sends nothing once the signal is pending. Its exit is not awaited, because
/// that includes the slow close of a packet socket.
pub fn kill_sender(file: &Path) {
    let Ok(text) = fs::read_to_string(file) else {
        return;
    };
    let mut words = text.split_ascii_whitespace();
    let (Some(pid), Some(started)) = (words.next(), words.next()) else {
        return;
    };
    if let Some(pid) = pid.parse().ok().and_then(Pid::from_raw)
        && let Ok(process) = pidfd_open(pid, PidfdFlags::empty())
        // Checked after opening the pidfd, so that the signal cannot reach a process that has reused the pid.
        && start_time(pid).as_deref() == Some(started)
    {
        let _ = pidfd_send_signal(&process, Signal::KILL);
    }
    let _ = fs::remove_file(file);
}

pub fn main(args: &[String]) -> u8 {
    raw::close_inherited();
    let Some(config) = parse_args(args) else {
        eprintln!("Error: this is the background sender of IPaddr2; the agent starts it itself");
        return 1;
    };
    match run(&config) {
        Ok(()) => 0,
        Err(_) => 1,
    }
}

fn parse_args(args: &[String]) -> Option<SenderConfig> {
    let [index, ip, count, interval, file] = args else {
        return None;
    };
    Some(SenderConfig {
        index: index.parse().ok()?,
        ip: ip.parse().ok()?,
        count: count.parse().ok()?,
        interval: Duration::from_millis(interval.parse().ok()?),
        file: file.into(),
    })
}

fn run(config: &SenderConfig) -> io::Result<()> {
    let Some(_lock) = lock_pid_file(&config.file)? else {
        return Ok(()); // the sender of an earlier start is still running
    };
    let events = subscribe()?;
    let mut netlink = Netlink::open()?;
    let mut began = Instant::now();
    let mut sent = 1; // `start` has sent the first
    loop {
        let Some((link, announcer)) = open_announcer(&mut netlink, config)? else {
            return Ok(());
        };
        let mut running = link.running;
        loop {
            let next = due(config, sent).map(|d| (began + d).saturating_duration_since(Instant::now()));
            let ready = wait_socket(&events, next.filter(|_| running));
            if ready {
                match read_event(&events, config) {
                    LinkEvent::Nothing => {}
                    LinkEvent::Gone => return Ok(()),
                    LinkEvent::Carrier(has_carrier) => {
                        let has_returned = has_carrier && !running;
                        running = has_carrier;
                        if has_returned {
                            (began, sent) = (Instant::now(), 0);
                            break; // reopen the announcer, because the MAC address may have changed
                        }
                    }
                    LinkEvent::Lost => break,
                }
            } else if running && next.is_some() {
                // Sending fails if the link has just gone down. The sequence restarts when it returns.
                let _ = announcer.announce();
                sent += 1;
            }
        }
    }
}

/// The delay from the start to packet number `sent`, counted from 0. `None` once all packets have been sent.
fn due(config: &SenderConfig, sent: u32) -> Option<Duration> {
    if sent < config.count {
        return Some(config.interval * sent);
    }
    let first = config.interval * config.count.saturating_sub(1);
    let at = first + TAIL_STEP * (sent - config.count + 1);
    (at <= TAIL).then_some(at)
}

/// Opens an announcer on the interface. Returns `None` if the interface or its address is gone.
fn open_announcer(netlink: &mut Netlink, config: &SenderConfig) -> io::Result<Option<(Link, Announcer)>> {
    let assigned = netlink.find_address(config.ip)?;
    if !assigned.iter().any(|address| address.index == config.index) {
        return Ok(None);
    }
    let Some(link) = netlink.link_by_index(config.index)? else {
        return Ok(None);
    };
    let Some(mac) = link.mac else { return Ok(None) };
    let announcer = Announcer::open(&link, config.ip, mac)?;
    Ok(Some((link, announcer)))
}

enum LinkEvent {
    Nothing,
    /// The address or the interface is gone.
    Gone,
    Carrier(bool),
    /// The kernel dropped messages, so the state must be read again.
    Lost,
}

fn subscribe() -> io::Result<Socket> {
    let mut socket = Socket::new(NETLINK_ROUTE)?;
    socket.bind(&SocketAddr::new(0, RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR))?;
    socket.set_non_blocking(true)?;
    Ok(socket)
}

fn read_event(events: &Socket, config: &SenderConfig) -> LinkEvent {
    let datagram = match events.recv_from_full() {
        Ok((datagram, _)) => datagram,
        Err(e) if e.kind() == io::ErrorKind::WouldBlock => return LinkEvent::Nothing,
        Err(_) => return LinkEvent::Lost,
    };
    // Each event comes in a datagram of its own.
    let Ok(message) = NetlinkMessage::<RouteNetlinkMessage>::deserialize(&datagram) else {
        return LinkEvent::Nothing;
    };
    match message.payload {
        NetlinkPayload::InnerMessage(RouteNetlinkMessage::NewLink(l)) if l.header.index == config.index => {
            LinkEvent::Carrier(netlink::parse_link(&l).running)
        }
        NetlinkPayload::InnerMessage(RouteNetlinkMessage::DelLink(l)) if l.header.index == config.index => {
            LinkEvent::Gone
        }
        NetlinkPayload::InnerMessage(RouteNetlinkMessage::DelAddress(a)) => {
            match netlink::parse_address(&a) {
                Some(address) if address.index == config.index && address.ip == config.ip => LinkEvent::Gone,
                _ => LinkEvent::Nothing,
            }
        }
        _ => LinkEvent::Nothing,
    }
}

/// Locks the pid file and writes this process into it. Returns `None` if another sender holds the lock.
fn lock_pid_file(path: &Path) -> io::Result<Option<File>> {
    // Mode 0600, because any user who can read the file could lock it.
    let mut file = OpenOptions::new().create(true).truncate(false).write(true).mode(0o600).open(path)?;
    if flock(&file, FlockOperation::NonBlockingLockExclusive).is_err() {
        return Ok(None);
    }
    let pid = rustix::process::getpid();
    let started = start_time(pid).ok_or_else(|| io::Error::other("no start time in /proc"))?;
    file.set_len(0)?;
    writeln!(file, "{} {started}", pid.as_raw_nonzero())?;
    Ok(Some(file))
}

/// Field 22 of /proc/PID/stat. Together with the pid, it identifies a process even if pids are reused.
fn start_time(pid: Pid) -> Option<String> {
    let mut text = String::new();
    File::open(format!("/proc/{}/stat", pid.as_raw_nonzero())).ok()?.read_to_string(&mut text).ok()?;
    let (_, rest) = text.rsplit_once(')')?;
    // The text after the name begins with field 3.
    rest.split_ascii_whitespace().nth(19).map(str::to_owned)
}

fn wait_socket(socket: &Socket, timeout: Option<Duration>) -> bool {
    raw::with_fd(socket.as_raw_fd(), |fd: BorrowedFd<'_>| {
        let mut fds = [PollFd::from_borrowed_fd(fd, PollFlags::IN)];
        let timeout = timeout.map(timespec);
        matches!(poll(&mut fds, timeout.as_ref()), Ok(n) if n > 0)
    })
}

/// Returns whether a descriptor became ready within `timeout`.
pub fn wait(fds: &[PollFd<'_>], timeout: Duration) -> bool {
    let mut fds = fds.to_vec();
    matches!(poll(&mut fds, Some(&timespec(timeout))), Ok(n) if n > 0)
}

fn timespec(d: Duration) -> Timespec {
    Timespec { tv_sec: d.as_secs() as i64, tv_nsec: i64::from(d.subsec_nanos()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packets_are_spread_over_ten_seconds() {
        let config = SenderConfig {
            index: 1,
            ip: "10.0.0.1".parse().unwrap(),
            count: 3,
            interval: Duration::from_millis(200),
            file: PathBuf::new(),
        };
        let at = |n| due(&config, n).map(|d| d.as_millis());
        assert_eq!([at(0), at(1), at(2)], [Some(0), Some(200), Some(400)]);
        assert_eq!([at(3), at(4)], [Some(1400), Some(2400)]);
        assert_eq!([at(11), at(12)], [Some(9400), None]);
    }

    #[test]
    fn stale_pid_file_kills_no_process() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path();
        let path = dir.join("x");
        // Our own pid with a wrong start time: if the start time were not checked, this test would be killed.
        fs::write(&path, format!("{} 1", std::process::id())).unwrap();
        kill_sender(&path);
        assert!(!path.exists());
        kill_sender(&path);
    }
}
