//! Starts and stops Corosync and Pacemaker through their systemd units.

use super::{Pacemaker, tools};
use crate::systemd::{self, QUERY_TIMEOUT, systemctl};
use crate::{Engine, EngineError, Leftovers, Pending, Result, Service};
use anyhow::Context;
use rhapsody_host::{Paths, Process, files, system};
use std::path::Path;
use std::time::Duration;
use tokio::time::Instant;

pub const COROSYNC: &str = "corosync.service";
pub const PACEMAKER: &str = "pacemaker.service";
const QDEVICE: &str = "corosync-qdevice.service";
/// Pacemaker's own name for the drop-in, so that Pacemaker removes the file when it stops the unit.
const DROP_IN: &str = "50-pacemaker.conf";

const START_TIMEOUT: Duration = Duration::from_secs(120);
const START_POLL: Duration = Duration::from_millis(100);
/// Resources may be slow to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(3600);
/// The number of journal lines that the error of a failed start includes.
const FAILURE_LOG_LINES: usize = 6;

pub fn check_installed(paths: &Paths) -> Result<()> {
    for (program, package, unit) in [
        ("corosync", "corosync", COROSYNC),
        ("pacemakerd", "pacemaker", PACEMAKER),
        ("cibadmin", "pacemaker-cli-utils", PACEMAKER),
    ] {
        if !tools::is_installed(program) {
            return Err(EngineError::Failed(format!(
                "the pacemaker engine needs the distribution's package '{package}'"
            )));
        }
        if !systemd::is_installed(paths, unit) {
            return Err(EngineError::Failed(format!(
                "the pacemaker engine needs systemd and its unit {unit}"
            )));
        }
    }
    Ok(())
}

pub fn is_running() -> bool {
    systemd::is_active(COROSYNC) || systemd::is_active(PACEMAKER)
}

/// Whether this host is a remote node. pacemaker-remoted forwards requests, so the CIB is reachable without Corosync.
pub fn is_remote_node(paths: &Paths) -> bool {
    paths.is_system() && systemd::is_active("pacemaker_remote.service") && tools::is_installed("cibadmin")
}

impl Service for Pacemaker {
    fn check_installed(&self) -> Result<()> {
        check_installed(&self.paths)
    }

    fn start(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            self.check_installed()?;
            // Corosync does not start without the directory of its log file.
            let _ = std::fs::create_dir_all(self.paths.at(self.paths.corosync_log_directory()));
            for unit in self.units()? {
                if let Err(error) = systemd::start(unit).await {
                    return Err(start_failure(unit, &error).await);
                }
            }
            let deadline = Instant::now() + crate::timeout::or(START_TIMEOUT).max(START_TIMEOUT);
            // The fencer is started after the CIB manager, and a status needs both.
            while let Err(error) =
                self.fence_history().await.and(self.version().await).and(self.local_node().await)
            {
                if Instant::now() >= deadline || !systemd::is_active(PACEMAKER) {
                    return Err(start_failure(PACEMAKER, &error).await);
                }
                tokio::time::sleep(START_POLL).await;
            }
            Ok(())
        })
    }

    /// There is nothing to wait for, because systemd orders the jobs of a unit.
    fn starts_ended(&self) -> Pending<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    fn stop(&self) -> Pending<'_, ()> {
        Box::pin(self.stop_unit(PACEMAKER))
    }

    fn stop_membership(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            self.stop_unit(QDEVICE).await?;
            self.stop_unit(COROSYNC).await
        })
    }

    fn kill(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            let daemons =
                [daemons(PACEMAKER, "pacemaker").await?, daemons(COROSYNC, "corosync").await?].concat();
            // All daemons are frozen first, so that none reacts to the death of another.
            for signal in [rustix::process::Signal::STOP, rustix::process::Signal::KILL] {
                daemons.iter().for_each(|daemon| daemon.signal(signal));
            }
            // Otherwise systemd would treat the kill as a crash and restart them.
            systemctl(&["stop", PACEMAKER, COROSYNC], START_TIMEOUT).await.map(drop)
        })
    }

    fn is_running(&self) -> bool {
        is_running()
    }

    fn uptime(&self) -> Option<Duration> {
        systemd::uptime(PACEMAKER)
    }

    /// Only Pacemaker's unit is checked, because it pulls in Corosync.
    fn is_enabled(&self) -> bool {
        systemd::is_enabled(PACEMAKER)
    }

    fn set_enabled(&self, enabled: bool) -> Pending<'_, ()> {
        Box::pin(async move {
            let units = if enabled {
                self.units()?
            } else {
                [COROSYNC, QDEVICE, PACEMAKER].into_iter().filter(|unit| systemd::is_enabled(unit)).collect()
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
                let service = if unit.ends_with(".service") { "[Service]\nRestart=no\n" } else { "" };
                let path = Path::new(system::RUNTIME_UNITS).join(format!("{unit}.d")).join(DROP_IN);
                files::write_volatile(
                    &path,
                    format!("[Unit]\nBefore={PACEMAKER}\n{service}").as_bytes(),
                    0o644,
                )
                .with_context(|| format!("cannot write {}", path.display()))?;
            }
            systemctl(&["daemon-reload"], QUERY_TIMEOUT).await.map(drop)
        })
    }
}

impl Pacemaker {
    /// The units that this node needs, in start order.
    fn units(&self) -> Result<Vec<&'static str>> {
        let has_device = self.conf()?.settings().quorum.device.is_some();
        Ok([COROSYNC, QDEVICE, PACEMAKER].into_iter().filter(|unit| has_device || *unit != QDEVICE).collect())
    }

    async fn stop_unit(&self, unit: &str) -> Result<()> {
        if systemd::is_installed(&self.paths, unit) {
            systemctl(&["stop", unit], STOP_TIMEOUT).await?;
        }
        Ok(())
    }
}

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
async fn daemons(unit: &str, prefix: &str) -> Result<Vec<Process>> {
    let group = systemctl(&["show", "--value", "-p", "ControlGroup", unit], QUERY_TIMEOUT).await?;
    if group.trim().is_empty() {
        return Ok(Vec::new());
    }
    let read = |mount: &str| std::fs::read_to_string(format!("{mount}{}/cgroup.procs", group.trim()));
    let pids = read("/sys/fs/cgroup")
        .or_else(|_| read("/sys/fs/cgroup/systemd"))
        .with_context(|| format!("cannot list the processes of {unit}"))?;
    let is_daemon = |pid: &&str| {
        std::fs::read_to_string(format!("/proc/{pid}/comm")).is_ok_and(|name| name.starts_with(prefix))
    };
    Ok(pids.lines().filter(is_daemon).filter_map(|pid| Process::of(pid.parse().ok()?)).collect())
}
