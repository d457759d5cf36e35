//! The routes. A route that runs a command has that command's permission.

use super::route::{Action, Body, Route, Run, Subject, all_commands, declaration, schemas};
use super::{
    cluster_file, docs_page, events, health, lists, log, metrics, openapi, query, readiness, reads, schema,
    services, tasks, why,
};
use crate::http::{HTML, JSON};
use axum::http::Method;
use rhapsody_event_log::failover::Failover;
use rhapsody_ops::configuration::Configuration;
use rhapsody_ops::objects::Kind;
use rhapsody_ops::{conf, table as ops};
use rhapsody_requests as requests;
use rhapsody_requests::readiness::ReadinessAnswer;
use rhapsody_requests::tokens::ApiToken;
use rhapsody_status::overview::Service;
use rhapsody_status::why::Explanation;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// All routes, in the order of the OpenAPI document.
pub static ROUTES: LazyLock<Vec<Route>> = LazyLock::new(|| {
    [
        object_routes(),
        item_routes(),
        dedicated_command_routes(),
        action_routes("resource", Subject::AnyResource),
        action_routes("group", Subject::Object(Kind::Group)),
        action_routes("clone", Subject::Object(Kind::Clone)),
        mode_routes(),
        other_routes(),
        generic_command_routes(),
    ]
    .into_iter()
    .flatten()
    .collect()
});

/// The action that runs `command`. [`Run`] describes the other arguments.
fn run(command: &'static str, subject: Subject, body: Body, path_fields: fn(&str) -> Value) -> Action {
    Action::Run(Run { command, subject, path_fields, body })
}

/// A route such as `list_fence_devices`, "List the fence devices".
fn list_route(path: &str, noun: &str, action: Action) -> Route {
    let name = format!("list_{}s", noun.replace(' ', "_"));
    Route::new(Method::GET, path, &name, &format!("List the {noun}s"), action)
}

/// A route such as `get_fence_device`, whose summary is "`verb` the `noun`".
fn object_route(method: Method, path: &str, verb: &str, noun: &str, action: Action) -> Route {
    let name = format!("{}_{}", method.as_str().to_lowercase(), noun.replace(' ', "_"));
    Route::new(method, path, &name, &format!("{verb} the {noun}"), action)
}

/// GET, PUT and PATCH for each kind of object. DELETE runs a different command for each, and is in
/// [`dedicated_command_routes`].
fn object_routes() -> Vec<Route> {
    let paths = [
        ("/v1/resources/{id}", Kind::Resource),
        ("/v1/groups/{id}", Kind::Group),
        ("/v1/clones/{id}", Kind::Clone),
        ("/v1/constraints/{id}", Kind::Constraint),
        ("/v1/fence-devices/{id}", Kind::FenceDevice),
        ("/v1/nodes/{id}", Kind::Node),
        ("/v1/properties", Kind::Properties),
        ("/v1/properties/{id}", Kind::Property),
    ];
    paths.into_iter().flat_map(|(path, kind)| routes_of_object(path, kind)).collect()
}

fn routes_of_object(path: &str, kind: Kind) -> Vec<Route> {
    let noun = kind.noun();
    let mut routes = Vec::new();
    // `/v1/properties` is an object of its own, not a list.
    if let Some(collection) = path.strip_suffix("/{id}").filter(|_| kind != Kind::Property) {
        routes.push(list_route(collection, noun, Action::List(kind)));
    }
    let (put_verb, put_subject) = match kind {
        // PUT cannot add a node to the cluster.
        Kind::Node => ("Replace the settings of", Subject::Object(kind)),
        Kind::Properties => ("Replace all", Subject::Unchecked),
        _ => ("Create or replace", Subject::Unchecked),
    };
    let put = run(ops::OBJECT_PUT.name, put_subject, Body::Spec(kind), id_field);
    let patch = run(ops::OBJECT_PATCH.name, Subject::Object(kind), Body::Spec(kind), id_field);
    routes.extend([
        object_route(Method::GET, path, "Show", noun, Action::Get(kind)),
        object_route(Method::PUT, path, put_verb, noun, put),
        object_route(Method::PATCH, path, "Change a part of", noun, patch),
    ]);
    routes
}

