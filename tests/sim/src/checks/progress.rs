//! Checks that a healthy, quorate set of nodes runs the services while the others stay away (L5).

use super::{Checks, Exemption};
use crate::outage::{BOUND_MS, HOLDS};
use crate::topics::arrangements::{self, CLONE, GROUP, PROMOTABLE, PROMOTED};
use crate::world::World;

/// Something that has to run on one of some machines.
struct Service<'a> {
    /// Its entry in `Machine::active`.
    name: &'a str,
    /// The primitives that have to be able to run on its machine.
    needs: Vec<&'a str>,
    machines: &'a [usize],
}

impl Checks {
    /// L5: each service that may run on the `healthy` machines does so. The tally counts each service that does.
    pub(crate) fn progress_without_minority(world: &mut World, healthy: &[usize]) {
        let checks = &world.checks;
        if checks.wait_for_all && !healthy.iter().any(|m| checks.machines[*m].has_seen_all) {
            return Self::waive(world, Exemption::NotAllNodesWereSeen);
        }
        let primitives = world.plan.resources.clone();
        for service in services(&primitives, arrangements::is_in(&world.plan), healthy) {
            let Service { name, machines, .. } = service;
            Self::count(world, "L5");
            if machines.iter().any(|m| world.machines[*m].active.contains(name)) {
                world.tally.count_injection(HOLDS);
            } else if let Some(exemption) = exemption(world, &service, healthy) {
                Self::waive(world, exemption);
            } else {
                let nodes: Vec<&str> = machines.iter().map(|m| world.machines[*m].name.as_str()).collect();
                let seconds = BOUND_MS / 1000;
                Self::fail(world, format!("L5: {name} runs on none of {nodes:?}, healthy for {seconds} s"));
            }
        }
    }
}

fn services<'a>(primitives: &'a [String], has_collections: bool, healthy: &'a [usize]) -> Vec<Service<'a>> {
    let anywhere = |name, needs| Service { name, needs, machines: healthy };
    let mut services: Vec<Service> =
        primitives.iter().map(|id| anywhere(id.as_str(), vec![id.as_str()])).collect();
    if has_collections {
        services.extend(GROUP.map(|member| anywhere(member, GROUP.to_vec())));
        services.push(anywhere(PROMOTED, vec![PROMOTABLE]));
        for machines in healthy.chunks(1) {
            services.extend([CLONE, PROMOTABLE].map(|name| Service { name, needs: vec![name], machines }));
        }
    }
    services
}

/// The setting or the hazard that keeps this service stopped, if there is one.
fn exemption(world: &World, service: &Service, healthy: &[usize]) -> Option<Exemption> {
    let has_failed = |m: &usize, action: &str| {
        let is_count =
            |name: &str| service.needs.iter().any(|id| name == format!("fail-count-{id}#{action}_0"));
        has_attribute(world, *m, |name, value| is_count(name) && value == "INFINITY")
    };
    // A node that was asked to leave starts nothing. Without fencing, any failed stop keeps it from leaving.
    let cannot_leave = |m: &usize| {
        !world.plan.fencing
            && has_attribute(world, *m, |name, _| name == "shutdown")
            && has_attribute(world, *m, |name, value| name.ends_with("#stop_0") && value == "INFINITY")
    };
    let has_had_quorum = |m: &usize| world.checks.machines[*m].has_had_quorum;
    if healthy.iter().any(has_had_quorum) && !healthy.iter().all(has_had_quorum) {
        Some(Exemption::NodeHasNeverJoined)
    } else if healthy.iter().all(|m| world.checks.falsely_fenced.contains_key(m)) {
        Some(Exemption::FencedNodeStaysOut)
    } else if service.machines.iter().all(|m| has_failed(m, "start")) {
        Some(Exemption::StartHasFailed)
    } else if !world.plan.fencing && healthy.iter().any(|m| has_failed(m, "stop")) {
        Some(Exemption::StopHasFailed)
    } else if service.machines.iter().all(|m| has_failed(m, "start") || cannot_leave(m)) {
        Some(Exemption::ShutdownIsBlocked)
    } else {
        None
    }
}

/// Whether the status of machine `m` has an attribute with such a name and value.
fn has_attribute(world: &World, m: usize, is_wanted: impl Fn(&str, &str) -> bool) -> bool {
    let machine = &world.machines[m];
    let Some(cib) = machine.node().map(|node| node.cib()) else { return false };
    cib.descendants(cib.root())
        .filter(|state| cib.name(*state) == "node_state" && cib.attr(*state, "uname") == Some(&machine.name))
        .flat_map(|state| cib.descendants(state))
        .filter_map(|pair| cib.attr(pair, "name").zip(cib.attr(pair, "value")))
        .any(|(name, value)| is_wanted(name, value))
}
