//! Gives each remote and guest node the secrets that it needs, and takes the others away.
//!
//! Commands do that before their changes. The duty is for nodes that return, and for changes by other programs.

use super::host::{self, Request, Response};
use crate::app::App;
use crate::duties::observer::{self, Interest};
use crate::duties::{Next, Work};
use crate::local::cluster_files;
use crate::peers::PeerError;
use crate::replication::Records;
use crate::replication::secrets::{needed, store};
use futures_util::future::join_all;
use rhapsody_cib::Cib;
use rhapsody_engine::{VersionKey, node_state};
use rhapsody_readiness::remote::secrets::{self, Needs};
use rhapsody_reports::conditions::{self, Condition};
use rhapsody_requests::secrets::{SecretName, SecretRecord};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

const TIMEOUT: Duration = Duration::from_secs(5);
const IDLE_TIMEOUT: Duration = Duration::from_secs(2);
/// A node that boots must have its secrets before the cluster connects to it.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
const INTERVAL: Duration = Duration::from_secs(15);

pub type ByNode = BTreeMap<String, Needs>;

/// The last answer of each node.
#[derive(Default)]
pub struct Answers(Mutex<BTreeMap<String, Result<Response, PeerError>>>);

impl Answers {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Result<Response, PeerError>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub fn names(needs: &Needs) -> impl Iterator<Item = SecretName> {
    needs.secrets.iter().cloned().map(|(resource, parameter)| SecretName { resource, parameter })
}

/// The record of a secret that pcsd distributes. It has no value if the secret is deleted.
fn find(records: &Records, name: SecretName) -> Option<SecretRecord> {
    let record = records.get(&store::record(&name, 0, None).0)?;
    Some(SecretRecord { name, version: record.version, value: record.value.as_str().map(str::to_owned) })
}

pub async fn needs_in(cib: Cib) -> Result<ByNode, String> {
    let compute = move || secrets::needs(&cib, rhapsody_host::unix_seconds() as i64);
    tokio::task::spawn_blocking(compute).await.map_err(|error| error.to_string())
}

/// Sends each node the secrets that it needs, and returns the answers in the same order.
pub async fn send(
    app: &Arc<App>,
    nodes: &ByNode,
    is_ahead: bool,
    timeout: Duration,
) -> Result<Vec<Result<Response, PeerError>>, String> {
    let records = app.secrets.store().records().map_err(|error| format!("{error:#}"))?;
    let mut requests = Vec::new();
    for (node, needs) in nodes {
        let secrets =
            names(needs).filter_map(|name| find(&records, name)).filter(|it| it.value.is_some()).collect();
        requests.push(ask(app, node, Request { secrets, is_ahead, ..Request::default() }, timeout));
    }
    Ok(join_all(requests).await)
}

async fn ask(app: &Arc<App>, node: &str, request: Request, timeout: Duration) -> Result<Response, PeerError> {
    let answer = host::ask(app, node, request, timeout).await;
    app.remote_secrets.lock().insert(node.to_owned(), answer.clone());
    answer
}

/// The request that removes what a node has received and no longer needs. `needs` is `None` for a former node.
fn removal(received: &[SecretName], needs: Option<&Needs>, records: &Records) -> Option<Request> {
    // The status does not say what runs on a node without a connection.
    if needs.is_some_and(|needs| !needs.is_online) {
        return None;
    }
    let mut request = Request::default();
    for name in received.iter().filter(|name| needs.is_none_or(|needs| names(needs).all(|it| it != **name))) {
        if find(records, name.clone()).is_some_and(|record| record.value.is_none()) {
            request.deleted.push(name.clone());
        } else if needs.is_none_or(|needs| !needs.active.contains(&name.resource)) {
            request.unneeded.push(name.clone());
        }
    }
    (!request.deleted.is_empty() || !request.unneeded.is_empty()).then_some(request)
}

fn removals(app: &App, nodes: &ByNode) -> Vec<(String, Request)> {
    let records = app.secrets.store().records().unwrap_or_default();
    let answers = app.remote_secrets.lock();
    let of_node = |(node, answer): (&String, &Result<Response, PeerError>)| {
        Some((node.clone(), removal(&answer.as_ref().ok()?.received, nodes.get(node), &records)?))
    };
    answers.iter().filter_map(of_node).collect()
}

/// Removes the secrets that the nodes no longer need. A transition may have operations that the status does not show
/// yet, so only an idle cluster with quorum decides that.
pub async fn withdraw(app: &Arc<App>, nodes: &ByNode) -> Result<(), String> {
    if removals(app, nodes).is_empty() || app.engine().wait_idle(IDLE_TIMEOUT).await.is_err() {
        return Ok(());
    }
    let snapshot = app.engine().snapshot().await.map_err(|error| error.to_string())?;
    let cib = Cib::parse(&snapshot.cib).map_err(|error| error.to_string())?;
    if !node_state::lacks_quorum(&cib) {
        for (node, request) in removals(app, &needs_in(cib).await?) {
            // The next round asks again.
            let _ = ask(app, &node, request, TIMEOUT).await;
        }
    }
    Ok(())
}

/// Names each node that lacks a secret, or that is online and cannot be sent any.
pub fn warnings(app: &App, cib: &Cib) -> Vec<Condition> {
    let answers = app.remote_secrets.lock().clone();
    if answers.is_empty() || needed(cib).is_empty() || cluster_files::is_remote_node(app) {
        return Vec::new();
    }
    let describe = |(node, needs): (String, Needs)| {
        match answers.get(&node)? {
        Ok(answer) => names(&needs).find(|name| !answer.present.contains(name)).map(|SecretName { resource, parameter }| {
            format!(
                "The secret '{parameter}' of '{resource}' is missing on {node}; run 'cibsecret sync' on a cluster node \
                 that has it, or 'cibsecret set'"
            )
        }),
        Err(error) => names(&needs).next().filter(|_| needs.is_online).map(|SecretName { resource, parameter }| {
            format!("The secret '{parameter}' of '{resource}' may be missing on {node}, which takes no secrets: {error}")
        }),
    }
    };
    let nodes = secrets::needs(cib, rhapsody_host::unix_seconds() as i64);
    nodes.into_iter().filter_map(describe).map(|text| conditions::Kind::SecretMissing.says(text)).collect()
}

#[derive(Default)]
pub struct SendSecrets {
    interest: Interest,
    version: Option<VersionKey>,
    nodes: ByNode,
    records: Records,
    /// When all nodes were last asked. It is `None` after a change.
    sent_at: Option<Instant>,
}

impl Work for SendSecrets {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        let is_member = super::are_supported(app) && !cluster_files::node_names(app).is_empty();
        let Some(version) = observer::version(app).await.filter(|_| is_member) else {
            return Next::WHEN_WOKEN.resting(RETRY_INTERVAL);
        };
        self.look(app, version).await.unwrap_or_else(|error| Next::after(INTERVAL).with_error(error))
    }
}

