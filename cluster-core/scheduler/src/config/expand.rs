//! Builds the [`Config`]: makes the instances of clones and the resources that guest nodes imply, and
//! links nodes with their connections.

use super::definition::{Outline, Parent, Reader};
use super::{
    Agent, Config, Definition, Kind, Node, NodeIdx, NodeKind, Operation, Origin, Resource, ResourceIdx,
    Settings, Values, bundle, natural_cmp, node, ticket,
};
use crate::{Input, Issue};
use rhapsody_cib::{duration, nvpair};
use rhapsody_xml::Element;
use smol_str::{SmolStr, format_smolstr};
use std::cmp::Reverse;
use std::sync::Arc;

/// The default of `remote-connect-timeout`.
const GUEST_CONNECT_TIMEOUT_MS: u64 = 60_000;
/// The interval and the timeout of an implicit connection's monitor.
const CONNECTION_MONITOR_MS: u64 = 30_000;

impl Config {
    /// Reads the `<configuration>` section. Invalid elements are left out and reported in [`Config::issues`].
    pub fn read(input: &Input) -> Config {
        let doc = input.doc;
        let mut issues = Vec::new();
        let settings = Settings::read(input, &mut issues);
        let nodes = node::read(input, &settings, &mut issues);
        let unfencing = settings.fencing && mentions_unfencing(input);
        let mut config = Config { settings: settings.clone(), nodes, unfencing, ..Config::default() };

        let mut reader = Reader { issues, ..Reader::new(input, &settings, unfencing) };
        let templates = input.entries("resources").filter(|&e| doc.name(e) == "template");
        reader.templates = templates.filter_map(|e| Some((doc.attr(e, "id")?, e))).collect();
        let guests = if settings.remote_nodes { config.add_remote_nodes(&mut reader) } else { Vec::new() };
        let parent = Parent { meta: &Values::default(), clone_is_unique: None };
        for element in input.entries("resources") {
            reader.node_count = config.nodes.len() as u32;
            match doc.name(element) {
                "primitive" | "group" | "clone" => {
                    if let Some(outline) = reader.outline(element, parent) {
                        config.add_configured(&mut reader, &outline);
                    }
                }
                "bundle" => bundle::add(&mut config, &mut reader, element),
                _ => {}
            }
        }
        for guest in guests {
            config.add_guest_connection(&mut reader, guest);
        }
        let resources = &config.resources;
        config.top.sort_by_key(|rsc| Reverse(resources[rsc.index()].priority));
        if settings.remote_nodes {
            config.add_removed_nodes(input);
        }
        config.link_containers(&mut reader.issues);
        config.number_nodes();
        config.read_tags_and_templates(input);
        config.has_fence_device = config.resources.iter().any(|rsc| rsc.is_fence_device());
        if settings.fencing && !config.can_fence() {
            // Other programs match this text, so it must not change.
            let text = "No resource will start: fencing is enabled, but there is no fence device. Add one, or set \
                fencing-enabled=false.";
            reader.issues.push(Issue { id: None, is_error: true, text: text.to_owned() });
            // A deleted device counts until its history is gone, or it could not even be stopped.
            let mut histories = input.status("node_state").flat_map(|node| input.histories(node));
            config.has_fence_device = histories.any(|history| doc.attr(history, "class") == Some("stonith"));
        }
        config.ticket_dependencies = ticket::read(input, &config, &mut reader.issues);
        config.issues = reader.issues;
        config
    }

    /// Adds a resource that appears only in the status section.
    pub(crate) fn add_removed(&mut self, input: &Input, history: Element) -> Option<ResourceIdx> {
        let doc = input.doc;
        let (id, agent) = (doc.attr(history, "id")?, Agent::of(doc, history)?);
        let mut reader = Reader::new(input, &self.settings, self.unfencing);
        let mut definition = reader.define(id, Kind::Primitive(agent), Values::default(), None);
        definition.managed &= self.settings.stop_removed_resources;
        Some(self.push(id.into(), Arc::new(definition), None, None, Origin::Removed))
    }

    /// Links a removed resource with the container that its history names, and a connection with its node.
    pub(crate) fn link_removed(&mut self, rsc: ResourceIdx, container: Option<&str>) {
        if self[rsc].container.is_none()
            && let Some(container) =
                container.and_then(|id| self.resource(id)).filter(|&other| !self.encloses(rsc, other))
        {
            self.put_inside(rsc, container);
        }
        if self[rsc].agent().is_some_and(Agent::is_remote_connection)
            && let Some(node) = self.node(&self[rsc].id).filter(|&node| self[node].is_remote())
        {
            self.connect(node, rsc);
        }
    }

    /// Whether `inner` is `outer` or runs inside it.
    fn encloses(&self, outer: ResourceIdx, inner: ResourceIdx) -> bool {
        std::iter::successors(Some(inner), |&at| self[at].container).any(|at| at == outer)
    }

