//! Lasting defects of agents, and crashes of their services.

use super::World;
use super::agents::is_probe;
use rhapsody_node::{Input, Operation};

/// The way in which an agent's action misbehaves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Defect {
    /// It returns a generic error.
    Fails,
    /// It runs until its timeout.
    Hangs,
    /// It succeeds, but takes seconds.
    Slow,
}

/// A defect of one kind of action, which lasts until the time `until`.
#[derive(Debug, Clone, Copy)]
pub struct Broken {
    /// An agent's action, or `probe`.
    pub action: &'static str,
    /// `None` means all machines.
    pub machine: Option<usize>,
    pub defect: Defect,
    pub until: u64,
}

/// Crashes the service wherever it runs and the node process is not paused, and notifies that process.
pub fn crash(world: &mut World, resource: &str) {
    crash_with_recovery(world, resource, 0);
}

/// Like [`crash`], for a service whose start on that machine then takes `recovery_ms`. A start that is ended earlier
/// has achieved nothing.
pub fn crash_with_recovery(world: &mut World, resource: &str, recovery_ms: u64) {
    for m in 0..world.plan.nodes {
        let machine = &mut world.machines[m];
        let is_awake = world.now > machine.resumes_at();
        if machine.is_up() && is_awake && machine.active.remove(resource) {
            if recovery_ms > 0 {
                world.recoveries.insert((m, resource.to_owned()), recovery_ms);
            }
            let reason = "it crashed".to_owned();
            world.drive(m, Input::ServiceEvent { resource: resource.to_owned(), reason });
        }
    }
}

/// The defect that affects this operation, if any.
pub fn defect(world: &World, m: usize, operation: &Operation) -> Option<Defect> {
    let action = if is_probe(operation) { "probe" } else { &operation.task };
    if action == "start" && world.cannot_start == Some(operation.resource.id.as_str()) {
        return Some(Defect::Fails);
    }
    let applies = |broken: &&Broken| {
        broken.action == action
            && broken.machine.is_none_or(|affected| affected == m)
            && world.now < broken.until
    };
    world.broken_agents.iter().find(applies).map(|broken| broken.defect)
}