impl SendSecrets {
    async fn look(&mut self, app: &Arc<App>, version: VersionKey) -> Result<Next, String> {
        let records = app.secrets.store().records().map_err(|error| format!("{error:#}"))?;
        if records != self.records {
            (self.records, self.version, self.sent_at) = (records, None, None);
        }
        if self.version != Some(version) {
            let mut nodes = ByNode::new();
            if self.interest.in_any(app, version, &["\"remote\"", "remote-node"]).await? {
                nodes =
                    needs_in(Cib::parse(&observer::text(app, version).await?).map_err(|it| it.to_string())?)
                        .await?;
                nodes.retain(|_, needs| !needs.secrets.is_empty() || !self.records.is_empty());
            }
            self.sent_at.take_if(|_| nodes != self.nodes);
            (self.nodes, self.version) = (nodes, Some(version));
        }
        if self.sent_at.is_none_or(|at| at.elapsed() >= INTERVAL) {
            self.sent_at = Some(Instant::now());
            send(app, &self.nodes, false, TIMEOUT).await?;
            withdraw(app, &self.nodes).await?;
            app.remote_secrets.lock().retain(|node, answer| {
                self.nodes.contains_key(node) || answer.as_ref().is_ok_and(|it| !it.received.is_empty())
            });
        } else {
            send(app, &self.awaited(app), false, TIMEOUT).await?;
        }
        Ok(Next::after(if self.awaited(app).is_empty() { INTERVAL } else { RETRY_INTERVAL }))
    }

    /// The nodes that need secrets, and have not answered.
    fn awaited(&self, app: &App) -> ByNode {
        let (mut nodes, answers) = (self.nodes.clone(), app.remote_secrets.lock());
        let is_silent = |node: &String| matches!(answers.get(node), Some(Err(error)) if error.is_silence());
        nodes.retain(|node, needs| !needs.secrets.is_empty() && is_silent(node));
        nodes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_keeps_a_secret_while_its_resource_may_be_active() {
        let name = |id: &str| SecretName { resource: id.to_owned(), parameter: "p".to_owned() };
        let received = ["needed", "stopping", "gone", "unstashed"].map(name);
        let records = Records::from([store::record(&name("unstashed"), 1, None)]);
        let mut needs = Needs::default();
        needs.secrets.insert(("needed".to_owned(), "p".to_owned()));
        needs.active.extend(["stopping", "unstashed"].map(str::to_owned));
        assert!(removal(&received, Some(&needs), &records).is_none(), "it is offline");
        needs.is_online = true;
        let request = removal(&received, Some(&needs), &records).unwrap();
        assert_eq!((request.unneeded, request.deleted), (vec![name("gone")], vec![name("unstashed")]));
        assert_eq!(removal(&received, None, &records).unwrap().unneeded.len(), 3);
    }
}
