//! Powers machines on and off, directly or through a fence device.

use super::{Event, Stream, World};
use crate::checks::Checks;
use crate::machine::Machine;
use crate::tally::Fault;

/// The checks excuse a machine for this long after it has lost power.
const AFTERMATH_MS: u64 = 3000;
/// The time for which a reboot switches off one of two supplies.
pub(super) const SUPPLY_CYCLE_MS: u64 = 300;

impl World {
    /// Switches a machine on if one of its supplies has power, and schedules the start of its node process.
    pub fn boot(&mut self, m: usize) {
        let machine = &mut self.machines[m];
        if machine.powered || !has_supply(machine) || self.cannot_boot.contains(&m) {
            return;
        }
        machine.powered = true;
        machine.boot += 1;
        machine.booted_at = self.now;
        machine.remembered.extend(super::age::counters_at_boot(self.seed, m));
        machine.enabled = machine.starts_at_boot;
        if machine.boot > 1 {
            self.tally.count(Fault::Restart);
        }
        self.checks.booted(m);
        self.log_line(m, || "power on".to_owned());
        let startup_ms = self.draws(Stream::Machine(m)).between(5, 60);
        self.start_process_after(m, startup_ms);
    }

    /// Cuts a machine's power. Everything but the synced content of its disk is lost.
    pub fn power_off(&mut self, m: usize, reason: &str) {
        let machine = &mut self.machines[m];
        if !machine.powered {
            return;
        }
        machine.powered = false;
        self.status.off_since.insert(m, self.now);
        machine.boot += 1;
        clear_volatile_state(machine);
        if machine.disk.pending > 0 {
            machine.disk.pending = 0;
            self.tally.count(Fault::DiskForgot);
            Checks::record_lost_writes(self, m);
        }
        self.checks.mark_disturbed(Some(m), self.now + AFTERMATH_MS);
        self.log_line(m, || format!("POWER OFF ({reason})"));
        self.checks.powered_off(m);
        if self.machines.iter().all(|machine| !machine.powered) {
            Checks::record_total_power_loss(self);
        }
    }

    /// Cuts a machine's power now, and switches it on again after `downtime_ms`.
    pub(crate) fn crash_and_boot_after(&mut self, m: usize, downtime_ms: u64) {
        self.power_off(m, "crash");
        self.after(downtime_ms, Event::Boot { m });
    }

    /// Applies a fence device's `on`, `off` or `reboot` to the supplies of machine `m` that the device `feeds`. A
    /// device that feeds none switches the machine's access to its storage instead.
    pub(super) fn switch(&mut self, m: usize, feeds: &'static [usize], action: &str) {
        if feeds.is_empty() {
            return self.switch_storage(m, action);
        }
        if action == "on" {
            return self.restore_supplies(m, feeds);
        }
        Checks::fencing_has_a_reason(self, m);
        for supply in feeds {
            self.machines[m].supplies[*supply] = false;
        }
        let has_lost_power = !has_supply(&self.machines[m]);
        if has_lost_power {
            self.power_off(m, "fenced");
        }
        if action == "off" {
            return;
        }
        if has_lost_power {
            self.restore_supplies(m, feeds);
        } else {
            self.later(SUPPLY_CYCLE_MS, move |world| world.restore_supplies(m, feeds));
        }
    }

    fn switch_storage(&mut self, m: usize, action: &str) {
        let fabric_fenced = action != "on";
        self.machines[m].fabric_fenced = fabric_fenced;
        if fabric_fenced {
            // Services that still run there are harmless without the storage, so S1 must ignore them.
            self.checks.mark_falsely_fenced(m, self.now);
        }
        self.log_line(m, || format!("STORAGE {}", if fabric_fenced { "off" } else { "on" }));
    }

    /// Switches supplies on. A machine that was off boots some seconds later.
    fn restore_supplies(&mut self, m: usize, feeds: &[usize]) {
        for supply in feeds {
            self.machines[m].supplies[*supply] = true;
        }
        if !self.machines[m].powered {
            let boot_ms = self.draws(Stream::Machine(m)).between(1500, 4000);
            self.after(boot_ms, Event::Boot { m });
        }
    }
}

fn has_supply(machine: &Machine) -> bool {
    machine.supplies.contains(&true)
}

/// Ends the node process, the executor, the watchdog, the services and any pause.
fn clear_volatile_state(machine: &mut Machine) {
    machine.process = None;
    machine.process_id += 1;
    machine.states_at_crash.clear();
    machine.last_received.clear();

    machine.remembered.clear();
    machine.clear_operations();
    machine.executor_stalls = false;

    machine.watchdog.armed = None;
    machine.watchdog.hung_until = 0;

    machine.active.clear();
    machine.stopped.clear();

    machine.deferred.clear();
    machine.paused_until = 0;
    machine.process_paused_until = 0;
}