/// The routes of alerts and fencing levels.
fn item_routes() -> Vec<Route> {
    let alerts = routes_of_item("/v1/alerts", Kind::Alert, |id| json!({"kind": Kind::Alert, "id": id}));
    let levels = routes_of_item(
        "/v1/fencing-levels",
        Kind::FencingLevel,
        |id| json!({"kind": Kind::FencingLevel, "id": id}),
    );
    alerts.into_iter().chain(levels).collect()
}

fn routes_of_item(collection: &str, kind: Kind, delete_fields: fn(&str) -> Value) -> [Route; 5] {
    let (path, noun) = (format!("{collection}/{{id}}"), kind.noun());
    let put = run(ops::ITEM_PUT.name, Subject::Unchecked, Body::Spec(kind), id_field);
    let patch = run(ops::ITEM_PATCH.name, Subject::Object(kind), Body::Spec(kind), id_field);
    let delete = run(ops::ITEM_DELETE.name, Subject::Object(kind), Body::None, delete_fields);
    [
        list_route(collection, noun, Action::List(kind)),
        object_route(Method::GET, &path, "Show", noun, Action::Get(kind)),
        object_route(Method::PUT, &path, "Create or replace", noun, put),
        object_route(Method::PATCH, &path, "Change a part of", noun, patch),
        object_route(Method::DELETE, &path, "Delete", noun, delete),
    ]
}

fn id_field(id: &str) -> Value {
    json!({"id": id})
}

/// Builds routes from rows of the form `METHOD "path" name "summary": command, subject, body, fields from the path;`.
macro_rules! command_routes {
    ($(
        $method:ident $path:literal $name:ident $summary:literal:
            $command:path, $subject:expr, $body:ident, $path_fields:expr;
    )*) => {
        vec![$({
            let action = run($command.name, $subject, Body::$body, $path_fields);
            Route::new(Method::$method, $path, stringify!($name), $summary, action)
        }),*]
    };
}

