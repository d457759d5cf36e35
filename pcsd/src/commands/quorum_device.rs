//! What a quorum device needs on the nodes besides its section in corosync.conf: certificates and a running
//! client. It follows from the difference of the files, so every command that changes the section has it.

use super::conf::push::Nodes;
use super::qdevice::{decode, step};
use super::services::{self, ask_all, control_on};
use super::{Ctx, Done, Stop, conf};
use crate::daemons::{Daemon, qdevice};
use crate::peers::Ask;
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_api::{Report, messages};
use rhapsody_conf::Conf;
use rhapsody_ops::quorum::config::device;
use rhapsody_rest::daemons::{ClientCertificate, ClientStatus, ServiceAction};

/// The host that signs the nodes' certificate; `None` if they need none.
fn certificate_authority(conf: &Conf) -> Option<String> {
    let mut options = device(conf).filter(|device| device.model == "net")?.model_options;
    options.swap_remove("host").filter(|_| options.get("tls").is_none_or(|tls| tls != "off"))
}

/// Before the nodes get `after`, so that a failure leaves the votes as they are.
pub async fn prepare(ctx: &Ctx, before: &Conf, after: &Conf, nodes: &Nodes) -> Done {
    if device(after).is_none() || device(after) == device(before) {
        return Ok(());
    }
    services::require(ctx, Daemon::Qdevice)?;
    check_installed(ctx, after, &nodes.reached).await?;
    if certificate_authority(after) != certificate_authority(before) {
        distribute_certificate(ctx, after, &nodes.reached).await?;
    }
    Ok(())
}

/// Once `after` is in force.
pub async fn activate(ctx: &Ctx, before: &Conf, after: &Conf, nodes: &Nodes) -> Done {
    let (old, new) = (device(before), device(after));
    if old == new || Daemon::Qdevice.supported(&ctx.app).is_err() {
        return Ok(());
    }
    // The client reads its options only at its start, and the server rejects clients that disagree.
    if old.is_some() {
        control_on(ctx, &nodes.running, Daemon::Qdevice, ServiceAction::Stop).await?;
    }
    if new.is_some() {
        let started = control_on(ctx, &nodes.running, Daemon::Qdevice, ServiceAction::Start).await;
        return started.and(control_on(ctx, &nodes.reached, Daemon::Qdevice, ServiceAction::Enable).await);
    }
    control_on(ctx, &nodes.reached, Daemon::Qdevice, ServiceAction::Disable).await?;
    ask_all(ctx, &nodes.reached, &Ask::get("remote/qdevice_net_client_destroy", &ctx.user)).await.map(drop)
}

/// Refuses nodes without the client, if the cluster has a quorum device.
pub async fn check_installed(ctx: &Ctx, conf: &Conf, nodes: &[String]) -> Done {
    if device(conf).is_none() {
        return Ok(());
    }
    let mut done = Ok(());
    for (node, answer) in ask_all(ctx, nodes, &Ask::get("remote/check_host", &ctx.user)).await? {
        if !services::state_in(&serde_json::from_str(&answer).unwrap_or_default(), "qdevice").installed {
            let missing = messages::service_not_installed(&[Daemon::Qdevice.name()]);
            done = Err(ctx.fail(Report::error(missing).on_node(node)));
        }
    }
    done
}

/// Gives the nodes a certificate of the cluster's quorum device, if that needs one.
pub async fn distribute_certificate(ctx: &Ctx, conf: &Conf, nodes: &[String]) -> Done {
    let Some(server) = certificate_authority(conf) else { return Ok(()) };
    let (ca, pkcs12) = enroll(ctx, &server, &conf.settings().cluster_name.unwrap_or_default()).await?;
    for (path, field, bytes) in [
        ("remote/qdevice_net_client_init_certificate_storage", "ca_certificate", ca),
        ("remote/qdevice_net_client_import_certificate", "certificate", pkcs12),
    ] {
        ask_all(ctx, nodes, &Ask::post(path, &ctx.user, &[(field, &BASE64_STANDARD.encode(bytes))])).await?;
    }
    for node in nodes {
        ctx.report(Report::info(messages::qdevice_certificate_accepted_by_node()).on_node(node));
    }
    Ok(())
}

