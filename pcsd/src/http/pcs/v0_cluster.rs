//! v0: the cluster on this node.

use super::v0_command::{self, context, reply};
use crate::app::App;
use crate::commands::cluster::node;
use crate::http::{Call, Form, Reply};
use crate::local::cluster_files;
use crate::run::Sink;
use rhapsody_engine::EngineError;
use rhapsody_reports::core::CoreError;
use rhapsody_reports::task::{Command, CommandOptions, TaskFinish};
use rhapsody_requests::CLUSTER_STOP;
use rhapsody_requests::cluster::Where;
use serde_json::json;
use std::time::{Duration, Instant};

/// The timeout for the members to agree on the new file.
const RELOAD_TIMEOUT: Duration = Duration::from_secs(40);

/// Destroys the cluster on this node. With the parameter `stop_all`, it refuses if resources stay running.
pub async fn destroy(call: Call) -> Result<Reply, Reply> {
    let form = call.form();
    if form.get("stop_all").is_some() {
        node::stop_all(&call.app).await.map_err(Reply::refused)?;
    }
    node::destroy(&call.app).await.map_err(Reply::refused)?;
    prepare_for_next_cluster(&call.app, &form).await.map_err(Reply::refused)?;
    Ok(Reply::text("Successfully destroyed cluster"))
}

/// Prepares the host for the cluster that it joins next. The parameter `engine` names the engine of that cluster.
/// `added` is present if the cluster exists already, and `new` in a setup.
async fn prepare_for_next_cluster(app: &App, form: &Form) -> Result<(), String> {
    if let Some(engine) = form.get("engine") {
        node::select_engine(app, engine)?;
    }
    // Pacemaker adds that default by itself.
    if form.get("new").is_some() && form.get("engine") != Some("pacemaker") {
        node::request_default_stickiness(app)?;
    }
    if form.get("added").is_some() {
        node::mark_as_added(app)?;
    }
    // `local_node::destroy` has disabled sbd and the quorum device only as the former engine runs them, so repeat that for
    // the selected one. Debian enables the sbd service on installation, and Corosync would then need a watchdog.
    crate::local::daemons::leave_cluster(app).await.map_err(|error| format!("{error:#}"))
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
            // pcs's protocol reports this failure with status 200.
            Reply::v0(&json!({"error": "true"}))
        }
    }
}

/// Without `force`, a node whose `cib.xml` was edited is not started.
pub async fn start(call: Call) -> Reply {
    if call.form().get("force").is_none()
        && let Some(refusal) = crate::commands::cluster::edited_cib::refusal(&call.app)
    {
        return Reply::refused(format!("{} with 'rhapsody cluster start --force'", refusal.message));
    }
    // The response is one text, which clients print.
    let missing = crate::detectors::warnings::addresses::own_missing(&call.app);
    let note = missing.map(|missing| format!(" ({})", missing.message)).unwrap_or_default();
    match node::start(&call.app).await {
        Ok(()) => Reply::text(format!("Starting Cluster...{note}")),
        Err(error) => Reply::refused(format!("{error}{note}")),
    }
}

/// Stops the cluster on this node, or only its `component`. Clients stop `pacemaker` on all nodes, and then `corosync`.
///
/// Without a `component`, both are stopped. Any other component is refused. Without `force`, the resources are stopped by
/// `cluster stop`, which refuses to cost the other nodes their quorum. pcs makes that check itself, and sends `force`.
/// With `stop_all`, it fails if resources stay running.
///
/// A client repeats the request after a timeout, and then sends in `first_asked` the seconds since its first attempt. If
/// the engine was started within that time, the first attempt has succeeded and the node has been started again since. The
/// request then succeeds without stopping it. A `first_asked` that is not a number counts as a first attempt.
pub async fn stop(call: Call) -> Result<Reply, Reply> {
    let form = call.form();
    let component = form.get("component");
    if !matches!(component, None | Some("" | "pacemaker" | "corosync")) {
        return Err(Reply::refused("the component must be 'pacemaker' or 'corosync'".to_owned()));
    }
    let seconds_since_first = form.get("first_asked").and_then(|text| text.parse::<u64>().ok()).unwrap_or(0);
    if seconds_since_first > 0
        && was_started_within(&call.app, Duration::from_secs(seconds_since_first)).await
    {
        return Ok(Reply::text(""));
    }
    if form.get("stop_all").is_some() {
        node::stop_all(&call.app).await.map_err(Reply::refused)?;
        node::stop_membership(&call.app).await.map_err(Reply::refused)?;
        return Ok(Reply::text(node::ALL_STOPPED));
    }
    let has_other_nodes = || cluster_files::node_names(&call.app).len() > 1;
    if component != Some("corosync") && form.get("force").is_none_or(str::is_empty) && has_other_nodes() {
        let flags = if component == Some("pacemaker") { vec!["KEEP_MEMBERSHIP"] } else { Vec::new() };
        let (ctx, request) = (context(&call), Where { force_flags: flags.into(), ..Where::default() });
        let stopped = v0_command::run(&ctx, CLUSTER_STOP.name, CLUSTER_STOP.params(&request)).await;
        return Ok(reply(&ctx, stopped.map(|()| "")));
    }
    if component != Some("corosync") {
        node::stop(&call.app).await.map_err(Reply::refused)?;
    }
    if component != Some("pacemaker") {
        node::stop_membership(&call.app).await.map_err(Reply::refused)?;
    }
    Ok(Reply::text(""))
}

