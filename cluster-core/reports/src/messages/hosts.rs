//! Messages about other hosts: known hosts, authentication, and failed requests.

use super::join::HOW_TO_TAKE_BACK;
use super::{plural, prefixed_reason, quoted_in_order, reason_only};
use crate::Message;
use crate::code;
use std::fmt::Display;

// Known hosts.

pub fn unable_to_read_known_hosts(reason: impl Display) -> Message {
    reason_only(code::UNABLE_TO_READ_KNOWN_HOSTS, reason)
}

pub fn unable_to_save_known_hosts(reason: impl Display) -> Message {
    reason_only(code::UNABLE_TO_SAVE_KNOWN_HOSTS, reason)
}

/// One node did not receive the update and keeps its previous list of known hosts.
pub fn unable_to_synchronize_known_hosts(reason: impl Display) -> Message {
    prefixed_reason(
        code::UNABLE_TO_SYNCHRONIZE_KNOWN_HOSTS,
        "the known hosts were not sent to this node: ",
        reason,
    )
}

pub fn host_not_found(hosts: &[&str]) -> Message {
    let text = format!(
        "Host{} {} {} not known to this host; run 'rhapsody host auth {}' first",
        plural(hosts.len(), "", "s"),
        quoted_in_order(hosts),
        plural(hosts.len(), "is", "are"),
        hosts.join(" ")
    );
    Message::new(code::HOST_NOT_FOUND, text).with("host_list", hosts)
}

/// The hosts to deauthenticate are not known.
pub fn host_not_found_to_deauth(hosts: &[&str], known: &[&str]) -> Message {
    let text =
        format!("Following hosts are not known: {}; known are: {}", hosts.join(", "), known.join(", "));
    Message::new(code::HOST_NOT_FOUND, text).with("host_list", hosts).with("known", known)
}

/// Nodes of the two disaster-recovery sites are not known.
pub fn host_not_found_of_sites(hosts: &[&str]) -> Message {
    let names = hosts.join(", ");
    let text = format!("this host is not authenticated to: {names}; run 'rhapsody host auth' for them");
    Message::new(code::HOST_NOT_FOUND, text).with("host_list", hosts)
}

/// The target of a request is not known.
pub fn host_not_found_to_ask(host: &str) -> Message {
    let text = format!("this host is not authenticated to it; run 'rhapsody host auth {host}'");
    Message::new(code::HOST_NOT_FOUND, text).with("host_list", [host])
}

pub fn none_host_found() -> Message {
    Message::new(code::NONE_HOST_FOUND, "None of the hosts is authenticated")
}

// Authentication.

/// The request names no host, or more than `max`.
pub fn invalid_hosts(max: usize) -> Message {
    let text = format!("name between 1 and {max} hosts to authenticate");
    Message::new(code::INVALID_HOSTS, text).with("max", max)
}

pub fn authorization_successful() -> Message {
    Message::new(code::AUTHORIZATION_SUCCESSFUL, "Authorized")
}

pub fn incorrect_credentials() -> Message {
    Message::new(code::INCORRECT_CREDENTIALS, "Username and/or password is incorrect")
}

/// `known` is the fingerprint that was stored, and `shown` is that of the certificate which the host presents now.
pub fn host_certificate_changed(known: &str, shown: &str) -> Message {
    let text = format!(
        "its certificate has changed, so the password was not sent\n  before: {known}\n  now:    \
         {shown}\nCompare the second with what 'openssl x509 -noout -fingerprint -sha256 -in \
         /var/lib/rhapsody/pcsd/pcsd.crt' prints on that host; if it is the same, repeat the command with \
         --force; {HOW_TO_TAKE_BACK}"
    );
    Message::new(code::HOST_CERTIFICATE_CHANGED, text).with("known", known).with("shown", shown)
}

pub fn invalid_token(min: usize, max: usize) -> Message {
    let text = format!("a token has {min} to {max} printable characters, no spaces and no ';'");
    Message::new(code::INVALID_TOKEN, text).with("min_length", min).with("max_length", max)
}

pub fn token_not_found(tokens: &[String]) -> Message {
    let text = format!("Following tokens were not found: '{}'", tokens.join("', '"));
    Message::new(code::TOKEN_NOT_FOUND, text).with("tokens", tokens)
}

pub fn unable_to_save_tokens(reason: impl Display) -> Message {
    reason_only(code::UNABLE_TO_SAVE_TOKENS, reason)
}

// Certificates of pcsd.

pub fn certificate_already_exists() -> Message {
    Message::new(code::CERTIFICATE_ALREADY_EXISTS, "certificate and/or key already exists")
}

pub fn invalid_certificate(reason: impl Display) -> Message {
    reason_only(code::INVALID_CERTIFICATE, reason)
}

pub fn pcsd_ssl_cert_and_key_set_success() -> Message {
    Message::new(code::PCSD_SSL_CERT_AND_KEY_SET_SUCCESS, "Success")
}

pub fn pcsd_certificate_changed() -> Message {
    let text =
        "hosts and users outside of this cluster that know the old certificate must run 'host auth' again";
    Message::new(code::PCSD_CERTIFICATE_CHANGED, text)
}

// Failed requests. `command` is the name of the request, and "it" in a text is the node of the report.

pub fn node_communication_error_unable_to_connect(command: &str, reason: &str) -> Message {
    prefixed_reason(code::NODE_COMMUNICATION_ERROR_UNABLE_TO_CONNECT, "cannot connect: ", reason)
        .with("command", command)
}

pub fn node_communication_error_timed_out(command: &str, seconds: u64) -> Message {
    let reason = format!("no answer within {seconds} s");
    reason_only(code::NODE_COMMUNICATION_ERROR_TIMED_OUT, reason).with("command", command)
}

pub fn node_communication_error_not_authorized(command: &str) -> Message {
    let reason = "it does not accept our token; run 'rhapsody host auth' for it again";
    reason_only(code::NODE_COMMUNICATION_ERROR_NOT_AUTHORIZED, reason).with("command", command)
}

pub fn node_communication_error_permission_denied(command: &str) -> Message {
    reason_only(code::NODE_COMMUNICATION_ERROR_PERMISSION_DENIED, "permission denied")
        .with("command", command)
}

/// The node responded that the request failed there.
pub fn node_communication_command_unsuccessful(command: &str, reason: &str) -> Message {
    reason_only(code::NODE_COMMUNICATION_COMMAND_UNSUCCESSFUL, reason.trim()).with("command", command)
}

/// The certificate of the host is not the pinned one.
pub fn node_communication_error_certificate(command: &str) -> Message {
    let reason = format!(
        "its certificate is not the one seen at 'host auth', so it was reinstalled or another machine answers at \
         its address; {HOW_TO_TAKE_BACK}, and run 'rhapsody host auth' again for any other host"
    );
    reason_only(code::NODE_COMMUNICATION_ERROR, reason).with("command", command)
}

pub fn node_communication_error_http(command: &str, status: u16) -> Message {
    reason_only(code::NODE_COMMUNICATION_ERROR, format!("unexpected answer (HTTP {status})"))
        .with("command", command)
        .with("status", status)
}

pub fn invalid_response_format(request: &str) -> Message {
    Message::new(code::INVALID_RESPONSE_FORMAT, format!("unexpected answer to {request}"))
        .with("command", request)
}
