//! Administrators put a node into standby and back while faults are active.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::World;
use rhapsody_cib::{Cib, nvpair};
use std::sync::Arc;

pub const TOPIC: Topic = Topic { injections: &["standby", "unstandby"], draw, repair };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if !rng.percent(25) {
        return;
    }
    let nodes = plan.nodes as u64;
    let (target, requester) = (rng.below(nodes) as usize, rng.below(nodes) as usize);
    let at = rng.between(FIRST_MS, LAST_MS - 6000);
    plan.inject(at, "standby", move |world| {
        world.change(requester, |cib| standby(cib, target, true));
    });
    plan.inject(at + rng.between(50, 6000), "unstandby", move |world| {
        world.change(requester, |cib| standby(cib, target, false));
    });
}

pub(super) fn standby(cib: &mut Cib, m: usize, on: bool) {
    set(cib, m, "standby", on);
}

/// Sets a node attribute to `on` or `off`.
pub fn set(cib: &mut Cib, m: usize, attribute: &str, on: bool) {
    let name = format!("n{}", m + 1);
    let nodes = cib.nodes().into_iter().flat_map(|nodes| cib.children_named(nodes, "node"));
    let Some(node) = nodes.into_iter().find(|node| cib.attr(*node, "uname") == Some(&name)) else { return };
    let set = cib.children_named(node, "instance_attributes").next();
    let set = set.unwrap_or_else(|| {
        let set = cib.append(node, "instance_attributes");
        cib.set_attr(set, "id", &format!("{name}-attributes"));
        set
    });
    nvpair::set(cib, set, attribute, if on { "on" } else { "off" });
}

fn repair(world: &mut World) {
    clear(world, "standby");
}

/// Turns an attribute off on all nodes that have it. It waits until some node process is running.
pub(super) fn clear(world: &mut World, attribute: &'static str) {
    if world.machines.iter().all(|machine| machine.process.is_none()) {
        world.later(1000, move |world| clear(world, attribute));
        return;
    }
    // A pending change may still set the attribute.
    let mut may_be_set = !world.pending_changes.is_empty();
    for m in 0..world.plan.nodes {
        let id = format!("id=\"n{}-attributes-{attribute}\"", m + 1);
        let has_attribute = |machine: &crate::machine::Machine| {
            machine.process.as_ref().is_some_and(|p| p.node().configuration().to_xml().contains(&id))
                || machine.disk.stored.as_ref().is_some_and(|stored| stored.xml.contains(&id))
        };
        if world.machines.iter().any(has_attribute) {
            world.change_until_acknowledged(Arc::new(move |cib| set(cib, m, attribute, false)));
            may_be_set = true;
        }
    }
    // Without fencing, a change that one half of a split two-node cluster has acknowledged may be lost, so check
    // again.
    if may_be_set {
        world.later(20_000, move |world| clear(world, attribute));
    }
}
