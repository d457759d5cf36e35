//! Keeps secrets, API tokens, permissions and known hosts equal on all nodes. It also stores the files that other
//! hosts send ([`node_files`]), and keeps the copies for pcs ([`pcs_files`]).
//!
//! Each kind keeps its own file and its own route, and presents its content as [`Records`]. Nodes exchange and merge
//! those, so they need no leader and no running cluster. A damaged record is not offered, and comes back with the next
//! exchange.

mod background;
pub mod digests;
pub mod documents;
pub mod merge;
pub mod node_files;
pub mod pcs_files;
mod progress;
pub mod secrets;
#[cfg(test)]
mod tests;

pub use background::{Synchronize, unsettle, wake};
pub use merge::{Record, Records, Replica};
pub use progress::Progress;

use crate::app::App;
use crate::auth::permissions;
use crate::auth::token_sync;
use crate::local::cluster_files;
use crate::peers::{self, Responses};
use merge::Tie;
use rhapsody_engine::files::names_in;
use rhapsody_host::Paths;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

/// The time between two exchanges while there is a reason for them.
pub const INTERVAL: Duration = Duration::from_secs(10);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    Secrets,
    Tokens,
    Permissions,
    Hosts,
}

/// Who has started an exchange.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Occasion {
    Command,
    /// It leaves out the nodes whose synchronization is paused.
    Periodic,
}

impl Kind {
    pub const ALL: [Kind; 4] = [Kind::Secrets, Kind::Tokens, Kind::Permissions, Kind::Hosts];

    pub fn name(self) -> &'static str {
        match self {
            Kind::Secrets => "secrets",
            Kind::Tokens => "API tokens",
            Kind::Permissions => "permissions",
            Kind::Hosts => "known hosts",
        }
    }

    fn tie(self) -> Tie {
        match self {
            Kind::Secrets | Kind::Hosts => merge::either,
            Kind::Tokens => merge::all_fields,
            Kind::Permissions => permissions::granted_by_both,
        }
    }

    /// This node's intact records. It fails only if the file may be intact and cannot be read.
    fn offer(self, app: &App) -> anyhow::Result<Records> {
        match self {
            Kind::Secrets => app.secrets.store().records(),
            Kind::Tokens => app.api_tokens.offer(),
            Kind::Permissions => permissions::offer(&app.paths),
            Kind::Hosts => app.known_hosts.offer(),
        }
    }

    /// The files of the records, with the checksums and copies that an exchange repairs too.
    pub fn files(self, paths: &Paths) -> Vec<PathBuf> {
        let with_entries = |path: PathBuf| {
            let mut all = Vec::from_iter(names_in(&path).into_iter().map(|name| path.join(name)));
            all.push(path);
            all
        };
        match self {
            Kind::Secrets => with_entries(paths.local_secrets())
                .into_iter()
                .flat_map(with_entries)
                .chain([paths.secrets_index()])
                .collect(),
            Kind::Tokens => vec![paths.api_tokens(), paths.unconfirmed_revocations()],
            Kind::Permissions => vec![paths.permissions(), paths.last_permissions()],
            Kind::Hosts => vec![paths.known_hosts()],
        }
    }

    /// Stores what is new in `records`. Returns whether there was any.
    fn store(self, app: &App, records: &Records) -> anyhow::Result<bool> {
        match self {
            Kind::Secrets => app.secrets.store().merge(records),
            Kind::Tokens => app.api_tokens.merge(records),
            Kind::Permissions => permissions::merge(&app.paths, records),
            Kind::Hosts => app.known_hosts.merge(records),
        }
    }
}

/// The version for a change at this moment: the time in microseconds since 1970.
pub fn version_now() -> u64 {
    UNIX_EPOCH.elapsed().map_or(0, |time| time.as_micros() as u64)
}

/// Stores the records that another node has sent.
pub fn receive(app: &App, kind: Kind, records: &Records) -> anyhow::Result<()> {
    match kind.store(app, records) {
        Ok(false) => {}
        // The next exchange shows which nodes lack the change, so that the status names them here too.
        Ok(true) if kind == Kind::Tokens => wake(app, kind),
        Ok(true) => unsettle(app, kind),
        Err(error) => {
            app.replication.set_store_error(kind, Some(format!("{error:#}")));
            unsettle(app, kind);
            return Err(error);
        }
    }
    Ok(())
}

/// Sends this node's records to all other nodes, and stores theirs. A node whose response is `Ok` has stored ours.
///
/// `change` is stored here only after it has been sent, because it may remove the tokens that are needed for that.
pub async fn exchange(
    app: &Arc<App>,
    kind: Kind,
    change: &Records,
    occasion: Occasion,
    timeout: Duration,
) -> anyhow::Result<Responses<Records>> {
    let nodes = cluster_files::other_names(app);
    let offer = merge::merge([&kind.offer(app)?, change], kind.tie());
    let responses = match kind {
        Kind::Secrets => secrets::trade(app, &nodes, &offer, timeout).await,
        Kind::Tokens => token_sync::trade(app, &nodes, &offer, timeout).await,
        Kind::Permissions | Kind::Hosts => {
            documents::trade(app, kind, &nodes, &offer, occasion, timeout).await
        }
    };
    app.replication.record(kind, &offer, &responses);
    if !app.replication.is_settled(kind) {
        unsettle(app, kind);
    }
    let received: Vec<&Records> =
        responses.iter().filter_map(|(_, response)| response.as_ref().ok()).collect();
    // Without any response, there is nothing to replace a damaged file with. This host may also have left the cluster.
    if (!received.is_empty() || !change.is_empty()) && app.paths.corosync_conf().exists() {
        let merged = merge::merge(received.into_iter().chain([change]), kind.tie());
        app.replication.set_store_error(kind, None);
        receive(app, kind, &merged)?;
    }
    Ok(responses)
}

/// The nodes that have not stored this node's records, with the reason.
pub fn failures(responses: Responses<Records>) -> Vec<(String, peers::PeerError)> {
    responses.into_iter().filter_map(|(node, response)| Some((node, response.err()?))).collect()
}
