//! Words the ignored settings of all nodes for `cluster check` and the status.

use super::Ignored;
use rhapsody_cib::Cib;
use rhapsody_readiness::{Finding, acknowledged, warning};
use rhapsody_status::Warning;
use std::collections::BTreeMap;

const CODE: &str = "setting-ignored";

/// Each item, with the nodes that have it. They usually share their files, so one acknowledgement covers them all.
pub type OfNodes = BTreeMap<Ignored, Vec<String>>;

fn finding((item, nodes): (&Ignored, &Vec<String>)) -> Finding {
    warning(format!("{CODE}@{}", item.subject), format!("{} on {}", item.text, nodes.join(", ")), &item.fix)
}

pub fn findings(items: &OfNodes) -> Vec<Finding> {
    items.iter().map(finding).collect()
}

/// The items that are not acknowledged.
pub fn warnings(items: &OfNodes, cib: &Cib) -> Vec<Warning> {
    let acknowledged = acknowledged::all(cib);
    let open = items.keys().zip(findings(items));
    let open = open.filter(|(_, it)| !acknowledged.contains_key(&it.id) && !acknowledged.contains_key(CODE));
    open.map(|(item, Finding { id, text, .. })| Warning {
        code: if item.is_drop_in { "DROP_IN_IGNORED" } else { "SITE_SETTING_IGNORED" },
        text: format!(
            "{text}; {}. To accept it, run 'rhapsody cluster check acknowledge {id} REASON'",
            item.fix
        ),
    })
    .collect()
}
