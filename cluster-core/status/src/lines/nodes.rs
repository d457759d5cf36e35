//! The "Node List" section: nodes grouped by state, and a separate line for each node in a special state.

use super::{Line, State, brief, resources};
use crate::show::Show;
use crate::types::{Health, Node, NodeKind, Resource, Status};

/// The lines that list several nodes, in order: the label, the kind of node, and whether the nodes are online.
const GROUPS: [(&str, NodeKind, bool); 5] = [
    ("Online", NodeKind::Member, true),
    ("OFFLINE", NodeKind::Member, false),
    ("RemoteOnline", NodeKind::Remote, true),
    ("RemoteOFFLINE", NodeKind::Remote, false),
    ("GuestOnline", NodeKind::Guest, true),
];

pub fn list(nodes: &[Node], show: &Show) -> Vec<Line> {
    let mut lines = Vec::new();
    let mut grouped = Vec::new();
    for node in nodes {
        // A stopped guest node is represented by its container resource.
        if node.kind == NodeKind::Guest && !node.online && !show.detail {
            continue;
        }
        if show.detail || needs_own_line(node) {
            lines.push(Line { state: line_state(node), ..Line::new(line(node, show)) });
            continue;
        }
        grouped.push(node);
    }
    for (label, kind, online) in GROUPS {
        let members = grouped.iter().filter(|node| node.kind == kind && node.online == online);
        let names: Vec<&str> = members.map(|node| node.name.as_str()).collect();
        if names.is_empty() {
            continue;
        }
        let state = if online { State::Good } else { State::Failed };
        lines.push(Line { state, ..Line::new(format!("{label}: [ {} ]", names.join(" "))) });
    }
    lines
}

/// The node list of `crm_mon --group-by-node`: each node with its active resources.
pub fn with_resources(status: &Status, show: &Show) -> Vec<Line> {
    let mut lines = Vec::new();
    for node in &status.nodes {
        let running = running(status, node, show);
        if show.brief && node.resources.is_empty() {
            continue;
        }
        let heading = Line::heading(line(node, show), vec![Line::heading("Resources", running)]);
        lines.push(Line { state: line_state(node), ..heading });
    }
    lines
}

/// A line for each resource that is active on the node; in brief mode, one for each agent.
pub fn running(status: &Status, node: &Node, show: &Show) -> Vec<Line> {
    let primitives: Vec<&Resource> = status.resources.iter().flat_map(|entry| entry.primitives()).collect();
    let find = |id: &String| primitives.iter().copied().find(|rsc| rsc.instance == *id);
    let active = node.resources.iter().filter_map(find);
    if show.brief {
        return brief::on_node(active);
    }
    let listed = active.filter(|rsc| show.detail || !rsc.is_guest_connection());
    listed.map(resources::line_on_node).collect()
}

fn line(node: &Node, show: &Show) -> String {
    let kind = match node.kind {
        NodeKind::Member => "Node",
        NodeKind::Remote => "RemoteNode",
        NodeKind::Guest => "GuestNode",
    };
    let feature_set = node.feature_set.as_ref().filter(|_| show.detail);
    let feature_set =
        feature_set.map(|feature_set| format!(", feature set {feature_set}")).unwrap_or_default();
    format!("{kind} {}: {}{feature_set}", name(node, show), state(node))
}

fn needs_own_line(node: &Node) -> bool {
    node.unclean
        || node.pending
        || node.standby
        || (node.standby_onfail && node.online)
        || node.maintenance
        || (node.online && node.health != Health::Green)
}

/// The node's display name. With `-R` it includes the host of a guest node, or the id of any other node.
pub fn name(node: &Node, show: &Show) -> String {
    let mut name = node.name.clone();
    if show.detail && node.kind == NodeKind::Guest {
        // The host is empty if the guest is not running.
        name += &format!("@{}", node.host.as_deref().unwrap_or_default());
    }
    if show.detail && node.kind != NodeKind::Guest && node.id != node.name && !node.id.is_empty() {
        name += &format!(" ({})", node.id);
    }
    name
}

/// The display name of the node with this name.
pub fn display_name_of(status: &Status, node: &str, show: &Show) -> String {
    match status.all_nodes.iter().chain(&status.nodes).find(|n| n.name == node) {
        Some(node) => name(node, show),
        None => node.to_owned(),
    }
}

fn line_state(node: &Node) -> State {
    if node.unclean || !node.online {
        State::Failed
    } else if node.standby || node.standby_onfail || node.maintenance {
        State::Unmanaged
    } else {
        State::Good
    }
}

/// `online`, `UNCLEAN (offline)`, `standby (with active resources)`, ...
fn state(node: &Node) -> String {
    let has_resources = !node.resources.is_empty();
    let state = match node {
        Node { unclean: true, online: true, .. } => "UNCLEAN (online)",
        Node { unclean: true, pending: true, .. } => "UNCLEAN (pending)",
        Node { unclean: true, .. } => "UNCLEAN (offline)",
        Node { pending: true, .. } => "pending",
        Node { standby_onfail: true, online: true, .. } => "standby (on-fail)",
        Node { standby: true, online: false, .. } => "OFFLINE (standby)",
        Node { standby: true, .. } if has_resources => "standby (with active resources)",
        Node { standby: true, .. } => "standby",
        Node { maintenance: true, online: true, .. } => "maintenance",
        Node { maintenance: true, .. } => "OFFLINE (maintenance)",
        Node { online: true, .. } => "online",
        _ => "OFFLINE",
    };
    let health = match node.health {
        Health::Red if node.online => " (health is RED)",
        Health::Yellow if node.online => " (health is YELLOW)",
        _ => "",
    };
    format!("{state}{health}")
}
