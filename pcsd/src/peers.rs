//! Requests to other hosts' pcsd. They verify the certificate, always have a timeout, and go to all hosts in parallel.

use crate::app::App;
use crate::auth::{User, cluster_key};
use crate::http;
use crate::known_hosts::{Destination, Host};
use base64::Engine as _;
use indexmap::IndexSet;
use rhapsody_api::task::{TaskFinish, TaskResult};
use rhapsody_api::{Message, messages};
use rhapsody_ops::Call;
use rhapsody_tls::{Seen, Trust};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::net::IpAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The default timeout of a request, the same as pcs's `--request-timeout`.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout of status queries. It is short, so that a hung host does not delay a status.
pub const STATUS_TIMEOUT: Duration = Duration::from_secs(2);
const FORM: &str = "application/x-www-form-urlencoded";
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The longest response that is accepted.
const RESPONSE_BYTES_MAX: usize = 64 << 20;
/// The most cached clients. There is one for each host and pin.
const CLIENTS_MAX: usize = 128;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PeerError {
    /// The host is not among the known hosts.
    Unknown(String),
    Unreachable(String),
    TimedOut(Duration),
    WrongCertificate,
    /// Like `WrongCertificate`, but during a login, with both fingerprints.
    Changed {
        known: String,
        shown: String,
    },
    /// The site's authorities refuse the certificate, for this reason.
    Untrusted(String),
    NotAuthenticated,
    Denied,
    Refused(String),
    /// An unexpected HTTP status.
    UnexpectedStatus(u16),
}

impl PeerError {
    /// Whether the host did not respond at all, as opposed to one that is up and refuses.
    pub fn is_silence(&self) -> bool {
        matches!(self, PeerError::Unreachable(_) | PeerError::TimedOut(_))
    }

    /// Builds the report's message. `request` names the request that failed.
    pub fn message(&self, request: &str) -> Message {
        match self {
            PeerError::Unknown(host) => messages::host_not_found_to_ask(host),
            PeerError::Unreachable(reason) => {
                messages::node_communication_error_unable_to_connect(request, reason)
            }
            PeerError::TimedOut(timeout) => {
                messages::node_communication_error_timed_out(request, timeout.as_secs())
            }
            PeerError::WrongCertificate => messages::node_communication_error_certificate(request),
            PeerError::Changed { known, shown } => messages::host_certificate_changed(known, shown),
            PeerError::Untrusted(reason) => {
                messages::node_communication_error_unable_to_connect(request, reason)
            }
            PeerError::NotAuthenticated => messages::node_communication_error_not_authorized(request),
            PeerError::Denied => messages::node_communication_error_permission_denied(request),
            PeerError::Refused(reason) => messages::node_communication_command_unsuccessful(request, reason),
            PeerError::UnexpectedStatus(status) => messages::node_communication_error_http(request, *status),
        }
    }
}

impl fmt::Display for PeerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message("").message)
    }
}

/// A request to a host. Without a form it is a GET, as with pcs's client.
#[derive(Clone)]
pub struct PeerRequest {
    /// The path without a leading slash, such as `remote/check_host`.
    pub path: String,
    pub form: Option<String>,
    /// The content type of `form`, which may also be JSON.
    pub content_type: &'static str,
    pub timeout: Duration,
    /// The user on whose behalf the request is made.
    pub user: User,
}

tokio::task_local! {
    /// The running command's `--request-timeout`. It is task-local, so that every request of the command uses it.
    pub static COMMAND_REQUEST_TIMEOUT: Duration;
}

impl PeerRequest {
    pub fn get(path: &str, user: &User) -> Self {
        let timeout = COMMAND_REQUEST_TIMEOUT.try_with(|timeout| *timeout).unwrap_or(REQUEST_TIMEOUT);
        PeerRequest { path: path.to_owned(), form: None, content_type: FORM, timeout, user: user.clone() }
    }

    pub fn post(path: &str, user: &User, pairs: &[(&str, &str)]) -> Self {
        PeerRequest { form: Some(http::encode(pairs)), ..Self::get(path, user) }
    }

