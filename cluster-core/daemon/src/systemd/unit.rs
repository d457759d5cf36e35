//! `rhapsody-core unit ACTION NAME`: manages a systemd unit as a resource. The executor runs it like an agent, and it
//! exits with an OCF code and an exit reason.
//!
//! While the cluster manages a unit, a drop-in in /run keeps systemd from restarting it. The drop-in also makes a
//! shutdown stop the cluster first, which then moves the service away. During a shutdown that ordering would block
//! the cluster's own stop of the unit, so the drop-in is removed first. A `daemon-reload` blocks systemd for some
//! tenths of a second. It is therefore run only when necessary, and if possible after the service has started or
//! stopped.
//!
//! Calls go over systemd's private socket, which works without a D-Bus daemon. systemd does not answer while it
//! re-executes itself, so calls are retried until the executor ends the operation.

mod stop;

use super::bus::{Bus, Refused};
use super::message::{Message, Object};
use super::state::{Outcome, State, is_running, is_settled, to_outcome};
use crate::agent::rc;
use rhapsody_agents_run::installed::UNIT_KINDS;
use rhapsody_host::system::{DROP_IN, RUNTIME_UNITS};
use rhapsody_host::{Paths, files};
use std::fs;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

pub(super) const SOCKET: &str = "/run/systemd/private";
/// The name of the drop-in in earlier versions. A running unit may still have it.
const OLD_DROP_IN: &str = "50-rhapsody.conf";
/// This target is active from the first start of the core. It stops after the core, and has a job only during a
/// shutdown.
const RESOURCES_TARGET: &str = "rhapsody-resources.target";
pub(super) const MANAGER: Object = Object {
    service: "org.freedesktop.systemd1",
    path: "/org/freedesktop/systemd1",
    interface: "org.freedesktop.systemd1.Manager",
};
/// The first interval for polling a unit whose state is changing. It doubles with each poll.
const POLL_MIN: Duration = Duration::from_millis(2);
const POLL_MAX: Duration = Duration::from_millis(100);
/// After a failure on this node, a start succeeds only if the unit stays up this long. Otherwise a unit that crashes
/// soon after each start would be restarted here for ever, whereas a failed start moves it.
const PROBATION: Duration = Duration::from_secs(2);
/// If the executor does not end this process at its timeout, it exits by itself this much later.
const GRACE: Duration = Duration::from_secs(10);

struct Systemd {
    bus: Option<Bus>,
    deadline: Instant,
    /// The exit reason for the timeout was already printed.
    reported_timeout: bool,
}

/// Performs an action. Prints the exit reason and returns the exit code, as an agent does.
pub fn run(action: &str, name: &str, timeout: Duration) -> i32 {
    let mut systemd = Systemd { bus: None, deadline: Instant::now() + timeout, reported_timeout: false };
    let unit = full_name(name);
    let result = match action {
        "monitor" => systemd.monitor(&unit).inspect(|outcome| mark_if_ended(&unit, outcome)),
        "probe" => systemd.probe(&unit),
        "start" => systemd.start(&unit),
        "stop" => systemd.stop(&unit),
        "reload" => systemd.reload(&unit),
        other => Err((rc::UNIMPLEMENTED, format!("a unit has no action '{other}'"))),
    };
    let (code, reason) = result.unwrap_or_else(|outcome| outcome);
    if !reason.is_empty() {
        eprintln!("ocf-exit-reason:{reason}");
    }
    code
}

/// Returns control of a unit to systemd, without stopping it.
pub fn leave_alone(name: &str) {
    if remove_drop_in(&full_name(name)) {
        let _ = std::thread::Builder::new().spawn(|| daemon_reload().status());
    }
}

/// Appends `.service` to a name without a unit suffix, such as `nginx` or `db@10.2`.
pub fn full_name(name: &str) -> String {
    if UNIT_KINDS.iter().any(|kind| name.ends_with(kind)) {
        name.to_owned()
    } else {
        format!("{name}.service")
    }
}

