//! The "Node List" section: nodes grouped by state, and a separate line for each node in a special state.

use super::{Line, State, brief, resources};
use crate::show::Show;
use crate::types::{Health, Node, NodeKind, Resource, Status};

pub fn list(nodes: &[Node], show: &Show) -> Vec<Line> {
    let mut lines = Vec::new();
    let mut lists: [(&str, Vec<&str>); 5] = [
        ("Online", Vec::new()),
        ("OFFLINE", Vec::new()),
        ("RemoteOnline", Vec::new()),
        ("RemoteOFFLINE", Vec::new()),
        ("GuestOnline", Vec::new()),
    ];
    for node in nodes {
        // A stopped guest node is represented by its container resource.
        if node.kind == NodeKind::Guest && !node.online && !show.detail {
            continue;
        }
        if show.detail || is_special(node) {
            lines.push(Line { state: line_state(node), ..Line::new(line(node, show)) });
            continue;
        }
        let list = match (node.kind, node.online) {
            (NodeKind::Member, true) => 0,
            (NodeKind::Member, false) => 1,
            (NodeKind::Remote, true) => 2,
            (NodeKind::Remote, false) => 3,
            (NodeKind::Guest, _) => 4,
        };
        lists[list].1.push(&node.name);
    }
    for (label, names) in lists.into_iter().filter(|(_, names)| !names.is_empty()) {
        let state = if label.ends_with("OFFLINE") { State::Failed } else { State::Good };
        lines.push(Line { state, ..Line::new(format!("{label}: [ {} ]", names.join(" "))) });
    }
    lines
}

/// `-n`: each node with what runs there.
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
    let all: Vec<&Resource> = status.resources.iter().flat_map(|entry| entry.primitives()).collect();
    let find = |id: &String| all.iter().copied().find(|rsc| rsc.instance == *id);
    let here = node.resources.iter().filter_map(find);
    match show.brief {
        true => brief::on_node(here),
        false => {
            let listed = here.filter(|rsc| show.detail || !rsc.is_guest_connection());
            listed.map(resources::line_on_node).collect()
        }
    }
}

fn line(node: &Node, show: &Show) -> String {
    let kind = match node.kind {
        NodeKind::Member => "Node",
        NodeKind::Remote => "RemoteNode",
        NodeKind::Guest => "GuestNode",
    };
    let set = node.feature_set.as_ref().filter(|_| show.detail);
    let set = set.map(|set| format!(", feature set {set}")).unwrap_or_default();
    format!("{kind} {}: {}{set}", name(node, show), state(node))
}

fn is_special(node: &Node) -> bool {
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
pub fn named(status: &Status, node: &str, show: &Show) -> String {
    match status.all_nodes.iter().chain(&status.nodes).find(|n| n.name == node) {
        Some(node) => name(node, show),
        None => node.to_owned(),
    }
}

fn line_state(node: &Node) -> State {
    match () {
        () if node.unclean || !node.online => State::Failed,
        () if node.standby || node.standby_onfail || node.maintenance => State::Unmanaged,
        () => State::Good,
    }
}

/// `online`, `UNCLEAN (offline)`, `standby (with active resources)`, ...
fn state(node: &Node) -> String {
    let busy = !node.resources.is_empty();
    let state = match () {
        () if node.unclean && node.online => "UNCLEAN (online)",
        () if node.unclean && node.pending => "UNCLEAN (pending)",
        () if node.unclean => "UNCLEAN (offline)",
        () if node.pending => "pending",
        () if node.standby_onfail && node.online => "standby (on-fail)",
        () if node.standby && !node.online => "OFFLINE (standby)",
        () if node.standby && busy => "standby (with active resources)",
        () if node.standby => "standby",
        () if node.maintenance && node.online => "maintenance",
        () if node.maintenance => "OFFLINE (maintenance)",
        () if node.online => "online",
        () => "OFFLINE",
    };
    let health = match node.health {
        Health::Red if node.online => " (health is RED)",
        Health::Yellow if node.online => " (health is YELLOW)",
        _ => "",
    };
    format!("{state}{health}")
}
