//! Administrators update, refresh, delete and create a resource. It behaves like an IP address: an agent that is
//! called with a different `value` neither finds nor stops it.

use super::Topic;
use crate::checks::Checks;
use crate::machine::Machine;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::World;
use rhapsody_cib::{Cib, nvpair};
use rhapsody_node::Operation;
use rhapsody_protocol::Request;

pub const TOPIC: Topic = Topic {
    injections: &["resource update", "resource refresh", "resource delete", "resource create"],
    draw,
    repair: |_| {},
};

const NAME: &str = "address";

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if !rng.percent(40) {
        return;
    }
    plan.extra_resources.push_str(&primitive("v0"));
    let nodes = plan.nodes as u64;
    let mut at = rng.between(FIRST_MS, LAST_MS / 2);
    for number in 1..=rng.between(2, 6) {
        let m = rng.below(nodes) as usize;
        let value = format!("v{number}");
        match rng.below(5) {
            0 | 1 => plan.inject(at, "resource update", move |world| {
                world.change(m, |cib| set_value(cib, &value));
            }),
            2 => plan.inject(at, "resource refresh", move |world| {
                world.request(
                    m,
                    Request::Refresh { resource: Some(NAME.to_owned()), node: None, strict: false },
                );
            }),
            _ => {
                plan.inject(at, "resource delete", move |world| {
                    world.change(m, delete);
                });
                if rng.percent(60) {
                    at += rng.between(20, 3000);
                    plan.inject(at, "resource create", move |world| {
                        world.change(m, |cib| create(cib, &value));
                    });
                }
            }
        }
        at += *rng.pick(&[5, 40, 200, 1500, 4000]);
    }
}

fn primitive(value: &str) -> String {
    format!(
        "<primitive id=\"{NAME}\" class=\"ocf\" provider=\"heartbeat\" type=\"Dummy\">\
         <instance_attributes id=\"{NAME}-i\"><nvpair id=\"{NAME}-v\" name=\"value\" value=\"{value}\"/></instance_attributes>\
         <operations><op id=\"{NAME}-m\" name=\"monitor\" interval=\"2s\" timeout=\"5s\"/>\
         <op id=\"{NAME}-p\" name=\"stop\" interval=\"0s\" timeout=\"5s\"/></operations></primitive>"
    )
}

fn find(cib: &Cib) -> Option<rhapsody_cib::Element> {
    cib.resources().and_then(|resources| cib.children(resources).find(|e| cib.attr(*e, "id") == Some(NAME)))
}

fn set_value(cib: &mut Cib, value: &str) {
    let block = find(cib).and_then(|e| cib.child(e, "instance_attributes"));
    if let Some(attributes) = block {
        nvpair::set(cib, attributes, "value", value);
    }
}

fn delete(cib: &mut Cib) {
    if let Some(resource) = find(cib) {
        cib.remove(resource);
    }
}

fn create(cib: &mut Cib, value: &str) {
    let Ok(parsed) = rhapsody_cib::Document::parse(&primitive(value)) else { return };
    if let (None, Some(resources)) = (find(cib), cib.resources()) {
        cib.copy_from(resources, usize::MAX, &parsed, parsed.root());
    }
}

// The following functions model the agent.

fn value_of(operation: &Operation) -> Option<&String> {
    operation.params.get("value")
}

/// Called directly before a start makes the resource active.
pub fn record_start(machine: &mut Machine, operation: &Operation) {
    let rsc = &operation.resource.id;
    if !machine.active.contains(rsc) {
        machine.values.insert(rsc.clone(), value_of(operation).cloned().unwrap_or_default());
    }
}

/// Whether the operation has the `value` with which the resource was started on the machine.
pub fn matches_start(machine: &Machine, operation: &Operation) -> bool {
    let active = machine.values.get(&operation.resource.id).map_or("", String::as_str);
    value_of(operation).map_or("", String::as_str) == active
}

impl Checks {
    /// Checks, directly before a stop, that it has the parameters of the start (S9).
    pub fn before_stop(world: &mut World, m: usize, operation: &Operation) {
        let machine = &world.machines[m];
        let rsc = &operation.resource.id;
        if machine.active.contains(rsc) && !matches_start(machine, operation) {
            let (start_value, stop_value) = (machine.values.get(rsc).cloned(), value_of(operation).cloned());
            let text = format!(
                "S9: {rsc} was started with {start_value:?} on n{} and is stopped with {stop_value:?}",
                m + 1
            );
            Checks::fail(world, text);
        }
    }

    /// Checks that the resource runs once with its configured value, or has left no trace if it was deleted.
    pub fn runs_as_configured(world: &World) -> Result<(), String> {
        let Some(process) = &world.machines[0].process else { return Ok(()) };
        let cib = process.node().configuration();
        let configured = find(cib).map(|e| {
            let block = cib.child(e, "instance_attributes");
            block.and_then(|block| nvpair::get(cib, block, "value")).unwrap_or_default().to_owned()
        });
        let running: Vec<(&str, &String)> = world
            .machines
            .iter()
            .filter(|machine| machine.powered && machine.active.contains(NAME))
            .filter_map(|machine| Some((machine.name.as_str(), machine.values.get(NAME)?)))
            .collect();
        // A node without a watchdog stays in standby, where the scheduler keeps the history of deleted resources.
        let has_unarmed_node =
            world.plan.watchdogs.as_ref().is_some_and(|watchdogs| watchdogs.timeouts_s.contains(&None));
        match (&configured, &running[..]) {
            (Some(value), [(_, active)]) if *active == value => Ok(()),
            (None, []) if has_unarmed_node || !process.node().has_history_of(NAME) => Ok(()),
            _ => Err(format!("{NAME} is configured with {configured:?}, but runs with {running:?}")),
        }
    }
}