    /// A request that runs a command on the host. [`result_of`] parses the response.
    fn command(name: &str, user: &User, params: &Value) -> Self {
        let body = json!({"command_name": name, "params": params, "options": {}}).to_string();
        PeerRequest { form: Some(body), content_type: http::JSON, ..Self::get("api/v2/task/run", user) }
    }

    pub fn with_timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }
}

fn not_understood() -> PeerError {
    PeerError::Refused("unrecognized response".to_owned())
}

/// Extracts the result of a [`PeerRequest::command`], or its first error.
fn result_of(response: &str) -> Result<Value, PeerError> {
    let task: TaskResult = serde_json::from_str(response).map_err(|_| not_understood())?;
    if task.task_finish_type == TaskFinish::Success {
        return Ok(task.result);
    }
    let error = task.reports.iter().find(|report| report.is_error());
    Err(PeerError::Refused(
        error.map_or_else(|| "it failed".to_owned(), |error| error.message.message.clone()),
    ))
}

#[derive(Default)]
pub struct Peers {
    clients: Mutex<HashMap<Trust, reqwest::Client>>,
}

impl Peers {
    fn client(&self, trust: &Trust) -> Result<reqwest::Client, PeerError> {
        let mut clients = self.clients.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        if let Some(client) = clients.get(trust) {
            return Ok(client.clone());
        }
        let (client, _) = new_client(trust)?;
        if clients.len() >= CLIENTS_MAX {
            clients.clear();
        }
        clients.insert(trust.clone(), client.clone());
        Ok(client)
    }
}

/// Creates a client, and a handle to the certificate that the server presents to it.
fn new_client(trust: &Trust) -> Result<(reqwest::Client, Seen), PeerError> {
    let failed = |error: String| PeerError::Refused(format!("cannot set up TLS: {error}"));
    let (config, seen) = trust.client_config().map_err(|error| failed(error.to_string()))?;
    // Use no proxy and follow no redirect, because the token is for the pinned host only.
    let client = reqwest::Client::builder()
        .tls_backend_preconfigured(config)
        .http1_only()
        .no_proxy()
        .redirect(reqwest::redirect::Policy::none())
        .connect_timeout(CONNECT_TIMEOUT)
        // Shorter than any reboot, after which the host would not know the connection.
        .pool_idle_timeout(Duration::from_millis(200))
        .pool_max_idle_per_host(2)
        .build()
        .map_err(|error| failed(error.to_string()))?;
    Ok((client, seen))
}

fn url(destination: &Destination, path: &str) -> String {
    let Destination { addr, port } = destination;
    if addr.contains(':') && !addr.starts_with('[') {
        format!("https://[{addr}]:{port}/{path}")
    } else {
        format!("https://{addr}:{port}/{path}")
    }
}

fn error_of(error: &reqwest::Error, timeout: Duration) -> PeerError {
    if rhapsody_tls::is_wrong_pin(error) {
        PeerError::WrongCertificate
    } else if let Some(reason) = rhapsody_tls::untrusted(error) {
        PeerError::Untrusted(reason)
    } else if error.is_connect() && error.is_timeout() {
        PeerError::Unreachable(format!("no answer within {} s", CONNECT_TIMEOUT.min(timeout).as_secs()))
    } else if error.is_timeout() && !is_os_error(error) {
        PeerError::TimedOut(timeout)
    } else {
        PeerError::Unreachable(rhapsody_tls::cause(error))
    }
}

