//! The addresses at which clients reach a service.

use super::Service;
use rhapsody_cib::{Cib, Score, constraints, nvpair};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::ResourceIdx;
use std::collections::HashMap;
use std::net::IpAddr;

/// The address that a primitive manages.
pub(super) fn of(cib: &Cib, cluster: &Cluster, primitive: ResourceIdx) -> Option<IpAddr> {
    let resource = &cluster.config[primitive];
    let parameter = match resource.agent()?.name.as_str() {
        "IPaddr" | "IPaddr2" => "ip",
        "IPv6addr" => "ipv6addr",
        _ => return None,
    };
    let value = nvpair::value(cib, resource.element?, "instance_attributes", parameter)?;
    value.split('/').next()?.trim().parse().ok()
}

/// Gives a service without an address those of the bare addresses with which it must run.
pub(super) fn add_colocated(cib: &Cib, cluster: &Cluster, services: &mut [Service]) {
    let config = &cluster.config;
    let positions: HashMap<String, usize> = services.iter().map(|it| it.id.clone()).zip(0..).collect();
    let position =
        |id| positions.get(config[config.outermost(config.resource_or_instance(id)?)].name.as_str());
    let is_bare = |service: &Service| service.members.iter().all(|it| !it.standing.addresses.is_empty());
    let mut ties = Vec::new();
    for colocation in constraints::colocations(cib) {
        if colocation.score().and_then(Score::parse) != Some(Score::INFINITY) {
            continue;
        }
        let tied = Vec::from_iter(colocation.resources().filter_map(position).copied());
        let bare = tied.iter().filter(|&&it| is_bare(&services[it]));
        let addresses = Vec::from_iter(bare.flat_map(|&it| services[it].standing.addresses.clone()));
        let lacking = tied.iter().filter(|&&it| services[it].standing.addresses.is_empty());
        ties.extend(lacking.map(|&it| (it, addresses.clone())));
    }
    for (position, addresses) in ties {
        super::services::extend_once(&mut services[position].standing.addresses, &addresses);
    }
}
