//! `cluster config uuid generate`: gives the cluster a new UUID.

use crate::conf::ConfWork;
use crate::work::{ForceFlags, Stop};
use rhapsody_reports::messages;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Request {
    /// `FORCE` allows replacing an existing UUID.
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// Sets `totem.cluster_uuid` to the UUID of the environment.
pub fn run(work: &mut ConfWork<'_>, request: Request) -> Result<(), Stop> {
    if work.conf.get("totem", "cluster_uuid").is_some() {
        work.reports.forceable(request.force_flags.force(), messages::cluster_uuid_already_set());
        work.reports.check()?;
    }
    work.conf.set("totem", "cluster_uuid", &work.env.uuid);
    Ok(())
}
