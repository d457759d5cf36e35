//! `resource config`: all resources as data.

use crate::dto::resources::{self, Resources};
use crate::work::{Stop, Work};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Request {}

/// Reads the configuration of all resources.
pub fn run(work: &mut Work<'_>, _request: Request) -> Result<Resources, Stop> {
    Ok(resources::read(&work.cib))
}
