//! The names of this host's cluster and of its nodes, from the corosync.conf in force.

use crate::app::App;

/// Returns `None` outside a cluster.
pub fn cluster_name(app: &App) -> Option<String> {
    crate::local::corosync::membership(app).map(|membership| membership.cluster_name)
}

/// Returns this host's name in the [node list](node_names) or as a remote node, or its host name if that is not known.
pub fn own_name(app: &App) -> String {
    let recorded = std::fs::read_to_string(app.paths.node_name()).ok();
    recorded
        .filter(|name| node_names(app).contains(name) || is_remote_node(app))
        .unwrap_or_else(|| app.host.clone())
}

/// Whether this host runs as a remote or guest node.
pub fn is_remote_node(app: &App) -> bool {
    app.paths.is_system()
        && rhapsody_engine::systemd::is_active("pacemaker_remote.service")
        && node_names(app).is_empty()
}

/// Returns the names of the other [nodes](node_names).
pub fn other_names(app: &App) -> Vec<String> {
    let local_name = own_name(app);
    node_names(app).into_iter().filter(|name| *name != local_name).collect()
}

/// Returns the names of the nodes of this host's cluster. The list is empty outside a cluster.
pub fn node_names(app: &App) -> Vec<String> {
    let membership = crate::local::corosync::membership(app).unwrap_or_default();
    membership.nodes.into_iter().map(|node| node.name).filter(|name| !name.is_empty()).collect()
}
