//! The node process's side of the [feeder](crate::feeder): it starts one, passes leases on, and replaces one that has
//! crashed.

use super::sbd;
use crate::executor::lock;
use crate::feeder::shared::{self, Grant, Record, State};
use crate::log;
use anyhow::{Context, bail};
use rhapsody_host::{Paths, Process};
use rhapsody_watchdog::Announcement;
use rhapsody_watchdog::feeder::Lease;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

const ARMING_TIME: Duration = Duration::from_secs(30);

pub struct FeederLink {
    grants: Record<Grant>,
    states: Record<State>,
    state: State,
    me: Process,
    pid_file: PathBuf,
    command: Command,
    child: Option<Child>,
}

impl FeederLink {
    /// Returns once the watchdog is armed; `None` if this node uses none.
    pub fn attach(paths: &Paths, node: &str, node_id: u32) -> anyhow::Result<Option<FeederLink>> {
        let is_enabled = paths.watchdog_enabled().exists();
        if !is_enabled && !paths.watchdog("state").exists() {
            return Ok(None);
        }
        let (grants, states) = shared::open(paths)?;
        let pid_file = paths.watchdog("pid");
        let is_armed =
            lock::owner(&pid_file).is_some() || states.read().is_some_and(|state| state.armed.is_some());
        // The sbd daemon cannot be stopped, and has the device until the next boot.
        if !is_armed && (!is_enabled || sbd::is_running()) {
            return Ok(None);
        }
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["watchdog", node, &node_id.to_string()]).process_group(0).current_dir("/");
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        // The lease of the last process ends here, because it may be the long one of a detached node.
        let last = grants.read().filter(|_| is_armed).map_or(Lease::RELEASED, |grant| grant.lease);
        let me = Process::current();
        grants.write(&Grant {
            by: me,
            lease: Lease { idle: last.idle, reset: last.reset, ..Lease::RELEASED },
        })?;
        let mut link =
            FeederLink { grants, states, state: State::default(), me, pid_file, command, child: None };
        link.await_feeder()?;
        Ok(Some(link))
    }

    fn await_feeder(&mut self) -> anyhow::Result<()> {
        let begun = Instant::now();
        while begun.elapsed() < ARMING_TIME {
            if let Some(state) = self.states.read().filter(|state| state.serves == Some(self.me)) {
                self.state = state;
                return self.state.error.take().map_or(Ok(()), |error| Err(anyhow::Error::msg(error)));
            }
            self.keep_running().context("cannot start the feeder")?;
            std::thread::sleep(Duration::from_millis(5));
        }
        bail!("the feeder does not answer")
    }

    /// Returns true if it had to start a feeder.
    fn keep_running(&mut self) -> std::io::Result<bool> {
        self.child.take_if(|child| !matches!(child.try_wait(), Ok(None)));
        let is_missing = self.child.is_none() && lock::owner(&self.pid_file).is_none();
        if is_missing {
            self.child = Some(self.command.spawn()?);
        }
        Ok(is_missing)
    }

    pub fn grant(&mut self, lease: Lease) {
        match self.grants.write(&Grant { by: self.me, lease }).and_then(|()| self.keep_running()) {
            Ok(false) => {}
            Ok(true) => log::error("the watchdog's feeder has ended; starting another"),
            Err(error) => log::error(format!("cannot reach the watchdog's feeder: {error}")),
        }
    }

    pub fn announcement(&self) -> Option<Announcement> {
        self.state.armed.as_ref().map(|(_, armed)| armed.clone())
    }

    /// The value of [`rhapsody_cib::sbd::DISKS_ATTRIBUTE`].
    pub fn disks(&self) -> Option<String> {
        let (settings, _) = self.state.armed.as_ref()?;
        let mut paths: Vec<String> = settings.disks.iter().flat_map(|disk| sbd::aliases(disk)).collect();
        paths.sort();
        paths.dedup();
        joined(&paths)
    }

    /// The loser of a fence race must not fence the winner while it waits for its watchdog.
    pub fn fencing_refusal(&self) -> Option<String> {
        self.states.read()?.fenced.then(|| "this node is fenced itself".to_owned())
    }

    pub fn lost_disks(&mut self) -> Option<String> {
        if let Some(state) = self.states.read() {
            self.state.lost_disks = state.lost_disks;
        }
        joined(&self.state.lost_disks)
    }
}

fn joined(paths: &[String]) -> Option<String> {
    (!paths.is_empty()).then(|| paths.join(";"))
}
