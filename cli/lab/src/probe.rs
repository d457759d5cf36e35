//! Measures outages by pinging an address continuously from the client.
//!
//! An ICMP echo request is sent every few milliseconds. An outage is an interval longer than `gap` between the arrivals
//! of two replies. Each reply is a line of the raw log (`SEQUENCE SENT_US RECEIVED_US`, on the monotonic clock), from
//! which all figures can be recomputed. If a busy host delays the probe itself, it logs `# late AT_US BY_US`. An outage
//! of that length at that time was caused by the host, not by the cluster.

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::net::{IpAddr, SocketAddr};
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::net::{AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, ipproto};

use crate::enter;
use crate::monotonic_us;
use crate::paths::Dir;
use crate::state::{CLIENT, State};

/// The settings of a probe. Without `count` and `duration`, it runs until it is stopped.
#[derive(Debug, Clone)]
pub struct ProbeOptions {
    /// The time between two pings, at least 1 ms.
    pub interval: Duration,
    /// Stop after this many pings.
    pub count: Option<u64>,
    /// Stop after this time.
    pub duration: Option<Duration>,
    /// The path of the raw log. The default is a new file in the lab's directory, which is deleted with the lab.
    pub log: Option<PathBuf>,
}

impl Default for ProbeOptions {
    fn default() -> Self {
        ProbeOptions { interval: Duration::from_millis(5), count: None, duration: None, log: None }
    }
}

/// The default threshold above which the time between two replies is an outage.
pub const GAP: Duration = Duration::from_millis(25);

/// How long to wait for outstanding replies after the last ping.
const LAST_REPLY_TIMEOUT_US: u64 = 1_000_000;

/// A probe that runs in the background. Dropping it stops the probe and keeps its log.
#[derive(Debug)]
pub struct Probe {
    child: Child,
    log: PathBuf,
}

