//! Ends the processes that remain in the cgroup of a stopped service, as with `KillMode=process`. They would otherwise
//! run beside the service's next copy.
//!
//! Nothing here fails the stop. The processes that survive go to the node process as a line on stdout.

use super::client::{POLL_MAX, Systemd};
use super::is_service;
use crate::systemd::bus::{SERVICE_INTERFACE, UNIT_INTERFACE};
use crate::systemd::state::Outcome;
use rhapsody_agents_run::units;
use rhapsody_host::Process;
use rustix::process::Signal;
use serde::{Deserialize, Serialize};
use std::fs;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// The node process sets this variable for a stop that is to end the leftovers. It is no argument, because a program
/// that a downgrade has put in place would refuse that, and so fail the stop.
pub const KILL_VARIABLE: &str = "RHAPSODY_KILL_LEFTOVERS";
/// systemd's hierarchy with cgroups v1, and with v2.
const HIERARCHIES: [&str; 2] = ["/sys/fs/cgroup/systemd", "/sys/fs/cgroup"];
/// The wait after SIGKILL, unless the stop's timeout is near.
const KILL_TIME: Duration = Duration::from_secs(5);
/// The most processes that are named in the log and in the status.
const NAMED_MAX: usize = 5;

/// The processes of a unit that have survived SIGKILL.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Survivors {
    pub unit: String,
    pub survivors: Vec<Process>,
}

impl Survivors {
    /// Reads the output of an action. `None` if that names no survivors.
    pub fn parse(stdout: &str) -> Option<Survivors> {
        serde_json::from_str(stdout).ok()
    }
}

/// The directory of a service's control group.
pub(super) struct Cgroup(PathBuf);

impl Systemd {
    /// The cgroup that is to be emptied after the stop. Call it before, because systemd forgets an inactive unit.
    pub(super) fn cgroup_to_empty(&mut self, unit: &str) -> Result<Option<Cgroup>, Outcome> {
        if std::env::var_os(KILL_VARIABLE).is_none() || !is_service(unit) {
            return Ok(None);
        }
        let names = self.property(unit, UNIT_INTERFACE, "Names")?.texts().unwrap_or_default();
        let path = self.property(unit, SERVICE_INTERFACE, "ControlGroup")?.text().unwrap_or_default();
        // The path of a unit without a cgroup is empty, and would mean all processes of the machine.
        if !is_service(&path) || names.iter().any(|name| units::keeps_leftovers(name)) {
            return Ok(None);
        }
        let mut directories = HIERARCHIES.iter().map(|root| PathBuf::from(format!("{root}{path}")));
        Ok(directories.find(|directory| directory.is_dir()).map(Cgroup))
    }
}

impl Cgroup {
    /// Takes less than `time`. Returns a remark for the log if there were processes.
    pub(super) fn empty(&self, unit: &str, time: Duration) -> Option<String> {
        self.end_processes(unit, waits(time)).unwrap_or_else(|error| {
            Some(format!("cannot read the processes in {}: {error}", self.0.display()))
        })
    }

    fn end_processes(
        &self,
        unit: &str,
        [after_term, after_kill]: [Duration; 2],
    ) -> io::Result<Option<String>> {
        let found = processes_in(&self.0)?;
        if found.is_empty() {
            return Ok(None);
        }
        let named = describe(&found);
        for process in found {
            process.signal(Signal::TERM);
            process.signal(Signal::CONT);
        }
        self.await_empty(after_term, None)?;
        let mut survivors = self.await_empty(after_kill, Some(Signal::KILL))?;
        if survivors.is_empty() {
            return Ok(Some(format!(
                "{unit} had left processes behind, and the cluster has ended them: {named}"
            )));
        }
        let remark =
            format!("{unit} has left processes behind that cannot be ended: {}", describe(&survivors));
        survivors.truncate(NAMED_MAX);
        let _ =
            writeln!(io::stdout(), "{}", serde_json::json!(Survivors { unit: unit.to_owned(), survivors }));
        Ok(Some(remark))
    }

