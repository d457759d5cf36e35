//! `rhapsody-core unit ACTION NAME`: manages a systemd unit as a resource. The executor runs it like an agent, and it
//! exits with an OCF code and an exit reason.
//!
//! While the cluster manages a unit, it has a [drop-in](drop_in). A `daemon-reload` for that blocks systemd for some
//! tenths of a second. It is therefore run only when necessary, and if possible after the service has started or
//! stopped. Only an administrator's [change](changes) of the units is read before a start.
//!
//! The `Err` of a step is the outcome with which the action ends early.

mod changes;
mod client;
mod drop_in;
mod leftovers;
mod protection;
mod stop;

use super::bus::SERVICE_INTERFACE;
use super::state::{Outcome, State};
use crate::agent::rc;
use client::{POLL_MAX, Systemd};
pub use leftovers::{KILL_VARIABLE, Survivors};
pub use protection::Protection;
pub use rhapsody_agents_run::units::full_name;
use rhapsody_host::{Paths, files};
use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// After a failure on this node, a start succeeds only if the unit stays up this long. Otherwise a unit that crashes
/// soon after each start would be restarted here for ever, whereas a failed start moves it.
const PROBATION: Duration = Duration::from_secs(2);

/// Performs an action. Prints the exit reason and returns the exit code, as an agent does.
pub fn run(action: &str, name: &str, timeout: Duration) -> i32 {
    let mut systemd = Systemd::new(timeout);
    let unit = full_name(name);
    let result = match action {
        "monitor" => systemd.monitor(&unit).inspect(|outcome| mark_if_ended(&unit, outcome)),
        "probe" => systemd.probe(&unit),
        "start" => systemd.start(&unit),
        "stop" => systemd.stop(&unit),
        "reload" => systemd.reload(&unit),
        other => Err(Outcome { code: rc::UNIMPLEMENTED, reason: format!("a unit has no action '{other}'") }),
    };
    let Outcome { code, reason } = result.unwrap_or_else(|outcome| outcome);
    // A failure here is none of the resource's.
    if code == rc::OK
        && matches!(action, "probe" | "monitor")
        && let Ok(Some(protection)) = systemd.protect(&unit, false)
    {
        protection.print();
    }
    if !reason.is_empty() {
        eprintln!("ocf-exit-reason:{reason}");
    }
    code
}

/// Returns control of a unit to systemd, without stopping it.
pub fn leave_alone(name: &str) {
    if drop_in::remove(&full_name(name)) {
        // The node process must not block, and must not leave a zombie.
        let _ = std::thread::Builder::new().spawn(|| drop_in::daemon_reload().status());
    }
}

fn is_service(unit: &str) -> bool {
    unit.ends_with(".service")
}

impl Systemd {
    fn monitor(&mut self, unit: &str) -> Result<Outcome, Outcome> {
        // A unit counts as running during a reload, or with one pending, however long that takes.
        let state = self.poll_until(unit, |state| state.is_running() || state.is_settled())?;
        Ok(match self.surviving_process(unit, &state)? {
            Some(reason) => Outcome::generic_error(reason),
            None => state.to_outcome(unit),
        })
    }

    /// Returns an exit reason if the main process of a failed unit still runs. systemd marks a unit as failed when it
    /// may not (`SendSIGKILL=no`) or cannot kill that process.
    fn surviving_process(&mut self, unit: &str, state: &State) -> Result<Option<String>, Outcome> {
        if state.active != "failed" || !is_service(unit) {
            return Ok(None);
        }
        let pid = self.property(unit, SERVICE_INTERFACE, "ExecMainPID")?.number().unwrap_or(0);
        Ok(is_in_cgroup(pid, unit).then(|| format!("{unit} has failed, and its main process {pid} runs on")))
    }

    fn reload(&mut self, unit: &str) -> Result<Outcome, Outcome> {
        self.queue_job("ReloadUnit", unit)?;
        Ok(self.await_job(unit)?.to_outcome(unit))
    }

    /// Monitors the unit. A stopped unit loses the drop-in that an interrupted stop may have left.
    fn probe(&mut self, unit: &str) -> Result<Outcome, Outcome> {
        let outcome = self.monitor(unit)?;
        if outcome.code == rc::NOT_RUNNING {
            self.remove_drop_in_of_stopped(unit)?;
        }
        Ok(outcome)
    }

    /// Removes the drop-in of a stopped unit, and reloads systemd if it still has the old settings.
    fn remove_drop_in_of_stopped(&mut self, unit: &str) -> Result<(), Outcome> {
        if drop_in::remove(unit) && self.needs_daemon_reload(unit)? {
            drop_in::reload_in_background();
        }
        Ok(())
    }

    fn start(&mut self, unit: &str) -> Result<Outcome, Outcome> {
        let has_changed = self.has_unread_changes(unit)?;
        // The unit also starts without it. That is reported once it runs.
        let _ = drop_in::write(unit);
        if has_changed {
            self.read_changes()?;
        }
        let had_failed = fs::remove_file(end_marker(unit)).is_ok() || self.state(unit)?.active == "failed";
        // Resets systemd's start limit, because the cluster decides how often the unit may start.
        let _ = self.call_manager("ResetFailedUnit", &[unit])?;
        self.queue_job("StartUnit", unit)?;
        let mut state = self.await_job(unit)?;
        // This comes before the probation, during which systemd must not restart the unit.
        let protection = self.protect(unit, true);
        if had_failed {
            state = self.await_probation(unit, state)?;
        }
        let outcome = state.to_outcome(unit);
        if let (rc::OK, Ok(Some(protection))) = (outcome.code, protection) {
            protection.print();
        }
        if outcome.code != rc::NOT_RUNNING {
            return Ok(outcome);
        }
        let reason = if outcome.reason.is_empty() { self.why_not_started(unit)? } else { outcome.reason };
        Ok(Outcome::generic_error(reason))
    }

    /// Watches a unit that has just started for [`PROBATION`], but for at most half of the remaining time. Returns its
    /// last state.
    fn await_probation(&mut self, unit: &str, mut state: State) -> Result<State, Outcome> {
        let end = Instant::now() + PROBATION.min(self.remaining_time() / 2);
        while state.active == "active" && Instant::now() < end {
            std::thread::sleep(POLL_MAX);
            state = self.await_job(unit)?;
        }
        Ok(state)
    }

    /// Explains why a unit is neither active nor failed after its start.
    fn why_not_started(&mut self, unit: &str) -> Result<String, Outcome> {
        if is_service(unit)
            && self.property(unit, SERVICE_INTERFACE, "Type")?.text().as_deref() == Some("oneshot")
        {
            // The cluster would otherwise start it again and again.
            return Ok(format!("{unit} does its work and ends: as a resource it needs RemainAfterExit=yes"));
        }
        Ok(format!("{unit} did not start: see 'journalctl -u {unit}', and its Requires= and Condition...="))
    }
}

/// Whether the process is alive in the unit's control group.
fn is_in_cgroup(pid: u32, unit: &str) -> bool {
    let groups = fs::read_to_string(format!("/proc/{pid}/cgroup")).unwrap_or_default();
    groups.split(['/', '\n']).any(|group| group == unit)
}

/// Records that a monitor found the unit down. systemd keeps no trace of a clean exit, but the next start must know
/// of it.
fn mark_if_ended(unit: &str, outcome: &Outcome) {
    if outcome.code != rc::OK && drop_in::exists(unit) {
        let _ = files::write_volatile(&end_marker(unit), b"", 0o600);
    }
}

fn end_marker(unit: &str) -> PathBuf {
    Paths::from_env().ended_units().join(unit)
}
