//! What is active, and how a clone tells of its instances.

use crate::types::Told;
use crate::words;
use rhapsody_scheduler::model::{Cluster, Flags, NodeIdx, ResourceIdx, Role};

/// A primitive that runs somewhere; a collection of which every part (or, without `all`, any) does.
/// What ran on a node that is down for sure does not run, unless the cluster leaves it alone.
pub fn is_active(cluster: &Cluster, at: ResourceIdx, all: bool) -> bool {
    let rsc = &cluster[at];
    if rsc.is_primitive() {
        let runs = |n: NodeIdx| cluster[n].unclean || cluster[n].online || !rsc.is_managed();
        return rsc.active.iter().any(|&n| runs(n));
    }
    let parts = parts(cluster, at);
    let mut active = parts.iter().map(|&part| is_active(cluster, part, all));
    if all { !parts.is_empty() && active.all(|a| a) } else { active.any(|a| a) }
}

fn parts(cluster: &Cluster, at: ResourceIdx) -> Vec<ResourceIdx> {
    match &cluster[at].bundle {
        Some(bundle) => {
            let of =
                |r: &rhapsody_scheduler::model::Replica| [r.ip, r.child, Some(r.container), r.connection];
            bundle.replicas.iter().flat_map(of).flatten().collect()
        }
        None => cluster[at].children.clone(),
    }
}

/// Does any (or, with `all`, every) part have the flag?
fn has_flag(cluster: &Cluster, at: ResourceIdx, flag: Flags, all: bool) -> bool {
    let own = cluster[at].is(flag);
    let mut parts = cluster[at].children.iter().map(|&part| has_flag(cluster, part, flag, all));
    if all { own && parts.all(|has| has) } else { own || parts.any(|has| has) }
}

/// The nodes where something of it is active.
pub fn places(cluster: &Cluster, at: ResourceIdx) -> Vec<NodeIdx> {
    if cluster[at].is_primitive() {
        return cluster[at].active.clone();
    }
    let mut all = Vec::new();
    for node in cluster[at].children.iter().flat_map(|&part| places(cluster, part)) {
        if !all.contains(&node) {
            all.push(node);
        }
    }
    all
}

fn highest_role(cluster: &Cluster, at: ResourceIdx) -> Role {
    let of_parts = cluster[at].children.iter().map(|&part| highest_role(cluster, part)).max();
    of_parts.unwrap_or(cluster[at].role)
}

/// An instance that is as it should be is told by its node alone.
pub fn told(cluster: &Cluster, clone: ResourceIdx, at: ResourceIdx) -> Told {
    let any = is_active(cluster, at, false);
    if cluster[clone].is_unique() {
        return if any || !cluster[at].is_removed() { Told::InFull } else { Told::Not };
    }
    if cluster[at].pending_task.is_some() {
        return Told::InFull;
    }
    if !any {
        return Told::Not;
    }
    let odd = has_flag(cluster, at, Flags::REMOVED, false)
        || !has_flag(cluster, at, Flags::MANAGED, true)
        || has_flag(cluster, at, Flags::FAILED, false);
    match places(cluster, at).as_slice() {
        [node]
            if !odd && is_active(cluster, at, true) && (cluster[*node].online || !cluster[*node].unclean) =>
        {
            let promoted = highest_role(cluster, at) > Role::Unpromoted;
            Told::On { node: cluster[*node].name.to_string(), promoted }
        }
        _ => Told::InFull,
    }
}

/// Nodes where a clone might have an instance and has none, with what keeps it from there.
pub fn stopped_on(cluster: &Cluster, clone: ResourceIdx) -> Vec<(String, Option<String>)> {
    let rsc = &cluster[clone];
    let mut nodes: Vec<NodeIdx> = rsc.allowed.iter().map(|(node, _)| node).collect();
    if nodes.is_empty() {
        nodes.clone_from(&rsc.known_on);
    }
    let busy = places(cluster, clone);
    let target = || rsc.target_role().or_else(|| cluster[*rsc.children.first()?].target_role());
    let why = |node: NodeIdx| {
        let probe = rsc.children.first().and_then(|&part| failed_probe_below(cluster, part, node));
        probe.or_else(|| (target() == Some(Role::Stopped)).then_some("disabled")).map(str::to_owned)
    };
    let free = nodes.into_iter().filter(|node| !busy.contains(node));
    free.map(|node| (cluster[node].name.to_string(), why(node))).collect()
}

pub fn failed_probe_below(cluster: &Cluster, at: ResourceIdx, node: NodeIdx) -> Option<&str> {
    if cluster[at].is_primitive() {
        return failed_probe(cluster, at, Some(node));
    }
    cluster[at].children.iter().find_map(|&part| failed_probe_below(cluster, part, node))
}

/// Why a probe could not tell whether the resource runs.
pub fn failed_probe(cluster: &Cluster, at: ResourceIdx, node: Option<NodeIdx>) -> Option<&str> {
    let rsc = &cluster[at];
    cluster.failed_ops.iter().find_map(|failed| {
        let probe = failed.task == "monitor" && failed.interval_ms == 0;
        if !probe || !(matches!(failed.rc, 2 | 5) || failed.op_status == 7) {
            return None;
        }
        let other = &cluster[failed.resource];
        // The history of an anonymous clone knows no instance numbers.
        let same = failed.resource == at
            || (!rsc.is_unique() && other.definition.id == rsc.definition.id && other.parent.is_some());
        let text = if failed.exit_reason.is_empty() { words::exit(failed.rc) } else { &failed.exit_reason };
        (same && node.is_none_or(|node| node == failed.node)).then_some(text)
    })
}
