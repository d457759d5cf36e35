//! `rhapsody-core unit ACTION NAME`: a unit as a resource. Run by the executor like an agent, and it
//! ends like one: with an exit code of OCF and a reason.
//!
//! While the cluster manages a unit, a drop-in in /run tells systemd to leave it alone: it does not
//! start it again by itself, and at a shutdown it stops the cluster first, which then moves the
//! service away. While the machine is being shut down that order would hold up our own stop, so the
//! drop-in goes before. To read all units again takes systemd some tenths of a second, in which nothing
//! else happens: that is done only where it must be, and after the service is up or down if it can.
//!
//! Systemd is asked over its own socket, which works without a D-Bus daemon. While it executes itself
//! anew nobody answers for a moment; then it is asked again, until the executor ends the operation.

mod stop;

use super::bus::{Bus, Refused};
use super::message::{Message, Object};
use super::state::{End, State, is_settled, judge, serves};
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
/// As versions before this one called the drop-in; a running unit may have it still.
const DROP_IN_BEFORE: &str = "50-rhapsody.conf";
/// Active since the core was first started: it ends after the core, and has a job at a shutdown only.
const RESOURCES: &str = "rhapsody-resources.target";
pub(super) const MANAGER: Object = Object {
    service: "org.freedesktop.systemd1",
    path: "/org/freedesktop/systemd1",
    interface: "org.freedesktop.systemd1.Manager",
};
/// Between two looks at a unit that is on its way, at first and at most.
const LOOK: (Duration, Duration) = (Duration::from_millis(2), Duration::from_millis(100));
/// A unit that has failed here counts as started again when it has lived so long. One that crashes soon after each
/// start would else be started here for ever; a failed start moves it.
const PROBATION: Duration = Duration::from_secs(2);
/// Where nobody ends it when its time is over, it ends by itself.
const GRACE: Duration = Duration::from_secs(10);

struct Systemd {
    bus: Option<Bus>,
    give_up: Instant,
    /// What it waited for when the time was over.
    told: bool,
}

/// Carries an action out and says what came of it, as an agent does.
pub fn run(action: &str, name: &str, limit: Duration) -> i32 {
    let mut systemd = Systemd { bus: None, give_up: Instant::now() + limit, told: false };
    let unit = full_name(name);
    let done = match action {
        "monitor" => systemd.monitor(&unit).inspect(|end| note_end(&unit, end)),
        "probe" => systemd.probe(&unit),
        "start" => systemd.start(&unit),
        "stop" => systemd.stop(&unit),
        "reload" => systemd.reload(&unit),
        other => Err((rc::UNIMPLEMENTED, format!("a unit has no action '{other}'"))),
    };
    let (code, why) = done.unwrap_or_else(|end| end);
    if !why.is_empty() {
        eprintln!("ocf-exit-reason:{why}");
    }
    code
}

/// A unit that may run is systemd's again.
pub fn leave_alone(name: &str) {
    if forget_drop_in(&full_name(name)) {
        let _ = std::thread::Builder::new().spawn(|| daemon_reload().status());
    }
}

/// `nginx` is nginx.service, and so is `db@10.2`.
pub fn full_name(name: &str) -> String {
    if UNIT_KINDS.iter().any(|kind| name.ends_with(kind)) {
        name.to_owned()
    } else {
        format!("{name}.service")
    }
}

impl Systemd {
    fn monitor(&mut self, unit: &str) -> Result<End, End> {
        // One that is being reloaded, or is about to be, serves meanwhile, however long that takes.
        let state = self.until(unit, |state| serves(state) || is_settled(state))?;
        Ok(match self.survivor(unit, &state)? {
            Some(why) => (rc::GENERIC, why),
            None => judge(unit, &state),
        })
    }

    /// Systemd gives up on a main process that it may not kill (`SendSIGKILL=no`) or cannot, and calls the unit failed.
    fn survivor(&mut self, unit: &str, state: &State) -> Result<Option<String>, End> {
        if state.active != "failed" || !unit.ends_with(".service") {
            return Ok(None);
        }
        let pid = self.get(unit, "Service", "ExecMainPID")?.number().unwrap_or(0);
        Ok(lives_in(pid, unit).then(|| format!("{unit} has failed, and its main process {pid} runs on")))
    }

    fn reload(&mut self, unit: &str) -> Result<End, End> {
        self.job("ReloadUnit", unit)?;
        Ok(judge(unit, &self.after_job(unit)?))
    }

