//! Resources as data, in the shape of `resource config --output-format json`.
//!
//! Most fields are the XML attributes of the same name, and are `None` where the CIB omits them.

use super::nvset::{self, Nvpair, Nvset};
use rhapsody_cib::boolean::is_true;
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// All resources by type. Groups, clones and bundles refer to their members by id.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Resources {
    pub primitives: Vec<Primitive>,
    pub clones: Vec<Clone>,
    pub groups: Vec<Group>,
    pub bundles: Vec<Bundle>,
}

/// The parts of an agent's name, such as `ocf`, `heartbeat` and `IPaddr2`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Agent {
    pub standard: String,
    pub provider: Option<String>,
    #[serde(rename = "type")]
    pub kind: String,
}

impl std::fmt::Display for Agent {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.provider {
            Some(provider) => write!(out, "{}:{provider}:{}", self.standard, self.kind),
            None => write!(out, "{}:{}", self.standard, self.kind),
        }
    }
}

/// An operation of a primitive, such as a monitor.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Op {
    pub id: String,
    pub name: String,
    pub interval: String,
    pub description: Option<String>,
    pub start_delay: Option<String>,
    pub interval_origin: Option<String>,
    pub timeout: Option<String>,
    pub enabled: Option<bool>,
    pub record_pending: Option<bool>,
    pub role: Option<String>,
    pub on_fail: Option<String>,
    pub meta_attributes: Vec<Nvset>,
    pub instance_attributes: Vec<Nvset>,
}

/// A resource or fence device that one agent manages.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Primitive {
    pub id: String,
    pub agent_name: Agent,
    pub description: Option<String>,
    pub operations: Vec<Op>,
    pub meta_attributes: Vec<Nvset>,
    pub instance_attributes: Vec<Nvset>,
    pub utilization: Vec<Nvset>,
}

/// A primitive or group that runs on several nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Clone {
    pub id: String,
    pub description: Option<String>,
    pub member_id: String,
    pub meta_attributes: Vec<Nvset>,
    pub instance_attributes: Vec<Nvset>,
}

/// Primitives that run on one node, and start in the order of `member_ids`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Group {
    pub id: String,
    pub description: Option<String>,
    pub member_ids: Vec<String>,
    pub meta_attributes: Vec<Nvset>,
    pub instance_attributes: Vec<Nvset>,
}

/// The container settings of a bundle.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Container {
    pub image: String,
    pub replicas: Option<i64>,
    pub replicas_per_host: Option<i64>,
    pub promoted_max: Option<i64>,
    pub run_command: Option<String>,
    pub network: Option<String>,
    /// Extra arguments for the command that runs the container.
    pub options: Option<String>,
}

/// The network settings of a bundle.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Network {
    pub ip_range_start: Option<String>,
    pub control_port: Option<i64>,
    pub host_interface: Option<String>,
    pub host_netmask: Option<i64>,
    pub add_host: Option<bool>,
}

/// A port or range of ports that is forwarded to a bundle's containers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Port {
    pub id: String,
    pub port: Option<i64>,
    pub internal_port: Option<i64>,
    pub range: Option<String>,
}

/// A directory of the host that is mounted in a bundle's containers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Storage {
    pub id: String,
    pub source_dir: Option<String>,
    pub source_dir_root: Option<String>,
    pub target_dir: String,
    /// The mount options.
    pub options: Option<String>,
}

/// Replicas of a container, with an optional primitive that runs in each.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Bundle {
    pub id: String,
    pub description: Option<String>,
    pub member_id: Option<String>,
    /// `docker` or `podman`.
    pub container_type: Option<String>,
    pub container_options: Option<Container>,
    pub network: Option<Network>,
    pub port_mappings: Vec<Port>,
    pub storage_mappings: Vec<Storage>,
    pub meta_attributes: Vec<Nvset>,
    pub instance_attributes: Vec<Nvset>,
}

/// Reads all resources of a CIB. Each list is in document order.
pub fn read(doc: &Document) -> Resources {
    let mut resources = Resources::default();
    let Some(section) = crate::sections::get(doc, "resources") else { return resources };
    for element in doc.descendants(section) {
        match doc.name(element) {
            "primitive" => resources.primitives.push(read_primitive(doc, element)),
            "clone" | "master" => resources.clones.push(read_clone(doc, element)),
            "group" => resources.groups.push(read_group(doc, element)),
            "bundle" => resources.bundles.push(read_bundle(doc, element)),
            _ => {}
        }
    }
    resources
}

fn text(doc: &Document, element: Element, name: &str) -> Option<String> {
    doc.attr(element, name).map(str::to_owned)
}

fn number(doc: &Document, element: Element, name: &str) -> Option<i64> {
    doc.attr(element, name).and_then(|value| value.parse().ok())
}

/// Reads the children of `list` that have this name. A missing list is empty.
fn read_list<T>(
    doc: &Document,
    list: Option<Element>,
    name: &str,
    read_item: fn(&Document, Element) -> T,
) -> Vec<T> {
    let Some(list) = list else { return Vec::new() };
    doc.children_named(list, name).map(|item| read_item(doc, item)).collect()
}

