//! The requests with which the command line works from another machine.

pub mod newest;

use rhapsody_host::known_hosts::Host;
use rhapsody_reports::core::Quorum;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What a client needs to know to choose among several hosts.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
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
    /// False for a pcsd that is too old to be used.
    pub is_complete: bool,
    /// The names of all nodes in corosync.conf.
    pub nodes: Vec<String>,
    /// Which of them the host is, if it can tell.
    pub node: Option<String>,
    pub conf_version: u64,
    /// The digest of corosync.conf without its version.
    pub conf_digest: String,
    /// Each of two nodes can have quorum alone.
    pub is_two_node: bool,
    /// The number of the host's view, and the sorted ids of its members.
    pub view: Option<(u64, Vec<u32>)>,
    /// The engine is not stopped, but does not answer or runs only in part.
    pub is_stalled: bool,
    /// The stored CIB of a node without quorum, or the reason why it cannot be read.
    pub stored: Option<Result<StoredCopy, String>>,
    /// When the caller's login ends, in seconds since 1970. 0 means never.
    pub login_expires: Option<u64>,
    /// The random id of the pcsd process, which no copy of the machine's disk has.
    pub instance: Option<String>,
    /// The version of the pcsd. `None` for one that is too old to be used.
    pub release: Option<String>,
    /// The node is stopped, and its `cib.xml` has a change that a start would not use.
    pub has_edited_file: bool,
}

/// A host with its summary.
#[derive(Debug, Clone)]
pub struct Answer {
    pub host: String,
    pub summary: HostSummary,
}

impl Answer {
    /// The stored CIB of a host without quorum, or why it is unknown. A host outside any cluster may have none.
    pub fn copy(&self) -> Result<Option<&StoredCopy>, String> {
        let host = &self.host;
        match &self.summary.stored {
            Some(Ok(copy)) => Ok(Some(copy)),
            Some(Err(reason)) => Err(format!("the configuration of {host} cannot be compared: {reason}")),
            None if self.summary.cluster_name.is_none() => Ok(None),
            None => Err(format!("{host} does not show you its configuration")),
        }
    }
}

/// For each node of corosync.conf, the [`HostSummary::instance`] that a host finds there, if any.
pub type PeerInstances = BTreeMap<String, Option<String>>;

impl HostSummary {
    pub fn set_quorum(&mut self, quorum: &Quorum) {
        let mut members: Vec<u32> = quorum.members.iter().map(|member| member.id).collect();
        // A quorum device is listed with the id 0, and only where it is registered.
        members.retain(|id| *id != 0);
        members.sort_unstable();
        (self.quorate, self.view) = (Some(quorum.quorate), Some((quorum.view, members)));
    }
}

/// What ranks the CIB of a stopped node. The default stands for a node that has none.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StoredCopy {
    /// The digest of the configuration section.
    pub digest: String,
    /// The `admin_epoch` and the `epoch`.
    pub version: (u64, u64),
    pub has_resources: bool,
    /// The embedded core's record of the copy's ancestors and last quorum, as JSON.
    pub history: Option<String>,
}

/// A user's logins on hosts that are about to be added. It has no `Debug`, so that no token reaches a log.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Logins {
    pub hosts: BTreeMap<String, Host>,
    /// Also replace the tokens for the nodes of the present cluster, which a forced setup destroys.
    #[serde(default)]
    pub replace_nodes: bool,
}

/// Has an agent check its options. The response is the agent's output if it rejects them, or `None` if it cannot tell.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ValidateOptions {
    pub agent: String,
    pub options: BTreeMap<String, String>,
}