impl Probe {
    pub(crate) fn start(dir: &Dir, state: &State, address: &str, options: &ProbeOptions) -> Result<Probe> {
        let (mut command, log) = command(dir, state, address, options, Mode::Quiet)?;
        let child = command
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::inherit())
            .spawn()
            .context("cannot start the probe")?;
        Ok(Probe { child, log })
    }

    /// The path of the raw log.
    pub fn log(&self) -> &Path {
        &self.log
    }

    /// Returns the results so far.
    pub fn report(&self) -> Result<Report> {
        Report::read(&self.log, GAP, Some(monotonic_us()))
    }

    /// Waits until there has been no outage for `steady`. Fails after `limit`.
    pub fn wait_steady(&self, steady: Duration, limit: Duration) -> Result<()> {
        let end = Instant::now() + limit;
        loop {
            let report = self.report()?;
            let since = match report.outages.last() {
                Some(outage) => outage.to_us,
                None => report.first_us,
            };
            if since.is_some_and(|s| monotonic_us() - s > steady.as_micros() as u64) {
                return Ok(());
            }
            if Instant::now() >= end {
                bail!("the address does not answer steadily within {} s", limit.as_secs());
            }
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Waits for the reply to a ping sent at or after `since_us`, and returns its time of arrival.
    pub fn wait_answer(&self, since_us: u64, limit: Duration) -> Result<u64> {
        let end = Instant::now() + limit;
        loop {
            let text = fs::read_to_string(&self.log).unwrap_or_default();
            let found = text.lines().filter_map(parse_reply_line).find(|(sent, _)| *sent >= since_us);
            if let Some((_, received)) = found {
                return Ok(received);
            }
            if Instant::now() >= end {
                bail!("no answer within {} ms; raw log: {}", limit.as_millis(), self.log.display());
            }
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    /// Stops the probe and returns its results.
    pub fn stop(mut self) -> Result<Report> {
        self.kill();
        Report::read(&self.log, GAP, None)
    }

    fn kill(&mut self) {
        if let Ok(None) = self.child.try_wait() {
            let _ = self.child.kill();
            let _ = self.child.wait();
            if let Ok(mut file) = File::options().append(true).open(&self.log) {
                let _ = writeln!(file, "# end {}", monotonic_us());
            }
        }
    }
}

impl Drop for Probe {
    fn drop(&mut self) {
        self.kill();
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    Quiet,
    /// Print each outage when it ends.
    PrintOutages,
}

/// Builds the command that runs a probe in the client's namespace, and returns it with the path of its log.
pub fn command(
    dir: &Dir,
    state: &State,
    address: &str,
    options: &ProbeOptions,
    mode: Mode,
) -> Result<(std::process::Command, PathBuf)> {
    let ip: IpAddr =
        address.parse().with_context(|| format!("{address:?} is not an IPv4 or IPv6 address"))?;
    if options.interval < Duration::from_millis(1) {
        bail!("the interval of a probe is at least 1 ms");
    }
    let log = match &options.log {
        Some(path) => std::path::absolute(path)?,
        None => dir.path().join(format!("probe-{}.log", monotonic_us())),
    };
    File::create(&log).with_context(|| format!("cannot write {}", log.display()))?;
    let mut command = enter::raw(state, CLIENT)?;
    let none = "-".to_owned();
    command
        .arg(&state.program)
        .args(["lab", "__probe"])
        .arg(dir.path())
        .arg(&log)
        .arg(ip.to_string())
        .arg(options.interval.as_micros().to_string())
        .arg(options.count.map_or(none.clone(), |c| c.to_string()))
        .arg(options.duration.map_or(none, |d| d.as_micros().to_string()))
        .arg(if mode == Mode::PrintOutages { "talk" } else { "quiet" });
    Ok((command, log))
}

/// `__probe`: LOG ADDRESS INTERVAL_US COUNT|- DURATION_US|- talk|quiet
pub fn run(args: &[String]) -> Result<()> {
    let [log, address, interval, count, duration, talk] = args else {
        bail!("this is the lab's own probe; use: rhapsody lab probe ADDRESS");
    };
    let limit = |text: &str| -> Result<u64> {
        match text {
            "-" => Ok(u64::MAX),
            text => Ok(text.parse()?),
        }
    };
    let interval: u64 = interval.parse()?;
    let ip: IpAddr = address.parse()?;
    let (count, duration) = (limit(count)?, limit(duration)?);
    let echo = Echo::open(ip)?;
    let mut log = BufWriter::new(File::options().append(true).open(log)?);
    let began = monotonic_us();
    writeln!(log, "# probe {ip} every {interval} us")?;
    writeln!(log, "# begin {began}")?;

    let mut tracker = (talk == "talk").then(|| Tracker::new(GAP));
    let end = began.saturating_add(duration);
    let (mut due, mut sent, mut replies) = (began, 0, 0);
    'probing: loop {
        let now = monotonic_us();
        let complete = sent >= count && replies >= count;
        if complete || now >= end || (sent >= count && now >= due.saturating_add(LAST_REPLY_TIMEOUT_US)) {
            break;
        }
        if now >= due && sent < count {
            if now - due > GAP.as_micros() as u64 {
                writeln!(log, "# late {now} {}", now - due)?;
                due = now; // skip the missed pings rather than send a burst
            }
            echo.send(sent, now);
            sent += 1;
            due += interval;
        }
        let until = if sent < count { due } else { due + LAST_REPLY_TIMEOUT_US };
        echo.wait(until.min(end).saturating_sub(monotonic_us()));
        while let Some((sequence, at)) = echo.receive() {
            let received = monotonic_us();
            replies += 1;
            writeln!(log, "{sequence} {at} {received}")?;
            if let Some(outage) = tracker.as_mut().and_then(|t| t.record_reply(received))
                && writeln!(std::io::stdout(), "{outage}").is_err()
            {
                break 'probing; // stdout was closed
            }
        }
        log.flush()?;
    }
    writeln!(log, "# end {}", monotonic_us())?;
    log.flush()?;
    Ok(())
}

/// An interval without replies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Outage {
    /// The arrival of the last reply before the outage, or the start of the probe, on the monotonic clock.
    pub from_us: u64,
    /// `None` if the outage had not ended when the probe stopped.
    pub to_us: Option<u64>,
    /// The total delay of the probe's own pings during the outage.
    pub late_us: u64,
}

impl Outage {
    /// The duration in milliseconds, or `None` if the outage has not ended.
    pub fn ms(&self) -> Option<f64> {
        Some((self.to_us? - self.from_us) as f64 / 1000.0)
    }
}

impl std::fmt::Display for Outage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let s = |us: u64| us as f64 / 1e6;
        let from = s(self.from_us);
        match self.to_us {
            Some(to) => write!(
                f,
                "outage {:.0} ms (no answer from {from:.3} s to {:.3} s)",
                self.ms().unwrap_or_default(),
                s(to)
            )?,
            None => write!(f, "outage without end (no answer from {from:.3} s on)")?,
        }
        if self.late_us > 0 {
            write!(f, " (the probe itself was late by {:.1} ms)", self.late_us as f64 / 1000.0)?;
        }
        Ok(())
    }
}

/// Detects outages in a sequence of arrival times.
struct Tracker {
    gap_us: u64,
    last: Option<u64>,
}

impl Tracker {
    fn new(gap: Duration) -> Self {
        Tracker { gap_us: gap.as_micros() as u64, last: None }
    }

    fn record_reply(&mut self, at: u64) -> Option<Outage> {
        let last = self.last.replace(at)?;
        (at.saturating_sub(last) > self.gap_us).then_some(Outage {
            from_us: last,
            to_us: Some(at),
            late_us: 0,
        })
    }
}