/// Reads a `primitive` element.
pub fn read_primitive(doc: &Document, element: Element) -> Primitive {
    Primitive {
        id: text(doc, element, "id").unwrap_or_default(),
        agent_name: Agent {
            standard: text(doc, element, "class").unwrap_or_default(),
            provider: text(doc, element, "provider"),
            kind: text(doc, element, "type").unwrap_or_default(),
        },
        description: text(doc, element, "description"),
        operations: read_list(doc, doc.child(element, "operations"), "op", read_op),
        meta_attributes: nvset::all(doc, element, "meta_attributes"),
        instance_attributes: nvset::all(doc, element, "instance_attributes"),
        utilization: nvset::all(doc, element, "utilization"),
    }
}

fn read_op(doc: &Document, op: Element) -> Op {
    Op {
        id: text(doc, op, "id").unwrap_or_default(),
        name: text(doc, op, "name").unwrap_or_default(),
        interval: text(doc, op, "interval").unwrap_or_default(),
        description: text(doc, op, "description"),
        start_delay: text(doc, op, "start-delay"),
        interval_origin: text(doc, op, "interval-origin"),
        timeout: text(doc, op, "timeout"),
        enabled: doc.attr(op, "enabled").map(is_true),
        record_pending: doc.attr(op, "record-pending").map(is_true),
        role: doc.attr(op, "role").map(|role| crate::values::role(role).unwrap_or(role).to_owned()),
        on_fail: text(doc, op, "on-fail"),
        meta_attributes: nvset::all(doc, op, "meta_attributes"),
        instance_attributes: nvset::all(doc, op, "instance_attributes"),
    }
}

fn member_ids(doc: &Document, element: Element) -> Vec<String> {
    let members = doc.children(element).filter(|child| matches!(doc.name(*child), "primitive" | "group"));
    members.filter_map(|member| text(doc, member, "id")).collect()
}

fn read_clone(doc: &Document, element: Element) -> Clone {
    let mut meta_attributes = nvset::all(doc, element, "meta_attributes");
    if doc.name(element) == "master" {
        add_promotable(&mut meta_attributes);
    }
    Clone {
        id: text(doc, element, "id").unwrap_or_default(),
        description: text(doc, element, "description"),
        member_id: member_ids(doc, element).into_iter().next().unwrap_or_default(),
        meta_attributes,
        instance_attributes: nvset::all(doc, element, "instance_attributes"),
    }
}

/// Adds `promotable=true`, which the legacy `<master>` element implies.
fn add_promotable(blocks: &mut Vec<Nvset>) {
    if blocks.iter().any(|block| block.get("promotable").is_some()) {
        return;
    }
    if blocks.is_empty() {
        blocks.push(Nvset::default());
    }
    let pair = Nvpair { id: String::new(), name: "promotable".to_owned(), value: "true".to_owned() };
    blocks[0].nvpairs.push(pair);
}

fn read_group(doc: &Document, element: Element) -> Group {
    Group {
        id: text(doc, element, "id").unwrap_or_default(),
        description: text(doc, element, "description"),
        member_ids: member_ids(doc, element),
        meta_attributes: nvset::all(doc, element, "meta_attributes"),
        instance_attributes: nvset::all(doc, element, "instance_attributes"),
    }
}

fn read_bundle(doc: &Document, element: Element) -> Bundle {
    let container = doc.children(element).find(|child| matches!(doc.name(*child), "docker" | "podman"));
    let network = doc.child(element, "network");
    Bundle {
        id: text(doc, element, "id").unwrap_or_default(),
        description: text(doc, element, "description"),
        member_id: member_ids(doc, element).into_iter().next(),
        container_type: container.map(|container| doc.name(container).to_owned()),
        container_options: container.map(|container| read_container(doc, container)),
        network: network.map(|network| read_network(doc, network)),
        port_mappings: read_list(doc, network, "port-mapping", read_port),
        storage_mappings: read_list(doc, doc.child(element, "storage"), "storage-mapping", read_storage),
        meta_attributes: nvset::all(doc, element, "meta_attributes"),
        instance_attributes: nvset::all(doc, element, "instance_attributes"),
    }
}

fn read_container(doc: &Document, container: Element) -> Container {
    Container {
        image: text(doc, container, "image").unwrap_or_default(),
        replicas: number(doc, container, "replicas"),
        replicas_per_host: number(doc, container, "replicas-per-host"),
        // `masters` is the legacy name.
        promoted_max: number(doc, container, "promoted-max").or_else(|| number(doc, container, "masters")),
        run_command: text(doc, container, "run-command"),
        network: text(doc, container, "network"),
        options: text(doc, container, "options"),
    }
}

fn read_network(doc: &Document, network: Element) -> Network {
    Network {
        ip_range_start: text(doc, network, "ip-range-start"),
        control_port: number(doc, network, "control-port"),
        host_interface: text(doc, network, "host-interface"),
        host_netmask: number(doc, network, "host-netmask"),
        add_host: doc.attr(network, "add-host").map(is_true),
    }
}

fn read_port(doc: &Document, port: Element) -> Port {
    Port {
        id: text(doc, port, "id").unwrap_or_default(),
        port: number(doc, port, "port"),
        internal_port: number(doc, port, "internal-port"),
        range: text(doc, port, "range"),
    }
}

fn read_storage(doc: &Document, storage: Element) -> Storage {
    Storage {
        id: text(doc, storage, "id").unwrap_or_default(),
        source_dir: text(doc, storage, "source-dir"),
        source_dir_root: text(doc, storage, "source-dir-root"),
        target_dir: text(doc, storage, "target-dir").unwrap_or_default(),
        options: text(doc, storage, "options"),
    }
}
