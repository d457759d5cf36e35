//! Pauses machines or their node processes. Their events wait until they resume.

use super::{Event, World};
use crate::tally::Fault;

/// A paused machine drops packets while more events than this are waiting, as when a socket's buffer is full.
const DEFERRED_MAX: usize = 300;
/// The checks excuse a machine for this long after a pause.
const AFTERMATH_MS: u64 = 2000;

impl World {
    /// Pauses everything on a machine, while its clocks keep running.
    pub fn pause_machine(&mut self, m: usize, ms: u64) {
        let machine = &mut self.machines[m];
        if machine.powered {
            // Never shorten a pause: a freeze that ended early would set the clocks back afterwards.
            machine.paused_until = machine.paused_until.max(self.now + ms);
            self.begin_pause(m, ms, Fault::Pause);
        }
    }

    /// Pauses only the node process. Agents and the watchdog's feeder keep running.
    pub fn pause_process(&mut self, m: usize, ms: u64) {
        let machine = &mut self.machines[m];
        if machine.is_up() {
            machine.process_paused_until = machine.process_paused_until.max(self.now + ms);
            self.begin_pause(m, ms, Fault::ProcessPause);
        }
    }

    /// Pauses the machine together with its clocks, so that it cannot measure the pause.
    pub fn freeze(&mut self, m: usize, ms: u64) {
        let boot = self.machines[m].boot;
        // This is queued before the end of the pause, so the clocks are set back before the machine resumes.
        self.later(ms, move |world| {
            let machine = &mut world.machines[m];
            if machine.powered && machine.boot == boot {
                machine.booted_at += ms;
                machine.wall_skew -= ms as i64;
                world.checks.resumed_from_freeze(m, world.now);
            }
        });
        self.pause_machine(m, ms);
    }

    /// Records a pause of this kind, and schedules its end.
    fn begin_pause(&mut self, m: usize, ms: u64, kind: Fault) {
        self.tally.count(kind);
        self.checks.paused(m, self.now);
        self.checks.mark_disturbed(Some(m), self.now + ms + AFTERMATH_MS);
        self.after(ms, Event::PauseEnd { m });
    }

    /// Holds an event back until machine `m` resumes.
    pub(super) fn defer(&mut self, m: usize, event: Event) {
        let deferred = &mut self.machines[m].deferred;
        let is_dropped = matches!(event, Event::Packet { .. }) && deferred.len() > DEFERRED_MAX;
        if !is_dropped {
            deferred.push(event);
        }
    }

    /// Resumes a machine, unless another pause still lasts. Its timers run before the events that have waited.
    pub(super) fn pause_ends(&mut self, m: usize) {
        let machine = &mut self.machines[m];
        if self.now < machine.resumes_at() {
            return;
        }
        let process_id = machine.process_id;
        let deferred = std::mem::take(&mut machine.deferred);
        self.log_line(m, || format!("runs again, {} events waited", deferred.len()));
        self.at(self.now, Event::Wake { m, process_id });
        for event in deferred {
            self.at(self.now, event);
        }
        self.checks.resumed(m, self.now);
    }
}
