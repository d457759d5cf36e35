//! `host auth`, `host deauth` and `pcsd status`, and the distribution of the known hosts to all nodes.

use super::{Ctx, Done, Stop};
use crate::app::App;
use crate::cluster_files;
use crate::known_hosts::{Host, HostsFile};
use crate::peers::{self, PeerError, PeerRequest};
use indexmap::IndexMap;
use rhapsody_api::{Report, messages};
use rhapsody_rest::Nothing;
use rhapsody_rest::hosts::{Auth, AuthToken, Change, Credentials, Deauth, Known, PcsdStatus};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The timeout of a login. Servers delay a refusal on purpose.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(30);
/// The timeout for a node to send or store its known hosts.
const SYNC_TIMEOUT: Duration = Duration::from_secs(30);
/// The most hosts in one request.
const HOSTS_MAX: usize = 128;

/// `host auth`: logs in at all hosts in parallel, and stores their tokens and pins.
pub async fn auth(ctx: &Ctx, params: Auth) -> Done {
    if params.hosts.is_empty() || params.hosts.len() > HOSTS_MAX {
        return Err(ctx.stop(messages::invalid_hosts(HOSTS_MAX)));
    }
    let timeout = ctx.request_timeout(LOGIN_TIMEOUT);
    let known_hosts = match params.force_flags.force() {
        true => BTreeMap::new(),
        false => ctx.app.known_hosts.load().map(|file| file.known_hosts).unwrap_or_default(),
    };
    let logging_in: Vec<_> = params
        .hosts
        .into_iter()
        .map(|(name, credentials)| {
            let pin = pin_of(&known_hosts, &name, &credentials);
            let task = tokio::spawn(log_in(ctx.app.clone(), name.clone(), credentials, pin, timeout));
            (name, task)
        })
        .collect();
    let mut added = BTreeMap::new();
    for (name, task) in logging_in {
        let result = task.await.unwrap_or_else(|_| Err(PeerError::Refused("internal error".into())));
        match result {
            Ok(Some(host)) => {
                added.insert(name, host);
            }
            Ok(None) => ctx.report(Report::error(messages::incorrect_credentials()).on_node(name)),
            Err(error @ PeerError::Changed { .. }) => {
                ctx.report(unreachable_report(&name, "remote/auth", &error).forceable("FORCE"));
            }
            Err(error) => ctx.report(unreachable_report(&name, "remote/auth", &error)),
        }
    }
    let names: Vec<String> = added.keys().cloned().collect();
    let file = add(ctx, added)?;
    for name in names {
        ctx.report(Report::info(messages::authorization_successful()).on_node(name));
    }
    distribute(ctx, file).await;
    Ok(())
}

/// Returns the pinned certificate of a host, even if it is known by another name at the same address.
fn pin_of(known_hosts: &BTreeMap<String, Host>, name: &str, credentials: &Credentials) -> Option<String> {
    let requested =
        Host { dest_list: credentials.dest_list.clone(), token: String::new(), cert_sha256: None };
    let requested = requested.destinations(name);
    let is_same = |(other, host): &(&String, &Host)| {
        other.eq_ignore_ascii_case(name)
            || host.destinations(other).iter().any(|destination| requested.contains(destination))
    };
    known_hosts.get(name).or_else(|| Some(known_hosts.iter().find(is_same)?.1))?.cert_sha256.clone()
}

fn add(ctx: &Ctx, added: BTreeMap<String, Host>) -> Result<HostsFile, Stop> {
    let changed = ctx.app.known_hosts.change(|hosts| hosts.extend(added));
    changed.map_err(|error| ctx.stop(messages::unable_to_save_known_hosts(error)))
}

pub fn load(ctx: &Ctx) -> Result<HostsFile, Stop> {
    ctx.app.known_hosts.load().map_err(|error| ctx.stop(messages::unable_to_read_known_hosts(error)))
}

