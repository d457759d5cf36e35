//! Describes where the services run, and which paths and addresses move with them. The comparison of spare nodes with
//! active ones needs both.

use crate::relations::{Relations, is_address, is_mount, may_provide_files, moving_path};
use crate::services;
use rhapsody_cib::Cib;
use rhapsody_scheduler::config::ResourceIdx;
use rhapsody_scheduler::{Cluster, Input};
use std::collections::{BTreeMap, BTreeSet};

/// The current location of the services, and the paths and addresses that move with them.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Layout {
    /// The nodes of each service, the promoted ones first.
    pub active: BTreeMap<String, Vec<String>>,
    /// The nodes on which each service is promoted, for services that have any.
    promoted: BTreeMap<String, BTreeSet<String>>,
    /// The mount points and symbolic links that resources create.
    pub moving_paths: Vec<String>,
    /// The IP addresses that resources create.
    pub moving_addresses: Vec<String>,
    /// The services that start after a mount.
    pub after_mount: BTreeSet<String>,
    /// The services that start after a resource which may provide any file, device or interface.
    pub after_unknown: BTreeSet<String>,
}

impl Layout {
    /// Reads the layout from a CIB with its status. `now` is in seconds since 1970.
    pub fn new(cib: &Cib, now: i64) -> Layout {
        let cib = cib.upgraded();
        let input = Input::new(&cib, now);
        let cluster = Cluster::read(&input);
        let (config, mut layout) = (&cluster.config, Layout::default());
        for (id, service) in services::running(&cluster, |_, _| true) {
            let nodes = service.promoted.iter().chain(service.nodes.difference(&service.promoted));
            layout.active.insert(id.clone(), nodes.cloned().collect());
            if !service.promoted.is_empty() {
                layout.promoted.insert(id, service.promoted);
            }
        }
        let relations = Relations::new(&cib, config);
        for primitive in config.units().filter(|&primitive| config[primitive].instance.unwrap_or(0) == 0) {
            let Some(agent) = config[primitive].agent() else { continue };
            let parameters = config.parameters(&input, primitive, None);
            let parameter = |name: &str| parameters.get(name).map(|value| value.to_string());
            layout.moving_paths.extend(moving_path(agent, &parameters));
            layout
                .moving_addresses
                .extend(parameter("ip").or(parameter("ipv6addr")).filter(|_| is_address(agent)));
            for earlier in relations
                .predecessors(primitive)
                .into_iter()
                .filter_map(|predecessor: ResourceIdx| config[predecessor].agent())
            {
                if is_mount(earlier) {
                    layout.after_mount.insert(config[primitive].name.to_string());
                } else if may_provide_files(earlier) && earlier.name != "symlink" {
                    layout.after_unknown.insert(config[primitive].name.to_string());
                }
            }
        }
        layout
    }

    pub fn runs_on(&self, service: &str, node: &str) -> bool {
        self.active.get(service).is_some_and(|nodes| nodes.iter().any(|active| active == node))
    }

    /// Whether an unpromoted instance runs on the node, while another one is promoted.
    pub fn is_replica_on(&self, service: &str, node: &str) -> bool {
        self.runs_on(service, node) && self.promoted.get(service).is_some_and(|nodes| !nodes.contains(node))
    }
}
