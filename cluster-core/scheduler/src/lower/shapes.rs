//! Groups, clones and bundles as shapes and affinities (Pacemaker Explained, "Advanced Resource Types").

use super::{Affinity, Copies, Instance, Item, Members, Shape, Source, promotion, state};
use crate::Cluster;
use crate::config::{Bundle, CloneSet, Config, INFINITY, Kind, Replica, ResourceIdx};
use rhapsody_cib::boolean;

/// The item of a resource. Its primaries and dependents are filled in later.
pub fn item(cluster: &Cluster, rsc: ResourceIdx) -> Item {
    let resource = &cluster.config[rsc];
    let shape = match &resource.kind {
        Kind::Primitive(_) => Shape::Unit,
        Kind::Group(group) => {
            Shape::Members(Box::new(Members { members: resource.children.clone(), chained: group.colocated }))
        }
        // The instances of a bundle's clone go where their containers are.
        Kind::Clone(_) if resource.parent.is_some() => {
            Shape::Members(Box::new(Members { members: resource.children.clone(), chained: false }))
        }
        Kind::Clone(clone) => Shape::Copies(Box::new(clone_copies(cluster, rsc, clone))),
        Kind::Bundle(bundle) => Shape::Copies(Box::new(bundle_copies(cluster, rsc, bundle))),
    };
    Item { shape, priority: resource.priority, ceiling: state::ceiling(cluster, rsc), ..Item::default() }
}

fn clone_copies(cluster: &Cluster, rsc: ResourceIdx, clone: &CloneSet) -> Copies {
    let children = &cluster.config[rsc].children;
    Copies {
        instances: children.iter().map(|&child| Instance { seat: child, actor: child }).collect(),
        max: clone.max,
        node_max: clone.node_max,
        interleave: clone.interleave,
        always_paired: false,
        attendants: Vec::new(),
        promotion: promotion::for_clone(cluster, rsc),
    }
}

fn bundle_copies(cluster: &Cluster, rsc: ResourceIdx, bundle: &Bundle) -> Copies {
    let instance = |replica: &Replica| Instance {
        seat: replica.container,
        actor: replica.instance.unwrap_or(replica.container),
    };
    let of_replicas =
        bundle.replicas.iter().flat_map(|replica| [replica.ip, replica.connection, replica.instance]);
    Copies {
        instances: bundle.replicas.iter().map(instance).collect(),
        max: bundle.replicas.len() as u32,
        node_max: bundle.replicas_per_host,
        interleave: cluster.config[rsc].meta("interleave").and_then(boolean::parse).unwrap_or(false),
        always_paired: true,
        attendants: of_replicas.chain([bundle.inner]).flatten().collect(),
        promotion: bundle.inner.and_then(|inner| promotion::for_clone(cluster, inner)),
    }
}

/// The colocations that groups and bundles imply: a member with its predecessor, and an address with its container.
pub fn affinities(config: &Config) -> Vec<Affinity> {
    let mut affinities = Vec::new();
    for rsc in config.resource_indices() {
        match &config[rsc].kind {
            Kind::Group(group) if group.colocated => {
                for adjacent in config[rsc].children.windows(2) {
                    let (predecessor, member) = (adjacent[0], adjacent[1]);
                    let influence = config[member].critical;
                    affinities
                        .push(Affinity { influence, ..implied(member, predecessor, Source::Group(rsc)) });
                }
            }
            Kind::Bundle(bundle) => {
                for replica in &bundle.replicas {
                    affinities
                        .extend(replica.ip.map(|ip| implied(ip, replica.container, Source::Bundle(rsc))));
                }
            }
            _ => {}
        }
    }
    affinities
}

/// A mandatory affinity that no constraint states.
pub fn implied(dependent: ResourceIdx, primary: ResourceIdx, source: Source) -> Affinity {
    Affinity {
        dependent,
        primary,
        dependent_role: None,
        primary_role: None,
        score: INFINITY,
        sites: None,
        influence: true,
        source,
    }
}
