//! Finds out why a request has failed.
//!
//! The verifier's errors reach callers only as text, wrapped by the HTTP client. Two markers in that text identify them.

const WRONG_PIN: &str = "certificate is not the pinned one";
/// The reason for the refusal follows this marker.
const UNTRUSTED: &str = "untrusted: ";

/// The error that [`is_wrong_pin`] recognizes.
pub(crate) fn wrong_pin_error() -> rustls::Error {
    rustls::Error::General(WRONG_PIN.to_owned())
}

/// The error from which [`untrusted`] extracts `reason`.
pub(crate) fn untrusted_error(reason: String) -> rustls::Error {
    rustls::Error::General(format!("{UNTRUSTED}{reason}"))
}

/// The innermost cause of a failed request. The outer errors only repeat the address.
pub fn cause(error: &dyn std::error::Error) -> String {
    let mut innermost = error;
    while let Some(source) = innermost.source() {
        innermost = source;
    }
    innermost.to_string()
}

/// Whether the request failed because the certificate was not the pinned one.
pub fn is_wrong_pin(error: &dyn std::error::Error) -> bool {
    cause(error).contains(WRONG_PIN)
}

/// Why the authorities refused the certificate, if the request failed for that reason.
pub fn untrusted(error: &dyn std::error::Error) -> Option<String> {
    cause(error).split_once(UNTRUSTED).map(|(_, reason)| reason.to_owned())
}
