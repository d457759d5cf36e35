//! v0: the certificates and the client of a quorum device, and the service of a remote node.

use super::v0_command::{context, reply, required, required_json};
use crate::commands::quorum::qdevice;
use crate::commands::services;
use crate::http::{Call, Reply};
use crate::local::daemons::Daemon;
use indexmap::IndexMap;
use rhapsody_requests::Nothing;
use rhapsody_requests::daemons::{ImportCertificate, ServiceAction, SetupClient, SignRequest};
use serde::Deserialize;
use serde_json::{Map, json};

pub async fn ca_certificate(call: Call) -> Reply {
    let ctx = context(&call);
    reply(&ctx, qdevice::ca_certificate(&ctx, Nothing {}).await)
}

pub async fn sign(call: Call) -> Result<Reply, Reply> {
    let request = SignRequest {
        certificate_request: required(&call, "certificate_request")?,
        cluster_name: required(&call, "cluster_name")?,
    };
    let ctx = context(&call);
    Ok(reply(&ctx, qdevice::sign(&ctx, request).await))
}

pub async fn client_setup(call: Call) -> Result<Reply, Reply> {
    let (ctx, ca_certificate) = (context(&call), required(&call, "ca_certificate")?);
    Ok(reply(&ctx, qdevice::client_setup_by_peer(&ctx, SetupClient { ca_certificate }).await.map(|()| "")))
}

pub async fn client_import(call: Call) -> Result<Reply, Reply> {
    let (ctx, certificate) = (context(&call), required(&call, "certificate")?);
    Ok(reply(&ctx, qdevice::client_import(&ctx, ImportCertificate { certificate }).await.map(|()| "")))
}

pub async fn client_destroy(call: Call) -> Reply {
    let ctx = context(&call);
    reply(&ctx, qdevice::client_destroy(&ctx, Nothing {}).await.map(|()| ""))
}

/// Runs an action on the service of the quorum device client.
pub async fn client(call: Call, action: ServiceAction) -> Reply {
    let ctx = context(&call);
    let result = services::control(&ctx, Daemon::Qdevice, action).await;
    let reports = ctx.reports.list();
    // After a success, only the report of a skipped action has a `reason`.
    let reason_for_skipping =
        reports.iter().find_map(|report| report.message.payload.get("reason")?.as_str());
    let text = match reason_for_skipping {
        Some(reason) => format!("{reason}{}", services::SKIPPING),
        None => services::succeeded(Daemon::Qdevice, action).message,
    };
    reply(&ctx, result.map(|()| text))
}

/// An entry of a request to [`manage_services`]. pcs has only this one type.
#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Action {
    ServiceCommand { service: String, command: ServiceAction },
}

/// Runs labelled actions on `pacemaker_remote`, and returns the outcome of each. All are checked before the first runs.
pub async fn manage_services(call: Call) -> Result<Reply, Reply> {
    let daemon = Daemon::PacemakerRemote;
    let actions: IndexMap<String, Action> = required_json(&call, "data_json")?;
    for Action::ServiceCommand { service, command } in actions.values() {
        if service != daemon.name() || *command == ServiceAction::Kill {
            let (verb, _) = command.words();
            return Err(Reply::refused(format!("This route does not {verb} '{service}'")));
        }
    }
    let mut outcomes = Map::new();
    for (label, Action::ServiceCommand { command, .. }) in actions {
        let (code, message) = match daemon.control(&call.app, command).await {
            Ok(()) => ("success", String::new()),
            Err(error) => ("fail", format!("{error:#}")),
        };
        outcomes.insert(label, json!({"code": code, "message": message}));
    }
    Ok(Reply::v0(&json!({"actions": outcomes})))
}
