//! Exchanges API tokens between nodes, and tracks which nodes have not confirmed a revocation.

use super::api_tokens::is_revoked;
use super::{User, cluster_key};
use crate::app::App;
use crate::cluster_files;
use crate::known_hosts::Destination;
use crate::peers::{self, PeerError};
use anyhow::Context;
use rhapsody_host::{files, format};
use rhapsody_rest::TOKEN_SYNC;
use rhapsody_rest::tokens::{Records, TokenRecord};
use rhapsody_status::Warning;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

const EXCHANGE_INTERVAL: Duration = Duration::from_secs(10);

/// The records that each node sent in one exchange.
type RecordsByNode = BTreeMap<String, Vec<TokenRecord>>;

/// Which nodes have yet to confirm each revocation. This is stored in a file, so that after a restart the status warns
/// of exactly the same revocations as before.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Confirmations {
    format_version: u32,
    /// The nodes that have not confirmed a revocation, by the hash of the token.
    missing: BTreeMap<String, BTreeSet<String>>,
}

impl Confirmations {
    fn path(app: &App) -> PathBuf {
        app.paths.state().join("api-token-revocations.json")
    }

    /// Without a usable file, every node has to confirm again.
    fn load(app: &App) -> Confirmations {
        let bytes = files::read_optional(&Self::path(app)).ok().flatten().unwrap_or_default();
        serde_json::from_slice(&bytes).unwrap_or_default()
    }

    /// Tracks exactly the `revoked` tokens. A new one needs the confirmation of all `nodes`; a node confirms a
    /// revocation by reporting it.
    fn update(&mut self, revoked: &[TokenRecord], nodes: &[String], reported: &RecordsByNode) {
        self.missing.retain(|hash, _| revoked.iter().any(|record| record.sha256 == *hash));
        for record in revoked {
            let all_nodes = || nodes.iter().cloned().collect();
            let missing = self.missing.entry(record.sha256.clone()).or_insert_with(all_nodes);
            missing.retain(|node| {
                nodes.contains(node) && !reported.get(node).is_some_and(|records| revokes(records, record))
            });
        }
    }
}

/// Whether `records` has a revocation of `token`.
fn revokes(records: &[TokenRecord], token: &TokenRecord) -> bool {
    records.iter().any(|record| record.revoked && record.sha256 == token.sha256)
}

/// This node's revoked tokens that have not expired.
fn local_revocations(app: &App) -> anyhow::Result<Vec<TokenRecord>> {
    Ok(app.api_tokens.records()?.into_iter().filter(is_revoked).collect())
}

/// Exchanges the token lists with all other nodes, and returns the nodes for which that failed.
///
/// A node that refuses the exchange is still sent the revocations, authenticated by the cluster key. So a failed node
/// may have them all the same; [`unconfirmed`] lists those that do not.
pub async fn exchange(app: &Arc<App>, timeout: Duration) -> anyhow::Result<Vec<(String, PeerError)>> {
    let local = Records { records: app.api_tokens.records()? };
    let revoked = local_revocations(app)?;
    let nodes = cluster_files::other_names(app);
    let mut reported = RecordsByNode::new();
    let mut failed = Vec::new();
    for (node, reply) in peers::call_all(app, &nodes, TOKEN_SYNC, &local, &User::superuser(), timeout).await {
        match reply {
            Ok(response) => {
                reported.insert(node, response.records);
            }
            Err(error) => failed.push((node, error)),
        }
    }
    // A node that is up but refused the request can still receive the revocations.
    let refusing = failed.iter().filter(|(_, error)| !error.is_silence());
    let fallbacks: Vec<_> = refusing
        .map(|(node, _)| async {
            Some((node.clone(), exchange_revocations(app, node, &revoked, timeout).await?))
        })
        .collect();
    reported.extend(futures_util::future::join_all(fallbacks).await.into_iter().flatten());
    // This host may have left the cluster while it waited.
    if app.paths.corosync_conf().exists() {
        app.api_tokens.merge(reported.values().flatten().cloned().collect())?;
        store_confirmations(app, &nodes, &reported)?;
    }
    Ok(failed)
}

