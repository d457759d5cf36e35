//! A virtual machine that is moved while it runs. From the beginning of `migrate_to` there is something of it
//! on the target, and that stays when the migration fails or its source dies, until somebody stops it.

use super::Topic;
use crate::checks::Checks;
use crate::machine::Machine;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::{Event, World};
use rhapsody_cib::{Cib, nvpair};
use rhapsody_node::Operation;

pub const TOPIC: Topic = Topic { acts: &["migrate", "the source of a migration dies"], draw, repair: |_| {} };

const GUEST: &str = "guest";

fn draw(plan: &mut Plan, rng: &mut Rng) {
    // In the stories of `configuration` nothing else goes wrong.
    if plan.faults.is_empty() || !rng.percent(20) {
        return;
    }
    add_guest(plan);
    for _ in 0..rng.between(1, 4) {
        let to = rng.below(plan.nodes as u64) as usize;
        // Often just before something goes wrong.
        let near = rng.pick(&plan.faults).at.saturating_sub(rng.below(600));
        let at = if rng.percent(50) { near } else { rng.between(FIRST_MS, LAST_MS) };
        plan.act(at, "migrate", move |world| drop(world.change(to, |cib| prefer(cib, to))));
    }
    if let Some(last) = plan.acts.last().map(|act| act.at).filter(|_| rng.percent(25)) {
        plan.act(last + rng.between(30, 300), "the source of a migration dies", source_dies);
    }
}

/// It begins on the first machine.
pub fn add_guest(plan: &mut Plan) {
    plan.more_resources += &format!(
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

pub fn prefer(cib: &mut Cib, m: usize) {
    let all = cib.constraints().into_iter().flat_map(|all| cib.children(all));
    let found = all.into_iter().find(|e| cib.attr(*e, "rsc") == Some(GUEST));
    if let Some(location) = found {
        cib.set_attr(location, "node", &format!("n{}", m + 1));
    }
}

/// Asked for by another `value`, it is not found.
pub fn give_another(cib: &mut Cib, parameter: &str) {
    let guest = cib.descendants(cib.root()).find(|e| cib.attr(*e, "id") == Some(GUEST));
    if let Some(guest) = guest {
        let block = nvpair::new_block(cib, guest, "instance_attributes", "guest-i");
        nvpair::set(cib, block, parameter, "another");
    }
}

pub fn manage(cib: &mut Cib, value: &str) {
    let meta = cib.descendants(cib.root()).find(|e| cib.attr(*e, "id") == Some("guest-a"));
    meta.into_iter().for_each(|meta| nvpair::set(cib, meta, "is-managed", value));
}

// ---- what the agent does

fn target(world: &World, operation: &Operation) -> Option<usize> {
    let name = operation.params.get("CRM_meta_migrate_target")?;
    world.machines.iter().position(|machine| machine.name == *name && machine.powered)
}

/// `migrate_to` begins; how long it takes.
pub fn begins(world: &mut World, m: usize, operation: &Operation) -> u64 {
    let can = |to: &usize| world.machines[m].active.contains(GUEST) && !world.network.is_cut(m, *to);
    let to = target(world, operation).filter(can);
    world.machines[m].sends_guest = to.is_some();
    if let Some(to) = to {
        world.machines[to].active.insert(GUEST.to_owned());
        world.machines[to].stopped.remove(GUEST);
        let value = world.machines[m].values.get(GUEST).cloned();
        world.machines[to].values.extend(value.map(|value| (GUEST.to_owned(), value)));
    }
    *world.rng.pick(&[30, 300, 1500])
}

/// The exit code, if this is a half of a migration.
pub fn ends(world: &mut World, m: usize, operation: &Operation) -> Option<i32> {
    if !operation.task.starts_with("migrate_") {
        return None;
    }
    // Over a network of its own it arrives whatever was done on the target meanwhile. Only fencing helps then.
    let insists = world.plan.fencing && world.plan.policy != "ignore" && !world.checks.has_lied;
    let expects = |to: &usize| world.machines[*to].stopped.contains(GUEST) && world.machines[*to].is_up();
    if let Some(to) = target(world, operation).filter(|to| {
        insists && operation.task == "migrate_to" && world.machines[m].sends_guest && expects(to)
    }) {
        world.machines[to].active.insert(GUEST.to_owned());
        world.machines[to].stopped.remove(GUEST);
    }
    let arrived = target(world, operation).is_some_and(|to| world.machines[to].active.contains(GUEST));
    if !arrived || (!world.end_of_faults && world.rng.percent(15)) {
        world.checks.fault_at(world.now, 0);
        return Some(1);
    }
    if operation.task == "migrate_to" {
        world.machines[m].active.remove(GUEST);
    }
    Some(0)
}

impl Checks {
    /// No half of it is left anywhere.
    pub fn migrated(world: &World) -> Result<(), String> {
        let on = || world.machines.iter().filter(|m| m.active.contains(GUEST)).map(|m| m.name.as_str());
        if on().count() == 1 || !world.plan.constraints.contains(GUEST) {
            return Ok(());
        }
        Err(format!("{GUEST} is active on {:?}", on().collect::<Vec<_>>()))
    }
}