impl Systemd {
    fn monitor(&mut self, unit: &str) -> Result<Outcome, Outcome> {
        // A unit counts as running during a reload, or with one pending, however long that takes.
        let state = self.poll_until(unit, |state| is_running(state) || is_settled(state))?;
        Ok(match self.surviving_process(unit, &state)? {
            Some(reason) => (rc::GENERIC, reason),
            None => to_outcome(unit, &state),
        })
    }

    /// Returns an exit reason if the main process of a failed unit still runs. systemd marks a unit as failed when it
    /// may not (`SendSIGKILL=no`) or cannot kill that process.
    fn surviving_process(&mut self, unit: &str, state: &State) -> Result<Option<String>, Outcome> {
        if state.active != "failed" || !unit.ends_with(".service") {
            return Ok(None);
        }
        let pid = self.get(unit, "Service", "ExecMainPID")?.number().unwrap_or(0);
        Ok(is_in_cgroup(pid, unit).then(|| format!("{unit} has failed, and its main process {pid} runs on")))
    }

    fn reload(&mut self, unit: &str) -> Result<Outcome, Outcome> {
        self.job("ReloadUnit", unit)?;
        Ok(to_outcome(unit, &self.await_job(unit)?))
    }

    /// Monitors the unit, and makes the drop-in match. A stopped unit loses the drop-in that an interrupted stop may
    /// have left. A running unit gets one, even if the cluster did not start it.
    fn probe(&mut self, unit: &str) -> Result<Outcome, Outcome> {
        let outcome = self.monitor(unit)?;
        if outcome.0 == rc::NOT_RUNNING {
            self.remove_override(unit)?;
        } else if outcome.0 == rc::OK
            && !drop_in_directory(unit).join(DROP_IN).exists()
            && write_drop_in(unit).is_ok()
        {
            reload_in_background();
        }
        Ok(outcome)
    }

    /// Removes the drop-in of a stopped unit, and reloads systemd if it still has the old settings.
    fn remove_override(&mut self, unit: &str) -> Result<(), Outcome> {
        if remove_drop_in(unit) && self.is_outdated(unit)? {
            reload_in_background();
        }
        Ok(())
    }

    fn start(&mut self, unit: &str) -> Result<Outcome, Outcome> {
        write_drop_in(unit)?;
        let outdated = self.is_outdated(unit)?;
        let had_failed = fs::remove_file(end_marker(unit)).is_ok() || self.state(unit)?.active == "failed";
        // Resets systemd's start limit, because the cluster decides how often the unit may start.
        let _ = self.manager("ResetFailedUnit", &[unit])?;
        self.job("StartUnit", unit)?;
        let mut state = self.await_job(unit)?;
        if outdated {
            reload_in_background();
        }
        let now = Instant::now();
        let probation_end = now + PROBATION.min(self.deadline.saturating_duration_since(now) / 2);
        while had_failed && state.active == "active" && Instant::now() < probation_end {
            sleep(POLL_MAX);
            state = self.await_job(unit)?;
        }
        Ok(match to_outcome(unit, &state) {
            (rc::NOT_RUNNING, reason) if reason.is_empty() => (rc::GENERIC, self.why_not_started(unit)?),
            (rc::NOT_RUNNING, reason) => (rc::GENERIC, reason),
            outcome => outcome,
        })
    }

    /// Explains why a unit is neither active nor failed after its start.
    fn why_not_started(&mut self, unit: &str) -> Result<String, Outcome> {
        if unit.ends_with(".service")
            && self.get(unit, "Service", "Type")?.text().as_deref() == Some("oneshot")
        {
            // The cluster would otherwise start it again and again.
            return Ok(format!("{unit} does its work and ends: as a resource it needs RemainAfterExit=yes"));
        }
        Ok(format!(
            "{unit} did not start: 'journalctl -u {unit}' says why, if a Condition...= of it does not"
        ))
    }

