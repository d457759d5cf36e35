//! `cluster cib-upgrade`: the CIB in the words of the newest schema.

use crate::work::{Stop, Work};
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {}

pub fn run(work: &mut Work<'_>, _: Request) -> Result<(), Stop> {
    let before = configuration(&work.cib);
    if work.upgrade() {
        // As cibadmin counts: the name of the schema alone is no change of the configuration.
        let mut version = work.cib.version();
        let same = before == configuration(&work.cib);
        (version.epoch, version.num_updates) = if same { (1, 2) } else { (2, 0) };
        work.set_exact_version(version);
    }
    work.report(Report::info(messages::cluster_cib_upgrade_successful()));
    Ok(())
}

fn configuration(cib: &Cib) -> Option<String> {
    Some(cib.write(cib.child(cib.root(), "configuration")?))
}
