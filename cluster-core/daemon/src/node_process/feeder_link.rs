//! The node process's side of the [feeder](crate::feeder): it starts one, passes leases on, and replaces one that has
//! crashed.

use super::sbd;
use crate::executor::lock;
use crate::feeder::shared::{self, Grant, Record, State};
use crate::{log, sys};
use anyhow::{Context, bail};
use rhapsody_host::{Paths, Process};
use rhapsody_watchdog::Announcement;
use rhapsody_watchdog::feeder::Lease;
use rhapsody_watchdog::policy::Policy;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

const ARMING_TIMEOUT: Duration = Duration::from_secs(30);
const ARMING_POLL: Duration = Duration::from_millis(5);

/// The connection to the feeder, through the [shared] files.
pub struct FeederLink {
    grants: Record<Grant>,
    states: Record<State>,
    /// The feeder's state when it first served this process. Only `lost_disks` is updated.
    state: State,
    this_process: Process,
    /// Names the running feeder.
    pid_file: PathBuf,
    /// Starts a feeder.
    command: Command,
    /// The feeder, if this process has started it.
    child: Option<Child>,
    /// The settings of sbd that have no effect.
    ignored: Vec<String>,
    is_first_grant: bool,
}

impl FeederLink {
    /// Connects to the running feeder or starts one, and waits until the watchdog is armed.
    ///
    /// A watchdog that is already armed is always taken over, even if it has been disabled since. Otherwise the result
    /// is `None` if the watchdog is not enabled, or if the sbd daemon has the device.
    pub fn attach(paths: &Paths, node: &str, node_id: u32) -> anyhow::Result<Option<FeederLink>> {
        let is_enabled = rhapsody_watchdog::sysconfig::is_enabled(paths);
        if !is_enabled && !paths.watchdog("state").exists() {
            return Ok(None);
        }
        let (grants, states) = shared::open(paths)?;
        let pid_file = paths.watchdog("pid");
        let state = states.read().unwrap_or_default();
        // A running feeder without an error is about to arm the watchdog, which counts as armed. One with an error has
        // failed to, and only stays to feed a device that it cannot disarm.
        let is_armed = state.armed.is_some() || (state.error.is_none() && lock::owner(&pid_file).is_some());
        // The sbd daemon cannot be stopped, and has the device until the next boot.
        if !is_armed && (!is_enabled || sbd::is_running()) {
            return Ok(None);
        }
        let command = feeder_command(node, node_id)?;
        // The first grant replaces that of the previous node process, which may be valid for long if that process has
        // detached. It confirms no quorum, but keeps two facts: whether resources may run, and an order to reset.
        let last_lease = grants.read().filter(|_| is_armed).map_or(Lease::RELEASED, |grant| grant.lease);
        let this_process = Process::current();
        grants.write(&Grant {
            by: this_process,
            lease: Lease { idle: last_lease.idle, reset: last_lease.reset, ..Lease::RELEASED },
        })?;
        let mut link = FeederLink {
            grants,
            states,
            state: State::default(),
            this_process,
            pid_file,
            command,
            child: None,
            ignored: Policy::read(paths).ignored,
            is_first_grant: true,
        };
        link.await_feeder()?;
        Ok(Some(link))
    }

    /// Waits until a feeder has read the grant of this process. Fails if it could not arm the watchdog.
    fn await_feeder(&mut self) -> anyhow::Result<()> {
        let begun = Instant::now();
        while begun.elapsed() < ARMING_TIMEOUT {
            if let Some(state) = self.states.read().filter(|state| state.serves == Some(self.this_process)) {
                self.state = state;
                return self.state.error.take().map_or(Ok(()), |error| Err(anyhow::Error::msg(error)));
            }
            self.ensure_feeder().context("cannot start the feeder")?;
            std::thread::sleep(ARMING_POLL);
        }
        bail!("the feeder does not answer")
    }

    /// Starts a feeder if none runs. Returns true if it had to.
    fn ensure_feeder(&mut self) -> std::io::Result<bool> {
        // Reaps a child that has exited.
        self.child.take_if(|child| !matches!(child.try_wait(), Ok(None)));
        let is_missing = self.child.is_none() && lock::owner(&self.pid_file).is_none();
        if is_missing {
            self.child = Some(self.command.spawn()?);
        }
        Ok(is_missing)
    }

    /// Passes a lease to the feeder, and restarts the feeder if it has ended.
    pub fn grant(&mut self, lease: Lease) {
        if std::mem::take(&mut self.is_first_grant) {
            // From now on, a stall of this thread resets the machine. So it gets a high priority, and the program's
            // code is locked in RAM, on another thread because that reads the disk.
            sys::set_highest_ordinary_priority();
            let _ = std::thread::Builder::new().name("lock".to_owned()).spawn(sys::lock_code);
        }
        match self.grants.write(&Grant { by: self.this_process, lease }).and_then(|()| self.ensure_feeder()) {
            Ok(false) => {}
            Ok(true) => log::warning("the watchdog's feeder has ended; starting another"),
            Err(error) => log::error(format!("cannot reach the watchdog's feeder: {error}")),
        }
    }

    /// The facts about this node's watchdog that the other nodes need.
    pub fn announcement(&self) -> Option<Announcement> {
        self.state.armed.as_ref().map(|(_, armed)| armed.clone())
    }

    /// The value of [`rhapsody_cib::sbd::DISKS_ATTRIBUTE`].
    pub fn disks(&self) -> Option<String> {
        let (settings, _) = self.state.armed.as_ref()?;
        let paths_of = |disk: &String| {
            let mut paths = sbd::aliases(disk);
            paths.retain(|path| path != disk);
            paths.sort();
            paths.insert(0, disk.clone());
            paths.join(";")
        };
        let disks: Vec<String> = settings.disks.iter().map(paths_of).collect();
        (!disks.is_empty()).then(|| disks.join(";;"))
    }

    /// Whether the feeder has read a poison pill.
    pub fn is_fenced(&self) -> bool {
        self.states.read().is_some_and(|state| state.fenced)
    }

    /// The value of [`rhapsody_watchdog::IGNORED_ATTRIBUTE`].
    pub fn ignored(&self) -> Option<String> {
        join_or_none(&self.ignored)
    }

    /// Reads which disks the feeder has lost, and returns their paths as the value of a node attribute. While the
    /// feeder is just writing its state, the previous list is returned.
    pub fn lost_disks(&mut self) -> Option<String> {
        if let Some(state) = self.states.read() {
            self.state.lost_disks = state.lost_disks;
        }
        join_or_none(&self.state.lost_disks)
    }
}

fn feeder_command(node: &str, node_id: u32) -> std::io::Result<Command> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args(["watchdog", node, &node_id.to_string()]).process_group(0).current_dir("/");
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    Ok(command)
}

fn join_or_none(items: &[String]) -> Option<String> {
    (!items.is_empty()).then(|| items.join(";"))
}