    /// Adds one instance to a clone that is found active more often than it has instances.
    pub(crate) fn add_surplus_instance(&mut self, clone: ResourceIdx) -> Option<ResourceIdx> {
        let outline = self.outline_of(*self[clone].children.first()?);
        let number = self[clone].children.len() as u32;
        Some(self.instantiate(&outline, Some(clone), Some(number), Origin::Removed))
    }

    fn outline_of(&self, rsc: ResourceIdx) -> Outline {
        let children = self[rsc].children.iter().map(|&child| self.outline_of(child)).collect();
        Outline { definition: self[rsc].definition.clone(), children }
    }

    fn add_configured(&mut self, reader: &mut Reader, outline: &Outline) {
        let id = &outline.definition.name;
        match self.resource_or_instance(id) {
            Some(_) => reader.ignore(id, "another resource has the same id"),
            None => drop(self.instantiate(outline, None, None, Origin::Configured)),
        }
    }

    /// Adds the resource and its descendants, with all instances of a clone.
    pub(super) fn instantiate(
        &mut self,
        outline: &Outline,
        parent: Option<ResourceIdx>,
        instance: Option<u32>,
        origin: Origin,
    ) -> ResourceIdx {
        let name = &outline.definition.name;
        let id = instance.map_or_else(|| name.clone(), |number| format_smolstr!("{name}:{number}"));
        let rsc = self.push(id, outline.definition.clone(), parent, instance, origin);
        if instance.is_some() {
            self.first_instance.entry(name.clone()).or_insert(rsc);
        }
        for child in &outline.children {
            match outline.definition.as_clone().map(|clone| clone.max) {
                None => drop(self.instantiate(child, Some(rsc), instance, origin)),
                // With `clone-max=0`, one removed instance is needed to match a history that is still active.
                Some(0) => drop(self.instantiate(child, Some(rsc), Some(0), Origin::Removed)),
                Some(max) => {
                    for number in 0..max {
                        self.instantiate(child, Some(rsc), Some(number), Origin::Configured);
                    }
                }
            }
        }
        rsc
    }

    pub(super) fn push(
        &mut self,
        id: SmolStr,
        definition: Arc<Definition>,
        parent: Option<ResourceIdx>,
        instance: Option<u32>,
        origin: Origin,
    ) -> ResourceIdx {
        let rsc = ResourceIdx(self.resources.len() as u32);
        self.resource_by_id.entry(id.clone()).or_insert(rsc);
        match parent {
            Some(parent) => self.resources[parent.index()].children.push(rsc),
            None => self.top.push(rsc),
        }
        let (children, contents) = (Vec::new(), Vec::new());
        let (connects, container) = (None, None);
        self.resources.push(Resource {
            id,
            definition,
            parent,
            children,
            instance,
            origin,
            connects,
            container,
            contents,
        });
        rsc
    }

    pub(super) fn put_inside(&mut self, rsc: ResourceIdx, container: ResourceIdx) {
        self.resources[rsc.index()].container = Some(container);
        self.resources[container.index()].contents.push(rsc);
    }

    /// The node of this name, which is added if `<nodes>` does not have it.
    pub(super) fn ensure_remote_node(&mut self, name: &str) -> &mut Node {
        let existing = self.nodes.iter().position(|node| node.name.eq_ignore_ascii_case(name));
        let at = existing.unwrap_or_else(|| {
            self.nodes.push(Node::new(name, name, NodeKind::Remote));
            self.nodes.len() - 1
        });
        &mut self.nodes[at]
    }

    /// Adds the nodes that resources define, ahead of the resources because they count for `clone-max`.
    fn add_remote_nodes(&mut self, reader: &mut Reader) -> Vec<Guest> {
        let doc = reader.input.doc;
        let mut guests = Vec::new();
        for top in reader.input.entries("resources") {
            let members = doc.children_named(top, "primitive").filter(|_| doc.name(top) == "group");
            for primitive in [top].into_iter().filter(|&e| doc.name(e) == "primitive").chain(members) {
                let Some(id) = doc.attr(primitive, "id") else { continue };
                if primitive == top
                    && Agent::of(doc, primitive).is_some_and(|agent| agent.is_remote_connection())
                {
                    self.ensure_remote_node(id);
                    continue;
                }
                let Some(name) = nvpair::value(doc, primitive, "meta_attributes", "remote-node") else {
                    continue;
                };
                if self.ensure_remote_node(name).kind == NodeKind::Member {
                    let text =
                        format!("The remote-node of '{id}' is ignored: '{name}' is a member of the cluster");
                    reader.issues.push(Issue::error(id, text));
                } else {
                    guests.push(Guest { name: name.into(), container: id.into(), element: primitive });
                }
            }
        }
        guests
    }

