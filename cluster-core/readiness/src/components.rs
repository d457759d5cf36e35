//! Splits a configuration into components that no constraint joins, so that predicting a resource's failure schedules
//! only that resource's component.

use crate::baseline::Baseline;
use crate::services;
use rhapsody_cib::{Cib, Element};
use rhapsody_scheduler::config::{Config, PlacementStrategy, ResourceIdx};
use rhapsody_scheduler::observe::without_instance;
use std::collections::BTreeMap;

/// A smaller configuration is not split, because only the whole of it shows which of several equal nodes has the
/// least load.
const PRIMITIVES_MIN: usize = 20;

/// The sets of top-level resources that constraints connect, as a union-find structure.
pub struct Groups(Vec<usize>);

impl Groups {
    pub fn new(cib: &Cib, config: &Config) -> Groups {
        let mut groups = Groups((0..config.resources.len()).collect());
        for constraint in cib.constraints().into_iter().flat_map(|section| cib.children(section)) {
            for pair in constrained_resources(cib, config, constraint).windows(2) {
                let (left, right) = (groups.root(pair[0]), groups.root(pair[1]));
                groups.0[left.max(right)] = left.min(right);
            }
        }
        // Each entry points to a lower index, so one pass makes every entry point to its root.
        for at in 0..groups.0.len() {
            groups.0[at] = groups.0[groups.0[at]];
        }
        groups
    }

    fn root(&self, mut at: usize) -> usize {
        while self.0[at] != at {
            at = self.0[at];
        }
        at
    }

    /// The number of the group that has this resource.
    pub fn group_of(&self, config: &Config, id: &str) -> Option<usize> {
        Some(self.0[config.outermost(config.resource_or_instance(id)?).index()])
    }
}

/// The indices of the outermost resources that a constraint names, also through tags and templates.
fn constrained_resources(cib: &Cib, config: &Config, constraint: Element) -> Vec<usize> {
    let expand = |id| match config.listed_under(id) {
        Some(listed) => listed.iter().map(|id| id.as_str()).collect(),
        None => vec![id],
    };
    let in_attributes =
        ["rsc", "with-rsc", "first", "then"].into_iter().filter_map(|name| cib.attr(constraint, name));
    let in_sets = cib.descendants(constraint).filter(|e| cib.name(*e) == "resource_ref");
    let ids = in_attributes.chain(in_sets.filter_map(|e| cib.attr(e, "id"))).flat_map(expand);
    ids.filter_map(|id| config.resource_or_instance(id)).map(|rsc| config.outermost(rsc).index()).collect()
}

/// The elements of the CIB that belong to one set of connected resources.
#[derive(Default)]
struct Component {
    primitive_count: usize,
    /// Resources, constraints and tags.
    configuration: Vec<Element>,
    /// Pairs of a `node_state` and an `lrm_resource` in it.
    histories: Vec<(Element, Element)>,
}

/// The configuration and history, divided into components that can be scheduled independently.
pub struct Components<'a> {
    base: &'a Baseline<'a>,
    groups: Groups,
    /// The key `None` holds the elements that all components need: templates, patterns, and the groups with a fence
    /// device.
    components: BTreeMap<Option<usize>, Component>,
}

