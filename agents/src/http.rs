//! The HTTP client of checks and webhooks. Its errors never contain the URL, which may be a secret.

use crate::tls::{Expiry, Tls};
use std::time::Duration;
use ureq::http::Uri;
use ureq::unversioned::resolver::DefaultResolver;
use ureq::{Agent, Error, Proxy};

/// The certificates that are accepted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Trust {
    /// Those that the system's certificate authorities have issued.
    System,
    /// Those that the authorities in this PEM file have issued.
    File(String),
    /// Certificates are not verified.
    Any,
}

impl Trust {
    /// Combines the options `ca_file` and `insecure`, of which the latter takes precedence.
    pub fn new(ca_file: Option<&str>, insecure: bool) -> Trust {
        if insecure { Trust::Any } else { ca_file.map_or(Trust::System, |file| Trust::File(file.to_owned())) }
    }

    /// The trusted certificates.
    pub fn certificates(&self) -> Result<Vec<rustls::pki_types::CertificateDer<'static>>, String> {
        Ok(match self {
            Trust::System => rustls_native_certs::load_native_certs().certs,
            Trust::File(file) => {
                let loaded = rustls_native_certs::load_certs_from_paths(Some(file.as_ref()), None);
                if loaded.certs.is_empty() {
                    return Err(format!("cannot read a certificate from {file}"));
                }
                loaded.certs
            }
            Trust::Any => Vec::new(),
        })
    }
}

/// Parses an HTTP or HTTPS URL with a host.
pub fn parse_url(text: &str) -> Result<Uri, String> {
    let is_web = |url: &Uri| matches!(url.scheme_str(), Some("http" | "https")) && url.host().is_some();
    let url = text.parse().ok().filter(is_web);
    url.ok_or_else(|| "the URL must have the form http://HOST/PATH or https://HOST/PATH".to_owned())
}

/// Builds a client for one request. It follows no redirects and treats no status as an error.
pub fn client(tls: &Tls, proxy: Option<Proxy>, timeout: Duration) -> (Agent, Expiry) {
    let config = Agent::config_builder()
        .http_status_as_error(false)
        .max_redirects(0)
        .proxy(proxy)
        .timeout_global(Some(timeout))
        .user_agent("rhapsody-agent");
    let (connector, expiry) = tls.connector();
    (Agent::with_parts(config.build(), connector, DefaultResolver::default()), expiry)
}

pub fn timeout_message(timeout: Duration) -> String {
    format!("no answer within {timeout:?}")
}

/// Words the error of a request that had this `timeout`, without its URL.
pub fn describe_error(error: Error, timeout: Duration) -> String {
    match error {
        Error::Timeout(_) => timeout_message(timeout),
        Error::Io(error) => error.to_string(),
        Error::BadUri(_) => "the URL is not valid".to_owned(),
        other => other.to_string(),
    }
}
