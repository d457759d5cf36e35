//! Our own core, over its local socket.

use super::link::Link;
use super::{Change, Engine, EngineError, Members, Pending, Snapshot, VersionKey};
use crate::core_process::CoreProcess;
use rhapsody_api::core::{ConfigVersion, CoreError, Event, FenceEvent, Quorum, Request, Response};
use rhapsody_host::Paths;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// For what the core answers from memory.
const READ_TIME: Duration = Duration::from_secs(5);
/// A change waits for disks of other nodes, and perhaps for a new DC.
const APPLY_TIME: Duration = Duration::from_secs(30);
/// From the spawn of a core until its socket answers.
const START_TIME: Duration = Duration::from_secs(20);
const START_POLL: Duration = Duration::from_millis(20);
/// Resources may take their time; the client's own limit is usually shorter.
const STOP_TIME: Duration = Duration::from_secs(3600);
/// So often the core is told to leave until it has.
const STOP_AGAIN: Duration = Duration::from_secs(1);
const EVENTS_MAX: usize = 1000;
const STREAMS_MAX: usize = 4;
/// A stream of events that is quiet this long has told all it has.
const EVENTS_QUIET: Duration = Duration::from_millis(50);

pub struct Embedded {
    paths: Paths,
    socket: PathBuf,
    link: tokio::sync::Mutex<Option<Arc<Link>>>,
    core: Arc<CoreProcess>,
    /// How many checks of the version have begun.
    checks_begun: AtomicU64,
    /// The last check that ended, and its number.
    checked: tokio::sync::Mutex<(u64, Result<Option<VersionKey>, EngineError>)>,
    /// The running core does not know `Request::Version`.
    without_version: AtomicBool,
    /// For streams of events, which have connections of their own.
    streams: tokio::sync::Semaphore,
    /// Stops share it, a start has it alone: one that finds a core which has not heard of its stop yet would
    /// take it for started.
    turn: tokio::sync::RwLock<()>,
}

impl Embedded {
    pub fn new(paths: &Paths, core: Arc<CoreProcess>) -> Self {
        Embedded {
            paths: paths.clone(),
            socket: paths.core_socket(),
            link: tokio::sync::Mutex::default(),
            core,
            checks_begun: AtomicU64::new(0),
            checked: tokio::sync::Mutex::new((0, Ok(None))),
            without_version: AtomicBool::new(false),
            streams: tokio::sync::Semaphore::new(STREAMS_MAX),
            turn: tokio::sync::RwLock::default(),
        }
    }

    async fn link(&self) -> Result<Arc<Link>, EngineError> {
        let mut held = self.link.lock().await;
        if let Some(link) = held.as_ref().filter(|link| !link.is_closed()) {
            return Ok(link.clone());
        }
        *held = None;
        let (link, _) = Link::connect(&self.socket).await?;
        self.without_version.store(false, Ordering::Relaxed);
        let link = Arc::new(link);
        *held = Some(link.clone());
        Ok(link)
    }

    async fn check_version(&self) -> Result<Option<VersionKey>, EngineError> {
        let link = self.link().await?;
        if self.without_version.load(Ordering::Relaxed) {
            return Ok(None);
        }
        match link.call(Request::Version, READ_TIME).await {
            Ok(Response::Version { admin_epoch, epoch, num_updates, event }) => {
                Ok(Some((admin_epoch, epoch, num_updates, event)))
            }
            Ok(other) => Err(unexpected(&other)),
            Err(EngineError::Core(CoreError::Unsupported)) => {
                self.without_version.store(true, Ordering::Relaxed);
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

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
        let failed = |error: anyhow::Error| EngineError::Failed(format!("{error:#}"));
        let unit = self.core.unit().filter(|_| !self.core.is_running());
        if let Some(unit) = unit {
            self.core.check_set_up().map_err(failed)?;
            if let Err(error) = unit.start().await {
                // systemctl only says where to look.
                let why = if error.contains("journalctl") { unit.why_ended().await } else { None };
                return Err(EngineError::Failed(why.unwrap_or(error)));
            }
        } else {
            let core = self.core.clone();
            tokio::task::spawn_blocking(move || core.start())
                .await
                .map_err(|error| EngineError::Failed(error.to_string()))?
                .map_err(failed)?;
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
                        return Err(EngineError::Failed(format!(
                            "the core was started, but does not answer: {error}; see {}",
                            self.core.log().display()
                        )));
                    }
                }
            }
            tokio::time::sleep(START_POLL).await;
        }
    }

    async fn call(&self, request: Request, time: Duration) -> Result<Response, EngineError> {
        self.link().await?.call(request, time).await
    }
}

fn unexpected(response: &Response) -> EngineError {
    let text = format!("{response:?}");
    let short: String = text.chars().take(60).collect();
    EngineError::Failed(format!("unexpected response from the core: {short}"))
}

