//! Types that both engines return, and that pcsd passes on to its clients.

use crate::core::Member;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// The software that runs the cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum EngineKind {
    /// Rhapsody's own core.
    #[default]
    Embedded,
    /// Corosync and Pacemaker.
    Pacemaker,
}

impl fmt::Display for EngineKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            EngineKind::Embedded => "embedded",
            EngineKind::Pacemaker => "pacemaker",
        })
    }
}

impl FromStr for EngineKind {
    type Err = String;

    fn from_str(name: &str) -> Result<EngineKind, String> {
        match name {
            "embedded" => Ok(EngineKind::Embedded),
            "pacemaker" => Ok(EngineKind::Pacemaker),
            _ => Err(format!("'{name}' is not an engine, use 'embedded' or 'pacemaker'")),
        }
    }
}

/// The membership of the cluster, as one node sees it.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Members {
    /// Identifies the membership.
    pub view: u64,
    /// The name of the designated controller, if there is one.
    pub dc: Option<String>,
    /// The name of the node that responded.
    pub local: String,
    /// All nodes of the cluster, including those that are offline.
    pub members: Vec<Member>,
}

/// A stored earlier version of the configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Checkpoint {
    /// The number by which commands address it.
    pub number: u64,
    /// When it was written, in seconds since 1970.
    pub written: u64,
}
