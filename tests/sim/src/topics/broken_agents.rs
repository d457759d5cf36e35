//! One kind of action fails, hangs or is slow each time that it runs, and services crash between their monitors.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::World;
use crate::world::defects::{Broken, Defect, crash};

const BROKEN_ACTION: &str = "an action is broken";
const SERVICE_CRASH: &str = "a service crashes";

pub const TOPIC: Topic = Topic { injections: &[BROKEN_ACTION, SERVICE_CRASH], draw, repair };

/// The end of a defect that outlasts the faults.
const NEVER: u64 = u64::MAX;

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.is_scripted() || !rng.percent(25) {
        return;
    }
    let actions = actions_in_use(plan);
    for _ in 0..rng.between(1, 2) {
        // Break the action shortly before a basic fault, so that the recovery from that fault needs it.
        let fault_at = rng.pick(&plan.faults).at;
        let at = fault_at.saturating_sub(rng.below(3000)).clamp(FIRST_MS, LAST_MS - 4000);
        let broken = draw_defect(rng, &actions, plan.nodes, at);
        plan.inject(at, BROKEN_ACTION, move |world| world.broken_agents.push(broken));
        if rng.percent(50) {
            let resource = rng.pick(&plan.resources).clone();
            plan.inject(at + rng.below(2000), SERVICE_CRASH, move |world| crash(world, &resource));
        }
    }
}

/// The actions of the plan's resources. One that is listed several times is drawn more often.
fn actions_in_use(plan: &Plan) -> Vec<&'static str> {
    let mut actions = vec!["probe", "start", "monitor", "stop"];
    if plan.extra_resources.contains("promotable") {
        actions.extend(["notify", "notify", "notify", "promote", "promote", "demote"]);
    }
    if plan.extra_resources.contains("allow-migrate") {
        actions.extend(["migrate_to", "migrate_from"].repeat(2));
    }
    if plan.reloads {
        actions.extend(["reload-agent"; 4]);
    }
    actions
}

/// A defect that begins at the time `at`, usually on only one machine.
fn draw_defect(rng: &mut Rng, actions: &[&'static str], nodes: usize, at: u64) -> Broken {
    let action = *rng.pick(actions);
    let m = rng.index(nodes);
    let defect = *rng.pick(&[Defect::Fails, Defect::Fails, Defect::Hangs, Defect::Slow]);
    // The cluster has to settle even if notifications fail permanently.
    let is_permanent = action == "notify" && defect == Defect::Fails;
    let until = if is_permanent { NEVER } else { at + rng.between(2000, 12_000) };
    Broken { action, machine: rng.percent(70).then_some(m), defect, until }
}

fn repair(world: &mut World) {
    world.broken_agents.retain(|broken| broken.until == NEVER);
}
