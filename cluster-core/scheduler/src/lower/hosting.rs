//! Restricts the resources that remote nodes, guests and the nodes of bundles can run.

use super::shapes::implied;
use super::{Affinity, Effect, NodeScores, Preference, Source, banned};
use crate::Cluster;
use crate::config::{Config, INFINITY, Node, NodeIdx, ResourceIdx};

/// The score that draws a replica's connection to the host of its container. It is finite, because the connection
/// works from any cluster node.
const CONNECTION_AT_CONTAINER: i32 = 10_000;

/// The nodes that resources may use without any constraint.
pub fn candidates(config: &Config) -> Vec<Preference> {
    let general_nodes = general_nodes(config);
    let mut preferences: Vec<Preference> = config
        .resource_indices()
        .filter(|&rsc| may_use_general_nodes(config, rsc))
        .map(|rsc| Preference::new(rsc, general_nodes.clone(), Effect::Admit, Source::Symmetry))
        .collect();
    for node in config.node_indices() {
        let Some(instance) = config[node].reserved_for else { continue };
        preferences.extend(admit_to_replica_node(config, instance, node));
        preferences.extend(ban_from_replica_node(config, instance, node));
    }
    preferences
}

/// The initial scores of all nodes, except the nodes of bundles and those that only a deleted connection defined.
fn general_nodes(config: &Config) -> NodeScores {
    let is_gone = |node: NodeIdx| {
        config[node].element.is_none() && config[node].connection.is_some_and(|rsc| config[rsc].is_removed())
    };
    let nodes = config.node_indices().filter(|&node| config[node].reserved_for.is_none() && !is_gone(node));
    nodes.map(|node| (node, config[node].score)).collect()
}

/// Whether the resource may use the [`general_nodes`] without a location constraint. In a symmetric cluster, all may
/// except those inside a bundle's containers. A bundle's connections may even in an asymmetric cluster, because the
/// bundle's location constraints are not passed on to them.
fn may_use_general_nodes(config: &Config, rsc: ResourceIdx) -> bool {
    let is_bundle_connection = config.bundle_of(rsc).is_some() && config[rsc].connects.is_some();
    !runs_inside_bundle(config, rsc) && (config.settings.symmetric || is_bundle_connection)
}

/// Whether this is the inner clone of a bundle, or one of its instances.
fn runs_inside_bundle(config: &Config, rsc: ResourceIdx) -> bool {
    config.bundle_of(rsc).is_some() && config.clone_of(rsc).is_some()
}

/// Pins the instance to the node of its replica, and makes that node a candidate for the inner clone.
fn admit_to_replica_node(config: &Config, instance: ResourceIdx, node: NodeIdx) -> Vec<Preference> {
    let source = Source::Bundle(config.outermost(instance));
    let admit = |rsc, score: i32| Preference::new(rsc, [(node, score)].into(), Effect::Admit, source.clone());
    let mut preferences = vec![admit(instance, INFINITY)];
    preferences.extend(config[instance].parent.map(|clone| admit(clone, 0)));
    preferences
}

/// Explicit bans from `node`, the guest node of the replica that runs `instance`.
///
/// That node is not among the default candidates of other resources. These bans exist so that the reported scores equal
/// Pacemaker's, which have minus infinity on that node for the resources selected below.
fn ban_from_replica_node(config: &Config, instance: ResourceIdx, node: NodeIdx) -> Vec<Preference> {
    let scores = banned([node]);
    let ban = |rsc, source| Preference::new(rsc, scores.clone(), Effect::Admit, source);
    if !config.settings.symmetric {
        // Asymmetric cluster: the connections of this replica and of each later one are banned.
        let replicas = config.bundle_of(instance).into_iter().flat_map(|(_, bundle)| &bundle.replicas);
        let from_this_one = replicas.skip_while(|replica| replica.node != Some(node));
        let connections = from_this_one.filter_map(|replica| replica.connection);
        return connections.map(|connection| ban(connection, Source::RemoteNode)).collect();
    }
    // Symmetric cluster: if the node has an entry in `<nodes>`, the replica's container and all resources that precede
    // it in the configuration are banned.
    let Some(container) = config[node].container.filter(|_| config[node].element.is_some()) else {
        return Vec::new();
    };
    let earlier = config.resource_indices().take_while(|&rsc| rsc <= container);
    earlier.map(|rsc| ban(rsc, Source::BundleNode)).collect()
}

/// Bans resources from the kinds of nodes that cannot run them. Unmanaged resources are exempt.
///
/// - A connection, or the container of a guest outside bundles, runs only on a member.
/// - A fence device does not run on a node that is reached through a connection.
/// - The node of a bundle's replica runs nothing but the bundle's primitive.
/// - A resource whose `container` holds a guest node runs only on that guest node.
pub fn bans(cluster: &Cluster) -> Vec<Preference> {
    let config = &cluster.config;
    let ban_where =
        |is_banned: fn(&Node) -> bool| banned(config.node_indices().filter(|&node| is_banned(&config[node])));
    let remote_nodes = ban_where(Node::is_remote);
    if remote_nodes.is_empty() {
        return Vec::new();
    }
    let connected_nodes = ban_where(|node| node.connection.is_some());
    let replica_nodes = ban_where(|node| node.reserved_for.is_some());
    let mut preferences = Vec::new();
    for rsc in config.resource_indices().filter(|&rsc| cluster.observed[rsc].managed) {
        let resource = &config[rsc];
        let mut ban = |scores: &NodeScores, source| {
            preferences.push(Preference::new(rsc, scores.clone(), Effect::Adjust, source));
        };
        let holds_guest = config.bundle_of(rsc).is_none() && guest_in(config, rsc).is_some();
        if resource.connects.is_some() || holds_guest {
            ban(&remote_nodes, Source::RemoteNode);
        } else if resource.is_fence_device() {
            ban(&connected_nodes, Source::RemoteNode);
        } else if !replica_nodes.is_empty() && !runs_inside_bundle(config, rsc) {
            ban(&replica_nodes, Source::BundleNode);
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
    managed.filter_map(|primitive| container_affinity(config, primitive))
}

fn container_affinity(config: &Config, primitive: ResourceIdx) -> Option<Affinity> {
    let container = config[primitive].container?;
    if launched_in_guest(config, primitive).is_some() {
        return None;
    }
    match config.bundle_of(primitive) {
        None => Some(implied(primitive, container, Source::Container(container))),
        Some((bundle, _)) if config[primitive].connects.is_some() => Some(Affinity {
            score: CONNECTION_AT_CONTAINER,
            ..implied(primitive, container, Source::Bundle(bundle))
        }),
        Some(_) => None,
    }
}

/// The guest node whose connection is inside this resource.
fn guest_in(config: &Config, container: ResourceIdx) -> Option<NodeIdx> {
    config[container].contents.iter().find_map(|&inside| config[inside].connects)
}

/// The container and its guest node, if the resource is inside a guest without being the guest's connection.
fn launched_in_guest(config: &Config, rsc: ResourceIdx) -> Option<(ResourceIdx, NodeIdx)> {
    let container = config[rsc].container.filter(|_| config[rsc].connects.is_none())?;
    Some((container, guest_in(config, container)?))
}
