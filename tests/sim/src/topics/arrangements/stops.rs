//! Checks that nothing starts while a resource that it is ordered after has been stopped, on whichever machine (S10).
//!
//! A service that has crashed or lost power is left out, because the DC cannot know that at once.

use super::{CLONE, GROUP, PROMOTABLE, PROMOTED};
use crate::checks::{Checks, Exemption};
use crate::machine::Machine;
use crate::world::World;
use rhapsody_node::Operation;

/// The id of each mandatory order, its first resource as in `Machine::active`, and the one that starts after that.
const ORDERS: [(&str, &str, &str); 4] =
    [("k1", CLONE, GROUP[0]), ("k4", GROUP[2], "r1"), ("k6", PROMOTED, GROUP[0]), ("k7", "r3", GROUP[0])];

/// The stop or demote of the last copy of a resource.
pub(crate) struct LastStop {
    machine: usize,
    boot: u64,
    /// The number of the last view that its node had installed.
    view: u64,
    /// The DC of that view has ordered it.
    is_ordered: bool,
}

/// Whether the operation ends what this entry of `Machine::active` stands for.
fn ends(operation: &Operation, name: &str) -> bool {
    let is_in_place = operation.params.contains_key("CRM_meta_in_place");
    match (operation.task.as_str(), name) {
        ("stop" | "demote", PROMOTED) => operation.resource.id == PROMOTABLE,
        ("stop", _) => operation.resource.id == name && !is_in_place,
        _ => false,
    }
}

fn begins(operation: &Operation, name: &str) -> bool {
    let (task, id) = if name == PROMOTED { ("promote", PROMOTABLE) } else { ("start", name) };
    operation.task == task && operation.resource.id == id
}

fn keeps(machine: &Machine, name: &str) -> bool {
    machine.active.contains(name) && !machine.running.values().any(|running| ends(&running.operation, name))
}

pub(super) fn keeps_order_across_machines(world: &mut World, m: usize, operation: &Operation) {
    for (id, first, then) in ORDERS {
        let is_kept_elsewhere = |world: &World| {
            world.machines.iter().enumerate().any(|(other, machine)| other != m && keeps(machine, first))
        };
        if begins(operation, first) {
            world.checks.last_stops.remove(first);
        } else if ends(operation, first)
            && world.machines[m].active.contains(first)
            && !is_kept_elsewhere(world)
        {
            // A node that has lost its view or its quorum stops its resources by itself.
            let belief = world.machines[m].node().map(|node| node.belief());
            let is_ordered =
                belief.is_some_and(|it| it.view.is_some_and(|view| view.quorum.quorate == it.quorate));
            let stop =
                LastStop { machine: m, boot: world.machines[m].boot, view: operation.view, is_ordered };
            world.checks.last_stops.insert(first, stop);
        } else if begins(operation, then) && world.plan.constraints.contains(id) {
            check_start(world, m, operation, first);
        }
    }
}

fn check_start(world: &mut World, m: usize, operation: &Operation, first: &str) {
    Checks::count(world, "S10");
    let Some(stop) = world.checks.last_stops.get(first) else { return };
    if world.machines.iter().any(|machine| keeps(machine, first)) {
        return;
    }
    // The DC must know of a stop that a member has begun before this view.
    let machine = &world.machines[stop.machine];
    let view = world.machines[m].node().and_then(|node| node.belief().view);
    let is_in_view = |other: &Machine| view.as_ref().is_some_and(|view| view.members.contains_key(&other.id));
    let is_member = is_in_view(machine) && machine.boot == stop.boot;
    // A split can leave two copies. The DC may then rely on the one that has stopped first, which it cannot see either.
    let has_stopped_unseen = |other: &Machine| {
        let relies_on_it =
            world.machines[m].node().is_some_and(|node| node.is_detached_with(other.id, first));
        relies_on_it && !is_in_view(other) && other.stopped.contains(first)
    };
    let is_unseen = !is_member || world.machines.iter().any(has_stopped_unseen);
    let monitors_first = |other: &Machine| {
        other.node().is_some_and(|node| node.monitored().any(|(resource, _)| resource.id == first))
    };
    let has_crashed_copy = world.machines.iter().any(|other| other.id != machine.id && monitors_first(other));
    let is_too_late = stop.view > operation.view || (stop.view == operation.view && !stop.is_ordered);
    let exemptions = [
        (Exemption::StopIsAFaultOfTheView, is_unseen || is_too_late),
        (Exemption::SecondCopyHasCrashed, !world.plan.fencing && has_crashed_copy),
    ];
    let text = format!(
        "S10: start {} on n{} after the stop of {first} on {}",
        operation.resource.id,
        m + 1,
        machine.name
    );
    if !Checks::is_waived(world, exemptions) {
        Checks::fail(world, text);
    }
}
