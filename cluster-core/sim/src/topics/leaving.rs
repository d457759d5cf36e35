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
    injections: &["a slow stop is forgotten", "a slow stop is regretted", "two leave one after the other"],
    draw,
    repair: |_| {},
};

const NAME: &str = "slow";

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if !rng.percent(8) {
        draw_two_stops(plan, rng);
        return;
    }
    plan.extra_resources.push_str(&format!(
        "<primitive id=\"{NAME}\" class=\"ocf\" provider=\"heartbeat\" type=\"Dummy\"><operations>\
         <op id=\"{NAME}-m\" name=\"monitor\" interval=\"3s\" timeout=\"5s\"/>\
         <op id=\"{NAME}-p\" name=\"stop\" interval=\"0s\" timeout=\"30s\"/></operations></primitive>"
    ));
    let (at, wait) = (rng.between(FIRST_MS, LAST_MS - 10_000), rng.between(20, 4000));
    let requester = rng.below(plan.nodes as u64) as usize;
    if rng.percent(50) {
        plan.inject(at, "a slow stop is forgotten", move |world| {
            if let Some(m) = host_of_slow_resource(world) {
                world.request(m, Request::Stop);
                world.later(wait, move |world| refresh(world, requester));
            }
        });
    } else {
        plan.inject(at, "a slow stop is regretted", move |world| {
            if let Some(m) = host_of_slow_resource(world) {
                world.change(requester, |cib| standby(cib, m, true));
                world.later(wait, move |world| {
                    world.change(requester, |cib| standby(cib, m, false));
                });
            }
        });
    }
}

fn draw_two_stops(plan: &mut Plan, rng: &mut Rng) {
    // No other node may leave in the scripted scenarios of `configuration`.
    let is_scripted = plan.faults.is_empty()
        && !plan
            .injections
            .iter()
            .any(|injection| super::manual_edits::TOPIC.injections.contains(&injection.name));
    if plan.nodes < 3 || is_scripted || !rng.percent(8) {
        return;
    }
    let nodes = plan.nodes;
    let first = rng.below(nodes as u64) as usize;
    let second = (first + 1 + rng.below(nodes as u64 - 1) as usize) % nodes;
    let at = rng.between(FIRST_MS, LAST_MS - 10_000);
    plan.inject(at, "two leave one after the other", move |world| {
        // Without a delay, the nodes would agree on the new view within a millisecond.
        for (from, to) in (0..nodes).flat_map(|from| (0..nodes).map(move |to| (from, to))) {
            let link = world.network.link(from, to);
            link.delay_ms = link.delay_ms.max(5);
        }
        world.request(first, Request::Stop);
        stop_during_view_change(world, first, second, 10_000);
    });
}

/// Stops `second` as soon as it has seen `first` leave, and before it has installed the new view.
fn stop_during_view_change(world: &mut World, first: usize, second: usize, timeout_ms: u64) {
    let gone = world.machines[first].process.is_none();
    let is_changing_view =
        world.machines[second].process.as_ref().is_some_and(|p| p.node().view_id().is_none());
    if !(gone && is_changing_view) {
        if timeout_ms > 0 && !world.faults_have_ended {
            world.later(1, move |world| stop_during_view_change(world, first, second, timeout_ms - 1));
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
    let unsent = move |world: &World| {
        let node = &world.machines[m].process.as_ref()?.node();
        Some((node.view_id()?, node.untold())).filter(|(_, unsent)| !unsent.is_empty())
    };
    let Some(before) = unsent(world) else { return };
    let since = world.now;
    // A DC that receives nothing for this long has lost its role.
    world.later(2 * world.plan.token_ms + 500, move |world| {
        let has_run = world.machines[m].resumes_at() < since;
        if has_run && unsent(world).as_ref() == Some(&before) {
            Checks::fail(world, format!("L2: n{} has unsent status: {:?}", m + 1, before.1));
        }
    });
}

fn host_of_slow_resource(world: &World) -> Option<usize> {
    world.machines.iter().position(|machine| machine.is_up() && machine.active.contains(NAME))
}

fn refresh(world: &mut World, requester: usize) {
    let resource = Some(NAME.to_owned());
    world.request(requester, Request::Refresh { resource, node: None, strict: false });
}

/// The duration of a stop, if the resource is this topic's slow one.
pub fn stop_ms(resource: &str) -> Option<u64> {
    (resource == NAME).then_some(9000)
}
