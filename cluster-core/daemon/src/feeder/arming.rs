//! Arms the watchdog, once a majority of the disks has shown a clear slot and timeouts that fit.

use super::readers::Readers;
use anyhow::{Context, bail};
use rhapsody_host::Paths;
use rhapsody_watchdog::device::Device;
use rhapsody_watchdog::format::Timeouts;
use rhapsody_watchdog::sysconfig::Settings;
use rhapsody_watchdog::{majority, timing};
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

/// How long the last disks are awaited once a majority is there.
const ALL_DISKS_TIME: Duration = Duration::from_millis(1500);
/// Storage may appear some time after the boot. `cluster start` must still be waiting, to show the error.
const MAJORITY_TIME: Duration = Duration::from_secs(8);

/// Returns the device with the timeout that it reports. After an error it is not armed.
pub fn arm(paths: &Paths, settings: &Settings, readers: &Readers) -> anyhow::Result<(Device, u32)> {
    let headers = await_disks(settings, readers)?;
    readers.clear_pills.store(false, Ordering::SeqCst);
    let wanted_s = headers.iter().map(|header| header.watchdog_s.max(1)).min().unwrap_or(settings.timeout_s);
    let device = Device::open(&paths.at(&settings.watchdog)).with_context(|| settings.watchdog.clone())?;
    let fitting = device.set_timeout(wanted_s).map_err(|error| error.to_string()).and_then(|timeout_s| {
        headers.iter().try_for_each(|header| timing::check_msgwait(header.msgwait_s, timeout_s))?;
        Ok(timeout_s)
    });
    match fitting {
        Ok(timeout_s) => Ok((device, timeout_s)),
        Err(why) => {
            device.disarm()?;
            bail!("{}: {why}", settings.watchdog)
        }
    }
}

fn await_disks(settings: &Settings, readers: &Readers) -> anyhow::Result<Vec<Timeouts>> {
    let (begun, count) = (Instant::now(), settings.disks.len());
    let mut results: BTreeMap<usize, Result<Timeouts, String>> =
        settings.disks.iter().map(|path| Err(format!("{path} does not answer"))).enumerate().collect();
    loop {
        let headers: Vec<Timeouts> = results.values().flatten().copied().collect();
        if headers.len() == count || (headers.len() >= majority(count) && begun.elapsed() >= ALL_DISKS_TIME) {
            return Ok(headers);
        }
        if begun.elapsed() >= MAJORITY_TIME {
            bail!(results.into_values().filter_map(Result::err).collect::<Vec<_>>().join("; "));
        }
        let Ok(reading) = readers.readings.recv_timeout(Duration::from_millis(timing::TICK_MS)) else {
            continue;
        };
        if reading.result.as_ref().is_ok_and(|(_, command)| command.is_pill()) {
            let path = &settings.disks[reading.disk];
            bail!(
                "this node was fenced, and SBD_STARTMODE is clean; run 'rhapsody stonith sbd device message {path} NODE clear'"
            );
        }
        results.insert(reading.disk, reading.result.map(|(timeouts, _)| timeouts));
    }
}
