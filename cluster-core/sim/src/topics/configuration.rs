//! Sequences of faults that could lose an acknowledged change, or give quorum to two partitions.
//!
//! Each is a scripted scenario, because by chance its steps would coincide in only one of ten thousand runs.

use super::Topic;
use crate::checks::Checks;
use crate::plan::Plan;
use crate::rng::Rng;
use crate::tally::Fault;
use crate::world::{Event, World};
use rhapsody_node::{Input, QuorumConfig};
use rhapsody_protocol::Request;

pub const TOPIC: Topic = Topic {
    injections: &[
        "a change while one sleeps",
        "a change on one disk only",
        "a damaged file",
        "votes in one part",
        "one after the other dies",
        "given up and met again",
        "frozen with a failed probe",
        "quorum lost with suicide",
        "asleep while all die",
        "the partner dies in a change",
        "unblocked with the older copy",
        "told that the others are gone",
        "refused on full disks",
    ],
    draw,
    repair: |_| {},
};

type Scenario = fn(&mut Plan, &mut Rng);

const SCENARIOS: [Scenario; 13] = [
    paused_during_change,
    change_on_one_disk,
    damaged_file,
    votes_raised_in_split,
    last_man_standing_survives,
    dropped_nodes_meet,
    frozen_with_failed_probe,
    paused_while_others_die,
    peer_dies_during_change,
    unblocked_with_older_copy,
    lowered_expected_votes,
    quorum_lost_with_suicide,
    full_disks,
];

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if rng.percent(16) {
        // No basic faults happen in these runs.
        plan.faults.clear();
        rng.pick(&SCENARIOS)(plan, rng);
    }
}

/// Configures a cluster whose nodes all boot together.
fn configure_cluster(plan: &mut Plan, nodes: usize, fencing: bool) {
    plan.nodes = nodes;
    plan.fencing = fencing;
    plan.policy = "stop";
    plan.quorum = QuorumConfig { two_node: nodes == 2, ..QuorumConfig::default() };
    plan.power_on = vec![0; nodes];
}

/// The numbers below `n` in random order.
fn shuffled(n: usize, rng: &mut Rng) -> Vec<usize> {
    let mut rest: Vec<usize> = (0..n).collect();
    (0..n).map(|_| rest.swap_remove(rng.below(rest.len() as u64) as usize)).collect()
}

fn boot_after(world: &mut World, m: usize, ms: u64) {
    world.after(ms, Event::Boot { m });
}

/// Only one disk has room for a change, and it has none for the rollback. Then that node loses power.
fn full_disks(plan: &mut Plan, rng: &mut Rng) {
    configure_cluster(plan, 3, false);
    plan.clients.clear();
    plan.inject(rng.between(8000, 10_000), "refused on full disks", |world| {
        let Some(m) = world.dc() else { return };
        for other in 0..3 {
            world.machines[other].disk.room = Some(u32::from(other == m));
        }
        let marker = world.change(m, |_| {});
        world.later(1500, move |world| {
            world
                .checks
                .must_stay_refused
                .extend(marker.filter(|marker| world.checks.refused.contains(marker)));
            world.power_off(m, "crash");
            boot_after(world, m, 3000);
        });
        world.later(8000, |world| world.machines.iter_mut().for_each(|machine| machine.disk.room = None));
    });
}

/// A node that was paused during a change resumes when only one other node that has the change is left.
fn paused_during_change(plan: &mut Plan, rng: &mut Rng) {
    configure_cluster(plan, 3, false);
    let (token, at) = (plan.token_ms, rng.between(8000, 10_000));
    let order = shuffled(3, rng);
    let (paused, writer) = (order[0], order[1]);
    plan.inject(at, "a change while one sleeps", move |world| {
        world.pause_machine(paused, 4 * token + 4000);
        world.later(2 * token + 300, move |world| drop(world.change(writer, |_| {})));
        world.later(2 * token + 900, move |world| {
            world.power_off(writer, "crash");
            boot_after(world, writer, 8000);
        });
    });
}

/// Only the DC has a change on disk. After a power cut, the others continue without it.
fn change_on_one_disk(plan: &mut Plan, rng: &mut Rng) {
    configure_cluster(plan, 3, false);
    plan.clients = vec![3000, 4000];
    let rebooted = rng.below(3) as usize;
    for n in 0..3 {
        // Reboots raise the view number while the configuration stays the same.
        plan.inject(6000 + 3000 * n, "a change on one disk only", move |world| {
            world.power_off(rebooted, "crash");
            boot_after(world, rebooted, 300);
        });
    }
    plan.inject(rng.between(15_000, 15_500), "a change on one disk only", |world| {
        let Some(alone) = world.dc() else { return };
        world.isolate(alone);
        world.change(alone, |_| {});
        world.later(100, move |world| {
            (0..3).for_each(|m| world.power_off(m, "power cut"));
            world.network.heal();
            (0..3).filter(|m| *m != alone).for_each(|m| boot_after(world, m, 500));
        });
        world.later(4500, move |world| drop(world.change((alone + 1) % 3, |_| {})));
        world.later(6000, |world| {
            (0..3).for_each(|m| world.power_off(m, "power cut"));
            (0..3).for_each(|m| boot_after(world, m, 500));
        });
    });
}

