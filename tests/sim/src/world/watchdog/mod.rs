//! Simulates each machine's watchdog around the real feeder's state machine.

mod disks;

use super::{Event, World};
use crate::checks::Checks;
use rhapsody_node::Start;
use rhapsody_watchdog::feeder::{Action, Feeder, Lease, Memory, Reset};
use rhapsody_watchdog::format::Command;
use rhapsody_watchdog::{Announcement, majority, timing};
use std::collections::BTreeSet;

/// A node process that reaches too few sbd disks is started again after this time.
const ARM_RETRY_MS: u64 = 500;
/// The checks treat a reset as a fault of this duration.
const RESET_FAULT_MS: u64 = 3000;

/// The paths of the sbd disks, of which there are at most three.
const PATHS: [&str; 3] = ["/dev/a", "/dev/b", "/dev/c"];

/// The watchdogs of a run.
#[derive(Debug, Clone)]
pub struct Watchdogs {
    /// The timeout of each machine's watchdog; `None` if it has none.
    pub timeouts_s: Vec<Option<u32>>,
    /// The number of sbd disks.
    pub disks: usize,
    /// The time from a reset to the next boot.
    pub boot_ms: u64,
}

/// When a watchdog that is not fed resets its machine.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Driver {
    /// After one timeout.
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
    /// The timeout and the disks, as the node announces them to its peers.
    announced: Announcement,
    /// `None` after a crash.
    feeder: Option<Feeder>,
    /// The last lease that the node has granted.
    lease: Lease,
    /// The state from which the next feeder resumes.
    memory: Memory,
    /// The disks that this feeder has yet to clear.
    unread: BTreeSet<usize>,
    /// The feeder or its standby has the device open.
    is_open: bool,
    /// The rival program has opened the device, and feeds it.
    is_taken: bool,
    /// A feeder has found a poison pill in this machine's slot.
    has_read_pill: bool,
    fed_at: u64,
    /// The time of the next read of the disks.
    read_at: u64,
}

impl Armed {
    /// Opens the device and starts the feeder. `late_disks` are those whose slots could not be cleared yet.
    fn new(announced: Announcement, late_disks: BTreeSet<usize>, now: u64) -> Armed {
        let mut armed = Armed {
            announced,
            feeder: None,
            lease: Lease::RELEASED,
            memory: Memory { late_disks, ..Memory::default() },
            unread: BTreeSet::new(),
            is_open: true,
            is_taken: false,
            has_read_pill: false,
            fed_at: now,
            read_at: 0,
        };
        armed.start_feeder();
        armed
    }

    fn start_feeder(&mut self) {
        self.feeder = Some(Feeder::resume(&self.announced, self.memory.clone()));
        self.unread.clone_from(&self.memory.late_disks);
    }

    /// Whether the device resets the machine, because it has not been fed for too long.
    fn has_fired(&self, driver: Driver, now: u64) -> bool {
        let timeouts = match driver {
            Driver::Exact => 1,
            Driver::Late => 2,
            Driver::Mute => return false,
        };
        !self.is_taken && now >= self.fed_at + timeouts * 1000 * u64::from(self.announced.timeout_s)
    }
}

impl Watchdog {
    pub(super) fn has_read_pill(&self) -> bool {
        self.armed.as_ref().is_some_and(|armed| armed.has_read_pill)
    }
}

