//! `rhapsody.configuration.get`: the whole configuration as data, which `config --output-format json`
//! prints and `plan` and `apply` read.

use crate::acl::{self, Acls};
use crate::alert::{self, Alerts};
use crate::defaults::{self, Defaults};
use crate::dto::{constraints::Constraints, levels::Levels, resources::Resources};
use crate::node::{self, attribute::Nodes};
use crate::property::{self, config::Properties};
use crate::tag::{self, Tags};
use crate::work::{Env, Nothing, Stop, Work};
use crate::{constraint, resource, stonith};
use rhapsody_cib::Cib;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The configuration of a cluster. An absent section is unspecified, which differs from an empty one.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Configuration {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub properties: Option<Properties>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource_defaults: Option<Defaults>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub operation_defaults: Option<Defaults>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nodes: Option<Nodes>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resources: Option<Resources>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fencing_levels: Option<Levels>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub constraints: Option<Constraints>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tags: Option<Tags>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub acls: Option<Acls>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub alerts: Option<Alerts>,
}

/// Reads all sections.
pub fn get(work: &mut Work<'_>, _request: Nothing) -> Result<Configuration, Stop> {
    Ok(Configuration {
        properties: Some(property::config::run(work, Default::default())?),
        resource_defaults: Some(defaults::resource_config(work, Default::default())?),
        operation_defaults: Some(defaults::operation_config(work, Default::default())?),
        nodes: Some(node::attribute::config(work, Default::default())?),
        resources: Some(resource::config::run(work, Default::default())?),
        fencing_levels: Some(stonith::level::config(work, Default::default())?),
        constraints: Some(constraint::config::run(work, Default::default())?),
        tags: Some(tag::config(work, Default::default())?),
        acls: Some(acl::config(work, Default::default())?),
        alerts: Some(alert::config(work, Default::default())?),
    })
}

/// As [`get`], for a caller that has the CIB. It avoids the JSON form, which takes several times the memory.
pub fn read(cib: &Cib, env: &Env<'_>) -> Result<Configuration, Stop> {
    get(&mut Work::new(cib.clone(), env), Nothing {})
}
