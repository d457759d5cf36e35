//! Types that both engines return, and that pcsd passes on to its clients.

use crate::core::Member;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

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

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Members {
    pub view: u64,
    pub dc: Option<String>,
    pub local: String,
    pub members: Vec<Member>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Checkpoint {
    pub number: u64,
    /// When it was written, in seconds since 1970.
    pub written: u64,
}
