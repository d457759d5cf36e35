//! `cluster cib-upgrade`: upgrades the CIB to the newest schema.

use crate::work::{Stop, Work};
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {}

pub fn run(work: &mut Work<'_>, _: Request) -> Result<(), Stop> {
    let before = configuration_xml(&work.cib);
    if work.upgrade() {
        // Set the version as cibadmin does, for which a new schema name alone is not a configuration change.
        let mut version = work.cib.version();
        let is_unchanged = before == configuration_xml(&work.cib);
        (version.epoch, version.num_updates) = if is_unchanged { (1, 2) } else { (2, 0) };
        work.set_exact_version(version);
    }
    work.report(Report::info(messages::cluster_cib_upgrade_successful()));
    Ok(())
}

fn configuration_xml(cib: &Cib) -> Option<String> {
    Some(cib.write(cib.child(cib.root(), "configuration")?))
}
