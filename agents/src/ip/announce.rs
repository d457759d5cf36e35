//! The background sender, which repeats the announcements of an address.
//!
//! `start` announces once and then spawns this process. It sends `arp_count` packets `arp_interval` apart, and then one
//! a second until ten seconds have passed. It repeats that whenever the carrier returns, because a rebooted switch has
//! lost its tables, and otherwise sleeps in `poll`. It exits when the address or the interface disappears. `stop` kills
//! it before removing the address, so that a node never announces an address that it is releasing.
//!
//! The sender leads its own process group and holds none of its parent's pipes. `stop` finds it by its [`pid_file`].

use std::io;
use std::net::IpAddr;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitCode, Stdio};
use std::time::{Duration, Instant};

use netlink_packet_route::RouteNetlinkMessage;
use netlink_sys::{Socket, SocketAddr};

use super::netlink::{self, Link, Netlink};
use super::packet::Announcer;
use super::{pid_file, raw};

/// The first argument that runs this program as the sender.
pub const SUBCOMMAND: &str = "__announce";

/// The interval of the announcements that follow the initial burst.
const TAIL_INTERVAL: Duration = Duration::from_secs(1);
/// Those announcements end this long after the burst began.
const TAIL_END: Duration = Duration::from_secs(10);
// The multicast groups of rtnetlink(7) for links and addresses.
const RTMGRP_LINK: u32 = 0x1;
const RTMGRP_IPV4_IFADDR: u32 = 0x10;
const RTMGRP_IPV6_IFADDR: u32 = 0x100;

/// The arguments of the sender.
#[derive(Debug, Clone)]
pub struct SenderConfig {
    /// The kernel's index of the interface.
    pub link_index: u32,
    pub ip: IpAddr,
    /// The number of announcements in the initial burst, including the one that `start` has sent.
    pub burst_count: u32,
    pub burst_interval: Duration,
    pub pid_file: PathBuf,
}

impl SenderConfig {
    /// Parses the arguments that [`spawn`] passes.
    fn from_args(args: &[String]) -> Option<SenderConfig> {
        let [link_index, ip, burst_count, burst_interval_ms, pid_file] = args else {
            return None;
        };
        Some(SenderConfig {
            link_index: link_index.parse().ok()?,
            ip: ip.parse().ok()?,
            burst_count: burst_count.parse().ok()?,
            burst_interval: Duration::from_millis(burst_interval_ms.parse().ok()?),
            pid_file: pid_file.into(),
        })
    }

    /// The time from the beginning of the burst to the announcement `number`, counted from 0. `None` after the last one.
    fn offset_of(&self, number: u32) -> Option<Duration> {
        if number < self.burst_count {
            return Some(self.burst_interval * number);
        }
        let burst_end = self.burst_interval * self.burst_count.saturating_sub(1);
        let offset = burst_end + TAIL_INTERVAL * (number - self.burst_count + 1);
        (offset <= TAIL_END).then_some(offset)
    }
}

