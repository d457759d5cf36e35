//! The routes. A route that runs a command has that command's permission.

use super::dispatch::{Call, HandlerResult};
use super::problem::Problem;
use super::route::{Action, Body, Route, Run, Subject, all_commands};
use super::{docs_page, events, execute, health, metrics, openapi, query, reads, schema, tasks, why};
use crate::http::{HTML, JSON};
use axum::http::Method;
use rhapsody_api::messages;
use rhapsody_ops::configuration::Configuration;
use rhapsody_ops::objects::Kind;
use rhapsody_ops::objects::items::ItemKind;
use rhapsody_ops::{conf, table as ops};
use rhapsody_rest as rest;
use rhapsody_rest::tokens::Token;
use rhapsody_status::why::Explanation;
use rhapsody_story::failover::Failover;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::LazyLock;

pub static ROUTES: LazyLock<Vec<Route>> = LazyLock::new(|| {
    [objects(), items(), changes(), other_reads(), commands()].into_iter().flatten().collect()
});

fn run(command: &'static str, subject: Subject, body: Body, bound: fn(&str) -> Value) -> Action {
    Action::Run(Run { command, subject, bound, body })
}

fn objects() -> Vec<Route> {
    let mut routes = Vec::new();
    for (path, kind) in [
        ("/v1/resources/{id}", Kind::Resource),
        ("/v1/groups/{id}", Kind::Group),
        ("/v1/clones/{id}", Kind::Clone),
        ("/v1/constraints/{id}", Kind::Constraint),
        ("/v1/fence-devices/{id}", Kind::FenceDevice),
        ("/v1/nodes/{id}", Kind::Node),
        ("/v1/properties", Kind::Properties),
        ("/v1/properties/{id}", Kind::Property),
    ] {
        let (noun, name) = (kind.noun(), kind.noun().replace(' ', "_"));
        if let Some(collection) = path.strip_suffix("/{id}").filter(|_| kind != Kind::Property) {
            routes.push(Route::new(
                Method::GET,
                collection,
                &format!("list_{name}s"),
                &format!("List the {noun}s"),
                Action::List(kind),
            ));
        }
        let write = |command, subject| run(command, subject, Body::Spec(kind), |id| json!({"id": id}));
        let (put, subject) = match kind {
            Kind::Node => ("Replace the settings of", Subject::Object(kind)),
            Kind::Properties => ("Replace all", Subject::Unchecked),
            _ => ("Create or replace", Subject::Unchecked),
        };
        for (method, verb, action) in [
            (Method::GET, "Show", Action::Get(kind)),
            (Method::PUT, put, write(ops::OBJECT_PUT.name, subject)),
            (Method::PATCH, "Change a part of", write(ops::OBJECT_PATCH.name, Subject::Object(kind))),
        ] {
            let name = format!("{}_{name}", method.as_str().to_lowercase());
            routes.push(Route::new(method, path, &name, &format!("{verb} the {noun}"), action));
        }
    }
    routes
}

fn items() -> Vec<Route> {
    let routes = |collection: &str, kind: ItemKind, bound: fn(&str) -> Value| {
        let (item_path, noun, name) =
            (format!("{collection}/{{id}}"), kind.noun(), kind.noun().replace(' ', "_"));
        let write = |command, subject| run(command, subject, Body::ItemSpec(kind), |id| json!({"id": id}));
        let list = Route::new(
            Method::GET,
            collection,
            &format!("list_{name}s"),
            &format!("List the {noun}s"),
            Action::ListItems(kind),
        );
        let item_routes = [
            (Method::GET, "Show", Action::GetItem(kind)),
            (Method::PUT, "Create or replace", write(ops::ITEM_PUT.name, Subject::Unchecked)),
            (Method::PATCH, "Change a part of", write(ops::ITEM_PATCH.name, Subject::Item(kind))),
            (Method::DELETE, "Delete", run(ops::ITEM_DELETE.name, Subject::Item(kind), Body::None, bound)),
        ];
        let item_routes = item_routes.map(|(method, verb, action)| {
            let name = format!("{}_{name}", method.as_str().to_lowercase());
            Route::new(method, &item_path, &name, &format!("{verb} the {noun}"), action)
        });
        [list].into_iter().chain(item_routes)
    };
    let alerts = routes("/v1/alerts", ItemKind::Alert, |id| json!({"kind": ItemKind::Alert, "id": id}));
    let levels = routes(
        "/v1/fencing-levels",
        ItemKind::FencingLevel,
        |id| json!({"kind": ItemKind::FencingLevel, "id": id}),
    );
    alerts.chain(levels).collect()
}

