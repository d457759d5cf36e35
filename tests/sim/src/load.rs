//! Runs in which clients keep changing the configuration while one node leaves and returns. The other nodes have to make
//! progress meanwhile (L6). The other generators make a few short changes, and judge progress only after the last.

use crate::checks::Checks;
use crate::machine::node_id;
use crate::plan::{FIRST_MS, LAST_MS, Plan, PlannedFault, SETUP_MS};
use crate::rng::Rng;
use crate::tally::Fault;
use crate::topics::neighbours;
use crate::world::World;
use rhapsody_cib::{Cib, nvpair};
use rhapsody_node::QuorumConfig;
use std::collections::BTreeMap;

/// An arbitrary value that makes the draws differ from those of [`Plan::new`].
const SALT: u64 = 0x10AD;
const WRITERS_BEGIN_MS: u64 = FIRST_MS - 1000;
/// While a node joins, a change is made this often, so that one is under way when the view changes.
const BURST_INTERVAL_MS: u64 = 4;
/// That ends after this time, because the changes are costly to simulate.
const BURST_MAX_MS: u64 = 500;
/// One change in this time has a marker, and so falls under S3.
const MARKER_INTERVAL_MS: u64 = 1000;
const CHECK_INTERVAL_MS: u64 = 100;
/// For this long a healthy node may be without a quorate view, or without a new configuration.
const MEMBER_BOUND_MS: u64 = 5000;
/// For this long a service may be down. Its monitor has an interval of 10 s.
const SERVICE_BOUND_MS: u64 = 10_000 + MEMBER_BOUND_MS;

const FAULTS: [Fault; 6] = [
    Fault::NodeCrash,
    Fault::ExecutorCrash,
    Fault::MachineCrash,
    Fault::OrderlyLeave,
    Fault::Pause,
    Fault::ProcessPause,
];

/// The clients of a run.
#[derive(Clone, Copy)]
struct Writers {
    /// The machine that fails. No client uses it.
    victim: usize,
    interval_ms: u64,
    /// The size of a change. One of several datagrams counts as a transfer that advances.
    bytes: usize,
    /// When the victim was last seen down or in a view.
    was_at_rest: u64,
}

/// The plan of a seed.
pub fn plan(seed: u64) -> Plan {
    let rng = &mut Rng::new(seed ^ SALT);
    let nodes = *rng.pick(&[3, 3, 3, 5]);
    let victim = rng.index(nodes);
    let mut plan = Plan {
        nodes,
        fencing: true,
        policy: "stop",
        token_ms: 1000,
        consensus_ms: *rng.pick(&[0, 1200]),
        quorum: QuorumConfig::default(),
        faults: Vec::new(),
        clients: Vec::new(),
        power_on: vec![0; nodes],
        ..Plan::basic(seed)
    };
    for earliest in [6000, 12_000, 18_000] {
        let (at, duration_ms) = (earliest + rng.below(1000), rng.between(100, 3000));
        let (fault, other) = (*rng.pick(&FAULTS), rng.other_index(nodes, victim));
        plan.faults.push(PlannedFault { at, duration_ms, fault, machine: victim, other });
    }
    let latency_ms = *rng.pick(&[1, 2, 5, 10]);
    plan.inject(SETUP_MS, "the links have a latency", move |world| {
        world.prompt_starts = true;
        world.network.latencies_ms = (0..nodes).map(|m| (m, latency_ms)).collect();
    });
    let (interval_ms, bytes) = (*rng.pick(&[100, 200, 400]), *rng.pick(&[10, 1500, 1500, 3000]));
    plan.inject(WRITERS_BEGIN_MS, "clients keep writing", move |world| {
        write(world, Writers { victim, interval_ms, bytes, was_at_rest: world.now });
        watch(world, victim, Progress::default());
    });
    let resource = rng.pick(&plan.resources).clone();
    plan.inject(rng.between(FIRST_MS, LAST_MS - SERVICE_BOUND_MS), "a service crashes", move |world| {
        world.machines.iter_mut().for_each(|machine| _ = machine.active.remove(&resource));
    });
    if rng.percent(10) {
        neighbours::add_random(&mut plan, rng);
    }
    plan
}

fn write(world: &mut World, mut writers: Writers) {
    if world.faults_have_ended {
        return;
    }
    let (now, nodes) = (world.now, world.plan.nodes);
    if world.machines[writers.victim].node().is_none_or(|node| node.view_id().is_some()) {
        writers.was_at_rest = now;
    }
    let is_burst = (1..=BURST_MAX_MS).contains(&(now - writers.was_at_rest));
    let m = world.draws_now().other_index(nodes, writers.victim);
    let edit = move |cib: &mut Cib| set_property(cib, &format!("{now:0>bytes$}", bytes = writers.bytes));
    if now.is_multiple_of(MARKER_INTERVAL_MS) {
        world.change(m, edit);
    } else if is_burst || now.is_multiple_of(writers.interval_ms) {
        world.change_without_marker(m, edit);
    }
    world.later(BURST_INTERVAL_MS, move |world| write(world, writers));
}

pub(crate) fn set_property(cib: &mut Cib, value: &str) {
    let crm_config = cib.crm_config_mut();
    let Some(properties) = cib.children_named(crm_config, "cluster_property_set").next() else { return };
    nvpair::set(cib, properties, "load", value);
}

#[derive(Default)]
struct Progress {
    /// Since when each of these statements about the cluster has been true.
    stalls: BTreeMap<String, u64>,
    /// The version of each machine's configuration at the last check.
    versions: BTreeMap<usize, (u64, u64)>,
}

/// L6: checks, until the clients end, that nothing stalls on the machines other than the victim.
fn watch(world: &mut World, victim: usize, mut progress: Progress) {
    if world.faults_have_ended {
        return;
    }
    Checks::count(world, "L6");
    let mut stalls = Vec::new();
    let healthy = || (0..world.plan.nodes).filter(|m| *m != victim);
    for m in healthy() {
        let (name, belief) = (&world.machines[m].name, world.machines[m].node().map(|node| node.belief()));
        let Some(belief) = belief else { return Checks::fail(world, format!("L6: {name} is down")) };
        let view = belief.view.filter(|_| belief.quorate);
        if !view.is_some_and(|view| healthy().all(|other| view.members.contains_key(&node_id(other)))) {
            stalls.push((format!("{name} is in no view with the healthy nodes"), MEMBER_BOUND_MS));
        }
        if progress.versions.insert(m, belief.config) == Some(belief.config) {
            stalls.push((format!("{name} gets no change"), MEMBER_BOUND_MS));
        }
    }
    for resource in world.plan.resources.iter().filter(|resource| world.hosts_of(resource).is_empty()) {
        stalls.push((format!("{resource} is down"), SERVICE_BOUND_MS));
    }
    progress.stalls.retain(|stall, _| stalls.iter().any(|(current, _)| current == stall));
    for (stall, bound_ms) in stalls {
        if world.now > *progress.stalls.entry(stall.clone()).or_insert(world.now) + bound_ms {
            return Checks::fail(
                world,
                format!("L6: {stall} for {} s, while clients write", bound_ms / 1000),
            );
        }
    }
    world.later(CHECK_INTERVAL_MS, move |world| watch(world, victim, progress));
}
