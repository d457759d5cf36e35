//! Decides which nodes are fenced (Pacemaker Explained, "Fencing"; Pacemaker Remote, "Remote Nodes").

use super::may_probe;
use crate::config::{NoQuorum, NodeIdx, NodeKind, ResourceIdx, Role};
use crate::plan::PlanContext;

/// The decision to fence a node.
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
    pub fn of(ctx: PlanContext, connection: ResourceIdx) -> Reach {
        let state = &ctx.observed[connection];
        let is_lost = state.active.iter().any(|&host| !ctx.is_up(host));
        match ctx.target(connection) {
            None if is_lost || state.failed => Reach::Never,
            Some(_) if is_lost || state.active.len() != 1 => Reach::Later,
            _ => Reach::Connected,
        }
    }
}

/// For each node, whether and why it is fenced.
pub(super) fn decide(ctx: PlanContext) -> Vec<Option<Fencing>> {
    let config = ctx.config;
    let manages_anything = config.primitives().any(|primitive| ctx.observed[primitive].managed);
    let decide = |node: NodeIdx| {
        if let Some(container) = config[node].container {
            return guest_fencing(ctx, node, container);
        }
        let reason = ctx.observed[node]
            .unclean
            .clone()
            .filter(|_| ctx.is_unclean(node))
            .or_else(|| unreachable_reason(ctx, node))?;
        (manages_anything && may_fence(ctx, node)).then(|| Fencing {
            action: config.settings.fencing_action,
            reason,
            delay_s: priority_delay_s(ctx, node),
        })
    };
    config.node_indices().map(decide).collect()
}

fn may_fence(ctx: PlanContext, node: NodeIdx) -> bool {
    let settings = &ctx.config.settings;
    let without_quorum = match ctx.config[node].kind {
        NodeKind::Member => ctx.observed[node].online,
        _ => settings.fence_remote_without_quorum && ctx.observed[node].online,
    };
    ctx.config.can_fence()
        && (ctx.observed.quorate || settings.no_quorum == NoQuorum::Ignore || without_quorum)
}

/// A guest is fenced by stopping its container, which needs no device unless the host is lost too.
fn guest_fencing(ctx: PlanContext, node: NodeIdx, container: ResourceIdx) -> Option<Fencing> {
    let state = &ctx.observed[node];
    let mut hosts = ctx.observed[container].active.iter();
    let can_stop =
        ctx.observed[container].managed && hosts.all(|&host| ctx.is_up(host) || may_fence(ctx, host));
    (state.needs_reconnect && can_stop).then(|| Fencing {
        action: if ctx.target(container).is_some() { "reboot" } else { "off" },
        reason: "guest is unclean".to_owned(),
        delay_s: None,
    })
}

/// Placement may leave a remote node without a connection, which makes its resources unreachable.
fn unreachable_reason(ctx: PlanContext, node: NodeIdx) -> Option<String> {
    let connection = ctx.config[node].connection?;
    if Reach::of(ctx, connection) != Reach::Never {
        return None;
    }
    let (state, connection_state) = (&ctx.observed[node], &ctx.observed[connection]);
    let is_unknown = |primitive| may_probe(ctx, primitive, node) && !ctx.is_known_on(primitive, node);
    let prefix = if state.active.iter().any(|&primitive| ctx.observed[primitive].managed) {
        "resources are active but"
    } else if connection_state.failed && state.was_fenced {
        return None;
    } else if connection_state.failed && !state.online {
        "the"
    } else if state.online && state.discovery && ctx.config.primitives().any(is_unknown) {
        "resources are in unknown state and"
    } else {
        return None;
    };
    Some(format!("{prefix} connection is unrecoverable"))
}

/// In a split without a majority, the node with the most important resources is fenced last.
fn priority_delay_s(ctx: PlanContext, node: NodeIdx) -> Option<u64> {
    let delay_ms = ctx.config.settings.priority_fencing_delay_ms;
    if delay_ms == 0 || !ctx.observed[node].is_lost {
        return None;
    }
    let members: Vec<NodeIdx> = ctx.config.node_indices().filter(|&at| !ctx.config[at].is_remote()).collect();
    let online = members.iter().filter(|&&member| ctx.observed[member].online).count();
    let node_priority = priority(ctx, node);
    let priorities = || members.iter().map(|&member| priority(ctx, member));
    let is_delayed = members.contains(&node)
        && !ctx.observed[node].online
        && online <= members.len() / 2
        && priorities().all(|other| other <= node_priority)
        && priorities().any(|other| other < node_priority);
    Some(if is_delayed { delay_ms / 1000 } else { 0 })
}

/// The sum of the priorities of the resources on a node and its guests. A promoted instance counts one more.
fn priority(ctx: PlanContext, node: NodeIdx) -> i64 {
    let hosts = std::iter::once(node).chain(guests_on(ctx, node));
    let primitives = hosts.flat_map(|host| &ctx.observed[host].active);
    let priorities =
        primitives.map(|&primitive| (ctx.config[primitive].priority, ctx.observed[primitive].role));
    priorities
        .filter(|(priority, _)| *priority != 0)
        .map(|(priority, role)| i64::from(priority) + i64::from(role == Role::Promoted))
        .sum()
}

/// The guest nodes whose containers are active on a node.
pub fn guests_on(ctx: PlanContext, host: NodeIdx) -> impl Iterator<Item = NodeIdx> {
    let contents =
        ctx.observed[host].active.iter().flat_map(move |&primitive| &ctx.config[primitive].contents);
    contents.filter_map(move |&inside| ctx.config[inside].connects)
}
