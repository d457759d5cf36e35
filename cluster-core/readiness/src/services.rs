//! Determines which services run on which nodes in a given state of the cluster.

use rhapsody_cib::Role;
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{Config, Origin, ResourceIdx};
use std::collections::{BTreeMap, BTreeSet};

pub type Names = BTreeSet<String>;

/// All instances of one primitive.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Service {
    pub nodes: Names,
    pub promoted: Names,
}

impl Service {
    /// Whether clients have lost the service since `before`: it runs nowhere, or it has lost its last promoted
    /// instance.
    pub fn is_lost_since(&self, before: &Service) -> bool {
        self.nodes.is_empty() || (self.promoted.is_empty() && !before.promoted.is_empty())
    }
}

/// The id under which a unit counts as a service. Fence devices, connections and the implicit resources of bundles
/// are not services.
pub fn name(config: &Config, unit: ResourceIdx) -> Option<&str> {
    let resource = &config[unit];
    if resource.is_fence_device() || resource.connects.is_some() || resource.is_removed() {
        return None;
    }
    match config.bundle_of(unit) {
        Some((top, bundle)) if bundle.replicas.iter().any(|replica| replica.container == unit) => {
            Some(config[top].name.as_str())
        }
        _ => (resource.origin == Origin::Configured).then_some(resource.name.as_str()),
    }
}

pub fn units<'a>(config: &'a Config, service: &'a str) -> impl Iterator<Item = ResourceIdx> + 'a {
    config.units().filter(move |&unit| name(config, unit) == Some(service))
}

/// The running services. `works` decides whether a service that is recorded as active on a node really works there.
pub fn running(cluster: &Cluster, works: impl Fn(&str, &str) -> bool) -> BTreeMap<String, Service> {
    let Cluster { config, observed, .. } = cluster;
    let mut all: BTreeMap<String, Service> = BTreeMap::new();
    for unit in config.units().filter(|&unit| !observed[unit].failed) {
        let Some(service) = name(config, unit) else { continue };
        for &at in &observed[unit].active {
            let node = &config[at];
            let is_up = observed[at].online && !(node.is_remote() && observed[at].is_unclean());
            if is_up && works(service, &node.name) {
                let entry = all.entry(service.to_owned()).or_default();
                entry.nodes.insert(node.name.to_string());
                if observed[unit].role == Role::Promoted {
                    entry.promoted.insert(node.name.to_string());
                }
            }
        }
    }
    all
}
