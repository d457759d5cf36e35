//! Decides who repeats a webhook after a temporary failure.
//!
//! pcsd and the embedded core have a queue for each recipient, and run the program again themselves. Pacemaker never
//! does. It kills a program at the alert's timeout, and waits for it at a shutdown. There the program ends at once, and
//! leaves the further attempts to a copy of itself in the background.

use super::Alert;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

/// A caller with a queue sets this variable. It takes [`EXIT_TEMPORARY`] as a request for another attempt, after at
/// least the seconds that are printed on stdout.
pub const CALLER_RETRIES: &str = "RHAPSODY_ALERT_RETRIES";
/// `EX_TEMPFAIL` of sysexits.h.
pub const EXIT_TEMPORARY: u8 = 75;
/// The copy in the background gets the server's delay in this variable, in seconds.
const BACKGROUND_DELAY: &str = "RHAPSODY_ALERT_DELAY";

// The same times as those of the callers' queues.
const RETRY_PERIOD: Duration = Duration::from_secs(600);
const DELAY_MIN: Duration = Duration::from_secs(1);
const DELAY_MAX: Duration = Duration::from_secs(30);

/// The limit of copies in the background, on the whole machine. Further messages are dropped.
const BACKGROUND_MAX: usize = 64;
/// The time for which a test waits for a busy server. All nodes send theirs at once, which a chat may take for a burst.
const TEST_PERIOD: Duration = Duration::from_secs(8);

/// Why a message was not sent.
#[derive(Debug)]
pub struct Failed {
    pub reason: String,
    /// Set if another attempt may succeed. It is zero unless the server has named a delay.
    pub retry_after: Option<Duration>,
}

impl From<String> for Failed {
    fn from(reason: String) -> Failed {
        Failed { reason, retry_after: None }
    }
}

type Attempt = fn(&Alert) -> Result<(), Failed>;

/// Sends an alert. The error has a `retry_after` only if the caller is to make the next attempt.
pub fn deliver(alert: &Alert, attempt: Attempt) -> Result<(), Failed> {
    if let Some(seconds) = alert.option(BACKGROUND_DELAY).and_then(|text| text.parse().ok()) {
        return repeat(alert, attempt, Duration::from_secs(seconds));
    }
    if alert.event_field("kind") == "test" {
        return test(alert, attempt);
    }
    match attempt(alert) {
        Err(Failed { reason, retry_after: Some(delay) }) if alert.option(CALLER_RETRIES).is_none() => {
            Err(match continue_in_background(delay) {
                Ok(()) => format!("{reason}; further attempts follow").into(),
                Err(error) => format!("{reason}; cannot try again: {error}").into(),
            })
        }
        result => result,
    }
}

/// Someone waits for the result of a test, so it is repeated only if the server names a short delay.
fn test(alert: &Alert, attempt: Attempt) -> Result<(), Failed> {
    let began = Instant::now();
    loop {
        let Err(failed) = attempt(alert) else { return Ok(()) };
        match failed.retry_after {
            Some(delay) if !delay.is_zero() && began.elapsed() + delay < TEST_PERIOD => sleep(delay),
            _ => return Err(failed.reason.into()),
        }
    }
}

/// Starts the copy. It inherits the alert through the environment, which other users cannot read.
fn continue_in_background(delay: Duration) -> std::io::Result<()> {
    let mut copy = Command::new("/proc/self/exe");
    copy.arg0("rhapsody-agent").arg("alert:webhook").env(BACKGROUND_DELAY, delay.as_secs().to_string());
    copy.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).process_group(0).spawn().map(drop)
}

fn repeat(alert: &Alert, attempt: Attempt, mut requested: Duration) -> Result<(), Failed> {
    let _slot = take_slot().ok_or_else(|| "too many messages are waiting".to_owned())?;
    let (began, mut backoff) = (Instant::now(), DELAY_MIN);
    while began.elapsed().saturating_add(requested.max(backoff)) < RETRY_PERIOD {
        sleep(requested.max(backoff));
        backoff = (backoff * 2).min(DELAY_MAX);
        match attempt(alert) {
            Err(Failed { retry_after: Some(delay), .. }) => requested = delay,
            result => return result,
        }
    }
    Err("the time for further attempts is over".to_owned().into())
}

/// Counts this process against [`BACKGROUND_MAX`]. An abstract socket needs no directory, and ends with its process.
fn take_slot() -> Option<UnixDatagram> {
    (0..BACKGROUND_MAX).find_map(|slot| {
        UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(format!("rhapsody-webhook-{slot}")).ok()?)
            .ok()
    })
}
