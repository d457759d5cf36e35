//! Splits a configuration into parts that no constraint joins, so that predicting a resource's failure schedules only
//! that resource's part.

use crate::baseline::Baseline;
use crate::services;
use rhapsody_cib::{Cib, Element};
use rhapsody_scheduler::config::{Config, PlacementStrategy, ResourceIdx};
use rhapsody_scheduler::observe::without_instance;
use std::collections::BTreeMap;

/// A smaller configuration is not split, because only the whole of it shows which of several equal nodes has the
/// least load.
const UNITS_MIN: usize = 20;

/// The sets of top-level resources that constraints connect, as a union-find structure.
pub struct Groups(Vec<usize>);

impl Groups {
    pub fn new(cib: &Cib, config: &Config) -> Groups {
        let mut groups = Groups((0..config.resources.len()).collect());
        for constraint in cib.constraints().into_iter().flat_map(|section| cib.children(section)) {
            for pair in named_by(cib, config, constraint).windows(2) {
                let (one, other) = (groups.root(pair[0]), groups.root(pair[1]));
                groups.0[one.max(other)] = one.min(other);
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
    pub fn of(&self, config: &Config, id: &str) -> Option<usize> {
        Some(self.0[config.outermost(config.resource_or_instance(id)?).index()])
    }
}

/// The indices of the outermost resources that a constraint names, also through tags and templates.
fn named_by(cib: &Cib, config: &Config, constraint: Element) -> Vec<usize> {
    let expand = |id| match config.listed_under(id) {
        Some(listed) => listed.iter().map(|id| id.as_str()).collect(),
        None => vec![id],
    };
    let own = ["rsc", "with-rsc", "first", "then"].into_iter().filter_map(|name| cib.attr(constraint, name));
    let in_sets = cib.descendants(constraint).filter(|e| cib.name(*e) == "resource_ref");
    let ids = own.chain(in_sets.filter_map(|e| cib.attr(e, "id"))).flat_map(expand);
    ids.filter_map(|id| config.resource_or_instance(id)).map(|rsc| config.outermost(rsc).index()).collect()
}

#[derive(Default)]
struct Part {
    units: usize,
    /// Resources, constraints and tags.
    configuration: Vec<Element>,
    /// Pairs of a `node_state` and an `lrm_resource` in it.
    histories: Vec<(Element, Element)>,
}

pub struct Parts<'a> {
    base: &'a Baseline<'a>,
    groups: Groups,
    /// The key `None` holds the elements that all parts need: templates, patterns, and the groups with a fence
    /// device.
    parts: BTreeMap<Option<usize>, Part>,
}

impl<'a> Parts<'a> {
    /// `None` if the configuration is small, or if resources affect each other without a constraint.
    pub fn new(base: &'a Baseline<'a>) -> Option<Parts<'a>> {
        let (cib, config) = (&base.cib, &base.state.cluster.config);
        let sets_attribute =
            |unit: ResourceIdx| config[unit].agent().is_some_and(|agent| agent.name == "attribute");
        let is_joined = config.settings.placement != PlacementStrategy::Default
            || config.nodes.iter().any(|node| node.is_remote())
            || config.units().any(|unit| sets_attribute(unit) || config.bundle_of(unit).is_some())
            || cib.descendants(cib.configuration()?).any(|e| cib.has_attr(e, "id-ref"));
        if is_joined || config.units().count() < UNITS_MIN {
            return None;
        }
        let groups = Groups::new(cib, config);
        let devices = config.units().filter(|&unit| config[unit].is_fence_device());
        let shared: Vec<usize> = devices.filter_map(|unit| groups.of(config, &config[unit].id)).collect();
        let key = |group: Option<usize>| group.filter(|group| !shared.contains(group));
        let key_of = |id: &str| key(groups.of(config, without_instance(id)));
        let mut parts: BTreeMap<Option<usize>, Part> = BTreeMap::new();
        for unit in config.units() {
            parts.entry(key_of(&config[unit].name)).or_default().units += 1;
        }
        for resource in cib.children(cib.resources()?) {
            parts.entry(cib.attr(resource, "id").and_then(key_of)).or_default().configuration.push(resource);
        }
        for constraint in cib.constraints().into_iter().flat_map(|section| cib.children(section)) {
            let group = named_by(cib, config, constraint).first().map(|&top| groups.0[top]);
            parts.entry(key(group)).or_default().configuration.push(constraint);
        }
        // A tag that a constraint names lies within one part. Other tags have no effect on scheduling.
        for tag in cib.tags().into_iter().flat_map(|section| cib.children(section)) {
            let first = cib.children(tag).find_map(|member| groups.of(config, cib.attr(member, "id")?));
            parts.entry(key(first)).or_default().configuration.push(tag);
        }
        for state in cib.children_named(cib.status()?, "node_state") {
            for history in cib.descendants(state).filter(|e| cib.name(*e) == "lrm_resource") {
                if let Some(id) = cib.attr(history, "id").map(without_instance)
                    && groups.of(config, id).is_some()
                {
                    parts.entry(key_of(id)).or_default().histories.push((state, history));
                }
            }
        }
        Some(Parts { base, groups, parts })
    }

    fn needed_by(&self, service: &str) -> impl Iterator<Item = &Part> {
        let own = self.groups.of(&self.base.state.cluster.config, service);
        let own = self.parts.get(&own).filter(|_| own.is_some());
        self.parts.get(&None).into_iter().chain(own)
    }

    /// The number of units in [`cib`](Self::cib).
    pub fn units(&self, service: &str) -> usize {
        self.needed_by(service).map(|part| part.units).sum()
    }

    /// A copy without the resources that the failure of this one cannot affect.
    pub fn cib(&self, service: &str) -> Cib {
        let (whole, mut cib) = (&self.base.cib, Cib::empty());
        let root = cib.root();
        whole.attrs(whole.root()).for_each(|(name, value)| cib.set_attr(root, name, value));
        let configuration = cib.configuration_mut();
        cib.clear(configuration);
        for section in whole.configuration().into_iter().flat_map(|all| whole.children(all)) {
            match whole.name(section) {
                "acls" | "alerts" => {}
                name @ ("resources" | "constraints" | "tags") => {
                    let copy = cib.append(configuration, name);
                    let elements = self.needed_by(service).flat_map(|part| &part.configuration);
                    for &element in elements.filter(|e| whole.parent(**e) == Some(section)) {
                        cib.copy_before(copy, None, whole, element);
                    }
                }
                _ => drop(cib.copy_before(configuration, None, whole, section)),
            }
        }
        let status = cib.status_mut();
        for state in whole.status().into_iter().flat_map(|all| whole.children(all)) {
            let copy = cib.append(status, whole.name(state));
            whole.attrs(state).for_each(|(name, value)| cib.set_attr(copy, name, value));
            for child in whole.children(state).filter(|e| whole.name(*e) != "lrm") {
                cib.copy_before(copy, None, whole, child);
            }
            if whole.child(state, "lrm").is_some() {
                let lrm = cib.append(copy, "lrm");
                let list = cib.append(lrm, "lrm_resources");
                let histories = self.needed_by(service).flat_map(|part| &part.histories);
                for &(_, history) in histories.filter(|(owner, _)| *owner == state) {
                    cib.copy_before(list, None, whole, history);
                }
            }
        }
        cib
    }
}

/// The names of the services in a part.
pub fn service_names(config: &Config) -> services::Names {
    config.units().filter_map(|unit| services::name(config, unit)).map(str::to_owned).collect()
}
