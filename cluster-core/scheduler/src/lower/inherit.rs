//! Passes affinities that name a collection, or a member of one, on to the primitives that they affect.

use super::{Affinity, AffinityIdx, Item, Members, Shape, Source};
use crate::Cluster;
use crate::config::{Config, Kind, ResourceIdx};
use std::cmp::Reverse;

/// Fills in the primaries and dependents of all items.
pub fn link(cluster: &Cluster, affinities: &[Affinity], items: &mut [Item]) {
    let config = &cluster.config;
    link_named_resources(config, affinities, items);
    // Parents come first, so that a cloned group has its clone's affinities before it hands them on.
    for rsc in config.resource_indices() {
        match &items[rsc.index()].shape {
            Shape::Unit => {}
            Shape::Copies(copies) => {
                let instances: Vec<ResourceIdx> =
                    copies.instances.iter().map(|instance| instance.seat).collect();
                pass_to_instances(rsc, &instances, items);
            }
            Shape::Members(group) => {
                let group = Members::clone(group);
                pass_to_members(cluster, affinities, rsc, &group, items);
            }
        }
    }
}

fn lookup(affinities: &[Affinity], index: AffinityIdx) -> &Affinity {
    &affinities[index.0 as usize]
}

/// Lists each affinity for the two resources that it names. Of those that sort equally, the later one comes first.
fn link_named_resources(config: &Config, affinities: &[Affinity], items: &mut [Item]) {
    for (index, affinity) in (0..).map(AffinityIdx).zip(affinities) {
        items[affinity.dependent.index()].primaries.push(index);
        items[affinity.primary.index()].dependents.push(index);
    }
    for item in items {
        item.primaries
            .sort_by_key(|&index| (sort_key(config, lookup(affinities, index).primary), Reverse(index.0)));
        item.dependents
            .sort_by_key(|&index| (sort_key(config, lookup(affinities, index).dependent), Reverse(index.0)));
    }
}

/// Each instance gets all affinities of its clone or bundle.
fn pass_to_instances(collection: ResourceIdx, instances: &[ResourceIdx], items: &mut [Item]) {
    let primaries = items[collection.index()].primaries.clone();
    let dependents = items[collection.index()].dependents.clone();
    for instance in instances {
        items[instance.index()].primaries.extend(&primaries);
        items[instance.index()].dependents.extend(&dependents);
    }
}

/// Passes the affinities of the group `rsc` on to its members.
///
/// The first member is placed first and the others follow it, so it gets the affinities in which the group is the
/// dependent. The last member gets those in which the group is the primary.
fn pass_to_members(
    cluster: &Cluster,
    affinities: &[Affinity],
    rsc: ResourceIdx,
    group: &Members,
    items: &mut [Item],
) {
    let (Some(&first), Some(&last)) = (group.members.first(), group.members.last()) else { return };
    let mut primaries = items[rsc.index()].primaries.clone();
    let mut dependents = items[rsc.index()].dependents.clone();
    let mandatory_primaries: Vec<AffinityIdx> =
        primaries.iter().copied().filter(|&index| lookup(affinities, index).binds()).collect();

    // The members are together, so a colocation of one member with a resource outside the group applies to all.
    // The first member already has its own primaries, and the last member its own dependents.
    if group.chained {
        let is_external = |affinity: &Affinity, other: ResourceIdx| {
            matches!(affinity.source, Source::Colocation(_)) && cluster.config[other].parent != Some(rsc)
        };
        for &member in &group.members {
            let item = &items[member.index()];
            for &index in &item.primaries {
                let affinity = lookup(affinities, index);
                if member != first && is_external(affinity, affinity.primary) {
                    primaries.push(index);
                }
            }
            for &index in &item.dependents {
                let affinity = lookup(affinities, index);
                if member != last && is_external(affinity, affinity.dependent) {
                    dependents.push(index);
                }
            }
        }
    }
    items[first.index()].primaries.extend(primaries);
    items[last.index()].dependents.extend(dependents);

    // Later members normally obey the group's mandatory colocations by following their predecessor. An unmanaged member
    // stays where it is and so breaks that chain. Each member after it therefore gets those colocations directly.
    let from_first_unmanaged = group.members.iter().skip_while(|&&member| cluster.observed[member].managed);
    for member in from_first_unmanaged.skip(1) {
        items[member.index()].primaries.extend(&mandatory_primaries);
    }
}

/// The sort key of related resources: the higher priority, then the kind that is harder to move, then the lower id.
fn sort_key(config: &Config, rsc: ResourceIdx) -> (Reverse<i32>, Reverse<u8>, &str) {
    let rank = match &config[rsc].kind {
        Kind::Primitive(_) => 0,
        Kind::Group(_) => 1,
        Kind::Clone(clone) if !clone.promotable => 2,
        Kind::Clone(_) => 3,
        Kind::Bundle(_) => 4,
    };
    (Reverse(config[rsc].priority), Reverse(rank), &config[rsc].id)
}