/// The results computed from a raw log.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Report {
    pub began_us: u64,
    pub ended_us: u64,
    /// The number of replies.
    pub answers: u64,
    /// The arrival of the first reply.
    pub first_us: Option<u64>,
    pub outages: Vec<Outage>,
}

impl Report {
    /// Reads a raw log. For one that is still being written, `now` is used as its end.
    pub fn read(log: &Path, gap: Duration, now: Option<u64>) -> Result<Report> {
        let text = fs::read_to_string(log).with_context(|| format!("cannot read {}", log.display()))?;
        Ok(Report::parse(&text, gap, now))
    }

    fn parse(text: &str, gap: Duration, now: Option<u64>) -> Report {
        let mut report = Report::default();
        let mut tracker = Tracker::new(gap);
        let mut late = Vec::new();
        for line in text.lines() {
            let words: Vec<&str> = line.split(' ').collect();
            match words[..] {
                ["#", "begin", at] => report.began_us = at.parse().unwrap_or(0),
                ["#", "end", at] => report.ended_us = at.parse().unwrap_or(0),
                ["#", "late", at, by] => {
                    if let (Ok(at), Ok(by)) = (at.parse::<u64>(), by.parse::<u64>()) {
                        late.push((at, by));
                    }
                }
                _ => {
                    let Some((_, received)) = parse_reply_line(line) else {
                        continue;
                    };
                    report.answers += 1;
                    report.first_us.get_or_insert(received);
                    report.outages.extend(tracker.record_reply(received));
                }
            }
        }
        if report.ended_us == 0 {
            report.ended_us = now.or(tracker.last).unwrap_or(report.began_us);
        }
        let last = tracker.last.unwrap_or(report.began_us);
        if report.ended_us.saturating_sub(last) > tracker.gap_us {
            report.outages.push(Outage { from_us: last, to_us: None, late_us: 0 });
        }
        for outage in &mut report.outages {
            let within = |at: &u64| *at > outage.from_us && *at <= outage.to_us.unwrap_or(u64::MAX);
            outage.late_us = late.iter().filter(|(at, _)| within(at)).map(|(_, by)| by).sum();
        }
        report
    }

    /// The duration of the longest outage. One that has not ended counts up to the end of the log.
    pub fn longest_ms(&self) -> f64 {
        self.outages.iter().map(|o| o.to_us.unwrap_or(self.ended_us) - o.from_us).max().unwrap_or(0) as f64
            / 1000.0
    }

    /// The last two lines of a probe's output: the totals, and the longest outage.
    pub fn summary(&self) -> String {
        format!(
            "{} answers in {:.1} s, {} outage{}\nlongest outage {:.0} ms",
            self.answers,
            (self.ended_us - self.began_us) as f64 / 1e6,
            self.outages.len(),
            if self.outages.len() == 1 { "" } else { "s" },
            self.longest_ms(),
        )
    }

    /// Returns the outage caused by a fault at `fault_us`: the first one that had not ended by then.
    pub fn after(&self, fault_us: u64) -> Option<&Outage> {
        self.outages.iter().find(|o| o.to_us.is_none_or(|to| to > fault_us))
    }
}

impl std::fmt::Display for Report {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        for outage in &self.outages {
            writeln!(f, "{outage}")?;
        }
        write!(f, "{}", self.summary())
    }
}

/// Parses a reply's line into the times of sending and arrival. Returns `None` for a line with too few fields.
fn parse_reply_line(line: &str) -> Option<(u64, u64)> {
    let mut words = line.split(' ');
    let (_, sent, received) = (words.next()?, words.next()?, words.next()?);
    Some((sent.parse().ok()?, received.parse().ok()?))
}

const ECHO_REQUEST_V4: u8 = 8;
const ECHO_REPLY_V4: u8 = 0;
const ECHO_REQUEST_V6: u8 = 128;
const ECHO_REPLY_V6: u8 = 129;
/// The ICMP header (type, code, checksum, id and 16-bit sequence number), followed by the full sequence number and the
/// time of sending, with 8 bytes each.
const PACKET_BYTES: usize = 24;

/// A raw ICMP socket for one address.
struct Echo {
    socket: OwnedFd,
    to: SocketAddr,
    id: u16,
}

impl Echo {
    fn open(ip: IpAddr) -> Result<Self> {
        let (family, protocol) = match ip {
            IpAddr::V4(_) => (AddressFamily::INET, ipproto::ICMP),
            IpAddr::V6(_) => (AddressFamily::INET6, ipproto::ICMPV6),
        };
        let socket = rustix::net::socket_with(
            family,
            SocketType::RAW,
            SocketFlags::CLOEXEC | SocketFlags::NONBLOCK,
            Some(protocol),
        )
        .context("cannot open a raw socket")?;
        Ok(Echo { socket, to: SocketAddr::new(ip, 0), id: std::process::id() as u16 })
    }

