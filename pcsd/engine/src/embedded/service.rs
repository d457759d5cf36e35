//! Implements [`Service`] for the embedded core. Where the core's systemd unit is installed, systemd runs the core;
//! elsewhere the [supervisor](super::supervisor) does.

use super::supervisor::TargetState;
use super::unit::Unit;
use super::{Embedded, READ_TIMEOUT, leftovers, process, start_failure};
use crate::timeout::{KILL_TIMEOUT, STOP_TIMEOUT};
use crate::{EngineError, Leftovers, Pending, Result, Service, files, node_state, programs, systemd};
use rhapsody_host::{awaited_disks, system};
use rhapsody_reports::core::{Request, Response};
use std::time::Duration;
use tokio::time::Instant;

/// The longest time from spawning a core until its socket responds.
const START_TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The interval at which the stop request is repeated until the core has exited.
const STOP_RETRY_INTERVAL: Duration = Duration::from_secs(1);

impl Service for Embedded {
    fn check_installed(&self) -> Result<()> {
        programs::find(process::PROGRAM)?;
        Ok(())
    }

    fn start(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            let _lifecycle = self.lifecycle.write().await;
            let started = self.try_start().await;
            // A core that has failed is not restarted. One that is only slow is left to finish its start.
            if started.as_ref().is_err_and(|error| !matches!(error, EngineError::Unresponsive(..))) {
                self.supervisor.set_target_state_or_log(TargetState::Stopped);
                if let Some(unit) = self.unit() {
                    // An error is ignored, so that the caller gets the reason why the start failed.
                    let _ = unit.stop(START_TIMEOUT).await;
                }
            }
            started
        })
    }

    fn starts_ended(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            drop(self.lifecycle.read().await);
            Ok(())
        })
    }

    fn stop(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            // A start holds `lifecycle` for as long as systemd waits for the units that the core depends on. Stopping
            // the unit first cancels that start, which frees the lock.
            if let Some(unit) = self.unit().filter(|_| !self.core.is_running() || self.awaits_disks()) {
                unit.stop(STOP_TIMEOUT).await?;
            }
            if self.awaits_disks() {
                self.supervisor.set_target_state_or_log(TargetState::Stopped);
                self.core.terminate();
            }
            let _lifecycle = self.lifecycle.read().await;
            self.supervisor.set_target_state_or_log(TargetState::Stopped);
            // This also cancels a restart that systemd has scheduled after a crash.
            if let Some(unit) = self.unit() {
                unit.stop(STOP_TIMEOUT).await?;
            }
            self.shut_down_core().await
        })
    }

    /// Does nothing, because `stop` also ends the membership. A core that is running now was started after the stop.
    fn stop_membership(&self) -> Pending<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    fn kill(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            self.supervisor.set_target_state_or_log(TargetState::Stopped);
            self.core.kill()?;
            // Stop the unit, or systemd would treat the kill as a crash and restart the core. An error is ignored,
            // because the kill itself has succeeded.
            if let Some(unit) = self.unit() {
                let _ = unit.stop(KILL_TIMEOUT).await;
            }
            Ok(())
        })
    }

    fn is_running(&self) -> bool {
        self.core.is_running()
    }

    fn uptime(&self) -> Option<Duration> {
        self.core.uptime()
    }

    fn is_enabled(&self) -> bool {
        self.unit().map_or_else(|| self.supervisor.is_enabled(), Unit::is_enabled)
    }

    fn set_enabled(&self, enabled: bool) -> Pending<'_, ()> {
        Box::pin(async move {
            match self.unit() {
                Some(unit) => unit.set_enabled(enabled).await,
                None => Ok(self.supervisor.set_enabled(enabled)?),
            }
        })
    }

    fn leftovers(&self) -> Leftovers {
        leftovers::find(&self.core, &self.paths)
    }

    fn release_units(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            // Remove the executor's records, or `leftovers` would go on reporting the resources.
            files::remove_tree(&leftovers::executor_directory(&self.paths))?;
            match self.unit() {
                Some(_) => systemd::remove_drop_ins(system::DROP_IN).await,
                None => Ok(()),
            }
        })
    }

    /// Does nothing, because the core itself writes its drop-in for a unit when a probe finds the unit running.
    fn adopt_units(&self, _units: Vec<String>) -> Pending<'_, ()> {
        Box::pin(async { Ok(()) })
    }
}

impl Embedded {
    fn unit(&self) -> Option<Unit> {
        Unit::find(&self.paths)
    }

    fn awaits_disks(&self) -> bool {
        !awaited_disks::read(&self.paths).is_empty()
    }

