//! v0: the cluster on this node.

use crate::commands::{self, Sink};
use crate::http::{Call, Reply};
use crate::local_node;
use rhapsody_api::core::CoreError;
use rhapsody_api::task::{Command, CommandOptions, TaskFinish};
use rhapsody_engine::EngineError;
use serde_json::json;
use std::time::{Duration, Instant};

/// The timeout for the members to agree on the new file.
const RELOAD_TIMEOUT: Duration = Duration::from_secs(40);

/// Destroys the cluster on this node. `stop_all` refuses if resources stay running. `engine` and `added` prepare the
/// host for the cluster that it joins next.
pub async fn destroy(call: Call) -> Reply {
    if call.form().get("stop_all").is_some()
        && let Err(error) = local_node::stop_all(&call.app).await
    {
        return Reply::refused(error);
    }
    let select =
        |()| call.form().get("engine").map_or(Ok(()), |name| local_node::select_engine(&call.app, name));
    let mark_added =
        |()| if call.form().get("added").is_some() { local_node::mark_as_added(&call.app) } else { Ok(()) };
    match local_node::destroy(&call.app).await.and_then(select).and_then(mark_added) {
        // Repeat this for the engine just selected: Debian enables sbd on installation, and Corosync then needs a
        // watchdog.
        Ok(()) => match crate::daemons::leave_cluster(&call.app).await {
            Ok(()) => Reply::text("Successfully destroyed cluster"),
            Err(error) => Reply::refused(format!("{error:#}")),
        },
        Err(error) => Reply::refused(error),
    }
}

pub async fn enable(call: Call) -> Reply {
    set_enabled(&call, true).await
}

pub async fn disable(call: Call) -> Reply {
    set_enabled(&call, false).await
}

async fn set_enabled(call: &Call, enabled: bool) -> Reply {
    match call.app.engine().set_enabled(enabled).await {
        Ok(()) if enabled => Reply::text("Cluster Enabled"),
        Ok(()) => Reply::text("Cluster Disabled"),
        Err(error) => {
            tracing::error!("{error:#}");
            Reply::v0(&json!({"error": "true"}))
        }
    }
}

pub async fn start(call: Call) -> Reply {
    match local_node::start(&call.app).await {
        Ok(()) => Reply::text("Starting Cluster..."),
        Err(error) => Reply::refused(error),
    }
}

/// Stops the cluster on this node. Clients stop the component `pacemaker` on all nodes, then `corosync`. If this
/// request is a repetition and the engine was started after the first one, the engine keeps running.
pub async fn stop(call: Call) -> Reply {
    let form = call.form();
    let first_asked =
        form.get("first_asked").and_then(|seconds| seconds.parse().ok()).map(Duration::from_secs);
    let (mut was_started_since, received) = (false, Instant::now());
    if let Some(elapsed) = first_asked.filter(|elapsed| !elapsed.is_zero()) {
        let _ = call.app.engine().starts_ended().await;
        was_started_since =
            call.app.engine().uptime().is_some_and(|age| age < elapsed.saturating_add(received.elapsed()));
    }
    if was_started_since {
        return Reply::text("");
    }
    let component = form.get("component");
    let mut stopped = Ok(());
    if component != Some("corosync") {
        stopped = local_node::stop(&call.app).await;
    }
    if component != Some("pacemaker") && stopped.is_ok() {
        stopped = local_node::stop_membership(&call.app).await;
    }
    match stopped {
        Ok(()) => Reply::text(""),
        Err(error) => Reply::refused(error),
    }
}

pub async fn node_status(call: Call) -> Reply {
    match local_node::status(&call.app).await {
        Ok(status) => Reply::v0(&status),
        Err(error) => Reply::refused(error),
    }
}

pub async fn quorum_info(call: Call) -> Reply {
    match local_node::quorum_text(&call.app).await {
        Ok(text) => Reply::text(text),
        // pcs's client compares this string.
        Err(EngineError::NotRunning) => Reply::text("Cannot initialize CMAP service\n"),
        Err(error) => Reply::refused(error.to_string()),
    }
}

pub async fn reload_corosync_conf(call: Call) -> Reply {
    let reloading = call.app.engine().reload(RELOAD_TIMEOUT).await;
    // A refused file is certainly not in force, but after a timeout it may still take effect.
    let refused = matches!(
        &reloading,
        Err(EngineError::Core(
            CoreError::Refused { .. } | CoreError::Invalid { .. } | CoreError::NotReady { .. }
        ))
    );
    let (code, message) = match reloading {
        Ok(_) => ("reloaded", String::new()),
        Err(EngineError::NotRunning) => ("not_running", String::new()),
        Err(error) => ("failed", error.to_string()),
    };
    Reply::v0(&json!({"code": code, "message": message, "refused": refused}))
}

/// Removes the nodes in `data_json={"node_list": [..]}` from the live CIB.
pub async fn remove_nodes_from_cib(call: Call) -> Reply {
    let data = match call.form().json("data_json") {
        Ok(data) => data,
        Err(reply) => return reply,
    };
    let command = Command {
        command_name: rhapsody_ops::table::CLUSTER_NODE_FORGET.name.to_owned(),
        params: json!({ "node_list": data["node_list"] }),
        options: CommandOptions::default(),
    };
    let reports = Sink::default();
    let (finish, _) = commands::run(call.app, call.user, command, reports.clone()).await;
    let texts = reports.list().into_iter().map(|report| report.message.message).collect::<Vec<_>>();
    let code = if finish == TaskFinish::Success { "success" } else { "failed" };
    Reply::v0(&json!({"code": code, "message": texts.join("; ")}))
}

pub async fn status_plaintext(call: Call) -> Reply {
    let data = match call.form().json("data_json") {
        Ok(data) => data,
        Err(reply) => return reply,
    };
    let flag = |name: &str| data[name].as_bool().unwrap_or(false);
    match crate::status::text(&call.app, &call.user, flag("verbose"), flag("hide_inactive_resources")).await {
        Ok(text) => Reply::v0(&json!({
            "status": "success", "status_msg": null, "report_list": [], "data": text,
        })),
        Err(error) => Reply::v0(&json!({
            "status": "error", "status_msg": error.to_string(), "report_list": [], "data": null,
        })),
    }
}