/// The commands that have a route of their own.
fn dedicated_command_routes() -> Vec<Route> {
    use Subject::{AnyResource, Object, Unchecked};
    command_routes! {
        PUT "/v1/config" put_config
            "Apply a whole configuration, as JSON or as a cluster file in application/toml":
            requests::CONFIG_PUT, Unchecked, Configuration, |_| json!({});
        PATCH "/v1/cluster" patch_cluster "Change options of corosync.conf":
            conf::CLUSTER_CONFIG_UPDATE, Unchecked, Fields, |_| json!({});
        POST "/v1/hosts" authenticate_hosts "Let this node log in to hosts, before a setup or an addition":
            requests::AUTH_AUTH_HOSTS, Unchecked, Fields, |_| json!({});
        POST "/v1/cluster/setup" setup_cluster "Create a cluster of authenticated hosts":
            requests::CLUSTER_SETUP, Unchecked, Fields, |_| json!({});
        POST "/v1/cluster/enable" enable_cluster "Start the cluster at boot on this node, on some or on all":
            requests::CLUSTER_ENABLE, Unchecked, Fields, |_| json!({});
        POST "/v1/cluster/disable" disable_cluster "Do not start the cluster at boot on this node, on some or on all":
            requests::CLUSTER_DISABLE, Unchecked, Fields, |_| json!({});
        POST "/v1/cluster/start" start_cluster "Start the cluster on this node, on some or on all":
            requests::CLUSTER_START, Unchecked, Fields, |_| json!({});
        POST "/v1/cluster/stop" stop_cluster "Stop the cluster on this node, on some or on all":
            requests::CLUSTER_STOP, Unchecked, Fields, |_| json!({});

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
            requests::CLUSTER_REMOVE_NODES, Object(Kind::Node), None, |id| json!({"node_list": [id]});
        DELETE "/v1/properties/{id}" delete_property "Reset the property to its default":
            ops::CLUSTER_PROPERTY_SET_PROPERTIES, Object(Kind::Property), None,
            |id| json!({"cluster_properties": {id: ""}});

        POST "/v1/resources/{id}/checks" add_check "Add a health check whose failure recovers the resource":
            ops::RESOURCE_CHECK_ADD, AnyResource, Fields, |id| json!({"resource_id": id});
        POST "/v1/resources/{id}/node-checks" add_node_check
            "Add a health check on every node that steers the resource":
            ops::RESOURCE_CHECK_STEER, AnyResource, Fields, |id| json!({"resource_id": id});

        POST "/v1/nodes" add_nodes "Add authenticated hosts to the cluster":
            requests::CLUSTER_ADD_NODES, Unchecked, Fields, |_| json!({});
        POST "/v1/nodes/{id}/unstandby" unstandby_node "Let the node run resources again":
            ops::NODE_STANDBY_UNSTANDBY_LIST, Object(Kind::Node), None,
            |id| json!({"node_names": [id], "standby": false});
        POST "/v1/nodes/{id}/unmaintenance" unmaintenance_node "Manage the node's resources again":
            ops::NODE_MAINTENANCE_UNMAINTENANCE_LIST, Object(Kind::Node), None,
            |id| json!({"node_names": [id], "maintenance": false});
        POST "/v1/nodes/{id}/drain" drain_node
            "Wait until no other node is out, and move the services off the node":
            requests::NODE_DRAIN, Object(Kind::Node), Fields, |id| json!({"node": id});
        POST "/v1/nodes/{id}/return" return_node
            "End the node's standby, and wait until its replicas have caught up":
            requests::NODE_RETURN, Unchecked, Fields, |id| json!({"node": id});
        POST "/v1/nodes/{id}/fence" fence_node "Fence the node":
            requests::STONITH_FENCE, Object(Kind::Node), Fields, |id| json!({"node": id});

        POST "/v1/volumes" create_volume "Mirror a blank disk of each of two nodes, format it, and have it mounted":
            requests::VOLUME_CREATE, Unchecked, Fields, |_| json!({});
        POST "/v1/volumes/{id}/attach" attach_disk "Give a node of the volume a blank disk in place of a lost one":
            requests::VOLUME_ATTACH, Unchecked, Fields, |id| json!({"name": id});
        POST "/v1/volumes/{id}/promote" promote_copy "Put a lone copy back into service, and give up what only the other has":
            requests::VOLUME_PROMOTE, Unchecked, Fields, |id| json!({"name": id});
        POST "/v1/volumes/{id}/adopt" adopt_volume "Give a volume that was once created its resources again":
            requests::VOLUME_ADOPT, Unchecked, Fields, |id| json!({"name": id});
        POST "/v1/volumes/{id}/abandon" abandon_volume "Give up the unfinished creation of the volume":
            requests::VOLUME_ABANDON, Unchecked, Fields, |id| json!({"name": id});
        POST "/v1/tokens" create_token "Create a token that is valid on every node":
            requests::API_TOKEN_CREATE, Unchecked, Fields, |_| json!({});
        DELETE "/v1/tokens/{id}" revoke_token "Revoke the token on every node":
            requests::TOKEN_REVOKE, Unchecked, None, |id| json!({"name": id});
    }
}

