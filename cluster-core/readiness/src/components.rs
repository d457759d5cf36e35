//! Splits a configuration into components that no constraint joins, so that predicting a resource's failure schedules
//! only that resource's component.

use crate::baseline::Baseline;
use crate::connected::{ConnectedSets, SetId};
use rhapsody_cib::{Cib, Element, constraints};
use rhapsody_scheduler::config::{Config, PlacementStrategy, ResourceIdx};
use rhapsody_scheduler::observe::without_instance;
use std::collections::BTreeMap;

/// A smaller configuration is not split, because only the whole of it shows which of several equal nodes has the
/// least load.
const PRIMITIVES_MIN: usize = 20;

/// The elements of the CIB that belong to one set of connected resources.
#[derive(Default)]
struct Component {
    primitive_count: usize,
    /// Resources, constraints and tags.
    configuration: Vec<Element>,
    histories: Vec<History>,
}

/// The operations of one resource on one node.
struct History {
    node_state: Element,
    lrm_resource: Element,
}

/// The configuration and history, divided into components that can be scheduled independently.
pub struct Components<'a> {
    base: &'a Baseline<'a>,
    sets: ConnectedSets<'a>,
    /// The sets that contain a fence device, which any component may need.
    shared_sets: Vec<SetId>,
    /// The elements that all components need: templates, constraints with a pattern, and those of `shared_sets`.
    shared: Component,
    by_set: BTreeMap<SetId, Component>,
}

impl<'a> Components<'a> {
    /// `None` if the configuration is small, or if resources affect each other without a constraint.
    pub fn new(base: &'a Baseline<'a>) -> Option<Components<'a>> {
        let (cib, config) = (&base.cib, &base.state.cluster.config);
        if has_hidden_dependencies(cib, config) || config.units().count() < PRIMITIVES_MIN {
            return None;
        }
        let sets = ConnectedSets::of_failures(cib, config);
        let devices = config.units().filter(|&primitive| config[primitive].is_fence_device());
        let shared_sets = devices.filter_map(|primitive| sets.containing(&config[primitive].id)).collect();
        let mut components =
            Components { base, sets, shared_sets, shared: Component::default(), by_set: BTreeMap::new() };
        for primitive in config.units() {
            components.component_of_resource(&config[primitive].name).primitive_count += 1;
        }
        components.divide_configuration(cib, cib.resources()?);
        components.divide_histories(cib, cib.status()?);
        Some(components)
    }

    fn divide_configuration(&mut self, cib: &Cib, resources: Element) {
        for resource in cib.children(resources) {
            let id = cib.attr(resource, "id");
            let set = id.and_then(|id| self.sets.containing(without_instance(id)));
            self.component_of_set(set).configuration.push(resource);
        }
        for constraint in constraints::all(cib) {
            if self.sets.separates(constraint) {
                continue;
            }
            let set = self.sets.constrained_by(constraint);
            self.component_of_set(set).configuration.push(constraint.element());
        }
        // A tag that a constraint names lies within one component. Other tags have no effect on scheduling.
        for tag in cib.tags().into_iter().flat_map(|section| cib.children(section)) {
            let set = cib.children(tag).find_map(|member| self.sets.containing(cib.attr(member, "id")?));
            self.component_of_set(set).configuration.push(tag);
        }
    }

    fn divide_histories(&mut self, cib: &Cib, status: Element) {
        for node_state in cib.children_named(status, "node_state") {
            for lrm_resource in cib.descendants(node_state).filter(|e| cib.name(*e) == "lrm_resource") {
                let Some(id) = cib.attr(lrm_resource, "id").map(without_instance) else { continue };
                if self.sets.containing(id).is_some() {
                    self.component_of_resource(id).histories.push(History { node_state, lrm_resource });
                }
            }
        }
    }

    fn component_of_resource(&mut self, id: &str) -> &mut Component {
        let set = self.sets.containing(without_instance(id));
        self.component_of_set(set)
    }

    /// An element that belongs to no set is shared.
    fn component_of_set(&mut self, set: Option<SetId>) -> &mut Component {
        match set {
            Some(set) if !self.shared_sets.contains(&set) => self.by_set.entry(set).or_default(),
            _ => &mut self.shared,
        }
    }

    /// The shared component, and the one that contains the service.
    fn needed_by(&self, service: &str) -> Vec<&Component> {
        let component = self.sets.containing(service).and_then(|set| self.by_set.get(&set));
        std::iter::once(&self.shared).chain(component).collect()
    }

    /// The number of primitives in [`cib`](Self::cib).
    pub fn primitive_count(&self, service: &str) -> usize {
        self.needed_by(service).iter().map(|component| component.primitive_count).sum()
    }

    /// A copy of the CIB without the resources that the failure of `service` cannot affect.
    pub fn cib(&self, service: &str) -> Cib {
        let (whole, components) = (&self.base.cib, self.needed_by(service));
        let mut cib = Cib::empty();
        let root = cib.root();
        for (name, value) in whole.attrs(whole.root()) {
            cib.set_attr(root, name, value);
        }
        copy_configuration(whole, &components, &mut cib);
        copy_status(whole, &components, &mut cib);
        cib
    }
}

