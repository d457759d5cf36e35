//! Narrow links, slow processors, stalling disks and pauses within the tolerated silence.
//!
//! In these runs nothing fails, so slowness may cost only time (L4): no machine loses power, every change is
//! acknowledged, and a node that starts late joins while the slowness lasts.

use super::{Topic, watchdogs};
use crate::checks::Checks;
use crate::network::Uplink;
use crate::plan::{LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::{Edit, World};
use rhapsody_cib::{Cib, nvpair};
use rhapsody_node::QuorumConfig;
use rhapsody_protocol::Request;
use std::sync::Arc;

/// Gives some runs with faults a `consensus` timeout.
pub const CONSENSUS: Topic = Topic {
    injections: &[],
    draw: |plan, rng| {
        if !plan.faults.is_empty() && rng.percent(30) {
            plan.consensus_ms = plan.token_ms * 6 / 5;
        }
    },
    repair: |_| {},
};

pub const TOPIC: Topic = Topic {
    injections: &["narrow links", "a slow processor", "disks stall", "a tolerated pause"],
    draw: |plan, rng| {
        if rng.percent(3) {
            *plan = Plan { bug: plan.bug, ..random(rng) };
        }
    },
    repair: |world| {
        world.network.uplinks.clear();
        world.machines.iter_mut().for_each(|machine| machine.step_ms = 0);
    },
};

/// A cluster with fencing and the defaults of `cluster setup`, in which L4 is checked.
pub fn healthy(nodes: usize) -> Plan {
    let mut plan = Plan {
        nodes,
        fencing: true,
        policy: "stop",
        token_ms: 1000,
        consensus_ms: 1200,
        quorum: QuorumConfig { two_node: nodes == 2, ..QuorumConfig::default() },
        faults: Vec::new(),
        clients: Vec::new(),
        power_on: vec![0; nodes],
        ..Plan::basic(2)
    };
    plan.inject(100, "L4", all_keep_power);
    plan.inject(LAST_MS - 100, "L4", |world| {
        let beliefs =
            world.machines.iter().filter_map(|machine| Some(machine.process.as_ref()?.node().belief()));
        let joined =
            beliefs.filter_map(|belief| belief.view).filter(|view| view.members.len() == world.plan.nodes);
        if joined.count() < world.plan.nodes {
            Checks::fail(world, "L4: not all nodes have joined".to_owned());
        }
    });
    plan
}

fn all_keep_power(world: &mut World) {
    match world.machines.iter().position(|machine| !machine.powered) {
        Some(m) => Checks::fail(world, format!("L4: slowness has cost n{} its power", m + 1)),
        None => world.later(50, all_keep_power),
    }
}

/// Asks machine `m` once for a change of about this size, which must be acknowledged before the faults end.
pub fn change(plan: &mut Plan, at: u64, m: usize, bytes: usize) {
    let edit: Edit = Arc::new(move |cib: &mut Cib| {
        let mut rng = Rng::new(at);
        let config = cib.crm_config_mut();
        let Some(set) = cib.children_named(config, "cluster_property_set").next() else { return };
        let text: String = (0..bytes).map(|_| char::from(b'a' + rng.below(26) as u8)).collect();
        nvpair::set(cib, set, &format!("bulk-{at}"), &text);
    });
    plan.inject(at, "a change that must succeed", move |world| {
        let marker = world.change(m, &*edit).unwrap_or_default();
        world.later(LAST_MS - 100 - at, move |world| {
            if !world.checks.acknowledged.contains(&marker) {
                Checks::fail(world, format!("L4: {marker} is not acknowledged"));
            }
        });
    });
}

/// Stops the last node, makes a change of `bytes` that it misses, and starts it again at time `at`.
pub fn rejoin(plan: &mut Plan, at: u64, bytes: usize) {
    let last = plan.nodes - 1;
    plan.inject(3000, "a node stops", move |world| _ = world.request(last, Request::Stop));
    change(plan, 5000, 0, bytes);
    plan.inject(at, "a node starts", move |world| crate::faults::start_again(world, last));
}

/// Limits the bandwidth of every machine from the time `at`.
pub fn narrow(plan: &mut Plan, at: u64, kbit_per_s: u64, queue_ms: u64) {
    plan.inject(at, "narrow links", move |world| {
        world.network.uplinks =
            (0..world.plan.nodes).map(|m| (m, Uplink::new(kbit_per_s, queue_ms))).collect();
    });
}

/// Stalls the disks of `machines`, which is a bit mask.
pub fn stall_disks(plan: &mut Plan, at: u64, machines: u64, ms: u64) {
    plan.inject(at, "disks stall", move |world| {
        for m in (0..world.plan.nodes).filter(|m| machines >> m & 1 == 1) {
            world.machines[m].disk.stalled_until = at + ms;
        }
    });
}

/// A plan without faults, with a random selection of the kinds of slowness.
pub fn random(rng: &mut Rng) -> Plan {
    let nodes = *rng.pick(&[2, 3, 3, 5]);
    let mut plan = healthy(nodes as usize);
    if nodes > 2 && rng.percent(50) {
        watchdogs::arm(&mut plan, 5, 0);
    }
    rejoin(&mut plan, rng.between(7000, 10_000), *rng.pick(&[10, 10_000, 100_000]));
    change(&mut plan, rng.between(7000, 12_000), rng.below(nodes - 1) as usize, 10);
    let is_narrow = rng.percent(60);
    if is_narrow {
        narrow(&mut plan, 6000, *rng.pick(&[512, 2000]), *rng.pick(&[100, 200, 3000]));
    }
    if rng.percent(50) {
        let (m, step_ms) = (rng.below(nodes) as usize, rng.between(1, 10));
        plan.inject(6000, "a slow processor", move |world| world.machines[m].step_ms = step_ms);
    }
    if rng.percent(50) {
        stall_disks(&mut plan, rng.between(6000, 10_000), rng.below(1 << nodes), rng.between(1000, 12_000));
    }
    if rng.percent(50) {
        // The queue of a narrow link adds to the silence.
        let (m, ms) = (rng.below(nodes) as usize, rng.between(500, if is_narrow { 1500 } else { 2100 }));
        plan.inject(rng.between(7000, 14_000), "a tolerated pause", move |world| world.pause_machine(m, ms));
    }
    plan
}