impl World {
    /// Arms the watchdog as a node process does before it starts, unless the machine has none or it is armed already.
    /// Returns whether the process may start. It may not if too few sbd disks are reachable, and then another attempt
    /// to start it is scheduled.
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
            self.start_process_after(m, ARM_RETRY_MS);
            return false;
        }
        let late_disks = (0..disks).filter(|disk| !reachable.contains(disk)).collect();
        for disk in reachable {
            machine.watchdog.pills[disk] = None;
        }
        let announced = Announcement { timeout_s, disks, slot: machine.name.clone() };
        machine.watchdog.armed = Some(Armed::new(announced, late_disks, self.now));
        self.later(0, move |world| world.tick_watchdog(m, boot));
        true
    }

    /// Adds the machine's watchdog and sbd disks to the state with which its node starts.
    pub(super) fn with_watchdog(&self, m: usize, mut start: Start) -> Start {
        start.watchdog = self.machines[m].watchdog.armed.as_ref().map(|armed| armed.announced.clone());
        let with_disks = start.watchdog.as_ref().filter(|announced| !announced.is_diskless());
        let paths = with_disks.map(|announced| PATHS[..announced.disks].join(";"));
        start.set_sbd_disks(paths.as_deref());
        start
    }

    /// Passes a lease to the feeder, and starts a new feeder if the last one has crashed.
    pub(super) fn grant_lease(&mut self, m: usize, lease: Lease) {
        if let Some(armed) = &mut self.machines[m].watchdog.armed {
            armed.lease = lease;
            if armed.feeder.is_none() {
                armed.start_feeder();
            }
        }
    }

    /// Kills the feeder. If the device is open, the feeder's standby takes over at once. Otherwise there is no feeder
    /// until the node grants its next lease.
    pub fn kill_feeder(&mut self, m: usize) {
        let watchdog = &mut self.machines[m].watchdog;
        watchdog.hung_until = 0;
        match &mut watchdog.armed {
            Some(armed) if armed.is_open => armed.start_feeder(),
            Some(armed) => armed.feeder = None,
            None => {}
        }
    }

    /// Kills both processes that have the device open, which closes it.
    pub fn kill_feeder_and_standby(&mut self, m: usize) {
        self.close_watchdog(m);
        self.kill_feeder(m);
    }

    fn close_watchdog(&mut self, m: usize) {
        let watchdog = &mut self.machines[m].watchdog;
        if let Some(armed) = watchdog.armed.as_mut().filter(|armed| armed.is_open) {
            armed.is_open = false;
            armed.is_taken = watchdog.has_rival;
            // Linux feeds a watchdog once when its device is closed.
            armed.fed_at = self.now;
        }
    }

    /// Resets the machine, and schedules its boot. A reset by timeout must have been caused by a fault.
    fn reset(&mut self, m: usize, cause: Reset) {
        if cause == Reset::Timeout {
            Checks::reset_has_a_reason(self, m);
        }
        self.power_off(m, "watchdog");
        self.checks.record_fault(self.now, RESET_FAULT_MS);
        self.after(self.plan.watchdogs.as_ref().map_or(0, |plan| plan.boot_ms), Event::Boot { m });
    }

    /// Resets the machine if its watchdog has fired, and otherwise runs its feeder. Repeats while it is armed.
    fn tick_watchdog(&mut self, m: usize, boot: u64) {
        let (now, machine) = (self.now, &self.machines[m]);
        let Some(armed) = machine.watchdog.armed.as_ref().filter(|_| machine.boot == boot) else { return };
        if armed.has_fired(machine.watchdog.driver, now) {
            return self.reset(m, Reset::Timeout);
        }
        let is_running = now >= machine.paused_until.max(machine.watchdog.hung_until);
        // The run is not over before a pill is read. Lost or slow disks can delay that beyond its writer's wait.
        if machine.watchdog.pills.iter().any(Option::is_some) {
            self.checks.expect_fencing_until(now + 2 * timing::TICK_MS);
        }
        if is_running {
            self.read_disks(m);
            self.run_feeder(m);
        }
        if self.machines[m].watchdog.armed.is_some() {
            self.later(timing::TICK_MS, move |world| world.tick_watchdog(m, boot));
        }
    }

    /// Carries out one decision of the feeder.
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
                armed.fed_at = self.now;
                // Feeding opens the device again, unless the rival program has it.
                armed.is_open = !armed.is_taken;
                if action == Action::FeedAndClose {
                    self.close_watchdog(m);
                }
                return;
            }
            Action::Hasten(_) | Action::Starve(_) => {}
            Action::Disarm => machine.watchdog.armed = None,
        }
        // The run is not over while a reset may follow.
        self.checks.expect_fencing_until(self.now + 2 * timing::TICK_MS);
    }
}
