//! Writes the CIB and corosync.conf to a machine's disk, subject to the disk's faults.

use super::{Event, Step, Stream, World};
use crate::tally::Fault;
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::{Document, Input};

/// The shortest write on a slow disk.
const SLOW_WRITE_MIN_MS: u64 = 2500;
const DISK_FULL: &str = "no space left on device";

/// A write of the CIB.
pub(super) struct Write {
    /// The boot during which it began.
    pub boot: u64,
    /// The node process that has ordered it.
    pub process_id: u64,
    /// The number under which the node expects the result.
    pub seq: u64,
    pub document: Box<Document>,
    pub succeeds: bool,
}

impl World {
    /// Begins a write of the CIB. Its duration and its success are decided now.
    pub(super) fn persist(&mut self, m: usize, seq: u64, document: Document) {
        let machine = &mut self.machines[m];
        let (boot, process_id, disk) = (machine.boot, machine.process_id, &mut machine.disk);
        disk.pending += 1;
        let is_slow = self.now < disk.slow_until;
        let is_full = self.now < disk.refuses_until || !disk.claim_room();
        let stall_ms = disk.stalled_until.saturating_sub(self.now);
        let write_ms = if is_slow {
            self.tally.count(Fault::DiskSlow);
            self.draws(Stream::Disk(m)).between(SLOW_WRITE_MIN_MS, 2 * SLOW_WRITE_MIN_MS)
        } else {
            self.draws(Stream::Disk(m)).between(1, 15)
        };
        if is_full {
            self.tally.count(Fault::DiskRefused);
        }
        let document = Box::new(document);
        // The real store has one thread, so a failure cannot overtake an earlier write.
        let disk = &mut self.machines[m].disk;
        let own_end = self.now + stall_ms + write_ms;
        disk.busy_until = own_end.max(if disk.pending > 1 { disk.busy_until } else { 0 });
        let end = if is_full { disk.busy_until } else { own_end };
        self.at(end, Event::Stored { m, boot, process_id, seq, document, ok: !is_full });
    }

    /// Completes a write of the CIB, and reports the result to the node.
    pub(super) fn write_ends(&mut self, m: usize, write: Write) {
        let Write { boot, process_id, seq, document, succeeds } = write;
        let machine = &mut self.machines[m];
        if machine.boot != boot {
            return;
        }
        machine.disk.pending = machine.disk.pending.saturating_sub(1);
        let result = if succeeds {
            machine.disk.put((process_id, seq), *document);
            Ok(())
        } else {
            machine.disk.roll_back((process_id, seq), &document);
            Err(DISK_FULL.to_owned())
        };
        if machine.process_id == process_id {
            self.drive(m, Input::Persisted { seq, result });
        }
    }

    /// Writes corosync.conf. The write ends no later than a following write of the CIB, because they share a thread.
    pub(super) fn store_corosync_conf(&mut self, m: usize, corosync: CorosyncConf) {
        let machine = &self.machines[m];
        let (process_id, disk) = (machine.process_id, &machine.disk);
        let stall_ms = disk.stalled_until.saturating_sub(self.now);
        let write_ms = if self.now < disk.slow_until { SLOW_WRITE_MIN_MS } else { 0 };
        let is_full = self.now < disk.refuses_until;
        self.later_in_process(m, stall_ms + write_ms, move |world| {
            let machine = &mut world.machines[m];
            let result = if corosync.version <= machine.corosync.version {
                // The administrator has already installed this file or a newer one.
                Ok(())
            } else if is_full {
                Err(DISK_FULL.to_owned())
            } else {
                machine.corosync = corosync;
                Ok(())
            };
            world.after(0, Event::Step { m, process_id, step: Step::CorosyncConfStored(result) });
        });
    }
}
