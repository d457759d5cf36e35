//! The faults that can be predicted, and how users name them.

use crate::baseline::Baseline;
use crate::services::Names;
use rhapsody_api::readiness::FailureKind;
use rhapsody_cib::sbd;
use rhapsody_scheduler::config::NodeKind;

/// The node attribute that lists the links on which some other node is unreachable.
pub const LINKS_DOWN: &str = "#links-down";

/// The failure of one component of the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fault {
    /// The node loses power.
    Node(String),
    /// The cluster is stopped cleanly on the node.
    Stop(String),
    /// The primitive `id` fails on `node`, and cannot start there again.
    Resource { id: String, node: String },
    /// A link fails on one node, or on all nodes if `node` is `None`.
    Link { number: u8, node: Option<String> },
    /// The witness on this host is unreachable.
    Witness(String),
    /// The sbd disk with this path is unreadable.
    Disk(String),
    /// The fence device with this id fails.
    Device(String),
}

impl Fault {
    pub fn kind(&self) -> FailureKind {
        match self {
            Fault::Node(_) => FailureKind::Node,
            Fault::Stop(_) => FailureKind::Stop,
            Fault::Resource { .. } => FailureKind::Resource,
            Fault::Link { .. } => FailureKind::Link,
            Fault::Witness(_) => FailureKind::Witness,
            Fault::Disk(_) => FailureKind::Disk,
            Fault::Device(_) => FailureKind::FenceDevice,
        }
    }

    pub fn name(&self) -> String {
        match self {
            Fault::Link { number, node: Some(node) } => format!("{node}/{number}"),
            Fault::Link { number, node: None } => number.to_string(),
            Fault::Resource { id: name, .. }
            | Fault::Node(name)
            | Fault::Stop(name)
            | Fault::Witness(name)
            | Fault::Disk(name)
            | Fault::Device(name) => name.clone(),
        }
    }

    /// The fault as a clause that follows "If".
    pub fn clause(&self) -> String {
        match self {
            Fault::Node(name) => format!("{name} fails"),
            Fault::Stop(name) => format!("{name} is stopped"),
            Fault::Resource { id, node } => format!("{id} fails on {node}"),
            Fault::Link { number, node: Some(node) } => format!("{node} loses link {number}"),
            Fault::Link { number, node: None } => format!("link {number} fails"),
            Fault::Witness(_) => "the witness fails".to_owned(),
            Fault::Disk(path) => format!("disk {path} fails"),
            Fault::Device(id) => format!("device {id} fails"),
        }
    }
}

/// The links of a node that work now.
pub fn working_links(base: &Baseline, node: &str) -> Vec<u8> {
    let cluster = &base.state.cluster;
    let down = cluster.config.node(node).and_then(|node| cluster.observed[node].attr(LINKS_DOWN));
    let down: Vec<u8> =
        down.unwrap_or_default().split_whitespace().filter_map(|link| link.parse().ok()).collect();
    base.site.links.iter().copied().filter(|link| !down.contains(link)).collect()
}

/// One fault for each online node, link, sbd disk and fence device, and for the witness.
pub fn infrastructure_faults(base: &Baseline) -> Vec<Fault> {
    let (cluster, members) = (&base.state.cluster, base.state.members());
    let nodes = cluster.config.nodes.iter().zip(&cluster.observed.nodes);
    let nodes: Vec<_> = nodes.filter(|(node, state)| node.kind != NodeKind::Guest && state.online).collect();
    let mut faults: Vec<Fault> = nodes.iter().map(|(node, _)| Fault::Node(node.name.to_string())).collect();
    // If a link is some node's only one, it fails on each such node separately, as a cable would. The cluster cannot
    // compensate for the loss of a network that all nodes depend on.
    for &number in base.site.links.iter().filter(|_| members.len() > 1) {
        let dependent: Vec<&String> =
            members.iter().filter(|node| working_links(base, node) == [number]).collect();
        faults.extend(dependent.iter().map(|&node| Fault::Link { number, node: Some(node.clone()) }));
        faults.extend(dependent.is_empty().then_some(Fault::Link { number, node: None }));
    }
    faults.extend(base.votes.witness().map(|witness| Fault::Witness(witness.host.clone())));
    faults.extend(base.watchdogs.disks().into_iter().map(Fault::Disk));
    let devices = base.devices.enabled().iter().filter(|device| device.agent != sbd::WATCHDOG_AGENT);
    faults.extend(
        devices.filter(|_| cluster.config.settings.fencing).map(|device| Fault::Device(device.id.clone())),
    );
    faults
}

/// One fault for each running service. In a clone it affects a promoted instance, if there is one.
pub fn resource_faults(base: &Baseline) -> Vec<Fault> {
    let fault = |(id, service): (&String, &crate::services::Service)| {
        let node = service.promoted.first().or(service.nodes.first())?;
        Some(Fault::Resource { id: id.clone(), node: node.clone() })
    };
    base.services.iter().filter_map(fault).collect()
}

/// Parses an argument of `--fail`: `KIND:NAME`, or a bare name that is tried against each kind in turn.
pub fn parse(base: &Baseline, word: &str) -> Result<Fault, String> {
    let kinds = ["node", "stop", "resource", "link", "disk", "device"];
    let (kind, name) = word.split_once(':').filter(|(kind, _)| kinds.contains(kind)).unwrap_or(("", word));
    let config = &base.state.cluster.config;
    let node = |name: &str| config.node(name).map(|node| config[node].name.to_string());
    let link = || {
        let (node_name, number) =
            name.split_once('/').map_or((None, name), |(node_name, number)| (Some(node_name), number));
        let number = number.parse().ok().filter(|number| base.site.links.contains(number))?;
        Some(Fault::Link {
            number,
            node: if let Some(node_name) = node_name { Some(node(node_name)?) } else { None },
        })
    };
    let resource = || {
        let ids: Names = config
            .units_of(config.resource_or_instance(name)?)
            .map(|primitive| config[primitive].name.to_string())
            .collect();
        resource_faults(base).into_iter().find(|fault| ids.contains(&fault.name()))
    };
    let find_infrastructure = |kind| {
        infrastructure_faults(base).into_iter().find(|fault| fault.kind() == kind && fault.name() == name)
    };
    let witness = || {
        let witness = base.votes.witness().filter(|witness| name == "witness" || name == witness.host);
        witness.map(|witness| Fault::Witness(witness.host.clone()))
    };
    let fault = match kind {
        "node" => node(name).map(Fault::Node),
        "stop" => node(name).map(Fault::Stop),
        "resource" => resource(),
        "link" => link(),
        "disk" => find_infrastructure(FailureKind::Disk),
        "device" => find_infrastructure(FailureKind::FenceDevice),
        _ => (node(name).map(Fault::Node).or_else(resource).or_else(witness).or_else(link))
            .or_else(|| find_infrastructure(FailureKind::FenceDevice))
            .or_else(|| find_infrastructure(FailureKind::Disk)),
    };
    fault.ok_or_else(|| {
        format!(
            "'{}' is not a node, a running resource, an enabled fence device, an sbd disk, a link or the witness",
            word.escape_debug()
        )
    })
}