/// The actions that resources, groups and clones share, such as `move_group` at `/v1/groups/{id}/move`.
fn action_routes(noun: &str, subject: Subject) -> Vec<Route> {
    let mut routes = command_routes! {
        POST "move" move "Move IT, and leave no constraint":
            requests::RESOURCE_MOVE_AUTOCLEAN, subject, Fields, |id| json!({"resource_id": id});
        POST "ban" ban "Keep IT off a node, by a location constraint":
            ops::RESOURCE_BAN, subject, Fields, |id| json!({"resource_id": id});
        POST "clear" clear "Lift the bans of IT":
            ops::RESOURCE_UNMOVE_UNBAN, subject, Fields, |id| json!({"resource_id": id});
        POST "restart" restart "Restart IT":
            requests::RESOURCE_RESTART, subject, Fields, |id| json!({"resource_id": id});
        POST "cleanup" cleanup "Forget the failures of IT":
            requests::RESOURCE_CLEANUP, subject, Fields, |id| json!({"resource": id});
        POST "diagnose" diagnose "Look at IT as its client does, and name the most likely cause of a failure":
            requests::RESOURCE_DIAGNOSE, subject, None, |id| json!({"resource": id});
        POST "logs" logs "Show the end of the journal and of the log files of IT":
            requests::RESOURCE_LOGS, subject, Fields, |id| json!({"resource": id});
        POST "enable" enable "Let IT run":
            ops::RESOURCE_ENABLE, subject, None, |id| json!({"resource_or_tag_ids": [id]});
        POST "disable" disable "Keep IT stopped":
            ops::RESOURCE_DISABLE, subject, None, |id| json!({"resource_or_tag_ids": [id]});
    };
    let object = match subject {
        Subject::AnyResource => "a resource, group or clone".to_owned(),
        _ => format!("the {noun}"),
    };
    for route in &mut routes {
        route.path = format!("/v1/{noun}s/{{id}}/{}", route.path);
        route.name = format!("{}_{noun}", route.name);
        route.summary = route.summary.replace("IT", &object);
    }
    routes
}

/// Standby and maintenance. Only a request with a reason or an end is recorded, since ACLs may forbid that record.
fn mode_routes() -> Vec<Route> {
    let node = Subject::Object(Kind::Node);
    let recorded = command_routes! {
        POST "/v1/nodes/{id}/standby" standby_node "Move all resources off the node":
            requests::NODE_STANDBY, node, Fields, |id| json!({"nodes": [id], "all": false});
        POST "/v1/nodes/{id}/maintenance" maintenance_node "Stop managing the node's resources":
            requests::NODE_MAINTENANCE, node, Fields, |id| json!({"nodes": [id], "all": false});
    };
    let plain = |command, path_fields| Some(Run { command, subject: node, path_fields, body: Body::None });
    let plain = [
        plain(ops::NODE_STANDBY_UNSTANDBY_LIST.name, |id| json!({"node_names": [id], "standby": true})),
        plain(
            ops::NODE_MAINTENANCE_UNMAINTENANCE_LIST.name,
            |id| json!({"node_names": [id], "maintenance": true}),
        ),
    ];
    recorded.into_iter().zip(plain).map(|(route, without_fields)| Route { without_fields, ..route }).collect()
}

/// Builds routes from rows of the form `METHOD "path" name "summary": action, calls of Route's methods;`.
macro_rules! routes {
    ($(
        $method:ident $path:literal $name:ident $summary:literal:
            $action:expr $(, $modifier:ident($($argument:expr)?))*;
    )*) => {
        vec![$(
            Route::new(Method::$method, $path, stringify!($name), $summary, $action)
                $(.$modifier($($argument)?))*
        ),*]
    };
}

/// Builds an [`Action::Serve`] from an async function, and the content type and Rust type of its response.
macro_rules! serve {
    ($handler:path, $content_type:expr, $response:ty) => {
        Action::Serve {
            handler: |call| Box::pin($handler(call)),
            content_type: $content_type,
            schema: schema::for_type::<$response>,
        }
    };
}

