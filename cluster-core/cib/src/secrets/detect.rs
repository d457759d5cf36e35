//! Recognizes secrets, by the name of an option or by the form of its value.

use super::HIDDEN;
use std::ops::Range;

/// An option whose lower-case name contains one of these holds a secret.
const SECRET_NAME_PARTS: &[&str] = &[
    "passw",
    "passphrase",
    "secret",
    "credential",
    "community",
    "token",
    "apikey",
    "api_key",
    "authkey",
    "auth_key",
    "private_key",
    "accesskey",
    "access_key",
    "appkey",
    "applicationkey",
    "consumerkey",
    "bindpw",
    // Used by Redis.
    "requirepass",
    "masterauth",
    // The options of the SNMP alert agent can contain `-A PASSWORD`.
    "trap_options",
    // The key of an IPMI board.
    "hexadecimal_kg",
];

/// These match only whole words of a name, so that `bypass` is not a secret.
const SECRET_WORDS: &[&str] = &["pass", "pw", "pwd", "psk"];

/// The beginnings of the chats' paths, which are the same for all their webhooks.
const PUBLIC_PATHS: [&str; 3] = ["/hooks/", "/services/", "/api/webhooks/"];

/// Whether an option of this name holds a secret.
pub fn is_secret(name: &str) -> bool {
    let name = name.to_lowercase();
    SECRET_NAME_PARTS.iter().any(|part| name.contains(part))
        || name.split(['_', '-']).any(|word| SECRET_WORDS.contains(&word))
}

/// The range of `value` that is secret: all of it if the option's name says so, otherwise an embedded password. An
/// empty name stands for the recipient of an alert.
pub(super) fn secret_range(name: &str, value: &str) -> Option<Range<usize>> {
    if value.is_empty() {
        return None;
    }
    if is_secret(name) {
        return Some(0..value.len());
    }
    // A password and a path are hidden as one, together with the host between them.
    if name.is_empty() && value.contains("://") && value.ends_with(&format!(":{HIDDEN}")) {
        return Some(value.len() - HIDDEN.len()..value.len());
    }
    let password = embedded_password(value);
    let Some(key) = webhook_key(value).filter(|_| name.is_empty()) else { return password };
    match password {
        // Release 0.3.0 hides only the password, and its placeholder must never be stored.
        Some(password) if value[password.clone()] == *HIDDEN => Some(password),
        Some(password) => Some(password.start.min(key.start)..key.end),
        None => Some(key),
    }
}

pub(super) fn embedded_password(value: &str) -> Option<Range<usize>> {
    password_in_address(value).or_else(|| secrets_in_options(value))
}

/// The range of the path and the query of a web address. Whoever knows those of a webhook can post to it.
fn webhook_key(value: &str) -> Option<Range<usize>> {
    let (scheme, rest) = value.split_once("://")?;
    let path = &rest[rest.find(['/', '?'])?..];
    let key = PUBLIC_PATHS.iter().find_map(|public| path.strip_prefix(public)).unwrap_or(&path[1..]);
    let is_web = ["http", "https"].contains(&scheme.to_ascii_lowercase().as_str());
    (is_web && !key.is_empty()).then(|| value.len() - key.len()..value.len())
}

/// The range of the password in `https://user:password@host/path`.
fn password_in_address(value: &str) -> Option<Range<usize>> {
    let start = value.find("://")? + "://".len();
    let authority = value[start..].split(['/', '?', '#', ' ']).next().unwrap_or_default();
    let end = start + authority.rfind('@')?;
    let password = start + value[start..end].find(':')? + 1;
    (password < end).then_some(password..end)
}

/// The range from the first secret to the end of the last in `user=joe,password=x` or `host=db password='x y'`.
fn secrets_in_options(options: &str) -> Option<Range<usize>> {
    options
        .match_indices('=')
        .filter_map(|(equals_sign, _)| secret_option_at(options, equals_sign))
        .reduce(|first, next| first.start..first.end.max(next.end))
}

/// The range of the value behind the `=` at this index, if it is not empty and the name before it is a secret's.
fn secret_option_at(options: &str, equals_sign: usize) -> Option<Range<usize>> {
    const SEPARATORS: [char; 4] = [',', ' ', ';', '&'];
    let name =
        options[..equals_sign].rsplit(|c: char| !(c.is_alphanumeric() || c == '_' || c == '-')).next()?;
    if !is_secret(name) {
        return None;
    }
    let start = equals_sign + 1;
    let rest = &options[start..];
    let length = match rest.chars().next()? {
        // Both quotes belong to the value.
        quote @ ('\'' | '"') => rest[1..].find(quote).map(|inner_length| inner_length + 2),
        _ => rest.find(SEPARATORS),
    };
    let length = length.unwrap_or(rest.len());
    (length > 0).then_some(start..start + length)
}