    /// Removes the drop-in and reloads, so that the unit's stop is not ordered after the core's.
    fn release(&mut self, unit: &str) -> Result<(), Outcome> {
        if remove_drop_in(unit) {
            self.manager("Reload", &[])?.map_err(to_failure)?;
        }
        Ok(())
    }

    /// Whether the unit's files have changed since systemd loaded it. A unit that is neither active nor enabled is
    /// loaded again each time.
    fn is_outdated(&mut self, unit: &str) -> Result<bool, Outcome> {
        Ok(self.get(unit, "Unit", "NeedDaemonReload")?.number() == Some(1))
    }

    /// Queues a job. Its outcome must be read from the unit's state.
    fn job(&mut self, member: &str, unit: &str) -> Result<(), Outcome> {
        self.manager(member, &[unit, "replace"])?.map(drop).map_err(to_failure)
    }

    fn await_settled(&mut self, unit: &str) -> Result<State, Outcome> {
        self.poll_until(unit, is_settled)
    }

    /// Waits for a start or reload. A shutdown replaces its job with a stop job, which may be ordered after the
    /// core's own stop (as for every socket), so then only the state of the unit counts.
    fn await_job(&mut self, unit: &str) -> Result<State, Outcome> {
        let mut pause = POLL_MIN;
        loop {
            let state = self.poll_until(unit, |state| is_settled(&State { job: false, ..state.clone() }))?;
            if !state.job || self.state(RESOURCES_TARGET)?.job {
                return Ok(state);
            }
            self.wait(pause, &format!("{unit} is {} ({})", state.active, state.sub))?;
            pause = (pause * 2).min(POLL_MAX);
        }
    }

    /// Polls the unit until its state satisfies `is_done`.
    fn poll_until(&mut self, unit: &str, is_done: fn(&State) -> bool) -> Result<State, Outcome> {
        let mut pause = POLL_MIN;
        loop {
            let state = self.state(unit)?;
            if is_done(&state) {
                return Ok(state);
            }
            if state.job
                && drop_in_directory(unit).join(DROP_IN).exists()
                && self.state(RESOURCES_TARGET)?.job
            {
                self.release(unit)?;
            }
            self.wait(pause, &format!("{unit} is {} ({})", state.active, state.sub))?;
            pause = (pause * 2).min(POLL_MAX);
        }
    }

    /// Reads the job before the state, so that the state reflects a job that ends between the calls. In the other
    /// order, a service that has just started could look inactive.
    fn state(&mut self, unit: &str) -> Result<State, Outcome> {
        let job = self.get(unit, "Unit", "Job")?.number().is_some_and(|job| job != 0);
        let active = self.get(unit, "Unit", "ActiveState")?.text().unwrap_or_default();
        let sub = self.get(unit, "Unit", "SubState")?.text().unwrap_or_default();
        Ok(State { active, sub, job })
    }

    fn get(&mut self, unit: &str, kind: &str, name: &str) -> Result<Message, Outcome> {
        let path = self.manager("LoadUnit", &[unit])?.map_err(to_failure)?.text().unwrap_or_default();
        let object = Object { path: &path, interface: "org.freedesktop.DBus.Properties", ..MANAGER };
        let interface = format!("org.freedesktop.systemd1.{kind}");
        self.call(object, "Get", &[&interface, name])?.map_err(to_failure)
    }

    fn manager(&mut self, member: &str, args: &[&str]) -> Result<Result<Message, Refused>, Outcome> {
        self.call(MANAGER, member, args)
    }

    /// Repeats a call until there is a reply. All calls in this module are safe to repeat.
    fn call(
        &mut self,
        object: Object,
        member: &str,
        args: &[&str],
    ) -> Result<Result<Message, Refused>, Outcome> {
        loop {
            let bus = match self.bus.take() {
                Some(bus) => Ok(bus),
                None => Bus::connect(Path::new(SOCKET), false),
            };
            let error = match bus.and_then(|mut bus| Ok((bus.call(object, member, args)?, bus))) {
                Ok((reply, bus)) => {
                    self.bus = Some(bus);
                    return Ok(reply);
                }
                Err(error) => error,
            };
            self.wait(POLL_MAX / 5, &format!("systemd does not answer: {error:#}"))?;
        }
    }

