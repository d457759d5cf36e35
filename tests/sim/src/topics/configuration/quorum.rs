//! Scenarios in which a node must lose quorum, keep it, or act correctly without it (S2).

use super::configure_cluster;
use crate::checks::Checks;
use crate::plan::Plan;
use crate::rng::Rng;
use crate::tally::Fault;
use crate::world::{World, corosync_conf};
use rhapsody_node::QuorumConfig;

/// `last_man_standing_window`.
const WINDOW_MS: u64 = 1000;
/// The duration of a split or an outage that outlasts all reactions of the remaining nodes.
const LONG_OUTAGE_MS: u64 = 14_000;

/// One node is cut off, and gets a corosync.conf in which its own votes are enough for quorum.
pub(super) fn votes_raised_in_split(plan: &mut Plan, rng: &mut Rng, name: &'static str) {
    const RAISED_VOTES: u32 = 5;
    const SPLIT_MS: u64 = 8000;
    configure_cluster(plan, 3);
    let token_ms = plan.token_ms;
    let m = rng.index(3);
    // The edit may come before or after the node has noticed the split.
    let edit_ms = rng.below(2 * token_ms);
    let restarts = rng.percent(50);
    plan.inject(rng.between(7000, 9000), name, move |world| {
        world.isolate(m);
        world.later(edit_ms, move |world| {
            let corosync = &mut world.machines[m].corosync;
            corosync_conf::raise_version(corosync);
            corosync.nodes[m].votes = RAISED_VOTES;
            let corosync = corosync.clone();
            world.reload(m, corosync);
            if restarts {
                world.kill_process(m);
                world.start_process_after(m, 2 * token_ms);
            }
        });
        world.heal_after(SPLIT_MS);
    });
}

/// Configures four nodes with `last_man_standing`, of which n1 holds the tie breaker.
fn configure_last_man_standing(plan: &mut Plan) {
    configure_cluster(plan, 4);
    plan.quorum = QuorumConfig {
        last_man_standing: true,
        last_man_standing_window_ms: WINDOW_MS,
        wait_for_all: Some(true),
        auto_tie_breaker: true,
        ..QuorumConfig::default()
    };
}

/// With `last_man_standing`, the cluster loses all nodes but n1, which must keep quorum.
pub(super) fn last_man_standing_survives(plan: &mut Plan, rng: &mut Rng, name: &'static str) {
    const FIRST_CRASH_MS: u64 = 7000;
    configure_last_man_standing(plan);
    // The survivors have time to notice each crash and to lower the expected votes.
    let interval_ms = plan.token_ms + WINDOW_MS + 1500;
    let check_ms = interval_ms - 100;
    let victims = rng.shuffled_indices(3).into_iter().rev().map(|index| index + 1);
    for (number, victim) in (0_u64..).zip(victims) {
        plan.inject(FIRST_CRASH_MS + number * interval_ms, name, move |world| {
            world.power_off(victim, "crash");
            world.later(check_ms, first_node_must_have_quorum);
        });
    }
}

fn first_node_must_have_quorum(world: &mut World) {
    // Another topic may have stopped a node.
    if !world.machines[0].is_quorate() && world.machines.iter().all(|machine| machine.enabled) {
        Checks::fail(world, "last_man_standing: n1 has no quorum".to_owned());
    }
}

/// n4 is cut off and dropped from the expected votes. Then n3 is cut off and meets n4. The two have two of four
/// votes, or two of three.
pub(super) fn dropped_nodes_meet(plan: &mut Plan, rng: &mut Rng, name: &'static str) {
    configure_last_man_standing(plan);
    let dropped_ms = plan.token_ms + WINDOW_MS + 500;
    let second_split_ms = dropped_ms + rng.below(2000);
    plan.inject(rng.between(7000, 8000), name, move |world| {
        world.isolate(3);
        world.later(second_split_ms, |world| {
            world.network.heal();
            world.split(&[2, 3]);
        });
        world.heal_after(LONG_OUTAGE_MS);
    });
}

/// With `no-quorum-policy=freeze`, a node that was fenced comes back alone, and its probes fail.
pub(super) fn frozen_with_failed_probe(plan: &mut Plan, rng: &mut Rng, name: &'static str) {
    const DOWNTIME_MS: u64 = 5000;
    const FAILED_PROBES: usize = 3;
    configure_cluster(plan, 3);
    plan.fencing = true;
    plan.policy = "freeze";
    let m = rng.index(3);
    plan.inject(rng.between(7000, 9000), name, move |world| {
        world.isolate(m);
        world.crash_and_boot_after(m, DOWNTIME_MS);
        world.agent_faults.extend([(m, Fault::AgentFailed); FAILED_PROBES]);
        world.heal_after(LONG_OUTAGE_MS);
    });
}

/// With `no-quorum-policy=suicide`, a node that loses quorum must at least stop its resources, and start none.
pub(super) fn quorum_lost_with_suicide(plan: &mut Plan, rng: &mut Rng, name: &'static str) {
    configure_cluster(plan, 3);
    plan.fencing = true;
    plan.policy = "suicide";
    let survivor = rng.index(3);
    plan.inject(rng.between(7000, 9000), name, move |world| crash_others(world, survivor, LONG_OUTAGE_MS));
}

/// All other nodes die, and the last one stalls for less than the token.
pub(super) fn paused_while_others_die(plan: &mut Plan, rng: &mut Rng, name: &'static str) {
    const DOWNTIME_MS: u64 = 6000;
    configure_cluster(plan, 3);
    let survivor = rng.index(3);
    // The pause covers the moment at which the token of the others runs out.
    let (pause_after_ms, pause_ms) = (plan.token_ms / 4, plan.token_ms * 8 / 10);
    plan.inject(rng.between(7000, 9000), name, move |world| {
        crash_others(world, survivor, DOWNTIME_MS);
        world.later(pause_after_ms, move |world| world.pause_machine(survivor, pause_ms));
    });
}

/// Crashes two machines of three.
fn crash_others(world: &mut World, survivor: usize, downtime_ms: u64) {
    for m in (0..3).filter(|m| *m != survivor) {
        world.crash_and_boot_after(m, downtime_ms);
    }
}
