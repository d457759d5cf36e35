//! Administrators who do not wait for a slow stop or a shutdown.
//!
//! - They refresh a resource while its node shuts down. It must not start elsewhere before it has stopped there.
//! - They cancel a standby. A resource that is being stopped must not be monitored as if it were running.
//! - They stop two nodes in a row, the second while the others are forming a view without the first.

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
    // No other node may leave in the scripted scenarios of `configuration`.
    let is_scripted = plan.faults.is_empty()
        && !plan.acts.iter().any(|act| super::manual_edits::TOPIC.acts.contains(&act.name));
    if plan.nodes < 3 || is_scripted || !rng.percent(8) {
        return;
    }
    let nodes = plan.nodes;
    let first = rng.below(nodes as u64) as usize;
    let second = (first + 1 + rng.below(nodes as u64 - 1) as usize) % nodes;
    let at = rng.between(FIRST_MS, LAST_MS - 10_000);
    plan.act(at, "two leave one after the other", move |world| {
        // Without a delay, the nodes would agree on the new view within a millisecond.
        for (from, to) in (0..nodes).flat_map(|from| (0..nodes).map(move |to| (from, to))) {
            let link = world.network.link(from, to);
            link.delay_ms = link.delay_ms.max(5);
        }
        world.request(first, Request::Stop);
        leaves_after(world, first, second, 10_000);
    });
}

/// Stops `second` as soon as it has seen `first` leave, and before it has installed the new view.
fn leaves_after(world: &mut World, first: usize, second: usize, timeout_ms: u64) {
    let gone = world.machines[first].process.is_none();
    let is_changing_view =
        world.machines[second].process.as_ref().is_some_and(|p| p.node().view_id().is_none());
    if !(gone && is_changing_view) {
        if timeout_ms > 0 && !world.end_of_faults {
            world.later(1, move |world| leaves_after(world, first, second, timeout_ms - 1));
        }
        return;
    }
    world.request(second, Request::Stop);
    world.later(1000, move |world| must_send_status(world, second));
    world.later(4000 + 2 * world.plan.token_ms, move |world| {
        start_again(world, first);
        start_again(world, second);
    });
}

/// Checks that a node which stays in one view sends its pending status to that view (L2).
fn must_send_status(world: &mut World, m: usize) {
    let untold = move |world: &World| {
        let node = &world.machines[m].process.as_ref()?.node();
        Some((node.view_id()?, node.untold())).filter(|(_, untold)| !untold.is_empty())
    };
    let Some(before) = untold(world) else { return };
    let since = world.now;
    // A DC that receives nothing for this long has lost its role.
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

/// The duration of a stop, if the resource is this topic's slow one.
pub fn stop_ms(resource: &str) -> Option<u64> {
    (resource == NAME).then_some(9000)
}
