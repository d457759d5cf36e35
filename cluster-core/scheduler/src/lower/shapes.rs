//! Groups, clones and bundles as shapes and affinities (Pacemaker Explained, "Advanced Resource Types").

use super::{Affinity, Copies, Instance, Item, Members, Shape, Source, promotion, state};
use crate::Cluster;
use crate::config::{Config, INFINITY, Kind, Replica, ResourceIdx};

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
        Kind::Clone(clone) => Shape::Copies(Box::new(Copies {
            instances: resource.children.iter().map(|&seat| Instance { seat, actor: seat }).collect(),
            max: clone.max,
            node_max: clone.node_max,
            interleave: clone.interleave,
            always_paired: false,
            attendants: Vec::new(),
            promotion: promotion::for_clone(cluster, rsc),
        })),
        Kind::Bundle(bundle) => {
            let instance = |replica: &Replica| Instance {
                seat: replica.container,
                actor: replica.instance.unwrap_or(replica.container),
            };
            let helpers =
                bundle.replicas.iter().flat_map(|replica| [replica.ip, replica.connection, replica.instance]);
            Shape::Copies(Box::new(Copies {
                instances: bundle.replicas.iter().map(instance).collect(),
                max: bundle.replicas.len() as u32,
                node_max: bundle.replicas_per_host,
                interleave: resource.meta("interleave").and_then(boolean::parse).unwrap_or(false),
                always_paired: true,
                attendants: helpers.chain([bundle.inner]).flatten().collect(),
                promotion: bundle.inner.and_then(|inner| promotion::for_clone(cluster, inner)),
            }))
        }
    };
    Item { shape, priority: resource.priority, ceiling: state::ceiling(cluster, rsc), ..Item::default() }
}

/// The colocations that groups and bundles imply.
pub fn affinities(config: &Config) -> Vec<Affinity> {
    let mut affinities = Vec::new();
    for rsc in config.resource_indices() {
        match &config[rsc].kind {
            Kind::Group(group) if group.colocated => {
                affinities.extend(config[rsc].children.windows(2).map(|adjacent| Affinity {
                    influence: config[adjacent[1]].critical,
                    ..implied(adjacent[1], adjacent[0], Source::Group(rsc))
                }))
            }
            Kind::Bundle(bundle) => affinities.extend(
                bundle
                    .replicas
                    .iter()
                    .filter_map(|replica| Some(implied(replica.ip?, replica.container, Source::Bundle(rsc)))),
            ),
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
