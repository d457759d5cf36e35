//! Calls systemd, and waits for the state of units, within the timeout of an action.
//!
//! systemd does not reply while it re-executes itself, so calls are retried until the executor ends the operation.

use super::drop_in::{self, RESOURCES_TARGET};
use crate::agent::rc;
use crate::systemd::bus::{Bus, MANAGER, Refused, UNIT_INTERFACE, unit_properties};
use crate::systemd::message::{Message, Object};
use crate::systemd::state::{Outcome, State};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// The first interval for polling a unit whose state is changing. It doubles with each poll.
const POLL_MIN: Duration = Duration::from_millis(2);
pub const POLL_MAX: Duration = Duration::from_millis(100);
const RECONNECT_INTERVAL: Duration = Duration::from_millis(20);
/// If the executor does not end this process at its timeout, it exits by itself this much later.
const GRACE: Duration = Duration::from_secs(10);

pub struct Systemd {
    /// `None` before the first call, and after a failed one.
    bus: Option<Bus>,
    deadline: Instant,
    /// The exit reason for the timeout was already printed.
    has_reported_timeout: bool,
}

impl Systemd {
    pub fn new(timeout: Duration) -> Systemd {
        Systemd { bus: None, deadline: Instant::now() + timeout, has_reported_timeout: false }
    }

    pub fn remaining_time(&self) -> Duration {
        self.deadline.saturating_duration_since(Instant::now())
    }

    /// Whether the unit's files have changed since systemd loaded it. A unit that is neither active nor enabled is
    /// loaded again each time.
    pub fn needs_daemon_reload(&mut self, unit: &str) -> Result<bool, Outcome> {
        Ok(self.property(unit, UNIT_INTERFACE, "NeedDaemonReload")?.number() == Some(1))
    }

    /// Whether the machine is shutting down.
    pub fn is_shutting_down(&mut self) -> Result<bool, Outcome> {
        Ok(self.state(RESOURCES_TARGET)?.has_job)
    }

    /// Removes the drop-in and reloads, so that the unit's stop is not ordered after the core's.
    pub fn remove_shutdown_ordering(&mut self, unit: &str) -> Result<(), Outcome> {
        if drop_in::remove(unit) {
            self.call_manager("Reload", &[])?.map_err(to_failure)?;
        }
        Ok(())
    }

    /// Calls a method such as `StartUnit`. The outcome of the job must be read from the unit's state.
    pub fn queue_job(&mut self, method: &str, unit: &str) -> Result<(), Outcome> {
        self.call_manager(method, &[unit, "replace"])?.map(drop).map_err(to_failure)
    }

    pub fn await_settled(&mut self, unit: &str) -> Result<State, Outcome> {
        self.poll_until(unit, State::is_settled)
    }

    /// Waits for a start or reload. A shutdown replaces its job with a stop job, which may be ordered after the
    /// core's own stop (as for every socket), so then only the state of the unit counts.
    pub fn await_job(&mut self, unit: &str) -> Result<State, Outcome> {
        let mut pause = POLL_MIN;
        loop {
            let state = self.poll_until(unit, |state| !state.is_changing())?;
            if !state.has_job || self.is_shutting_down()? {
                return Ok(state);
            }
            pause = self.back_off(pause, unit, &state)?;
        }
    }

    /// Polls the unit until its state satisfies `is_done`.
    pub fn poll_until(&mut self, unit: &str, is_done: fn(&State) -> bool) -> Result<State, Outcome> {
        let mut pause = POLL_MIN;
        loop {
            let state = self.state(unit)?;
            if is_done(&state) {
                return Ok(state);
            }
            // The job would otherwise wait for the core to stop, which waits for this action.
            if state.has_job && drop_in::exists(unit) && self.is_shutting_down()? {
                self.remove_shutdown_ordering(unit)?;
            }
            pause = self.back_off(pause, unit, &state)?;
        }
    }

