//! The ways in which a request to another host fails.

use rhapsody_reports::{Message, messages};
use std::fmt;
use std::time::Duration;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PeerError {
    /// The host is not among the known hosts.
    Unknown(String),
    /// No connection was established, for this reason, so the request was not sent.
    Unreachable(String),
    /// The connection was lost, for this reason. The host may have carried out the request.
    ConnectionLost(String),
    /// The host accepted the connection, but did not respond within this time.
    TimedOut(Duration),
    /// The host's certificate is not the pinned one.
    WrongCertificate,
    /// Like `WrongCertificate`, but during a login, with the pinned fingerprint and the one that the host presented.
    Changed { known: String, shown: String },
    /// The site's authorities refuse the certificate, or the pins cannot be read, for this reason.
    Untrusted(String),
    /// The host does not accept the token.
    NotAuthenticated,
    /// The user lacks the permission on that host.
    Denied,
    /// The request failed on that host, or could not be made or its response used, for this reason.
    Refused(String),
    /// An unexpected HTTP status.
    UnexpectedStatus(u16),
}

impl PeerError {
    /// Whether the host did not respond at all, as opposed to one that is up and refuses.
    pub fn is_silence(&self) -> bool {
        matches!(self, PeerError::Unreachable(_) | PeerError::ConnectionLost(_) | PeerError::TimedOut(_))
    }

    /// Builds the report's message. `request` names the request that failed.
    pub fn message(&self, request: &str) -> Message {
        match self {
            PeerError::Unknown(host) => messages::host_not_found_to_ask(host),
            PeerError::Unreachable(reason)
            | PeerError::ConnectionLost(reason)
            | PeerError::Untrusted(reason) => {
                messages::node_communication_error_unable_to_connect(request, reason)
            }
            PeerError::TimedOut(timeout) => {
                messages::node_communication_error_timed_out(request, timeout.as_secs())
            }
            PeerError::WrongCertificate => messages::node_communication_error_certificate(request),
            PeerError::Changed { known, shown } => messages::host_certificate_changed(known, shown),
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
