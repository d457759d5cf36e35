//! Where a resource, group or clone runs, according to the status of its primitives.

use super::view::View;
use rhapsody_ops::resource::tree;
use rhapsody_status::{Entry, Failure, Resource};
use rhapsody_xml::Element;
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
    view: &'a View,
    by_id: HashMap<&'a str, Vec<&'a Resource>>,
    failures: HashMap<&'a str, Vec<&'a Failure>>,
}

impl<'a> Instances<'a> {
    pub fn new(view: &'a View) -> Self {
        let mut by_id: HashMap<_, Vec<_>> = HashMap::new();
        for instance in view.status.resources.iter().flat_map(Entry::primitives) {
            // An instance of a clone may be called `ID:NUMBER`.
            let primitive_id = instance.id.split(':').next().unwrap_or_default();
            by_id.entry(primitive_id).or_default().push(instance);
        }
        let mut failures: HashMap<_, Vec<_>> = HashMap::new();
        for failure in &view.status.failures {
            failures.entry(failure.resource()).or_default().push(failure);
        }
        Instances { view, by_id, failures }
    }

    pub fn placement(&self, resource: Element) -> Placement<'a> {
        let cib = &self.view.cib;
        let ids: Vec<String> = tree::primitives_in(cib, resource)
            .into_iter()
            .map(|primitive| tree::id(cib, primitive))
            .collect();
        let by_primitive: Vec<Vec<&'a Resource>> =
            ids.iter().map(|id| self.by_id.get(id.as_str()).cloned().unwrap_or_default()).collect();
        Placement {
            running_on: nodes_serving_all(&by_primitive, None),
            promoted_on: nodes_serving_all(&by_primitive, Some("Promoted")),
            parent: tree::parent(cib, resource).map(|parent| tree::id(cib, parent)),
            instances: by_primitive.concat(),
            failures: ids.iter().filter_map(|id| self.failures.get(id.as_str())).flatten().copied().collect(),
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
