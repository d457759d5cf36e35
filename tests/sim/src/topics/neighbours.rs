//! Adds services that no other depends on, and that keep the cluster busy: their operations take minutes, they crash
//! after each start, or their attributes keep changing. They outlast the faults, so the recovery happens beside them.

use super::Topic;
use crate::machine::node_name;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::World;
use crate::xml;
use rhapsody_node::Operation;
use rhapsody_protocol::Request;
use std::collections::{BTreeMap, BTreeSet};

pub(crate) const LABEL: &str = "neighbours keep the cluster busy";

pub const TOPIC: Topic = Topic { injections: &[LABEL], draw, repair: |_| {} };

/// The neighbours behave well from this time on.
pub(crate) const END_MS: u64 = LAST_MS + 35_000;
/// The `node-action-limit` of a cluster with neighbours.
pub(crate) const SLOTS: usize = 4;
/// Each id of a neighbour begins with this.
const PREFIX: &str = "busy-";
/// A location constraint of the first neighbour tests this attribute.
pub(crate) const TESTED_ATTRIBUTE: &str = "reachable";

/// How the neighbours' agents behave.
#[derive(Default)]
pub(crate) struct Neighbours {
    /// The duration of each slow operation, by resource and task.
    durations_ms: BTreeMap<(String, &'static str), u64>,
    /// The services that end just after each start.
    crashing: BTreeSet<String>,
}

/// The neighbours of one machine.
#[derive(Debug, Clone, Copy, Default)]
pub struct Crowd {
    pub machine: usize,
    /// The number of services whose next start takes minutes.
    pub slow_starts: usize,
    pub slow_stops: usize,
    pub crash_loops: usize,
    /// How long each start in a crash loop takes.
    pub loop_ms: u64,
}

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if !plan.is_scripted() && rng.percent(3) {
        add_random(plan, rng);
    }
}

/// Adds a crowd and a writer. The slow operations leave a slot free, because other checks have fixed times.
pub(crate) fn add_random(plan: &mut Plan, rng: &mut Rng) {
    if plan.has_injection(LABEL) {
        return;
    }
    let slow_starts = rng.index(SLOTS);
    let crowd = Crowd {
        machine: rng.index(plan.nodes),
        slow_starts,
        slow_stops: rng.index(SLOTS - slow_starts),
        crash_loops: *rng.pick(&[0, 1, SLOTS + 2]),
        loop_ms: rng.between(100, 400),
    };
    add(plan, crowd, rng.between(FIRST_MS, 2 * FIRST_MS));
    let (m, name) = (rng.index(plan.nodes), *rng.pick(&["load", TESTED_ATTRIBUTE]));
    let interval_ms = *rng.pick(&[150, 250, 700]);
    plan.inject(FIRST_MS, "an attribute keeps changing", move |world| {
        keep_writing(world, interval_ms, move |world| set_attribute(world, m, name, world.now));
    });
}

/// Adds the services of a crowd. They start like any other, and begin to misbehave at the time `at`.
pub fn add(plan: &mut Plan, crowd: Crowd, at: u64) {
    let ids = |kind: &str, count: usize| -> Vec<String> {
        (1..=count).map(|number| format!("{PREFIX}{kind}{number}")).collect()
    };
    let (starts, stops) = (ids("start", crowd.slow_starts), ids("stop", crowd.slow_stops));
    let loops = ids("loop", crowd.crash_loops);
    for id in starts.iter().chain(&stops).chain(&loops) {
        add_service(plan, id, crowd.machine, "");
    }
    if let Some(id) = starts.iter().chain(&stops).chain(&loops).next() {
        plan.constraints += &format!(
            "<rsc_location id='{PREFIX}l' rsc='{id}'><rule id='{PREFIX}r' score='1'>\
             <expression id='{PREFIX}e' attribute='{TESTED_ATTRIBUTE}' operation='defined'/></rule></rsc_location>"
        );
    }
    plan.properties.push(("node-action-limit", SLOTS.to_string()));
    plan.inject(at, LABEL, move |world| {
        starts.iter().for_each(|id| slow_down(world, id, "start", END_MS));
        stops.iter().for_each(|id| slow_down(world, id, "stop", END_MS));
        loops.iter().for_each(|id| slow_down(world, id, "start", crowd.loop_ms));
        world.neighbours.crashing.extend(loops.iter().cloned());
        starts.iter().chain(&stops).chain(&loops).for_each(|id| end_service(world, id));
    });
}

/// Adds a service that only machine `m` may run. `attribute_sets` is XML.
pub(crate) fn add_service(plan: &mut Plan, id: &str, m: usize, attribute_sets: &str) {
    let operations =
        [xml::monitor_every(id, "1s"), xml::start_within(id, "600s"), xml::stop_within(id, "600s")];
    plan.neighbours += &xml::dummy(id, attribute_sets, &operations.concat());
    plan.constraints += &format!(
        "<rsc_location id='{id}-l' rsc='{id}'><rule id='{id}-r' score='-INFINITY'>\
         <expression id='{id}-e' attribute='#uname' operation='ne' value='{}'/></rule></rsc_location>",
        node_name(m)
    );
}

/// Makes each such operation take this time, but none lasts beyond [`END_MS`].
pub fn slow_down(world: &mut World, id: &str, task: &'static str, duration_ms: u64) {
    world.neighbours.durations_ms.insert((id.to_owned(), task), duration_ms);
}

/// Crashes a service, which only its next monitor notices.
pub(crate) fn end_service(world: &mut World, id: &str) {
    world.machines.iter_mut().for_each(|machine| _ = machine.active.remove(id));
}

/// Repeats a write until the neighbours behave.
pub(crate) fn keep_writing(world: &mut World, interval_ms: u64, write: impl Fn(&mut World) + 'static) {
    if world.now < END_MS {
        write(world);
        world.later(interval_ms, move |world| keep_writing(world, interval_ms, write));
    }
}

pub(crate) fn set_attribute(world: &mut World, m: usize, name: &str, value: u64) {
    let (name, value) = (name.to_owned(), Some(value.to_string()));
    if world.machines[m].node().is_some() && world.now > world.machines[m].resumes_at() {
        world.request(m, Request::SetAttribute { node: None, name, value, dampen_ms: None });
    }
}

/// Whether the resource is a neighbour. Faults spare their agents, whose timeouts are longer than a run.
pub(crate) fn is_neighbour(id: &str) -> bool {
    id.starts_with(PREFIX)
}

impl Neighbours {
    /// The duration of an operation that begins at the time `now`, if it is slow.
    pub(crate) fn duration_ms(&self, now: u64, operation: &Operation) -> Option<u64> {
        let mut slow = self.durations_ms.iter().filter(|_| now < END_MS);
        let (_, ms) = slow.find(|((id, task), _)| *id == operation.resource.id && *task == operation.task)?;
        Some((*ms).min(END_MS - now))
    }

    /// Whether the service ends as soon as its start has.
    pub(crate) fn crashes(&self, now: u64, id: &str) -> bool {
        now < END_MS && self.crashing.contains(id)
    }
}
