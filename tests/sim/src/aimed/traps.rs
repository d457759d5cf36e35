//! Faults that wait for an event of a node. The events are seen from outside, in the node's view and its effects.

use super::bursts;
use super::themes::Theme;
use crate::faults;
use crate::machine::node_id;
use crate::plan::{LAST_MS, Plan, PlannedFault};
use crate::rng::Rng;
use crate::tally::Fault;
use crate::topics::clocks;
use crate::world::{Event, UPGRADE_MAX_MS, World};
use rhapsody_node::driver::Effect;
use rhapsody_node::membership::view::ViewId;
use rhapsody_protocol::Request;

pub(super) const FLUSH: &str = "a fault waits for a flush";
pub(super) const INSTALL: &str = "a fault waits for an install";
pub(super) const PREPARE: &str = "a fault waits for a prepared change";
pub(super) const INTENT: &str = "a fault waits for an intent";
pub(super) const DEVICE_CALL: &str = "a fault waits for a call of a device";
pub(super) const LOCAL_STOP: &str = "a fault waits for a local stop";
/// The names of the injections that set a trap. The tally counts those that are sprung.
pub const EVENTS: [&str; 6] = [FLUSH, INSTALL, PREPARE, INTENT, DEVICE_CALL, LOCAL_STOP];
/// The checks excuse the machine or the network for this long after a fault.
const AFTERMATH_MS: u64 = 2000;

#[derive(Debug, Clone, Copy)]
pub(super) enum Action {
    Basic(Fault),
    Isolate,
    /// All faults of the network end.
    Heal,
    /// What the victim sends to one peer is late by this much.
    Delay(u64),
    StallDisk,
    StallAllDisks,
    /// The machine is paused together with its clocks, and then has no network for a while, as after a migration.
    Freeze,
    /// The core of another node than the one with the event crashes, which brings a view of the same nodes.
    NewView,
    /// These are no faults, but come at a bad moment.
    FinishAgents,
    Detach,
    Change,
    Record,
    Refresh,
}

/// Any of these may join the actions of a theme. A pause of a whole machine is missing, because some watchdogs are drawn only for runs without one.
const ACTIONS: [Action; 19] = [
    Action::Basic(Fault::NodeCrash),
    Action::Basic(Fault::ExecutorCrash),
    Action::Basic(Fault::MachineCrash),
    Action::Basic(Fault::ProcessPause),
    Action::Basic(Fault::LinkCut),
    Action::Basic(Fault::OneWayCut),
    Action::Basic(Fault::OrderlyLeave),
    Action::Isolate,
    Action::Isolate,
    Action::Heal,
    Action::Heal,
    Action::Delay(30),
    Action::Delay(100),
    Action::Delay(250),
    Action::StallDisk,
    Action::FinishAgents,
    Action::Change,
    Action::Record,
    Action::Refresh,
];

#[derive(Debug, Clone, Copy)]
enum Victim {
    /// The node that has the event.
    Same,
    Dc,
    /// The machine this many places after that node.
    Other(usize),
}

/// A fault that waits.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Trap {
    event: &'static str,
    /// This many events pass first.
    skips: u64,
    /// The time from the event to the fault.
    lag_ms: u64,
    action: Action,
    victim: Victim,
    /// The second machine is this many places after the victim.
    peer_offset: usize,
    duration_ms: u64,
}

/// Sets traps for a few kinds of events, each just before a basic fault that will cause such events.
pub(super) fn add(plan: &mut Plan, rng: &mut Rng, theme: &Theme) {
    let events =
        [*rng.pick(theme.events), *rng.pick(theme.events), *rng.pick(theme.events), *rng.pick(&EVENTS)];
    let mut actions: Vec<Action> = (0..4).map(|_| *rng.pick(theme.actions)).collect();
    actions.push(*rng.pick(&ACTIONS));
    for _ in 0..rng.between(6, 20) {
        let other = Victim::Other(1 + rng.index(plan.nodes - 1));
        let trap = Trap {
            event: events[rng.index(events.len())],
            skips: *rng.pick(&[0, 0, 0, 1, 2, 4]),
            lag_ms: *rng.pick(&[0, 0, 0, 1, 5, 30]),
            action: *rng.pick(&actions),
            victim: *rng.pick(&[Victim::Same, Victim::Same, Victim::Dc, other]),
            peer_offset: 1 + rng.index(plan.nodes - 1),
            duration_ms: bursts::duration_ms(plan, rng, Fault::Pause),
        };
        let at = rng.pick(&plan.faults).at - rng.below(100);
        plan.inject(at, trap.event, move |world| world.traps.push(trap));
    }
}

