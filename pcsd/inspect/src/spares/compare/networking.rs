//! Checks that a spare has the ports, local servers and interfaces that a service needs.

use super::{Spare, parameter};
use crate::network::{self, Protocol, Socket};
use crate::processes::INIT_PID;
use crate::spares::usage::Port;
use rhapsody_readiness::Candidate;
use rhapsody_reports::conditions::Kind;
use std::collections::BTreeSet;
use std::net::IpAddr;

impl Spare<'_> {
    /// Warns of each port that the firewall closes here, but not on the active node.
    pub(super) fn check_firewall(&mut self) {
        let Spare { host, usage, id, here, active_node, .. } = *self;
        for port in usage.ports.iter().filter(|port| !port.is_closed && !port.address.is_loopback()) {
            if host.firewall().closes(port.protocol(), port.number) {
                let text = format!(
                    "The firewall of {here} seems to close the {port} of {id}, unlike that of {active_node}"
                );
                self.warn(Kind::PortClosed, &format!("{id}:{}", port.number), text);
            }
        }
    }

    /// Warns if clients in other networks could reach the service only on the active node.
    pub(super) fn check_default_route(&mut self, candidate: &Candidate) {
        let Spare { host, usage, here, active_node, .. } = *self;
        let has_clients = managed_address(candidate).is_some()
            || usage.ports.iter().any(|port| !port.address.is_loopback());
        let is_managed = || host.candidates.iter().any(|other| other.agent.name == "Route");
        if usage.has_default_route && has_clients && !is_managed() && !network::has_default_route() {
            self.warn(Kind::NoRoute, "default", format!("{here} has no default route, unlike {active_node}"));
        }
    }

    /// Warns if the instance on this node does not listen at an address that would move here. It is not restarted then.
    pub(super) fn check_listeners(&mut self) {
        let Spare { host, usage, id, here, active_node, .. } = *self;
        let moves =
            |port: &&Port| host.layout.moving_addresses.iter().any(|text| text.parse() == Ok(port.address));
        for port in usage.ports.iter().filter(moves) {
            let is_same = |listener: &Socket| {
                listener.has_port(port.protocol(), port.number)
                    && network::overlap(listener.local.ip(), port.address)
            };
            if !host.listeners().any(is_same) {
                let text = format!(
                    "{id} listens at the {port} of {} on {active_node}, but not on {here}",
                    port.address
                );
                self.warn(Kind::NotListening, &format!("{id}:{}", port.number), text);
            }
        }
    }

    /// Checks that no other program listens on the service's ports here.
    pub(super) fn check_ports(&mut self) {
        let Spare { host, usage, .. } = *self;
        // A service may listen on one port at several addresses.
        let mut reported = BTreeSet::new();
        for port in &usage.ports {
            if let Some(listener) = host.listeners().find(|listener| conflicts(listener, port))
                && reported.insert((port.protocol(), port.number))
            {
                self.add_port_conflict(port, listener);
            }
        }
    }

    fn add_port_conflict(&mut self, port: &Port, listener: &Socket) {
        let Spare { host, id, here, .. } = *self;
        // systemd may listen in order to pass the socket on.
        let Some((pid, program)) = host.processes.holder(listener.inode).filter(|(pid, _)| *pid != INIT_PID)
        else {
            self.result.has_doubt = true;
            return;
        };
        match host.service_of(pid) {
            // A constraint may move the other resource away.
            Some(other) => {
                let text = format!("{id} needs the {port}, which {other} has on {here}");
                self.warn(Kind::PortShared, id, text);
            }
            None => self.result.losses.push(format!("its {port} is taken by {program}")),
        }
    }

    /// Warns of each local server that the service uses, that the cluster does not run, and that is missing here.
    pub(super) fn check_local_servers(&mut self) {
        let Spare { host, usage, id, here, active_node, .. } = *self;
        for (&port, server) in &usage.servers {
            if !host.listeners().any(|listener| listener.has_port(Protocol::Tcp, port)) {
                let text = format!(
                    "{id} is connected to {server} at port {port} of {active_node}, \
                     and nothing listens there on {here}"
                );
                self.warn(Kind::LocalServer, &format!("{id}:{port}"), text);
            }
        }
    }

    /// Checks that this node has an interface for the address of an IP resource.
    pub(super) fn check_address(&mut self, candidate: &Candidate) {
        let Spare { id, here, .. } = *self;
        let Some(address) = managed_address(candidate) else { return };
        // `nic` may have a label, as in `eth0:1`.
        let interface = parameter(candidate, "nic").and_then(|name| name.split(':').next());
        let may_appear = self.follows_unknown_resource();
        if let Some(name) = interface
            && !network::has_interface(name)
            && !may_appear
        {
            self.result.losses.push(format!("the interface {name} does not exist"));
            return;
        }
        if network::is_on_link(address) {
            return;
        }
        if interface.is_none() && !may_appear && !address.is_loopback() {
            let text = format!("No interface of {here} is up in the network of {address}");
            self.warn(Kind::NoNetwork, id, text);
        } else {
            self.result.has_doubt = true;
        }
    }
}

/// Whether the listener keeps the service from binding its port.
fn conflicts(listener: &Socket, port: &Port) -> bool {
    let address = listener.local.ip();
    listener.has_port(port.protocol(), port.number)
        && network::overlap(address, port.address)
        && !port.beside.contains(&address)
}

/// The address of an IPaddr, IPaddr2 or IPv6addr resource.
fn managed_address(candidate: &Candidate) -> Option<IpAddr> {
    if !candidate.agent.name.starts_with("IP") {
        return None;
    }
    parameter(candidate, "ip").or(parameter(candidate, "ipv6addr"))?.parse().ok()
}
