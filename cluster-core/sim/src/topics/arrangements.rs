//! Adds a group, a clone and a promotable clone with notifications, and constraints between them and other resources.
//!
//! A member of a group depends on the members before it: it starts after them, on their node, and stops before them.

use super::Topic;
use crate::checks::Checks;
use crate::machine::{Machine, Running};
use crate::plan::Plan;
use crate::rng::Rng;
use crate::world::World;
use rhapsody_node::Operation;
use rhapsody_protocol::Request;
use std::fmt::Write as _;

pub const TOPIC: Topic = Topic { injections: &["resources in groups and clones"], draw, repair: |_| {} };

const GROUP: [&str; 3] = ["g1", "g2", "g3"];
/// A clone with one instance on each node.
const CLONE: &str = "everywhere";
const PROMOTABLE: &str = "database";
/// The entry in `Machine::active` that marks the promoted instance.
const PROMOTED: &str = "database, promoted";

/// The orders that are checked, as (constraint id, first resources, their action, then resource). If the plan has the
/// constraint, the last resource must not start on a machine while one of the first runs that action there.
const ORDERS: [(&str, &[&str], &str, &str); 4] = [
    ("k1", &[CLONE], "start", GROUP[0]),
    ("k4", &GROUP, "start", "r1"),
    ("k6", &[PROMOTABLE], "promote", GROUP[0]),
    ("k7", &["r3"], "start", GROUP[0]),
];
/// Additional constraints for runs with slow agents.
pub const AFTER_PROMOTION: &str =
    "<rsc_order id='k6' first='database-c' first-action='promote' then='g' then-action='start'/>";
pub const AFTER_ANOTHER: &str = "<rsc_order id='k7' first='r3' then='g'/>";

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if !rng.percent(30) {
        return;
    }
    add(plan);
    let constraints = [
        format!("<rsc_order id=\"k1\" first=\"{CLONE}-c\" then=\"g\"/>"),
        format!("<rsc_order id=\"k2\" first=\"{PROMOTABLE}-c\" first-action=\"promote\" then=\"g\"/>"),
        format!(
            "<rsc_colocation id=\"k3\" rsc=\"g\" with-rsc=\"{PROMOTABLE}-c\" with-rsc-role=\"Promoted\" score=\"INFINITY\"/>"
        ),
        "<rsc_order id=\"k4\" first=\"g\" then=\"r1\"/>".to_owned(),
        "<rsc_colocation id=\"k5\" rsc=\"r2\" with-rsc=\"g\" score=\"-20\"/>".to_owned(),
    ];
    plan.constraints.extend(constraints.iter().filter(|_| rng.percent(30)).map(String::as_str));
    plan.inject(1, "resources in groups and clones", |_| {});
}

/// Adds the group and the clones, without constraints.
pub fn add(plan: &mut Plan) {
    let members: String = GROUP.iter().map(|id| primitive(id, "")).collect();
    let clone = |id: &str, meta: &str, operations: &str| {
        let primitive = primitive(id, operations);
        format!(
            "<clone id=\"{id}-c\"><meta_attributes id=\"{id}-cm\">{meta}</meta_attributes>{primitive}</clone>"
        )
    };
    let meta = |name: &str| format!("<nvpair id=\"{PROMOTABLE}-{name}\" name=\"{name}\" value=\"true\"/>");
    let roles = ["Promoted", "Unpromoted"].iter().enumerate().fold(String::new(), |mut text, (i, role)| {
        let _ = write!(
            text,
            "<op id=\"{PROMOTABLE}-{role}\" name=\"monitor\" interval=\"{}s\" timeout=\"5s\" role=\"{role}\"/>",
            4 + i
        );
        text
    });
    let _ = write!(
        plan.extra_resources,
        "<group id=\"g\">{members}</group>{}{}",
        clone(CLONE, "", ""),
        clone(PROMOTABLE, &(meta("promotable") + &meta("notify")), &roles)
    );
}

fn primitive(id: &str, operations: &str) -> String {
    let operations = if operations.is_empty() {
        format!("<op id=\"{id}-m\" name=\"monitor\" interval=\"5s\" timeout=\"5s\"/>")
    } else {
        operations.to_owned()
    };
    format!(
        "<primitive id=\"{id}\" class=\"ocf\" provider=\"heartbeat\" type=\"Dummy\"><operations>{operations}\
         <op id=\"{id}-p\" name=\"stop\" interval=\"0s\" timeout=\"5s\"/></operations></primitive>"
    )
}

/// Whether the resource may run on several machines.
pub fn is_clone(rsc: &str) -> bool {
    rsc == CLONE || rsc == PROMOTABLE
}

