//! Requests to other hosts' pcsd. They verify the certificate, always have a timeout, and go to all hosts in parallel.

mod client;
mod error;
pub mod form;
pub mod known_hosts;
mod release;
mod request;
mod single;

pub use client::Peers;
pub use error::PeerError;
pub use release::old_releases;
pub use request::{COMMAND_REQUEST_TIMEOUT, PeerRequest, REQUEST_TIMEOUT, STATUS_TIMEOUT};
pub use single::{Grant, fingerprint, log_in, post_pinned, post_unverified, send, send_seeing_certificate};

use crate::app::App;
use crate::auth::User;
use indexmap::IndexSet;
use known_hosts::{Destination, Host};
use rhapsody_host::names::Resolver;
use rhapsody_ops::Call;
use rhapsody_reports::task::{TaskFinish, TaskResult};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::collections::{BTreeMap, HashMap};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

/// The result of each host, in the order in which the hosts were named.
pub type Responses<T> = Vec<(String, Result<T, PeerError>)>;

/// Runs the same command on many hosts in parallel.
pub async fn call_all<R: Serialize, T: DeserializeOwned>(
    app: &Arc<App>,
    names: &[String],
    call: Call<R, T>,
    request: &R,
    user: &User,
    timeout: Duration,
) -> Responses<T> {
    let peer_request = PeerRequest::command(call.name, user, &call.params(request)).with_timeout(timeout);
    let parse = |text: String| call.answer(command_result(&text)?).map_err(|_| unrecognized_response());
    let mut responses = Vec::new();
    for (name, response) in send_all(app, names, &peer_request).await {
        responses.push((name, response.and_then(parse)));
    }
    release::name_old_releases(app, call.name, user, timeout, &mut responses).await;
    responses
}

/// Extracts the result of a [`PeerRequest::command`], or its first error.
pub fn command_result(response: &str) -> Result<Value, PeerError> {
    let task: TaskResult = serde_json::from_str(response).map_err(|_| unrecognized_response())?;
    if task.task_finish_type == TaskFinish::Success {
        return Ok(task.result);
    }
    let error = task.reports.iter().find(|report| report.is_error());
    Err(PeerError::Refused(
        error.map_or_else(|| "it failed".to_owned(), |error| error.message.message.clone()),
    ))
}

fn unrecognized_response() -> PeerError {
    PeerError::Refused("unrecognized response".to_owned())
}

/// Sends the same request to many hosts in parallel. The responses are in the order of `names`.
pub async fn send_all(app: &Arc<App>, names: &[String], request: &PeerRequest) -> Responses<String> {
    send_each(app, names, |_| request.clone()).await
}

/// Sends each host its own request, in parallel. The responses are in the order of `names`. A name that is not among
/// the known hosts gets [`PeerError::Unknown`].
///
/// A repeated name gets one request and one response. The names may come from a user, who could otherwise exhaust the
/// file descriptors by repeating one.
pub async fn send_each(
    app: &Arc<App>,
    names: &[String],
    request_for: impl Fn(&str) -> PeerRequest,
) -> Responses<String> {
    let names: IndexSet<&String> = names.iter().collect();
    let known_hosts = match app.known_hosts.load() {
        Ok(file) => file.known_hosts,
        Err(damage) => {
            return names
                .into_iter()
                .map(|name| (name.clone(), Err(PeerError::Untrusted(damage.to_string()))))
                .collect();
        }
    };
    // If corosync.conf gives no names, a node goes by its address until it has been connected. The known hosts are stored
    // by name, so such an address has to be traced back to the name that resolves to it.
    let needs_addresses =
        names.iter().any(|name| !known_hosts.contains_key(*name) && name.parse::<IpAddr>().is_ok());
    let by_address =
        if needs_addresses { names_by_address(&app.peers.names, &known_hosts).await } else { HashMap::new() };
    // A task for each name, or `None` if the host is unknown.
    let running: Vec<_> = names
        .iter()
        .map(|name| {
            let known_as = if known_hosts.contains_key(*name) { *name } else { by_address.get(*name)? };
            let host = known_hosts.get(known_as)?.clone();
            let (app, name, request) = (app.clone(), known_as.clone(), request_for(name));
            Some(tokio::spawn(async move { send(&app, &name, &host, &request).await }))
        })
        .collect();
    let mut responses = Vec::with_capacity(running.len());
    for (name, task) in names.into_iter().zip(running) {
        let response = match task {
            Some(task) => task.await.unwrap_or_else(|_| Err(PeerError::Refused("internal error".into()))),
            None => Err(PeerError::Unknown(name.clone())),
        };
        responses.push((name.clone(), response));
    }
    responses
}

/// Maps each address to the known host that resolves to it. An address of several hosts is left out.
async fn names_by_address(
    resolver: &Resolver,
    known_hosts: &BTreeMap<String, Host>,
) -> HashMap<String, String> {
    let mut lookups = Vec::new();
    for (name, host) in known_hosts {
        for destination in host.destinations(name) {
            lookups.push(async move { (name, resolve(resolver.clone(), destination).await) });
        }
    }
    let mut names: HashMap<IpAddr, IndexSet<&String>> = HashMap::new();
    for (name, addresses) in futures_util::future::join_all(lookups).await {
        for address in addresses {
            names.entry(address).or_default().insert(name);
        }
    }
    names.retain(|_, names| names.len() == 1);
    names.into_iter().map(|(address, names)| (address.to_string(), names[0].clone())).collect()
}

/// Begins to look up all known hosts, so that the first requests find current addresses.
pub fn look_up_known_hosts(app: &App) {
    for (name, host) in app.known_hosts.load().map(|file| file.known_hosts).unwrap_or_default() {
        for destination in host.destinations(&name) {
            app.peers.names.look_up(&destination.addr);
        }
    }
}

/// Returns the addresses of a destination, or none if it has never had one and the lookup fails or is slow.
async fn resolve(resolver: Resolver, destination: Destination) -> Vec<IpAddr> {
    let lookup = tokio::task::spawn_blocking(move || resolver.resolve(&destination.addr));
    match tokio::time::timeout(STATUS_TIMEOUT, lookup).await {
        Ok(Ok(Ok(addresses))) => addresses.iter().map(|address| address.ip()).collect(),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_address_names_the_one_host_that_has_it() {
        let host = |(name, addr): (&str, &str)| {
            let dest_list = vec![Destination { addr: addr.into(), port: 7 }];
            (name.to_owned(), Host { dest_list, token: String::new(), cert_sha256: None })
        };
        let known = [("a", "localhost"), ("b", "192.0.2.1"), ("c", "192.0.2.1")].map(host).into();
        let root = tempfile::tempdir().unwrap();
        let resolver = Resolver::new(&rhapsody_host::Paths::below(root.path()));
        let names = names_by_address(&resolver, &known).await;
        assert_eq!((names["127.0.0.1"].as_str(), names.get("192.0.2.1")), ("a", None));
    }
}
