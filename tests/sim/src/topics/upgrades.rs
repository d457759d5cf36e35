//! A node detaches from its resources for an upgrade, and takes them over again some seconds later.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::UPGRADE_MAX_MS;
use rhapsody_protocol::Request;

pub(crate) const DETACH: &str = "detach";

pub const TOPIC: Topic = Topic { injections: &[DETACH], draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.is_scripted() || !rng.percent(15) {
        return;
    }
    let m = rng.index(plan.nodes);
    plan.inject(rng.between(FIRST_MS, LAST_MS - UPGRADE_MAX_MS), DETACH, move |world| {
        if world.machines[m].is_up() {
            world.machines[m].upgrade();
            world.request(m, Request::Detach);
        }
    });
}
