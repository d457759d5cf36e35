//! Finds out which entry of the nodelist is this machine.

use super::Setup;
use crate::links::{Addresses, interfaces};
use anyhow::Context;
use rhapsody_host::Paths;
use rhapsody_node::Peer;
use std::collections::BTreeSet;
use std::net::IpAddr;

impl Setup {
    /// Fills in this node's id and name from its entry in the nodelist.
    pub(super) fn identify(self, paths: &Paths, node_name: Option<&str>) -> anyhow::Result<Setup> {
        let node = self.find_local_node(paths, node_name)?;
        let (id, name) = (node.id, node.name.clone());
        Ok(Setup { id, name, ..self })
    }

    /// Finds this node by `node_name` if given, else by a local address, else by the host name. Names are resolved
    /// only if all that fails.
    fn find_local_node(&self, paths: &Paths, node_name: Option<&str>) -> anyhow::Result<&Peer> {
        if let Some(name) = node_name {
            return self.node_named(name).with_context(|| format!("node '{name}' is not in the nodelist"));
        }
        let local_addresses = interfaces::local_addresses().unwrap_or_default();
        if let Some(node) = self.only_node_at(&local_addresses, &self.literal_addresses()) {
            return Ok(node);
        }
        let host = host_name();
        let node = self
            .node_on_host(&host)
            .or_else(|| self.only_node_at(&local_addresses, &self.look_up_addresses(paths)));
        node.with_context(|| {
            let names: Vec<&str> = self.nodes.iter().map(|node| node.name.as_str()).collect();
            format!(
                "this machine is in no nodelist entry: none of the addresses is here and its name \
                 '{host}' is none of {}",
                names.join(", ")
            )
        })
    }

    fn node_named(&self, name: &str) -> Option<&Peer> {
        self.nodes.iter().find(|node| node.name == name)
    }

    /// The node that has one of the `local_addresses`. `None` if several have.
    fn only_node_at(&self, local_addresses: &BTreeSet<IpAddr>, addresses: &Addresses) -> Option<&Peer> {
        let mut local_nodes = self.nodes.iter().filter(|node| {
            let mut links = addresses.get(&node.id).into_iter().flatten().flatten();
            links.any(|address| local_addresses.contains(&address.ip()))
        });
        let node = local_nodes.next()?;
        local_nodes.next().is_none().then_some(node)
    }

    /// The node whose name, or else whose ring address, is this host name with or without its domain.
    fn node_on_host(&self, host: &str) -> Option<&Peer> {
        let short_host = host.split('.').next().unwrap_or_default();
        self.node_named(host).or_else(|| self.node_named(short_host)).or_else(|| {
            self.nodes.iter().find(|node| {
                let mut written = self.written.get(&node.id).into_iter().flatten().flatten();
                written.any(|address| *address == host || *address == short_host)
            })
        })
    }
}

pub fn host_name() -> String {
    Paths::from_env().host_name()
}