/// Whether the operating system reported the error. TCP times out on a host that acknowledges nothing, long before the
/// timeout of a long request.
fn is_os_error(error: &(dyn std::error::Error + 'static)) -> bool {
    let mut causes = std::iter::successors(Some(error), |error| error.source());
    causes.any(|cause| cause.downcast_ref::<std::io::Error>().is_some_and(|io| io.raw_os_error().is_some()))
}

async fn read(mut response: reqwest::Response, timeout: Duration) -> Result<String, PeerError> {
    let mut bytes = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(|error| error_of(&error, timeout))? {
        if bytes.len() + chunk.len() > RESPONSE_BYTES_MAX {
            return Err(PeerError::Refused("the response is too long".to_owned()));
        }
        bytes.extend_from_slice(&chunk);
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Posts without verifying the certificate. It is for messages that are not secret and authenticate themselves.
pub async fn post_unverified(
    destination: &Destination,
    path: &str,
    body: String,
    timeout: Duration,
) -> Result<String, PeerError> {
    let (client, _) = new_client(&Trust::default())?;
    let response = client.post(url(destination, path)).timeout(timeout).body(body).send().await;
    read(response.map_err(|error| error_of(&error, timeout))?, timeout).await
}

/// Logs in at a host. Returns the token and the fingerprint of the host's certificate. An empty token means wrong
/// credentials. With a `pin`, the password is sent only to that certificate.
pub async fn log_in(
    app: &App,
    name: &str,
    destination: &Destination,
    pin: Option<&str>,
    user: &str,
    password: &str,
    timeout: Duration,
) -> Result<(String, String), PeerError> {
    // Use a new connection, so that the recorded certificate is the one that received the password.
    let (client, seen) = new_client(&Trust::new(pin, app.paths.site_authorities(), name, &destination.addr))?;
    // `host` requests a host's token instead of a user's.
    let body = http::encode(&[("username", user), ("password", password), ("host", "1")]);
    let response = client
        .post(url(destination, "remote/auth"))
        .header("content-type", FORM)
        .timeout(timeout)
        .body(body)
        .send()
        .await
        .map_err(|error| match (rhapsody_tls::is_wrong_pin(&error), pin, seen.take()) {
            (true, Some(known), Some(shown)) => PeerError::Changed { known: known.to_owned(), shown },
            _ => error_of(&error, timeout),
        })?;
    let status = response.status().as_u16();
    let text = read(response, timeout).await?;
    let seen = seen.take();
    match (status, seen) {
        (200, Some(seen)) => Ok((text.trim().to_owned(), seen)),
        (400 | 429, _) => Err(PeerError::Refused(text)),
        (status, _) => Err(PeerError::UnexpectedStatus(status)),
    }
}

/// Sends one request to one host, trying its addresses in order. A 400 is [`PeerError::Refused`].
pub async fn send(app: &App, name: &str, host: &Host, request: &PeerRequest) -> Result<String, PeerError> {
    let deadline = tokio::time::Instant::now() + request.timeout;
    let mut last_error = PeerError::TimedOut(request.timeout);
    for destination in host.destinations(name) {
        let remaining = deadline.saturating_duration_since(tokio::time::Instant::now());
        if remaining.is_zero() {
            break;
        }
        let mut response = send_to(app, name, host, &destination, request, remaining).await;
        // Nothing was sent yet. A node of this cluster can prove that the new certificate is its own.
        let remaining = || deadline.saturating_duration_since(tokio::time::Instant::now());
        if response == Err(PeerError::WrongCertificate)
            && let Some(proof) = cluster_key::call(app, name, &destination, Vec::new(), remaining()).await
        {
            app.known_hosts.repin(name, &proof.certificate);
            let host = Host { cert_sha256: Some(proof.certificate), ..host.clone() };
            response = send_to(app, name, &host, &destination, request, remaining()).await;
        }
        match response {
            // Try the next address only if the request reached no pcsd, because requests are not idempotent.
            Err(error @ PeerError::Unreachable(_)) => last_error = error,
            other => return other,
        }
    }
    Err(last_error)
}

async fn send_to(
    app: &App,
    name: &str,
    host: &Host,
    destination: &Destination,
    request: &PeerRequest,
    timeout: Duration,
) -> Result<String, PeerError> {
    let mut learned = None;
    let trust =
        Trust::new(host.cert_sha256.as_deref(), app.paths.site_authorities(), name, &destination.addr);
    let client = match &host.cert_sha256 {
        Some(_) => app.peers.client(&trust)?,
        None => {
            let (client, seen) = new_client(&trust)?;
            learned = Some(seen);
            client
        }
    };
    let url = url(destination, &request.path);
    let mut cookie = format!("token={}", host.token);
    if !request.user.is_superuser() {
        let groups = request.user.groups(&app.paths).join(" ");
        let groups = base64::engine::general_purpose::STANDARD.encode(groups);
        cookie.push_str(&format!("; CIB_user={}; CIB_user_groups={groups}", request.user.name));
    }
    let builder = match &request.form {
        None => client.get(url),
        Some(form) => client.post(url).header("content-type", request.content_type).body(form.clone()),
    };
    let response = builder
        .header("cookie", cookie)
        .timeout(timeout)
        .send()
        .await
        .map_err(|error| error_of(&error, request.timeout))?;
    let status = response.status().as_u16();
    let text = read(response, request.timeout).await?;
    if let Some(seen) = learned
        && let Some(seen) = seen.take()
        && status == 200
    {
        app.known_hosts.pin(name, &host.token, &seen);
    }
    match status {
        200 => Ok(text),
        400 => Err(PeerError::Refused(text)),
        401 => Err(PeerError::NotAuthenticated),
        403 => Err(PeerError::Denied),
        status => Err(PeerError::UnexpectedStatus(status)),
    }
}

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
    let read = |text: String| call.answer(result_of(&text)?).map_err(|_| not_understood());
    let mut responses = Vec::new();
    for (name, response) in send_all(app, names, &peer_request).await {
        responses.push((name, response.and_then(read)));
    }
    responses
}

/// Sends the same request to many hosts in parallel. The responses are in the order of `names`.
pub async fn send_all(app: &Arc<App>, names: &[String], request: &PeerRequest) -> Responses<String> {
    send_each(app, names, |_| request.clone()).await
}

/// Sends each host its own request, in parallel. The responses are in the order of `names`. A repeated name gets one
/// request; otherwise any reader could exhaust the file descriptors.
pub async fn send_each(
    app: &Arc<App>,
    names: &[String],
    request_for: impl Fn(&str) -> PeerRequest,
) -> Responses<String> {
    let names: IndexSet<&String> = names.iter().collect();
    let known_hosts = app.known_hosts.load().map(|file| file.known_hosts).unwrap_or_default();
    // A nodelist without names has addresses in their place until the nodes have met.
    let needs_addresses =
        names.iter().any(|name| !known_hosts.contains_key(*name) && name.parse::<IpAddr>().is_ok());
    let by_address = if needs_addresses { names_by_address(&known_hosts).await } else { HashMap::new() };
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
async fn names_by_address(known: &BTreeMap<String, Host>) -> HashMap<String, String> {
    let lookups = known.iter().flat_map(|(name, host)| {
        host.destinations(name).into_iter().map(move |destination| async move {
            let resolved = tokio::time::timeout(
                STATUS_TIMEOUT,
                tokio::net::lookup_host((destination.addr, destination.port)),
            )
            .await;
            (name, resolved.into_iter().flatten().flatten().collect::<Vec<_>>())
        })
    });
    let lookups: Vec<_> = lookups.collect();
    let mut names: HashMap<IpAddr, IndexSet<&String>> = HashMap::new();
    for (name, addresses) in futures_util::future::join_all(lookups).await {
        for address in addresses {
            names.entry(address.ip()).or_default().insert(name);
        }
    }
    names.retain(|_, names| names.len() == 1);
    names.into_iter().map(|(address, names)| (address.to_string(), names[0].clone())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_make_urls() {
        let at = |addr: &str| url(&Destination { addr: addr.into(), port: 7 }, "remote/auth");
        assert_eq!(at("n1"), "https://n1:7/remote/auth");
        assert_eq!(at("fe80::1"), "https://[fe80::1]:7/remote/auth");
    }

    #[tokio::test]
    async fn an_address_names_the_one_host_that_has_it() {
        let host = |(name, addr): (&str, &str)| {
            let dest_list = vec![Destination { addr: addr.into(), port: 7 }];
            (name.to_owned(), Host { dest_list, token: String::new(), cert_sha256: None })
        };
        let known = [("a", "localhost"), ("b", "192.0.2.1"), ("c", "192.0.2.1")].map(host).into();
        let names = names_by_address(&known).await;
        assert_eq!((names["127.0.0.1"].as_str(), names.get("192.0.2.1")), ("a", None));
    }
}
