//! The actions on a node.

use super::{MAINTENANCE_NOTE, action_form};
use crate::Input;
use crate::dialogs::field::Field;
use crate::dialogs::form::{Form, force_flags};
use rhapsody_ops::node::standby::{MaintenanceList, StandbyList};
use rhapsody_ops::table as ops;
use rhapsody_requests as requests;
use rhapsody_requests::cluster::Where;
use rhapsody_requests::fencing::{Confirm, Fence};
use rhapsody_requests::rolling::{NodeDrain, NodeReturn};

/// Builds the form of the action `name` on `node`. Returns `None` if nodes have no such action.
pub fn form(name: &str, node: &str, input: &Input) -> Option<Form> {
    Some(match name {
        "standby" => start_standby(node),
        "end-standby" => end_standby(node),
        "maintenance" => start_maintenance(node),
        "end-maintenance" => end_maintenance(node),
        "drain" => drain(node, input),
        "return" => return_from_drain(node),
        "fence" => fence(node),
        "confirm-off" => confirm_off(node),
        "start-node" => start(node),
        "stop-node" => stop(node, input),
        _ => return None,
    })
}

fn start_standby(node: &str) -> Form {
    let request = StandbyList { standby: true, node_names: vec![node.to_owned()] };
    Form::new(format!("Put {node} in standby"), "Put in standby", ops::NODE_STANDBY_UNSTANDBY_LIST, &request)
}

fn end_standby(node: &str) -> Form {
    let request = StandbyList { standby: false, node_names: vec![node.to_owned()] };
    Form::new(format!("End standby of {node}"), "End standby", ops::NODE_STANDBY_UNSTANDBY_LIST, &request)
}

fn start_maintenance(node: &str) -> Form {
    let title = format!("Put {node} in maintenance");
    let request = MaintenanceList { maintenance: true, node_names: vec![node.to_owned()] };
    Form::new(title, "Start maintenance", ops::NODE_MAINTENANCE_UNMAINTENANCE_LIST, &request)
        .note(MAINTENANCE_NOTE)
}

fn end_maintenance(node: &str) -> Form {
    let title = format!("End maintenance of {node}");
    let request = MaintenanceList { maintenance: false, node_names: vec![node.to_owned()] };
    Form::new(title, "End maintenance", ops::NODE_MAINTENANCE_UNMAINTENANCE_LIST, &request)
}

fn drain(node: &str, input: &Input) -> Form {
    let request = NodeDrain {
        node: Some(node.to_owned()),
        reason: input.non_empty("reason").map(str::to_owned),
        force_flags: force_flags(input),
        ..Default::default()
    };
    let fields = vec![Field::new("reason", "Reason", "The status shows it until the node has returned.")];
    let form = action_form("Drain", node, requests::NODE_DRAIN, &request)
        .note("The drain is undone if a service does not start elsewhere.")
        .forceable();
    Form { fields, ..form }
}

fn return_from_drain(node: &str) -> Form {
    let request = NodeReturn { node: Some(node.to_owned()), ..Default::default() };
    action_form("Return", node, requests::NODE_RETURN, &request)
        .note("This ends the standby, and waits until the node's replicas have caught up.")
}

fn fence(node: &str) -> Form {
    action_form("Fence", node, requests::STONITH_FENCE, &Fence { node: node.to_owned(), action: None })
        .note("The node is cut off at once. Its resources are not stopped first.")
        .destructive()
}

fn confirm_off(node: &str) -> Form {
    let request = Confirm { node: node.to_owned(), ..Default::default() };
    Form::new(format!("Confirm that {node} is off"), "Confirm", requests::STONITH_CONFIRM, &request)
        .note("Its resources will start elsewhere. If the node still runs, this can corrupt shared data.")
        .destructive()
}

fn start(node: &str) -> Form {
    let request = Where { nodes: vec![node.to_owned()], ..Default::default() };
    action_form("Start", node, requests::CLUSTER_START, &request)
        .note("The node joins the cluster, and resources may move to it. Its machine must be on.")
}

fn stop(node: &str, input: &Input) -> Form {
    let request =
        Where { nodes: vec![node.to_owned()], force_flags: force_flags(input), ..Default::default() };
    action_form("Stop", node, requests::CLUSTER_STOP, &request)
        .note("Its resources stop or move, and the node leaves the cluster. Its machine stays on.")
        .forceable()
        .destructive()
}
