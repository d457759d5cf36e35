//! The resources that a cluster on the embedded engine has, and that only Pacemaker can run.

use rhapsody_cib::Cib;
use rhapsody_cib::needs_pacemaker::{self, Need, Resource};
use rhapsody_reports::conditions::{Advice, Condition, Kind, quote};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{Origin, ResourceIdx};

/// A resource that needs Pacemaker.
pub struct Stranded {
    pub condition: Condition,
    /// The primitives that cannot start. The machine of a guest node is not among them.
    pub primitives: Vec<ResourceIdx>,
}

/// It is empty if Pacemaker runs the cluster.
pub fn all(cib: &Cib, cluster: &Cluster) -> Vec<Stranded> {
    if cluster.config.settings.remote_nodes {
        return Vec::new();
    }
    needs_pacemaker::all(cib).into_iter().filter_map(|resource| stranded(cluster, resource)).collect()
}

fn stranded(Cluster { config, observed, .. }: &Cluster, resource: Resource) -> Option<Stranded> {
    let cannot_start = |&primitive: &ResourceIdx| {
        let is_connection = config[primitive].agent().is_some_and(|agent| agent.is_remote_connection());
        let is_part = config.lineage(primitive).any(|it| config[it].name == resource.id);
        match resource.need {
            Need::RemoteNodes => is_part && is_connection,
            Need::Bundles => is_part && (is_connection || config[primitive].origin == Origin::Configured),
            _ => is_part,
        }
    };
    let primitives: Vec<ResourceIdx> = config.units().filter(cannot_start).collect();
    // The CIB does not show everything: a file system's own superblock may choose other locks.
    let runs = |&it: &ResourceIdx| {
        !observed[it].active.is_empty() && !observed[it].failed && observed[it].pending.is_none()
    };
    if resource.need == Need::Dlm && primitives.iter().any(runs) {
        return None;
    }
    let switch =
        Advice::after("install Pacemaker on all nodes, and run", "rhapsody cluster engine switch pacemaker");
    let mut condition = Kind::NeedsPacemaker
        .says(resource.to_string())
        .of(resource.id)
        .advice(switch.as_sentence("To use it,"));
    if !primitives.is_empty() {
        let delete = format!("rhapsody resource delete {}", quote(resource.id));
        condition = condition.advice(Advice::after("If it is not needed, run", delete));
    }
    Some(Stranded { condition: condition.fix(switch), primitives })
}
