//! `cluster cib-upgrade`: upgrades the CIB to the newest schema.

use crate::work::{Stop, Work};
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {}

/// Upgrades the CIB. Reports success also if it already has the newest schema.
pub fn run(work: &mut Work<'_>, _: Request) -> Result<(), Stop> {
    let old_configuration = configuration_xml(&work.cib);
    if work.upgrade() {
        // The upgrade has raised `admin_epoch` and restarted the epoch at 1. End with the same version as cibadmin,
        // for which a new schema name alone advances only `num_updates`.
        let mut version = work.cib.version();
        if configuration_xml(&work.cib) == old_configuration {
            version.epoch = 1;
            version.num_updates = 2;
        } else {
            version.epoch = 2;
            version.num_updates = 0;
        }
        work.set_exact_version(version);
    }
    work.report(Report::info(messages::cluster_cib_upgrade_successful()));
    Ok(())
}

fn configuration_xml(cib: &Cib) -> Option<String> {
    Some(cib.write(cib.child(cib.root(), "configuration")?))
}
