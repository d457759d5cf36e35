//! Implements [`Service`] for Corosync and Pacemaker, through their systemd units.

use super::{Pacemaker, installation};
use crate::systemd::{self, COROSYNC_UNIT, PACEMAKER_UNIT, QDEVICE_UNIT, QUERY_TIMEOUT, systemctl};
use crate::timeout::{self, KILL_TIMEOUT, STOP_TIMEOUT};
use crate::{Engine, EngineError, Leftovers, Pending, Result, Service};
use anyhow::Context;
use rhapsody_host::{Process, files, system};
use rustix::process::Signal;
use std::path::Path;
use std::time::Duration;
use tokio::time::Instant;

/// All units of the engine, in start order.
const UNITS: [&str; 3] = [COROSYNC_UNIT, QDEVICE_UNIT, PACEMAKER_UNIT];
/// Pacemaker's own name for the drop-in, so that Pacemaker removes the file when it stops the unit.
const DROP_IN: &str = "50-pacemaker.conf";

/// The time that the daemons get to respond after systemd has started them.
const START_TIMEOUT: Duration = Duration::from_secs(120);
const START_POLL: Duration = Duration::from_millis(100);
/// The number of journal lines that the error of a failed start includes.
const FAILURE_LOG_LINES: usize = 6;

impl Service for Pacemaker {
    fn check_installed(&self) -> Result<()> {
        installation::check_installed(&self.paths)
    }

    fn start(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            self.check_installed()?;
            self.create_corosync_log_directory();
            for unit in self.needed_units()? {
                if let Err(error) = systemd::start(unit).await {
                    return Err(start_failure(unit, &error).await);
                }
            }
            self.await_daemons().await
        })
    }

    /// There is nothing to wait for, because systemd orders the jobs of a unit.
    fn starts_ended(&self) -> Pending<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    fn stop(&self) -> Pending<'_, ()> {
        Box::pin(self.stop_unit(PACEMAKER_UNIT))
    }

    fn stop_membership(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            self.stop_unit(QDEVICE_UNIT).await?;
            self.stop_unit(COROSYNC_UNIT).await
        })
    }

    fn kill(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            let mut daemons = daemons_of(PACEMAKER_UNIT, "pacemaker").await?;
            daemons.extend(daemons_of(COROSYNC_UNIT, "corosync").await?);
            // All daemons are frozen first, so that none reacts to the death of another.
            for signal in [Signal::STOP, Signal::KILL] {
                daemons.iter().for_each(|daemon| daemon.signal(signal));
            }
            // Otherwise systemd would treat the kill as a crash and restart them.
            systemctl(&["stop", PACEMAKER_UNIT, COROSYNC_UNIT], KILL_TIMEOUT).await.map(drop)
        })
    }

    fn is_running(&self) -> bool {
        installation::is_running()
    }

    fn uptime(&self) -> Option<Duration> {
        systemd::uptime(PACEMAKER_UNIT)
    }

    /// Only Pacemaker's unit is checked, because it pulls in Corosync.
    fn is_enabled(&self) -> bool {
        systemd::is_enabled(PACEMAKER_UNIT)
    }

    fn set_enabled(&self, enabled: bool) -> Pending<'_, ()> {
        Box::pin(async move {
            let units = if enabled {
                self.needed_units()?
            } else {
                UNITS.into_iter().filter(|unit| systemd::is_enabled(unit)).collect()
            };
            if units.is_empty() { Ok(()) } else { systemd::set_enabled(&units, enabled).await }
        })
    }

    /// Pacemaker keeps no record of the resources that it left running.
    fn leftovers(&self) -> Leftovers {
        Leftovers::None
    }

    fn release_units(&self) -> Pending<'_, ()> {
        Box::pin(systemd::remove_drop_ins(DROP_IN))
    }

    /// Pacemaker writes its drop-in only for units that it starts itself.
    fn adopt_units(&self, units: Vec<String>) -> Pending<'_, ()> {
        Box::pin(async move {
            for unit in units.iter().filter(|unit| systemd::is_active(unit)) {
                write_drop_in(unit)?;
            }
            systemctl(&["daemon-reload"], QUERY_TIMEOUT).await.map(drop)
        })
    }
}

