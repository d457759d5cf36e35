//! Finds IP addresses that would stay behind when a promoted instance moves.

use crate::agents::is_address;
use crate::baseline::Baseline;
use crate::connected::{ConnectedSets, SetId};
use crate::constraints;
use rhapsody_cib::Cib;
use rhapsody_cib::constraints::locations;
use rhapsody_reports::conditions::{Advice, Condition, Kind};
use rhapsody_scheduler::config::{Config, ResourceIdx};
use std::collections::BTreeSet;

/// Reports each IP address that is probably meant to follow a promoted instance, but is not configured to.
///
/// That is the case if all of these hold:
/// - The address is not cloned.
/// - No constraint or group connects it to anything but other addresses, and no rule on a node attribute places it.
/// - It runs on the node of a promoted instance that is not connected to any address.
pub fn findings(base: &Baseline) -> Vec<Condition> {
    let config = &base.state.cluster.config;
    let sets = ConnectedSets::new(&base.cib, config);
    let set_of = |primitive: ResourceIdx| sets.containing(&config[primitive].name);
    let service_of = |primitive: ResourceIdx| base.services.get(config[primitive].name.as_str());
    let (addresses, others): (Vec<_>, Vec<_>) =
        config.units().partition(|&primitive| config[primitive].agent().is_some_and(is_address));
    let sets_with_address: BTreeSet<_> = addresses.iter().copied().map(set_of).collect();
    // The sets in which an address has something to follow: another kind of resource, or a rule.
    let tied_sets: BTreeSet<_> =
        others.iter().copied().map(set_of).chain(sets_with_rule(&base.cib, &sets)).collect();
    let mut findings = Vec::new();
    for address in addresses {
        if config.clone_of(address).is_some() || tied_sets.contains(&set_of(address)) {
            continue;
        }
        let Some(node) = service_of(address).and_then(|service| service.nodes.first()) else { continue };
        let primary = others.iter().copied().find(|&primitive| {
            service_of(primitive).is_some_and(|service| service.promoted.contains(node))
                && !sets_with_address.contains(&set_of(primitive))
        });
        findings.extend(primary.map(|primary| untied_address_warning(config, address, primary, node)));
    }
    findings
}

/// The sets with a rule that tests a node attribute. The agent of a primary may set that attribute, so that an address
/// follows it without a colocation.
fn sets_with_rule(cib: &Cib, sets: &ConnectedSets) -> Vec<Option<SetId>> {
    let with_rule =
        locations(cib).filter(|location| constraints::rule_attributes(*location).next().is_some());
    with_rule.map(|location| sets.containing(location.resource()?)).collect()
}

fn untied_address_warning(
    config: &Config,
    address: ResourceIdx,
    primary: ResourceIdx,
    node: &str,
) -> Condition {
    let top = |primitive: ResourceIdx| &config[config.outermost(primitive)].name;
    let (id, primary_id) = (&config[address].name, &config[primary].name);
    let text =
        format!("{id} is with the promoted {primary_id} on {node} only by chance, and would not follow it");
    let line = format!("rhapsody constraint colocation add {} with Promoted {}", top(address), top(primary));
    Kind::AddressNotTied.says(text).of(id).fix(Advice::bare(line))
}
