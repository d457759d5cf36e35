//! Simulates each machine's watchdog around the real feeder's state machine, and the sbd disks with their fence
//! agent.

use super::{Event, World};
use crate::checks::Checks;
use rhapsody_node::{FenceResult, Start};
use rhapsody_watchdog::feeder::{Action, Feeder, Lease, Memory, Reset};
use rhapsody_watchdog::format::Command;
use rhapsody_watchdog::{Announcement, majority, timing};
use std::collections::BTreeSet;

/// An order to reset reaches its target within this time.
const RESET_ORDER_MS: u64 = 1000;

const PATHS: [&str; 3] = ["/dev/a", "/dev/b", "/dev/c"];

/// The watchdogs of a run.
#[derive(Debug, Clone)]
pub struct Watchdogs {
    /// The timeout of each machine's watchdog; `None` if it has none.
    pub timeouts_s: Vec<Option<u32>>,
    pub disks: usize,
    /// The time from a reset to the next boot.
    pub boot_ms: u64,
}

/// When a watchdog that is not fed resets its machine.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Driver {
    #[default]
    Exact,
    /// After two timeouts, like iTCO.
    Late,
    /// Never; only the feeder can reset the machine, through the kernel.
    Mute,
}

/// The watchdog device of one machine, its view of the sbd disks, and their faults.
#[derive(Default)]
pub struct Watchdog {
    pub driver: Driver,
    /// Another program opens and feeds the device as soon as it is closed.
    pub has_rival: bool,
    /// The feeder cannot reset the machine through the kernel, and waits for the device.
    pub lacks_kernel_reset: bool,
    /// For each disk, the message in this machine's slot, unless the slot is clear.
    pills: [Option<Command>; 3],
    /// For each disk, the time until which this machine cannot reach it.
    pub lost_until: [u64; 3],
    /// How long this machine's reads take.
    pub read_ms: u64,
    /// The feeder does not run until then.
    pub hung_until: u64,
    pub(super) armed: Option<Armed>,
}

/// The state of a watchdog from its arming until it is disarmed or the machine loses power.
pub(super) struct Armed {
    announced: Announcement,
    /// `None` after a crash.
    feeder: Option<Feeder>,
    lease: Lease,
    memory: Memory,
    /// The disks that this feeder has yet to clear.
    unread: BTreeSet<usize>,
    /// The feeder or its standby has the device open.
    is_open: bool,
    /// The rival program has opened the device, and feeds it.
    is_taken: bool,
    has_read_pill: bool,
    fed_at: u64,

    /// The time of the next read of the disks.
    read_at: u64,
}

impl Armed {
    fn start_feeder(&mut self) {
        self.feeder = Some(Feeder::resume(&self.announced, self.memory.clone()));
        self.unread.clone_from(&self.memory.late_disks);
    }

    fn has_fired(&self, driver: Driver, now: u64) -> bool {
        let stages = if driver == Driver::Late { 2 } else { 1 };
        driver != Driver::Mute
            && !self.is_taken
            && now >= self.fed_at + stages * 1000 * u64::from(self.announced.timeout_s)
    }
}

impl Watchdog {
    pub(super) fn has_read_pill(&self) -> bool {
        self.armed.as_ref().is_some_and(|armed| armed.has_read_pill)
    }

    fn read_slot(&mut self, disk: usize, now: u64) -> Command {
        if let Some(Armed { feeder: Some(feeder), unread, .. }) = &mut self.armed
            && unread.remove(&disk)
        {
            self.pills[disk] = None;
            feeder.handle_cleared(disk, now);
        }
        self.pills[disk].unwrap_or(Command::Clear)
    }
}

impl World {
    /// Arms the watchdog, as a node process does before it starts. Returns false if too few disks are reachable.
    pub(super) fn arm_watchdog(&mut self, m: usize) -> bool {
        let Some(plan) = &self.plan.watchdogs else { return true };
        let Some(timeout_s) = plan.timeouts_s.get(m).copied().flatten() else { return true };
        let (disks, reachable) = (plan.disks, self.reachable_disks(m));
        let machine = &mut self.machines[m];
        let boot = machine.boot;
        if machine.watchdog.armed.is_some() {
            return true;
        }
        if disks > 0 && reachable.len() < majority(disks) {
            self.after(500, Event::StartProcess { m, boot });
            return false;
        }
        let late_disks = (0..disks).filter(|disk| !reachable.contains(disk)).collect();
        reachable.into_iter().for_each(|disk| machine.watchdog.pills[disk] = None);
        let announced = Announcement { timeout_s, disks, slot: machine.name.clone() };
        let armed = Armed {
            announced,
            feeder: None,
            lease: Lease::RELEASED,
            is_open: true,
            is_taken: false,
            has_read_pill: false,
            memory: Memory { late_disks, ..Memory::default() },
            unread: BTreeSet::new(),
            fed_at: self.now,
            read_at: 0,
        };
        machine.watchdog.armed.insert(armed).start_feeder();
        self.later(0, move |world| world.tick_watchdog(m, boot));
        true
    }

    pub(super) fn with_watchdog(&self, m: usize, mut start: Start) -> Start {
        start.watchdog = self.machines[m].watchdog.armed.as_ref().map(|armed| armed.announced.clone());
        let disks = start.watchdog.as_ref().filter(|armed| !armed.is_diskless());
        start.set_sbd_disks(disks.map(|armed| PATHS[..armed.disks].join(";")).as_deref());
        start
    }

    pub(super) fn grant_lease(&mut self, m: usize, lease: Lease) {
        if let Some(armed) = &mut self.machines[m].watchdog.armed {
            armed.lease = lease;
            if armed.feeder.is_none() {
                armed.start_feeder();
            }
        }
    }

