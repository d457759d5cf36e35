//! Which engine runs the cluster.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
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
