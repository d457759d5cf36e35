//! The duties that exchange records, to update nodes that were off, cut off or added later.

use super::digests::OfNodes;
use super::secrets;
use super::{INTERVAL, Kind, Occasion, Records, exchange};
use crate::app::App;
use crate::auth::token_sync;
use crate::duties::{Id, Next, Work};
use crate::local::sync_options;
use crate::peers;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The time between two exchanges of permissions or known hosts with a node that has no digests.
const QUIET_INTERVAL: Duration = Duration::from_secs(60);
/// The time between two exchanges while no digest changes. They also drop the records that have expired.
const UNCHANGED_INTERVAL: Duration = Duration::from_secs(3600);

fn duty(kind: Kind) -> Id {
    match kind {
        Kind::Secrets => Id::SyncSecrets,
        Kind::Tokens => Id::SyncTokens,
        Kind::Permissions => Id::SyncPermissions,
        Kind::Hosts => Id::SyncHosts,
    }
}

/// Starts an exchange at once.
pub fn wake(app: &App, kind: Kind) {
    app.replication.set_requested(kind, true);
    app.duties.wake(duty(kind));
}

/// Starts an exchange within the [`INTERVAL`].
pub fn unsettle(app: &App, kind: Kind) {
    app.replication.unsettle(kind);
    app.duties.wake(duty(kind));
}

/// The duty for the kind at this position of [`Kind::ALL`].
#[derive(Default)]
pub struct Synchronize<const KIND: usize> {
    last: Option<Instant>,
    /// The digests from before the last exchange.
    digests: OfNodes,
    due: Option<Instant>,
    error: Option<String>,
}

impl<const KIND: usize> Work for Synchronize<KIND> {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        let (kind, digests) = (Kind::ALL[KIND], app.digests.of_nodes(KIND));
        // After a start or a join, requests with an API token wait for the first exchange, which may bring revocations.
        // They are released even if it fails, so that tokens stay usable while the other nodes are down.
        let is_awaited = kind == Kind::Tokens && !*app.api_tokens.synchronized.borrow();
        let has_changed = digests.have_changed_since(&self.digests);
        // The other kinds wait, because a restore may be about to replace them on the other nodes too.
        let is_urgent = has_changed && matches!(kind, Kind::Secrets | Kind::Tokens);
        let is_requested = app.replication.set_requested(kind, false);
        if let Some(last) = self.last.filter(|_| !is_requested && !is_awaited && !is_urgent) {
            if !has_changed && self.error.is_none() && !has_reason(app, kind, &digests, last) {
                self.due = None;
                return if digests.are_all_known() { Next::WHEN_WOKEN } else { Next::after(INTERVAL) };
            }
            let now = Instant::now();
            let due = *self.due.get_or_insert(now + INTERVAL);
            if now < due {
                return Next::after(due - now).with_error(self.error.clone());
            }
        }
        self.digests = digests;
        let result = exchange_periodically(app, kind).await;
        self.error = result.err().map(|error| format!("cannot synchronize the {}: {error:#}", kind.name()));
        (self.last, self.due) = (Some(Instant::now()), Some(Instant::now() + INTERVAL));
        if is_awaited {
            app.api_tokens.synchronized.send_replace(true);
        }
        Next::after(INTERVAL).with_error(self.error.clone())
    }
}

/// Whether an exchange is needed although no digest has changed.
fn has_reason(app: &App, kind: Kind, digests: &OfNodes, last: Instant) -> bool {
    let is_settled = app.replication.is_settled(kind);
    let is_regular = match kind {
        _ if digests.are_all_known() => !is_settled || last.elapsed() > UNCHANGED_INTERVAL,
        Kind::Secrets => app.secrets.are_used(),
        Kind::Tokens => kind.offer(app).is_ok_and(|records| !records.is_empty()),
        Kind::Permissions | Kind::Hosts => !is_settled || last.elapsed() + INTERVAL > QUIET_INTERVAL,
    };
    is_regular || app.replication.has_store_error(kind) || app.state_files.has_damage()
}

async fn exchange_periodically(app: &Arc<App>, kind: Kind) -> anyhow::Result<()> {
    match kind {
        Kind::Secrets => secrets::exchange(app, secrets::EXCHANGE_TIMEOUT).await.map(drop),
        Kind::Tokens => token_sync::exchange(app, peers::STATUS_TIMEOUT).await.map(drop),
        _ if !sync_options::is_on(&app.paths) => {
            // So the node catches up when the pause ends.
            app.replication.unsettle(kind);
            Ok(())
        }
        _ => exchange(app, kind, &Records::new(), Occasion::Periodic, peers::STATUS_TIMEOUT).await.map(drop),
    }
}