    /// Is it there? If not, systemd may have it back: who was killed while it stopped the unit has left the
    /// drop-in behind. If so, it is the cluster's from now on, whoever has started it.
    fn probe(&mut self, unit: &str) -> Result<End, End> {
        let end = self.monitor(unit)?;
        if end.0 == rc::NOT_RUNNING {
            self.hand_back(unit)?;
        } else if end.0 == rc::OK
            && !drop_in_folder(unit).join(DROP_IN).exists()
            && write_drop_in(unit).is_ok()
        {
            read_units_again();
        }
        Ok(end)
    }

    fn hand_back(&mut self, unit: &str) -> Result<(), End> {
        if forget_drop_in(unit) && self.is_outdated(unit)? {
            read_units_again();
        }
        Ok(())
    }

    fn start(&mut self, unit: &str) -> Result<End, End> {
        write_drop_in(unit)?;
        let outdated = self.is_outdated(unit)?;
        let had_failed = fs::remove_file(note_of_end(unit)).is_ok() || self.state(unit)?.active == "failed";
        // How often it may be started is the cluster's to say; systemd counts as well.
        let _ = self.manager("ResetFailedUnit", &[unit])?;
        self.job("StartUnit", unit)?;
        let mut state = self.after_job(unit)?;
        if outdated {
            read_units_again();
        }
        let now = Instant::now();
        let proven = now + PROBATION.min(self.give_up.saturating_duration_since(now) / 2);
        while had_failed && state.active == "active" && Instant::now() < proven {
            sleep(LOOK.1);
            state = self.after_job(unit)?;
        }
        Ok(match judge(unit, &state) {
            (rc::NOT_RUNNING, why) if why.is_empty() => (rc::GENERIC, self.why_not_started(unit)?),
            (rc::NOT_RUNNING, why) => (rc::GENERIC, why),
            end => end,
        })
    }

    /// It is not active after its start, and has not failed either.
    fn why_not_started(&mut self, unit: &str) -> Result<String, End> {
        if unit.ends_with(".service")
            && self.get(unit, "Service", "Type")?.text().as_deref() == Some("oneshot")
        {
            // The cluster would start it again and again.
            return Ok(format!("{unit} does its work and ends: as a resource it needs RemainAfterExit=yes"));
        }
        Ok(format!(
            "{unit} did not start: 'journalctl -u {unit}' says why, if a Condition...= of it does not"
        ))
    }

    /// The unit is stopped without regard to ours from here on.
    fn release(&mut self, unit: &str) -> Result<(), End> {
        if forget_drop_in(unit) {
            self.manager("Reload", &[])?.map_err(failed)?;
        }
        Ok(())
    }

    /// Whether systemd has read the unit before its files were changed. What is neither active nor
    /// enabled it reads anew each time.
    fn is_outdated(&mut self, unit: &str) -> Result<bool, End> {
        Ok(self.get(unit, "Unit", "NeedDaemonReload")?.number() == Some(1))
    }

    /// Asks for a job; what becomes of it the unit's state tells.
    fn job(&mut self, member: &str, unit: &str) -> Result<(), End> {
        self.manager(member, &[unit, "replace"])?.map(drop).map_err(failed)
    }

    fn settled(&mut self, unit: &str) -> Result<State, End> {
        self.until(unit, is_settled)
    }

    /// Waits for a start or reload. A shutdown replaces its job with a stop job, which may be ordered after the
    /// core's own stop (as for every socket), so then only the state of the unit counts.
    fn after_job(&mut self, unit: &str) -> Result<State, End> {
        let mut pause = LOOK.0;
        loop {
            let state = self.until(unit, |state| is_settled(&State { job: false, ..state.clone() }))?;
            if !state.job || self.state(RESOURCES)?.job {
                return Ok(state);
            }
            self.wait(pause, &format!("{unit} is {} ({})", state.active, state.sub))?;
            pause = (pause * 2).min(LOOK.1);
        }
    }

    /// The first state of the unit that `will_do`.
    fn until(&mut self, unit: &str, will_do: fn(&State) -> bool) -> Result<State, End> {
        let mut pause = LOOK.0;
        loop {
            let state = self.state(unit)?;
            if will_do(&state) {
                return Ok(state);
            }
            if state.job && drop_in_folder(unit).join(DROP_IN).exists() && self.state(RESOURCES)?.job {
                self.release(unit)?;
            }
            self.wait(pause, &format!("{unit} is {} ({})", state.active, state.sub))?;
            pause = (pause * 2).min(LOOK.1);
        }
    }

