//! Parameters whose values are kept in files on the nodes, and not in the CIB.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SecretName {
    pub resource: String,
    pub parameter: String,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetSecret {
    pub resource: String,
    pub parameter: String,
    pub value: String,
    /// Neither read nor change the CIB.
    #[serde(default)]
    pub files_only: bool,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteSecret {
    pub resource: String,
    pub parameter: String,
    /// Neither read nor change the CIB.
    #[serde(default)]
    pub files_only: bool,
}

/// Between nodes.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct SecretRecord {
    pub name: SecretName,
    /// The higher one wins.
    pub version: u64,
    /// `None`: it was deleted.
    pub value: Option<String>,
}

/// Between nodes.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct SecretRecords {
    pub records: Vec<SecretRecord>,
    /// All secrets that the sender has, also those that were written by other means.
    pub present: Vec<SecretName>,
}
