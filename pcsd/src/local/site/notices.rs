//! Words the ignored settings of all nodes for `cluster check` and the status.

use super::Ignored;
use rhapsody_cib::Cib;
use rhapsody_readiness::acknowledged;
use rhapsody_reports::conditions::{Advice, Condition, Kind};
use std::collections::BTreeMap;

/// Each item, with the nodes that have it. They usually share their files, so one acknowledgement covers them all.
pub type OfNodes = BTreeMap<Ignored, Vec<String>>;

pub fn condition((item, nodes): (&Ignored, &Vec<String>)) -> Condition {
    let kind = match item {
        Ignored { is_missing: true, .. } => Kind::SiteFileMissing,
        Ignored { is_drop_in: true, .. } => Kind::DropInIgnored,
        _ => Kind::SiteSettingIgnored,
    };
    let found = kind.says(format!("{} on {}", item.text, nodes.join(", "))).item(&item.subject).on_all(nodes);
    let accept = format!("rhapsody cluster check acknowledge {} REASON", found.id());
    found.fix(&item.fix).sequel(Advice::after(format!("; {}. To accept it, run", item.fix), accept))
}

/// The items that are not acknowledged.
pub fn warnings(items: &OfNodes, cib: &Cib) -> Vec<Condition> {
    let accepted = acknowledged::all(cib);
    items.iter().map(condition).filter(|it| it.acknowledgement(&accepted).is_none()).collect()
}
