//! Sequences of faults that could lose an acknowledged change, or give quorum to two partitions.
//!
//! Each is a scripted scenario, because by chance its steps would coincide in only one of ten thousand runs.

mod changes;
mod forced_quorum;
mod quorum;

use super::Topic;
use crate::plan::Plan;
use crate::rng::Rng;
use rhapsody_node::QuorumConfig;

pub const TOPIC: Topic = Topic { injections: &NAMES, draw, repair: |_| {} };

/// Sets up a plan. It gets the name for its injections.
type Scenario = fn(&mut Plan, &mut Rng, &'static str);

const SCENARIO_COUNT: usize = 13;
const SCENARIOS: [(&str, Scenario); SCENARIO_COUNT] = [
    ("a change while one sleeps", changes::paused_during_change),
    ("a change on one disk only", changes::change_on_one_disk),
    ("a damaged file", changes::damaged_file),
    ("votes in one part", quorum::votes_raised_in_split),
    ("one after the other dies", quorum::last_man_standing_survives),
    ("given up and met again", quorum::dropped_nodes_meet),
    ("frozen with a failed probe", quorum::frozen_with_failed_probe),
    ("asleep while all die", quorum::paused_while_others_die),
    ("the partner dies in a change", changes::peer_dies_during_change),
    ("unblocked with the older copy", forced_quorum::unblocked_with_older_copy),
    ("told that the others are gone", forced_quorum::lowered_expected_votes),
    ("quorum lost with suicide", quorum::quorum_lost_with_suicide),
    ("refused on full disks", changes::full_disks),
];

/// The times of clients whose changes are complete before a script begins.
const EARLY_CLIENTS: [u64; 2] = [3000, 4000];

const NAMES: [&str; SCENARIO_COUNT] = {
    let mut names = [""; SCENARIO_COUNT];
    let mut index = 0;
    while index < SCENARIO_COUNT {
        names[index] = SCENARIOS[index].0;
        index += 1;
    }
    names
};

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if rng.percent(16) {
        // No basic faults happen in these runs.
        plan.faults.clear();
        let (name, scenario) = *rng.pick(&SCENARIOS);
        scenario(plan, rng, name);
    }
}

/// Configures a cluster without fencing, whose nodes all boot together.
fn configure_cluster(plan: &mut Plan, nodes: usize) {
    plan.nodes = nodes;
    plan.fencing = false;
    plan.policy = "stop";
    plan.quorum = QuorumConfig { two_node: nodes == 2, ..QuorumConfig::default() };
    plan.power_on = vec![0; nodes];
}

/// The indices of three machines in random order.
fn shuffle_three(rng: &mut Rng) -> [usize; 3] {
    let order = rng.shuffled_indices(3);
    [order[0], order[1], order[2]]
}