    async fn try_start(&self) -> Result<()> {
        self.await_earlier_shutdown().await?;
        // A core that is running already needs no start by systemd. It goes to the supervisor, which then only sets
        // the target state.
        let unit = self.unit().filter(|_| !self.core.is_running() || self.awaits_disks());
        match unit {
            Some(unit) => self.start_unit(unit).await?,
            None => self.start_supervised().await?,
        }
        self.await_socket(unit).await
    }

    /// Waits for a shutdown that is in progress. A core completes its shutdown even if the requester has gone, and
    /// another core can start only afterwards.
    async fn await_earlier_shutdown(&self) -> Result<()> {
        if !self.core.is_running() || !self.is_shutting_down().await {
            return Ok(());
        }
        let deadline = Instant::now() + STOP_TIMEOUT;
        while self.core.is_running() {
            if Instant::now() >= deadline {
                return Err(EngineError::Failed("the cluster is still stopping on this node".to_owned()));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Whether the local node has announced its shutdown. False if the core does not respond.
    async fn is_shutting_down(&self) -> bool {
        let Ok(Response::Members { local, .. }) = self.call(Request::Members, READ_TIMEOUT).await else {
            return false;
        };
        let request = Request::GetAttribute { name: node_state::SHUTDOWN.to_owned(), node: Some(local) };
        let Ok(Response::Attributes { values }) = self.call(request, READ_TIMEOUT).await else {
            return false;
        };
        values
            .iter()
            .filter_map(|attribute| attribute.value.as_deref())
            .any(|value| node_state::announces_shutdown(node_state::SHUTDOWN, value))
    }

    async fn start_unit(&self, unit: Unit) -> Result<()> {
        start_failure::check_set_up(&self.paths)?;
        let _ = std::fs::remove_file(self.paths.core_error());
        let Err(error) = unit.start().await else { return Ok(()) };
        if let Ok(reason) = std::fs::read_to_string(self.paths.core_error()) {
            return Err(EngineError::Failed(format!("the core ended: {reason}")));
        }
        // systemctl's error only refers to the journal, so the reason is read from there.
        let refers_to_journal = error.to_string().contains("journalctl");
        Err(if refers_to_journal { EngineError::Failed(unit.last_failure().await) } else { error })
    }

    async fn start_supervised(&self) -> Result<()> {
        let supervisor = self.supervisor.clone();
        match tokio::task::spawn_blocking(move || supervisor.start()).await {
            Ok(started) => started.map_err(EngineError::from),
            Err(error) => Err(EngineError::Failed(error.to_string())),
        }
    }

    /// Waits until the core responds, if only with a refusal. `unit` is set if systemd has started the core.
    async fn await_socket(&self, unit: Option<Unit>) -> Result<()> {
        let deadline = Instant::now() + START_TIMEOUT;
        loop {
            let error = match self.call(Request::Members, READ_TIMEOUT).await {
                Ok(_) | Err(EngineError::Core(_)) => return Ok(()),
                Err(error) => error,
            };
            let exit_reason = match unit {
                Some(unit) => unit.exit_reason().await,
                None => self.supervisor.exit_reason(),
            };
            if let Some(reason) = exit_reason {
                return Err(EngineError::Failed(reason));
            }
            if Instant::now() >= deadline {
                let subject = format!("the core ({error}; see {})", self.supervisor.log_path().display());
                return Err(EngineError::Unresponsive(subject, START_TIMEOUT));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Asks a running core to stop, and waits until it has exited.
    async fn shut_down_core(&self) -> Result<()> {
        let Some(executor_pid) = self.core.executor_pid() else { return Ok(()) };
        let node_pid = self.core.node_pid();
        // Both processes are awaited, because if one dies, the other continues the shutdown. They are identified by
        // their pids, because a core that starts later was not asked to stop.
        let is_still_running = || {
            self.core.executor_pid() == Some(executor_pid)
                || (node_pid.is_some() && self.core.node_pid() == node_pid)
        };
        match self.call(Request::Stop, STOP_TIMEOUT).await {
            Ok(_) | Err(EngineError::Lost(_)) => {}
            // The executor runs, but no node process serves the socket.
            Err(EngineError::NotRunning) => self.core.terminate(),
            Err(error) => return Err(error),
        }
        let deadline = Instant::now() + STOP_TIMEOUT;
        let mut retry_at = Instant::now() + STOP_RETRY_INTERVAL;
        while is_still_running() && Instant::now() < deadline {
            tokio::time::sleep(POLL_INTERVAL).await;
            if Instant::now() >= retry_at {
                // If the node process has died meanwhile, its replacement has not received the request.
                let _ = self.call(Request::Stop, READ_TIMEOUT).await;
                retry_at = Instant::now() + STOP_RETRY_INTERVAL;
            }
        }
        if is_still_running() { Err(EngineError::Timeout(STOP_TIMEOUT)) } else { Ok(()) }
    }
}
