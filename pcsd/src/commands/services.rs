//! Controls the auxiliary services (sbd, the quorum device and pacemaker-remote) on this host and on others.

use super::access::hosts::unreachable_report;
use crate::local::daemons::Daemon;
use crate::peers::{self, PeerRequest, Responses};
use crate::run::{Ctx, Done};
use rhapsody_reports::{Message, Report, messages};
use rhapsody_requests::Nothing;
use rhapsody_requests::daemons::ServiceAction::{self, Disable, Enable, Start, Stop};
use rhapsody_requests::daemons::ServiceState;
use serde_json::Value;

/// The suffix of the response of a route that had nothing to do. pcs compares the whole text.
pub const SKIPPING: &str = ", skipping";

/// Refuses unless the engine can use the daemon.
pub fn require(ctx: &Ctx, daemon: Daemon) -> Done {
    daemon.supported(&ctx.app).map_err(|refusal| ctx.stop(refusal))
}

/// The message that an action on a service has succeeded.
pub fn succeeded(daemon: Daemon, action: ServiceAction) -> Message {
    let (verb, participle) = action.words();
    messages::service_action_succeeded(daemon.name(), verb, participle)
}

/// Runs an action on a service of this host.
pub async fn control(ctx: &Ctx, daemon: Daemon, action: ServiceAction) -> Done {
    let name = daemon.name();
    let (verb, _) = action.words();
    if let Some(reason) = reason_to_skip(ctx, daemon, action) {
        ctx.info(messages::service_action_skipped(name, verb, reason));
        return Ok(());
    }
    if matches!((daemon, action), (Daemon::Qdevice, Start))
        && super::conf::read(ctx)?.settings().quorum.device.is_none()
    {
        return Err(ctx.stop(messages::qdevice_not_defined()));
    }
    let result = daemon.control(&ctx.app, action).await;
    result.map_err(|error| ctx.stop(messages::service_action_failed(name, verb, error)))?;
    ctx.info(succeeded(daemon, action));
    Ok(())
}

/// The quorum device client is not enabled or started without the cluster, because its unit would also start Corosync.
fn reason_to_skip(ctx: &Ctx, daemon: Daemon, action: ServiceAction) -> Option<&'static str> {
    match (daemon, action) {
        (Daemon::Qdevice, Enable) if !ctx.app.engine().is_enabled() => Some("corosync is not enabled"),
        (Daemon::Qdevice, Start) if !ctx.app.engine().is_running() => Some("corosync is not running"),
        _ => None,
    }
}

/// Defines a command handler for each line, which runs the actions in order on that daemon of this host.
macro_rules! local_commands {
    ($($name:ident: $daemon:ident $($action:ident)+;)*) => {$(
        pub async fn $name(ctx: &Ctx, _: Nothing) -> Done {
            $(control(ctx, Daemon::$daemon, $action).await?;)+
            Ok(())
        }
    )*};
}

local_commands! {
    qdevice_enable: Qdevice Enable;
    qdevice_disable: Qdevice Disable;
    qdevice_start: Qdevice Start;
    qdevice_stop: Qdevice Stop;
    sbd_enable: Sbd Enable;
    sbd_disable: Sbd Disable;
    remote_on: PacemakerRemote Enable Start;
    remote_off: PacemakerRemote Stop Disable;
}

/// Runs an action on sbd or the quorum device client of other nodes.
pub async fn control_on(ctx: &Ctx, nodes: &[String], daemon: Daemon, action: ServiceAction) -> Done {
    for (node, response) in send_all(ctx, nodes, &request(ctx, daemon, action)).await? {
        ctx.report(Report::info(result(daemon, action, &response)).on_node(node));
    }
    Ok(())
}

pub fn request(ctx: &Ctx, daemon: Daemon, action: ServiceAction) -> PeerRequest {
    let route_prefix = if daemon == Daemon::Sbd { "sbd" } else { "qdevice_client" };
    PeerRequest::get(&format!("remote/{route_prefix}_{}", action.words().0), &ctx.user)
}

/// The message for a node's response to that request.
pub fn result(daemon: Daemon, action: ServiceAction, response: &str) -> Message {
    match response.strip_suffix(SKIPPING) {
        Some(reason) => messages::service_action_skipped(daemon.name(), action.words().0, reason),
        None => succeeded(daemon, action),
    }
}

/// Sends a request to each host and returns the responses. Fails unless all succeed.
pub async fn send_all(ctx: &Ctx, hosts: &[String], request: &PeerRequest) -> Done<Vec<(String, String)>> {
    all_succeeded(ctx, &request.path, peers::send_all(&ctx.app, hosts, request).await)
}

/// Reports each failed request, and returns the responses if there is none.
pub fn all_succeeded(ctx: &Ctx, path: &str, responses: Responses<String>) -> Done<Vec<(String, String)>> {
    let mut texts = Vec::new();
    let mut result = Ok(());
    for (host, response) in responses {
        match response {
            Ok(text) => texts.push((host, text)),
            Err(error) => result = Err(ctx.fail(unreachable_report(&host, path, &error))),
        }
    }
    result.map(|()| texts)
}

/// Extracts a service's state from the response of `/remote/check_host`.
pub fn state_in(host: &Value, service: &str) -> ServiceState {
    serde_json::from_value(host["services"][service].clone()).unwrap_or_default()
}
