//! Reads this node's slot, on one thread for each disk, so that a hung disk holds up nothing else.

use super::{Log, spawn};
use crate::clock;
use rhapsody_watchdog::disk::Disk;
use rhapsody_watchdog::feeder::Memory;
use rhapsody_watchdog::format::{Command, Timeouts};
use rhapsody_watchdog::sysconfig::Settings;
use rhapsody_watchdog::timing;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::Duration;

/// The pause after a failed read.
const RETRY_MS: u64 = 500;
const SLOTS_PER_DISK: u32 = 255;

/// The result of one read of this node's slot.
pub struct Reading {
    pub disk: usize,
    /// When the read began, in milliseconds on the monotonic clock.
    pub started: u64,
    /// A pill may have been cleared since the last read that succeeded.
    pub cleared: bool,
    pub result: Result<(Timeouts, Command), String>,
}

pub struct Readers {
    pub readings: Receiver<Reading>,
    /// A pill that is found before the watchdog is armed was meant for an earlier boot.
    pub is_armed: Arc<AtomicBool>,
}

struct Reader {
    path: String,
    slot_name: String,
    preferred_slot: u8,
    /// The open disk, and the index of this node's slot on it.
    open: Option<(Disk, u8)>,
    /// The disk has not been read in this boot, so a pill on it is cleared.
    is_new: bool,
    cleared: bool,
    is_armed: Arc<AtomicBool>,
    /// `SBD_STARTMODE=clean`: a pill that is found at the start is not cleared, and prevents the start.
    needs_clear_slot: bool,
    log: Log,
}

/// Starts the threads. `inherited` is the state of a crashed feeder.
pub fn start(
    settings: &Settings,
    slot_name: &str,
    node_id: u32,
    inherited: Option<&Memory>,
    log: &Log,
) -> io::Result<Readers> {
    let (to_feeder, readings) = sync_channel(16);
    let is_armed = Arc::new(AtomicBool::new(inherited.is_some()));
    for (disk, path) in settings.disks.iter().enumerate() {
        let was_late = inherited.map(|memory| memory.late_disks.contains(&disk));
        let reader = Reader {
            path: path.clone(),
            slot_name: slot_name.to_owned(),
            // Nodes that start together should not compete for one slot.
            preferred_slot: (node_id.wrapping_sub(1) % SLOTS_PER_DISK) as u8,
            open: None,
            is_new: was_late != Some(false),
            cleared: was_late == Some(true),
            is_armed: is_armed.clone(),
            needs_clear_slot: settings.needs_clear_slot,
            log: log.clone(),
        };
        let to_feeder = to_feeder.clone();
        spawn("disk", move || reader.run(disk, &to_feeder))?;
    }
    Ok(Readers { readings, is_armed })
}

impl Reader {
    fn run(mut self, disk: usize, to_feeder: &SyncSender<Reading>) {
        super::raise_priority();
        let mut last_error = None;
        loop {
            let started = clock::mono_ms();
            let result = self.read().map_err(|error| format!("{}: {error}", self.path));
            let error = result.clone().err();
            if error != last_error {
                self.log.warn(error.clone().unwrap_or_else(|| format!("{} can be read again", self.path)));
                last_error = error;
            }
            let pause_ms = result
                .as_ref()
                .map_or(RETRY_MS, |(timeouts, _)| timing::disk_interval_ms(timeouts.watchdog_s.max(1)));
            let cleared = result.is_ok() && std::mem::take(&mut self.cleared);
            if to_feeder.send(Reading { disk, started, cleared, result }).is_err() {
                return;
            }
            std::thread::sleep(Duration::from_millis(pause_ms));
        }
    }

    /// After an error the disk is opened again, because its path may lead to a new device.
    fn read(&mut self) -> io::Result<(Timeouts, Command)> {
        let (disk, index) = match self.open.take() {
            Some(open) => open,
            None => {
                let disk = Disk::open(&self.path)?;
                let index = disk.allocate(&self.slot_name, self.preferred_slot)?;
                (disk, index)
            }
        };
        let timeouts = disk.header()?.timeouts;
        let slot = disk.slot(index)?.filter(|slot| slot.belongs_to(&self.slot_name));
        let slot = slot.ok_or_else(|| io::Error::other("this node's slot was overwritten"))?;
        let mut command =
            slot.command.ok_or_else(|| io::Error::other("this node's slot has an unknown message"))?;
        if command != Command::Clear {
            self.log.warn(format!("{} has the message '{}' from {}", self.path, command.name(), slot.sender));
            let is_stale_pill =
                if self.is_armed.load(Ordering::SeqCst) { self.is_new } else { !self.needs_clear_slot };
            // `exit` is not obeyed: the other nodes would still rely on this watchdog.
            if !command.is_pill() || is_stale_pill {
                self.cleared |= command.is_pill();
                disk.clear(index)?;
                command = Command::Clear;
            }
        }
        (self.open, self.is_new) = (Some((disk, index)), false);
        Ok((timeouts, command))
    }
}
