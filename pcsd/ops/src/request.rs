//! Types that the requests of many operations share.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The request of an operation that needs none.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Nothing {}

/// Force flags as pcs's commands take them, such as `["FORCE"]`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct ForceFlags(pub Vec<String>);

impl ForceFlags {
    /// With this flag, a restore or a push takes DRBD's bars and the agents' records from its file. `FORCE` does not.
    pub const DATA_RESTORED: &str = "DATA_RESTORED";

    /// Whether the flags have [`ForceFlags::DATA_RESTORED`].
    pub fn is_data_restored(&self) -> bool {
        self.contains(Self::DATA_RESTORED)
    }

    /// Whether forceable errors become warnings, as with `--force`.
    pub fn force(&self) -> bool {
        self.contains("FORCE")
    }

    /// Whether unreachable nodes are skipped, as with `--skip-offline`.
    pub fn skip_offline(&self) -> bool {
        self.contains("SKIP_OFFLINE_NODES")
    }

    fn contains(&self, name: &str) -> bool {
        self.0.iter().any(|flag| flag == name)
    }
}

impl From<Vec<&'static str>> for ForceFlags {
    fn from(flags: Vec<&'static str>) -> Self {
        ForceFlags(flags.into_iter().map(str::to_owned).collect())
    }
}