/// One of the two nodes that have a change loses it to disk damage, and then meets the third, which never had it.
fn damaged_file(plan: &mut Plan, rng: &mut Rng) {
    configure_cluster(plan, 3, false);
    plan.clients = vec![3000, 4000];
    let order = shuffled(3, rng);
    let (damaged, intact, absent) = (order[0], order[1], order[2]);
    let token = plan.token_ms;
    plan.inject(rng.between(7000, 8000), "a damaged file", move |world| {
        world.power_off(absent, "crash");
        world.later(2 * token + 500, move |world| drop(world.change(intact, |_| {})));
        world.later(2 * token + 1000, move |world| {
            world.power_off(damaged, "crash");
            world.power_off(intact, "crash");
            world.machines[damaged].disk.damage();
            boot_after(world, damaged, 500);
            boot_after(world, absent, 500);
            boot_after(world, intact, 9000);
        });
        world.later(2 * token + 5000, move |world| drop(world.change(absent, |_| {})));
    });
}

/// One node is cut off, and gets a corosync.conf in which its own votes are enough for quorum.
fn votes_raised_in_split(plan: &mut Plan, rng: &mut Rng) {
    configure_cluster(plan, 3, false);
    let (m, token) = (rng.below(3) as usize, plan.token_ms);
    let (delay_ms, restart) = (rng.below(2 * token), rng.percent(50));
    plan.inject(rng.between(7000, 9000), "votes in one part", move |world| {
        world.isolate(m);
        world.later(delay_ms, move |world| {
            let mut corosync = world.machines[m].corosync.clone();
            corosync.version += 1;
            corosync.nodes[m].votes = 5;
            corosync.text = format!("corosync.conf {}", corosync.version);
            world.machines[m].corosync = corosync.clone();
            world.drive(m, Input::Reload { id: 0, corosync: Box::new(corosync) });
            if restart {
                world.kill_process(m);
                let boot = world.machines[m].boot;
                world.after(2 * token, Event::StartProcess { m, boot });
            }
        });
        world.later(8000, |world| world.network.heal());
    });
}

fn configure_last_man_standing(plan: &mut Plan) {
    configure_cluster(plan, 4, false);
    plan.quorum = QuorumConfig {
        last_man_standing: true,
        last_man_standing_window_ms: 1000,
        wait_for_all: Some(true),
        auto_tie_breaker: true,
        ..QuorumConfig::default()
    };
}

/// With `last_man_standing`, the cluster loses all nodes but one, which must keep quorum.
fn last_man_standing_survives(plan: &mut Plan, rng: &mut Rng) {
    configure_last_man_standing(plan);
    let step = plan.token_ms + 2500;
    let mut victims = shuffled(3, rng);
    for n in 0..3 {
        let Some(victim) = victims.pop().map(|m| m + 1) else { return };
        plan.inject(7000 + n * step, "one after the other dies", move |world| {
            world.power_off(victim, "crash");
            world.later(step - 100, |world| {
                let is_quorate =
                    world.machines[0].process.as_ref().is_some_and(|process| process.node().is_quorate());
                // Another topic may have stopped a node.
                if !is_quorate && world.machines.iter().all(|machine| machine.enabled) {
                    Checks::fail(world, "last_man_standing: n1 has no quorum".to_owned());
                }
            });
        });
    }
}

/// n4 is cut off and dropped from the expected votes. Then n3 is cut off and meets n4. The two have two of four
/// votes, or two of three.
fn dropped_nodes_meet(plan: &mut Plan, rng: &mut Rng) {
    configure_last_man_standing(plan);
    let (token, wait) = (plan.token_ms, rng.below(2000));
    plan.inject(rng.between(7000, 8000), "given up and met again", move |world| {
        world.isolate(3);
        world.later(token + 1500 + wait, |world| {
            world.network.heal();
            for (here, there) in [(0, 2), (0, 3), (1, 2), (1, 3)] {
                world.network.link(here, there).cut = true;
                world.network.link(there, here).cut = true;
            }
        });
        world.later(14_000, |world| world.network.heal());
    });
}

/// no-quorum-policy=freeze: a node that was fenced comes back alone, and its probes fail.
fn frozen_with_failed_probe(plan: &mut Plan, rng: &mut Rng) {
    configure_cluster(plan, 3, true);
    plan.policy = "freeze";
    let m = rng.below(3) as usize;
    plan.inject(rng.between(7000, 9000), "frozen with a failed probe", move |world| {
        world.isolate(m);
        world.power_off(m, "crash");
        world.agent_faults.extend([(m, Fault::AgentFailed); 3]);
        boot_after(world, m, 5000);
        world.later(14_000, |world| world.network.heal());
    });
}