    fn add_guest_connection(&mut self, reader: &mut Reader, guest: Guest) {
        let Guest { name, container: id, element } = guest;
        let Some(container) = self.resource(&id) else { return };
        if self.resource_or_instance(&name).is_some() {
            let text = format!("The remote-node of '{id}' is ignored: '{name}' is the id of a resource");
            reader.issues.push(Issue::error(&id, text));
            return;
        }
        let guest_meta = |name| nvpair::value(reader.input.doc, element, "meta_attributes", name);
        let renamed = |pairs: [(&str, &'static str); 2]| -> Values {
            pairs.into_iter().filter_map(|(to, from)| Some((to.into(), guest_meta(from)?.into()))).collect()
        };
        let parameters = renamed([("addr", "remote-addr"), ("port", "remote-port")]);
        let meta = renamed([("is-managed", "is-managed"), ("allow-migrate", "remote-allow-migrate")]);
        let timeout_ms = guest_meta("remote-connect-timeout")
            .and_then(duration::parse_ms)
            .unwrap_or(GUEST_CONNECT_TIMEOUT_MS);
        let mut definition = connection(reader, &name, &id, meta, parameters);
        definition.operations.push(Operation::implicit("start", 0, Some(timeout_ms)));
        let rsc = self.push(name, Arc::new(definition), None, None, Origin::Implicit);
        self.put_inside(rsc, container);
    }

    /// A connection that was deleted while it is active still has a node behind it.
    fn add_removed_nodes(&mut self, input: &Input) {
        let doc = input.doc;
        for history in input.status("node_state").flat_map(|state| input.histories(state)) {
            if doc.attr(history, "type") == Some("remote")
                && Agent::of(doc, history).is_some_and(|agent| agent.is_remote_connection())
                && doc.child(history, "lrm_rsc_op").is_some()
                && let Some(id) = doc.attr(history, "id")
                && self.resource_or_instance(id).is_none()
            {
                let node = self.ensure_remote_node(id);
                node.is_removed = node.element.is_none();
            }
        }
    }

    /// Follows the `container` meta-attribute.
    fn link_containers(&mut self, issues: &mut Vec<Issue>) {
        for rsc in self.resource_indices() {
            let resource = &self[rsc];
            let Some(name) = resource
                .meta("container")
                .filter(|_| resource.is_primitive() && resource.container.is_none())
            else {
                continue;
            };

            match self.resource(name).filter(|&container| !self.encloses(rsc, container)) {
                Some(container) => self.put_inside(rsc, container),
                None => {
                    let id = &resource.name;
                    let text = format!(
                        "The container of '{id}' is ignored: '{name}' is no resource that can hold it"
                    );
                    issues.push(Issue::error(id, text));
                }
            }
        }
    }

    /// Puts the nodes into their final order, and links those that are remote with their connections.
    fn number_nodes(&mut self) {
        self.nodes.sort_by(|a, b| natural_cmp(&a.name, &b.name));
        for node in self.node_indices() {
            let name = self[node].name.clone();
            self.node_by_name.entry(name.to_ascii_lowercase().into()).or_insert(node);
            let is_connection =
                |&rsc: &ResourceIdx| self[rsc].agent().is_some_and(Agent::is_remote_connection);
            if let Some(connection) =
                self.resource(&name).filter(is_connection).filter(|_| self[node].is_remote())
            {
                self.connect(node, connection);
            }
        }
    }

    fn connect(&mut self, node: NodeIdx, connection: ResourceIdx) {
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

    fn read_tags_and_templates(&mut self, input: &Input) {
        let doc = input.doc;
        for tag in input.entries("tags") {
            let Some(id) = doc.attr(tag, "id") else { continue };
            let listed =
                doc.children_named(tag, "obj_ref").filter_map(|e| doc.attr(e, "id")).map(SmolStr::new);
            self.tags.entry(id.into()).or_default().extend(listed);
        }
        for template in input.entries("resources").filter(|&e| doc.name(e) == "template") {
            self.templates.extend(doc.attr(template, "id").map(|id| (id.into(), Vec::new())));
        }
        for resource in self.resources.iter().filter(|rsc| rsc.instance.unwrap_or(0) == 0) {
            if let Some(id) = resource.template.and_then(|template| doc.attr(template, "id")) {
                self.templates.entry(id.into()).or_default().push(resource.name.clone());
            }
        }
    }
}

/// A primitive with the meta-attribute `remote-node`.
struct Guest {
    name: SmolStr,
    container: SmolStr,
    element: Element,
}

/// The implicit connection of a guest node.
pub(super) fn connection(
    reader: &mut Reader,
    name: &str,
    container: &str,
    mut meta: Values,
    implicit_parameters: Values,
) -> Definition {
    meta.insert("container".into(), container.into());
    let definition = reader.define(name, Kind::Primitive(Agent::ocf("pacemaker", "remote")), meta, None);
    let operations = vec![Operation::implicit("monitor", CONNECTION_MONITOR_MS, Some(CONNECTION_MONITOR_MS))];
    Definition { implicit_parameters, operations, ..definition }
}

fn mentions_unfencing(input: &Input) -> bool {
    let doc = input.doc;
    let sections = ["resources", "rsc_defaults"].into_iter().filter_map(|name| input.section(name));
    sections.flat_map(|section| doc.descendants(section)).any(|e| {
        doc.name(e) == "nvpair"
            && doc.attr(e, "value") == Some("unfencing")
            && matches!(doc.attr(e, "name"), Some("provides" | "requires"))
    })
}