impl Engine for Embedded {
    fn snapshot(&self) -> Pending<'_, Snapshot> {
        Box::pin(async move {
            // Asked before: a change in between makes the key too old, never too new.
            let key = self.version().await?;
            match self.call(Request::Snapshot, READ_TIME).await? {
                Response::Snapshot { cib } => Ok(Snapshot { cib: cib.into(), key }),
                other => Err(unexpected(&other)),
            }
        })
    }

    /// Askers who come while a check is under way share the next one: each gets an answer that was
    /// asked for after he came.
    fn version(&self) -> Pending<'_, Option<VersionKey>> {
        Box::pin(async move {
            let before = self.checks_begun.load(Ordering::SeqCst);
            let mut checked = self.checked.lock().await;
            if checked.0 <= before {
                let number = self.checks_begun.fetch_add(1, Ordering::SeqCst) + 1;
                *checked = (number, self.check_version().await);
            }
            checked.1.clone()
        })
    }

    fn apply(&self, change: Change) -> Pending<'_, ConfigVersion> {
        Box::pin(async move {
            let Change { patch, base, force, user, groups } = change;
            let is_empty = patch.is_empty();
            let request = Request::Apply { patch, base, force, user: Some(user), groups };
            match self.call(request, APPLY_TIME).await {
                Ok(Response::Applied { version }) => Ok(version),
                Ok(Response::Done) | Err(EngineError::Core(CoreError::Invalid { .. })) if is_empty => {
                    Ok(base)
                }
                // The others may have it, or get it yet.
                Err(
                    error @ (EngineError::Lost(_)
                    | EngineError::Timeout(_)
                    | EngineError::Core(CoreError::Timeout)),
                ) if !is_empty => {
                    let text = format!("{error}; check whether the request took effect");
                    Err(EngineError::Core(CoreError::Uncertain { text }))
                }
                other => Err(unexpected(&other?)),
            }
        })
    }

    fn request(&self, request: Request, time: Duration) -> Pending<'_, Response> {
        Box::pin(self.call(request, time))
    }

    fn events(&self, since: u64) -> Pending<'_, Vec<Event>> {
        Box::pin(async move {
            let _stream =
                self.streams.acquire().await.map_err(|error| EngineError::Failed(error.to_string()))?;
            // A connection of its own: it ends with the subscription.
            let (link, _) = Link::connect(&self.socket).await?;
            let mut answers = link.stream(Request::Events { since }).await?;
            let mut events = Vec::new();
            while events.len() < EVENTS_MAX {
                match tokio::time::timeout(EVENTS_QUIET, answers.recv()).await {
                    Ok(Some(Response::Event(event))) => events.push(event),
                    Ok(Some(Response::Error(error))) => return Err(EngineError::Core(error)),
                    Ok(Some(_)) => {}
                    Ok(None) | Err(_) => break,
                }
            }
            Ok(events)
        })
    }

    fn fence_history(&self) -> Pending<'_, Vec<FenceEvent>> {
        Box::pin(async move {
            match self.call(Request::FenceHistory, READ_TIME).await {
                Ok(Response::FenceHistory { mut events }) => {
                    let marks = rhapsody_host::fence_marks::FenceMarks::read(&self.paths);
                    let ended_ms =
                        |event: &FenceEvent| u64::try_from(event.completed?).ok()?.checked_mul(1000);
                    events.retain(|event| !ended_ms(event).is_some_and(|at| marks.hides(&event.target, at)));
                    Ok(events)
                }
                // While the machine is upgraded, an older core knows of none.
                Err(EngineError::Core(CoreError::Unsupported)) => Ok(Vec::new()),
                other => Err(unexpected(&other?)),
            }
        })
    }

    fn members(&self) -> Pending<'_, Members> {
        Box::pin(async move {
            match self.call(Request::Members, READ_TIME).await? {
                Response::Members { view, dc, local, members } => Ok(Members { view, dc, local, members }),
                other => Err(unexpected(&other)),
            }
        })
    }

    fn quorum(&self) -> Pending<'_, Quorum> {
        Box::pin(async move {
            match self.call(Request::Quorum, READ_TIME).await? {
                Response::Quorum(quorum) => Ok(quorum),
                other => Err(unexpected(&other)),
            }
        })
    }

    fn start(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            let _turn = self.turn.write().await;
            // Whoever asked hears why it failed; it is not tried again behind his back.
            let started = self.try_start().await;
            if started.is_err() {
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
            let _turn = self.turn.read().await;
            self.core.stopping();
            // Also one that systemd is about to start again after a crash.
            if let Some(unit) = self.core.unit() {
                unit.stop(STOP_TIME).await.map_err(EngineError::Failed)?;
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

    fn is_running(&self) -> Pending<'_, bool> {
        Box::pin(async move { Ok(self.core.is_running()) })
    }
}