/// Builds routes from rows of the form `METHOD "path" name "summary": command, subject, body, fields from the path;`.
macro_rules! changes {
    ($($method:ident $path:literal $name:ident $summary:literal: $command:path, $subject:expr, $body:ident, $bound:expr;)*) => {
        vec![$(Route::new(Method::$method, $path, stringify!($name), $summary, run($command.name, $subject, Body::$body, $bound))),*]
    };
}

fn changes() -> Vec<Route> {
    use Subject::{AnyResource, Object, Unchecked};
    changes! {
        PUT "/v1/config" put_config "Apply a whole configuration, as JSON or as a cluster file in application/toml":
            rest::CONFIG_PUT, Unchecked, Configuration, |_| json!({});
        PATCH "/v1/cluster" patch_cluster "Change options of corosync.conf":
            conf::CLUSTER_CONFIG_UPDATE, Unchecked, Fields, |_| json!({});
        POST "/v1/cluster/start" start_cluster "Start the cluster on this node, on some or on all":
            rest::CLUSTER_START, Unchecked, Fields, |_| json!({});
        POST "/v1/cluster/stop" stop_cluster "Stop the cluster on this node, on some or on all":
            rest::CLUSTER_STOP, Unchecked, Fields, |_| json!({});

        DELETE "/v1/resources/{id}" delete_resource "Stop the resource, and delete it with its constraints":
            ops::CIB_REMOVE_ELEMENTS, Object(Kind::Resource), None, |id| json!({"ids": [id]});
        DELETE "/v1/groups/{id}" delete_group "Delete the group, and keep its members":
            ops::RESOURCE_UNGROUP, Object(Kind::Group), None, |id| json!({"group_id": id});
        DELETE "/v1/clones/{id}" delete_clone "Delete the clone, and keep its resource":
            ops::RESOURCE_UNCLONE, Object(Kind::Clone), None, |id| json!({"resource_id": id});
        DELETE "/v1/constraints/{id}" delete_constraint "Delete the constraint":
            ops::CONSTRAINT_REMOVE, Object(Kind::Constraint), None, |id| json!({"ids": [id]});
        DELETE "/v1/fence-devices/{id}" delete_fence_device "Delete the fence device":
            ops::CIB_REMOVE_ELEMENTS, Object(Kind::FenceDevice), None, |id| json!({"ids": [id]});
        DELETE "/v1/nodes/{id}" delete_node "Remove the node from the cluster":
            rest::CLUSTER_REMOVE_NODES, Object(Kind::Node), None, |id| json!({"node_list": [id]});
        DELETE "/v1/properties/{id}" delete_property "Reset the property to its default":
            ops::CLUSTER_PROPERTY_SET_PROPERTIES, Object(Kind::Property), None, |id| json!({"cluster_properties": {id: ""}});

        POST "/v1/resources/{id}/move" move_resource "Move a resource, group or clone, and leave no constraint":
            rest::RESOURCE_MOVE_AUTOCLEAN, AnyResource, Fields, |id| json!({"resource_id": id});
        POST "/v1/resources/{id}/restart" restart_resource "Restart a resource, group or clone":
            rest::RESOURCE_RESTART, AnyResource, Fields, |id| json!({"resource_id": id});
        POST "/v1/resources/{id}/cleanup" cleanup_resource "Forget the failures of a resource, group or clone":
            rest::RESOURCE_CLEANUP, AnyResource, Fields, |id| json!({"resource": id});
        POST "/v1/resources/{id}/checks" add_check "Add a health check whose failure recovers the resource":
            ops::RESOURCE_CHECK_ADD, AnyResource, Fields, |id| json!({"resource_id": id});
        POST "/v1/resources/{id}/node-checks" add_node_check "Add a health check on every node that steers the resource":
            ops::RESOURCE_CHECK_STEER, AnyResource, Fields, |id| json!({"resource_id": id});
        POST "/v1/resources/{id}/enable" enable_resource "Let a resource, group or clone run":
            ops::RESOURCE_ENABLE, AnyResource, None, |id| json!({"resource_or_tag_ids": [id]});
        POST "/v1/resources/{id}/disable" disable_resource "Keep a resource, group or clone stopped":
            ops::RESOURCE_DISABLE, AnyResource, None, |id| json!({"resource_or_tag_ids": [id]});

        POST "/v1/nodes" add_nodes "Add authenticated hosts to the cluster":
            rest::CLUSTER_ADD_NODES, Unchecked, Fields, |_| json!({});
        POST "/v1/nodes/{id}/standby" standby_node "Move all resources off the node":
            ops::NODE_STANDBY_UNSTANDBY_LIST, Object(Kind::Node), None, |id| json!({"node_names": [id], "standby": true});
        POST "/v1/nodes/{id}/unstandby" unstandby_node "Let the node run resources again":
            ops::NODE_STANDBY_UNSTANDBY_LIST, Object(Kind::Node), None, |id| json!({"node_names": [id], "standby": false});
        POST "/v1/nodes/{id}/maintenance" maintenance_node "Stop managing the node's resources":
            ops::NODE_MAINTENANCE_UNMAINTENANCE_LIST, Object(Kind::Node), None, |id| json!({"node_names": [id], "maintenance": true});
        POST "/v1/nodes/{id}/unmaintenance" unmaintenance_node "Manage the node's resources again":
            ops::NODE_MAINTENANCE_UNMAINTENANCE_LIST, Object(Kind::Node), None, |id| json!({"node_names": [id], "maintenance": false});
        POST "/v1/nodes/{id}/drain" drain_node "Wait until no other node is out, and move the services off the node":
            rest::NODE_DRAIN, Object(Kind::Node), Fields, |id| json!({"node": id});
        POST "/v1/nodes/{id}/return" return_node "End the node's standby, and wait until its replicas have caught up":
            rest::NODE_RETURN, Unchecked, Fields, |id| json!({"node": id});
        POST "/v1/nodes/{id}/fence" fence_node "Fence the node":
            rest::STONITH_FENCE, Object(Kind::Node), Fields, |id| json!({"node": id});

        POST "/v1/tokens" create_token "Create a token that is valid on every node":
            rest::TOKEN_CREATE, Unchecked, Fields, |_| json!({});
        DELETE "/v1/tokens/{id}" revoke_token "Revoke the token on every node":
            rest::TOKEN_REVOKE, Unchecked, None, |id| json!({"name": id});
    }
}

