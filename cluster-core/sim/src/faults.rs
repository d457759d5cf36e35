//! Starts and ends the basic faults, which are those of `Plan::basic`.

use crate::checks::Checks;
use crate::plan::PlannedFault;
use crate::tally::Fault;
use crate::world::{Event, FenceMode, World};
use rhapsody_node::Peer;

/// Starts the plan's fault with this index.
pub fn begin(world: &mut World, index: usize) {
    if world.faults_have_ended {
        return;
    }
    let planned = world.plan.faults[index].clone();
    let (m, other) = (planned.machine, planned.other);
    let nodes = world.plan.nodes;
    world.log_line(m, || format!("---- {:?} for {} ms", planned.fault, planned.duration_ms));
    world.checks.record_fault(world.now, planned.duration_ms);
    let affects_network = matches!(
        planned.fault,
        Fault::Delay | Fault::Loss | Fault::Duplicate | Fault::OneWayCut | Fault::LinkCut | Fault::Partition
    );
    let until = world.now + planned.duration_ms;
    match planned.fault {
        Fault::PowerCutAll => (0..nodes).for_each(|i| world.checks.mark_disturbed(Some(i), until + 8000)),
        _ => world.checks.mark_disturbed((!affects_network).then_some(m), until + 2000),
    }
    match planned.fault {
        Fault::Delay | Fault::Loss | Fault::Duplicate | Fault::Reorder => disturb_network(world, &planned),
        Fault::OneWayCut | Fault::LinkCut | Fault::Partition => {
            world.tally.count(planned.fault);
            if planned.fault == Fault::Partition && nodes == 2 {
                world.tally.count(Fault::TwoNodeSplit);
            }
            disturb_network(world, &planned);
        }
        Fault::Pause => world.pause_machine(m, planned.duration_ms),
        Fault::ProcessPause => world.pause_process(m, planned.duration_ms),
        Fault::NodeCrash | Fault::ExecutorCrash => {
            if world.machines[m].is_up() {
                world.tally.count(planned.fault);
                let restart_ms = planned.duration_ms.min(800).min(world.plan.token_ms / 3);
                world.checks.process_crashed(m, world.now, restart_ms, world.plan.token_ms);
                world.kill(m, planned.fault == Fault::ExecutorCrash);
                let boot = world.machines[m].boot;
                let restart_ms = if planned.duration_ms > 2000 { planned.duration_ms } else { restart_ms };
                world.after(restart_ms, Event::StartProcess { m, boot });
            }
        }
        Fault::MachineCrash => {
            if world.machines[m].powered {
                world.tally.count(Fault::MachineCrash);
                world.power_off(m, "crash");
                world.after(planned.duration_ms + 500, Event::Boot { m });
            }
        }
        Fault::PowerCutAll => {
            world.tally.count(Fault::PowerCutAll);
            for i in 0..nodes {
                world.power_off(i, "power cut");
                let restart_ms = world.rng.between(500, 6000);
                world.after(restart_ms, Event::Boot { m: i });
            }
        }
        Fault::DiskSlow => world.machines[m].disk.slow_until = world.now + planned.duration_ms + 3000,
        Fault::DiskRefused => {
            // Disks often fill up on all nodes together.
            let hits_all = world.rng.percent(50);
            let until = world.now + planned.duration_ms + 3000;
            for i in (0..nodes).filter(|i| hits_all || *i == m) {
                world.machines[i].disk.refuses_until = until;
            }
        }
        Fault::SlowSchedule => world.slow_schedules = true,
        Fault::AgentFailed | Fault::AgentHung | Fault::StopFailed => {
            world.agent_faults.push((m, planned.fault));
        }
        Fault::ClockJump => {
            world.tally.count(Fault::ClockJump);
            let jump_ms = if world.rng.percent(50) { 3_600_000 } else { -3_600_000 };
            world.machines[m].wall_skew += jump_ms;
        }
        Fault::OrderlyLeave => {
            if world.machines[m].is_up() {
                world.tally.count(Fault::OrderlyLeave);
                world.drive(
                    m,
                    rhapsody_node::Input::Request { id: 0, request: rhapsody_protocol::Request::Stop },
                );
            }
        }
        Fault::Reconfigured => {
            world.tally.count(Fault::Reconfigured);
            reconfigure(world, m, other);
        }
        Fault::FenceSlow => world.fence_mode = FenceMode::Slow,
        Fault::FenceFailed => world.fence_mode = FenceMode::Fails,
        Fault::FenceHung => world.fence_mode = FenceMode::Hangs,
        Fault::FenceLied => world.fence_mode = FenceMode::Lies,
        Fault::Restart | Fault::DiskForgot | Fault::TwoNodeSplit | Fault::TwoNodeMerge => {}
    }
    world.after(planned.duration_ms, Event::FaultEnd(index));
}

