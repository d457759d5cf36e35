//! Keeps the secrets of all nodes equal. Nodes merge their records, so one that was off or is new catches up by itself.

pub mod store;

use crate::app::App;
use crate::auth::User;
use crate::cluster_files;
use crate::peers::{self, PeerError};
use rhapsody_agents_run::local_secrets::PLACEHOLDER;
use rhapsody_cib::Cib;
use rhapsody_conf::Conf;
use rhapsody_host::Paths;
use rhapsody_ops::resource::tree;
use rhapsody_rest::files::ConfOf;
use rhapsody_rest::secrets::{SecretName, SecretRecords};
use rhapsody_rest::{CLUSTER_COROSYNC, SECRET_EXCHANGE};
use rhapsody_status::Warning;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use store::Store;

/// The timeout for each node in an exchange.
pub const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(10);
/// The time between two exchanges in the background.
const INTERVAL: Duration = Duration::from_secs(10);

pub struct Secrets {
    store: Mutex<Store>,
    /// The secrets that each other node had at the last exchange with it.
    names_by_peer: Mutex<BTreeMap<String, Vec<SecretName>>>,
}

impl Secrets {
    pub fn new(paths: &Paths) -> Secrets {
        Secrets { store: Mutex::new(Store::new(paths)), names_by_peer: Mutex::default() }
    }

    pub fn store(&self) -> MutexGuard<'_, Store> {
        self.store.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// This node's records and the names of its secrets, for an exchange.
    pub fn offer(&self) -> anyhow::Result<SecretRecords> {
        let store = self.store();
        Ok(SecretRecords { records: store.records()?, present: store.names() })
    }

    /// Whether this node has any secret, or the record of a deleted one. False if the index cannot be read.
    pub fn are_used(&self) -> bool {
        self.offer().is_ok_and(|local| !local.records.is_empty() || !local.present.is_empty())
    }

    /// Merges the records that a peer has sent. If that adds or removes a secret here, the peer has probably sent the same
    /// change to the other nodes. `names_by_peer` is then cleared until the next exchange, so that the status does not
    /// warn about missing secrets on the basis of outdated lists.
    pub fn receive(&self, received: SecretRecords) -> anyhow::Result<()> {
        let mut store = self.store();
        let before = store.names();
        store.merge(received.records)?;
        if store.names() != before {
            self.names_by_peer().clear();
        }
        Ok(())
    }

    fn names_by_peer(&self) -> MutexGuard<'_, BTreeMap<String, Vec<SecretName>>> {
        self.names_by_peer.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Exchanges records with all other nodes, and returns those that were not reached. A node that was removed from the
/// cluster deletes its distributed secrets instead.
pub async fn exchange(app: &Arc<App>, timeout: Duration) -> anyhow::Result<Vec<(String, PeerError)>> {
    let nodes = cluster_files::other_names(app);
    if was_removed(app, &nodes, timeout).await {
        app.secrets.store().remove_distributed()?;
        return Ok(Vec::new());
    }
    let local = app.secrets.offer()?;
    let responses = peers::call_all(app, &nodes, SECRET_EXCHANGE, &local, &User::superuser(), timeout).await;
    let mut missed = Vec::new();
    for (node, response) in responses {
        match response {
            // This host may have left the cluster while it waited.
            Ok(_) if !app.paths.corosync_conf().exists() => {}
            Ok(received) => {
                app.secrets.store().merge(received.records)?;
                app.secrets.names_by_peer().insert(node, received.present);
            }
            Err(error) => missed.push((node, error)),
        }
    }
    app.secrets.names_by_peer().retain(|node, _| nodes.contains(node));
    Ok(missed)
}

/// Whether this node was removed from the cluster while it was off. That is assumed if it has no quorum, at least one
/// peer responds, and every peer that responds has a newer corosync.conf that does not list this node.
///
/// A wrong `true` loses nothing for good: the peers still have the secrets, and send them again once their corosync.conf
/// lists this node.
async fn was_removed(app: &Arc<App>, nodes: &[String], timeout: Duration) -> bool {
    if app.engine().quorum().await.is_ok_and(|quorum| quorum.quorate) {
        return false;
    }
    let local_conf = rhapsody_host::text_file::read_settings(app.paths.corosync_conf());
    let Some(local_conf) = local_conf.ok().and_then(|text| Conf::parse(&text).ok()) else { return false };
    let (name, request) = (cluster_files::own_name(app), ConfOf { node: None });
    let responses =
        peers::call_all(app, nodes, CLUSTER_COROSYNC, &request, &User::superuser(), timeout).await;
    let peer_confs: Vec<Conf> =
        responses.into_iter().filter_map(|(_, text)| Conf::parse(&text.ok()?).ok()).collect();
    let is_newer_without_this_node = |conf: &Conf| {
        let listed = conf.settings().nodes;
        conf.config_version() > local_conf.config_version()
            && !listed.is_empty()
            && listed.iter().all(|node| node.name != name)
    };
    !peer_confs.is_empty() && peer_confs.iter().all(is_newer_without_this_node)
}

/// Exchanges the secrets periodically. After the first exchange, a cluster without secrets has no such traffic.
pub async fn keep_synchronized(app: Arc<App>) {
    let mut is_first = true;
    loop {
        if (std::mem::take(&mut is_first) || app.secrets.are_used())
            && let Err(error) = exchange(&app, EXCHANGE_TIMEOUT).await
        {
            tracing::error!("cannot synchronize the secrets: {error:#}");
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// The secrets that a configuration refers to.
pub fn needed(cib: &Cib) -> Vec<SecretName> {
    let mut names = Vec::new();
    for primitive in tree::primitives(cib) {
        for pair in cib.children_named(primitive, "instance_attributes").flat_map(|set| cib.children(set)) {
            if cib.attr(pair, "value") == Some(PLACEHOLDER)
                && let Some(parameter) = cib.attr(pair, "name")
            {
                names
                    .push(SecretName { resource: tree::id(cib, primitive), parameter: parameter.to_owned() });
            }
        }
    }
    names
}

/// Returns a status warning for each secret that a node lacks.
pub fn warnings(app: &App, cib: &Cib) -> Vec<Warning> {
    let needed = needed(cib);
    if needed.is_empty() {
        return Vec::new();
    }
    let mut names_by_node = app.secrets.names_by_peer().clone();
    names_by_node.insert(cluster_files::own_name(app), app.secrets.store().names());
    needed.iter().filter_map(|name| missing_warning(name, &names_by_node)).collect()
}

fn missing_warning(name: &SecretName, names_by_node: &BTreeMap<String, Vec<SecretName>>) -> Option<Warning> {
    let lacking: Vec<&str> = names_by_node
        .iter()
        .filter(|(_, names)| !names.contains(name))
        .map(|(node, _)| node.as_str())
        .collect();
    if lacking.is_empty() {
        return None;
    }
    let text = format!(
        "The secret '{}' of '{}' is missing on {}; run 'cibsecret sync' on a node that has it, or \
         'cibsecret set'",
        name.parameter,
        name.resource,
        lacking.join(", ")
    );
    Some(Warning { code: "SECRET_MISSING", text })
}
