//! The remote and guest nodes of a configuration. The nodes inside bundles are not among them, because those are no hosts.

pub mod secrets;

use rhapsody_cib::{Cib, Role};
use rhapsody_scheduler::config::{Config, NodeIdx, Task};
use rhapsody_scheduler::{Cluster, Input};

const DEFAULT_PORT: u16 = 3121;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemoteNode {
    /// It is also the id of its connection.
    pub name: String,
    pub address: String,
    pub port: u16,
    pub is_guest: bool,
    pub is_online: bool,
    /// Its connection is enabled, and the machine of a guest runs.
    pub is_expected: bool,
}

/// What a member finds at the port of a remote node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reach {
    /// The host refuses the connection.
    Closed,
    /// The port does not answer, but the host's pcsd does.
    Filtered,
    /// Nothing answers, with this error.
    Silent(String),
    /// The port is open, and the keys could not be compared.
    Open,
    WrongKey,
    /// The port is open, and the host has the member's key.
    Ready,
}

fn indices(config: &Config) -> impl Iterator<Item = NodeIdx> {
    config.node_indices().filter(|&node| {
        config[node].connection.is_some() && !config[node].is_removed && config[node].reserved_for.is_none()
    })
}

/// The scheduler counts a node as online from the beginning of each attempt to connect, which can last a minute.
pub(crate) fn is_connected(Cluster { config, observed, .. }: &Cluster, node: NodeIdx) -> bool {
    let pending = config[node].connection.and_then(|connection| observed[connection].pending);
    observed[node].online && pending.is_none_or(|pending| pending.task != Task::Start)
}

pub fn names(config: &Config) -> Vec<String> {
    indices(config).map(|node| config[node].name.to_string()).collect()
}

/// Whether there may be such nodes. It is much cheaper than the scheduler's reading.
fn may_have_any(cib: &Cib) -> bool {
    let mut elements = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
    elements.any(|it| cib.attr(it, "type") == Some("remote") || cib.attr(it, "name") == Some("remote-node"))
}

pub fn nodes(cib: &Cib, now: i64) -> Vec<RemoteNode> {
    if !may_have_any(cib) {
        return Vec::new();
    }
    let cib = cib.upgraded();
    let input = Input::new(&cib, now);
    let cluster = Cluster::read(&input);
    let Cluster { config, observed, .. } = &cluster;
    let describe = |node: NodeIdx| {
        let (name, connection, machine) =
            (config[node].name.to_string(), config[node].connection?, config[node].container);
        let parameters = config.parameters(&input, connection, None);
        let parameter = |name: &str| parameters.get(name).map(|value| value.to_string());
        Some(RemoteNode {
            address: parameter("addr").or_else(|| parameter("server")).unwrap_or_else(|| name.clone()),
            port: parameter("port").and_then(|port| port.parse().ok()).unwrap_or(DEFAULT_PORT),
            name,
            is_guest: machine.is_some(),
            is_online: is_connected(&cluster, node),
            is_expected: config[connection].target_role != Some(Role::Stopped)
                && machine.is_none_or(|machine| !observed[machine].active.is_empty()),
        })
    };
    indices(config).filter_map(describe).collect()
}

/// The online remote nodes whose connection a member may have to take over. That of a guest follows its machine.
pub fn connectable_from(cib: &Cib, member: &str, now: i64) -> Vec<RemoteNode> {
    let mut nodes = nodes(cib, now);
    nodes.retain(|node| node.is_online && !node.is_guest);
    if !nodes.is_empty() {
        let allowed = crate::candidates::allowed_ids(cib, member, now);
        nodes.retain(|node| allowed.contains(&node.name));
    }
    nodes
}
