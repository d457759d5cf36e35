//! Tracks the capacity of nodes and the utilization of primitives (Pacemaker Explained, "Utilization and Placement
//! Strategy").

use super::{Amounts, Placer};
use crate::config::{NodeIdx, PlacementStrategy, ResourceIdx};
use crate::lower::Source;
use crate::{Cluster, Input, Options};
use indexmap::IndexSet;
use rustc_hash::FxHashSet;
use smol_str::SmolStr;
use std::cmp::Ordering;

/// Pairs of an index into `Capacities::names` and an amount.
type Quantities = Vec<(usize, i64)>;

/// Empty unless the strategy or the report needs it.
#[derive(Default)]
pub struct Capacities {
    names: IndexSet<SmolStr>,
    /// For each node, the remaining amount of each of its utilization attributes.
    free: Vec<Quantities>,
    needs: Vec<Quantities>,
}

impl Capacities {
    pub fn read(input: &Input, cluster: &Cluster, options: &Options) -> Capacities {
        let config = &cluster.config;
        if config.settings.placement == PlacementStrategy::Default && !options.show_utilization {
            return Capacities::default();
        }
        let mut names = IndexSet::new();
        let mut intern_names = |amounts: Vec<(SmolStr, i64)>| -> Quantities {
            amounts.into_iter().map(|(name, amount)| (names.insert_full(name).0, amount)).collect()
        };
        let offered = |node| config.capacity(input, node, Some(&cluster.observed[node].attributes));
        let free = config.node_indices().map(offered).map(&mut intern_names).collect();
        let needed = |rsc: ResourceIdx| {
            if config[rsc].is_primitive() { config.utilization(input, rsc) } else { Vec::new() }
        };
        let mut needs: Vec<Quantities> =
            config.resource_indices().map(needed).map(&mut intern_names).collect();
        // The utilization of a bundle's primitive is taken from the host of its container.
        for replica in
            config.resources.iter().filter_map(|rsc| rsc.as_bundle()).flat_map(|bundle| &bundle.replicas)
        {
            if let Some(instance) = replica.instance {
                needs[replica.container.index()] = std::mem::take(&mut needs[instance.index()]);
            }
        }
        Capacities { names, free, needs }
    }

    /// Subtracts the primitive's utilization from the node's free capacity.
    pub fn consume(&mut self, primitive: ResourceIdx, node: NodeIdx) {
        let (Some(needs), Some(free)) = (self.needs.get(primitive.index()), self.free.get_mut(node.index()))
        else {
            return;
        };
        for (name, left) in free {
            *left = left.saturating_sub(amount(needs, *name));
        }
    }

    /// The greater node is the one that has more free capacity in more attributes.
    pub fn compare(&self, a: NodeIdx, b: NodeIdx) -> Ordering {
        let (a, b) = (&self.free[a.index()], &self.free[b.index()]);
        let lead: i32 = (0..self.names.len()).map(|name| amount(a, name).cmp(&amount(b, name)) as i32).sum();
        lead.cmp(&0)
    }

    fn fits(&self, needs: &Quantities, node: NodeIdx) -> bool {
        needs.iter().all(|&(name, needed)| needed <= amount(&self.free[node.index()], name))
    }

    fn total(&self, primitives: &[ResourceIdx]) -> Quantities {
        let mut total = Quantities::new();
        for &(name, needed) in primitives.iter().flat_map(|primitive| &self.needs[primitive.index()]) {
            match total.iter_mut().find(|(index, _)| *index == name) {
                Some((_, sum)) => *sum = sum.saturating_add(needed),
                None => total.push((name, needed)),
            }
        }
        total
    }

    pub fn free_on(&self, node: NodeIdx) -> Amounts {
        self.named(&self.free[node.index()])
    }

    pub fn needed_by(&self, primitive: ResourceIdx) -> Amounts {
        self.named(&self.needs[primitive.index()])
    }

    fn named(&self, quantities: &Quantities) -> Amounts {
        quantities.iter().map(|&(name, amount)| (self.names[name].clone(), amount)).collect()
    }
}