    /// Returns the processes that remain after `time`. The signal is repeated, because they may fork.
    fn await_empty(&self, time: Duration, signal: Option<Signal>) -> io::Result<Vec<Process>> {
        let end = Instant::now() + time;
        loop {
            let left = processes_in(&self.0)?;
            if let Some(signal) = signal {
                left.iter().for_each(|process| process.signal(signal));
            }
            let Some(first) = left.first().filter(|_| Instant::now() < end) else { return Ok(left) };
            first.wait_dead(POLL_MAX);
        }
    }
}

/// The waits after SIGTERM and after SIGKILL, if this much of the stop's timeout is left. A daemon that systemd does not
/// track may still be saving its data, so the first gets all that leaves the stop a safe margin.
fn waits(time: Duration) -> [Duration; 2] {
    let after_kill = KILL_TIME.min(time / 3);
    [time - (2 * after_kill).max(time / 5), after_kill]
}

/// Includes the cgroups below, which a unit with `Delegate=yes` has. systemd removes a cgroup as soon as it is empty.
fn processes_in(directory: &Path) -> io::Result<Vec<Process>> {
    let read = || -> io::Result<Vec<Process>> {
        let pids = match fs::read_to_string(directory.join("cgroup.procs")) {
            // The processes of a threaded cgroup are listed in one above it.
            Err(error) if error.raw_os_error() == Some(libc::EOPNOTSUPP) => String::new(),
            pids => pids?,
        };
        let mut all = Vec::from_iter(pids.lines().filter_map(|pid| Process::of(pid.parse().ok()?)));
        for entry in fs::read_dir(directory)?.flatten().filter(|entry| entry.path().is_dir()) {
            all.extend(processes_in(&entry.path())?);
        }
        Ok(all)
    };
    match read() {
        Err(error) if error.kind() == ErrorKind::NotFound || error.raw_os_error() == Some(libc::ENODEV) => {
            Ok(Vec::new())
        }
        result => result,
    }
}

/// The arguments are left out, because they may have passwords.
fn describe(processes: &[Process]) -> String {
    let name = |Process { pid, .. }: &Process| {
        let program = fs::read(format!("/proc/{pid}/comm")).unwrap_or_default();
        format!("{pid} ({})", String::from_utf8_lossy(&program).trim())
    };
    let named = Vec::from_iter(processes.iter().take(NAMED_MAX).map(name)).join(", ");
    match processes.len().saturating_sub(NAMED_MAX) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::process::ExitStatusExt;
    use std::process::Command;

    #[test]
    fn a_process_in_a_nested_cgroup_is_ended_and_named() {
        let directory = tempfile::tempdir().unwrap();
        let mut child = Command::new("sleep").arg("60").spawn().unwrap();
        for (path, pids) in
            [("cgroup.procs", String::new()), ("payload/cgroup.procs", child.id().to_string())]
        {
            rhapsody_host::files::write_volatile(&directory.path().join(path), pids.as_bytes(), 0o600)
                .unwrap();
        }
        let cgroup = Cgroup(directory.path().to_owned());
        let remark = cgroup.empty("web.service", Duration::from_secs(60)).unwrap();
        assert!(remark.contains(&format!("has ended them: {} (", child.id())), "{remark}");
        assert_eq!(child.wait().unwrap().signal(), Some(libc::SIGTERM));
        assert_eq!(cgroup.empty("web.service", Duration::ZERO), None);
    }

    #[test]
    fn leftovers_get_most_of_the_time_and_the_stop_keeps_a_margin() {
        let seconds = |time| waits(Duration::from_secs(time)).map(|wait| wait.as_secs());
        assert_eq!([100, 20, 9, 0].map(seconds), [[80, 5], [10, 5], [3, 3], [0, 0]]);
    }

    #[test]
    fn a_cgroup_that_is_gone_is_empty_and_an_unreadable_one_is_reported() {
        let directory = tempfile::tempdir().unwrap();
        let empty = || Cgroup(directory.path().to_owned()).empty("web.service", Duration::ZERO);
        assert_eq!(empty(), None);
        fs::create_dir(directory.path().join("cgroup.procs")).unwrap();
        assert!(empty().unwrap().starts_with("cannot read"));
    }
}
