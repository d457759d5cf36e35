//! The dialogs that run one command on a resource, a node or the cluster.

use super::field::Field;
use super::form::{Form, force_flags};
use crate::{Context, Error, Input};
use rhapsody_ops::cluster::cib_push;
use rhapsody_ops::node::standby::{MaintenanceList, StandbyList};
use rhapsody_ops::resource::{moving, switch, unclone};
use rhapsody_ops::{cib_elements, property, table as ops};
use rhapsody_rest as rest;
use rhapsody_rest::cluster::Where;
use rhapsody_rest::fencing::{Confirm, Fence};
use rhapsody_rest::files::CheckpointOf;
use rhapsody_rest::resource::{Cleanup, Move, Restart};
use rhapsody_rest::rolling::{NodeDrain, NodeReturn};
use rhapsody_rest::tokens::{Create, Revoke, Scope};

/// Builds the form of the action `name`. The input's `id` names the object that it applies to.
pub fn form(context: &Context, name: &str, input: &Input) -> Result<Form, Error> {
    let id = input.text("id");
    match name {
        "move" => move_resource(context, id, input),
        "restore" => restore(context, id),
        "token" => Ok(token(input)),
        "revoke-token" => Ok(action_form("Revoke", id, rest::TOKEN_REVOKE, &Revoke { name: id.to_owned() })
            .note("Programs that use this token lose their access on every node.")
            .destructive()),
        _ => resource_action(name, id, input)
            .or_else(|| node_action(name, id, input))
            .or_else(|| cluster_action(name))
            .ok_or_else(|| Error::not_found("action", name)),
    }
}

/// Builds a form without fields, titled `VERB ID`.
fn action_form<R: serde::Serialize, T>(
    verb: &'static str,
    id: &str,
    call: rest::Call<R, T>,
    request: &R,
) -> Form {
    Form::new(format!("{verb} {id}"), verb, call, request)
}

fn resource_action(name: &str, id: &str, input: &Input) -> Option<Form> {
    let (resource_id, ids) = (id.to_owned(), vec![id.to_owned()]);
    let switch = switch::Request { resource_or_tag_ids: ids.clone(), ..Default::default() };
    let manage = switch::ManageRequest { resource_or_tag_ids: ids.clone(), with_monitor: false };
    Some(match name {
        "enable" => action_form("Enable", id, ops::RESOURCE_ENABLE, &switch),
        "disable" => action_form("Disable", id, ops::RESOURCE_DISABLE, &switch),
        "manage" => action_form("Manage", id, ops::RESOURCE_MANAGE, &manage),
        "unmanage" => action_form("Unmanage", id, ops::RESOURCE_UNMANAGE, &manage)
            .note("The cluster will not start, stop or recover it."),
        "restart" => {
            action_form("Restart", id, rest::RESOURCE_RESTART, &Restart { resource_id, ..Default::default() })
        }
        "cleanup" => {
            let (resource, node) = (input.non_empty("id"), input.non_empty("node"));
            let scope = format!("{} on {}", resource.unwrap_or("all resources"), node.unwrap_or("all nodes"));
            let (resource, node) = (resource.map(str::to_owned), node.map(str::to_owned));
            action_form(
                "Clean up",
                &scope,
                rest::RESOURCE_CLEANUP,
                &Cleanup { resource, node, ..Default::default() },
            )
            .note("The cluster forgets the failures and checks the state again.")
        }
        "ungroup" => {
            let request = unclone::UngroupRequest { group_id: resource_id, resource_ids: Vec::new() };
            action_form("Ungroup", id, ops::RESOURCE_UNGROUP, &request)
                .note("The group is deleted, with its constraints and meta attributes. Its members stay.")
                .destructive()
        }
        "unclone" => action_form("Unclone", id, ops::RESOURCE_UNCLONE, &unclone::Request { resource_id })
            .note("The clone is deleted, with its constraints and meta attributes. Its resource stays.")
            .destructive(),
        "delete" => {
            let request = cib_elements::Request { ids, ..Default::default() };
            action_form("Delete", id, ops::CIB_REMOVE_ELEMENTS, &request)
                .note("Everything that it contains, and every reference to it, is deleted too.")
                .destructive()
        }
        _ => return None,
    })
}

