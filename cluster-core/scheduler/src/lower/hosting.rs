//! Restricts the resources that remote nodes, guests and the nodes of bundles can run.

use super::shapes::implied;
use super::{Affinity, Effect, NodeScores, Preference, Source, banned};
use crate::Cluster;
use crate::config::{Config, INFINITY, NodeIdx, ResourceIdx};

/// The score that draws a replica's connection to the host of its container. It works from any cluster node.
const CONNECTION_AT_CONTAINER: i32 = 10_000;

/// The nodes that resources may use without any constraint.
pub fn candidates(config: &Config) -> Vec<Preference> {
    let is_gone = |node: NodeIdx| {
        config[node].element.is_none() && config[node].connection.is_some_and(|rsc| config[rsc].is_removed())
    };
    let general_nodes =
        config.node_indices().filter(|&node| config[node].reserved_for.is_none() && !is_gone(node));
    let general_nodes: NodeScores = general_nodes.map(|node| (node, config[node].score)).collect();
    let mut preferences = Vec::new();
    for rsc in config.resource_indices() {
        let in_bundle = config.bundle_of(rsc).is_some();
        let is_inner = in_bundle && config.clone_of(rsc).is_some();
        if !is_inner && (config.settings.symmetric || (in_bundle && config[rsc].connects.is_some())) {
            preferences.push(Preference::new(rsc, general_nodes.clone(), Effect::Admit, Source::Symmetry));
        }
    }
    for node in config.node_indices() {
        let Some(instance) = config[node].reserved_for else { continue };
        let source = Source::Bundle(config.outermost(instance));
        let admit_on_node =
            |rsc, score| Preference::new(rsc, [(node, score)].into(), Effect::Admit, source.clone());
        preferences.push(admit_on_node(instance, INFINITY));
        preferences.extend(config[instance].parent.map(|clone| admit_on_node(clone, 0)));
        // In an asymmetric cluster, each connection gets a ban for the node of its own replica and of each earlier
        // one.
        let connections = config.bundle_of(instance).into_iter().flat_map(|(_, bundle)| &bundle.replicas);
        let later = connections
            .skip_while(|replica| replica.node != Some(node))
            .filter_map(|replica| replica.connection);
        let later = later.filter(|_| !config.settings.symmetric);
        preferences
            .extend(later.map(|rsc| Preference::new(rsc, banned([node]), Effect::Admit, Source::RemoteNode)));
        // A node that is listed in the configuration shows in the scores of the resources defined before it.
        if let Some(container) =
            config[node].container.filter(|_| config.settings.symmetric && config[node].element.is_some())
        {
            let scores = banned([node]);
            let earlier = config.resource_indices().take_while(|&rsc| rsc <= container);
            preferences.extend(
                earlier.map(|rsc| Preference::new(rsc, scores.clone(), Effect::Admit, Source::BundleNode)),
            );
        }
    }
    preferences
}

/// Bans resources from the kinds of nodes that cannot run them. Unmanaged resources are exempt.
pub fn bans(cluster: &Cluster) -> Vec<Preference> {
    let config = &cluster.config;
    let remote = banned(config.node_indices().filter(|&node| config[node].is_remote()));
    let connected = banned(config.node_indices().filter(|&node| config[node].connection.is_some()));
    if remote.is_empty() {
        return Vec::new();
    }
    let reserved = banned(config.node_indices().filter(|&node| config[node].reserved_for.is_some()));
    let mut preferences = Vec::new();
    for rsc in config.resource_indices().filter(|&rsc| cluster.observed[rsc].managed) {
        let resource = &config[rsc];
        let in_bundle = config.bundle_of(rsc).is_some();
        let mut ban = |scores: &NodeScores, source| {
            preferences.push(Preference::new(rsc, scores.clone(), Effect::Adjust, source));
        };
        let holds_guest = !in_bundle && guest_in(config, rsc).is_some();
        if resource.connects.is_some() || holds_guest {
            ban(&remote, Source::RemoteNode);
        } else if resource.is_fence_device() {
            ban(&connected, Source::RemoteNode);
        } else if !(reserved.is_empty() || in_bundle && config.clone_of(rsc).is_some()) {
            ban(&reserved, Source::BundleNode);
        }
        if let Some((container, guest)) = launched_in_guest(config, rsc) {
            ban(&banned(config.node_indices().filter(|&node| node != guest)), Source::Container(container));
        }
    }
    preferences
}

/// Colocates each resource with its container, unless the container is a guest node.
pub fn affinities(cluster: &Cluster) -> impl Iterator<Item = Affinity> {
    let config = &cluster.config;
    let managed = config.primitives().filter(|&primitive| cluster.observed[primitive].managed);
    managed.filter(|&primitive| launched_in_guest(config, primitive).is_none()).filter_map(|primitive| {
        let container = config[primitive].container?;
        Some(match config.bundle_of(primitive) {
            None => implied(primitive, container, Source::Container(container)),
            Some((bundle, _)) => {
                config[primitive].connects?;
                Affinity {
                    score: CONNECTION_AT_CONTAINER,
                    ..implied(primitive, container, Source::Bundle(bundle))
                }
            }
        })
    })
}

fn guest_in(config: &Config, container: ResourceIdx) -> Option<NodeIdx> {
    config[container].contents.iter().find_map(|&inside| config[inside].connects)
}

fn launched_in_guest(config: &Config, rsc: ResourceIdx) -> Option<(ResourceIdx, NodeIdx)> {
    let container = config[rsc].container.filter(|_| config[rsc].connects.is_none())?;
    Some((container, guest_in(config, container)?))
}
