//! Which nodes are fenced (Pacemaker Explained, "Fencing"; Pacemaker Remote, "Remote Nodes").

use super::may_probe;
use crate::config::{NoQuorum, NodeIdx, NodeKind, ResourceIdx, Role};
use crate::plan::Scene;

#[derive(Debug, Clone)]
pub struct Fencing {
    /// `reboot` or `off`.
    pub action: &'static str,
    pub reason: String,
    /// `priority-fencing-delay`, where it applies.
    pub delay_s: Option<u64>,
}

/// How a remote node can be reached during the transition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reach {
    /// Its connection is up, at least until it is stopped in order.
    Connected,
    /// Only after its connection has started.
    Later,
    /// Its connection is lost and starts nowhere.
    Never,
}

impl Reach {
    pub fn of(scene: Scene, connection: ResourceIdx) -> Reach {
        let state = &scene.observed[connection];
        let is_lost = state.active.iter().any(|&host| !scene.is_up(host));
        match scene.target(connection) {
            None if is_lost || state.failed => Reach::Never,
            Some(_) if is_lost || state.active.len() != 1 => Reach::Later,
            _ => Reach::Connected,
        }
    }
}

pub(super) fn decide(scene: Scene) -> Vec<Option<Fencing>> {
    let config = scene.config;
    let manages_anything = config.units().any(|unit| scene.observed[unit].managed);
    let decide = |node: NodeIdx| {
        if let Some(container) = config[node].container {
            return of_guest(scene, node, container);
        }
        let reason = scene.observed[node]
            .unclean
            .clone()
            .filter(|_| scene.is_unclean(node))
            .or_else(|| unreachable(scene, node))?;
        (manages_anything && may_fence(scene, node)).then(|| Fencing {
            action: config.settings.fencing_action,
            reason,
            delay_s: priority_delay_s(scene, node),
        })
    };
    config.node_indices().map(decide).collect()
}

fn may_fence(scene: Scene, node: NodeIdx) -> bool {
    let settings = &scene.config.settings;
    let without_quorum = match scene.config[node].kind {
        NodeKind::Member => scene.observed[node].online,
        _ => settings.fence_remote_without_quorum && scene.observed[node].online,
    };
    scene.config.can_fence()
        && (scene.observed.quorate || settings.no_quorum == NoQuorum::Ignore || without_quorum)
}

/// A guest is fenced by stopping its container, which needs no device unless the host is lost too.
fn of_guest(scene: Scene, node: NodeIdx, container: ResourceIdx) -> Option<Fencing> {
    let state = &scene.observed[node];
    let mut hosts = scene.observed[container].active.iter();
    let can_stop =
        scene.observed[container].managed && hosts.all(|&host| scene.is_up(host) || may_fence(scene, host));
    (state.needs_reconnect && can_stop).then(|| Fencing {
        action: if scene.target(container).is_some() { "reboot" } else { "off" },
        reason: "guest is unclean".to_owned(),
        delay_s: None,
    })
}

/// Placement may leave a remote node without a connection, and what runs there out of reach.
fn unreachable(scene: Scene, node: NodeIdx) -> Option<String> {
    let connection = scene.config[node].connection?;
    if Reach::of(scene, connection) != Reach::Never {
        return None;
    }
    let (state, own) = (&scene.observed[node], &scene.observed[connection]);
    let is_unknown = |unit| may_probe(scene, unit, node) && !scene.is_known_on(unit, node);
    let what = if state.active.iter().any(|&unit| scene.observed[unit].managed) {
        "resources are active but"
    } else if own.failed && state.was_fenced {
        return None;
    } else if own.failed && !state.online {
        "the"
    } else if state.online && state.discovery && scene.config.units().any(is_unknown) {
        "resources are in unknown state and"
    } else {
        return None;
    };
    Some(format!("{what} connection is unrecoverable"))
}

/// In a split without a majority, the node with the most important resources is fenced last.
fn priority_delay_s(scene: Scene, node: NodeIdx) -> Option<u64> {
    let delay_ms = scene.config.settings.priority_fencing_delay_ms;
    if delay_ms == 0 || !scene.observed[node].is_lost {
        return None;
    }
    let members: Vec<NodeIdx> =
        scene.config.node_indices().filter(|&at| !scene.config[at].is_remote()).collect();
    let online = members.iter().filter(|&&member| scene.observed[member].online).count();
    let own = priority(scene, node);
    let others = || members.iter().map(|&member| priority(scene, member));
    let is_delayed = members.contains(&node)
        && !scene.observed[node].online
        && online <= members.len() / 2
        && others().all(|other| other <= own)
        && others().any(|other| other < own);
    Some(if is_delayed { delay_ms / 1000 } else { 0 })
}

fn priority(scene: Scene, node: NodeIdx) -> i64 {
    let hosts = std::iter::once(node).chain(guests_on(scene, node));
    let units = hosts.flat_map(|host| &scene.observed[host].active);
    let priorities = units.map(|&unit| (scene.config[unit].priority, scene.observed[unit].role));
    priorities
        .filter(|(own, _)| *own != 0)
        .map(|(own, role)| i64::from(own) + i64::from(role == Role::Promoted))
        .sum()
}

/// The guest nodes whose containers are active on a node.
pub fn guests_on(scene: Scene, host: NodeIdx) -> impl Iterator<Item = NodeIdx> {
    let contents = scene.observed[host].active.iter().flat_map(move |&unit| &scene.config[unit].contents);
    contents.filter_map(move |&inside| scene.config[inside].connects)
}