/// With `no-quorum-policy=demote`, promotable instances keep running without quorum, and a failed one is recovered.
pub fn stays_unpromoted(world: &World, operation: &Operation) -> bool {
    world.plan.policy == "demote" && operation.resource.id == PROMOTABLE && operation.task == "start"
}

// The following functions model the agent.

/// Called directly before the agent runs. It checks the order of operations (S10).
pub fn before_operation(world: &mut World, m: usize, operation: &Operation) {
    let (rsc, task) = (operation.resource.id.as_str(), operation.task.as_str());
    if let Some(at) = GROUP.iter().position(|id| *id == rsc) {
        let active = &world.machines[m].active;
        let out_of_order = match task {
            "start" => GROUP[..at].iter().find(|id| !active.contains(**id)),
            "stop" if active.contains(rsc) => GROUP[at + 1..].iter().find(|id| active.contains(**id)),
            _ => None,
        };
        if let Some(other) = out_of_order {
            let text = format!("S10: {task} {rsc} on n{} out of the order of its group: {other}", m + 1);
            Checks::fail(world, text);
        }
    }
    for (order, first, first_task, then) in ORDERS {
        let is_first =
            |run: &Running| run.operation.task == first_task && first.contains(&&*run.operation.resource.id);
        let is_ordered = (rsc, task) == (then, "start") && world.plan.constraints.contains(order);
        // After a split without fencing another copy may have been there all along.
        let has_all = |machine: &Machine| first.iter().all(|id| machine.active.contains(*id));
        let is_met = !world.plan.fencing
            && first_task == "start"
            && world.machines.iter().enumerate().any(|(other, machine)| other != m && has_all(machine));
        if is_ordered && !is_met && world.machines[m].running.values().any(is_first) {
            Checks::fail(world, format!("S10: start {rsc} on n{} amid the {first_task} of {first:?}", m + 1));
        }
    }
    if rsc == PROMOTABLE && task == "promote" {
        if !world.machines[m].active.contains(rsc) {
            Checks::fail(world, format!("S10: {rsc} is promoted on n{}, where it does not run", m + 1));
        }
        world.machines[m].active.insert(PROMOTED.to_owned());
        Checks::becomes_active(world, m, PROMOTED);
    }
}

/// Called after the agent has succeeded. Returns an exit code that replaces 0, if any.
pub fn apply_success(machine: &mut Machine, operation: &Operation) -> Option<i32> {
    if operation.resource.id != PROMOTABLE {
        return None;
    }
    match operation.task.as_str() {
        "demote" | "stop" => drop(machine.active.remove(PROMOTED)),
        "monitor" if machine.active.contains(PROMOTED) => {
            return Some(rhapsody_scheduler::observe::rc::PROMOTED);
        }
        _ => {}
    }
    None
}

/// After its start, the agent sets its promotion score.
pub fn after_success(world: &mut World, m: usize, operation: &Operation) {
    if operation.resource.id == PROMOTABLE && operation.task == "start" {
        set_score(world, m);
    }
}

/// Retries while no node process is running, much as real agents set the score at each monitor.
fn set_score(world: &mut World, m: usize) {
    if world.machines[m].process.is_some() {
        let (name, value) = (format!("master-{PROMOTABLE}"), Some((10 - m).to_string()));
        world.request(m, Request::SetAttribute { node: None, name, value, dampen_ms: None });
    } else if world.machines[m].active.contains(PROMOTABLE) {
        world.later(1000, move |world| {
            if world.machines[m].active.contains(PROMOTABLE) {
                set_score(world, m);
            }
        });
    }
}

impl Checks {
    /// Checks that the group is on one machine, the clones are on all, and one instance is promoted.
    pub fn collections_are_active(world: &World) -> Result<(), String> {
        if !world.plan.extra_resources.contains(CLONE) {
            return Ok(());
        }
        let hosts_of = |id: &str| -> Vec<&str> {
            let hosts = world.machines.iter().filter(|machine| machine.active.contains(id));
            hosts.map(|machine| machine.name.as_str()).collect()
        };
        let group = hosts_of(GROUP[0]);
        for (id, is_correct) in [
            (GROUP[0], group.len() == 1),
            (GROUP[1], hosts_of(GROUP[1]) == group),
            (GROUP[2], hosts_of(GROUP[2]) == group),
            (CLONE, hosts_of(CLONE).len() == world.plan.nodes),
            (PROMOTABLE, hosts_of(PROMOTABLE).len() == world.plan.nodes),
            (PROMOTED, hosts_of(PROMOTED).len() == 1),
        ] {
            if !is_correct {
                return Err(format!("{id} is active on {:?}", hosts_of(id)));
            }
        }
        Ok(())
    }
}
