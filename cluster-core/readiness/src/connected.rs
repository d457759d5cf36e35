//! Finds the sets of resources that constraints connect, directly or indirectly.

use crate::constraints;
use rhapsody_cib::Cib;
use rhapsody_cib::constraints::{Constraint, all};
use rhapsody_scheduler::config::Config;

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
        let mut sets = ConnectedSets { config, parents: (0..config.resources.len()).collect() };
        for constraint in all(cib) {
            for pair in constrained_resources(config, constraint).windows(2) {
                let (left, right) = (sets.root(pair[0]), sets.root(pair[1]));
                sets.parents[left.max(right)] = left.min(right);
            }
        }
        // Each entry points to a lower index, so one pass makes every entry point to its root.
        for index in 0..sets.parents.len() {
            sets.parents[index] = sets.parents[sets.parents[index]];
        }
        sets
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

/// The indices of the top-level resources that a constraint names, also through tags and templates.
fn constrained_resources(config: &Config, constraint: Constraint<'_>) -> Vec<usize> {
    let ids = constraints::expand(config, constraint.resources());
    let resources = ids.into_iter().filter_map(|id| config.resource_or_instance(id));
    resources.map(|rsc| config.outermost(rsc).index()).collect()
}
