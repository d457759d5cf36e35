//! Resolves parameters that are `lrm://` in the CIB. Their values reach the agent, and are removed from its output.

use super::AgentLocations;
use crate::log;
use rhapsody_agents_run::exec::{End, Finished};
use rhapsody_agents_run::local_secrets::{self, PLACEHOLDER};
use rhapsody_node::Operation;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};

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
    let resolved = resolve(&locations.surroundings.secrets, id, task, &mut operation.params);
    if let Err(reason) = resolved {
        // A refused stop would get the node fenced, and a refused probe would hide a running service.
        let is_probe = task == "monitor" && operation.interval_ms == 0;
        if task != "stop" && !is_probe {
            return Err(reason);
        }
        log::warning(format!("{task} of {id}: {reason}; the agent runs without it"));
    }
    Ok(Cow::Owned(operation))
}

/// The secrets that agents got last, by resource and parameter.
fn last_values() -> MutexGuard<'static, BTreeMap<(String, String), String>> {
    static LAST_VALUES: Mutex<BTreeMap<(String, String), String>> = Mutex::new(BTreeMap::new());
    LAST_VALUES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Fills in the secrets. In place of a damaged one, a monitor or a stop gets the value that the resource got last, so that
/// a running service lasts until pcsd has fetched the file again.
fn resolve(
    directory: &Path,
    id: &str,
    task: &str,
    params: &mut BTreeMap<String, String>,
) -> Result<(), String> {
    let secret_names = params.iter().filter(|(_, value)| *value == PLACEHOLDER).map(|(name, _)| name);
    let keys: Vec<(String, String)> = secret_names.map(|name| (id.to_owned(), name.clone())).collect();
    for key @ (_, name) in keys.iter().filter(|_| matches!(task, "monitor" | "stop")) {
        if local_secrets::is_damaged(directory, id, name)
            && let Some(value) = last_values().get(key)
        {
            params.insert(name.clone(), value.clone());
        }
    }
    let result = local_secrets::resolve(directory, id, params);
    last_values()
        .extend(keys.into_iter().filter_map(|key| params.get(&key.1).cloned().map(|value| (key, value))));
    result
}

/// Hides the secrets of a resource in its agent's output. The node hides only the values that are in the CIB.
pub fn scrub(locations: &AgentLocations, resource: &str, finished: &mut Finished) {
    let remembered = last_values()
        .iter()
        .filter(|((id, _), _)| id == resource)
        .map(|(_, value)| value.clone())
        .collect::<Vec<_>>();
    let secrets =
        local_secrets::values(&locations.surroundings.secrets, resource).chain(remembered).collect();
    finished.stderr = rhapsody_cib::secrets::scrub(std::mem::take(&mut finished.stderr), &secrets);
    // The stdout of a successful run is never shown, and must stay intact because it is a fence agent's result.
    if finished.end != End::Exited(0) {
        finished.stdout = rhapsody_cib::secrets::scrub(std::mem::take(&mut finished.stdout), &secrets);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_running_service_keeps_its_secret_while_the_file_is_damaged() {
        let temp = tempfile::tempdir().unwrap();
        let write = |text: &str| {
            rhapsody_host::files::write_volatile(&temp.path().join("kept/password"), text.as_bytes(), 0o600)
                .unwrap();
        };
        let password_for = |task: &str| {
            let mut params = BTreeMap::from([("password".to_owned(), PLACEHOLDER.to_owned())]);
            resolve(temp.path(), "kept", task, &mut params).ok().map(|()| params["password"].clone())
        };
        write("tiger\n");
        assert_eq!(password_for("start").unwrap(), "tiger");
        write("");
        assert_eq!(
            ["start", "monitor", "stop"].map(password_for),
            [None, Some("tiger".into()), Some("tiger".into())]
        );
    }
}