/// Starts the sender. It inherits the packet socket, because the last close of such a socket waits 10 ms or more for
/// the kernel's readers of its network lists, which would delay `start`.
pub fn spawn(config: &SenderConfig, announcer: Announcer) -> io::Result<()> {
    if let Some(dir) = config.pid_file.parent() {
        std::fs::create_dir_all(dir)?;
    }
    Command::new(std::env::current_exe()?)
        .arg(SUBCOMMAND)
        .arg(config.link_index.to_string())
        .arg(config.ip.to_string())
        .arg(config.burst_count.to_string())
        .arg(config.burst_interval.as_millis().to_string())
        .arg(&config.pid_file)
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

/// The entry point of the sender's process.
pub fn main(args: &[String]) -> ExitCode {
    raw::close_inherited();
    let Some(config) = SenderConfig::from_args(args) else {
        eprintln!("Error: this is the background sender of IPaddr2; the agent starts it itself");
        return ExitCode::FAILURE;
    };
    match run(&config) {
        Ok(()) => ExitCode::SUCCESS,
        Err(_) => ExitCode::FAILURE,
    }
}

/// The progress of one series of announcements.
struct Series {
    began: Instant,
    sent: u32,
}

/// The reason why the sender stops using an announcer.
enum Interruption {
    /// The address or the interface is gone.
    Gone,
    /// A new series is due, and the MAC address may have changed.
    CarrierReturned,
    /// The kernel dropped events, so the state must be read again.
    EventsLost,
}

fn run(config: &SenderConfig) -> io::Result<()> {
    let Some(_lock) = pid_file::claim(&config.pid_file)? else {
        return Ok(()); // the sender of an earlier start is still running
    };
    let events = subscribe()?;
    let mut netlink = Netlink::open()?;
    // `start` has sent the first announcement.
    let mut series = Series { began: Instant::now(), sent: 1 };
    while let Some((link, announcer)) = open_announcer(&mut netlink, config)? {
        match announce_until_interrupted(config, &events, &link, &announcer, &mut series) {
            Interruption::Gone => break,
            Interruption::CarrierReturned => series = Series { began: Instant::now(), sent: 0 },
            Interruption::EventsLost => {}
        }
    }
    Ok(())
}

/// Sends the rest of the series while the link has a carrier, and otherwise waits for events.
fn announce_until_interrupted(
    config: &SenderConfig,
    events: &Socket,
    link: &Link,
    announcer: &Announcer,
    series: &mut Series,
) -> Interruption {
    let mut has_carrier = link.running;
    loop {
        let next_offset = config.offset_of(series.sent).filter(|_| has_carrier);
        let until_next =
            next_offset.map(|offset| (series.began + offset).saturating_duration_since(Instant::now()));
        if raw::wait_readable(events, until_next) {
            match read_event(events, config) {
                LinkEvent::Unrelated => {}
                LinkEvent::Gone => return Interruption::Gone,
                LinkEvent::Lost => return Interruption::EventsLost,
                LinkEvent::Changed { running: true } if !has_carrier => return Interruption::CarrierReturned,
                LinkEvent::Changed { running } => has_carrier = running,
            }
        } else if until_next.is_some() {
            // Sending fails if the link has just gone down. The series restarts when it returns.
            let _ = announcer.announce();
            series.sent += 1;
        }
    }
}

/// Opens an announcer on the interface. Returns `None` if the interface or its address is gone.
fn open_announcer(netlink: &mut Netlink, config: &SenderConfig) -> io::Result<Option<(Link, Announcer)>> {
    let assigned = netlink.find_address(config.ip)?;
    if !assigned.iter().any(|address| address.link_index == config.link_index) {
        return Ok(None);
    }
    let Some(link) = netlink.link_by_index(config.link_index)? else {
        return Ok(None);
    };
    let Some(mac) = link.mac else { return Ok(None) };
    let announcer = Announcer::open(&link, config.ip, mac)?;
    Ok(Some((link, announcer)))
}

/// The meaning of a netlink event for the sender's address.
enum LinkEvent {
    Unrelated,
    /// The address or the interface is gone.
    Gone,
    /// The interface has changed; `running` is as in [`Link`].
    Changed {
        running: bool,
    },
    /// The kernel dropped events, or one could not be read.
    Lost,
}

/// Opens a socket that receives the kernel's events about links and addresses.
fn subscribe() -> io::Result<Socket> {
    let socket = Socket::new(libc::NETLINK_ROUTE)?;
    socket.bind(&SocketAddr::new(0, RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR))?;
    socket.set_nonblocking(true)?;
    Ok(socket)
}

fn read_event(events: &Socket, config: &SenderConfig) -> LinkEvent {
    let datagram = match events.recv_from_full() {
        Ok((datagram, _)) => datagram,
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => return LinkEvent::Unrelated,
        Err(_) => return LinkEvent::Lost,
    };
    // Each event comes in a datagram of its own.
    let message = match rhapsody_host::netlink::parse(&datagram) {
        Ok(Some(message)) => message,
        Ok(None) => return LinkEvent::Unrelated,
        Err(_) => return LinkEvent::Lost,
    };
    match message {
        RouteNetlinkMessage::NewLink(link) if link.header.index == config.link_index => {
            LinkEvent::Changed { running: netlink::parse_link(&link).running }
        }
        RouteNetlinkMessage::DelLink(link) if link.header.index == config.link_index => LinkEvent::Gone,
        RouteNetlinkMessage::DelAddress(address) => match netlink::parse_address(&address) {
            Some(address) if address.link_index == config.link_index && address.ip == config.ip => {
                LinkEvent::Gone
            }
            _ => LinkEvent::Unrelated,
        },
        _ => LinkEvent::Unrelated,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packets_are_spread_over_ten_seconds() {
        let config = SenderConfig {
            link_index: 1,
            ip: "10.0.0.1".parse().unwrap(),
            burst_count: 3,
            burst_interval: Duration::from_millis(200),
            pid_file: PathBuf::new(),
        };
        let offset_ms = |number| config.offset_of(number).map(|offset| offset.as_millis());
        assert_eq!([0, 1, 2].map(offset_ms), [Some(0), Some(200), Some(400)]);
        assert_eq!([3, 4].map(offset_ms), [Some(1400), Some(2400)]);
        assert_eq!([11, 12].map(offset_ms), [Some(9400), None]);
    }
}
