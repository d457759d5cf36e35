//! The embedded engine: implements [`Engine`] with requests to the local socket of `rhapsody-core`.

mod checkpoints;
mod drop_ins;
mod join_refusals;
mod link;
mod process;
mod service;
mod storage;
mod unit;

use crate::{
    AttributeUpdate, Capabilities, Change, Engine, EngineError, EngineKind, LinkState, LinkStatistics,
    Members, Pending, Scope, Snapshot, Subscription, TicketValues, VersionKey,
};
use link::Link;
use process::CoreProcess;
use rhapsody_api::core::{
    AttributeValue, ConfigVersion, CoreError, FenceAction, FenceEvent, Quorum, Request, Response,
};
use rhapsody_cib::Cib;
use rhapsody_host::Paths;
use rhapsody_status::{Warning, effects};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The timeout of requests that the core serves from memory. In `read` it applies only while the core responds to no
/// request at all.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// A change waits for the disks of other nodes, and possibly for the election of a new DC.
const APPLY_TIMEOUT: Duration = Duration::from_secs(150);
/// A change is abandoned earlier if the core responds to no other request for this long.
const APPLY_LIVENESS_TIMEOUT: Duration = Duration::from_secs(30);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// A fence device may have to power-cycle a machine.
const FENCE_TIMEOUT: Duration = Duration::from_secs(600);
/// The longest time by which auditing may delay a command.
const AUDIT_TIMEOUT: Duration = Duration::from_millis(500);

pub struct Embedded {
    paths: Paths,
    socket: PathBuf,
    link: tokio::sync::Mutex<Option<Arc<Link>>>,
    pub core: Arc<CoreProcess>,
    version: crate::Coalesced<Result<Option<VersionKey>, EngineError>>,
    /// Set if the running core does not support `Request::Version`.
    lacks_version_request: AtomicBool,
    /// Stops take this lock shared, and a start takes it exclusively. Otherwise a start could find a core that has
    /// not yet received its stop request, and report it as started.
    lifecycle: tokio::sync::RwLock<()>,
}

impl Embedded {
    pub fn new(paths: &Paths) -> Self {
        Embedded {
            paths: paths.clone(),
            socket: paths.core_socket(),
            link: tokio::sync::Mutex::default(),
            core: Arc::new(CoreProcess::new(paths.clone())),
            version: Default::default(),
            lacks_version_request: AtomicBool::new(false),
            lifecycle: tokio::sync::RwLock::default(),
        }
    }

    async fn link(&self) -> Result<Arc<Link>, EngineError> {
        let mut cached = self.link.lock().await;
        if let Some(link) = cached.as_ref().filter(|link| !link.is_closed()) {
            return Ok(link.clone());
        }
        *cached = None;
        let (link, _) = Link::connect(&self.socket).await?;
        self.lacks_version_request.store(false, Ordering::Relaxed);
        let link = Arc::new(link);
        *cached = Some(link.clone());
        Ok(link)
    }

    async fn check_version(&self) -> Result<Option<VersionKey>, EngineError> {
        let link = self.link().await?;
        if self.lacks_version_request.load(Ordering::Relaxed) {
            return Ok(None);
        }
        match link.call(Request::Version, crate::timeout::or(READ_TIMEOUT)).await {
            Ok(Response::Version { admin_epoch, epoch, num_updates, event }) => {
                Ok(Some((admin_epoch, epoch, num_updates, event)))
            }
            Ok(other) => Err(unexpected(&other)),
            Err(EngineError::Core(CoreError::Unsupported)) => {
                self.lacks_version_request.store(true, Ordering::Relaxed);
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    /// Sends a request whose response carries no data.
    fn perform(&self, request: Request, timeout: Duration) -> Pending<'_, ()> {
        Box::pin(async move { self.call(request, timeout).await.map(drop) })
    }

    async fn call(&self, request: Request, timeout: Duration) -> Result<Response, EngineError> {
        self.link().await?.call(request, timeout).await
    }

    /// Waits up to `limit`, or the user's timeout, but gives up if the core responds to no other request for
    /// `liveness_timeout`.
    async fn call_while_alive(
        &self,
        request: Request,
        liveness_timeout: Duration,
        limit: Duration,
    ) -> Result<Response, EngineError> {
        let link = self.link().await?;
        let liveness_timeout = crate::timeout::or(liveness_timeout);
        let unresponsive = async {
            loop {
                tokio::time::sleep(liveness_timeout / 10).await;
                if let Err(EngineError::Timeout(_)) =
                    link.call(Request::Version, liveness_timeout * 9 / 10).await
                {
                    return Err(EngineError::Timeout(liveness_timeout));
                }
            }
        };
        tokio::select! {
            biased;
            response = link.call(request, limit.max(liveness_timeout)) => response,
            timeout = unresponsive => timeout,
        }
    }

    async fn read(&self, request: Request) -> Result<Response, EngineError> {
        self.call_while_alive(request, READ_TIMEOUT, REQUEST_TIMEOUT).await
    }
}

pub fn is_running(paths: &Paths) -> bool {
    CoreProcess::new(paths.clone()).is_running()
}

fn unexpected(response: &Response) -> EngineError {
    let text = format!("{response:?}");
    let short: String = text.chars().take(60).collect();
    EngineError::Failed(format!("unexpected response from the core: {short}"))
}

impl Engine for Embedded {
    fn capabilities(&self) -> &'static Capabilities {
        Capabilities::of(EngineKind::Embedded)
    }

    fn snapshot(&self) -> Pending<'_, Snapshot> {
        Box::pin(async move {
            // The key is read first, so that a concurrent change makes it too old, never too new.
            let key = self.version().await?;
            match self.read(Request::Snapshot).await? {
                Response::Snapshot { cib } => Ok(Snapshot { cib: cib.into(), key }),
                other => Err(unexpected(&other)),
            }
        })
    }

