//! Messages about resources of the running cluster: their location, moves, restarts, stops and cleanups.
//!
//! A parameter `nodes` lists the nodes on which a resource is active.

use super::{because, listed, plural, quoted};
use crate::Message;
use crate::code::{self, Code};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

/// Formats a list as `node 'n1'` or `nodes 'n1', 'n2'`.
fn on_nodes(nodes: &BTreeSet<String>) -> String {
    format!("{} {}", plural(nodes.len(), "node", "nodes"), quoted(nodes))
}

/// Builds a message with the field `resource_id`.
fn resource_message(code: Code, id: &str, text: impl Into<String>) -> Message {
    Message::new(code, text).with("resource_id", id)
}

/// `by_role` lists the nodes of the `Promoted`, `Unpromoted` and `Started` instances.
pub fn resource_running_on_nodes(id: &str, by_role: &[(&str, BTreeSet<String>)]) -> Message {
    let describe_role = |(role, nodes): &(&str, BTreeSet<String>)| {
        let role = match *role {
            "Promoted" => "promoted",
            "Unpromoted" => "unpromoted",
            _ => "running",
        };
        format!("{role} on {}", on_nodes(nodes))
    };
    let parts: Vec<String> = by_role.iter().map(describe_role).collect();
    let by_role: BTreeMap<&str, &BTreeSet<String>> =
        by_role.iter().map(|(role, nodes)| (*role, nodes)).collect();
    resource_message(code::RESOURCE_RUNNING_ON_NODES, id, format!("resource '{id}' is {}", parts.join("; ")))
        .with("roles_with_nodes", by_role)
}

pub fn resource_does_not_run_after_start(id: &str) -> Message {
    Message { message: format!("resource '{id}' did not stay up"), ..resource_does_not_run(id) }
}

pub fn resource_does_not_run(id: &str) -> Message {
    resource_message(code::RESOURCE_DOES_NOT_RUN, id, format!("resource '{id}' is not running on any node"))
}

/// A wait has failed. `message` reports where the resource is.
pub fn with_reason(mut message: Message, reason: &str) -> Message {
    message.message = format!("{}: {reason}", message.message);
    message.with("reason", reason)
}

pub fn cib_simulate_error(reason: impl Display) -> Message {
    because(code::CIB_SIMULATE_ERROR, "Unable to simulate changes in CIB: ", reason)
}

// Moving.

/// A move has created the temporary constraint that it removes again when the resource has moved.
pub fn resource_move_constraint_created_for_now(id: &str) -> Message {
    let text = format!("Location constraint to move resource '{id}' has been created");
    resource_message(code::RESOURCE_MOVE_CONSTRAINT_CREATED_FOR_NOW, id, text)
}

pub fn resource_move_constraint_removed(id: &str) -> Message {
    let text = format!("Location constraint created to move resource '{id}' has been removed");
    resource_message(code::RESOURCE_MOVE_CONSTRAINT_REMOVED, id, text)
}

pub fn resource_move_did_not_succeed(id: &str, nodes: &BTreeSet<String>) -> Message {
    let whereabouts = match nodes.len() {
        0 => "not running".to_owned(),
        _ => format!("running on {}", on_nodes(nodes)),
    };
    let text = format!("resource '{id}' is {whereabouts}; it did not stay where it was to go");
    resource_message(code::RESOURCE_MOVE_DID_NOT_SUCCEED, id, text).with("nodes", nodes)
}

pub fn cannot_move_resource_not_running(id: &str) -> Message {
    let text = format!("It is not possible to move resource '{id}' as it is not running on any node");
    resource_message(code::CANNOT_MOVE_RESOURCE_NOT_RUNNING, id, text)
}

pub fn resource_already_running_on_node(id: &str, nodes: &BTreeSet<String>) -> Message {
    let text = format!("resource '{id}' is already running on {}, nothing was changed", on_nodes(nodes));
    resource_message(code::RESOURCE_ALREADY_RUNNING_ON_NODE, id, text).with("nodes", nodes)
}

