//! Topics add further faults and administrators' actions to a run. Each has its own file, and an entry in [`ALL`].
//!
//! A topic adds injections to a plan with [`Plan::inject`]. An injection is a closure that gets the [`World`], and
//! may schedule further steps with [`World::later`]. Each topic has its own random generator, so it does not change
//! the draws of the others. A topic is active in only some runs, so that there are also runs with few faults.

pub mod arrangements;
mod broken_agents;
mod cleanups;
pub(crate) mod clocks;
mod configuration;
mod copies;
mod devices;
mod failed_fencing;
pub mod leaving;
pub mod links;
pub(crate) mod maintenance;
mod manual_edits;
pub mod migration;
mod names;
pub mod neighbours;
mod nodes;
mod odd_devices;
mod operators;
pub mod parameters;
mod partial_effects;
mod power_checks;
mod racks;
mod records;
mod recoveries;
pub mod repairs;
pub mod resources;
mod slow_agents;
mod slow_devices;
pub mod slowness;
mod ties;
pub(crate) mod upgrades;
mod votes;
pub mod watchdogs;
mod witness;

pub use failed_fencing::ban_from_nowhere;
pub use operators::set as attribute;

use crate::plan::Plan;
use crate::rng::{Rng, mix_name};
use crate::world::World;

/// The checks treat an injection as a fault of this duration.
const INJECTION_MS: u64 = 3000;

/// A family of related injections.
pub struct Topic {
    /// The names of its injections. Each must happen at least once in a thousand runs.
    pub injections: &'static [&'static str],
    /// Adds the topic's injections and settings to a plan.
    pub draw: fn(&mut Plan, &mut Rng),
    /// Called when the faults end. Afterwards, every resource must be able to run.
    pub repair: fn(&mut World),
}

/// All topics, in the order in which they are applied to a plan. Add a new one at the end, and rename none, or the
/// failed runs in `named.txt` can no longer be reproduced:
///
/// - A topic builds on the plan that the earlier ones have left. For example, the first may change the number of
///   nodes.
/// - The name seeds the topic's random generator, which is why some names differ from those of their modules.
/// - `named.txt` gives the number of topics for a run, and the run uses that many from the start of this list.
pub(crate) const ALL: &[(&str, Topic)] = &[
    ("configuration", configuration::TOPIC),
    ("operators", operators::TOPIC),
    ("upgrades", upgrades::TOPIC),
    ("devices", devices::TOPIC),
    ("resources", resources::TOPIC),
    ("arrangements", arrangements::TOPIC),
    ("clocks", clocks::TOPIC),
    ("by hand", manual_edits::TOPIC),
    ("nodes", nodes::TOPIC),
    ("leaving", leaving::TOPIC),
    ("maintenance", maintenance::TOPIC),
    ("mid sentence", partial_effects::TOPIC),
    ("links", links::TOPIC),
    ("migration", migration::TOPIC),
    ("racks", racks::TOPIC),
    ("slow agents", slow_agents::TOPIC),
    ("cleanups", cleanups::TOPIC),
    ("votes", votes::TOPIC),
    ("parameters", parameters::TOPIC),
    ("ties", ties::TOPIC),
    ("impatience", votes::NO_WAIT_FOR_ALL),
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
    ("recoveries", recoveries::TOPIC),
    ("impaired links", links::IMPAIRED),
    ("lagging status", power_checks::LAGGING),
    ("names", names::TOPIC),
    ("records", records::TOPIC),
    ("failed fencing", failed_fencing::TOPIC),
    ("neighbours", neighbours::TOPIC),
];

/// The number of topics.
pub(crate) const COUNT: usize = ALL.len();

/// Applies the first `topics` topics to a plan.
pub fn draw(plan: &mut Plan, seed: u64, topics: usize) {
    for (name, topic) in ALL.iter().take(topics) {
        (topic.draw)(plan, &mut Rng::new(mix_name(seed, name)));
    }
}

/// Undoes the lasting effects of all topics.
pub fn repair(world: &mut World) {
    for (_, topic) in ALL {
        (topic.repair)(world);
    }
}

/// The names of all topics' injections.
pub fn names() -> impl Iterator<Item = &'static str> {
    ALL.iter().flat_map(|(_, topic)| topic.injections).copied()
}

/// Runs the plan's injection with this index.
pub fn begin(world: &mut World, index: usize) {
    if world.faults_have_ended {
        return;
    }
    let injection = world.plan.injections[index].clone();
    let now = world.now;
    world.log.line(now, "----", || injection.name.to_owned());
    world.tally.count_injection(injection.name);
    world.checks.record_fault(now, INJECTION_MS);
    (injection.effect)(world);
}
