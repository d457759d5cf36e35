//! Starts and stops the core.

use super::{Embedded, READ_TIMEOUT};
use crate::{EngineError, Leftovers, Pending, Service, programs, systemd};
use rhapsody_api::core::{Request, Response};
use rhapsody_host::system;
use std::time::Duration;
use tokio::time::Instant;

/// The longest time from spawning a core until its socket responds.
const START_TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Resources may be slow to stop. The client's own timeout is usually shorter.
const STOP_TIMEOUT: Duration = Duration::from_secs(3600);
/// The interval at which the stop request is repeated until the core has exited.
const STOP_RETRY_INTERVAL: Duration = Duration::from_secs(1);
const KILL_TIMEOUT: Duration = Duration::from_secs(120);

impl Service for Embedded {
    fn check_installed(&self) -> Result<(), EngineError> {
        Ok(programs::find("rhapsody-core").map(drop)?)
    }

    fn start(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            let _lifecycle = self.lifecycle.write().await;
            let started = self.try_start().await;
            // A core that has failed is not restarted. One that is only slow is left to finish its start.
            if started.as_ref().is_err_and(|error| !matches!(error, EngineError::Unresponsive(..))) {
                self.core.record_stop_request();
                if let Some(unit) = self.core.unit() {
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
            // A start that waits for other units holds the lock until its job is cancelled.
            if let Some(unit) = self.core.unit().filter(|_| !self.core.is_running()) {
                unit.stop(STOP_TIMEOUT).await?;
            }
            let _lifecycle = self.lifecycle.read().await;
            self.core.record_stop_request();
            // This also cancels a restart that systemd has scheduled after a crash.
            if let Some(unit) = self.core.unit() {
                unit.stop(STOP_TIMEOUT).await?;
            }
            let executor_pid = self.core.pid();
            if executor_pid.is_none() {
                return Ok(());
            }
            // If one of the core's two processes dies, the other continues the shutdown.
            let node_pid = self.core.node_pid();
            let is_still_running = || {
                self.core.pid() == executor_pid || (node_pid.is_some() && self.core.node_pid() == node_pid)
            };
            match self.call(Request::Stop, STOP_TIMEOUT).await {
                Ok(_) | Err(EngineError::Lost(_)) => {}
                Err(EngineError::NotRunning) => self.core.terminate(),
                Err(error) => return Err(error),
            }
            let deadline = Instant::now() + STOP_TIMEOUT;
            let mut retry_at = Instant::now() + STOP_RETRY_INTERVAL;
            // Only these processes are awaited. A core that was started since then was not asked to stop.
            while is_still_running() && Instant::now() < deadline {
                tokio::time::sleep(POLL_INTERVAL).await;
                if Instant::now() >= retry_at {
                    // If the node process has died meanwhile, its replacement has not received the request.
                    let _ = self.call(Request::Stop, READ_TIMEOUT).await;
                    retry_at = Instant::now() + STOP_RETRY_INTERVAL;
                }
            }
            if is_still_running() {
                return Err(EngineError::Timeout(STOP_TIMEOUT));
            }
            Ok(())
        })
    }

    /// Does nothing, because `stop` also ends the membership. A core that is running now was started after the stop.
    fn stop_membership(&self) -> Pending<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    fn kill(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            self.core.kill()?;
            // Otherwise systemd would treat the kill as a crash and restart the core.
            if let Some(unit) = self.core.unit() {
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
        self.core.is_enabled()
    }

    fn set_enabled(&self, enabled: bool) -> Pending<'_, ()> {
        Box::pin(async move {
            match self.core.unit() {
                Some(unit) => unit.set_enabled(enabled).await,
                None => Ok(self.core.set_enabled(enabled)?),
            }
        })
    }

    fn leftovers(&self) -> Leftovers {
        if self.core.was_interrupted() {
            Leftovers::Interrupted
        } else if self.core.has_leftovers() {
            Leftovers::Unmanaged
        } else {
            Leftovers::None
        }
    }

    fn release_units(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            // Otherwise the resources would count as leftovers that only a core can stop.
            crate::files::remove_tree(&self.paths.run().join("executor"))?;
            match self.core.unit() {
                Some(_) => systemd::remove_drop_ins(system::DROP_IN).await,
                None => Ok(()),
            }
        })
    }

    /// The core writes its drop-in when a probe finds the unit running.
    fn adopt_units(&self, _units: Vec<String>) -> Pending<'_, ()> {
        Box::pin(async { Ok(()) })
    }
}

impl Embedded {
    /// Waits for a shutdown that is in progress. A core completes its shutdown even if the requester has gone, and
    /// another core can start only afterwards.
    async fn await_shutdown(&self) -> Result<(), EngineError> {
        if !self.core.is_running() {
            return Ok(());
        }
        let Ok(Response::Members { local, .. }) = self.call(Request::Members, READ_TIMEOUT).await else {
            return Ok(());
        };
        let request = Request::GetAttribute { name: "shutdown".to_owned(), node: Some(local) };
        let is_shutting_down = match self.call(request, READ_TIMEOUT).await {
            Ok(Response::Attributes { values }) => {
                values.iter().any(|attribute| attribute.value.as_deref().is_some_and(|value| value != "0"))
            }
            _ => false,
        };
        let deadline = Instant::now() + STOP_TIMEOUT;
        while is_shutting_down && self.core.is_running() {
            if Instant::now() >= deadline {
                return Err(EngineError::Failed("the cluster is still stopping on this node".to_owned()));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    async fn try_start(&self) -> Result<(), EngineError> {
        self.await_shutdown().await?;
        let unit = self.core.unit().filter(|_| !self.core.is_running());
        if let Some(unit) = unit {
            self.core.check_set_up()?;
            if let Err(error) = unit.start().await {
                // systemctl's error only refers to the journal, so the reason is read from there.
                let reason =
                    if error.to_string().contains("journalctl") { unit.exit_reason().await } else { None };
                return Err(reason.map_or(error, EngineError::Failed));
            }
        } else {
            let core = self.core.clone();
            tokio::task::spawn_blocking(move || core.start())
                .await
                .map_err(|error| EngineError::Failed(error.to_string()))??;
        }
        let deadline = Instant::now() + START_TIMEOUT;
        loop {
            match self.call(Request::Members, READ_TIMEOUT).await {
                Ok(_) | Err(EngineError::Core(_)) => return Ok(()),
                Err(error) => {
                    let exit_reason = match unit {
                        Some(unit) => unit.exit_reason().await,
                        None => self.core.exit_reason(),
                    };
                    if let Some(reason) = exit_reason {
                        return Err(EngineError::Failed(reason));
                    }
                    if Instant::now() >= deadline {
                        let core = format!("the core ({error}; see {})", self.core.log().display());
                        return Err(EngineError::Unresponsive(core, START_TIMEOUT));
                    }
                }
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}
