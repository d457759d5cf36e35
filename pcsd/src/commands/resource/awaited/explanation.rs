//! Words the reason why a resource is not in the requested state.

use super::placement::Placement;
use super::shortfall::Shortfall;
use rhapsody_cib::Score;
use rhapsody_ops::resource::tree;
use rhapsody_reports::conditions::Kind;
use rhapsody_scheduler::explain::explain;
use rhapsody_status::{Failure, Status};

/// The `op-status` of an operation whose agent has exited, so that its exit code is the result.
const OP_STATUS_DONE: i32 = 0;

/// Explains a shortfall of `resource` by its failed operations. If there are none and `may_schedule` is set, it gives
/// the scheduler's reasons.
pub(super) fn reason(
    placement: &Placement,
    shortfall: &Shortfall,
    resource: &str,
    may_schedule: bool,
) -> String {
    let id = shortfall.primitive();
    if let (Shortfall::Failing(_), Some(check)) = (shortfall, placement.failing_check(id)) {
        return check.text.clone();
    }
    let (mut failures, mut failed) = (failed_operations(placement, id), id);
    if failures.is_empty() && matches!(shortfall, Shortfall::Active(_)) {
        // A group comes back from a move if any of its members fails at the destination.
        let members = placement.primitives(resource);
        failures = members.iter().flat_map(|member| failed_operations(placement, member)).collect();
        failed = resource;
    }
    if !failures.is_empty() {
        return with_remedy(&failures, failed);
    }
    let mut causes: Vec<String> = symptom(placement, shortfall, resource).into_iter().collect();
    if may_schedule {
        causes.extend(cluster_obstacles(&placement.status));
        causes.extend(scheduler_obstacles(placement, shortfall));
    }
    if matches!(shortfall, Shortfall::Stopped(_)) {
        causes.extend(recorded_failures(placement, id));
    }
    causes.push(format!("see 'rhapsody resource why {id}'"));
    causes.join("; ")
}

/// The recorded failures of a resource and of the rest of its group, if there are any.
pub(super) fn recorded_failures(placement: &Placement, resource: &str) -> Option<String> {
    let cib = placement.cib;
    let top = tree::id(cib, tree::top(cib, tree::find(cib, resource)?));
    let members = placement.primitives(&top);
    let failures: Vec<String> =
        members.iter().flat_map(|member| failed_operations(placement, member)).collect();
    (!failures.is_empty()).then(|| with_remedy(&failures, &top))
}

/// A failure stays on record after its cause is repaired, and would otherwise read as a new one.
fn with_remedy(failures: &[String], id: &str) -> String {
    format!("{}; once the cause is repaired, run 'rhapsody resource cleanup {id}'", failures.join("; "))
}

/// Describes the failures of a primitive and of its health checks.
fn failed_operations(placement: &Placement, id: &str) -> Vec<String> {
    let mut descriptions = Vec::new();
    for id in std::iter::once(id.to_owned()).chain(placement.checks(id)) {
        descriptions.extend(placement.failures(&id).into_iter().map(|failure| describe(&id, failure)));
    }
    descriptions
}

fn describe(id: &str, failure: &Failure) -> String {
    let result = if failure.status_code == OP_STATUS_DONE { failure.rc_text } else { failure.status };
    let detail =
        if failure.exit_reason.is_empty() { String::new() } else { format!(": {}", failure.exit_reason) };
    format!("{} of '{id}' failed on {} ({result}{detail})", failure.task, failure.node)
}

/// States the shortfall, unless the message about the location of `resource` already does.
fn symptom(placement: &Placement, shortfall: &Shortfall, resource: &str) -> Option<String> {
    match shortfall {
        Shortfall::Unpromoted(id) if !placement.is_promoted(id) => Some("no instance is promoted".to_owned()),
        Shortfall::Unpromoted(_) => Some("the promoted role has not moved".to_owned()),
        _ if shortfall.primitive() == resource => None,
        Shortfall::Stopped(id) => Some(format!("'{id}' is stopped")),
        Shortfall::Active(id) => Some(format!("'{id}' is still active")),
        Shortfall::Failing(id) => Some(format!("'{id}' does not pass")),
    }
}

/// The conditions that hold up all resources.
fn cluster_obstacles(status: &Status) -> Vec<String> {
    let mut causes = Vec::new();
    if !status.summary.quorate {
        causes.push("the cluster has no quorum".to_owned());
    }
    let unclean = status.nodes.iter().filter(|node| node.unclean);
    causes.extend(unclean.map(|node| format!("{} is not fenced yet", node.name)));
    let no_device = status.warnings.iter().filter(|warning| warning.is(Kind::NoFenceDevice));
    causes.extend(no_device.map(|_| "fencing is enabled, and there is no fence device".to_owned()));
    causes
}

/// The scheduler's reasons for the primitive's state. For a stopped one, they include the first obstacle on each node.
fn scheduler_obstacles(placement: &Placement, shortfall: &Shortfall) -> Vec<String> {
    let now = placement.status.summary.last_update;
    let Some(explanation) = explain(placement.cib, now, shortfall.primitive()).unwrap_or_default().pop()
    else {
        return Vec::new();
    };
    let mut causes: Vec<String> = Vec::new();
    causes.extend(explanation.conditions);
    if matches!(shortfall, Shortfall::Stopped(_)) {
        for node in &explanation.nodes {
            let bans = node.parts.iter().filter(|part| Score(part.score) == Score::MINUS_INFINITY);
            let first = node.obstacles.iter().copied().chain(bans.map(|ban| ban.text.as_str())).next();
            causes.extend(first.map(|text| format!("on {}: {text}", node.node)));
        }
    }
    causes
}
