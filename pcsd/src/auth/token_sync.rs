//! Sends API tokens to other nodes, and tracks which nodes have not confirmed a revocation.

use super::api_tokens::{self, is_revoked};
use super::{User, cluster_key};
use crate::app::App;
use crate::commands::calls::TOKEN_SYNC;
use crate::local::cluster_files;
use crate::peers::known_hosts::Destination;
use crate::peers::{self, PeerError, Responses};
use crate::replication::{self, Kind, Occasion, Records};
use anyhow::Context;
use rhapsody_host::state::StateFile;
use rhapsody_host::{files, format};
use rhapsody_reports::conditions::{self, Advice, Condition};
use rhapsody_requests::tokens::TokenRecord;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// The tokens of one node, with the fields that the declared type lacks.
#[derive(Serialize, Deserialize)]
pub struct WholeRecords {
    records: Vec<Value>,
}

impl WholeRecords {
    pub fn new(records: &Records) -> WholeRecords {
        WholeRecords { records: api_tokens::encode(records) }
    }

    pub fn intact(self) -> Records {
        api_tokens::decode(self.records).0
    }
}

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
        app.paths.unconfirmed_revocations()
    }

    fn load(app: &App) -> StateFile<Confirmations> {
        StateFile::read_json(&Self::path(app), format::CURRENT)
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

/// Sends records to the nodes, and returns theirs.
pub async fn trade(
    app: &Arc<App>,
    nodes: &[String],
    offer: &Records,
    timeout: Duration,
) -> Responses<Records> {
    let responses =
        peers::call_all(app, nodes, TOKEN_SYNC, &WholeRecords::new(offer), &User::superuser(), timeout).await;
    responses.into_iter().map(|(node, response)| (node, response.map(WholeRecords::intact))).collect()
}

/// Exchanges the tokens with all other nodes, and returns the nodes for which that failed.
///
/// A node that refuses the exchange is still sent the revocations, authenticated by the cluster key. So a failed node
/// may have them all the same; [`unconfirmed`] lists those that do not.
pub async fn exchange(app: &Arc<App>, timeout: Duration) -> anyhow::Result<Vec<(String, PeerError)>> {
    let responses =
        replication::exchange(app, Kind::Tokens, &Records::new(), Occasion::Command, timeout).await?;
    let nodes: Vec<String> = responses.iter().map(|(node, _)| node.clone()).collect();
    let tokens_of = |(node, response): &(String, Result<Records, _>)| {
        Some((node.clone(), api_tokens::to_tokens(response.as_ref().ok()?)))
    };
    let mut reported: RecordsByNode = responses.iter().filter_map(tokens_of).collect();
    let (failed, revoked) = (replication::failures(responses), local_revocations(app)?);
    // A node that is up but refused the request can still receive the revocations.
    let refusing = failed.iter().filter(|(_, error)| !error.is_silence());
    let fallbacks: Vec<_> = refusing
        .map(|(node, _)| async {
            Some((node.clone(), exchange_revocations(app, node, &revoked, timeout).await?))
        })
        .collect();
    let by_key: RecordsByNode =
        futures_util::future::join_all(fallbacks).await.into_iter().flatten().collect();
    // This host may have left the cluster while it waited.
    if app.paths.corosync_conf().exists() {
        for revocations in by_key.values().filter(|revocations| !revocations.is_empty()) {
            replication::receive(app, Kind::Tokens, &api_tokens::to_records(revocations))?;
        }
        reported.extend(by_key);
        store_confirmations(app, &nodes, &reported)?;
    }
    Ok(failed)
}

/// Updates the file of pending confirmations with the results of an exchange.
fn store_confirmations(app: &App, nodes: &[String], reported: &RecordsByNode) -> anyhow::Result<()> {
    static UPDATING: Mutex<()> = Mutex::new(());
    let _updating = UPDATING.lock().unwrap_or_else(PoisonError::into_inner);
    // Without a usable file, every node has to confirm again.
    let (old, is_damaged) = match Confirmations::load(app).into_result() {
        Ok(old) => (old.unwrap_or_default(), false),
        Err(_) => (Confirmations::default(), true),
    };
    let mut new = Confirmations { format_version: format::CURRENT, ..old.clone() };
    new.update(&local_revocations(app)?, nodes, reported);
    if new.missing == old.missing && !is_damaged {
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
    let mut missing = match Confirmations::load(app).into_result() {
        Ok(stored) => stored.unwrap_or_default().missing,
        Err(_) => {
            let all_nodes = BTreeSet::from_iter(cluster_files::other_names(app));
            revoked.iter().map(|record| (record.sha256.clone(), all_nodes.clone())).collect()
        }
    };
    let mut by_token = BTreeMap::<String, BTreeSet<String>>::new();
    for record in revoked {
        let nodes = missing.remove(&record.sha256).unwrap_or_default();
        by_token.entry(record.token.name).or_default().extend(nodes);
    }
    by_token.retain(|_, nodes| !nodes.is_empty());
    by_token
}

/// Returns a status warning for each unconfirmed revocation.
pub fn warnings(app: &App) -> Vec<Condition> {
    let warning = |(token, nodes): (String, BTreeSet<String>)| {
        let nodes = Vec::from_iter(nodes).join(", ");
        let text = format!("The revoked token '{token}' may still be valid on {nodes}");
        conditions::Kind::RevocationPending.says(text).sequel(Advice::after("; see", "rhapsody pcsd status"))
    };
    unconfirmed(app).into_iter().map(warning).collect()
}
