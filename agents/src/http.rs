//! The HTTP client of checks and webhooks. Its errors never contain the URL, which may be a secret.

use std::sync::Arc;
use std::time::Duration;
use ureq::http::Uri;
use ureq::tls::{Certificate, RootCerts, TlsConfig};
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

    #[allow(deprecated, reason = "rustls deprecates its ring provider for lacking post-quantum algorithms")]
    fn tls_config(&self) -> Result<TlsConfig, String> {
        let certificates = self.certificates()?;
        let roots: Vec<_> = certificates.iter().map(|der| Certificate::from_der(der).to_owned()).collect();
        Ok(TlsConfig::builder()
            .unversioned_rustls_crypto_provider(Arc::new(rustls::crypto::ring::default_provider()))
            .root_certs(RootCerts::new_with_certs(&roots))
            .disable_verification(*self == Trust::Any)
            .build())
    }
}

/// Parses an HTTP or HTTPS URL with a host.
pub fn parse_url(text: &str) -> Result<Uri, String> {
    let is_web = |url: &Uri| matches!(url.scheme_str(), Some("http" | "https")) && url.host().is_some();
    let url = text.parse().ok().filter(is_web);
    url.ok_or_else(|| "the URL must have the form http://HOST/PATH or https://HOST/PATH".to_owned())
}

/// Builds a client that follows no redirects and treats no status as an error.
pub fn client(url: &Uri, trust: &Trust, proxy: Option<Proxy>, timeout: Duration) -> Result<Agent, String> {
    let mut config = Agent::config_builder()
        .http_status_as_error(false)
        .max_redirects(0)
        .proxy(proxy)
        .timeout_global(Some(timeout))
        .user_agent("rhapsody-agent");
    // Reading the system's authorities costs more than the rest of a check.
    if url.scheme_str() == Some("https") {
        config = config.tls_config(trust.tls_config()?);
    }
    Ok(config.build().into())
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