    /// Sends one echo request. Errors are ignored, because an unreachable address is what the probe measures.
    fn send(&self, sequence: u64, at: u64) {
        let mut packet = [0_u8; PACKET_BYTES];
        packet[0] = if self.to.is_ipv4() { ECHO_REQUEST_V4 } else { ECHO_REQUEST_V6 };
        packet[4..6].copy_from_slice(&self.id.to_be_bytes());
        packet[6..8].copy_from_slice(&(sequence as u16).to_be_bytes());
        packet[8..16].copy_from_slice(&sequence.to_be_bytes());
        packet[16..24].copy_from_slice(&at.to_be_bytes());
        // The kernel computes the checksum only for ICMPv6.
        if self.to.is_ipv4() {
            let sum = checksum(&packet);
            packet[2..4].copy_from_slice(&sum.to_be_bytes());
        }
        let _ = rustix::net::sendto(&self.socket, &packet, SendFlags::empty(), &self.to);
    }

    fn wait(&self, us: u64) {
        let mut fds = [PollFd::new(&self.socket, PollFlags::IN)];
        let limit = Timespec { tv_sec: (us / 1_000_000) as i64, tv_nsec: (us % 1_000_000) as i64 * 1000 };
        let _ = poll(&mut fds, Some(&limit));
    }

    /// Reads a pending reply without blocking, and returns its sequence number and time of sending.
    fn receive(&self) -> Option<(u64, u64)> {
        let mut buffer = [0_u8; 256];
        loop {
            let (_, length, from) =
                rustix::net::recvfrom(&self.socket, &mut buffer, RecvFlags::empty()).ok()?;
            let from = from.and_then(|f| SocketAddr::try_from(f).ok());
            if from.map(|f| f.ip()) != Some(self.to.ip()) {
                continue;
            }
            let packet = &buffer[..length.min(buffer.len())];
            // IPv4 raw sockets deliver the IP header too.
            let (header_bytes, reply_type) = match self.to {
                SocketAddr::V4(_) => (usize::from(packet.first()? & 0xf) * 4, ECHO_REPLY_V4),
                SocketAddr::V6(_) => (0, ECHO_REPLY_V6),
            };
            let Some(echo) = packet.get(header_bytes..).filter(|e| e.len() >= PACKET_BYTES) else {
                continue;
            };
            if echo[0] == reply_type && echo[4..6] == self.id.to_be_bytes() {
                let number = |b: &[u8]| b.iter().fold(0_u64, |n, b| n << 8 | u64::from(*b));
                return Some((number(&echo[8..16]), number(&echo[16..24])));
            }
        }
    }
}

/// The Internet checksum of RFC 1071.
fn checksum(bytes: &[u8]) -> u16 {
    let mut sum: u32 =
        bytes.chunks(2).map(|c| u32::from(c[0]) << 8 | u32::from(*c.get(1).unwrap_or(&0))).sum();
    while sum > 0xffff {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    !(sum as u16)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(answers: &[u64], rest: &str) -> String {
        let mut text = String::from("# probe 10.0.0.1 every 5000 us\n# begin 1000\n");
        for (n, at) in answers.iter().enumerate() {
            text += &format!("{n} {} {at}\n", at - 100);
        }
        text + rest
    }

    #[test]
    fn outages_come_out_of_the_raw_log() {
        let text = log(&[5_000, 10_000, 510_000, 515_000], "# late 300000 200000\n# end 520000\n");
        let report = Report::parse(&text, GAP, None);
        assert_eq!(report.answers, 4);
        assert_eq!(report.outages.len(), 1);
        assert_eq!(report.outages[0].ms(), Some(500.0));
        assert_eq!(report.outages[0].late_us, 200_000);
        assert!(report.to_string().ends_with("longest outage 500 ms"), "{report}");
        assert_eq!(report.after(20_000), report.outages.first());
        assert_eq!(report.after(516_000), None);
    }

    #[test]
    fn an_outage_without_an_end_is_seen() {
        let text = log(&[5_000, 10_000], "# end 900000\n");
        let report = Report::parse(&text, GAP, None);
        assert_eq!(report.outages.len(), 1);
        assert_eq!((report.outages[0].from_us, report.outages[0].to_us), (10_000, None));
        let silent = Report::parse(&log(&[], ""), GAP, Some(900_000));
        assert_eq!(silent.outages[0].from_us, 1000);
        assert_eq!(silent.answers, 0);
        let cut = Report::parse(&log(&[5_000], "1 99"), GAP, None);
        assert_eq!(cut.answers, 1, "half a line is no answer");
    }
}