impl Pacemaker {
    /// The units that this node needs, in start order.
    fn needed_units(&self) -> Result<Vec<&'static str>> {
        let has_device = self.conf()?.settings().quorum.device.is_some();
        Ok(UNITS.into_iter().filter(|unit| has_device || *unit != QDEVICE_UNIT).collect())
    }

    /// Waits until the daemons respond, or Pacemaker's unit has ended.
    async fn await_daemons(&self) -> Result<()> {
        let deadline = Instant::now() + timeout::at_least(START_TIMEOUT);
        while let Err(error) = self.query_daemons().await {
            if Instant::now() >= deadline || !systemd::is_active(PACEMAKER_UNIT) {
                return Err(start_failure(PACEMAKER_UNIT, &error).await);
            }
            tokio::time::sleep(START_POLL).await;
        }
        Ok(())
    }

    /// Makes the requests that a status needs. The fencer is started after the CIB manager, so both are asked.
    async fn query_daemons(&self) -> Result<()> {
        let fencer = self.fence_history().await;
        let cib_manager = self.version().await;
        let local_node = self.local_node().await;
        fencer.and(cib_manager).and(local_node).map(drop)
    }

    async fn stop_unit(&self, unit: &str) -> Result<()> {
        if systemd::is_installed(&self.paths, unit) {
            systemctl(&["stop", unit], STOP_TIMEOUT).await?;
        }
        Ok(())
    }
}

/// Makes systemd leave the unit to Pacemaker: at shutdown it stops Pacemaker first, and it never restarts a service.
fn write_drop_in(unit: &str) -> anyhow::Result<()> {
    let mut text = format!("[Unit]\nBefore={PACEMAKER_UNIT}\n");
    if unit.ends_with(".service") {
        text += "[Service]\nRestart=no\n";
    }
    let path = Path::new(system::RUNTIME_UNITS).join(format!("{unit}.d")).join(DROP_IN);
    files::write_volatile(&path, text.as_bytes(), 0o644)
        .with_context(|| format!("cannot write {}", path.display()))
}

/// The error for a unit that did not start, with the end of its journal.
async fn start_failure(unit: &str, error: &EngineError) -> EngineError {
    let log = systemd::journal_tail(unit).await;
    let lines: Vec<&str> = log.lines().collect();
    EngineError::Failed(format!(
        "{unit} did not start: {error}\n{}",
        lines[lines.len().saturating_sub(FAILURE_LOG_LINES)..].join("\n")
    ))
}

/// The processes of a unit whose names begin with `prefix`. The filter is needed because services that OCF agents
/// have started are in Pacemaker's unit too.
async fn daemons_of(unit: &str, prefix: &str) -> Result<Vec<Process>> {
    let group = systemctl(&["show", "--value", "-p", "ControlGroup", unit], QUERY_TIMEOUT).await?;
    if group.trim().is_empty() {
        return Ok(Vec::new());
    }
    let read = |mount: &str| std::fs::read_to_string(format!("{mount}{}/cgroup.procs", group.trim()));
    // The first mount point is that of cgroup v2, and the second is systemd's under cgroup v1.
    let pids = read("/sys/fs/cgroup")
        .or_else(|_| read("/sys/fs/cgroup/systemd"))
        .with_context(|| format!("cannot list the processes of {unit}"))?;
    let is_daemon = |pid: &&str| {
        std::fs::read_to_string(format!("/proc/{pid}/comm")).is_ok_and(|name| name.starts_with(prefix))
    };
    Ok(pids.lines().filter(is_daemon).filter_map(|pid| Process::of(pid.parse().ok()?)).collect())
}