/// The routes that have a function of their own.
fn other_routes() -> Vec<Route> {
    routes! {
        GET "/v1/cluster" get_cluster "Show the state of the whole cluster":
            Action::View(reads::cluster, schema::for_type::<reads::Cluster>);
        GET "/v1/config" get_config "Show the whole configuration, as JSON or as a cluster file":
            Action::View(reads::config, schema::for_type::<Configuration>),
            or_toml(|call| Box::pin(cluster_file::get(call)));
        GET "/v1/resources/{id}/why" explain_resource
            "Explain where a resource, group or clone runs, or why it does not":
            serve!(why::get, JSON, Vec<Explanation>);
        GET "/v1/log" get_log "Show the event log, the oldest line first":
            serve!(log::get, JSON, log::EventLog),
            with(query::SINCE), with(query::UNTIL), with(query::NODE), with(query::RESOURCE), with(query::ALL);
        GET "/v1/events" watch_events "Stream events, resuming after `Last-Event-ID`":
            serve!(events::serve, events::CONTENT_TYPE, String), with(query::KIND);
        GET "/v1/failovers" list_failovers "List recent failovers, the newest first":
            serve!(lists::failovers, JSON, Vec<Failover>);
        GET "/v1/failovers/{id}" get_failover "Show the failover":
            serve!(lists::failovers, JSON, Failover);
        GET "/v1/problems" list_problems "List what is wrong now, the worst first":
            serve!(readiness::problems, JSON, Vec<rhapsody_reports::problems::Problem>);
        GET "/v1/services" list_services "List the services, each with its state, nodes, addresses and health check":
            serve!(services::get, JSON, Vec<Service>);
        GET "/v1/services/{id}" get_service "Show the service":
            serve!(services::get, JSON, Service);
        GET "/v1/readiness" get_readiness "Predict what each single failure would do to the services":
            serve!(readiness::get, JSON, ReadinessAnswer);
        POST "/v1/login" login "Log in with a password, for a token that is valid on this node":
            Action::Login, public();
        GET "/v1/volumes" list_volumes "List the mirrored volumes, with the state of each copy":
            serve!(lists::volumes, JSON, Vec<requests::volume::Volume>), with(query::MEASURE);
        GET "/v1/volumes/{id}" get_volume "Show the volume":
            serve!(lists::volumes, JSON, requests::volume::Volume), with(query::MEASURE);
        GET "/v1/tokens" list_tokens "List the tokens":
            serve!(lists::tokens, JSON, Vec<ApiToken>);
        GET "/v1/tokens/{id}" get_token "Show the token":
            serve!(lists::tokens, JSON, ApiToken);

        GET "/v1/tasks" list_tasks "List the caller's tasks on this node":
            serve!(tasks::list, JSON, Vec<tasks::Task>);
        GET "/v1/tasks/{id}" get_task "Poll or await the task, which may run on any node":
            serve!(tasks::get, JSON, tasks::Task), with(query::TASK_WAIT);
        DELETE "/v1/tasks/{id}" cancel_task "Cancel the task; its changes so far stay":
            serve!(tasks::cancel, JSON, tasks::Task);

        GET "/health" get_health "200 if this node is online in a quorate cluster":
            serve!(health::node, JSON, health::HealthCheck), public();
        GET "/v1/resources/{id}/health" get_resource_health
            "200 if it is active, or promoted, on this node, which has quorum":
            serve!(health::resource, JSON, health::HealthCheck), public(), with(query::ROLE);
        GET "/metrics" get_metrics "Metrics for Prometheus":
            serve!(metrics::serve, metrics::CONTENT_TYPE, String);
        GET "/v1/openapi.json" get_v1_openapi "The OpenAPI document":
            serve!(openapi::serve, JSON, Map<String, Value>), public();
        GET "/openapi.json" get_openapi "The OpenAPI document with the nodes' internal commands":
            serve!(openapi::serve_with_internal, JSON, Map<String, Value>), public();
        GET "/docs" get_docs "The OpenAPI document as a page":
            serve!(docs_page::serve, HTML, String), public();
    }
}

/// `POST /v1/commands/NAME` for every command that pcsd can run.
fn generic_command_routes() -> Vec<Route> {
    let names: BTreeSet<&str> = all_commands().map(|command| command.name).collect();
    let route = |command: &'static str| {
        let (path, name) = (format!("/v1/commands/{command}"), command.replace('.', "_"));
        let action = run(command, Subject::Unchecked, Body::Fields, |_| json!({}));
        let summary = Some(schemas(command).summary).filter(|text| !text.is_empty()).unwrap_or(command);
        let route = Route::new(Method::POST, &path, &name, summary, action);
        Route { is_internal: declaration(command).internal, ..route }
    };
    names.into_iter().filter(|command| crate::run::access(command).is_some()).map(route).collect()
}
