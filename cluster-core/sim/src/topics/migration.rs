//! Live migration of a virtual machine. A part of it exists on the target from the start of `migrate_to`. If the
//! migration fails or its source dies, that part remains until it is stopped.

use super::Topic;
use crate::checks::Checks;
use crate::machine::Machine;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::{Event, World};
use rhapsody_cib::{Cib, nvpair};
use rhapsody_node::Operation;

pub const TOPIC: Topic =
    Topic { injections: &["migrate", "the source of a migration dies"], draw, repair: |_| {} };

const GUEST: &str = "guest";

fn draw(plan: &mut Plan, rng: &mut Rng) {
    // A plan without basic faults is a scripted scenario, which must not be disturbed.
    if plan.faults.is_empty() || !rng.percent(20) {
        return;
    }
    add_guest(plan);
    for _ in 0..rng.between(1, 4) {
        let to = rng.below(plan.nodes as u64) as usize;
        // Often migrate just before a fault.
        let near = rng.pick(&plan.faults).at.saturating_sub(rng.below(600));
        let at = if rng.percent(50) { near } else { rng.between(FIRST_MS, LAST_MS) };
        plan.inject(at, "migrate", move |world| drop(world.change(to, |cib| prefer(cib, to))));
    }
    if let Some(last) = plan.injections.last().map(|injection| injection.at).filter(|_| rng.percent(25)) {
        plan.inject(last + rng.between(30, 300), "the source of a migration dies", source_dies);
    }
}

/// Adds the virtual machine, which starts on n1.
pub fn add_guest(plan: &mut Plan) {
    plan.extra_resources += &format!(
        "<primitive id=\"{GUEST}\" class=\"ocf\" provider=\"heartbeat\" type=\"Dummy\">\
         <meta_attributes id=\"{GUEST}-a\"><nvpair id=\"{GUEST}-am\" name=\"allow-migrate\" value=\"true\"/></meta_attributes>\
         <operations><op id=\"{GUEST}-m\" name=\"monitor\" interval=\"10s\" timeout=\"5s\"/>\
         <op id=\"{GUEST}-p\" name=\"stop\" interval=\"0s\" timeout=\"5s\"/></operations></primitive>"
    );
    plan.constraints +=
        &format!("<rsc_location id=\"{GUEST}-l\" rsc=\"{GUEST}\" node=\"n1\" score=\"100\"/>");
}

fn source_dies(world: &mut World) {
    let sends = |machine: &Machine| machine.running.values().any(|run| run.operation.task == "migrate_to");
    if let Some(m) = world.machines.iter().position(sends) {
        world.power_off(m, "crash");
        world.after(2500, Event::Boot { m });
    }
}

/// Moves the guest's location constraint to machine `m`.
pub fn prefer(cib: &mut Cib, m: usize) {
    let constraints = cib.constraints().into_iter().flat_map(|constraints| cib.children(constraints));
    let constraint = constraints.into_iter().find(|e| cib.attr(*e, "rsc") == Some(GUEST));
    if let Some(location) = constraint {
        cib.set_attr(location, "node", &format!("n{}", m + 1));
    }
}

/// Changes a parameter of the guest. If that is `value`, an agent that gets the new value does not find the running
/// guest.
pub fn change_parameter(cib: &mut Cib, parameter: &str) {
    let guest = cib.descendants(cib.root()).find(|e| cib.attr(*e, "id") == Some(GUEST));
    if let Some(guest) = guest {
        let block = nvpair::new_block(cib, guest, "instance_attributes", "guest-i");
        nvpair::set(cib, block, parameter, "another");
    }
}

/// Sets the guest's `is-managed`.
pub fn manage(cib: &mut Cib, value: &str) {
    let meta = cib.descendants(cib.root()).find(|e| cib.attr(*e, "id") == Some("guest-a"));
    meta.into_iter().for_each(|meta| nvpair::set(cib, meta, "is-managed", value));
}

// The following functions model the agent.

fn target(world: &World, operation: &Operation) -> Option<usize> {
    let name = operation.params.get("CRM_meta_migrate_target")?;
    world.machines.iter().position(|machine| machine.name == *name && machine.powered)
}

/// Starts a `migrate_to`, and returns its duration.
pub fn begin_migration(world: &mut World, m: usize, operation: &Operation) -> u64 {
    let is_possible = |to: &usize| world.machines[m].active.contains(GUEST) && !world.network.is_cut(m, *to);
    let to = target(world, operation).filter(is_possible);
    world.machines[m].sends_guest = to.is_some();
    if let Some(to) = to {
        world.machines[to].active.insert(GUEST.to_owned());
        world.machines[to].stopped.remove(GUEST);
        let value = world.machines[m].values.get(GUEST).cloned();
        world.machines[to].values.extend(value.map(|value| (GUEST.to_owned(), value)));
    }
    *world.rng.pick(&[30, 300, 1500])
}

/// The exit code, if the operation is `migrate_to` or `migrate_from`.
pub fn end_migration(world: &mut World, m: usize, operation: &Operation) -> Option<i32> {
    if !operation.task.starts_with("migrate_") {
        return None;
    }
    // The guest travels over its own network, so it arrives even if it was stopped on the target meanwhile. Only
    // fencing can prevent that.
    let still_arrives =
        world.plan.fencing && world.plan.policy != "ignore" && !world.checks.had_false_fencing;
    let expects = |to: &usize| world.machines[*to].stopped.contains(GUEST) && world.machines[*to].is_up();
    if let Some(to) = target(world, operation).filter(|to| {
        still_arrives && operation.task == "migrate_to" && world.machines[m].sends_guest && expects(to)
    }) {
        world.machines[to].active.insert(GUEST.to_owned());
        world.machines[to].stopped.remove(GUEST);
    }
    let arrived = target(world, operation).is_some_and(|to| world.machines[to].active.contains(GUEST));
    if !arrived || (!world.faults_have_ended && world.rng.percent(15)) {
        world.checks.record_fault(world.now, 0);
        return Some(1);
    }
    if operation.task == "migrate_to" {
        world.machines[m].active.remove(GUEST);
    }
    Some(0)
}

impl Checks {
    /// Checks that the guest is active on exactly one machine, so that no part of a migration is left over.
    pub fn guest_is_active_once(world: &World) -> Result<(), String> {
        let hosts = || {
            world
                .machines
                .iter()
                .filter(|machine| machine.active.contains(GUEST))
                .map(|machine| machine.name.as_str())
        };
        if hosts().count() == 1 || !world.plan.constraints.contains(GUEST) {
            return Ok(());
        }
        Err(format!("{GUEST} is active on {:?}", hosts().collect::<Vec<_>>()))
    }
}
