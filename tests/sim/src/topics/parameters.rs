//! Changes reloadable and other parameters of groups and clones, and moves the promoted role.

use super::Topic;
use super::arrangements::{self, CLONE, GROUP, PROMOTABLE, PROMOTION_SCORE};
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::World;
use crate::xml;
use rhapsody_cib::nvpair;
use rhapsody_protocol::Request;

const NEW_PARAMETER: &str = "a new parameter";
const NEW_PROMOTION: &str = "another one is to be promoted";

pub const TOPIC: Topic = Topic { injections: &[NEW_PARAMETER, NEW_PROMOTION], draw, repair: |_| {} };

/// A parameter that the agent can reload, and one whose change needs a restart.
const RELOADABLE: &str = "colour";
const NOT_RELOADABLE: &str = "state";
/// Each round's promotion score is this much higher than the last, and so higher than those that the agent sets.
const SCORE_STEP: u64 = 100;

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.is_scripted() || !arrangements::is_in(plan) || !rng.percent(40) {
        return;
    }
    plan.reloads = true;
    for round in 1..=rng.between(1, 4) {
        let before_fault = rng.pick(&plan.faults).at.saturating_sub(rng.below(1500));
        let at = if rng.percent(50) { before_fault } else { rng.between(FIRST_MS, LAST_MS - 3000) };
        let resource = *rng.pick(&[PROMOTABLE, PROMOTABLE, GROUP[1], CLONE]);
        let parameter = *rng.pick(&[RELOADABLE, RELOADABLE, NOT_RELOADABLE]);
        let m = rng.index(plan.nodes);
        let duration_ms = *rng.pick(&[10, 300, 2500]);
        plan.inject(at, NEW_PARAMETER, move |world| {
            let slow_tasks = ["reload-agent", "reload-agent", "demote"];
            world.slow_agents.extend(slow_tasks.map(|task| (task, duration_ms)));
            set(world, m, resource, parameter);
        });
        plan.inject(at + rng.below(2000), NEW_PROMOTION, move |world| {
            let (name, value) = (PROMOTION_SCORE.to_owned(), Some((SCORE_STEP * round).to_string()));
            world.request(m, Request::SetAttribute { node: None, name, value, dampen_ms: None });
        });
    }
}

/// Asks node `m` to give a resource's parameter a value that it never had.
pub fn set(world: &mut World, m: usize, resource: &str, name: &str) {
    let value = world.now.to_string();
    world.change(m, |cib| {
        let Some(element) = xml::find_by_id(cib, resource) else { return };
        let block = nvpair::block_mut(cib, element, "instance_attributes");
        nvpair::set(cib, block, name, &value);
    });
}