/// Updates the file of pending confirmations with the results of an exchange.
fn store_confirmations(app: &App, nodes: &[String], reported: &RecordsByNode) -> anyhow::Result<()> {
    static UPDATING: Mutex<()> = Mutex::new(());
    let _updating = UPDATING.lock().unwrap_or_else(PoisonError::into_inner);
    let old = Confirmations::load(app);
    let mut new = Confirmations { format_version: format::CURRENT, ..old.clone() };
    new.update(&local_revocations(app)?, nodes, reported);
    if new.missing == old.missing {
        return Ok(());
    }
    let path = Confirmations::path(app);
    files::write_whole(&path, &serde_json::to_vec_pretty(&new)?, 0o600)
        .with_context(|| format!("cannot write {}", path.display()))
}

/// Exchanges only revocations, authenticated by the cluster key, with a node for which this one has no valid token or
/// pin. Returns the node's revocations afterwards.
async fn exchange_revocations(
    app: &App,
    node: &str,
    revoked: &[TokenRecord],
    timeout: Duration,
) -> Option<Vec<TokenRecord>> {
    let known_host = app.known_hosts.load().ok().and_then(|mut file| file.known_hosts.remove(node));
    let by_name = || vec![Destination { addr: node.to_owned(), port: app.settings.port }];
    for destination in known_host.map_or_else(by_name, |host| host.destinations(node)) {
        let call =
            |records: &[TokenRecord]| cluster_key::call(app, node, &destination, records.to_vec(), timeout);
        // An empty request fetches the node's revocations, so that only the missing ones are sent.
        let Some(mut response) = call(&[]).await else { continue };
        let lacking: Vec<TokenRecord> =
            revoked.iter().filter(|record| !revokes(&response.revoked, record)).cloned().collect();
        for batch in lacking.chunks(cluster_key::RECORDS_MAX) {
            response = call(batch).await?;
        }
        return Some(response.revoked);
    }
    None
}

/// Returns the nodes that may still accept a revoked token, by the token's name.
pub fn unconfirmed(app: &App) -> BTreeMap<String, BTreeSet<String>> {
    let revoked = local_revocations(app).unwrap_or_default();
    if revoked.is_empty() {
        return BTreeMap::new();
    }
    let mut missing = Confirmations::load(app).missing;
    let mut by_token = BTreeMap::<String, BTreeSet<String>>::new();
    for record in revoked {
        let nodes = missing.remove(&record.sha256).unwrap_or_default();
        by_token.entry(record.token.name).or_default().extend(nodes);
    }
    by_token.retain(|_, nodes| !nodes.is_empty());
    by_token
}

/// Returns a status warning for each unconfirmed revocation.
pub fn warnings(app: &App) -> Vec<Warning> {
    let warning = |(token, nodes): (String, BTreeSet<String>)| {
        let nodes = Vec::from_iter(nodes).join(", ");
        let text =
            format!("The revoked token '{token}' may still be valid on {nodes}; see 'rhapsody pcsd status'");
        Warning { code: "TOKEN_REVOCATION_PENDING", text }
    };
    unconfirmed(app).into_iter().map(warning).collect()
}

/// Exchanges tokens periodically, to update nodes that were off, cut off or added later. A cluster without tokens has
/// no such traffic.
pub async fn keep_synchronized(app: Arc<App>) {
    let tokens = &app.api_tokens;
    let mut was_woken = false;
    loop {
        // After a start or a join, requests with an API token wait for the first exchange, which may bring
        // revocations. They are released even if it fails, so that tokens stay usable while the other nodes are down.
        let is_awaited = !*tokens.synchronized.borrow();
        let is_due = is_awaited || was_woken || tokens.records().is_ok_and(|records| !records.is_empty());
        if is_due && let Err(error) = exchange(&app, peers::STATUS_TIMEOUT).await {
            tracing::error!("cannot synchronize the API tokens: {error:#}");
        }
        if is_awaited {
            tokens.synchronized.send_replace(true);
        }
        was_woken = tokio::time::timeout(EXCHANGE_INTERVAL, tokens.exchange_due.notified()).await.is_ok();
    }
}
