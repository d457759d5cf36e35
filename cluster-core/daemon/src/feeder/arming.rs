//! Arms the watchdog, once a majority of the disks has shown a clear slot and timeouts that fit.
//!
//! Opening the device arms it, so all that can be checked without it is checked first.

use super::TICK;
use super::readers::Readers;
use anyhow::{Context, bail};
use rhapsody_host::Paths;
use rhapsody_watchdog::device::Device;
use rhapsody_watchdog::format::Timeouts;
use rhapsody_watchdog::sysconfig::Settings;
use rhapsody_watchdog::{majority, timing};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::fd::AsFd;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};

/// How long the remaining disks are awaited once a majority has responded.
const ALL_DISKS_TIMEOUT: Duration = Duration::from_millis(1500);
/// It can be short, because the executor has [waited for late storage](super::disk_wait).
const MAJORITY_TIMEOUT: Duration = Duration::from_secs(8);
/// How often a busy device is opened, because the last feeder may still be closing it.
const BUSY_TRIES: u32 = 5;

/// The timeouts in the header of each disk that could be read, by its index.
type Headers = BTreeMap<usize, Timeouts>;

/// A watchdog that has just been armed.
pub struct Armed {
    pub device: Device,
    /// The timeout that the device reports.
    pub timeout_s: u32,
    /// The indexes of the disks that had not responded when the watchdog was armed.
    pub late_disks: BTreeSet<usize>,
}

/// A watchdog that was refused and cannot be disarmed (`nowayout`). It is fed until this is dropped.
pub struct Refused {
    path: String,
    device: Device,
    /// Dropping this ends the thread that feeds the device.
    _feeding: Sender<()>,
}

impl Refused {
    fn keep_feeding(path: String, device: Device) -> io::Result<Refused> {
        let duplicate = Device::from(device.as_fd().try_clone_to_owned()?);
        let (feeding, dropped) = channel();
        super::spawn("refused", move || {
            super::raise_priority();
            while dropped.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout) {
                let _ = duplicate.feed();
            }
        })?;
        Ok(Refused { path, device, _feeding: feeding })
    }
}

/// Opens the watchdog and sets its timeout. After an error the device is disarmed. If it cannot be, it is stored in
/// `refused`, and the next call reuses it.
pub fn arm(
    paths: &Paths,
    settings: &Settings,
    readers: &Readers,
    refused: &mut Option<Refused>,
) -> anyhow::Result<Armed> {
    if let Some(other) = refused.as_ref().filter(|refused| refused.path != settings.watchdog) {
        bail!("{} is armed with nowayout; reboot to use another watchdog", other.path);
    }
    let headers = await_disks(settings, readers)?;
    readers.is_armed.store(true, Ordering::SeqCst);
    // The disks override `SBD_WATCHDOG_TIMEOUT`.
    let shortest_on_disk_s = headers.values().map(|header| header.watchdog_s.max(1)).min();
    let requested_s = check_msgwaits(&headers, shortest_on_disk_s.unwrap_or(settings.timeout_s))?;
    let device = match refused.take() {
        Some(refused) => refused.device,
        None => open_device(&paths.at(&settings.watchdog)).with_context(|| settings.watchdog.clone())?,
    };
    // The driver may round the timeout, so the one in force is checked too.
    match device.set_timeout(requested_s).and_then(|timeout_s| check_msgwaits(&headers, timeout_s)) {
        Ok(timeout_s) => {
            let late_disks = (0..settings.disks.len()).filter(|disk| !headers.contains_key(disk)).collect();
            Ok(Armed { device, timeout_s, late_disks })
        }
        Err(error) => {
            if device.can_be_disarmed() {
                device.disarm()?;
            } else {
                *refused = Some(Refused::keep_feeding(settings.watchdog.clone(), device)?);
            }
            bail!("{}: {error}", settings.watchdog)
        }
    }
}

/// Returns the watchdog's timeout, if the `msgwait` of every disk is long enough for it.
fn check_msgwaits(headers: &Headers, timeout_s: u32) -> io::Result<u32> {
    for header in headers.values() {
        timing::check_msgwait(header.msgwait_s, timeout_s).map_err(io::Error::other)?;
    }
    Ok(timeout_s)
}

fn open_device(path: &Path) -> io::Result<Device> {
    for _ in 1..BUSY_TRIES {
        match Device::open(path) {
            Err(error) if error.kind() == io::ErrorKind::ResourceBusy => std::thread::sleep(TICK),
            opened => return opened,
        }
    }
    Device::open(path)
}

/// Waits until all disks, or at least a majority, have been read. Fails if one of them has a poison pill.
fn await_disks(settings: &Settings, readers: &Readers) -> anyhow::Result<Headers> {
    let begun = Instant::now();
    let disk_count = settings.disks.len();
    // The latest result of each disk.
    let mut results: BTreeMap<usize, Result<Timeouts, String>> =
        settings.disks.iter().map(|path| Err(format!("{path} does not answer"))).enumerate().collect();
    loop {
        let headers: Headers =
            results.iter().filter_map(|(disk, result)| Some((*disk, *result.as_ref().ok()?))).collect();
        let has_majority = headers.len() >= majority(disk_count);
        if headers.len() == disk_count || (has_majority && begun.elapsed() >= ALL_DISKS_TIMEOUT) {
            return Ok(headers);
        }
        if begun.elapsed() >= MAJORITY_TIMEOUT {
            bail!(results.into_values().filter_map(Result::err).collect::<Vec<_>>().join("; "));
        }
        let Ok(reading) = readers.readings.recv_timeout(TICK) else { continue };
        if reading.result.as_ref().is_ok_and(|content| content.message.is_pill()) {
            let path = &settings.disks[reading.disk];
            bail!(
                "this node was fenced, and SBD_STARTMODE is clean; \
                 run 'rhapsody stonith sbd device message {path} NODE clear'"
            );
        }
        results.insert(reading.disk, reading.result.map(|content| content.timeouts));
    }
}
