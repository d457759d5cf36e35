//! Finds the sets of resources that constraints connect, directly or indirectly.

use crate::constraints;
use rhapsody_cib::Cib;
use rhapsody_cib::constraints::{Constraint, Kind, all};
use rhapsody_scheduler::config::Config;
use std::collections::BTreeSet;

/// Identifies a set by the lowest index of a top-level resource in it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct SetId(usize);

/// The sets of top-level resources that constraints connect, as a union-find structure.
pub struct ConnectedSets<'a> {
    config: &'a Config,
    /// For each resource index, an index in the same set that is not higher. After `new`, it is the lowest.
    parents: Vec<usize>,
}

impl<'a> ConnectedSets<'a> {
    pub fn new(cib: &Cib, config: &'a Config) -> ConnectedSets<'a> {
        ConnectedSets::build(cib, config, |_| false)
    }

    /// The sets beyond which a resource's failure has no effect. An optional order only sorts actions that happen
    /// anyway, so it connects nothing unless two of its resources are connected in another way.
    pub fn of_failures(cib: &Cib, config: &'a Config) -> ConnectedSets<'a> {
        let mut elements = cib.configuration().into_iter().flat_map(|section| cib.descendants(section));
        // With these, even an optional order can block a start.
        let has_minimum =
            elements.any(|e| cib.has_attr(e, "require-all") || cib.attr(e, "name") == Some("clone-min"));
        ConnectedSets::build(cib, config, |constraint| !has_minimum && is_optional_order(cib, constraint))
    }

    fn build(cib: &Cib, config: &'a Config, is_loose: impl Fn(Constraint<'_>) -> bool) -> ConnectedSets<'a> {
        let mut sets = ConnectedSets { config, parents: (0..config.resources.len()).collect() };
        let mut loose = Vec::new();
        for constraint in all(cib) {
            let resources = constrained_resources(config, constraint);
            if is_loose(constraint) { loose.push(resources) } else { sets.join(&resources) }
        }
        while let Some(index) = loose.iter().position(|resources| sets.connects_any(resources)) {
            sets.join(&loose.swap_remove(index));
        }
        // Each entry points to a lower index, so one pass makes every entry point to its root.
        for index in 0..sets.parents.len() {
            sets.parents[index] = sets.parents[sets.parents[index]];
        }
        sets
    }

    fn join(&mut self, resources: &[usize]) {
        for pair in resources.windows(2) {
            let (left, right) = (self.root(pair[0]), self.root(pair[1]));
            self.parents[left.max(right)] = left.min(right);
        }
    }

    fn connects_any(&self, resources: &[usize]) -> bool {
        resources.iter().map(|&index| self.root(index)).collect::<BTreeSet<_>>().len() < resources.len()
    }

    /// Whether the resources of a constraint are in different sets.
    pub fn separates(&self, constraint: Constraint<'_>) -> bool {
        let resources = constrained_resources(self.config, constraint);
        resources.len() > 1 && !self.connects_any(&resources)
    }

    fn root(&self, mut index: usize) -> usize {
        while self.parents[index] != index {
            index = self.parents[index];
        }
        index
    }

    /// The set that contains a resource; `None` if there is no resource with this id.
    pub fn containing(&self, id: &str) -> Option<SetId> {
        let top = self.config.outermost(self.config.resource_or_instance(id)?);
        Some(SetId(self.parents[top.index()]))
    }

    /// The set that contains the resources of a constraint; `None` if it names none by id.
    pub fn constrained_by(&self, constraint: Constraint<'_>) -> Option<SetId> {
        constrained_resources(self.config, constraint).first().map(|&top| SetId(self.parents[top]))
    }
}

fn is_optional_order(cib: &Cib, constraint: Constraint<'_>) -> bool {
    let order = constraint.element();
    let is_optional =
        cib.attr(order, "kind").map_or(constraint.score() == Some("0"), |kind| kind == "Optional");
    let has_own_kind = |set| cib.has_attr(set, "kind") || cib.has_attr(set, "score");
    constraint.kind() == Kind::Order && is_optional && !cib.children(order).any(has_own_kind)
}

/// The indices of the top-level resources that a constraint names, also through tags and templates.
fn constrained_resources(config: &Config, constraint: Constraint<'_>) -> Vec<usize> {
    let ids = constraints::expand(config, constraint.resources());
    let resources = ids.into_iter().filter_map(|id| config.resource_or_instance(id));
    resources.map(|rsc| config.outermost(rsc).index()).collect()
}
