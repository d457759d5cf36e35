//! Starts and stops the core.

use super::{Embedded, READ_TIME};
use crate::{EngineError, Leftovers, Pending, Service, programs, systemd};
use rhapsody_api::core::{Request, Response};
use rhapsody_host::system;
use std::time::Duration;
use tokio::time::Instant;

/// From the spawn of a core until its socket answers.
const START_TIME: Duration = Duration::from_secs(120);
const START_POLL: Duration = Duration::from_millis(20);
/// Resources may take their time; the client's own limit is usually shorter.
const STOP_TIME: Duration = Duration::from_secs(3600);
/// So often the core is told to leave until it has.
const STOP_AGAIN: Duration = Duration::from_secs(1);
const KILL_TIME: Duration = Duration::from_secs(120);

impl Service for Embedded {
    fn check_installed(&self) -> Result<(), EngineError> {
        Ok(programs::find("rhapsody-core").map(drop)?)
    }

    fn start(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            let _turn = self.turn.write().await;
            let started = self.try_start().await;
            // A core that has failed is not restarted. One that is only slow is left to finish its start.
            if started.as_ref().is_err_and(|error| !matches!(error, EngineError::Unresponsive(..))) {
                self.core.stopping();
                if let Some(unit) = self.core.unit() {
                    let _ = unit.stop(START_TIME).await;
                }
            }
            started
        })
    }

    fn starts_ended(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            drop(self.turn.read().await);
            Ok(())
        })
    }

    fn stop(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            // A start that waits for other units holds the lock until its job is cancelled.
            if let Some(unit) = self.core.unit().filter(|_| !self.core.is_running()) {
                unit.stop(STOP_TIME).await?;
            }
            let _turn = self.turn.read().await;
            self.core.stopping();
            // Also one that systemd is about to start again after a crash.
            if let Some(unit) = self.core.unit() {
                unit.stop(STOP_TIME).await?;
            }
            let leaving = self.core.pid();
            if leaving.is_none() {
                return Ok(());
            }
            // Either half goes on with it when the other one dies.
            let node = self.core.node_pid();
            let goes_on = || self.core.pid() == leaving || (node.is_some() && self.core.node_pid() == node);
            match self.call(Request::Stop, STOP_TIME).await {
                Ok(_) | Err(EngineError::Lost(_)) => {}
                Err(EngineError::NotRunning) => self.core.give_up(),
                Err(error) => return Err(error),
            }
            let deadline = Instant::now() + STOP_TIME;
            let mut ask_at = Instant::now() + STOP_AGAIN;
            // Another one was started since, and nobody has asked that to stop.
            while goes_on() && Instant::now() < deadline {
                tokio::time::sleep(START_POLL).await;
                if Instant::now() >= ask_at {
                    // A node process that died meanwhile has a successor that nobody has asked yet.
                    let _ = self.call(Request::Stop, READ_TIME).await;
                    ask_at = Instant::now() + STOP_AGAIN;
                }
            }
            if goes_on() {
                return Err(EngineError::Timeout(STOP_TIME));
            }
            Ok(())
        })
    }

    /// One program does both, so a core that runs now was started after the stop.
    fn stop_membership(&self) -> Pending<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    fn kill(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            self.core.kill()?;
            // systemd would restart it as after any crash.
            if let Some(unit) = self.core.unit() {
                let _ = unit.stop(KILL_TIME).await;
            }
            Ok(())
        })
    }

    fn is_running(&self) -> bool {
        self.core.is_running()
    }

    fn uptime(&self) -> Option<Duration> {
        self.core.age()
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
        if self.core.was_cut_short() {
            Leftovers::Interrupted
        } else if self.core.has_left_something() {
            Leftovers::Unmanaged
        } else {
            Leftovers::None
        }
    }

    fn release_units(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            // Otherwise they would count as leftovers that only a core can stop.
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
    /// A core that was asked to leave does so to its end, also when nobody waits for it any more: only
    /// then another can start.
    async fn await_leaving(&self) -> Result<(), EngineError> {
        if !self.core.is_running() {
            return Ok(());
        }
        let Ok(Response::Members { local, .. }) = self.call(Request::Members, READ_TIME).await else {
            return Ok(());
        };
        let question = Request::GetAttribute { name: "shutdown".to_owned(), node: Some(local) };
        let leaves = match self.call(question, READ_TIME).await {
            Ok(Response::Attributes { values }) => {
                values.iter().any(|found| found.value.as_deref().is_some_and(|value| value != "0"))
            }
            _ => false,
        };
        let deadline = Instant::now() + STOP_TIME;
        while leaves && self.core.is_running() {
            if Instant::now() >= deadline {
                return Err(EngineError::Failed("the cluster is still stopping on this node".to_owned()));
            }
            tokio::time::sleep(START_POLL).await;
        }
        Ok(())
    }

    async fn try_start(&self) -> Result<(), EngineError> {
        self.await_leaving().await?;
        let unit = self.core.unit().filter(|_| !self.core.is_running());
        if let Some(unit) = unit {
            self.core.check_set_up()?;
            if let Err(error) = unit.start().await {
                // systemctl only says where to look.
                let why =
                    if error.to_string().contains("journalctl") { unit.why_ended().await } else { None };
                return Err(why.map_or(error, EngineError::Failed));
            }
        } else {
            let core = self.core.clone();
            tokio::task::spawn_blocking(move || core.start())
                .await
                .map_err(|error| EngineError::Failed(error.to_string()))??;
        }
        let deadline = Instant::now() + START_TIME;
        loop {
            match self.call(Request::Members, READ_TIME).await {
                Ok(_) | Err(EngineError::Core(_)) => return Ok(()),
                Err(error) => {
                    let ended = match unit {
                        Some(unit) => unit.why_ended().await,
                        None => self.core.why_ended(),
                    };
                    if let Some(reason) = ended {
                        return Err(EngineError::Failed(reason));
                    }
                    if Instant::now() >= deadline {
                        let core = format!("the core ({error}; see {})", self.core.log().display());
                        return Err(EngineError::Unresponsive(core, START_TIME));
                    }
                }
            }
            tokio::time::sleep(START_POLL).await;
        }
    }
}
