//! `property config` and `property describe`: read the cluster properties and their metadata.

use crate::dto::nvset::{self, Nvset};
use crate::sections;
use crate::work::{Nothing, Stop, Work};
use rhapsody_agents_catalog::{Described, Parameter};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Request {
    /// Accepted for compatibility with pcs's API, and ignored.
    pub evaluate_expired: bool,
}

/// The configured cluster properties.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Properties {
    /// One entry for each `cluster_property_set`.
    pub nvsets: Vec<Nvset>,
}

/// `property config`: reads all sets of cluster properties.
pub fn run(work: &mut Work<'_>, _request: Request) -> Result<Properties, Stop> {
    let section = sections::get(&work.cib, "crm_config");
    let nvsets =
        section.map(|section| nvset::all(&work.cib, section, "cluster_property_set")).unwrap_or_default();
    Ok(Properties { nvsets })
}

/// The descriptions of all cluster properties.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Metadata {
    pub properties_metadata: Vec<Parameter>,
    /// The names of the properties that the cluster writes itself.
    pub readonly_properties: Vec<String>,
}

/// Properties that the cluster writes itself.
pub const READONLY: &[&str] =
    &["cluster-infrastructure", "cluster-name", "dc-version", "have-watchdog", "last-lrm-refresh"];

/// `property describe` and `property defaults`: the type, default and description of each property.
pub fn metadata(work: &mut Work<'_>, _request: Nothing) -> Result<Metadata, Stop> {
    let described = work.env.agents.described(Described::ClusterProperties);
    Ok(Metadata {
        properties_metadata: described.parameters.clone(),
        readonly_properties: READONLY.iter().map(|name| (*name).to_owned()).collect(),
    })
}
