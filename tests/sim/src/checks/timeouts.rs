//! Checks that no start or stop is ended before its timeout, unless its node goes down (S14).

use super::Checks;
use crate::world::World;
use crate::xml;
use rhapsody_cib::duration;
use rhapsody_node::Operation;

impl Checks {
    /// Called when the executor ends an agent that has run since `begun`, for its time limit or on request.
    pub(crate) fn agent_is_killed(world: &mut World, m: usize, operation: &Operation, begun: u64) {
        if !matches!(operation.task.as_str(), "start" | "stop") {
            return;
        }
        Self::count(world, "S14");
        // The time limit that the node has given to the executor is what is being checked, so it comes last.
        let announced_ms = || operation.params.get("CRM_meta_timeout")?.parse().ok();
        let timeout_ms =
            configured_ms(world, m, operation).or_else(announced_ms).unwrap_or(operation.timeout_ms);
        let (task, id, ran_ms) = (&operation.task, &operation.resource.id, world.now - begun);
        if ran_ms < timeout_ms {
            let text = format!("S14: {task} {id} on n{} is ended after {ran_ms} of {timeout_ms} ms", m + 1);
            Self::fail(world, text);
        }
    }
}

fn configured_ms(world: &World, m: usize, operation: &Operation) -> Option<u64> {
    let cib = world.machines[m].node()?.configuration();
    let operations = cib.child(xml::find_by_id(cib, &operation.resource.id)?, "operations")?;
    let op = cib.children(operations).find(|op| cib.attr(*op, "name") == Some(&operation.task))?;
    duration::parse_ms(cib.attr(op, "timeout")?)
}
