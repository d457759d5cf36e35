//! Each machine's watchdog with the real feeder's state machine, and the shared disks with their fence agent.

use super::{Event, World};
use rhapsody_node::{FenceRequest, FenceResult, Start};
use rhapsody_watchdog::feeder::{Action, Feeder, Lease};
use rhapsody_watchdog::format::Command;
use rhapsody_watchdog::{Announcement, majority, timing};

const PATHS: [&str; 3] = ["/dev/a", "/dev/b", "/dev/c"];

/// The watchdogs of a run.
#[derive(Debug, Clone)]
pub struct Watchdogs {
    /// By machine; `None` for one without.
    pub timeouts_s: Vec<Option<u32>>,
    pub disks: usize,
    /// From a reset to the next boot.
    pub boot_ms: u64,
}

#[derive(Default)]
pub struct Watchdog {
    /// By disk: this machine's message, unless its slot is clear.
    pills: [Option<Command>; 3],
    /// By disk: this machine cannot reach it until then.
    pub lost_until: [u64; 3],
    /// How long this machine's reads take.
    pub read_ms: u64,
    /// The feeder does not run until then.
    pub hung_until: u64,
    pub(super) armed: Option<Armed>,
}

pub(super) struct Armed {
    announced: Announcement,
    /// `None` after a crash.
    feeder: Option<Feeder>,
    lease: Lease,
    fenced: bool,
    is_open: bool,
    fires_at: u64,
    read_at: u64,
}

impl Armed {
    fn feed(&mut self, now: u64) {
        self.fires_at = now + 1000 * u64::from(self.announced.timeout_s);
    }
}

impl World {
    /// What a node process does before it starts. False if it cannot.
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
        reachable.into_iter().for_each(|disk| machine.watchdog.pills[disk] = None);
        let announced = Announcement { timeout_s, disks, slot: machine.name.clone() };
        let armed = Armed {
            announced,
            feeder: None,
            lease: Lease::RELEASED,
            fenced: false,
            is_open: true,
            fires_at: 0,
            read_at: 0,
        };
        machine.watchdog.armed.insert(armed).feed(self.now);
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
            armed.feeder.get_or_insert_with(|| Feeder::new(&armed.announced));
        }
    }

    pub fn kill_feeder(&mut self, m: usize) {
        let Some(armed) = &mut self.machines[m].watchdog.armed else { return };
        armed.feeder = None;
        // As Linux does when the device is closed.
        if std::mem::take(&mut armed.is_open) {
            armed.feed(self.now);
        }
    }

    fn tick_watchdog(&mut self, m: usize, boot: u64) {
        let (now, machine) = (self.now, &self.machines[m]);
        let Some(armed) = machine.watchdog.armed.as_ref().filter(|_| machine.boot == boot) else { return };
        if now >= armed.fires_at {
            self.power_off(m, "watchdog");
            self.checks.fault_at(now, 3000);
            return self
                .after(self.plan.watchdogs.as_ref().map_or(0, |plan| plan.boot_ms), Event::Boot { m });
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
        let lease = Lease { reset: armed.lease.reset || armed.fenced, ..armed.lease };
        match feeder.decide(mono_ms, &lease, machine.process.is_some()) {
            action @ (Action::Feed | Action::FeedAndClose) => {
                armed.feed(self.now);
                armed.is_open = action == Action::Feed;
                return;
            }
            Action::Hasten(_) => {
                (armed.fires_at, armed.is_open, armed.fenced) = (self.now + 1000, false, true)
            }
            Action::Starve(_) => {}
            Action::Disarm => machine.watchdog.armed = None,
        }
        // The run is not over while a reset may follow.
        self.checks.fence_acts_at = self.checks.fence_acts_at.max(self.now + 2 * timing::TICK_MS);
    }

    fn reachable_disks(&self, m: usize) -> Vec<usize> {
        let disks = self.plan.watchdogs.as_ref().map_or(0, |plan| plan.disks);
        (0..disks).filter(|disk| self.now >= self.machines[m].watchdog.lost_until[*disk]).collect()
    }

    fn read_disks(&mut self, m: usize) {
        let (started, boot) = (self.clock(m).mono_ms, self.machines[m].boot);
        let Watchdog { pills, read_ms, ref mut armed, .. } = self.machines[m].watchdog;
        let Some(armed) = armed.as_mut().filter(|armed| self.now >= armed.read_at) else { return };
        armed.read_at = self.now + read_ms + timing::disk_interval_ms(armed.announced.timeout_s);
        for disk in self.reachable_disks(m) {
            self.later(read_ms, move |world| {
                let machine = &mut world.machines[m];
                let feeder = machine.watchdog.armed.as_mut().and_then(|armed| armed.feeder.as_mut());
                if let Some(feeder) = feeder.filter(|_| machine.boot == boot) {
                    feeder.handle_read(disk, started, pills[disk].unwrap_or(Command::Clear));
                }
            });
        }
    }

    /// `fence_sbd` on machine `m`: how long it takes, and its result.
    pub(super) fn write_pill(
        &mut self,
        m: usize,
        victim: usize,
        request: &FenceRequest,
    ) -> (u64, FenceResult) {
        if let Some(reason) =
            self.machines[m].process.as_ref().and_then(|process| process.node.sbd_refusal(request))
        {
            return (0, FenceResult::NotRun { reason });
        }
        self.say(m, || format!("PILL for n{}", victim + 1));
        let reachable = self.reachable_disks(m);
        reachable.iter().for_each(|disk| self.machines[victim].watchdog.pills[*disk] = Some(Command::Reset));
        let Some(plan) = self.plan.watchdogs.as_ref().filter(|plan| reachable.len() >= majority(plan.disks))
        else {
            return (50, FenceResult::Failed { rc: 1, reason: "too few disks".to_owned() });
        };
        let msgwait_ms = timing::msgwait_ms(plan.timeouts_s.iter().flatten().copied().max().unwrap_or(0));
        self.checks.fence_acts_at = self.checks.fence_acts_at.max(self.now + msgwait_ms);
        (msgwait_ms, FenceResult::Ok { stdout: String::new() })
    }
}
