//! A node detaches from its resources for an upgrade, and takes them over again some seconds later.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use rhapsody_protocol::Request;

pub const TOPIC: Topic = Topic { injections: &["detach"], draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    // A plan without basic faults is a scripted scenario, which must not be disturbed.
    if plan.faults.is_empty() || !rng.percent(15) {
        return;
    }
    let m = rng.below(plan.nodes as u64) as usize;
    plan.inject(rng.between(FIRST_MS, LAST_MS - 8000), "detach", move |world| {
        if world.machines[m].is_up() {
            world.machines[m].upgrade();
            world.request(m, Request::Detach);
        }
    });
}
