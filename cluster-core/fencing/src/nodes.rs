//! The nodes of a CIB, as fencing sees them.

use rhapsody_cib::{Cib, Element};

/// The cluster nodes, which run the agents.
pub fn members(cib: &Cib) -> Vec<&str> {
    let nodes = cib.nodes().into_iter().flat_map(|section| cib.children_named(section, "node"));
    let nodes = nodes.filter(|node| cib.attr(*node, "type") != Some("remote"));
    nodes.filter_map(|node| cib.attr(node, "uname")).collect()
}

/// The nodes that devices have to fence: cluster nodes and remote nodes. A guest is fenced by stopping its machine.
pub(crate) fn targets(cib: &Cib) -> Vec<&str> {
    let resources = cib.resources().into_iter().flat_map(|section| cib.children(section));
    let connections = resources.filter(|resource| is_remote_connection(cib, *resource));
    members(cib).into_iter().chain(connections.filter_map(|resource| cib.attr(resource, "id"))).collect()
}

/// Whether the resource defines a remote node, which has the resource's id as its name.
pub fn is_remote_connection(cib: &Cib, resource: Element) -> bool {
    cib.attr(resource, "type") == Some("remote") && cib.attr(resource, "provider") == Some("pacemaker")
}