macro_rules! serve {
    ($handler:path, $content_type:expr, $response:ty) => {
        Action::Serve(|call| Box::pin($handler(call)), $content_type, schema::for_type::<$response>)
    };
}

#[rustfmt::skip]
fn other_reads() -> Vec<Route> {
    let get = |path, name, summary, action| Route::new(Method::GET, path, name, summary, action);
    vec![
        get("/v1/cluster", "get_cluster", "Show the state of the whole cluster", Action::View(reads::cluster, schema::for_type::<reads::Cluster>)),
        get("/v1/config", "get_config", "Show the whole configuration", Action::View(reads::config, schema::for_type::<Configuration>)),
        get("/v1/resources/{id}/why", "explain_resource", "Explain where a resource, group or clone runs, or why it does not", serve!(why::get, JSON, Vec<Explanation>)),
        get("/v1/events", "watch_events", "Stream events, resuming after `Last-Event-ID`", serve!(events::stream, events::CONTENT_TYPE, String)).with(query::KIND),
        get("/v1/failovers", "list_failovers", "List recent failovers, the newest first", serve!(failovers, JSON, Vec<Failover>)),
        get("/v1/failovers/{id}", "get_failover", "Show the failover", serve!(failovers, JSON, Failover)),
        get("/v1/readiness", "get_readiness", "Predict what each single failure would do to the services", serve!(super::readiness::get, JSON, rest::readiness::ReadinessAnswer)),
        get("/v1/tokens", "list_tokens", "List the tokens", serve!(tokens, JSON, Vec<Token>)),
        get("/v1/tokens/{id}", "get_token", "Show the token", serve!(tokens, JSON, Token)),
        get("/v1/tasks", "list_tasks", "List the caller's tasks on this node", serve!(tasks::list, JSON, Vec<tasks::Task>)),
        get("/v1/tasks/{id}", "get_task", "Poll or await the task, which may run on any node", serve!(tasks::get, JSON, tasks::Task)).with(query::AWAIT),
        Route::new(Method::DELETE, "/v1/tasks/{id}", "cancel_task", "Cancel the task; its changes so far stay", serve!(tasks::cancel, JSON, tasks::Task)),

        get("/health", "get_health", "200 if this node is online in a quorate cluster", serve!(health::node, JSON, health::HealthCheck)).public(),
        get("/v1/resources/{id}/health", "get_resource_health", "200 if it is active, or promoted, on this node, which has quorum", serve!(health::resource, JSON, health::HealthCheck)).public().with(query::ROLE),
        get("/metrics", "get_metrics", "Metrics for Prometheus", serve!(metrics::scrape, metrics::CONTENT_TYPE, String)),
        get("/openapi.json", "get_openapi", "The OpenAPI document", serve!(openapi::serve, JSON, Value)).public(),
        get("/docs", "get_docs", "The OpenAPI document as a page", serve!(docs_page::serve, HTML, String)).public(),
    ]
}

