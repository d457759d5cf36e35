//! Finds the clones that their dependents cannot move, such as a cluster file system.
//!
//! A dependent votes on the nodes of its primary. But a vote never takes a primary's last node, and if a clone has an
//! instance for each node that it may use, each instance ends up with only its own. So such a clone stays as it is,
//! whichever of its dependents are there, and passes nothing on from one of them to another.

use super::Tops;
use super::links::Link;
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{INFINITY, NodeIdx, ResourceIdx};
use rhapsody_scheduler::lower::Facts;
use rhapsody_scheduler::place::Placement;
use std::collections::{BTreeMap, BTreeSet};

/// The clones that fill their nodes, depend only on each other, and have only dependents that need them.
pub fn clones(cluster: &Cluster, facts: &Facts, placement: &Placement, links: &[Link]) -> Tops {
    let config = &cluster.config;
    let all: Tops = config.top.iter().copied().filter(|&top| config[top].as_clone().is_some()).collect();
    let mut steady: Tops =
        all.iter().copied().filter(|&it| fills_its_nodes(cluster, placement, it)).collect();
    // Votes can outweigh a finite dislike of a node.
    for preference in &facts.preferences {
        if preference.scores.iter().any(|(_, score)| (1 - INFINITY..0).contains(score)) {
            steady.remove(&config.outermost(preference.resource));
        }
    }
    let mut primaries: BTreeMap<ResourceIdx, Vec<ResourceIdx>> = BTreeMap::new();
    for affinity in &facts.affinities {
        let (dependent, primary) = (config.outermost(affinity.dependent), config.outermost(affinity.primary));
        primaries.entry(dependent).or_default().push(primary);
    }
    loop {
        let count = steady.len();
        for link in links.iter().filter(|link| !link.is_loose) {
            let joins_several = link.tops.iter().any(|top| *top != link.tops[0]);
            if joins_several && !link.needed.is_some_and(|clone| steady.contains(&clone)) {
                link.tops.iter().for_each(|top| _ = steady.remove(top));
            }
        }
        // Any other clone ranks its instances by the scores of its primaries, which include all votes.
        let mut pending: Vec<ResourceIdx> = all.difference(&steady).copied().collect();
        let mut seen = Tops::new();
        while let Some(top) = pending.pop() {
            if seen.insert(top) {
                steady.remove(&top);
                pending.extend(primaries.get(&top).into_iter().flatten());
            }
        }
        if steady.len() == count {
            return steady;
        }
    }
}

/// Whether the instances are interchangeable, sound and at rest, and no node competes with another for one.
fn fills_its_nodes(cluster: &Cluster, placement: &Placement, clone: ResourceIdx) -> bool {
    let Cluster { config, observed, .. } = cluster;
    let Some(options) = config[clone].as_clone() else { return false };
    let is_at_rest = |instance: ResourceIdx| {
        let node = config.units_of(instance).next().and_then(|first| placement[first].node);
        let is_there = |it: ResourceIdx| {
            !observed[it].failed && placement[it].node == node && observed[it].active == node.as_slice()
        };
        config[instance].as_group().is_none_or(|group| group.colocated)
            && config.units_of(instance).all(is_there)
    };
    let is_open = |&node: &NodeIdx| placement.is_usable(node) && placement.score(clone, node) >= Some(0);
    let taken = config.units_of(clone).filter_map(|primitive| placement[primitive].node);
    let nodes: BTreeSet<_> = config.node_indices().filter(is_open).chain(taken).collect();
    !options.promotable
        && !config[clone].unique
        && options.node_max == 1
        && options.max as usize >= nodes.len()
        && config[clone].children.iter().copied().all(is_at_rest)
}