/// Has the server sign a new key of this node. Returns the CA certificate, and the key with its certificate.
async fn enroll(ctx: &Ctx, server: &str, cluster: &str) -> Done<(Vec<u8>, Vec<u8>)> {
    let paths = &ctx.app.paths;
    let ca = ca_certificate(ctx, server).await?;
    // A working client keeps its certificate, also if a later step fails.
    if !(qdevice::trusts(paths, &ca).await && qdevice::has_certificate(paths, cluster).await) {
        step(ctx, "store the CA certificate", qdevice::initialize(paths, &ca).await)?;
    }
    let request = step(ctx, "generate a key", qdevice::certificate_request(paths, cluster).await)?;
    let request = BASE64_STANDARD.encode(request);
    let form = [("certificate_request", request.as_str()), ("cluster_name", cluster)];
    let signed =
        fetch(ctx, server, Ask::post("remote/qdevice_net_sign_node_certificate", &ctx.user, &form)).await?;
    Ok((ca, step(ctx, "import the certificate", qdevice::accept_signed(paths, &signed).await)?))
}

async fn ca_certificate(ctx: &Ctx, server: &str) -> Done<Vec<u8>> {
    fetch(ctx, server, Ask::get("remote/qdevice_net_get_ca_certificate", &ctx.user)).await
}

/// corosync.conf may name the server by the address at which it was authenticated.
async fn fetch(ctx: &Ctx, server: &str, ask: Ask) -> Done<Vec<u8>> {
    let known = conf::first_addresses(ctx)?;
    let found = known.get_key_value(server).or_else(|| known.iter().find(|(_, address)| *address == server));
    let Some((host, _)) = found else {
        let reason = format!("it is not authenticated; run 'rhapsody host auth {server}'");
        let message = messages::node_communication_error_unable_to_connect(&ask.path, &reason);
        return Err(ctx.fail(Report::error(message).on_node(server)));
    };
    let (_, answer) = ask_all(ctx, std::slice::from_ref(host), &ask).await?.pop().ok_or(Stop)?;
    decode(ctx, &answer)
}

pub async fn check_local(ctx: &Ctx, request: ClientCertificate) -> Done<bool> {
    Ok(qdevice::has_certificate(&ctx.app.paths, &request.cluster_name).await
        && qdevice::trusts(&ctx.app.paths, &ca_certificate(ctx, &request.qnetd_host).await?).await)
}

pub async fn setup_local(ctx: &Ctx, request: ClientCertificate) -> Done {
    enroll(ctx, &request.qnetd_host, &request.cluster_name).await.map(drop)
}

pub async fn status(ctx: &Ctx, request: ClientStatus) -> Done<String> {
    if device(&conf::read(ctx)?).is_none() {
        return Err(ctx.stop(messages::qdevice_not_defined()));
    }
    services::require(ctx, Daemon::Qdevice)?;
    let status = qdevice::status(&ctx.app.paths, request.verbose).await;
    status.map_err(|error| ctx.stop(messages::qdevice_get_status_error(error)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_net_device_with_tls_needs_a_certificate() {
        let authority = |model: &str, tls: &str| {
            let text =
                format!("quorum {{\ndevice {{\nmodel: {model}\n{model} {{\nhost: q\n{tls}\n}}\n}}\n}}\n");
            certificate_authority(&Conf::parse(&text).unwrap())
        };
        assert_eq!(authority("net", "").as_deref(), Some("q"));
        assert_eq!(authority("net", "tls: required").as_deref(), Some("q"));
        assert_eq!((authority("net", "tls: off"), authority("disk", "")), (None, None));
    }
}
