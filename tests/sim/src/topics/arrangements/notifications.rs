//! Checks that a promotion lies between its two notifications, however often its transition is aborted (S10).

use super::PROMOTABLE;
use crate::checks::Checks;
use crate::world::{World, notify_meta};
use rhapsody_node::Operation;
use rhapsody_node::membership::view::ViewId;
use std::collections::BTreeMap;

/// Longer than the DC waits for a notification after an abort.
const OWED_MS: u64 = 25_000;

#[derive(Default)]
pub(crate) struct Notifications {
    /// The nodes that the last `pre-promote` on each machine has named, unless its instance has changed since.
    announced: BTreeMap<usize, String>,
    /// The machines that await a `post-promote`, each with the view and the time of its promotion.
    owed: BTreeMap<usize, (ViewId, u64)>,
}

/// Called for each operation that the node hands to its executor, also if the agent cannot be spawned.
pub(crate) fn on_request(world: &mut World, m: usize, operation: &Operation) {
    if !is_notified(operation) || operation.task == "monitor" {
        return;
    }
    let meta = |field| notify_meta(operation, field).map_or("", String::as_str);
    let notifications = &mut world.checks.notifications;
    match (operation.task.as_str(), meta("type"), meta("operation")) {
        ("notify", "pre", "promote") => {
            notifications.announced.insert(m, meta("promote_uname").to_owned());
        }
        ("notify", "post", "promote") => _ = notifications.owed.remove(&m),
        ("notify", ..) => {}
        (task, ..) => {
            let announced = notifications.announced.remove(&m);
            let name = &world.machines[m].name;
            if task == "promote"
                && !announced.as_ref().is_some_and(|it| it.split(' ').any(|node| node == name))
            {
                Checks::fail(world, format!("S10: {name} is promoted after a pre-promote of {announced:?}"));
            }
            nothing_is_owed(world, m);
        }
    }
}

/// Called when a promotion has succeeded.
pub(super) fn on_promoted(world: &mut World, m: usize, operation: &Operation) {
    let view = world.machines[m].node().and_then(|node| node.view_id());
    let Some(view) = view.filter(|view| view.counter == operation.view && is_notified(operation)) else {
        return;
    };
    let owed = (view, world.now);
    world.checks.notifications.owed.insert(m, owed);
    world.later(OWED_MS, move |world| {
        if world.checks.notifications.owed.get(&m) == Some(&owed) {
            nothing_is_owed(world, m);
        }
    });
}

/// A notification ends with its view.
fn nothing_is_owed(world: &mut World, m: usize) {
    let Some((view, _)) = world.checks.notifications.owed.remove(&m) else { return };
    let machine = &world.machines[m];
    let has_view = machine.node().is_some_and(|node| node.is_quorate() && node.view_id() == Some(view));
    if has_view && world.now > machine.resumes_at() && !machine.executor_stalls {
        Checks::fail(world, format!("S10: n{} has had no post-promote", m + 1));
    }
}

fn is_notified(operation: &Operation) -> bool {
    operation.resource.id == PROMOTABLE
        && operation.params.get("CRM_meta_notify").is_some_and(|it| it == "true")
}
