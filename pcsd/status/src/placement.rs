//! Where a resource, group or clone runs, according to the status of its primitives.

use crate::{Entry, Failure, Resource, Status};
use rhapsody_cib::{Cib, Element};
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::{BTreeSet, HashMap};

/// Where a resource, group or clone runs.
#[derive(Serialize, JsonSchema)]
pub struct Placement<'a> {
    /// The nodes on which all of it is started and has not failed.
    pub running_on: BTreeSet<&'a str>,
    pub promoted_on: BTreeSet<&'a str>,
    /// The group, clone or bundle that contains it.
    parent: Option<String>,
    instances: Vec<&'a Resource>,
    /// Its failed operations, until they are cleaned up or expire.
    failures: Vec<&'a Failure>,
}

/// The instances and failures of each primitive.
pub struct Instances<'a> {
    cib: &'a Cib,
    by_id: HashMap<&'a str, Vec<&'a Resource>>,
    failures: HashMap<&'a str, Vec<&'a Failure>>,
}

impl<'a> Instances<'a> {
    pub fn new(cib: &'a Cib, status: &'a Status) -> Self {
        let mut by_id: HashMap<_, Vec<_>> = HashMap::new();
        for instance in status.resources.iter().flat_map(Entry::primitives) {
            // An instance of a clone may be called `ID:NUMBER`.
            let primitive_id = instance.id.split(':').next().unwrap_or_default();
            by_id.entry(primitive_id).or_default().push(instance);
        }
        let mut failures: HashMap<_, Vec<_>> = HashMap::new();
        for failure in &status.failures {
            failures.entry(failure.resource()).or_default().push(failure);
        }
        Instances { cib, by_id, failures }
    }

    pub fn placement(&self, resource: Element) -> Placement<'a> {
        let cib = self.cib;
        let primitives = cib.descendants(resource).filter(|element| cib.name(*element) == "primitive");
        let ids: Vec<&str> = primitives.filter_map(|primitive| cib.attr(primitive, "id")).collect();
        let by_primitive: Vec<Vec<&'a Resource>> =
            ids.iter().map(|id| self.by_id.get(*id).cloned().unwrap_or_default()).collect();
        Placement {
            running_on: nodes_serving_all(&by_primitive, None),
            promoted_on: nodes_serving_all(&by_primitive, Some("Promoted")),
            parent: cib.parent(resource).and_then(|parent| cib.attr(parent, "id")).map(str::to_owned),
            instances: by_primitive.concat(),
            failures: ids.iter().filter_map(|id| self.failures.get(*id)).flatten().copied().collect(),
        }
    }
}

/// The nodes on which every primitive has a serving instance, in `role` if one is given.
fn nodes_serving_all<'a>(by_primitive: &[Vec<&'a Resource>], role: Option<&str>) -> BTreeSet<&'a str> {
    let node_sets = by_primitive.iter().map(|instances| nodes_serving(instances, role));
    node_sets.reduce(|common, nodes| &common & &nodes).unwrap_or_default()
}

fn nodes_serving<'a>(instances: &[&'a Resource], role: Option<&str>) -> BTreeSet<&'a str> {
    instances
        .iter()
        .copied()
        .filter(|instance| is_serving(instance) && role.is_none_or(|role| instance.role == role))
        .flat_map(|instance| &instance.nodes)
        .filter(|node| node.online && !node.unclean)
        .map(|node| node.name.as_str())
        .collect()
}

/// Whether an instance is active, has not failed, and is not changing its role.
fn is_serving(instance: &Resource) -> bool {
    let is_changing = matches!(instance.pending, Some("Starting" | "Stopping" | "Promoting" | "Demoting"));
    instance.active && !instance.failed && !is_changing
}
