//! A service crashes, and its next start is slow because it has to recover its data.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::World;
use crate::world::defects::crash_with_recovery;
use crate::xml;

const SLOW_RECOVERY: &str = "a service crashes and recovers slowly";
const NO_RESTART: &str = "the restart in place is turned off";

pub const TOPIC: Topic =
    Topic { injections: &[SLOW_RECOVERY, NO_RESTART], draw, repair: |world| world.recoveries.clear() };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.is_scripted() || !rng.percent(25) {
        return;
    }
    for _ in 0..rng.between(1, 3) {
        // Often a basic fault strikes during the recovery.
        let before_fault = rng.pick(&plan.faults).at.saturating_sub(rng.below(3000));
        let at = if rng.percent(50) { before_fault } else { rng.between(FIRST_MS, LAST_MS) };
        let at = at.clamp(FIRST_MS, LAST_MS - 4000);
        // A start may take 5 s, so some recoveries time out.
        let recovery_ms = rng.between(2000, 5800);
        let resource = rng.pick(&plan.resources).clone();
        if rng.percent(20) {
            let (m, resource) = (rng.index(plan.nodes), resource.clone());
            plan.inject(at - 1000, NO_RESTART, move |world| unset_early_monitor(world, m, &resource));
        }
        plan.inject(at, SLOW_RECOVERY, move |world| crash_with_recovery(world, &resource, recovery_ms));
    }
}

fn unset_early_monitor(world: &mut World, m: usize, resource: &str) {
    world.change(m, |cib| {
        if let Some(setting) = xml::find_by_id(cib, &format!("{resource}-early-monitor")) {
            cib.remove(setting);
        }
    });
}
