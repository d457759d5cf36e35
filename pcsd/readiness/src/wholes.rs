//! Groups primitives into what an administrator calls a service: a top-level resource with its addresses, mounts and
//! checks.

use crate::agents::{is_address, is_mount};
use crate::{checks, services};
use rhapsody_cib::{Cib, Score, constraints};
use rhapsody_scheduler::config::{Config, ResourceIdx};
use std::collections::{BTreeMap, BTreeSet};

/// The name of the service of each primitive. A clone is named after what it clones.
pub fn service_names(cib: &Cib, config: &Config) -> BTreeMap<String, String> {
    let top_of = |id: &str| config.resource_or_instance(id).map(|found| config.outermost(found));
    let is_accessory =
        |primitive: ResourceIdx| config[primitive].agent().is_some_and(|it| is_address(it) || is_mount(it));
    let main: BTreeSet<ResourceIdx> =
        config.units().filter(|&it| !is_accessory(it)).map(|it| config.outermost(it)).collect();

    let mut owners: BTreeMap<ResourceIdx, ResourceIdx> = BTreeMap::new();
    for colocation in constraints::colocations(cib) {
        let is_together = colocation.score().and_then(Score::parse).is_some_and(|score| score.0 > 0);
        let tops = colocation.resources().filter_map(top_of);
        let (mains, accessories): (Vec<_>, Vec<_>) = tops.partition(|top| main.contains(top));
        if let Some(&owner) = mains.first().filter(|_| is_together) {
            accessories.into_iter().for_each(|top| _ = owners.entry(top).or_insert(owner));
        }
    }
    let checked: BTreeMap<&str, ResourceIdx> = checks::checks(cib)
        .filter_map(|(id, check)| Some((id, top_of(checks::service_of(cib, check)?)?)))
        .collect();

    let entry = |primitive: ResourceIdx| {
        let id = services::name(config, primitive)?;
        let top = checked.get(id).copied().unwrap_or(config.outermost(primitive));
        let top = owners.get(&top).copied().unwrap_or(top);
        let cloned = config[top]
            .children
            .first()
            .filter(|&&child| config.clone_of(child).is_some() && config.bundle_of(child).is_none());
        Some((id.to_owned(), config[cloned.copied().unwrap_or(top)].name.to_string()))
    };
    config.units().filter_map(entry).collect()
}

/// Whether another node has to start or promote the primitive when its node is lost.
pub fn is_taken_over(config: &Config, primitive: ResourceIdx) -> bool {
    config.bundle_of(primitive).is_none()
        && (config.clone_of(primitive).is_none() || config.is_promotable(primitive))
}