impl<'a> Components<'a> {
    /// `None` if the configuration is small, or if resources affect each other without a constraint.
    pub fn new(base: &'a Baseline<'a>) -> Option<Components<'a>> {
        let (cib, config) = (&base.cib, &base.state.cluster.config);
        let sets_attribute =
            |primitive: ResourceIdx| config[primitive].agent().is_some_and(|agent| agent.name == "attribute");
        let has_hidden_dependencies = config.settings.placement != PlacementStrategy::Default
            || config.nodes.iter().any(|node| node.is_remote())
            || config
                .units()
                .any(|primitive| sets_attribute(primitive) || config.bundle_of(primitive).is_some())
            || cib.descendants(cib.configuration()?).any(|e| cib.has_attr(e, "id-ref"));
        if has_hidden_dependencies || config.units().count() < PRIMITIVES_MIN {
            return None;
        }
        let groups = Groups::new(cib, config);
        let devices = config.units().filter(|&primitive| config[primitive].is_fence_device());
        let shared: Vec<usize> =
            devices.filter_map(|primitive| groups.group_of(config, &config[primitive].id)).collect();
        let key = |group: Option<usize>| group.filter(|group| !shared.contains(group));
        let key_of = |id: &str| key(groups.group_of(config, without_instance(id)));
        let mut components: BTreeMap<Option<usize>, Component> = BTreeMap::new();
        for primitive in config.units() {
            components.entry(key_of(&config[primitive].name)).or_default().primitive_count += 1;
        }
        for resource in cib.children(cib.resources()?) {
            components
                .entry(cib.attr(resource, "id").and_then(key_of))
                .or_default()
                .configuration
                .push(resource);
        }
        for constraint in cib.constraints().into_iter().flat_map(|section| cib.children(section)) {
            let group = constrained_resources(cib, config, constraint).first().map(|&top| groups.0[top]);
            components.entry(key(group)).or_default().configuration.push(constraint);
        }
        // A tag that a constraint names lies within one component. Other tags have no effect on scheduling.
        for tag in cib.tags().into_iter().flat_map(|section| cib.children(section)) {
            let first = cib.children(tag).find_map(|member| groups.group_of(config, cib.attr(member, "id")?));
            components.entry(key(first)).or_default().configuration.push(tag);
        }
        for state in cib.children_named(cib.status()?, "node_state") {
            for history in cib.descendants(state).filter(|e| cib.name(*e) == "lrm_resource") {
                if let Some(id) = cib.attr(history, "id").map(without_instance)
                    && groups.group_of(config, id).is_some()
                {
                    components.entry(key_of(id)).or_default().histories.push((state, history));
                }
            }
        }
        Some(Components { base, groups, components })
    }

    fn needed_by(&self, service: &str) -> impl Iterator<Item = &Component> {
        let group = self.groups.group_of(&self.base.state.cluster.config, service);
        let component = self.components.get(&group).filter(|_| group.is_some());
        self.components.get(&None).into_iter().chain(component)
    }

    /// The number of primitives in [`cib`](Self::cib).
    pub fn primitive_count(&self, service: &str) -> usize {
        self.needed_by(service).map(|component| component.primitive_count).sum()
    }

    /// A copy without the resources that the failure of this one cannot affect.
    pub fn cib(&self, service: &str) -> Cib {
        let (whole, mut cib) = (&self.base.cib, Cib::empty());
        let root = cib.root();
        whole.attrs(whole.root()).for_each(|(name, value)| cib.set_attr(root, name, value));
        let configuration = cib.configuration_mut();
        cib.clear(configuration);
        for section in whole.configuration().into_iter().flat_map(|parent| whole.children(parent)) {
            match whole.name(section) {
                "acls" | "alerts" => {}
                name @ ("resources" | "constraints" | "tags") => {
                    let copy = cib.append(configuration, name);
                    let elements = self.needed_by(service).flat_map(|component| &component.configuration);
                    for &element in elements.filter(|e| whole.parent(**e) == Some(section)) {
                        cib.copy_before(copy, None, whole, element);
                    }
                }
                _ => drop(cib.copy_before(configuration, None, whole, section)),
            }
        }
        let status = cib.status_mut();
        for state in whole.status().into_iter().flat_map(|parent| whole.children(parent)) {
            let copy = cib.append(status, whole.name(state));
            whole.attrs(state).for_each(|(name, value)| cib.set_attr(copy, name, value));
            for child in whole.children(state).filter(|e| whole.name(*e) != "lrm") {
                cib.copy_before(copy, None, whole, child);
            }
            if whole.child(state, "lrm").is_some() {
                let lrm = cib.append(copy, "lrm");
                let lrm_resources = cib.append(lrm, "lrm_resources");
                let histories = self.needed_by(service).flat_map(|component| &component.histories);
                for &(_, history) in histories.filter(|(owner, _)| *owner == state) {
                    cib.copy_before(lrm_resources, None, whole, history);
                }
            }
        }
        cib
    }
}

/// The names of the services in a component.
pub fn service_names(config: &Config) -> services::Names {
    config.units().filter_map(|primitive| services::name(config, primitive)).map(str::to_owned).collect()
}
