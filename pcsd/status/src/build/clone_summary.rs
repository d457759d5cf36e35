//! How a clone's status lists its instances. `docs/internals/scheduler.md` has the rules, under "Clones in the status".

use super::activity::is_partly_active;
use crate::types::Told;
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{NodeIdx, ResourceIdx, Role};

/// A primitive's state, reduced to what a list of node names can express.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Condition {
    Inactive,
    /// Managed, not failed, and active on this online node alone.
    HealthyOn(NodeIdx),
    /// Anything else, which only a line of its own can show.
    Other,
}

fn primitive_condition(cluster: &Cluster, primitive: ResourceIdx) -> Condition {
    let state = &cluster.observed[primitive];
    let is_healthy = state.managed && !state.failed && !cluster.config[primitive].is_removed();
    match state.active[..] {
        [node] if is_healthy && cluster.observed[node].online => Condition::HealthyOn(node),
        _ if is_partly_active(cluster, primitive) => Condition::Other,
        _ => Condition::Inactive,
    }
}

/// The condition that all primitives of the instance share; `Other` if they differ.
fn instance_condition(cluster: &Cluster, instance: ResourceIdx) -> Condition {
    cluster
        .config
        .units_of(instance)
        .map(|primitive| primitive_condition(cluster, primitive))
        .reduce(|shared, next| if shared == next { shared } else { Condition::Other })
        .unwrap_or(Condition::Inactive)
}

/// Chooses how an instance is listed. It is folded into a list of node names only if that loses no information.
pub fn listing(cluster: &Cluster, clone: ResourceIdx, instance: ResourceIdx) -> Told {
    let state = &cluster.observed[instance];
    let restarts = cluster
        .config
        .units_of(instance)
        .any(|primitive| super::resources::is_restarting(cluster, primitive));
    if cluster.config[clone].unique || state.pending.is_some() || restarts {
        return Told::InFull;
    }
    match instance_condition(cluster, instance) {
        Condition::Inactive => Told::Not,
        Condition::HealthyOn(node) if state.managed => {
            Told::On { node: cluster.config[node].name.to_string(), promoted: state.role == Role::Promoted }
        }
        Condition::HealthyOn(_) | Condition::Other => Told::InFull,
    }
}
