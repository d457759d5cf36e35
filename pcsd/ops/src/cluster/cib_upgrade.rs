//! `cluster cib-upgrade`: upgrades the CIB to the newest schema.

use crate::work::{Stop, Work};
use rhapsody_cib::Cib;
use rhapsody_reports::{Report, messages};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {}

/// Upgrades the CIB. Reports success also if it already has the newest schema.
pub fn run(work: &mut Work<'_>, _: Request) -> Result<(), Stop> {
    let old_configuration = configuration_xml(&work.cib);
    if work.upgrade() {
        // `upgrade` has incremented `admin_epoch`, and reset `epoch` to 1 and `num_updates` to 0. The version is
        // now set to the one that `cibadmin --upgrade` ends with, which depends on what the upgrade changed.
        let mut version = work.cib.version();
        if configuration_xml(&work.cib) == old_configuration {
            // Only the name of the schema changed. cibadmin counts that in `num_updates`, not in `epoch`.
            version.epoch = 1;
            version.num_updates = 2;
        } else {
            // The configuration was rewritten, which starts the next epoch.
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
