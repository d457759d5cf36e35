//! A copy of the CIB that follows Pacemaker's notifications. It is the source of events, and spares the daemon
//! from compressing a large CIB for every query.

use super::cib_client::{CibClient, Header};
use super::events::{self, CibState};
use super::history::History;
use crate::Result;
use rhapsody_api::core::EventData;
use rhapsody_cib::patch::Patch;
use rhapsody_cib::{Cib, Version};
use rhapsody_xml::Document;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, watch};

/// The polling interval when IPC is not available.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The longest wait for notifications to catch up with a queried version. Beyond it, querying the CIB is cheaper.
const LAG_MAX: Duration = Duration::from_millis(100);
/// Removed elements stay in a document's arena until it is copied.
const PATCHES_BETWEEN_COPIES: u32 = 200;

/// The mirror lives as long as its connection to pacemaker-based.
#[derive(Clone)]
pub struct Mirror {
    cib: watch::Receiver<Cib>,
    has_notifications: bool,
}

impl Mirror {
    pub async fn start(client: Arc<CibClient>, history: Arc<History>) -> Result<Mirror> {
        let notifications = client.notifications().await?;
        let has_notifications = notifications.is_some();
        let (sender, cib) = watch::channel(client.cib().await?);
        tokio::spawn(async move {
            if let Err(error) = follow(&client, notifications, &sender, &history).await {
                tracing::debug!("no longer following Pacemaker's CIB: {error}");
            }
        });
        Ok(Mirror { cib, has_notifications })
    }

    pub fn is_alive(&self) -> bool {
        self.cib.has_changed().is_ok()
    }

    /// Returns when the mirror has stopped following the CIB.
    pub async fn ended(mut self) {
        while self.cib.changed().await.is_ok() {}
    }

    pub async fn changed_from(mut self, version: Version) {
        let _ = self.cib.wait_for(|cib| cib.version() > version).await;
    }

    /// Returns the mirrored CIB if its version is that of `header`.
    pub async fn at(mut self, header: &Header) -> Option<Cib> {
        let version = header.version();
        let lag = if self.has_notifications { LAG_MAX } else { Duration::ZERO };
        let reached = tokio::time::timeout(lag, self.cib.wait_for(|cib| cib.version() >= version));
        let mut cib = reached.await.ok()?.ok().filter(|cib| cib.version() == version)?.clone();
        // The root's attributes are copied from the header, because notifications omit the author of the last change.
        let root = cib.root();
        for (name, value) in header.root.attrs(header.root.root()) {
            cib.set_attr(root, name, value);
        }
        Some(cib)
    }
}

/// Updates the mirror and publishes the events of each change, until the connection or the mirror is closed.
async fn follow(
    client: &CibClient,
    mut notifications: Option<mpsc::Receiver<Document>>,
    mirror: &watch::Sender<Cib>,
    history: &History,
) -> Result<()> {
    let mut state = CibState::new(&mirror.borrow());
    let (mut patches, mut in_transition) = (0u32, false);
    while !mirror.is_closed() {
        let mut diff = None;
        match &mut notifications {
            Some(notifications) => {
                let Some(notification) = notifications.recv().await else { break };
                diff = diff_of(&notification);
            }
            None => tokio::time::sleep(POLL_INTERVAL).await,
        }
        let is_patched = diff.as_ref().is_some_and(|diff| mirror.send_if_modified(|cib| apply(diff, cib)));
        if !is_patched {
            if client.header().await?.version() == state.version {
                continue;
            }
            mirror.send_replace(client.cib().await?);
        }
        patches = (patches + 1) % PATCHES_BETWEEN_COPIES;
        if patches == 0 {
            mirror.send_modify(compact);
        }
        let next = CibState::new(&mirror.borrow());
        if next.version.base() != state.version.base() {
            let header = client.header().await?;
            let user =
                header.attribute("update-user").filter(|_| header.version().base() == next.version.base());
            history.publish(events::change(user, diff.as_ref()));
        }
        let events = events::between(&state, &next);
        let is_active = events.iter().any(|event| {
            matches!(
                event.data(),
                EventData::OperationStarted { .. }
                    | EventData::OperationDone { .. }
                    | EventData::ViewInstalled { .. }
            )
        });
        events.into_iter().for_each(|event| history.publish(event));
        // Pacemaker does not announce transitions, so one lasts from the first sign of work until none is left.
        if is_active && !std::mem::replace(&mut in_transition, true) {
            history.publish(events::transition_started("start of a transition"));
        }
        if in_transition && !next.has_pending() && notifications.as_ref().is_none_or(mpsc::Receiver::is_empty)
        {
            let cib = mirror.subscribe();
            in_transition = tokio::task::spawn_blocking(move || super::idle::has_work(&cib.borrow()))
                .await
                .unwrap_or(false);
            if !in_transition {
                history.publish(events::transition_ended("end of a transition"));
            }
        }
        state = next;
    }
    Ok(())
}

/// Extracts the diff of a successful change. Pacemaker also sends notifications for refused changes.
fn diff_of(notification: &Document) -> Option<Document> {
    let root = notification.root();
    let diff = notification.child(notification.child(root, "cib_update_result")?, "diff")?;
    (notification.attr(root, "cib_rc") == Some("0")).then(|| notification.extract(diff))
}

/// Applies a diff to the mirror. Returns false if the CIB has to be read again.
fn apply(diff: &Document, cib: &mut Cib) -> bool {
    // Diffs with moves are not applied: order matters in a group, and the positions after several moves are
    // unreliable.
    let reorders = diff.children(diff.root()).any(|change| diff.attr(change, "operation") == Some("move"));
    let Ok(patch) = Patch::parse(&diff.compact(diff.root())) else { return false };
    !reorders && patch.source() == Some(cib.version()) && patch.apply(cib).is_ok()
}

fn compact(cib: &mut Cib) {
    if let Ok(copy) = Cib::try_from(cib.extract(cib.root())) {
        *cib = copy;
    }
}
