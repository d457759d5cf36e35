//! Finds the resources that start before a resource.

use crate::constraints;
use rhapsody_cib::Cib;
use rhapsody_cib::constraints::{colocations, orders};
use rhapsody_scheduler::config::{Config, ResourceIdx};
use std::collections::BTreeMap;

/// The start order that groups, orders and colocations imply.
pub struct StartOrder<'a> {
    config: &'a Config,
    /// For each id, the ids that orders and colocations put directly before it.
    earlier: BTreeMap<&'a str, Vec<&'a str>>,
}

impl<'a> StartOrder<'a> {
    /// Reads the orders and colocations. An order puts each of its resources after those that it names earlier. A
    /// colocation of two resources puts `with-rsc` first. The direction of a colocation with resource sets is not
    /// evaluated: each of its members counts as earlier than all the others.
    pub fn new(cib: &'a Cib, config: &'a Config) -> StartOrder<'a> {
        Self::read(cib, config, true)
    }

    /// Like [`StartOrder::new`], with only what makes a start wait. A colocation does not.
    pub fn strict(cib: &'a Cib, config: &'a Config) -> StartOrder<'a> {
        Self::read(cib, config, false)
    }

    fn read(cib: &'a Cib, config: &'a Config, with_colocations: bool) -> StartOrder<'a> {
        let mut earlier: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        let orders = orders(cib).map(|order| (*order, [order.first(), order.then()], true));
        let colocations = colocations(cib)
            .map(|pair| (*pair, [pair.primary(), pair.dependent()], pair.set_members().next().is_none()));
        for (constraint, sides, is_directed) in orders.chain(colocations.filter(|_| with_colocations)) {
            let named = sides.into_iter().filter_map(|side| side.resource()).chain(constraint.set_members());
            let ids = constraints::expand(config, named);
            for (position, &id) in ids.iter().enumerate() {
                let before = if is_directed { &ids[..position] } else { &ids[..] };
                earlier.entry(id).or_default().extend(before);
            }
        }
        StartOrder { config, earlier }
    }

    /// The primitives that start before `primitive`, directly or indirectly, the nearest first.
    pub fn predecessors(&self, primitive: ResourceIdx) -> Vec<ResourceIdx> {
        let mut reached = vec![primitive];
        let mut next = 0;
        while let Some(&current) = reached.get(next) {
            for predecessor in self.earlier_in_group(current).chain(self.earlier_by_constraint(current)) {
                if !reached.contains(&predecessor) {
                    reached.push(predecessor);
                }
            }
            next += 1;
        }
        reached.split_off(1)
    }

    /// The members of the primitive's group that come before it.
    fn earlier_in_group(&self, primitive: ResourceIdx) -> impl Iterator<Item = ResourceIdx> {
        let config = self.config;
        let group = config[primitive].parent.filter(|&parent| config[parent].as_group().is_some());
        let members = group.into_iter().flat_map(move |group| config[group].children.iter().copied());
        members.take_while(move |&member| member != primitive)
    }

    /// The primitives that constraints put directly before the primitive, or before a collection that contains it.
    fn earlier_by_constraint(&self, primitive: ResourceIdx) -> Vec<ResourceIdx> {
        let config = self.config;
        let ids = config.lineage(primitive).filter_map(|rsc| self.earlier.get(config[rsc].name.as_str()));
        let resources = ids.flatten().filter_map(|id| config.resource_or_instance(id));
        resources.flat_map(|rsc| config.units_of(rsc)).collect()
    }
}