fn amount(quantities: &Quantities, name: usize) -> i64 {
    quantities.iter().find(|&&(index, _)| index == name).map_or(0, |&(_, amount)| amount)
}

/// The nodes on which a primitive may run and has room.
pub struct Shortlist {
    pub nodes: Vec<NodeIdx>,
    too_small: Vec<NodeIdx>,
    /// If no node has room for all that must run with the primitive, the one where most of it will fit.
    roomiest: Option<NodeIdx>,
}

impl Placer<'_> {
    /// Bans the nodes that are too small, and returns the node to prefer.
    pub(super) fn ban_nodes_without_capacity(
        &mut self,
        primitive: ResourceIdx,
        preferred: Option<NodeIdx>,
    ) -> Option<NodeIdx> {
        if self.config.settings.placement == PlacementStrategy::Default {
            return preferred;
        }
        let Shortlist { too_small, roomiest, .. } = self.shortlist(primitive, &self.rows[primitive]);
        self.ban_where(primitive, &Source::Utilization, |node| too_small.binary_search(&node).is_ok());
        preferred.or(roomiest)
    }

    /// If some node has room for all that must run together with the primitive, only such nodes remain.
    /// Otherwise the primitive needs room for itself.
    pub(super) fn shortlist(&self, primitive: ResourceIdx, row: &[i32]) -> Shortlist {
        let is_candidate = |node: &NodeIdx| self.usable[node.index()] && row[node.index()] >= 0;
        let candidates: Vec<NodeIdx> = self.config.node_indices().filter(is_candidate).collect();
        if self.config.settings.placement == PlacementStrategy::Default {
            return Shortlist { nodes: candidates, too_small: Vec::new(), roomiest: None };
        }
        // With one node left, the colocated primitives cannot change the outcome.
        let colocated_primitives =
            if candidates.len() > 1 { self.colocated_primitives(primitive) } else { vec![primitive] };
        let mut needs = self.capacities.total(&colocated_primitives);
        let mut roomiest = None;
        if !candidates.iter().any(|&node| self.capacities.fits(&needs, node)) {
            needs = self.capacities.total(&[primitive]);
            roomiest = candidates.iter().copied().min_by(|&a, &b| self.capacities.compare(b, a));
        }
        let (nodes, too_small) = candidates.into_iter().partition(|&node| self.capacities.fits(&needs, node));
        Shortlist { nodes, too_small, roomiest }
    }

    /// The unplaced primitives that mandatory colocations tie to this one, including itself. Only one instance of a
    /// clone counts, and the search ends there, because the clone's other dependents may use another instance.
    /// Colocations with a role are ignored, because roles are not decided yet.
    fn colocated_primitives(&self, primitive: ResourceIdx) -> Vec<ResourceIdx> {
        let mut colocated_primitives = Vec::new();
        let mut seen = FxHashSet::from_iter([primitive]);
        let mut pending = vec![primitive];
        let top = self.config.outermost(primitive);
        while let Some(at) = pending.pop() {
            if self.placed[at.index()].is_some() {
                continue;
            }
            colocated_primitives.push(at);
            let item = self.facts.item(at);
            let binding = |&index| {
                Some(self.facts.affinity(index))
                    .filter(|link| link.binds() && link.dependent_role.or(link.primary_role).is_none())
            };
            let primaries = item.primaries.iter().filter_map(binding).map(|affinity| affinity.primary);
            let dependents = item.dependents.iter().filter_map(binding).map(|affinity| affinity.dependent);
            for other in primaries.chain(dependents) {
                if !seen.insert(other) {
                    continue;
                }
                let Some(copies) = self.facts.copies(other) else {
                    let primitives = self.config.primitives_of(other);
                    pending.extend(primitives.filter(|&member| member == other || seen.insert(member)));
                    continue;
                };
                let seat = copies.instances.first().filter(|_| other != top).map(|instance| instance.seat);
                let primitives = seat.into_iter().flat_map(|seat| self.config.primitives_of(seat));
                colocated_primitives
                    .extend(primitives.filter(|member| self.placed[member.index()].is_none()));
            }
        }
        colocated_primitives
    }
}