/// Whether resources may affect each other without a constraint: by competing for capacity, through a remote node or
/// a bundle, through a node attribute that one of them sets, or by sharing XML with `id-ref`.
fn has_hidden_dependencies(cib: &Cib, config: &Config) -> bool {
    let sets_attribute =
        |primitive: ResourceIdx| config[primitive].agent().is_some_and(|agent| agent.name == "attribute");
    let mut elements = cib.configuration().into_iter().flat_map(|section| cib.descendants(section));
    config.settings.placement != PlacementStrategy::Default
        || config.nodes.iter().any(|node| node.is_remote())
        || config.units().any(|primitive| sets_attribute(primitive) || config.bundle_of(primitive).is_some())
        || elements.any(|e| cib.has_attr(e, "id-ref"))
}

/// Copies the configuration, with only the resources, constraints and tags of `components`.
fn copy_configuration(whole: &Cib, components: &[&Component], cib: &mut Cib) {
    let configuration = cib.configuration_mut();
    cib.clear(configuration);
    for section in whole.configuration().into_iter().flat_map(|parent| whole.children(parent)) {
        match whole.name(section) {
            // These have no effect on scheduling.
            "acls" | "alerts" => {}
            name @ ("resources" | "constraints" | "tags") => {
                let copy = cib.append(configuration, name);
                let elements = components.iter().flat_map(|component| &component.configuration);
                for &element in elements.filter(|e| whole.parent(**e) == Some(section)) {
                    cib.copy_before(copy, None, whole, element);
                }
            }
            _ => _ = cib.copy_before(configuration, None, whole, section),
        }
    }
}

/// Copies the status, with only the resource histories of `components`.
fn copy_status(whole: &Cib, components: &[&Component], cib: &mut Cib) {
    let status = cib.status_mut();
    for state in whole.status().into_iter().flat_map(|parent| whole.children(parent)) {
        let copy = cib.append(status, whole.name(state));
        for (name, value) in whole.attrs(state) {
            cib.set_attr(copy, name, value);
        }
        for child in whole.children(state).filter(|e| whole.name(*e) != "lrm") {
            cib.copy_before(copy, None, whole, child);
        }
        if whole.child(state, "lrm").is_some() {
            let lrm = cib.append(copy, "lrm");
            let lrm_resources = cib.append(lrm, "lrm_resources");
            let histories = components.iter().flat_map(|component| &component.histories);
            for history in histories.filter(|history| history.node_state == state) {
                cib.copy_before(lrm_resources, None, whole, history.lrm_resource);
            }
        }
    }
}