    /// Sleeps for `pause`. Prints `reason` as the exit reason when the timeout is near, and fails [`GRACE`] after it.
    fn wait(&mut self, pause: Duration, reason: &str) -> Result<(), Outcome> {
        let now = Instant::now();
        if now >= self.deadline + GRACE {
            return Err((rc::GENERIC, reason.to_owned()));
        }
        if now + pause >= self.deadline && !std::mem::replace(&mut self.reported_timeout, true) {
            eprintln!("ocf-exit-reason:{reason}, and the time for that is over");
        }
        sleep(pause);
        Ok(())
    }
}

/// Whether the process is alive in the unit's control group.
fn is_in_cgroup(pid: u32, unit: &str) -> bool {
    let groups = fs::read_to_string(format!("/proc/{pid}/cgroup")).unwrap_or_default();
    groups.split(['/', '\n']).any(|group| group == unit)
}

/// Records that a monitor found the unit down. systemd keeps no trace of a clean exit, but the next start must know
/// of it.
fn mark_if_ended(unit: &str, (code, _): &Outcome) {
    if *code != rc::OK && drop_in_directory(unit).join(DROP_IN).exists() {
        let _ = files::write_volatile(&end_marker(unit), b"", 0o600);
    }
}

fn end_marker(unit: &str) -> PathBuf {
    Paths::from_env().run().join("ended").join(unit)
}

fn write_drop_in(unit: &str) -> Result<(), Outcome> {
    let directory = drop_in_directory(unit);
    fs::create_dir_all(&directory)
        .and_then(|()| fs::write(directory.join(DROP_IN), drop_in(unit)))
        .map_err(|error| (rc::GENERIC, format!("cannot write {}: {error}", directory.display())))
}

fn drop_in_directory(unit: &str) -> PathBuf {
    Path::new(RUNTIME_UNITS).join(format!("{unit}.d"))
}

/// Removes the drop-in. Returns whether there was one.
fn remove_drop_in(unit: &str) -> bool {
    let directory = drop_in_directory(unit);
    let was_there =
        [DROP_IN, OLD_DROP_IN].map(|name| fs::remove_file(directory.join(name)).is_ok()).contains(&true);
    let _ = fs::remove_dir(directory);
    was_there
}

/// Starts a `daemon-reload` without waiting for it, because the service has already started or stopped.
fn reload_in_background() {
    let _ = daemon_reload().spawn();
}

fn daemon_reload() -> Command {
    let mut systemctl = Command::new("systemctl");
    systemctl.arg("daemon-reload").process_group(0);
    systemctl.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    systemctl
}

fn drop_in(unit: &str) -> String {
    let mut text = format!(
        "# Written by rhapsody-core while the cluster manages this unit.\n[Unit]\nBefore={RESOURCES_TARGET}\n"
    );
    if unit.ends_with(".service") {
        text += "\n[Service]\nRestart=no\nRestartForceExitStatus=\n";
    }
    text
}

fn to_failure(refused: Refused) -> Outcome {
    // `InvalidArgs` means that the name is not valid for a unit.
    let missing =
        [".NoSuchUnit", ".UnitMasked", ".InvalidArgs"].iter().any(|name| refused.name.ends_with(name));
    (if missing { rc::INSTALLED } else { rc::GENERIC }, refused.text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unit_names_get_a_suffix() {
        for (name, full) in [
            ("nginx", "nginx.service"),
            ("nginx.service", "nginx.service"),
            ("db@10.2", "db@10.2.service"),
            ("srv-data.mount", "srv-data.mount"),
        ] {
            assert_eq!(full_name(name), full);
        }
        assert!(!drop_in("srv-data.mount").contains("[Service]"));
    }
}