    fn version(&self) -> Pending<'_, Option<VersionKey>> {
        Box::pin(self.version.get(self.check_version()))
    }

    fn apply(&self, change: Change) -> Pending<'_, ConfigVersion> {
        Box::pin(async move {
            let Change { patch, base, force, user, groups } = change;
            let is_empty = patch.is_empty();
            let request = Request::Apply { patch, base, force, user: Some(user), groups };
            match self.call_while_alive(request, APPLY_LIVENESS_TIMEOUT, APPLY_TIMEOUT).await {
                Ok(Response::Applied { version }) => Ok(version),
                Ok(Response::Done) | Err(EngineError::Core(CoreError::Invalid { .. })) if is_empty => {
                    Ok(base)
                }
                // The other nodes may have applied the change, or may still apply it.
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

    fn subscribe(&self, since: u64) -> Pending<'_, Subscription> {
        Box::pin(async move {
            // A subscription has its own connection, which closes when the subscription ends.
            let (link, _) = Link::connect(&self.socket).await?;
            let mut responses = link.stream(Request::Events { since }).await?;
            // Once the first response has arrived, no event can be missed.
            let first = tokio::time::timeout(READ_TIMEOUT, responses.recv()).await;
            let mut next = first.map_err(|_| EngineError::Timeout(READ_TIMEOUT))?;
            if let Some(Response::Error(error)) = next {
                return Err(EngineError::Core(error));
            }
            let (sender, subscription) = tokio::sync::mpsc::channel(16);
            tokio::spawn(async move {
                while let Some(response) = next {
                    if let Response::Event(event) = response
                        && sender.send(event).await.is_err()
                    {
                        break;
                    }
                    next = tokio::select! {
                        response = responses.recv() => response,
                        () = sender.closed() => None,
                    };
                }
                drop(link);
            });
            Ok(subscription)
        })
    }

    fn wait_idle(&self, timeout: Duration) -> Pending<'_, ()> {
        // The core enforces the timeout. The margin lets its response arrive.
        self.perform(Request::Wait { timeout_ms: timeout.as_millis() as u64 }, timeout + READ_TIMEOUT)
    }

    fn fence_history(&self) -> Pending<'_, Vec<FenceEvent>> {
        Box::pin(async move {
            match self.read(Request::FenceHistory).await {
                Ok(Response::FenceHistory { events }) => Ok(crate::without_hidden(&self.paths, events)),
                // During an upgrade, an older core that keeps no fencing history may still be running.
                Err(EngineError::Core(CoreError::Unsupported)) => Ok(Vec::new()),
                other => Err(unexpected(&other?)),
            }
        })
    }

    fn warnings(&self) -> Pending<'_, Vec<Warning>> {
        Box::pin(async move {
            Ok([join_refusals::warnings(self).await, drop_ins::warnings(&self.paths)].concat())
        })
    }

    fn simulate(&self, cib: Cib) -> Pending<'_, String> {
        Box::pin(async move {
            let simulated =
                tokio::task::spawn_blocking(move || effects::of(&cib, rhapsody_host::unix_seconds() as i64))
                    .await;
            simulated
                .unwrap_or_else(|error| Err(error.to_string()))
                .map(|effects| effects.text)
                .map_err(EngineError::Failed)
        })
    }

    fn obstacles(&self, cib: Cib, _node: String) -> Pending<'_, Vec<String>> {
        Box::pin(async move { Ok(cib.errors().iter().map(ToString::to_string).collect()) })
    }

    fn local_node(&self) -> Pending<'_, String> {
        Box::pin(async move { Ok(self.members().await?.local) })
    }

    fn members(&self) -> Pending<'_, Members> {
        Box::pin(async move {
            match self.read(Request::Members).await? {
                Response::Members { view, dc, local, members } => Ok(Members { view, dc, local, members }),
                other => Err(unexpected(&other)),
            }
        })
    }

    fn quorum(&self) -> Pending<'_, Quorum> {
        Box::pin(async move {
            match self.read(Request::Quorum).await? {
                Response::Quorum(quorum) => Ok(quorum),
                other => Err(unexpected(&other)),
            }
        })
    }

    fn link_statistics(&self) -> Pending<'_, LinkStatistics> {
        Box::pin(async move {
            let values = self.statistics().await?;
            let counter = |name: &str| values["links"][name].as_u64().unwrap_or(0);
            Ok(LinkStatistics {
                links: LinkState::all(&self.members().await?),
                sent_packets: counter("sent"),
                received_packets: counter("received"),
                send_errors: counter("send_errors"),
            })
        })
    }

    fn statistics(&self) -> Pending<'_, serde_json::Value> {
        Box::pin(async move {
            match self.call(Request::Statistics, REQUEST_TIMEOUT).await? {
                Response::Statistics { values } => Ok(values),
                other => Err(unexpected(&other)),
            }
        })
    }

    fn reload(&self, timeout: Duration) -> Pending<'_, ()> {
        self.perform(Request::Reload, timeout)
    }

    fn set_expected_votes(&self, votes: u32) -> Pending<'_, ()> {
        self.perform(Request::ExpectedVotes { votes }, REQUEST_TIMEOUT)
    }

    fn cancel_wait_for_all(&self) -> Pending<'_, ()> {
        self.perform(Request::CancelWaitForAll, REQUEST_TIMEOUT)
    }

    /// The core caches nothing beside the CIB.
    fn purge_node(&self, _node: String) -> Pending<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    fn cleanup(&self, scope: Scope, operation: Option<String>, interval_ms: Option<u64>) -> Pending<'_, ()> {
        let Scope { resource, node, strict } = scope;
        self.perform(Request::Cleanup { resource, node, operation, interval_ms, strict }, REQUEST_TIMEOUT)
    }

    fn refresh(&self, Scope { resource, node, strict }: Scope) -> Pending<'_, ()> {
        self.perform(Request::Refresh { resource, node, strict }, REQUEST_TIMEOUT)
    }

    fn keep_stopped(&self, resources: Vec<String>, lease: Duration, holder: u64) -> Pending<'_, ()> {
        self.perform(
            Request::KeepStopped { resources, for_ms: lease.as_millis() as u64, holder },
            REQUEST_TIMEOUT,
        )
    }

    fn attribute(&self, name: String, node: Option<String>) -> Pending<'_, Vec<AttributeValue>> {
        Box::pin(async move {
            match self.call(Request::GetAttribute { name, node }, REQUEST_TIMEOUT).await? {
                Response::Attributes { values } => Ok(values),
                other => Err(unexpected(&other)),
            }
        })
    }

    fn set_attribute(&self, update: AttributeUpdate) -> Pending<'_, ()> {
        let AttributeUpdate { node, name, value, dampen_ms } = update;
        self.perform(Request::SetAttribute { node, name, value, dampen_ms }, REQUEST_TIMEOUT)
    }

    fn set_ticket(&self, ticket: String, values: Option<TicketValues>) -> Pending<'_, ()> {
        self.perform(Request::SetTicket { ticket, values }, REQUEST_TIMEOUT)
    }

    fn fence(&self, node: String, action: FenceAction) -> Pending<'_, ()> {
        self.perform(Request::Fence { node, action }, FENCE_TIMEOUT)
    }

    fn confirm_fenced(&self, node: String) -> Pending<'_, ()> {
        self.perform(Request::ConfirmFenced { node }, REQUEST_TIMEOUT)
    }

    fn clean_fence_history(&self, node: Option<String>) -> Pending<'_, ()> {
        self.perform(Request::CleanFenceHistory { node }, REQUEST_TIMEOUT)
    }

    fn audit(&self, user: String, command: String) -> Pending<'_, ()> {
        self.perform(Request::Note { user, text: command }, AUDIT_TIMEOUT)
    }
}