    /// The job is asked for first: one that is done between two questions has left its mark on the answer
    /// to the second. The other way round a service that has just been started looks inactive.
    fn state(&mut self, unit: &str) -> Result<State, End> {
        let job = self.get(unit, "Unit", "Job")?.number().is_some_and(|job| job != 0);
        let active = self.get(unit, "Unit", "ActiveState")?.text().unwrap_or_default();
        let sub = self.get(unit, "Unit", "SubState")?.text().unwrap_or_default();
        Ok(State { active, sub, job })
    }

    fn get(&mut self, unit: &str, kind: &str, name: &str) -> Result<Message, End> {
        let path = self.manager("LoadUnit", &[unit])?.map_err(failed)?.text().unwrap_or_default();
        let object = Object { path: &path, interface: "org.freedesktop.DBus.Properties", ..MANAGER };
        let interface = format!("org.freedesktop.systemd1.{kind}");
        self.ask(object, "Get", &[&interface, name])?.map_err(failed)
    }

    fn manager(&mut self, member: &str, args: &[&str]) -> Result<Result<Message, Refused>, End> {
        self.ask(MANAGER, member, args)
    }

    /// Asks until there is an answer. All that is asked here may be asked twice.
    fn ask(&mut self, object: Object, member: &str, args: &[&str]) -> Result<Result<Message, Refused>, End> {
        loop {
            let bus = match self.bus.take() {
                Some(bus) => Ok(bus),
                None => Bus::connect(Path::new(SOCKET), false),
            };
            let lost = match bus.and_then(|mut bus| Ok((bus.call(object, member, args)?, bus))) {
                Ok((answer, bus)) => {
                    self.bus = Some(bus);
                    return Ok(answer);
                }
                Err(error) => error,
            };
            self.wait(LOOK.1 / 5, &format!("systemd does not answer: {lost:#}"))?;
        }
    }

    fn wait(&mut self, pause: Duration, what: &str) -> Result<(), End> {
        let now = Instant::now();
        if now >= self.give_up + GRACE {
            return Err((rc::GENERIC, what.to_owned()));
        }
        if now + pause >= self.give_up && !std::mem::replace(&mut self.told, true) {
            eprintln!("ocf-exit-reason:{what}, and the time for that is over");
        }
        sleep(pause);
        Ok(())
    }
}

fn lives_in(pid: u32, unit: &str) -> bool {
    let groups = fs::read_to_string(format!("/proc/{pid}/cgroup")).unwrap_or_default();
    groups.split(['/', '\n']).any(|group| group == unit)
}

/// Of a unit that ends without an error systemd keeps nothing, and its next start has to know.
fn note_end(unit: &str, (code, _): &End) {
    if *code != rc::OK && drop_in_folder(unit).join(DROP_IN).exists() {
        let _ = files::write_volatile(&note_of_end(unit), b"", 0o600);
    }
}

fn note_of_end(unit: &str) -> PathBuf {
    Paths::from_env().run().join("ended").join(unit)
}

fn write_drop_in(unit: &str) -> Result<(), End> {
    let folder = drop_in_folder(unit);
    fs::create_dir_all(&folder)
        .and_then(|()| fs::write(folder.join(DROP_IN), drop_in(unit)))
        .map_err(|error| (rc::GENERIC, format!("cannot write {}: {error}", folder.display())))
}

fn drop_in_folder(unit: &str) -> PathBuf {
    Path::new(RUNTIME_UNITS).join(format!("{unit}.d"))
}

/// Whether there was one.
fn forget_drop_in(unit: &str) -> bool {
    let folder = drop_in_folder(unit);
    let was_there =
        [DROP_IN, DROP_IN_BEFORE].map(|name| fs::remove_file(folder.join(name)).is_ok()).contains(&true);
    let _ = fs::remove_dir(folder);
    was_there
}

/// Nobody waits for it: the service is up, or down, already.
fn read_units_again() {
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
        "# Written by rhapsody-core while the cluster manages this unit.\n[Unit]\nBefore={RESOURCES}\n"
    );
    if unit.ends_with(".service") {
        text += "\n[Service]\nRestart=no\nRestartForceExitStatus=\n";
    }
    text
}

fn failed(refused: Refused) -> End {
    // The last: no unit can have such a name.
    let missing =
        [".NoSuchUnit", ".UnitMasked", ".InvalidArgs"].iter().any(|name| refused.name.ends_with(name));
    (if missing { rc::INSTALLED } else { rc::GENERIC }, refused.text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_units() {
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
