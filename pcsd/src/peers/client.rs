//! HTTPS clients that verify a host's certificate, and how their responses and errors are read.

use super::PeerError;
use super::known_hosts::Destination;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use rhapsody_host::Paths;
use rhapsody_host::names::Resolver;
use rhapsody_tls::{Seen, Trust};
use std::collections::HashMap;
use std::sync::Mutex;
use std::time::Duration;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long an idle connection is reused. That is shorter than any reboot, after which the host would not know it.
const IDLE_TIMEOUT: Duration = Duration::from_millis(200);
const IDLE_CONNECTIONS_PER_HOST_MAX: usize = 2;
/// The longest response that is accepted.
const RESPONSE_BYTES_MAX: usize = 64 << 20;
/// The most cached clients. There is one for each host and pin.
const CLIENTS_MAX: usize = 128;

/// What the requests to other hosts share.
pub struct Peers {
    /// The cached clients for hosts with a pinned certificate.
    clients: Mutex<HashMap<Trust, reqwest::Client>>,
    pub(super) names: Resolver,
}

impl Peers {
    pub fn new(paths: &Paths) -> Peers {
        Peers { clients: Mutex::default(), names: Resolver::new(paths) }
    }

    pub(super) fn client(&self, trust: &Trust) -> Result<reqwest::Client, PeerError> {
        let mut clients = self.clients.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        if let Some(client) = clients.get(trust) {
            return Ok(client.clone());
        }
        let (client, _) = new_client(trust, Some(&self.names))?;
        if clients.len() >= CLIENTS_MAX {
            clients.clear();
        }
        clients.insert(trust.clone(), client.clone());
        Ok(client)
    }
}

struct LastGoodAddresses(Resolver);

impl Resolve for LastGoodAddresses {
    fn resolve(&self, name: Name) -> Resolving {
        let names = self.0.clone();
        Box::pin(async move {
            let addresses = tokio::task::spawn_blocking(move || names.resolve(name.as_str())).await??;
            Ok(Box::new(addresses.into_iter()) as Addrs)
        })
    }
}

/// Creates a client, and a handle to the certificate that the server presents to it.
///
/// Without `names`, it waits for the name server. That is required if a secret goes to a host that is not verified,
/// because a stored address may belong to another machine by now.
pub(super) fn new_client(
    trust: &Trust,
    names: Option<&Resolver>,
) -> Result<(reqwest::Client, Seen), PeerError> {
    let failed = |error: String| PeerError::Refused(format!("cannot set up TLS: {error}"));
    let (config, seen) = trust.client_config().map_err(|error| failed(error.to_string()))?;
    let mut builder = reqwest::Client::builder();
    if let Some(names) = names {
        builder = builder.dns_resolver(LastGoodAddresses(names.clone()));
    }
    // Use no proxy and follow no redirect, because the token is for the pinned host only.
    let client = builder
        .tls_backend_preconfigured(config)
        .http1_only()
        .no_proxy()
        .redirect(reqwest::redirect::Policy::none())
        .connect_timeout(CONNECT_TIMEOUT)
        .pool_idle_timeout(IDLE_TIMEOUT)
        .pool_max_idle_per_host(IDLE_CONNECTIONS_PER_HOST_MAX)
        .build()
        .map_err(|error| failed(error.to_string()))?;
    Ok((client, seen))
}

pub(super) fn url(destination: &Destination, path: &str) -> String {
    let Destination { addr, port } = destination;
    if addr.contains(':') && !addr.starts_with('[') {
        format!("https://[{addr}]:{port}/{path}")
    } else {
        format!("https://{addr}:{port}/{path}")
    }
}

/// Classifies the error of a request that had this timeout.
pub(super) fn classify(error: &reqwest::Error, timeout: Duration) -> PeerError {
    if rhapsody_tls::is_wrong_pin(error) {
        PeerError::WrongCertificate
    } else if let Some(reason) = rhapsody_tls::untrusted(error) {
        PeerError::Untrusted(reason)
    } else if error.is_connect() && error.is_timeout() {
        PeerError::Unreachable(format!("no answer within {} s", CONNECT_TIMEOUT.min(timeout).as_secs()))
    } else if error.is_timeout() && !is_os_error(error) {
        PeerError::TimedOut(timeout)
    } else if error.is_connect() || error.is_builder() {
        PeerError::Unreachable(rhapsody_tls::cause(error))
    } else {
        PeerError::ConnectionLost(rhapsody_tls::cause(error))
    }
}

/// Whether the operating system reported the error. TCP times out on a host that acknowledges nothing, long before the
/// timeout of a long request.
fn is_os_error(error: &(dyn std::error::Error + 'static)) -> bool {
    let mut causes = std::iter::successors(Some(error), |error| error.source());
    causes.any(|cause| cause.downcast_ref::<std::io::Error>().is_some_and(|io| io.raw_os_error().is_some()))
}

pub(super) async fn read_body(
    mut response: reqwest::Response,
    timeout: Duration,
) -> Result<String, PeerError> {
    let mut bytes = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(|error| classify(&error, timeout))? {
        if bytes.len() + chunk.len() > RESPONSE_BYTES_MAX {
            return Err(PeerError::Refused("the response is too long".to_owned()));
        }
        bytes.extend_from_slice(&chunk);
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_ipv6_address_is_put_in_brackets() {
        let at = |addr: &str| url(&Destination { addr: addr.into(), port: 7 }, "remote/auth");
        assert_eq!(at("n1"), "https://n1:7/remote/auth");
        assert_eq!(at("fe80::1"), "https://[fe80::1]:7/remote/auth");
    }

    #[tokio::test]
    async fn a_host_that_has_received_the_request_is_not_unreachable() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        let server = std::thread::spawn(move || {
            let (mut connection, _) = listener.accept().unwrap();
            std::io::Read::read_exact(&mut connection, &mut [0]).unwrap();
        });
        let (client, _) = new_client(&Trust::default(), None).unwrap();
        let lost = classify(&client.get(&url).send().await.unwrap_err(), CONNECT_TIMEOUT);
        assert!(matches!(lost, PeerError::ConnectionLost(_)), "{lost:?}");
        server.join().unwrap();
        let refused = classify(&client.get(&url).send().await.unwrap_err(), CONNECT_TIMEOUT);
        assert!(matches!(refused, PeerError::Unreachable(_)), "{refused:?}");
    }
}
