//! The basic faults of the network.

use crate::plan::PlannedFault;
use crate::tally::Fault;
use crate::world::World;

/// The jitter of links that duplicate packets, which also reorders them.
const REORDER_JITTER_MS: u64 = 20;

pub(super) fn begin(world: &mut World, planned: &PlannedFault) {
    // The network counts the other faults, for each packet that they affect.
    if matches!(planned.fault, Fault::OneWayCut | Fault::LinkCut | Fault::Partition) {
        world.tally.count(planned.fault);
    }
    if splits_two_nodes(world, planned) {
        world.tally.count(Fault::TwoNodeSplit);
    }
    apply(world, planned);
}

pub(super) fn end(world: &mut World, planned: &PlannedFault) {
    if splits_two_nodes(world, planned) {
        world.tally.count(Fault::TwoNodeMerge);
    }
    world.network.heal();
    world.log_line(planned.machine, || format!("---- {:?} is over", planned.fault));
    if world.faults_have_ended {
        return;
    }
    // Healing has cleared all network faults, so reapply those that are still active.
    for other in world.plan.faults.clone() {
        if (other.at..other.at + other.duration_ms).contains(&world.now) {
            apply(world, &other);
        }
    }
}

fn splits_two_nodes(world: &World, planned: &PlannedFault) -> bool {
    planned.fault == Fault::Partition && world.plan.nodes == 2
}

/// Applies a fault's effect on the network, if it has one.
fn apply(world: &mut World, planned: &PlannedFault) {
    let &PlannedFault { fault, machine: m, other, .. } = planned;
    match fault {
        Fault::Delay | Fault::Loss | Fault::Duplicate | Fault::Reorder => degrade_all_links(world, fault),
        Fault::OneWayCut => world.network.link(m, other).cut = true,
        Fault::LinkCut => world.network.cut_between(m, other),
        // The fault's machine only selects one of two ways to split.
        Fault::Partition => split_into_halves(world, m % 2),
        _ => {}
    }
}

/// Makes all links delay, lose or duplicate packets, to a random degree.
fn degrade_all_links(world: &mut World, fault: Fault) {
    let delay_ms = world.draws_now().between(5, 60);
    let affected_percent = world.draws_now().between(5, 30);
    for from in 0..world.plan.nodes {
        for to in 0..world.plan.nodes {
            let link = world.network.link(from, to);
            match fault {
                Fault::Delay => {
                    link.delay_ms = delay_ms;
                    link.jitter_ms = delay_ms;
                }
                Fault::Loss => link.loss_percent = affected_percent,
                // `Duplicate` and `Reorder` have the same effect.
                _ => {
                    link.duplicate_percent = affected_percent;
                    link.jitter_ms = REORDER_JITTER_MS;
                }
            }
        }
    }
}

/// Cuts the first half of the machines off from the second, after rotating their order by `rotation` places. With an
/// odd number of machines, the first half is the larger.
fn split_into_halves(world: &mut World, rotation: usize) {
    let nodes = world.plan.nodes;
    let is_in_first_half = |m: usize| (m + rotation) % nodes < nodes.div_ceil(2);
    for from in 0..nodes {
        for to in 0..nodes {
            if is_in_first_half(from) != is_in_first_half(to) {
                world.network.link(from, to).cut = true;
            }
        }
    }
}