fn node_action(name: &str, node: &str, input: &Input) -> Option<Form> {
    let nodes = || vec![node.to_owned()];
    let standby = |title, verb, standby| {
        Form::new(
            title,
            verb,
            ops::NODE_STANDBY_UNSTANDBY_LIST,
            &StandbyList { standby, node_names: nodes() },
        )
    };
    let maintenance = |title, verb, maintenance| {
        let request = MaintenanceList { maintenance, node_names: nodes() };
        Form::new(title, verb, ops::NODE_MAINTENANCE_UNMAINTENANCE_LIST, &request)
    };
    Some(match name {
        "standby" => standby(format!("Put {node} in standby"), "Put in standby", true),
        "end-standby" => standby(format!("End standby of {node}"), "End standby", false),
        "maintenance" => maintenance(format!("Put {node} in maintenance"), "Start maintenance", true)
            .note(MAINTENANCE_NOTE),
        "end-maintenance" => maintenance(format!("End maintenance of {node}"), "End maintenance", false),
        "drain" => {
            let mut request = NodeDrain::default();
            (request.node, request.force_flags) = (Some(node.to_owned()), force_flags(input));
            request.reason = input.non_empty("reason").map(str::to_owned);
            let fields =
                vec![Field::new("reason", "Reason", "The status shows it until the node has returned.")];
            let form = action_form("Drain", node, rest::NODE_DRAIN, &request).forceable();
            Form { fields, ..form.note("The drain is undone if a service does not start elsewhere.") }
        }
        "return" => {
            let mut request = NodeReturn::default();
            request.node = Some(node.to_owned());
            action_form("Return", node, rest::NODE_RETURN, &request)
                .note("This ends the standby, and waits until the node's replicas have caught up.")
        }
        "fence" => {
            action_form("Fence", node, rest::STONITH_FENCE, &Fence { node: node.to_owned(), action: None })
                .note("The node is cut off at once. Its resources are not stopped first.")
                .destructive()
        }
        "confirm-off" => {
            let request = Confirm { node: node.to_owned(), ..Default::default() };
            Form::new(format!("Confirm that {node} is off"), "Confirm", rest::STONITH_CONFIRM, &request)
                .note("Its resources will start elsewhere. If the node still runs, this can corrupt shared data.")
                .destructive()
        }
        "start-node" => {
            action_form("Start", node, rest::CLUSTER_START, &Where { nodes: nodes(), ..Default::default() })
                .note("The node joins the cluster, and resources may move to it. Its machine must be on.")
        }
        "stop-node" => {
            let request = Where { nodes: nodes(), force_flags: force_flags(input), ..Default::default() };
            action_form("Stop", node, rest::CLUSTER_STOP, &request)
                .note("Its resources stop or move, and the node leaves the cluster. Its machine stays on.")
                .forceable()
                .destructive()
        }
        _ => return None,
    })
}

const MAINTENANCE_NOTE: &str = "Resources keep running, but are not monitored or recovered.";

fn cluster_action(name: &str) -> Option<Form> {
    let set = |verb: &'static str, name: &str, value: &str| {
        let cluster_properties = [(name.to_owned(), value.to_owned())].into();
        let request = property::set::Request { cluster_properties, ..Default::default() };
        Form::new(verb.to_owned(), verb, ops::CLUSTER_PROPERTY_SET_PROPERTIES, &request)
    };
    Some(match name {
        "cluster-maintenance" => {
            set("Start maintenance mode", "maintenance-mode", "true").note(MAINTENANCE_NOTE)
        }
        "end-cluster-maintenance" => set("End maintenance mode", "maintenance-mode", "false"),
        "enable-fencing" => set("Turn fencing on", "stonith-enabled", "true"),
        _ => return None,
    })
}

/// For a promotable clone, the form moves the promoted role.
fn move_resource(context: &Context, id: &str, input: &Input) -> Result<Form, Error> {
    let status = context.cluster()?.status;
    let mut instances = status.find(id);
    let promoted = instances.iter().any(|instance| instance.role == "Promoted");
    instances.retain(|instance| !promoted || instance.role == "Promoted");
    let is_current = |name: &str| {
        instances.iter().flat_map(|instance| &instance.nodes).any(|location| location.name == name)
    };
    let targets = status
        .nodes
        .iter()
        .filter(|node| node.online && !node.standby && !node.maintenance && !is_current(&node.name));
    let targets: Vec<&str> = targets.map(|node| node.name.as_str()).collect();
    let (resource_id, node) = (id.to_owned(), input.non_empty("node").map(str::to_owned));
    let fields = vec![
        Field::new("node", "To node", "").select(&targets).default_is("the best other node"),
        Field::new("pin", "Afterwards", "Without a constraint or stickiness, the scores may move it back.")
            .select(&["Keep a location constraint"])
            .default_is("leave no constraint"),
    ];
    let form = match input.non_empty("pin") {
        Some(_) => {
            let request = moving::Request { resource_id, node, master: promoted, lifetime: None };
            action_form("Move", id, ops::RESOURCE_MOVE, &request)
                .note("The constraint stays until you delete it.")
        }
        None => {
            let request = Move { resource_id, node, master: promoted, ..Default::default() };
            action_form("Move", id, rest::RESOURCE_MOVE_AUTOCLEAN, &request)
        }
    };
    Ok(Form { fields, ..form })
}

fn restore(context: &Context, id: &str) -> Result<Form, Error> {
    let number = id.parse().map_err(|_| Error::not_found("checkpoint", id))?;
    let cib = context.query(rest::CONFIG_CHECKPOINT, &CheckpointOf { number })?;
    let request = cib_push::Request { cib, scope: Some("configuration".to_owned()), ..Default::default() };
    Ok(action_form("Restore", &format!("checkpoint {id}"), ops::CLUSTER_CIB_PUSH, &request)
        .note("Every later change to the configuration is undone.")
        .destructive())
}

fn token(input: &Input) -> Form {
    let scope = Field::new("scope", "Scope", "write and full are equivalent to root on all nodes.")
        .select(&["read", "write", "full"]);
    let fields = vec![
        Field::new("name", "Name", "The log shows it as the user token:NAME.").required(),
        Field { initial: "read".to_owned(), ..scope.required() },
        Field {
            initial: "90d".to_owned(),
            ..Field::new("expires", "Lifetime", "Such as 12h or 30d.").required()
        },
    ];
    let [name, scope, expires] = [0, 1, 2].map(|at| fields[at].value(input).to_owned());
    let scope = Scope::parse(&scope);
    let request = Create { name, scope: scope.unwrap_or_default(), expires: Some(expires) };
    let mut form = Form::new("Add token".to_owned(), "Create", rest::TOKEN_CREATE, &request);
    if scope.is_none() {
        form.errors.add("scope", "This must be read, write or full.".to_owned());
    }
    Form { fields, ..form.note("The token will be valid on every node.") }
}
