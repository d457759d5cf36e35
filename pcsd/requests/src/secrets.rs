//! Parameters whose values are kept in files on the nodes, and not in the CIB.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Identifies a secret parameter of a resource.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SecretName {
    pub resource: String,
    pub parameter: String,
}

/// Stores a parameter's value on the nodes, and puts a placeholder into the CIB.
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

/// Deletes a secret parameter from the nodes and from the CIB.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteSecret {
    pub resource: String,
    pub parameter: String,
    /// Neither read nor change the CIB.
    #[serde(default)]
    pub files_only: bool,
}

/// One version of a secret, as nodes exchange it.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct SecretRecord {
    pub name: SecretName,
    /// Of two records for the same secret, the one with the higher version wins.
    pub version: u64,
    /// Null if the secret was deleted.
    pub value: Option<String>,
}

/// The secrets of one node, as nodes exchange them.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct SecretRecords {
    pub records: Vec<SecretRecord>,
    /// The names of all secrets that the sender has, including those that were not written through pcsd.
    pub present: Vec<SecretName>,
}
