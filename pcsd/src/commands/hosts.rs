//! `host auth`, `host deauth` and `pcsd status`.

mod distribution;

pub use distribution::distribute;

use super::{Ctx, Done};
use crate::app::App;
use crate::cluster_files;
use crate::known_hosts::{Host, HostsFile};
use crate::peers::{self, PeerError, PeerRequest};
use indexmap::IndexMap;
use rhapsody_api::{Report, messages};
use rhapsody_rest::Nothing;
use rhapsody_rest::hosts::{Auth, AuthToken, Change, Credentials, Deauth, Known, PcsdStatus};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The timeout of a login. Servers delay a refusal on purpose.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(30);
/// The most hosts in one request.
const HOSTS_MAX: usize = 128;

/// `host auth`: logs in at all hosts in parallel, and stores their tokens and pins.
pub async fn auth(ctx: &Ctx, params: Auth) -> Done {
    if params.hosts.is_empty() || params.hosts.len() > HOSTS_MAX {
        return Err(ctx.stop(messages::invalid_hosts(HOSTS_MAX)));
    }
    let timeout = ctx.request_timeout(LOGIN_TIMEOUT);
    // Read the file before any password is sent, because without its pins any certificate would be accepted.
    let known_hosts = load(ctx)?.known_hosts;
    if !params.force_flags.force()
        && let Err(error) = ctx.app.known_hosts.check_not_lost()
    {
        let report = Report::error(messages::unable_to_read_known_hosts(format!("{error:#}")));
        return Err(ctx.fail(report.forceable("FORCE")));
    }
    // `--force` ignores the pins, and so accepts a host whose certificate has changed.
    let pinned_hosts = if params.force_flags.force() { BTreeMap::new() } else { known_hosts };
    let mut logins = Vec::new();
    for (name, credentials) in params.hosts {
        let pin = pin_of(&pinned_hosts, &name, &credentials);
        let task = tokio::spawn(log_in(ctx.app.clone(), name.clone(), credentials, pin, timeout));
        logins.push((name, task));
    }

    let mut added = BTreeMap::new();
    for (name, task) in logins {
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
    let new_host = Host { dest_list: credentials.dest_list.clone(), token: String::new(), cert_sha256: None };
    let destinations = new_host.destinations(name);
    let is_same_host = |known_name: &str, host: &Host| {
        known_name.eq_ignore_ascii_case(name)
            || host.destinations(known_name).iter().any(|destination| destinations.contains(destination))
    };
    let (_, host) = known_hosts
        .get_key_value(name)
        .or_else(|| known_hosts.iter().find(|(known_name, host)| is_same_host(known_name, host)))?;
    host.cert_sha256.clone()
}

/// Adds hosts to this node's file, and returns the new file.
fn add(ctx: &Ctx, added: BTreeMap<String, Host>) -> Done<HostsFile> {
    let changed = ctx.app.known_hosts.change(|hosts| hosts.extend(added));
    changed.map_err(|error| ctx.stop(messages::unable_to_save_known_hosts(error)))
}

pub fn load(ctx: &Ctx) -> Done<HostsFile> {
    ctx.app
        .known_hosts
        .load()
        .map_err(|error| ctx.stop(messages::unable_to_read_known_hosts(format!("{error:#}"))))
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
            Ok(None) => return Ok(None),
            Ok(Some(peers::Grant { token, fingerprint })) => {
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

/// Adds and removes known hosts on this node only.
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
    let mut file = load(ctx)?;
    let unknown: Vec<&str> = params
        .hosts
        .iter()
        .filter(|name| !file.known_hosts.contains_key(*name))
        .map(String::as_str)
        .collect();
    if !unknown.is_empty() {
        let known_names: Vec<&str> = file.known_hosts.keys().map(String::as_str).collect();
        return Err(ctx.stop(messages::host_not_found_to_deauth(&unknown, &known_names)));
    }
    if params.hosts.is_empty() {
        file.known_hosts.clear();
    } else {
        file.known_hosts.retain(|name, _| !params.hosts.contains(name));
    }
    file.data_version += 1;
    // Distribute the file before it is stored here, because reaching the nodes may need the tokens that it removes.
    distribute(ctx, file.clone()).await;
    let accepted = ctx.app.known_hosts.accept(file, true);
    accepted.map(drop).map_err(|error| ctx.stop(messages::unable_to_save_known_hosts(error)))
}

/// Lists the known hosts with their addresses and pins, but without tokens.
pub async fn list(ctx: &Ctx, _: Nothing) -> Done<BTreeMap<String, Known>> {
    let without_token = |host: Host| Known { dest_list: host.dest_list, cert_sha256: host.cert_sha256 };
    Ok(load(ctx)?.known_hosts.into_iter().map(|(name, host)| (name, without_token(host))).collect())
}

/// `pcsd status`: reports which hosts respond and accept this node's token. The default is all nodes of the cluster.
pub async fn pcsd_status(ctx: &Ctx, params: PcsdStatus) -> Done<IndexMap<String, String>> {
    let nodes = if params.nodes.is_empty() { cluster_files::node_names(&ctx.app) } else { params.nodes };
    Ok(pcsd_status_of(ctx, &nodes).await.into_iter().collect())
}

/// Returns each node with the state of its pcsd. A host that hangs delays this only by [`peers::STATUS_TIMEOUT`].
pub async fn pcsd_status_of(ctx: &Ctx, nodes: &[String]) -> Vec<(String, String)> {
    let request = PeerRequest::get("remote/check_auth", &ctx.user)
        .with_timeout(ctx.timeout_at_least(peers::STATUS_TIMEOUT));
    let responses = peers::send_all(&ctx.app, nodes, &request).await;
    responses.into_iter().map(|(node, response)| (node, status_text(&response).to_owned())).collect()
}

fn status_text(response: &Result<String, PeerError>) -> &'static str {
    match response {
        Ok(_) => "Online",
        Err(
            PeerError::NotAuthenticated
            | PeerError::Unknown(_)
            | PeerError::Denied
            | PeerError::Untrusted(_)
            | PeerError::WrongCertificate,
        ) => "Unable to authenticate",
        Err(_) => "Offline",
    }
}