pub fn resource_move_not_affecting_resource(id: &str) -> Message {
    let text = format!(
        "A location constraint would not move resource '{id}': another constraint probably keeps it in \
         place"
    );
    resource_message(code::RESOURCE_MOVE_NOT_AFFECTING_RESOURCE, id, text)
}

pub fn resource_move_not_affecting_resource_again(id: &str) -> Message {
    let text =
        format!("there is a constraint that moves resource '{id}' already; see 'rhapsody resource clear'");
    resource_message(code::RESOURCE_MOVE_NOT_AFFECTING_RESOURCE, id, text)
}

pub fn resource_move_affects_other_resources(id: &str, others: &BTreeSet<String>) -> Message {
    let text = format!("Moving resource '{id}' affects resources: {}", quoted(others));
    resource_message(code::RESOURCE_MOVE_AFFECTS_OTHER_RESOURCES, id, text).with("affected_resources", others)
}

pub fn resource_move_autoclean_simulation_failure(id: &str) -> Message {
    let text = format!(
        "Resource '{id}' would move back once the temporary constraint is removed; 'rhapsody resource \
         move-with-constraint' moves it and keeps the constraint"
    );
    resource_message(code::RESOURCE_MOVE_AUTOCLEAN_SIMULATION_FAILURE, id, text)
}

pub fn resource_relocate_nothing_to_do() -> Message {
    Message::new(code::RESOURCE_RELOCATE_NOTHING_TO_DO, "every resource is at its best node already")
}

pub fn resource_relocate_constraint_created(id: &str, node: &str) -> Message {
    let text = format!("Creating location constraint: {id} prefers {node}=INFINITY");
    resource_message(code::RESOURCE_RELOCATE_CONSTRAINT_CREATED, id, text).with("node", node)
}

// Restarting.

pub fn resource_restarted(id: &str) -> Message {
    resource_message(code::RESOURCE_RESTARTED, id, format!("{id} successfully restarted"))
}

/// The resource runs nowhere, or not on the `node` on which it was to be restarted.
pub fn resource_not_running(id: &str, node: Option<&str>) -> Message {
    let whereabouts = node.map(|node| format!(" on node '{node}'")).unwrap_or_default();
    let text = format!("resource '{id}' is not running{whereabouts} and so cannot be restarted");
    resource_message(code::RESOURCE_NOT_RUNNING, id, text).with("node", node)
}

pub fn resource_restart_error_not_stopped(id: &str, nodes: &BTreeSet<String>) -> Message {
    let text = format!("resource '{id}' did not stop on {}; nothing was restarted", on_nodes(nodes));
    resource_message(code::RESOURCE_RESTART_ERROR, id, text).with("nodes", nodes)
}

pub fn resource_restart_error_not_started(id: &str) -> Message {
    let text = format!("resource '{id}' was stopped and did not start again");
    resource_message(code::RESOURCE_RESTART_ERROR, id, text)
}

pub fn resource_restart_node_is_for_multiinstance_only() -> Message {
    let text = "can only restart on a specific node for a clone or bundle resource";
    Message::new(code::RESOURCE_RESTART_NODE_IS_FOR_MULTIINSTANCE_ONLY, text)
}

pub fn resource_restart_using_parent_resource(id: &str, parent: &str) -> Message {
    let text = format!("using '{parent}', because '{id}' runs in it as one of several instances");
    resource_message(code::RESOURCE_RESTART_USING_PARENT_RESOURCE, id, text).with("parent_id", parent)
}

pub fn invalid_option_value_timeout(value: &Value) -> Message {
    Message::new(code::INVALID_OPTION_VALUE, "'timeout' must be a number of seconds, at most a day")
        .with("option_name", "timeout")
        .with("option_value", value)
}

// Stopping.