/// Adds the hosts that already accept the given token to the known hosts.
pub async fn auth_token(ctx: &Ctx, params: AuthToken) -> Done {
    let request =
        PeerRequest::get("remote/check_auth", &ctx.user).with_timeout(ctx.request_timeout(LOGIN_TIMEOUT));
    let mut added = BTreeMap::new();
    for (name, addresses) in params.hosts {
        let host = Host { dest_list: addresses.dest_list, token: params.token.clone(), cert_sha256: None };
        match peers::send(&ctx.app, &name, &host, &request).await {
            Ok(_) => {
                ctx.report(Report::info(messages::authorization_successful()).on_node(name.clone()));
                let dest_list = host.destinations(&name);
                added.insert(name, Host { dest_list, ..host });
            }
            Err(error) => ctx.report(unreachable_report(&name, &request.path, &error)),
        }
    }
    distribute(ctx, add(ctx, added)?).await;
    Ok(())
}

/// Tries the host's addresses in order. Returns `None` if the credentials are wrong.
async fn log_in(
    app: Arc<App>,
    name: String,
    credentials: Credentials,
    pin: Option<String>,
    timeout: Duration,
) -> Result<Option<Host>, PeerError> {
    let Credentials { username, password, dest_list } = credentials;
    let host = Host { dest_list, token: String::new(), cert_sha256: None };
    let mut last_error = PeerError::TimedOut(timeout);
    for destination in host.destinations(&name) {
        let result =
            peers::log_in(&app, &name, &destination, pin.as_deref(), &username, &password, timeout).await;
        match result {
            Ok((token, _)) if token.is_empty() => return Ok(None),
            Ok((token, fingerprint)) => {
                let dest_list = host.destinations(&name);
                return Ok(Some(Host { dest_list, token, cert_sha256: Some(fingerprint) }));
            }
            Err(error) => last_error = error,
        }
    }
    Err(last_error)
}

/// Builds the error report for a failed request to a node.
pub fn unreachable_report(node: &str, request: &str, error: &PeerError) -> Report {
    Report::error(error.message(request)).on_node(node)
}

/// Reports a failed request to a node as a warning.
pub fn warn_unreachable(ctx: &Ctx, node: &str, request: &str, error: &PeerError) {
    ctx.report(Report::warning(error.message(request)).on_node(node));
}

/// Sends the known hosts to all nodes, so that any of them can manage the cluster.
pub async fn distribute(ctx: &Ctx, file: HostsFile) {
    let nodes = cluster_files::node_names(&ctx.app);
    let Some(cluster) = cluster_files::cluster_name(&ctx.app).filter(|_| !nodes.is_empty()) else {
        return;
    };
    let set_configs = |file: &HostsFile, force: bool| {
        let configs = json!({
            "cluster_name": cluster,
            "force": force,
            "configs": {"known-hosts": {"type": "file", "text": file.text()}},
        });
        PeerRequest::post("remote/set_configs", &ctx.user, &[("configs", &configs.to_string())])
            .with_timeout(ctx.timeout_at_least(SYNC_TIMEOUT))
    };
    // The list includes this node, which accepts its own file as unchanged.
    let responses = peers::send_all(&ctx.app, &nodes, &set_configs(&file, false)).await;
    let mut rejected = false;
    for (node, response) in responses {
        match response.as_deref().map(outcome_of) {
            Ok(Some("accepted")) => {}
            Ok(Some("rejected")) => rejected = true,
            Ok(_) => ctx.report(not_distributed(&node, "the node rejected them")),
            Err(error) => ctx.report(not_distributed(&node, &error.to_string())),
        }
    }
    if !rejected {
        return;
    }
    // A node has a newer file. Merge the files of all nodes, preferring this node's entries, and send the result.
    let request = PeerRequest::post("remote/get_configs", &ctx.user, &[("cluster_name", &cluster)]);
    let mut newest = file.data_version;
    let mut merged = BTreeMap::new();
    for (_, response) in
        peers::send_all(&ctx.app, &nodes, &request.with_timeout(ctx.timeout_at_least(SYNC_TIMEOUT))).await
    {
        let Ok(response) = response else { continue };
        let value: Value = serde_json::from_str(&response).unwrap_or_default();
        let text = value["configs"]["known-hosts"]["text"].as_str().unwrap_or_default();
        if let Ok(their_file) = HostsFile::parse(text) {
            newest = newest.max(their_file.data_version);
            merged.extend(their_file.known_hosts);
        }
    }
    merged.extend(file.known_hosts.clone());
    let mut combined = file;
    combined.known_hosts = merged;
    combined.data_version = newest + 1;
    if let Err(error) = ctx.app.known_hosts.accept(combined.clone(), true) {
        ctx.warning(messages::unable_to_save_known_hosts(error));
    }
    for (node, response) in peers::send_all(&ctx.app, &nodes, &set_configs(&combined, false)).await {
        match response.as_deref().map(outcome_of) {
            Ok(Some("accepted")) => {}
            Ok(_) => ctx.report(not_distributed(&node, "the node rejected them")),
            Err(error) => ctx.report(not_distributed(&node, &error.to_string())),
        }
    }
}

