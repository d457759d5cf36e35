//! Requests that authenticate hosts to each other, with passwords, tokens and certificates. These types do not
//! implement `Debug`, so that no secret reaches a log.

use rhapsody_host::known_hosts::{Destination, Host};
use rhapsody_ops::work::ForceFlags;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Auth {
    pub hosts: BTreeMap<String, Credentials>,
    /// FORCE: a host may have another certificate than before.
    #[serde(default)]
    pub force_flags: ForceFlags,
}

#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Credentials {
    pub username: String,
    pub password: String,
    #[serde(default)]
    pub dest_list: Vec<Destination>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AuthToken {
    pub hosts: BTreeMap<String, Addresses>,
    pub token: String,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Addresses {
    #[serde(default)]
    pub dest_list: Vec<Destination>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Change {
    #[serde(default)]
    pub hosts_to_add: BTreeMap<String, Host>,
    #[serde(default)]
    pub hosts_to_remove: Vec<String>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Deauth {
    pub hosts: Vec<String>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PcsdStatus {
    #[serde(default)]
    pub nodes: Vec<String>,
}

/// A known host without its token.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Known {
    pub dest_list: Vec<Destination>,
    pub cert_sha256: Option<String>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DropTokens {
    /// The tokens to revoke. Empty: all.
    #[serde(default)]
    pub tokens: Vec<String>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AcceptToken {
    pub token: String,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CertKey {
    /// PEM.
    pub certificate: String,
    pub key: String,
    #[serde(default)]
    pub force_flags: ForceFlags,
}
