//! An administrator edits corosync.conf manually on one node, often without raising its version.

use super::{Topic, devices, leaving, nodes, upgrades};
use crate::checks::Checks;
use crate::faults::start_again;
use crate::machine::{Machine, node_id};
use crate::plan::Plan;
use crate::rng::Rng;
use crate::world::World;
use rhapsody_node::config::CorosyncConf;
use rhapsody_protocol::Request;

pub(super) const EDIT: &str = "a file edited on one node";

pub const TOPIC: Topic = Topic { injections: &[EDIT], draw, repair };

/// The time after the request to stop at which the node is started with the edited file.
const RESTART_MS: u64 = 4000;
/// After that restart, the quorum of another node is checked several times in each token, for several tokens.
const CHECKS_PER_TOKEN: u64 = 4;
const CHECKED_TOKENS: u64 = 4;
/// The time from the end of those checks until the administrator restores the file.
const RESTORE_MS: u64 = 4000;
/// The checks excuse the edited node for this long, because it is in no majority until it has the right file.
const DISTURBED_MS: u64 = 10_000;

/// The mistake in the edited file.
#[derive(Clone, Copy)]
enum Mistake {
    /// A much higher version gives the edited node more votes than all others together.
    OutvotesOthers,
    /// The same version lacks `two_node`.
    DropsTwoNode,
    /// The same version lacks another node.
    DropsOtherNode,
}

/// An edit of the file on machine `edited`, which must not cost machine `other` its quorum.
#[derive(Clone, Copy)]
struct ManualEdit {
    edited: usize,
    other: usize,
    mistake: Mistake,
    /// The size and the token of the cluster when the edit was planned.
    nodes: usize,
    token_ms: u64,
}

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.is_scripted() || !rng.percent(5) {
        return;
    }
    // No basic faults happen in these runs.
    plan.faults.clear();
    let nodes = plan.nodes;
    let edited = rng.index(nodes);
    let other = rng.other_index(nodes, edited);
    let mistake = if rng.percent(40) {
        Mistake::OutvotesOthers
    } else if nodes == 2 {
        Mistake::DropsTwoNode
    } else {
        Mistake::DropsOtherNode
    };
    let edit = ManualEdit { edited, other, mistake, nodes, token_ms: plan.token_ms };
    plan.inject(rng.between(7000, 9000), EDIT, move |world| edit.run(world));
}

impl ManualEdit {
    /// Stops the node, starts it with the edited file, and later restores the file.
    fn run(self, world: &mut World) {
        let ManualEdit { edited, other, token_ms, .. } = self;
        world.request(edited, Request::Stop);
        world.later(RESTART_MS, move |world| {
            world.checks.mark_disturbed(Some(edited), world.now + DISTURBED_MS);
            self.apply(&mut world.machines[edited].corosync);
            start_again(world, edited);
        });
        for check in 0..CHECKED_TOKENS * CHECKS_PER_TOKEN {
            let delay_ms = RESTART_MS + check * token_ms / CHECKS_PER_TOKEN;
            world.later(delay_ms, move |world| must_keep_quorum(world, other));
        }
        world.later(RESTART_MS + CHECKED_TOKENS * token_ms + RESTORE_MS, move |world| {
            must_keep_quorum(world, other);
            world.machines[edited].corosync = world.machines[other].corosync.clone();
        });
    }

    fn apply(self, corosync: &mut CorosyncConf) {
        match self.mistake {
            Mistake::OutvotesOthers => {
                corosync.version += 5;
                corosync.nodes[self.edited].votes = self.nodes as u32 + 1;
            }
            Mistake::DropsTwoNode => corosync.quorum.two_node = false,
            Mistake::DropsOtherNode => corosync.nodes.retain(|peer| peer.id != node_id(self.other)),
        }
    }
}

/// Checks that a running node has quorum. It may lack it for one token, while a new view is being formed.
fn must_keep_quorum(world: &mut World, m: usize) {
    if !lacks_quorum_without_excuse(world, m) {
        return;
    }
    world.later(world.plan.token_ms, move |world| {
        if lacks_quorum_without_excuse(world, m) {
            Checks::fail(world, format!("n{} has lost its quorum to a file of another node", m + 1));
        }
    });
}

fn lacks_quorum_without_excuse(world: &World, m: usize) -> bool {
    !other_topic_may_have_cost_quorum(world)
        && world.machines[m].node().is_some_and(|node| !node.is_quorate())
}

/// Whether something other than the edit may explain a loss of quorum. That is so once an injection that takes a node
/// out of the cluster has run. In a run with any other injection, it is also so if a machine is down, was paused
/// within the last two tokens, or has lost power before.
fn other_topic_may_have_cost_quorum(world: &World) -> bool {
    let injections = &world.plan.injections;
    let was_cut_off = injections.iter().any(|injection| {
        matches!(injection.name, devices::WRONG_CONFIRMATION | upgrades::DETACH | leaving::TWO_STOPS)
            && injection.at < world.now
    });
    let recently = world.now.saturating_sub(2 * world.plan.token_ms);
    let was_down =
        |machine: &Machine| !machine.is_up() || machine.paused_until > recently || machine.boot > 1;
    let has_other_injections = injections.len() > 1;
    was_cut_off || (has_other_injections && world.machines.iter().any(was_down))
}

/// The edited file can win while the others have no quorum, and with `lms` its node can get quorum alone. The
/// administrator then has to add the missing node again.
fn repair(world: &mut World) {
    if !world.plan.has_injection(EDIT)
        || !(world.plan.has_lms_witness() || other_topic_may_have_cost_quorum(world))
    {
        return;
    }
    if world.first_quorate().is_none() {
        world.later(RESTORE_MS, repair);
    } else if world.machines.iter().any(|machine| nodes::quorate_without(world, machine.id).is_some()) {
        let all_nodes = world.plan.corosync().nodes;
        nodes::publish(world, |corosync| corosync.nodes = all_nodes);
    }
}
