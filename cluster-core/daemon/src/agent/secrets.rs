//! Resolves parameters that are `lrm://` in the CIB. Their values reach the agent, and are removed from its output.

use super::AgentLocations;
use crate::log;
use rhapsody_agents_run::exec::{End, Finished};
use rhapsody_agents_run::local_secrets::{self, PLACEHOLDER};
use rhapsody_node::Operation;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// Whether a parameter refers to a local secret.
pub fn has_placeholder(params: &BTreeMap<String, String>) -> bool {
    params.values().any(|value| value == PLACEHOLDER)
}

/// Returns the operation with its secrets filled in, or the reason why it cannot run.
pub(super) fn for_operation<'a>(
    locations: &AgentLocations,
    operation: &'a Operation,
) -> Result<Cow<'a, Operation>, String> {
    if !has_placeholder(&operation.params) {
        return Ok(Cow::Borrowed(operation));
    }
    let mut operation = operation.clone();
    let (id, task) = (&operation.resource.id, operation.task.as_str());
    if let Err(reason) = local_secrets::resolve(&locations.surroundings.secrets, id, &mut operation.params) {
        // A refused stop would get the node fenced, and a refused probe would hide a running service.
        let is_probe = task == "monitor" && operation.interval_ms == 0;
        if task != "stop" && !is_probe {
            return Err(reason);
        }
        log::warning(format!("{task} of {id}: {reason}; the agent runs without it"));
    }
    Ok(Cow::Owned(operation))
}

/// Hides the secrets of a resource in its agent's output. The node hides only the values that are in the CIB.
pub fn scrub(locations: &AgentLocations, resource: &str, finished: &mut Finished) {
    let secrets = local_secrets::values(&locations.surroundings.secrets, resource).collect();
    finished.stderr = rhapsody_cib::secrets::scrub(std::mem::take(&mut finished.stderr), &secrets);
    // The stdout of a successful run is never shown, and must stay intact because it is a fence agent's result.
    if finished.end != End::Exited(0) {
        finished.stdout = rhapsody_cib::secrets::scrub(std::mem::take(&mut finished.stdout), &secrets);
    }
}
