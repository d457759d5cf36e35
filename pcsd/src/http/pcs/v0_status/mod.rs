//! `/remote/status?version=2`: this node, and the cluster as it sees it.

pub mod cluster;
mod configuration;
mod resources;

use super::v0_command::context;
use crate::app::App;
use crate::commands::cib;
use crate::http::{Call, Reply};
use crate::{cluster_files, daemons, host_info};
use rhapsody_cib::Cib;
use rhapsody_conf::Conf;
use rhapsody_status::{Node, Status};
use serde_json::{Value, json};

pub async fn status(call: Call) -> Reply {
    let form = call.form();
    let version = form.get("version").unwrap_or("1");
    if version != "2" {
        return Reply::refused(format!("Unsupported version '{version}' of status requested"));
    }
    // Rhapsody's own commands only need to know whether the cluster runs, and must not wait for its CIB.
    if form.get("brief").is_some() {
        return Reply::v0(&json!({"node": services(&call.app)}));
    }
    describe(&call, form.get("operations") == Some("1"))
        .await
        .map(|(response, _)| Reply::v0(&response))
        .into()
}

fn services(app: &App) -> Value {
    let (running, enabled) = (app.engine().is_running(), app.engine().is_enabled());
    json!({
        "corosync": running, "pacemaker": running,
        "corosync_enabled": enabled, "pacemaker_enabled": enabled, "pcsd_enabled": true,
    })
}

/// Builds the response, and also returns the status that it is based on.
async fn describe(call: &Call, with_operations: bool) -> Result<(Value, Status), Reply> {
    let app = &call.app;
    let (mut node, running) = (services(app), app.engine().is_running());
    let _permit = app.request_limits.acquire(&call.user, &rhapsody_rest::declared::STATUS).await;
    let cib = cib::current(&context(call)).await.unwrap_or_else(|_| Cib::empty());
    let built = tokio::task::spawn_blocking(move || {
        let status = Status::new(&cib, rhapsody_host::unix_seconds() as i64);
        let mut response = configuration::describe(&cib);
        response["resource_list"] = resources::list(&cib, &status, with_operations);
        (response, status)
    });
    let Ok((mut response, status)) = built.await else {
        return Err(Reply::refused(rhapsody_api::messages::internal_error().message));
    };

    let local = cluster_files::own_name(app);
    let local = status.nodes.iter().find(|node| node.name == local);
    let details = json!({
        "id": local.map(|node| &node.id),
        "name": null,
        "status": local.map_or(if running { "unknown" } else { "offline" }, state),
        "quorum": status.summary.quorate,
        "uptime": uptime(rustix::time::clock_gettime(rustix::time::ClockId::Boottime).tv_sec),
        "services": host_info::check_host(app, "").await["services"],
        "sbd_config": daemons::sbd::settings(&app.paths).ok().filter(|settings| !settings.is_empty()),
        "error_list": [], "warning_list": [],
    });
    merge(&mut node, details);

    let node_names = cluster_files::node_names(app);
    let members = app.engine().quorum().await.map(|quorum| quorum.members).unwrap_or_default();
    let (online, offline): (Vec<_>, Vec<_>) =
        node_names.iter().partition(|name| members.iter().any(|member| member.name == **name));
    let nodes_in = |node_state: &str| -> Vec<&String> {
        status
            .nodes
            .iter()
            .filter(|node| !node.is_remote() && state(node) == node_state)
            .map(|node| &node.name)
            .collect()
    };
    let conf = Conf::parse(&crate::corosync::text(&app.paths).ok().flatten().unwrap_or_default())
        .unwrap_or_default();
    let cluster = json!({
        "cluster_name": cluster_files::cluster_name(app).unwrap_or_default(),
        "cluster_uuid": conf.get("totem", "cluster_uuid").unwrap_or_default(),
        "username": call.user.name,
        "pcsd_capabilities": host_info::CAPABILITIES,
        "known_nodes": node_names,
        "corosync_online": online, "corosync_offline": offline,
        "pacemaker_online": nodes_in("online"),
        "pacemaker_offline": nodes_in("offline"),
        "pacemaker_standby": nodes_in("standby"),
        "node": node,
    });
    merge(&mut response, cluster);
    Ok((response, status))
}

fn state(node: &Node) -> &'static str {
    match (node.online, node.standby) {
        (false, _) => "offline",
        (true, true) => "standby",
        (true, false) => "online",
    }
}

fn uptime(seconds: i64) -> String {
    format!(
        "{} days, {:02}:{:02}:{:02}",
        seconds / 86_400,
        seconds / 3600 % 24,
        seconds / 60 % 60,
        seconds % 60
    )
}

fn merge(object: &mut Value, fields: Value) {
    if let (Value::Object(object), Value::Object(fields)) = (object, fields) {
        object.extend(fields);
    }
}