    /// Kills the feeder. Its standby has the device open too, and takes over.
    pub fn kill_feeder(&mut self, m: usize) {
        let watchdog = &mut self.machines[m].watchdog;
        watchdog.hung_until = 0;
        match &mut watchdog.armed {
            Some(armed) if armed.is_open => armed.start_feeder(),
            Some(armed) => armed.feeder = None,
            None => {}
        }
    }

    pub fn kill_feeder_and_standby(&mut self, m: usize) {
        self.close_watchdog(m);
        self.kill_feeder(m);
    }

    fn close_watchdog(&mut self, m: usize) {
        let watchdog = &mut self.machines[m].watchdog;
        if let Some(armed) = watchdog.armed.as_mut().filter(|armed| armed.is_open) {
            // Linux feeds a watchdog once when its device is closed.
            (armed.is_open, armed.is_taken, armed.fed_at) = (false, watchdog.has_rival, self.now);
        }
    }

    fn reset(&mut self, m: usize, why: Reset) {
        if why == Reset::Timeout {
            Checks::reset_has_a_reason(self, m);
        }
        self.power_off(m, "watchdog");
        self.checks.record_fault(self.now, 3000);
        self.after(self.plan.watchdogs.as_ref().map_or(0, |plan| plan.boot_ms), Event::Boot { m });
    }

    fn tick_watchdog(&mut self, m: usize, boot: u64) {
        let (now, machine) = (self.now, &self.machines[m]);
        let Some(armed) = machine.watchdog.armed.as_ref().filter(|_| machine.boot == boot) else { return };
        if armed.has_fired(machine.watchdog.driver, now) {
            return self.reset(m, Reset::Timeout);
        }
        if now >= machine.paused_until.max(machine.watchdog.hung_until) {
            self.read_disks(m);
            self.run_feeder(m);
        }
        if self.machines[m].watchdog.armed.is_some() {
            self.later(timing::TICK_MS, move |world| world.tick_watchdog(m, boot));
        }
    }

    fn run_feeder(&mut self, m: usize) {
        let (mono_ms, machine) = (self.clock(m).mono_ms, &mut self.machines[m]);
        let Some(armed) = &mut machine.watchdog.armed else { return };
        let Some(feeder) = &mut armed.feeder else { return };
        let action = feeder.decide(mono_ms, &armed.lease, machine.process.is_some());
        armed.memory.clone_from(feeder.memory());
        let reset = feeder.reset_due(mono_ms);
        armed.has_read_pill |= matches!(reset, Some(Reset::Pill(_)));
        if let Some(reset) = reset.filter(|_| !machine.watchdog.lacks_kernel_reset) {
            return self.reset(m, reset);
        }
        match action {
            Action::Feed | Action::FeedAndClose => {
                (armed.fed_at, armed.is_open) = (self.now, !armed.is_taken);
                if action == Action::FeedAndClose {
                    self.close_watchdog(m);
                }
                return;
            }
            Action::Hasten(_) | Action::Starve(_) => {}
            Action::Disarm => machine.watchdog.armed = None,
        }
        // The run is not over while a reset may follow.
        self.checks.fencing_ends_at = self.checks.fencing_ends_at.max(self.now + 2 * timing::TICK_MS);
    }

    fn reachable_disks(&self, m: usize) -> Vec<usize> {
        let disks = self.plan.watchdogs.as_ref().map_or(0, |plan| plan.disks);
        (0..disks).filter(|disk| self.now >= self.machines[m].watchdog.lost_until[*disk]).collect()
    }

    fn read_disks(&mut self, m: usize) {
        let (started, boot) = (self.clock(m).mono_ms, self.machines[m].boot);
        let Watchdog { read_ms, ref mut armed, .. } = self.machines[m].watchdog;
        let Some(armed) = armed.as_mut().filter(|armed| self.now >= armed.read_at) else { return };
        armed.read_at = self.now + read_ms + timing::disk_interval_ms(armed.announced.timeout_s);
        for disk in self.reachable_disks(m) {
            let command = self.machines[m].watchdog.read_slot(disk, started);
            self.later(read_ms, move |world| {
                let machine = &mut world.machines[m];
                let feeder = machine.watchdog.armed.as_mut().and_then(|armed| armed.feeder.as_mut());
                if let Some(feeder) = feeder.filter(|_| machine.boot == boot) {
                    feeder.handle_read(disk, started, command);
                }
            });
        }
    }

    /// `fence_sbd` on machine `m`: how long it takes, and its result.
    pub(super) fn write_pill(&mut self, m: usize, victim: usize) -> (u64, FenceResult) {
        self.log_line(m, || format!("PILL for n{}", victim + 1));
        let reachable = self.reachable_disks(m);
        reachable.iter().for_each(|disk| self.machines[victim].watchdog.pills[*disk] = Some(Command::Reset));
        let Some(plan) = self.plan.watchdogs.as_ref().filter(|plan| reachable.len() >= majority(plan.disks))
        else {
            return (50, FenceResult::Failed { rc: 1, reason: "too few disks".to_owned() });
        };
        let timeout_s = plan.timeouts_s.iter().flatten().copied().max().unwrap_or(0);
        let msgwait_ms = timing::msgwait_ms(timeout_s);
        // The node waits longer than the agent, and then orders a target that is still a member to reset itself.
        let ordered_at = self.now + msgwait_ms.max(timing::pill_wait_ms(timeout_s)) + RESET_ORDER_MS;
        self.checks.fencing_ends_at = self.checks.fencing_ends_at.max(ordered_at);
        (msgwait_ms, FenceResult::Ok { stdout: String::new() })
    }
}