/// Whether the engine was started within `period` before this call. It waits for the starts that are under way.
async fn was_started_within(app: &App, period: Duration) -> bool {
    let called_at = Instant::now();
    let _ = app.engine().starts_ended().await;
    app.engine().uptime().is_some_and(|uptime| uptime < period.saturating_add(called_at.elapsed()))
}

pub async fn node_status(call: Call) -> Reply {
    match node::status(&call.app).await {
        Ok(status) => Reply::v0(&status),
        Err(error) => Reply::refused(error),
    }
}

pub async fn quorum_info(call: Call) -> Reply {
    match node::quorum_text(&call.app).await {
        Ok(text) => Reply::text(text),
        // pcs's client compares this string.
        Err(EngineError::NotRunning) => Reply::text("Cannot initialize CMAP service\n"),
        Err(error) => Reply::refused(error.to_string()),
    }
}

/// Reloads corosync.conf in the running cluster. The outcome is in `code`, always with status 200.
pub async fn reload_corosync_conf(call: Call) -> Reply {
    let result = call.app.engine().reload(RELOAD_TIMEOUT).await;
    // A refused file is certainly not in force, but after a timeout it may still take effect.
    let refused = matches!(
        &result,
        Err(EngineError::Core(
            CoreError::Refused { .. } | CoreError::Invalid { .. } | CoreError::NotReady { .. }
        ))
    );
    let (code, message) = match result {
        Ok(_) => ("reloaded", String::new()),
        Err(EngineError::NotRunning) => ("not_running", String::new()),
        Err(error) => ("failed", error.to_string()),
    };
    Reply::v0(&json!({"code": code, "message": message, "refused": refused}))
}

/// Removes the nodes in `data_json={"node_list": [..]}` from the live CIB.
pub async fn remove_nodes_from_cib(call: Call) -> Result<Reply, Reply> {
    let data = call.form().json("data_json")?;
    let command = Command {
        command_name: rhapsody_ops::table::CLUSTER_NODE_FORGET.name.to_owned(),
        params: json!({ "node_list": data["node_list"] }),
        options: CommandOptions::default(),
    };
    let reports = Sink::default();
    let (finish, _) = crate::run::run(call.app, call.user, command, reports.clone()).await;
    let texts = reports.list().into_iter().map(|report| report.message.message).collect::<Vec<_>>();
    let code = if finish == TaskFinish::Success { "success" } else { "failed" };
    Ok(Reply::v0(&json!({"code": code, "message": texts.join("; ")})))
}

/// Returns the status as text, in the envelope of `/api/v1`.
pub async fn status_plaintext(call: Call) -> Result<Reply, Reply> {
    let data = call.form().json("data_json")?;
    let flag = |name: &str| data[name].as_bool().unwrap_or(false);
    let options = crate::status::Options {
        full: flag("verbose"),
        hide_inactive: flag("hide_inactive_resources"),
        as_pcs: true,
    };
    let text = crate::status::text(&call.app, &call.user, options).await;
    let envelope = match text {
        Ok(text) => json!({"status": "success", "status_msg": null, "report_list": [], "data": text}),
        Err(error) => {
            json!({"status": "error", "status_msg": error.to_string(), "report_list": [], "data": null})
        }
    };
    Ok(Reply::v0(&envelope))
}
