//! Two nodes are split while their fencing fails. Agents write records on both sides, and administrators force changes.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::tally::Fault;
use crate::world::{FenceMode, World};
use rhapsody_cib::Cib;

const SPLIT: &str = "two nodes cannot fence each other";
const WRITE: &str = "an agent writes beside an unfenced peer";
const FORCE: &str = "a ban is forced";
const REPAIR: &str = "the fencing is repaired";
const POWER_CUT: &str = "a side of the split loses power";

pub const TOPIC: Topic =
    Topic { injections: &[SPLIT, WRITE, FORCE, REPAIR, POWER_CUT], draw, repair: |_| {} };

/// A change waits this long for the race.
const RACE_MS: u64 = 20_000;
/// The longest delay before a failed unfencing is repeated.
const UNFENCING_RETRY_MS: u64 = 61_000;

fn draw(plan: &mut Plan, rng: &mut Rng) {
    let is_suitable =
        plan.nodes == 2 && plan.fencing && plan.quorum.device.is_none() && plan.watchdogs.is_none();
    if plan.is_scripted() || !is_suitable || !rng.percent(40) {
        return;
    }
    // Only a split that outlasts the race accepts a forced change.
    let is_long = rng.percent(40);
    let from = if is_long { FIRST_MS } else { rng.between(FIRST_MS, 15_000) };
    let until = if is_long { LAST_MS - 1 } else { from + rng.between(3000, 14_000) };
    plan.inject(from, SPLIT, move |world| {
        world.checks.record_fault(from, until - from);
        world.checks.mark_disturbed(None, until);
        world.tally.count(Fault::FenceFailed);
        world.fence_mode = FenceMode::Fails;
        // Unfencing fails too, and the run must not end before it is tried again.
        if world.plan.rack.devices.iter().any(|device| device.unfences) {
            world.checks.expect_fencing_until(until + UNFENCING_RETRY_MS);
        }
        world.isolate(0);
        world.heal_after(until - from);
        world.later(until - from, |world: &mut World| world.fence_mode = FenceMode::Works);
    });
    for _ in 0..rng.between(2, 6) {
        let m = rng.index(2);
        plan.inject(rng.between(from, until), WRITE, move |world| drop(world.record(m)));
    }
    for number in 0..if is_long { rng.between(1, 3) } else { 0 } {
        let m = rng.index(2);
        let at = rng.between(from + RACE_MS, until);
        plan.inject(at, FORCE, move |world| world.force_change(m, |cib| ban_from_nowhere(cib, number)));
    }
    let late = |rng: &mut Rng| rng.between(until - 2500, until);
    if rng.percent(40) {
        plan.inject(late(rng), REPAIR, |world| world.fence_mode = FenceMode::Works);
    }
    for m in 0..2 {
        if rng.percent(40) {
            let downtime_ms = rng.between(100, 2000);
            plan.inject(late(rng), POWER_CUT, move |world| world.crash_and_boot_after(m, downtime_ms));
        }
    }
}

/// Bans a resource from a node that does not exist, so that nothing has to lift the ban before the run can end.
pub fn ban_from_nowhere(cib: &mut Cib, number: u64) {
    let resources = cib.resources_mut();
    let mut primitives = cib.children_named(resources, "primitive");
    let service = primitives.find(|primitive| cib.attr(*primitive, "class") != Some("stonith"));
    let Some(resource) = service.and_then(|service| cib.attr(service, "id")).map(str::to_owned) else {
        return;
    };
    drop(primitives);
    let section = cib.constraints_mut();
    let (ban, id) = (cib.append(section, "rsc_location"), format!("forced-{number}"));
    for (name, value) in [("id", &*id), ("rsc", &resource), ("node", "nowhere"), ("score", "-INFINITY")] {
        cib.set_attr(ban, name, value);
    }
}
