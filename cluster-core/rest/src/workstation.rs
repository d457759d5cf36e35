//! The requests with which the command line works from another machine.

use rhapsody_host::known_hosts::Host;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What a client needs to know to choose among several hosts.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[non_exhaustive]
pub struct HostSummary {
    /// `None` if the host is in no cluster.
    pub cluster_name: Option<String>,
    pub cluster_uuid: Option<String>,
    /// The addresses of all nodes in corosync.conf.
    pub addresses: Vec<String>,
    /// `None` if the cluster does not run on the host.
    pub quorate: Option<bool>,
    /// The caller has a token for some resources, and may not read the configuration.
    pub is_limited: bool,
}

/// A user's logins on hosts that are about to be added. It has no `Debug`, so that no token reaches a log.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Logins {
    pub hosts: BTreeMap<String, Host>,
    /// Also replace the tokens for the nodes of the present cluster, which a forced setup destroys.
    #[serde(default)]
    pub replace_nodes: bool,
}

/// Has an agent check its options. The response is the agent's output if it rejects them, or `None` if it cannot tell.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct ValidateOptions {
    pub agent: String,
    pub options: BTreeMap<String, String>,
}