/// With `no-quorum-policy=suicide`, a node that loses quorum must at least stop its resources, and start none.
fn quorum_lost_with_suicide(plan: &mut Plan, rng: &mut Rng) {
    configure_cluster(plan, 3, true);
    plan.policy = "suicide";
    let m = rng.below(3) as usize;
    plan.inject(rng.between(7000, 9000), "quorum lost with suicide", move |world| {
        for other in (0..3).filter(|other| *other != m) {
            world.power_off(other, "crash");
            boot_after(world, other, 14_000);
        }
    });
}

/// All other nodes die, and the last one stalls for less than the token.
fn paused_while_others_die(plan: &mut Plan, rng: &mut Rng) {
    configure_cluster(plan, 3, false);
    let (m, token) = (rng.below(3) as usize, plan.token_ms);
    plan.inject(rng.between(7000, 9000), "asleep while all die", move |world| {
        for other in (0..3).filter(|other| *other != m) {
            world.power_off(other, "crash");
            boot_after(world, other, 6000);
        }
        world.later(token / 4, move |world| world.pause_machine(m, token * 8 / 10));
    });
}

/// The DC has written a change to its disk when it loses the only other node.
fn peer_dies_during_change(plan: &mut Plan, rng: &mut Rng) {
    configure_cluster(plan, 2, false);
    let after = rng.between(1, 25);
    plan.inject(rng.between(7000, 9000), "the partner dies in a change", move |world| {
        let Some(m) = world.dc() else { return };
        world.machines[1 - m].disk.slow_until = world.now + 2000;
        world.change(m, |_| {});
        world.later(after, move |world| {
            world.power_off(1 - m, "crash");
            boot_after(world, 1 - m, 5000);
        });
    });
}

/// One node of a two-node cluster makes a change while its peer is off. Then the peer starts alone, and an
/// administrator unblocks it. It makes no change, so nothing may be lost when the first node returns.
fn unblocked_with_older_copy(plan: &mut Plan, rng: &mut Rng) {
    configure_cluster(plan, 2, false);
    plan.clients = vec![3000, 4000];
    let (writer, token) = (rng.below(2) as usize, plan.token_ms);
    let peer = 1 - writer;
    plan.inject(rng.between(7000, 8000), "unblocked with the older copy", move |world| {
        world.power_off(peer, "crash");
        world.later(token + 500, move |world| {
            let marker = world.change(writer, |_| {});
            world.later(500, move |world| {
                world.power_off(writer, "crash");
                boot_after(world, peer, 200);
                boot_after(world, writer, 6000);
            });
            world.later(3000 + token, move |world| {
                world.checks.unblocked();
                world.request(peer, Request::CancelWaitForAll);
            });
            world.later(6700, move |world| {
                let Some(marker) = marker.filter(|marker| world.checks.acknowledged.last() == Some(marker))
                else {
                    return;
                };
                world.later(6000, move |world| {
                    let process = world.machines[peer].process.as_ref();
                    if process.is_some_and(|p| !p.node().configuration().to_xml().contains(&marker)) {
                        Checks::fail(
                            world,
                            format!("S3: {marker} is lost, although no other change was made"),
                        );
                    }
                });
            });
        });
    });
}

/// The one node of three that missed a change has its expected votes lowered to 1, and makes no change. When the
/// others return, the change must survive, and all votes must count again.
fn lowered_expected_votes(plan: &mut Plan, rng: &mut Rng) {
    configure_cluster(plan, 3, false);
    plan.clients = vec![3000, 4000];
    let (order, token) = (shuffled(3, rng), plan.token_ms);
    let (alone, writer, third) = (order[0], order[1], order[2]);
    plan.inject(rng.between(7000, 7500), "told that the others are gone", move |world| {
        world.power_off(alone, "crash");
        world.later(token + 500, move |world| {
            let marker = world.change(writer, |_| {});
            world.later(500, move |world| {
                for m in [writer, third] {
                    world.power_off(m, "crash");
                    boot_after(world, m, 5000);
                }
                boot_after(world, alone, 200);
            });
            world.later(2500 + token, move |world| {
                world.checks.override_votes();
                world.request(alone, Request::ExpectedVotes { votes: 1 });
            });
            world.later(5700, move |world| {
                let Some(marker) = marker.filter(|marker| world.checks.acknowledged.last() == Some(marker))
                else {
                    return;
                };
                world.later(5000, move |world| {
                    let process = world.machines[alone].process.as_ref();
                    if process.is_some_and(|p| !p.node().configuration().to_xml().contains(&marker)) {
                        Checks::fail(
                            world,
                            format!("S3: {marker} is lost, although no other change was made"),
                        );
                    }
                });
            });
            world.later(11_000, move |world| world.isolate(alone));
            world.later(11_500 + token, move |world| {
                if world.machines[alone].process.as_ref().is_some_and(|p| p.node().is_quorate()) {
                    Checks::fail(world, format!("S2: n{} still uses the lowered expected votes", alone + 1));
                }
                world.network.heal();
            });
        });
    });
}