    /// Reads the job before the state, so that the state reflects a job that ends between the calls. In the other
    /// order, a service that has just started could look inactive.
    pub fn state(&mut self, unit: &str) -> Result<State, Outcome> {
        let has_job = self.property(unit, UNIT_INTERFACE, "Job")?.number().is_some_and(|job_id| job_id != 0);
        let active = self.property(unit, UNIT_INTERFACE, "ActiveState")?.text().unwrap_or_default();
        let sub = self.property(unit, UNIT_INTERFACE, "SubState")?.text().unwrap_or_default();
        Ok(State { active, sub, has_job })
    }

    /// Loads the unit, and returns the reply with the value of a property.
    pub fn property(&mut self, unit: &str, interface: &str, name: &str) -> Result<Message, Outcome> {
        let path = self.call_manager("LoadUnit", &[unit])?.map_err(to_failure)?.text().unwrap_or_default();
        self.call(unit_properties(&path), "Get", &[interface, name])?.map_err(to_failure)
    }

    /// A time that the manager has noted, if this version of systemd has that property.
    pub fn manager_time(&mut self, name: &str) -> Result<Option<SystemTime>, Outcome> {
        let reply = self.call(unit_properties(MANAGER.path), "Get", &[MANAGER.interface, name])?;
        Ok(reply.ok().and_then(|reply| reply.microseconds()).map(|us| UNIX_EPOCH + Duration::from_micros(us)))
    }

    /// The outer error is a timeout, and the inner one is systemd's reply.
    pub fn call_manager(&mut self, method: &str, args: &[&str]) -> Result<Result<Message, Refused>, Outcome> {
        self.call(MANAGER, method, args)
    }

    /// Repeats a call until there is a reply. All calls about units are safe to repeat.
    fn call(
        &mut self,
        object: Object,
        method: &str,
        args: &[&str],
    ) -> Result<Result<Message, Refused>, Outcome> {
        loop {
            match self.call_once(object, method, args) {
                Ok(reply) => return Ok(reply),
                Err(error) => {
                    self.wait(RECONNECT_INTERVAL, &format!("systemd does not answer: {error:#}"))?
                }
            }
        }
    }

    /// Connects if necessary. The connection is kept only if the call gets a reply.
    fn call_once(
        &mut self,
        object: Object,
        method: &str,
        args: &[&str],
    ) -> anyhow::Result<Result<Message, Refused>> {
        let mut bus = self.bus.take().map_or_else(Bus::connect_to_systemd, Ok)?;
        let reply = bus.call(object, method, args)?;
        self.bus = Some(bus);
        Ok(reply)
    }

    /// Waits between two polls of a unit. Returns the next, longer pause.
    fn back_off(&mut self, pause: Duration, unit: &str, state: &State) -> Result<Duration, Outcome> {
        self.wait(pause, &format!("{unit} is {} ({})", state.active, state.sub))?;
        Ok((pause * 2).min(POLL_MAX))
    }

    /// Sleeps for `pause`. Prints `reason` as the exit reason when the timeout is near, and fails [`GRACE`] after it.
    pub fn wait(&mut self, pause: Duration, reason: &str) -> Result<(), Outcome> {
        let now = Instant::now();
        if now >= self.deadline + GRACE {
            return Err(Outcome::generic_error(reason.to_owned()));
        }
        if now + pause >= self.deadline && !std::mem::replace(&mut self.has_reported_timeout, true) {
            eprintln!("ocf-exit-reason:{reason}, and the timeout has expired");
        }
        std::thread::sleep(pause);
        Ok(())
    }
}

/// Converts an error reply. A unit that systemd cannot load is "not installed".
pub fn to_failure(refused: Refused) -> Outcome {
    // `InvalidArgs` means that the name is not valid for a unit.
    let is_missing =
        [".NoSuchUnit", ".UnitMasked", ".InvalidArgs"].iter().any(|name| refused.name.ends_with(name));
    Outcome { code: if is_missing { rc::INSTALLED } else { rc::GENERIC }, reason: refused.text }
}
