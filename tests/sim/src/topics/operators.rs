//! Administrators put a node into standby and back while faults are active.

use super::Topic;
use crate::machine::{Machine, node_name};
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::World;
use rhapsody_cib::{Cib, nvpair};
use std::sync::Arc;

pub const TOPIC: Topic = Topic { injections: &["standby", "unstandby"], draw, repair };

const STANDBY_MAX_MS: u64 = 6000;
/// The interval at which [`clear`] looks for a running node.
const POLL_MS: u64 = 1000;
/// The time after which [`clear`] checks that the attribute has stayed off.
const RECHECK_MS: u64 = 20_000;

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if !rng.percent(25) {
        return;
    }
    let target = rng.index(plan.nodes);
    let requester = rng.index(plan.nodes);
    let at = rng.between(FIRST_MS, LAST_MS - STANDBY_MAX_MS);
    plan.inject(at, "standby", move |world| {
        world.change(requester, |cib| set(cib, target, "standby", true));
    });
    plan.inject(at + rng.between(50, STANDBY_MAX_MS), "unstandby", move |world| {
        world.change(requester, |cib| set(cib, target, "standby", false));
    });
}

fn repair(world: &mut World) {
    clear(world, "standby");
}

/// Sets a permanent attribute of the node on machine `m` to `on` or `off`.
pub fn set(cib: &mut Cib, m: usize, attribute: &str, on: bool) {
    let name = node_name(m);
    let Some(nodes) = cib.nodes() else { return };
    let node = cib.children_named(nodes, "node").find(|node| cib.attr(*node, "uname") == Some(name.as_str()));
    let Some(node) = node else { return };
    let block = cib.children_named(node, "instance_attributes").next();
    let block = block.unwrap_or_else(|| {
        let block = cib.append(node, "instance_attributes");
        cib.set_attr(block, "id", &format!("{name}-attributes"));
        block
    });
    nvpair::set(cib, block, attribute, if on { "on" } else { "off" });
}

/// Turns an attribute off on all nodes that have it. It waits until some node process is running.
pub(super) fn clear(world: &mut World, attribute: &'static str) {
    if world.machines.iter().all(|machine| machine.process.is_none()) {
        world.later(POLL_MS, move |world| clear(world, attribute));
        return;
    }
    // A pending change may still set the attribute.
    let mut may_be_set = !world.pending_changes.is_empty();
    for m in 0..world.plan.nodes {
        let nvpair_id = format!(r#"id="{}-attributes-{attribute}""#, node_name(m));
        if world.machines.iter().any(|machine| has_in_configuration(machine, &nvpair_id)) {
            world.change_until_acknowledged(Arc::new(move |cib| set(cib, m, attribute, false)));
            may_be_set = true;
        }
    }
    // Without fencing, a change that one half of a split two-node cluster has acknowledged may be lost, so check
    // again.
    if may_be_set {
        world.later(RECHECK_MS, move |world| clear(world, attribute));
    }
}

/// Whether the text occurs in the machine's configuration, either in force or on disk.
fn has_in_configuration(machine: &Machine, text: &str) -> bool {
    machine.node().is_some_and(|node| node.configuration().to_xml().contains(text))
        || machine.disk.stored.as_ref().is_some_and(|stored| stored.xml.contains(text))
}
