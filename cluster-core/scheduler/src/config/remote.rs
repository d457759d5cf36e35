//! Adds the remote and guest nodes that resources define, and links each with its connection.

use super::definition::{Cloned, Reader};
use super::{
    Agent, Config, Definition, Kind, Node, NodeIdx, NodeKind, Operation, Origin, ResourceIdx, Values,
    present_values,
};
use crate::{Input, Issue};
use rhapsody_cib::{duration, nvpair};
use rhapsody_xml::{Document, Element};
use smol_str::SmolStr;
use std::sync::Arc;

/// The default of `remote-connect-timeout`.
const GUEST_CONNECT_TIMEOUT_MS: u64 = 60_000;
/// The interval and the timeout of an implicit connection's monitor.
const CONNECTION_MONITOR_MS: u64 = 30_000;

/// A guest node, which the `remote-node` meta-attribute of a primitive defines.
pub(super) struct Guest {
    name: SmolStr,
    container_id: SmolStr,
    container_element: Element,
}

impl Config {
    /// The node of this name, which is added if `<nodes>` does not have it.
    pub(super) fn ensure_remote_node(&mut self, name: &str) -> &mut Node {
        let existing = self.nodes.iter().position(|node| node.name.eq_ignore_ascii_case(name));
        let index = existing.unwrap_or_else(|| {
            self.nodes.push(Node::new(name, name, NodeKind::Remote));
            self.nodes.len() - 1
        });
        &mut self.nodes[index]
    }

    /// Adds the nodes that resources define, ahead of the resources because they count for `clone-max`. Returns the
    /// guests, whose connections can be added only after their containers.
    pub(super) fn add_remote_nodes(&mut self, reader: &mut Reader) -> Vec<Guest> {
        let doc = reader.input.doc;
        let mut guests = Vec::new();
        for top in reader.input.entries("resources") {
            match doc.name(top) {
                "primitive" if names_remote_agent(doc, top) => {
                    if let Some(id) = doc.attr(top, "id") {
                        self.ensure_remote_node(id);
                    }
                }
                "primitive" => guests.extend(self.add_guest_node(reader, top)),
                "group" => {
                    for member in doc.children_named(top, "primitive") {
                        guests.extend(self.add_guest_node(reader, member));
                    }
                }
                _ => {}
            }
        }
        guests
    }

    /// Adds the node that the primitive's `remote-node` names, if it has one.
    fn add_guest_node(&mut self, reader: &mut Reader, primitive: Element) -> Option<Guest> {
        let doc = reader.input.doc;
        let id = doc.attr(primitive, "id")?;
        let name = nvpair::value(doc, primitive, "meta_attributes", "remote-node")?;
        if self.ensure_remote_node(name).kind == NodeKind::Member {
            let text = format!("The remote-node of '{id}' is ignored: '{name}' is a member of the cluster");
            reader.issues.push(Issue::error(id, text));
            return None;
        }
        Some(Guest { name: name.into(), container_id: id.into(), container_element: primitive })
    }

    pub(super) fn add_guest_connection(&mut self, reader: &mut Reader, guest: Guest) {
        let Guest { name, container_id, container_element } = guest;
        let Some(container) = self.resource(&container_id) else { return };
        if self.resource_or_instance(&name).is_some() {
            let text =
                format!("The remote-node of '{container_id}' is ignored: '{name}' is the id of a resource");
            reader.issues.push(Issue::error(&container_id, text));
            return;
        }
        let doc = reader.input.doc;
        let container_meta = |name| nvpair::value(doc, container_element, "meta_attributes", name);
        let parameters = present_values([
            ("addr", container_meta("remote-addr")),
            ("port", container_meta("remote-port")),
        ]);
        let meta = present_values([
            ("is-managed", container_meta("is-managed")),
            ("allow-migrate", container_meta("remote-allow-migrate")),
        ]);
        let timeout_ms = container_meta("remote-connect-timeout")
            .and_then(duration::parse_ms)
            .unwrap_or(GUEST_CONNECT_TIMEOUT_MS);
        let mut definition = implicit_connection(reader, &name, &container_id, meta, parameters);
        definition.operations.push(Operation::implicit("start", 0, Some(timeout_ms)));
        let connection = self.add_resource(definition, None, Origin::Implicit);
        self.put_inside(connection, container);
    }

    /// A connection that was deleted while it is active still has a node behind it.
    pub(super) fn add_removed_nodes(&mut self, input: &Input) {
        let doc = input.doc;
        for history in input.status("node_state").flat_map(|state| input.histories(state)) {
            if names_remote_agent(doc, history)
                && doc.child(history, "lrm_rsc_op").is_some()
                && let Some(id) = doc.attr(history, "id")
                && self.resource_or_instance(id).is_none()
            {
                let node = self.ensure_remote_node(id);
                node.is_removed = node.element.is_none();
            }
        }
    }

    /// Links each remote node with the connection whose id is the node's name.
    pub(super) fn link_connections(&mut self) {
        for node in self.node_indices() {
            if self[node].is_remote()
                && let Some(connection) = self.resource(&self[node].name)
                && self[connection].is_remote_connection()
            {
                self.link_connection(node, connection);
            }
        }
    }

    /// Links a node with its connection. The node is a guest if the connection is inside a container.
    pub(super) fn link_connection(&mut self, node: NodeIdx, connection: ResourceIdx) {
        if !self.settings.remote_nodes {
            return;
        }
        self.resources[connection.index()].connects = Some(node);
        let container = self[connection].container;
        let entry = &mut self.nodes[node.index()];
        entry.connection = Some(connection);
        entry.container = container;
        if container.is_some() {
            entry.kind = NodeKind::Guest;
        }
        if let Some(parent) = self[connection].parent.filter(|&parent| self[parent].as_bundle().is_some())
            && let Kind::Bundle(bundle) =
                &mut Arc::make_mut(&mut self.resources[parent.index()].definition).kind
            && let Some(replica) =
                bundle.replicas.iter_mut().find(|replica| replica.connection == Some(connection))
        {
            replica.node = Some(node);
        }
    }
}

/// Whether a `<primitive>` or an `<lrm_resource>` has the agent `ocf:pacemaker:remote`.
fn names_remote_agent(doc: &Document, element: Element) -> bool {
    // The type is compared first, which saves building an `Agent` for each history.
    doc.attr(element, "type") == Some("remote")
        && Agent::of(doc, element).is_some_and(|agent| agent.is_remote_connection())
}

/// The implicit connection of a guest node.
pub(super) fn implicit_connection(
    reader: &mut Reader,
    name: &str,
    container: &str,
    mut meta: Values,
    implicit_parameters: Values,
) -> Definition {
    meta.insert("container".into(), container.into());
    let definition =
        reader.define(name, Kind::Primitive(Agent::ocf("pacemaker", "remote")), meta, Cloned::No);
    let operations = vec![Operation::implicit("monitor", CONNECTION_MONITOR_MS, Some(CONNECTION_MONITOR_MS))];
    Definition { implicit_parameters, operations, ..definition }
}