fn commands() -> Vec<Route> {
    let names: BTreeSet<&str> = all_commands().map(|command| command.name).collect();
    let route = |command: &'static str| {
        let (path, name) = (format!("/v1/commands/{command}"), command.replace('.', "_"));
        let action = run(command, Subject::Unchecked, Body::Fields, |_| json!({}));
        Route::new(Method::POST, &path, &name, &format!("Run {command}"), action)
    };
    names.into_iter().filter(|command| crate::commands::access(command).is_some()).map(route).collect()
}

async fn failovers(call: Call) -> HandlerResult {
    all_or_one(&call, &json!(events::failovers(&call.app, &call.user).await?), "failover", "id")
}

async fn tokens(call: Call) -> HandlerResult {
    let (app, user) = (call.app.clone(), call.user.clone());
    let listed =
        execute::run(app, user, rest::TOKEN_LIST.name, json!({}), Default::default(), Default::default())
            .await?;
    all_or_one(&call, &listed.result, "token", "name")
}

/// The list, or its item whose `key` is the path's `{id}`.
fn all_or_one(call: &Call, list: &Value, noun: &str, key: &str) -> HandlerResult {
    let selected = if call.id.is_empty() {
        Some(list)
    } else {
        schema::items(list).iter().rfind(|item| item[key] == call.id)
    };
    Ok(call.json(
        200,
        selected.ok_or_else(|| Problem::new(404, messages::id_not_found_of_kind(noun, &call.id)))?,
    ))
}