/// Springs the traps for what node `m` has done in one step.
pub(crate) fn observe(world: &mut World, m: usize, view_before: Option<ViewId>, effects: &[Effect]) {
    // A later fault would outlast the time for faults by too much.
    if world.traps.is_empty() || world.now > LAST_MS - 3000 {
        return;
    }
    let Some(node) = world.machines[m].node() else { return };
    let view = node.view_id();
    let has_happened = |event: &str| match event {
        FLUSH => view_before.is_some() && view != view_before,
        INSTALL => view.is_some() && view != view_before,
        _ => effects.iter().any(|effect| match (event, effect) {
            (PREPARE, Effect::Persist(_, document)) => {
                (document.admin_epoch, document.epoch) > node.belief().config
            }
            (INTENT, Effect::Execute(call)) => call.operation.interval_ms == 0,
            (DEVICE_CALL, Effect::Fence(request)) => request.target.is_some() && request.action != "status",
            (LOCAL_STOP, Effect::Execute(call)) => {
                matches!(call.operation.task.as_str(), "stop" | "demote") && !node.is_quorate()
            }
            _ => false,
        }),
    };
    let is_sprung = |trap: &mut Trap| {
        has_happened(trap.event) && trap.skips.checked_sub(1).map(|left| trap.skips = left).is_none()
    };
    let sprung: Vec<Trap> = world.traps.extract_if(.., is_sprung).collect();
    for trap in sprung {
        world.later(trap.lag_ms, move |world| strike(world, m, trap));
    }
}

fn strike(world: &mut World, m: usize, trap: Trap) {
    let Trap { action, duration_ms, .. } = trap;
    let (now, nodes) = (world.now, world.plan.nodes);
    let dc = world.machines[m].node().and_then(|node| node.belief().view).map(|view| view.dc);
    let machine = match trap.victim {
        Victim::Same => m,
        Victim::Dc => (0..nodes).find(|m| Some(node_id(*m)) == dc).or_else(|| world.dc()).unwrap_or(m),
        Victim::Other(offset) => (m + offset) % nodes,
    };
    let other = (machine + trap.peer_offset) % nodes;
    world.log_line(machine, || {
        format!("---- {}, of n{}: {action:?}, peer n{}, {duration_ms} ms", trap.event, m + 1, other + 1)
    });
    world.tally.count_sprung(trap.event);
    world.checks.record_fault(now, duration_ms);
    let until = now + duration_ms + AFTERMATH_MS;
    match action {
        Action::Basic(fault) => {
            world.plan.faults.push(PlannedFault { at: now, duration_ms, fault, machine, other });
            faults::begin(world, world.plan.faults.len() - 1);
        }
        Action::Isolate => {
            world.isolate(machine);
            world.heal_after(duration_ms);
        }
        Action::Heal => world.network.heal(),
        Action::Delay(delay_ms) => {
            world.checks.mark_disturbed(None, until);
            world.network.link(machine, other).delay_ms = delay_ms;
            world.later(duration_ms, move |world| world.network.link(machine, other).delay_ms = 0);
        }
        Action::StallDisk => {
            world.checks.mark_disturbed(Some(machine), until);
            let disk = &mut world.machines[machine].disk;
            disk.stalled_until = disk.stalled_until.max(until);
        }
        Action::StallAllDisks => {
            for m in 0..nodes {
                world.checks.mark_disturbed(Some(m), until + duration_ms);
                let disk = &mut world.machines[m].disk;
                disk.stalled_until = disk.stalled_until.max(until + duration_ms).min(LAST_MS);
            }
        }
        // A watchdog needs a running clock, and two pauses of one clock must not overlap.
        Action::Freeze if world.plan.watchdogs.is_some() || world.plan.has_injection(clocks::FREEZE) => {}
        Action::Freeze if now <= world.machines[machine].paused_until => {}
        // The machine must be on the network again before the faults are over.
        Action::Freeze if now + 2 * AFTERMATH_MS + duration_ms / 2 > LAST_MS => {}
        Action::Freeze => freeze(world, machine, AFTERMATH_MS + duration_ms / 2),
        Action::NewView => {
            let machine = (m + trap.peer_offset) % nodes;
            world.plan.faults.push(PlannedFault {
                at: now,
                duration_ms: 1,
                fault: Fault::NodeCrash,
                machine,
                other,
            });
            faults::begin(world, world.plan.faults.len() - 1);
        }
        Action::FinishAgents => finish_agents(world),
        // An upgrade must be over before the faults are.
        Action::Detach if now + UPGRADE_MAX_MS > LAST_MS || !world.machines[machine].is_up() => {}
        Action::Detach => {
            world.machines[machine].upgrade();
            world.request(machine, Request::Detach);
        }
        Action::Change => _ = world.change(machine, |_| {}),
        Action::Record => _ = world.record(machine),
        Action::Refresh => {
            _ = world.request(machine, Request::Refresh { resource: None, node: None, strict: false })
        }
    }
}

/// Each agent that is going to succeed ends now.
fn finish_agents(world: &mut World) {
    for m in 0..world.plan.nodes {
        let (boot, running) = (world.machines[m].boot, world.machines[m].running.iter());
        for id in Vec::from_iter(running.filter(|(_, running)| running.rc.is_none()).map(|(id, _)| *id)) {
            world.after(0, Event::OpEnd { m, boot, id });
        }
    }
}

fn freeze(world: &mut World, m: usize, duration_ms: u64) {
    world.freeze(m, duration_ms);
    world.witness.cut.insert(m);
    world.later(duration_ms - 1, move |world| world.isolate(m));
    world.later(duration_ms + AFTERMATH_MS / 2, move |world| {
        world.witness.cut.remove(&m);
        world.network.heal();
    });
}