/// Applies a fault's effect on the network, if it has one.
fn disturb_network(world: &mut World, planned: &PlannedFault) {
    let (m, other, nodes) = (planned.machine, planned.other, world.plan.nodes);
    match planned.fault {
        Fault::Delay | Fault::Loss | Fault::Duplicate | Fault::Reorder => {
            let delay = world.rng.between(5, 60);
            let loss = world.rng.between(5, 30);
            for from in 0..nodes {
                for to in 0..nodes {
                    let link = world.network.link(from, to);
                    match planned.fault {
                        Fault::Delay => (link.delay_ms, link.jitter_ms) = (delay, delay),
                        Fault::Loss => link.loss_percent = loss,
                        _ => (link.duplicate_percent, link.jitter_ms) = (loss, 20),
                    }
                }
            }
        }
        Fault::OneWayCut => {
            world.network.link(m, other).cut = true;
        }
        Fault::LinkCut => {
            world.network.link(m, other).cut = true;
            world.network.link(other, m).cut = true;
        }
        Fault::Partition => {
            let minority = m % 2;
            for from in 0..nodes {
                for to in 0..nodes {
                    let side = |i: usize| (i + minority) % nodes < nodes.div_ceil(2);
                    if side(from) != side(to) {
                        world.network.link(from, to).cut = true;
                    }
                }
            }
        }
        _ => {}
    }
}

/// An administrator changes the token or one node's votes in corosync.conf. Machines that are off, and some others at
/// random, keep their old file.
fn reconfigure(world: &mut World, m: usize, other: usize) {
    let newest =
        world.machines.iter().map(|machine| &machine.corosync).max_by_key(|corosync| corosync.version);
    let Some(mut corosync) = newest.cloned() else { return };
    corosync.version += 1;
    corosync.text = format!("corosync.conf {}", corosync.version);
    if corosync.quorum.two_node || world.rng.percent(40) {
        corosync.token_ms = if corosync.token_ms == 300 { 1000 } else { 300 };
    } else {
        // Change only one vote, so that the old and the new majority always share a node.
        let is_changed = |peer: &&mut Peer| peer.id as usize == other + 1;
        let Some(peer) = corosync.nodes.iter_mut().find(is_changed) else { return };
        peer.votes = if peer.votes == 1 { 2 } else { 1 };
    }
    world.plan.token_ms = corosync.token_ms;
    world.checks.reconfigured(world.now, corosync.token_ms);
    for machine in world.machines.iter_mut().filter(|machine| machine.powered) {
        let listed = corosync.nodes.iter().any(|peer| peer.id == machine.id);
        if world.rng.percent(80) && listed {
            machine.corosync = corosync.clone();
        }
    }
    let version = corosync.version;
    world.log_line(m, || format!("corosync.conf {version}: {:?} {:?}", corosync.token_ms, corosync.nodes));
    world.drive(m, rhapsody_node::Input::Reload { id: 0, corosync: Box::new(corosync) });
}

/// Ends the plan's fault with this index.
pub fn end(world: &mut World, index: usize) {
    let planned = world.plan.faults[index].clone();
    let m = planned.machine;
    match planned.fault {
        Fault::Delay
        | Fault::Loss
        | Fault::Duplicate
        | Fault::Reorder
        | Fault::OneWayCut
        | Fault::LinkCut
        | Fault::Partition => {
            if planned.fault == Fault::Partition && world.plan.nodes == 2 {
                world.tally.count(Fault::TwoNodeMerge);
            }
            world.network.heal();
            world.log_line(m, || format!("---- {:?} is over", planned.fault));
            // Healing has cleared all network faults, so reapply those that are still active.
            for other in world.plan.faults.clone() {
                if !world.faults_have_ended && (other.at..other.at + other.duration_ms).contains(&world.now) {
                    disturb_network(world, &other);
                }
            }
        }
        Fault::SlowSchedule => world.slow_schedules = false,
        Fault::FenceSlow | Fault::FenceFailed | Fault::FenceHung | Fault::FenceLied => {
            world.fence_mode = FenceMode::Works;
        }
        Fault::OrderlyLeave => start_again(world, m),
        _ => {}
    }
}

/// Starts the node process on a machine that has power but no process.
pub fn start_again(world: &mut World, m: usize) {
    if world.machines[m].powered && world.machines[m].process.is_none() {
        world.machines[m].enabled = true;
        let boot = world.machines[m].boot;
        world.after(10, Event::StartProcess { m, boot });
    }
}

/// Ends all faults, and repairs and starts all machines.
pub fn end_all(world: &mut World) {
    world.faults_have_ended = true;
    world.network.heal();
    world.slow_schedules = false;
    world.fence_mode = FenceMode::Works;
    world.agent_faults.clear();
    crate::topics::repair(world);
    for m in 0..world.plan.nodes {
        world.machines[m].disk.slow_until = 0;
        world.machines[m].disk.refuses_until = 0;
        if !world.machines[m].powered {
            world.boot(m);
        } else {
            start_again(world, m);
        }
    }
    world.log_line(0, || "---- no more faults".to_owned());
}

/// Crashes a process at the end of a run. No other fault is active, so any stop or start is caused by the crash (S8).
pub fn final_crash(world: &mut World) {
    let m = world.rng.below(world.plan.nodes as u64) as usize;
    let executor_too = world.rng.percent(30);
    world.log_line(m, || "---- the last crash".to_owned());
    Checks::final_crash(world, m);
    world.kill(m, executor_too);
    let (restart_ms, boot) = (world.rng.between(10, 100), world.machines[m].boot);
    world.after(restart_ms, Event::StartProcess { m, boot });
}
