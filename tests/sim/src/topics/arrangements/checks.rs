//! Checks that operations keep the order of the group and of the constraints (S10), and where the resources end up.

use super::{CLONE, GROUP, PROMOTABLE, PROMOTED};
use crate::checks::{Checks, Exemption};
use crate::machine::Machine;
use crate::world::World;
use rhapsody_node::Operation;

/// An order constraint: `then` must not start on a machine while one of `first` runs `first_task` there.
struct Order {
    /// The id of the constraint. The order applies only if the plan has it.
    id: &'static str,
    first: &'static [&'static str],
    first_task: &'static str,
    then: &'static str,
}

const ORDERS: [Order; 4] = [
    Order { id: "k1", first: &[CLONE], first_task: "start", then: GROUP[0] },
    Order { id: "k4", first: &GROUP, first_task: "start", then: "r1" },
    Order { id: "k6", first: &[PROMOTABLE], first_task: "promote", then: GROUP[0] },
    Order { id: "k7", first: &["r3"], first_task: "start", then: GROUP[0] },
];

impl Order {
    /// Whether the first action is running on this machine.
    fn is_pending_on(&self, machine: &Machine) -> bool {
        let mut operations = machine.running.values().map(|running| &running.operation);
        operations.any(|operation| {
            operation.task == self.first_task && self.first.contains(&operation.resource.id.as_str())
        })
    }

    /// Whether a machine has finished the start of all first resources, so that a pending start is that of a second copy.
    fn is_met_elsewhere(&self, world: &World) -> bool {
        let is_met = |machine: &Machine| {
            !self.is_pending_on(machine) && self.first.iter().all(|id| machine.active.contains(*id))
        };
        !world.plan.fencing
            && ![CLONE, PROMOTABLE].contains(&self.first[0])
            && world.machines.iter().any(is_met)
    }
}

/// A member of the group starts only after the earlier members, and stops only after the later ones.
pub(super) fn keeps_order_of_group(world: &mut World, m: usize, operation: &Operation) {
    let (resource, task) = (operation.resource.id.as_str(), operation.task.as_str());
    let Some(position) = GROUP.iter().position(|id| *id == resource) else { return };
    Checks::count(world, "S10");
    let active = &world.machines[m].active;
    let blocker = match task {
        "start" => GROUP[..position].iter().find(|id| !active.contains(**id)),
        "stop" if active.contains(resource) => GROUP[position + 1..].iter().find(|id| active.contains(**id)),
        _ => None,
    };
    if let Some(blocker) = blocker {
        let text = format!("S10: {task} {resource} on n{} out of the order of its group: {blocker}", m + 1);
        Checks::fail(world, text);
    }
}

pub(super) fn keeps_order_constraints(world: &mut World, m: usize, operation: &Operation) {
    if operation.task != "start" {
        return;
    }
    for order in ORDERS {
        let Order { id, first, first_task, then } = order;
        if operation.resource.id == then
            && world.plan.constraints.contains(id)
            && order.is_pending_on(&world.machines[m])
            && !Checks::is_waived(world, [(Exemption::SecondCopyIsStarting, order.is_met_elsewhere(world))])
        {
            Checks::fail(
                world,
                format!("S10: start {then} on n{} amid the {first_task} of {first:?}", m + 1),
            );
        }
    }
}

impl Checks {
    /// Checks that the group is on one machine, the clones are on all, and one instance is promoted.
    pub(crate) fn collections_are_active(world: &World) -> Result<(), String> {
        if !world.plan.extra_resources.contains(CLONE) {
            return Ok(());
        }
        let group_hosts = world.hosts_of(GROUP[0]);
        for (id, is_correct) in [
            (GROUP[0], group_hosts.len() == 1),
            (GROUP[1], world.hosts_of(GROUP[1]) == group_hosts),
            (GROUP[2], world.hosts_of(GROUP[2]) == group_hosts),
            (CLONE, world.hosts_of(CLONE).len() == world.plan.nodes),
            (PROMOTABLE, world.hosts_of(PROMOTABLE).len() == world.plan.nodes),
            (PROMOTED, world.hosts_of(PROMOTED).len() == 1),
        ] {
            if !is_correct {
                return Err(format!("{id} is active on {:?}", world.hosts_of(id)));
            }
        }
        Ok(())
    }
}
