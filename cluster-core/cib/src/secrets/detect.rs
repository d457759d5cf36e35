//! Decides what is secret, by the name of an option and by the form of its value.

use super::HIDDEN;
use super::passwords::{self, Text};
use std::ops::Range;

/// An option whose lower-case name contains one of these holds a secret. A `-` counts as a `_`.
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
    "passcode",
    "dbpass",
    "bindpw",
    "rootpw",
    // Galera's `wsrep_sst_auth` has a user and a password.
    "sst_auth",
    // Used by Redis and Valkey.
    "requirepass",
    "masterauth",
    "primaryauth",
    "rediscli_auth",
    "valkeycli_auth",
    // The key of a RabbitMQ cluster.
    "erlang_cookie",
    // The options of the SNMP alert agent can contain `-A PASSWORD`.
    "trap_options",
    // The key of an IPMI board.
    "hexadecimal_kg",
];

/// These match only whole words of a name, so that `bypass` is not a secret.
const SECRET_WORDS: &[&str] = &["pass", "pw", "pwd", "psk"];

/// The beginnings of the chats' paths, which are the same for all their webhooks.
const PUBLIC_PATHS: [&str; 3] = ["/hooks/", "/services/", "/api/webhooks/"];

/// These parts of an address show a webhook, also where it is not the recipient of an alert. None is
/// part of the key, so a masked address still has it.
const WEBHOOK_MARKS: [&str; 5] =
    ["/hooks/", "/api/webhooks/", "://hooks.", ".webhook.office.com/", "://api.telegram.org/"];

/// The parameter of a health check that has a command line.
const COMMAND: &str = "command";

/// A shorter key in an address may be an ordinary word.
pub(super) const KEY_BYTES_MIN: usize = 12;

/// The beginnings of the names of the node attributes that the cluster maintains. The rest of such a name is an id.
const OWN_PREFIXES: [&str; 5] = ["#", "rhapsody-", "fail-count-", "last-failure-", "passes-"];

/// The one for whom a value is masked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Audience {
    /// A user who may only read, a report, or the log. They do not get the arguments of a command either, because a
    /// password among those need not look like one.
    Reader,
    /// A user who may write, where an output may be seen by others: on a screen, or in the log of a pipeline.
    Writer,
}

/// A secret part of a value.
pub(super) struct Secret {
    pub range: Range<usize>,
    /// It may be ordinary words, so other texts are scrubbed only of the whole value.
    pub may_be_ordinary: bool,
}

impl From<Range<usize>> for Secret {
    fn from(range: Range<usize>) -> Secret {
        Secret { range, may_be_ordinary: false }
    }
}

/// Whether an option of this name holds a secret.
pub fn is_secret(name: &str) -> bool {
    let name = name.to_lowercase().replace('-', "_");
    SECRET_NAME_PARTS.iter().any(|part| name.contains(part))
        || name.split('_').any(|word| SECRET_WORDS.contains(&word))
}

/// The secret parts of an option's value, which may overlap. An empty name stands for the recipient of an alert.
pub(super) fn secrets_in(name: &str, value: &str, audience: Audience) -> Vec<Secret> {
    if value.is_empty() {
        return Vec::new();
    }
    if is_own(name) {
        return passwords::find(value, Text::Record).into_iter().map(Secret::from).collect();
    }
    if is_secret_as_a_whole(name, value) {
        return vec![(0..value.len()).into()];
    }
    if name.is_empty() {
        return secrets_of_recipient(value);
    }
    let passwords = passwords::find(value, Text::Value).into_iter().map(Secret::from);
    let arguments = (name == COMMAND && audience == Audience::Reader).then(|| arguments(value)).flatten();
    let arguments = arguments.map(|range| Secret { range, may_be_ordinary: true });
    let of_user = passwords::is_user(name).then(|| passwords::after_user(value)).flatten();
    let of_user = of_user.map(|start| Secret::from(start..value.len()));
    passwords.chain(arguments).chain(of_user).chain(webhook_keys(value)).collect()
}

/// The keys of the webhooks among the words of a value.
fn webhook_keys(value: &str) -> impl Iterator<Item = Secret> {
    value.match_indices("http").filter_map(|(start, _)| {
        let address = value[start..].split([' ', '"', '\'']).next()?;
        let key = webhook_key(address)?;
        WEBHOOK_MARKS.iter().find(|mark| address[..key.start].contains(**mark))?;
        Some(Secret { may_be_ordinary: key.len() < KEY_BYTES_MIN, range: start + key.start..start + key.end })
    })
}

pub(super) fn is_secret_as_a_whole(name: &str, value: &str) -> bool {
    is_secret(name) && !is_own(name) && !is_promotion_score(name, value)
}

fn is_own(name: &str) -> bool {
    OWN_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

/// `master-ID` is the score of a resource whose id may have a word such as `token`.
fn is_promotion_score(name: &str, value: &str) -> bool {
    let is_score = value.parse::<i32>().is_ok() || value.trim_start_matches(['+', '-']) == "INFINITY";
    let is_password = ["password", "passwd"].iter().chain(SECRET_WORDS).any(|word| name.ends_with(word));
    name.starts_with("master-") && is_score && !is_password
}

/// All of a command line but its program. A line that begins with a variable has no such word.
fn arguments(line: &str) -> Option<Range<usize>> {
    let first = line.split_whitespace().next()?;
    let rest = if first.contains('=') || first == HIDDEN {
        line
    } else {
        line.trim_start()[first.len()..].trim_start()
    };
    (!rest.is_empty()).then_some(line.len() - rest.len()..line.len())
}

fn secrets_of_recipient(value: &str) -> Vec<Secret> {
    // A password and a path are hidden as one, together with the host between them.
    if value.contains("://") && value.ends_with(&format!(":{HIDDEN}")) {
        return vec![(value.len() - HIDDEN.len()..value.len()).into()];
    }
    let passwords = passwords::find(value, Text::Value);
    // A token in the user's place is hidden by itself.
    let first = passwords.iter().filter(|it| !value[..it.start].ends_with("://")).min_by_key(|it| it.start);
    let key = match (webhook_key(value), first) {
        // Release 0.3.0 hides only the password, and its placeholder must never be stored.
        (Some(key), Some(first)) if first.start < key.start && value[first.clone()] == *HIDDEN => None,
        (Some(key), Some(first)) => Some((first.start.min(key.start)..key.end).into()),
        (Some(key), None) => Some(Secret { may_be_ordinary: key.len() < KEY_BYTES_MIN, range: key }),
        (None, _) => None,
    };
    passwords.into_iter().map(Secret::from).chain(key).collect()
}

/// The range of the path and the query of a web address. Whoever knows those of a webhook can post to it.
fn webhook_key(value: &str) -> Option<Range<usize>> {
    let (scheme, rest) = value.split_once("://")?;
    let path = &rest[rest.find(['/', '?'])?..];
    let key = PUBLIC_PATHS.iter().find_map(|public| path.strip_prefix(public)).unwrap_or(&path[1..]);
    let is_web = ["http", "https"].contains(&scheme.to_ascii_lowercase().as_str());
    (is_web && !key.is_empty()).then(|| value.len() - key.len()..value.len())
}
