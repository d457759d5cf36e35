//! The parameters that an agent gets, and their digests, by which a history shows whether they have changed.

use crate::config::{NodeIdx, ResourceIdx, Values};
use crate::observe::Record;
use crate::plan::Scene;
use rhapsody_cib::digest::{in_op_digest, op_digest};

/// Where a history does not say which parameters are private.
const PRIVATE: &str = "passwd password user";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Change {
    None,
    /// Only in parameters that the agent can take over while it runs.
    Reloadable,
    Other,
}

/// Those of the resource on a node, and those of the operation.
pub fn parameters(
    scene: Scene,
    rsc: ResourceIdx,
    node: Option<NodeIdx>,
    name: &str,
    interval_ms: u64,
) -> Values {
    let (config, attributes) = (scene.config, scene.attributes(node));
    let mut parameters = config.parameters(scene.input, rsc, attributes);
    parameters.extend(config.operation_parameters(scene.input, rsc, name, interval_ms, attributes));
    // A bundle without addresses of its own is reached at the node that runs the container.
    if let Some(container) = config[rsc].container
        && let Some(address) = parameters.get_mut("addr").filter(|address| *address == "#uname")
        && let Some(host) = scene.target(container).or_else(|| scene.current(container))
    {
        address.clone_from(&config[host].name);
    }
    parameters
}

/// How the configuration differs from what a recorded operation was run with.
pub fn compare(scene: Scene, unit: ResourceIdx, node: NodeIdx, record: &Record) -> Change {
    let recorded = |name| scene.input.doc.attr(record.element, name);
    let interval_ms = u64::from(record.interval_ms);
    // Whatever made the unit active did so with the parameters of a start.
    let name = if interval_ms == 0 { "start" } else { recorded("operation").unwrap_or_default() };
    let mut parameters = parameters(scene, unit, Some(node), name, interval_ms);
    if interval_ms > 0 {
        let attributes = scene.attributes(Some(node));
        let mut meta = scene.config.operation_meta(scene.input, unit, name, interval_ms, attributes);
        parameters.extend(meta.swap_remove("timeout").map(|timeout| ("CRM_meta_timeout".into(), timeout)));
    }
    let is_listed = |list: &str, name: &str| list.split_whitespace().any(|listed| listed == name);
    let needs_restart = recorded("op-restart-digest").filter(|_| interval_ms == 0).map(|digest| {
        let fixed = recorded("op-force-restart");
        digest != digest_of(&parameters, |name| fixed.is_none_or(|list| is_listed(list, name)))
    });
    let change = match needs_restart {
        Some(true) => Change::Other,
        _ if recorded("op-digest") == Some(&digest_of(&parameters, |_| true)) => return Change::None,
        // The agent has not said that it can reload what belongs to an operation.
        Some(false) if recorded("op-digest") == Some(&of_unit(scene, unit, node)[0]) => Change::Other,
        Some(false) => Change::Reloadable,
        None => Change::Other,
    };
    let only_secrets_differ = scene.input.sanitized
        && recorded("op-secure-digest").is_some_and(|digest| {
            let private = recorded("op-secure-params").unwrap_or(PRIVATE);
            digest == public_digest(scene, unit, &parameters, private)
        });
    if only_secrets_differ { Change::None } else { change }
}

/// The digests of all parameters of a unit and of its public ones, without those of any operation.
pub fn of_unit(scene: Scene, unit: ResourceIdx, node: NodeIdx) -> [String; 2] {
    let parameters = scene.config.parameters(scene.input, unit, scene.attributes(Some(node)));
    [digest_of(&parameters, |_| true), public_digest(scene, unit, &parameters, PRIVATE)]
}

fn public_digest(scene: Scene, unit: ResourceIdx, parameters: &Values, private: &str) -> String {
    let is_device = scene.config[unit].is_fence_device();
    digest_of(parameters, |name| {
        let is_for_cluster = is_device && (name.starts_with("pcmk_") || name == "provides");
        !is_for_cluster
            && !name.starts_with("CRM_meta_")
            && !private.split_whitespace().any(|other| other == name)
    })
}

fn digest_of(parameters: &Values, counts: impl Fn(&str) -> bool) -> String {
    let all = parameters.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    op_digest(all.filter(|(name, _)| in_op_digest(name, true) && counts(name)))
}
