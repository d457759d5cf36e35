//! Reads this node's slot, on one thread for each disk, so that a hung disk holds up nothing else.
//!
//! A poison pill stays in the slot after it has fenced the node. So the first read of a disk in a boot takes a pill to
//! be an old one, and clears it. A pill that a later read finds is obeyed.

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
/// A reader waits while this many readings are queued for the feeder.
const QUEUED_READINGS_MAX: usize = 16;

/// The result of one read of this node's slot.
pub struct Reading {
    /// The index of the disk in [`Settings::disks`].
    pub disk: usize,
    /// When the read began, in milliseconds on the monotonic clock.
    pub started: u64,
    /// The reader may have erased a pill from the slot since its last successful read. The feeder then does not trust
    /// this disk until the other disks have confirmed that the pill was not a new one.
    pub cleared: bool,
    pub result: Result<DiskContent, String>,
}

pub struct DiskContent {
    /// The timeouts in the disk's header.
    pub timeouts: Timeouts,
    /// The message in this node's slot.
    pub message: Command,
}

/// The feeder's end of the reading threads.
pub struct Readers {
    pub readings: Receiver<Reading>,
    /// Set when the watchdog is armed. A pill that is found before that was meant for an earlier boot.
    pub is_armed: Arc<AtomicBool>,
}

/// The thread of one disk.
struct Reader {
    path: String,
    slot_name: String,
    /// The slot to try first if this node has none on the disk yet.
    preferred_slot: u8,
    /// The open disk, and the index of this node's slot on it.
    open: Option<(Disk, u8)>,
    /// No read of this disk has succeeded in this boot yet.
    is_unread: bool,
    /// The value of [`Reading::cleared`] for the next read that succeeds.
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
    let (to_feeder, readings) = sync_channel(QUEUED_READINGS_MAX);
    let is_armed = Arc::new(AtomicBool::new(inherited.is_some()));
    for (disk, path) in settings.disks.iter().enumerate() {
        // A late disk was missing when the watchdog was armed, and the crashed feeder did not trust it yet. It is
        // unknown how far that feeder got, so assume both: the disk may be unread, and a pill may have been erased.
        let is_late = inherited.is_some_and(|memory| memory.late_disks.contains(&disk));
        let reader = Reader {
            path: path.clone(),
            slot_name: slot_name.to_owned(),
            // Nodes that start together should not compete for one slot.
            preferred_slot: (node_id.wrapping_sub(1) % SLOTS_PER_DISK) as u8,
            open: None,
            is_unread: inherited.is_none() || is_late,
            cleared: is_late,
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
            let error = result.as_ref().err().cloned();
            if error != last_error {
                self.log.warn(error.clone().unwrap_or_else(|| format!("{} can be read again", self.path)));
                last_error = error;
            }
            let pause_ms = match &result {
                Ok(content) => timing::disk_interval_ms(content.timeouts.watchdog_s.max(1)),
                Err(_) => RETRY_MS,
            };
            let cleared = result.is_ok() && std::mem::take(&mut self.cleared);
            if to_feeder.send(Reading { disk, started, cleared, result }).is_err() {
                return;
            }
            std::thread::sleep(Duration::from_millis(pause_ms));
        }
    }

    /// Reads the slot, and clears any message in it that must not be obeyed. After an error the disk is opened again,
    /// because its path may lead to a new device.
    fn read(&mut self) -> io::Result<DiskContent> {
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
        let mut message =
            slot.command.ok_or_else(|| io::Error::other("this node's slot has an unknown message"))?;
        if message != Command::Clear {
            self.log.warn(format!("{} has the message '{}' from {}", self.path, message.name(), slot.sender));
            // Only pills are obeyed. In particular `exit` is not: it would stop a watchdog that the other nodes still
            // rely on.
            if !message.is_pill() || self.clears_pills() {
                self.cleared |= message.is_pill();
                disk.clear(index)?;
                message = Command::Clear;
            }
        }
        self.open = Some((disk, index));
        self.is_unread = false;
        Ok(DiskContent { timeouts, message })
    }

    /// Whether a pill that is found now is taken to be from an earlier boot, and is cleared.
    ///
    /// Before the watchdog is armed, every pill is, unless `SBD_STARTMODE=clean` forbids that. Afterwards, only a pill
    /// on a disk that is read for the first time is.
    fn clears_pills(&self) -> bool {
        if self.is_armed.load(Ordering::SeqCst) { self.is_unread } else { !self.needs_clear_slot }
    }
}