/// `simulated` describes the transition that the cluster would run.
pub fn resource_disable_affects_other_resources(
    disabled: &[String],
    affected: &[String],
    simulated: &str,
) -> Message {
    let text = format!(
        "Disabling {} would have an effect on other resources: {}\n{}",
        listed(disabled),
        listed(affected),
        simulated.trim_end()
    );
    Message::new(code::RESOURCE_DISABLE_AFFECTS_OTHER_RESOURCES, text)
        .with("disabled_resource_list", disabled)
        .with("affected_resource_list", affected)
        .with("plaintext_output", simulated)
}

pub fn stopping_resources_before_deleting(ids: &[String]) -> Message {
    let text = format!("Stopping resource{} {} before deleting", plural(ids.len(), "", "s"), listed(ids));
    Message::new(code::STOPPING_RESOURCES_BEFORE_DELETING, text).with("resource_id_list", ids)
}

pub fn cannot_remove_resources_not_stopped(ids: &BTreeSet<String>, nodes: &BTreeSet<String>) -> Message {
    let text = format!(
        "Resource{} {} cannot be removed: {} not stopped on {}; see 'rhapsody status --full' for why",
        plural(ids.len(), "", "s"),
        quoted(ids),
        plural(ids.len(), "is", "are"),
        on_nodes(nodes)
    );
    Message::new(code::CANNOT_REMOVE_RESOURCES_NOT_STOPPED, text)
        .with("resource_id_list", ids)
        .with("nodes", nodes)
}

// Cleanup and refresh. No resource means all resources, and no nodes means all nodes.

pub fn resource_cleanup_done(resource: Option<&str>, nodes: &[String]) -> Message {
    cleaned_up(code::RESOURCE_CLEANUP_DONE, resource, nodes)
}

pub fn refresh_adopts_parameters(resource: &str, parameters: &[String]) -> Message {
    let text = format!(
        "'{resource}' was started with other values for {}. If its agent finds it running with the new ones, the cluster \
         adopts them without a restart. Make sure that the service really uses them, or its next stop may miss it",
        parameters.join(", ")
    );
    Message::new(code::RESOURCE_REFRESH_ADOPTS_PARAMETERS, text)
        .with("resource", resource)
        .with("parameters", parameters)
}

pub fn resource_refresh_done(resource: Option<&str>, nodes: &[String]) -> Message {
    cleaned_up(code::RESOURCE_REFRESH_DONE, resource, nodes)
}

fn cleaned_up(code: Code, resource: Option<&str>, nodes: &[String]) -> Message {
    let location = if nodes.is_empty() { "all nodes".to_owned() } else { nodes.join(", ") };
    let text = format!("Cleaned up {} on {location}", resource.unwrap_or("all resources"));
    Message::new(code, text).with("resource", resource).with("nodes", nodes)
}

pub fn invalid_option_value_interval(interval: &str) -> Message {
    Message::new(code::INVALID_OPTION_VALUE, format!("'{interval}' is not an interval; write it as '10s'"))
        .with("option_name", "interval")
        .with("option_value", interval)
}

pub fn read_without_quorum() -> Message {
    Message::new(
        code::READ_WITHOUT_QUORUM,
        "this node has no quorum, so its configuration may be out of date",
    )
}

pub fn changed_before_quorum() -> Message {
    let text = "the cluster has no quorum yet, so the change is only on the disk of each node that is online. It reaches \
                the others when they join, unless they were configured too";
    Message::new(code::CHANGED_WITHOUT_QUORUM, text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_are_listed_by_role() {
        let nodes = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<BTreeSet<_>>();
        let by_role = [("Promoted", nodes(&["n1"])), ("Unpromoted", nodes(&["n3", "n2"]))];
        let message = resource_running_on_nodes("a", &by_role);
        assert_eq!(message.message, "resource 'a' is promoted on node 'n1'; unpromoted on nodes 'n2', 'n3'");
        assert_eq!(message.payload["roles_with_nodes"]["Unpromoted"][0], "n2");
    }
}
