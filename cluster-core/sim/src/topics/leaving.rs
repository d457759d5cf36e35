//! Operators who do not wait for a service that takes long to stop. They have its state looked at again while
//! its node leaves: it must not begin elsewhere before it has ended there. Or they think better of it: what
//! is being stopped is not watched as if it ran. And they stop nodes one after the other: the second is asked
//! while the others agree on going on without the first.

use super::Topic;
use super::operators::standby;
use crate::checks::Checks;
use crate::faults::start_again;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::World;
use rhapsody_protocol::Request;

pub const TOPIC: Topic = Topic {
    acts: &["a slow stop is forgotten", "a slow stop is regretted", "two leave one after the other"],
    draw,
    repair: |_| (),
};

const NAME: &str = "slow";

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if !rng.percent(8) {
        two_leave(plan, rng);
        return;
    }
    plan.more_resources.push_str(&format!(
        "<primitive id=\"{NAME}\" class=\"ocf\" provider=\"heartbeat\" type=\"Dummy\"><operations>\
         <op id=\"{NAME}-m\" name=\"monitor\" interval=\"3s\" timeout=\"5s\"/>\
         <op id=\"{NAME}-p\" name=\"stop\" interval=\"0s\" timeout=\"30s\"/></operations></primitive>"
    ));
    let (at, wait) = (rng.between(FIRST_MS, LAST_MS - 10_000), rng.between(20, 4000));
    let asked = rng.below(plan.nodes as u64) as usize;
    if rng.percent(50) {
        plan.act(at, "a slow stop is forgotten", move |world| {
            if let Some(m) = runs_on(world) {
                world.request(m, Request::Stop);
                world.later(wait, move |world| refresh(world, asked));
            }
        });
    } else {
        plan.act(at, "a slow stop is regretted", move |world| {
            if let Some(m) = runs_on(world) {
                world.change(asked, |cib| standby(cib, m, true));
                world.later(wait, move |world| {
                    world.change(asked, |cib| standby(cib, m, false));
                });
            }
        });
    }
}

fn two_leave(plan: &mut Plan, rng: &mut Rng) {
    // In the stories of `configuration` nobody else leaves.
    let is_story =
        plan.faults.is_empty() && !plan.acts.iter().any(|act| super::by_hand::TOPIC.acts.contains(&act.name));
    if plan.nodes < 3 || is_story || !rng.percent(8) {
        return;
    }
    let nodes = plan.nodes;
    let first = rng.below(nodes as u64) as usize;
    let second = (first + 1 + rng.below(nodes as u64 - 1) as usize) % nodes;
    let at = rng.between(FIRST_MS, LAST_MS - 10_000);
    plan.act(at, "two leave one after the other", move |world| {
        // Otherwise they agree within a millisecond.
        for (from, to) in (0..nodes).flat_map(|from| (0..nodes).map(move |to| (from, to))) {
            let link = world.network.link(from, to);
            link.delay_ms = link.delay_ms.max(5);
        }
        world.request(first, Request::Stop);
        leaves_after(world, first, second, 10_000);
    });
}

/// `second` is asked as soon as it knows that `first` has gone, and not yet who is left.
fn leaves_after(world: &mut World, first: usize, second: usize, patience_ms: u64) {
    let gone = world.machines[first].process.is_none();
    let agrees = world.machines[second].process.as_ref().is_some_and(|p| p.node().view_id().is_none());
    if !(gone && agrees) {
        if patience_ms > 0 && !world.end_of_faults {
            world.later(1, move |world| leaves_after(world, first, second, patience_ms - 1));
        }
        return;
    }
    world.request(second, Request::Stop);
    world.later(1000, move |world| must_tell(world, second));
    world.later(4000 + 2 * world.plan.token_ms, move |world| {
        start_again(world, first);
        start_again(world, second);
    });
}

/// Whoever stays in one view tells it what has become of him.
fn must_tell(world: &mut World, m: usize) {
    let untold = move |world: &World| {
        let node = &world.machines[m].process.as_ref()?.node();
        Some((node.view_id()?, node.untold())).filter(|(_, untold)| !untold.is_empty())
    };
    let Some(before) = untold(world) else { return };
    let since = world.now;
    // A DC that hears nothing for so long is none any more.
    world.later(2 * world.plan.token_ms + 500, move |world| {
        let has_run = world.machines[m].paused_until.max(world.machines[m].process_paused_until) < since;
        if has_run && untold(world).as_ref() == Some(&before) {
            Checks::fail(world, format!("L2: n{} has told nobody: {:?}", m + 1, before.1));
        }
    });
}

fn runs_on(world: &World) -> Option<usize> {
    world.machines.iter().position(|m| m.is_up() && m.active.contains(NAME))
}

fn refresh(world: &mut World, asked: usize) {
    let resource = Some(NAME.to_owned());
    world.request(asked, Request::Refresh { resource, node: None, strict: false });
}

/// How long a stop takes, if it is this one.
pub fn stop_ms(resource: &str) -> Option<u64> {
    (resource == NAME).then_some(9000)
}