/// Extracts the result for the known hosts from a response of `set_configs`.
fn outcome_of(response: &str) -> Option<&'static str> {
    let value: Value = serde_json::from_str(response).ok()?;
    match value["result"]["known-hosts"].as_str()? {
        "accepted" => Some("accepted"),
        "rejected" => Some("rejected"),
        _ => None,
    }
}

fn not_distributed(node: &str, reason: &str) -> Report {
    Report::warning(messages::unable_to_synchronize_known_hosts(reason)).on_node(node)
}

pub async fn change(ctx: &Ctx, params: Change) -> Done {
    let changed = ctx.app.known_hosts.change(|hosts| {
        for name in &params.hosts_to_remove {
            hosts.remove(name);
        }
        hosts.extend(params.hosts_to_add);
    });
    changed.map(drop).map_err(|error| ctx.stop(messages::unable_to_save_known_hosts(error)))
}

/// Removes the named hosts, or all hosts if none is named.
pub async fn deauth(ctx: &Ctx, params: Deauth) -> Done {
    let known = load(ctx)?;
    let unknown: Vec<&str> = params
        .hosts
        .iter()
        .filter(|name| !known.known_hosts.contains_key(*name))
        .map(String::as_str)
        .collect();
    if !unknown.is_empty() {
        let known: Vec<&str> = known.known_hosts.keys().map(String::as_str).collect();
        return Err(ctx.stop(messages::host_not_found_to_deauth(&unknown, &known)));
    }
    // Distribute the file before it is stored here, because reaching the nodes may need the tokens that it removes.
    let mut file = known;
    if params.hosts.is_empty() {
        file.known_hosts.clear();
    } else {
        file.known_hosts.retain(|name, _| !params.hosts.contains(name));
    }
    file.data_version += 1;
    distribute(ctx, file.clone()).await;
    let accepted = ctx.app.known_hosts.accept(file, true);
    accepted.map(drop).map_err(|error| ctx.stop(messages::unable_to_save_known_hosts(error)))
}

/// Lists the known hosts with their addresses and pins, but without tokens.
pub async fn list(ctx: &Ctx, _: Nothing) -> Done<BTreeMap<String, Known>> {
    let known = |host: Host| Known { dest_list: host.dest_list, cert_sha256: host.cert_sha256 };
    Ok(load(ctx)?.known_hosts.into_iter().map(|(name, host)| (name, known(host))).collect())
}

/// Reports which hosts respond and accept this node's token. A host that hangs delays this by two seconds at most.
pub async fn pcsd_status(ctx: &Ctx, params: PcsdStatus) -> Done<IndexMap<String, String>> {
    let nodes = match params.nodes {
        nodes if !nodes.is_empty() => nodes,
        _ => cluster_files::node_names(&ctx.app),
    };
    Ok(pcsd_status_of(ctx, &nodes).await.into_iter().collect())
}

pub async fn pcsd_status_of(ctx: &Ctx, nodes: &[String]) -> Vec<(String, String)> {
    let request = PeerRequest::get("remote/check_auth", &ctx.user)
        .with_timeout(ctx.timeout_at_least(peers::STATUS_TIMEOUT));
    peers::send_all(&ctx.app, nodes, &request)
        .await
        .into_iter()
        .map(|(node, response)| {
            let text = match response {
                Ok(_) => "Online",
                Err(
                    PeerError::NotAuthenticated
                    | PeerError::Unknown(_)
                    | PeerError::Denied
                    | PeerError::Untrusted(_)
                    | PeerError::WrongCertificate,
                ) => "Unable to authenticate",
                Err(_) => "Offline",
            };
            (node, text.to_owned())
        })
        .collect()
}
