//! What else may happen in a run: a file for each topic, a line for it in [`ALL`].
//!
//! A topic adds to a plan what it wants to have happen ([`Plan::act`]): a closure that gets the world,
//! and may let more follow ([`World::later`]). It draws with numbers of its own, so that no topic
//! changes what the others do with a seed, and not in every run, so that there are some in which
//! little else goes wrong.

pub mod arrangements;
mod broken_agents;
mod by_hand;
mod cleanups;
mod clocks;
mod configuration;
mod copies;
mod devices;
pub mod leaving;
pub mod links;
mod maintenance;
mod mid_sentence;
pub mod migration;
mod nodes;
mod odd_devices;
mod operators;
pub mod parameters;
mod power_checks;
mod racks;
pub mod repairs;
pub mod resources;
mod slow_agents;
mod slow_devices;
pub mod slowness;
mod ties;
mod upgrades;
mod votes;
pub mod watchdogs;
mod witness;

pub use operators::set as attribute;

use crate::plan::Plan;
use crate::rng::Rng;
use crate::world::World;

pub struct Topic {
    /// The names of its acts: each must happen somewhere in a thousand runs.
    pub acts: &'static [&'static str],
    /// Adds to the plan of a seed.
    pub draw: fn(&mut Plan, &mut Rng),
    /// The end of the faults: everything must be able to run again.
    pub repair: fn(&mut World),
}

/// In this order: the first changes how many nodes there are, and runs that once failed are known by how many
/// there were. So a new one goes to the end.
const ALL: &[(&str, Topic)] = &[
    ("configuration", configuration::TOPIC),
    ("operators", operators::TOPIC),
    ("upgrades", upgrades::TOPIC),
    ("devices", devices::TOPIC),
    ("resources", resources::TOPIC),
    ("arrangements", arrangements::TOPIC),
    ("clocks", clocks::TOPIC),
    ("by hand", by_hand::TOPIC),
    ("nodes", nodes::TOPIC),
    ("leaving", leaving::TOPIC),
    ("maintenance", maintenance::TOPIC),
    ("mid sentence", mid_sentence::TOPIC),
    ("links", links::TOPIC),
    ("migration", migration::TOPIC),
    ("racks", racks::TOPIC),
    ("slow agents", slow_agents::TOPIC),
    ("cleanups", cleanups::TOPIC),
    ("votes", votes::TOPIC),
    ("parameters", parameters::TOPIC),
    ("ties", ties::TOPIC),
    ("impatience", votes::IMPATIENCE),
    ("slow devices", slow_devices::TOPIC),
    ("witness", witness::TOPIC),
    ("watchdogs", watchdogs::TOPIC),
    ("power checks", power_checks::TOPIC),
    ("consensus", slowness::CONSENSUS),
    ("slowness", slowness::TOPIC),
    ("broken agents", broken_agents::TOPIC),
    ("small mtu", links::SMALL_MTU),
    ("copies", copies::TOPIC),
    ("odd devices", odd_devices::TOPIC),
    ("repairs", repairs::TOPIC),
];

/// The first so many.
pub fn draw(plan: &mut Plan, seed: u64, topics: usize) {
    for (name, topic) in ALL.iter().take(topics) {
        let own = name.bytes().fold(seed, |sum, byte| sum.wrapping_mul(31).wrapping_add(u64::from(byte)));
        (topic.draw)(plan, &mut Rng::new(own));
    }
}

pub fn repair(world: &mut World) {
    for (_, topic) in ALL {
        (topic.repair)(world);
    }
}

pub fn names() -> impl Iterator<Item = &'static str> {
    ALL.iter().flat_map(|(_, topic)| topic.acts).copied()
}

/// The plan's act of this number.
pub fn begin(world: &mut World, index: usize) {
    if world.end_of_faults {
        return;
    }
    let act = world.plan.acts[index].clone();
    let now = world.now;
    world.log.line(now, "----", || act.name.to_owned());
    world.tally.act(act.name);
    // What it brings about is not the work of a fault near it.
    world.checks.fault_at(now, 3000);
    (act.does)(world);
}
