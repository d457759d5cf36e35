//! Puts a node into maintenance. Its resources are left alone unless the node is lost.

use super::Topic;
use super::operators::{clear, set};
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::{Event, World};

pub(crate) const BEGIN: &str = "maintenance";
const POWER_CUT: &str = "power cut in maintenance";
const END: &str = "end of maintenance";

pub const TOPIC: Topic = Topic { injections: &[BEGIN, POWER_CUT, END], draw, repair };

/// The node attribute.
const ATTRIBUTE: &str = "maintenance";
/// The range of the maintenance's duration. A power cut comes before the shortest has ended.
const SHORTEST_MS: u64 = 4000;
const LONGEST_MS: u64 = 15_000;
/// Even the longest maintenance ends a second before the faults do, if it begins by this time.
const LATEST_START_MS: u64 = LAST_MS - LONGEST_MS - 1000;
const POWER_CUT_MS: u64 = 9000;

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.is_scripted() || !rng.percent(15) {
        return;
    }
    let target = rng.index(plan.nodes);
    let requester = rng.index(plan.nodes);
    let at = rng.between(FIRST_MS, LATEST_START_MS);
    plan.inject(at, BEGIN, move |world| {
        world.change(requester, |cib| set(cib, target, ATTRIBUTE, true));
    });
    if rng.percent(50) {
        plan.inject(at + rng.between(200, SHORTEST_MS), POWER_CUT, move |world| {
            world.power_off(target, POWER_CUT);
            world.checks.mark_disturbed(Some(target), world.now + POWER_CUT_MS);
            world.after(POWER_CUT_MS, Event::Boot { m: target });
        });
    }
    plan.inject(at + rng.between(SHORTEST_MS, LONGEST_MS), END, move |world| {
        world.change(requester, |cib| set(cib, target, ATTRIBUTE, false));
    });
}

fn repair(world: &mut World) {
    clear(world, ATTRIBUTE);
}
