//! The dialogs that run one command on a resource, a node or the cluster.

use super::field::Field;
use super::form::Form;
use crate::{Context, Error, Input};
use rhapsody_ops::table as ops;
use rhapsody_rest as rest;
use rhapsody_rest::files::CheckpointOf;
use serde_json::json;

pub fn form(context: &Context, name: &str, input: &Input) -> Result<Form, Error> {
    let id = input.text("id");
    match name {
        "move" => move_resource(context, id, input),
        "restore" => restore(context, id),
        "token" => Ok(token(input)),
        "revoke-token" => Ok(named("Revoke", id, rest::TOKEN_REVOKE, json!({"name": id}))
            .note("Programs that use this token lose their access on every node.")
            .without_dry_run()
            .destructive()),
        _ => on_resource(name, id, input)
            .or_else(|| on_node(name, id))
            .or_else(|| on_cluster(name))
            .ok_or_else(|| Error::not_found("action", name)),
    }
}

fn named<R, T>(verb: &'static str, id: &str, call: rest::Call<R, T>, params: serde_json::Value) -> Form {
    Form::new(format!("{verb} {id}"), verb, call, params)
}

fn on_resource(name: &str, id: &str, input: &Input) -> Option<Form> {
    let ids = json!({"resource_or_tag_ids": [id]});
    Some(match name {
        "enable" => named("Enable", id, ops::RESOURCE_ENABLE, ids),
        "disable" => named("Disable", id, ops::RESOURCE_DISABLE, ids),
        "manage" => named("Manage", id, ops::RESOURCE_MANAGE, ids),
        "unmanage" => named("Unmanage", id, ops::RESOURCE_UNMANAGE, ids)
            .note("The cluster will not start, stop or recover it."),
        "restart" => named("Restart", id, rest::RESOURCE_RESTART, json!({"resource_id": id})),
        "cleanup" => {
            let (resource, node) = (input.non_empty("id"), input.non_empty("node"));
            let scope = format!("{} on {}", resource.unwrap_or("all resources"), node.unwrap_or("all nodes"));
            named("Clean up", &scope, rest::RESOURCE_CLEANUP, json!({"resource": resource, "node": node}))
                .note("The cluster forgets the failures and checks the state again.")
        }
        "ungroup" => named("Ungroup", id, ops::RESOURCE_UNGROUP, json!({"group_id": id}))
            .note("The group is deleted, with its constraints and meta attributes. Its members stay.")
            .destructive(),
        "unclone" => named("Unclone", id, ops::RESOURCE_UNCLONE, json!({"resource_id": id}))
            .note("The clone is deleted, with its constraints and meta attributes. Its resource stays.")
            .destructive(),
        "delete" => named("Delete", id, ops::CIB_REMOVE_ELEMENTS, json!({"ids": [id]}))
            .note("Everything that it contains, and every reference to it, is deleted too.")
            .destructive(),
        _ => return None,
    })
}

fn on_node(name: &str, node: &str) -> Option<Form> {
    let standby = |title, verb, on: bool| {
        Form::new(title, verb, ops::NODE_STANDBY_UNSTANDBY_LIST, json!({"node_names": [node], "standby": on}))
    };
    let maintenance = |title, verb, on: bool| {
        Form::new(
            title,
            verb,
            ops::NODE_MAINTENANCE_UNMAINTENANCE_LIST,
            json!({"node_names": [node], "maintenance": on}),
        )
    };
    Some(match name {
        "standby" => standby(format!("Put {node} in standby"), "Put in standby", true),
        "end-standby" => standby(format!("End standby of {node}"), "End standby", false),
        "maintenance" => {
            maintenance(format!("Put {node} in maintenance"), "Start maintenance", true).note(MAINTENANCE)
        }
        "end-maintenance" => maintenance(format!("End maintenance of {node}"), "End maintenance", false),
        "fence" => named("Fence", node, rest::STONITH_FENCE, json!({"node": node}))
            .note("The node is cut off at once. Its resources are not stopped first.")
            .destructive(),
        "confirm-off" => Form::new(
            format!("Confirm that {node} is off"),
            "Confirm",
            rest::STONITH_CONFIRM,
            json!({"node": node}),
        )
        .note("Its resources will start elsewhere. If the node still runs, this can corrupt shared data.")
        .without_dry_run()
        .destructive(),
        "start-node" => named("Start", node, rest::CLUSTER_START, json!({"nodes": [node]}))
            .note("The node joins the cluster, and resources may move to it. Its machine must be on.")
            .without_dry_run(),
        _ => return None,
    })
}

const MAINTENANCE: &str = "Resources keep running, but are not monitored or recovered.";

fn on_cluster(name: &str) -> Option<Form> {
    let set = |verb: &'static str, property: &str, value: &str| {
        Form::new(
            verb.to_owned(),
            verb,
            ops::CLUSTER_PROPERTY_SET_PROPERTIES,
            json!({"cluster_properties": {property: value}}),
        )
    };
    Some(match name {
        "cluster-maintenance" => set("Start maintenance mode", "maintenance-mode", "true").note(MAINTENANCE),
        "end-cluster-maintenance" => set("End maintenance mode", "maintenance-mode", "false"),
        "enable-fencing" => set("Turn fencing on", "stonith-enabled", "true"),
        _ => return None,
    })
}

fn move_resource(context: &Context, id: &str, input: &Input) -> Result<Form, Error> {
    let status = context.cluster()?.status;
    let mut instances = status.find(id);
    let promoted = instances.iter().any(|one| one.role == "Promoted");
    instances.retain(|one| !promoted || one.role == "Promoted");
    let is_current = |name: &str| instances.iter().flat_map(|one| &one.nodes).any(|place| place.name == name);
    let targets = status
        .nodes
        .iter()
        .filter(|node| node.online && !node.standby && !node.maintenance && !is_current(&node.name));
    let targets: Vec<&str> = targets.map(|node| node.name.as_str()).collect();
    let params = json!({"resource_id": id, "node": input.non_empty("node"), "master": promoted});
    let fields = vec![
        Field::new("node", "To node", "").select(&targets).default_is("the best other node"),
        Field::new("pin", "Afterwards", "Without a constraint or stickiness, the scores may move it back.")
            .select(&["Keep a location constraint"])
            .default_is("leave no constraint"),
    ];
    let form = match input.non_empty("pin") {
        Some(_) => {
            named("Move", id, ops::RESOURCE_MOVE, params).note("The constraint stays until you delete it.")
        }
        None => named("Move", id, rest::RESOURCE_MOVE_AUTOCLEAN, params),
    };
    Ok(Form { fields, ..form })
}

fn restore(context: &Context, id: &str) -> Result<Form, Error> {
    let number = id.parse().map_err(|_| Error::not_found("checkpoint", id))?;
    let cib = context.query(rest::CONFIG_CHECKPOINT, &CheckpointOf { number })?;
    let params = json!({"cib": cib, "scope": "configuration"});
    Ok(named("Restore", &format!("checkpoint {id}"), ops::CLUSTER_CIB_PUSH, params)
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
    let params = fields.iter().map(|field| (field.name.clone(), field.value(input))).collect();
    let form = Form::new("Add token".to_owned(), "Create", rest::TOKEN_CREATE, params);
    Form { fields, ..form.note("The token will be valid on every node.").without_dry_run() }
}
