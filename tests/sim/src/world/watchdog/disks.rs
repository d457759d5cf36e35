//! Simulates the sbd disks: feeders read their slots, and `fence_sbd` writes poison pills into them.

use super::{Armed, Watchdog};
use crate::world::World;
use crate::world::fencing::{REFUSAL_MS, failure, success};
use rhapsody_watchdog::format::Command;
use rhapsody_watchdog::{majority, timing};

/// An order to reset reaches its target within this time.
const RESET_ORDER_MS: u64 = 1000;

impl Watchdog {
    /// Reads this machine's slot. On a disk that was unreachable at the arming, the feeder clears the slot first.
    fn read_slot(&mut self, disk: usize, mono_ms: u64) -> Command {
        if let Some(Armed { feeder: Some(feeder), unread, .. }) = &mut self.armed
            && unread.remove(&disk)
        {
            self.pills[disk] = None;
            feeder.handle_cleared(disk, mono_ms);
        }
        self.pills[disk].unwrap_or(Command::Clear)
    }
}

impl World {
    pub(super) fn reachable_disks(&self, m: usize) -> Vec<usize> {
        let disks = self.plan.watchdogs.as_ref().map_or(0, |plan| plan.disks);
        (0..disks).filter(|disk| self.now >= self.machines[m].watchdog.lost_until[*disk]).collect()
    }

    /// Reads the machine's slots if that is due. The feeder gets their content when the read has ended.
    pub(super) fn read_disks(&mut self, m: usize) {
        let (started_ms, boot) = (self.clock(m).mono_ms, self.machines[m].boot);
        let watchdog = &mut self.machines[m].watchdog;
        let read_ms = watchdog.read_ms;
        let Some(armed) = watchdog.armed.as_mut().filter(|armed| self.now >= armed.read_at) else { return };
        armed.read_at = self.now + read_ms + timing::disk_interval_ms(armed.announced.timeout_s);
        for disk in self.reachable_disks(m) {
            let command = self.machines[m].watchdog.read_slot(disk, started_ms);
            self.later(read_ms, move |world| {
                let machine = &mut world.machines[m];
                let feeder = machine.watchdog.armed.as_mut().and_then(|armed| armed.feeder.as_mut());
                if let Some(feeder) = feeder.filter(|_| machine.boot == boot) {
                    feeder.handle_read(disk, started_ms, command);
                }
            });
        }
    }

    /// Runs `fence_sbd` on machine `m` for the fence request `id`, and schedules its result.
    pub(in crate::world) fn write_pill(&mut self, m: usize, target: usize, id: u64) {
        self.log_line(m, || format!("PILL for n{}", target + 1));
        let reachable = self.reachable_disks(m);
        for disk in &reachable {
            self.machines[target].watchdog.pills[*disk] = Some(Command::Reset);
        }
        let watchdogs = self.plan.watchdogs.as_ref();
        let Some(watchdogs) = watchdogs.filter(|watchdogs| reachable.len() >= majority(watchdogs.disks))
        else {
            return self.end_fence_agent_after(m, id, REFUSAL_MS, failure("too few disks"));
        };
        let timeout_s = watchdogs.timeouts_s.iter().flatten().copied().max().unwrap_or(0);
        let msgwait_ms = timing::msgwait_ms(timeout_s);
        // The node waits longer than the agent, and then orders a target that is still a member to reset itself.
        let ordered_at = self.now + msgwait_ms.max(timing::pill_wait_ms(timeout_s)) + RESET_ORDER_MS;
        self.checks.expect_fencing_until(ordered_at);
        self.end_fence_agent_after(m, id, msgwait_ms, success());
    }
}
