//! Passes affinities that name a collection, or a member of one, on to the primitives that they affect.

use super::{Affinity, AffinityIdx, Item, Shape, Source};
use crate::Cluster;
use crate::config::{Config, Kind, ResourceIdx};
use std::cmp::Reverse;

/// Fills in the primaries and dependents of all items.
pub fn link(cluster: &Cluster, affinities: &[Affinity], items: &mut [Item]) {
    let config = &cluster.config;
    let affinity = |index: AffinityIdx| &affinities[index.0 as usize];
    for (index, colocation) in (0..).map(AffinityIdx).zip(affinities) {
        items[colocation.dependent.index()].primaries.push(index);
        items[colocation.primary.index()].dependents.push(index);
    }
    for item in items.iter_mut() {
        item.primaries.sort_by_key(|&index| (sort_key(config, affinity(index).primary), Reverse(index.0)));
        item.dependents.sort_by_key(|&index| (sort_key(config, affinity(index).dependent), Reverse(index.0)));
    }

    // Parents come first, so that a cloned group has its clone's affinities before it hands them on.
    for rsc in config.resource_indices() {
        let Item { shape, primaries, dependents, .. } = &items[rsc.index()];
        match shape {
            Shape::Unit => {}
            Shape::Copies(copies) => {
                let seats: Vec<ResourceIdx> = copies.instances.iter().map(|instance| instance.seat).collect();
                let (primaries, dependents) = (primaries.clone(), dependents.clone());
                for seat in seats {
                    items[seat.index()].primaries.extend(&primaries);
                    items[seat.index()].dependents.extend(&dependents);
                }
            }
            Shape::Members(group) => {
                let members = group.members.clone();
                let (Some(&first), Some(&last)) = (members.first(), members.last()) else { continue };
                let (mut primaries, mut dependents) = (primaries.clone(), dependents.clone());
                // An unmanaged member does not follow the one before it, so those after it cannot rely on it.
                let binding: Vec<AffinityIdx> =
                    primaries.iter().copied().filter(|&index| affinity(index).binds()).collect();
                let after_unmanaged =
                    members.iter().skip_while(|&&member| cluster.observed[member].managed).skip(1);
                let after_unmanaged: Vec<ResourceIdx> = after_unmanaged.copied().collect();
                // Members are together, so a colocation of one member applies to all.
                let is_configured =
                    |&&index: &&AffinityIdx| matches!(affinity(index).source, Source::Colocation(_));
                for &member in members.iter().filter(|_| group.chained) {
                    let item = &items[member.index()];
                    primaries.extend(item.primaries.iter().filter(is_configured).filter(|&&index| {
                        member != first && config[affinity(index).primary].parent != Some(rsc)
                    }));
                    dependents.extend(item.dependents.iter().filter(is_configured).filter(|&&index| {
                        member != last && config[affinity(index).dependent].parent != Some(rsc)
                    }));
                }
                items[first.index()].primaries.extend(primaries);
                items[last.index()].dependents.extend(dependents);
                for member in after_unmanaged {
                    items[member.index()].primaries.extend(&binding);
                }
            }
        }
    }
}

/// The sort key of related resources: the higher priority, then the kind that is harder to move, then the lower id.
fn sort_key(config: &Config, rsc: ResourceIdx) -> (Reverse<i32>, Reverse<u8>, &str) {
    let weight = match &config[rsc].kind {
        Kind::Primitive(_) => 0,
        Kind::Group(_) => 1,
        Kind::Clone(clone) => 2 + u8::from(clone.promotable),
        Kind::Bundle(_) => 4,
    };
    (Reverse(config[rsc].priority), Reverse(weight), &config[rsc].id)
}
