//! Sets up a quorum device's certificates and client on the nodes. The steps follow from the difference between the old
//! and new corosync.conf, so every command that changes the device's section gets them.

use super::conf::push::{self, Nodes};
use super::hosts::warn_unreachable;
use super::qdevice::{certificate_step, decode};
use super::services::{self, control_on, send_all};
use super::{Ctx, Done, Stop, conf, quorum_device_status};
use crate::app::App;
use crate::daemons::{Daemon, node_certificates, qdevice, tool};
use crate::peers::{self, PeerRequest};
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_api::{Report, messages};
use rhapsody_conf::Conf;
use rhapsody_engine::Capabilities;
use rhapsody_ops::quorum::config::device;
use rhapsody_rest::daemons::{ClientCertificate, ClientStatus, ServiceAction};
use std::time::Duration;

const CA_PATH: &str = "remote/qdevice_net_get_ca_certificate";
const CA_TIMEOUT: Duration = Duration::from_secs(10);
const NEEDS_VOTE: &str =
    "these nodes need the vote of the quorum device; start the others before it is replaced";

/// The host that signs the nodes' certificate; `None` if they need none.
fn certificate_authority(conf: &Conf) -> Option<String> {
    let mut options = device(conf).filter(|device| device.model == "net")?.model_options;
    options.swap_remove("host").filter(|_| options.get("tls").is_none_or(|tls| tls != "off"))
}

/// Installs certificates for a new device. This runs before the nodes get `after`, so that a failure leaves the votes
/// as they are.
pub async fn prepare(ctx: &Ctx, before: &Conf, after: &Conf, nodes: &Nodes) -> Done {
    if device(after).is_none() || device(after) == device(before) {
        return Ok(());
    }
    services::require(ctx, Daemon::Qdevice)?;
    check_installed(ctx, after, &nodes.reached).await?;
    let old = certificate_authority(before);
    let Some(server) = certificate_authority(after).filter(|new| old.as_ref() != Some(new)) else {
        return Ok(());
    };
    // The core would refuse the file, but by then the certificates of the old device would be gone.
    if old.is_some() && qdevice::is_built_in(&ctx.app) && needs_vote(ctx).await {
        return Err(ctx.stop(messages::corosync_config_reload_error(NEEDS_VOTE)));
    }
    install(
        ctx,
        &nodes.reached,
        enroll(ctx, &server, &after.settings().cluster_name.unwrap_or_default()).await?,
    )
    .await
}

/// After `quorum device update`: enrols the nodes again if the witness was reinstalled, and so has another authority.
pub async fn renew_certificates(ctx: &Ctx, conf: &Conf, skip_offline: bool) -> Done {
    let Some(server) = certificate_authority(conf).filter(|_| qdevice::is_built_in(&ctx.app)) else {
        return Ok(());
    };
    let Some(host) = known_host(ctx, &server)? else { return Ok(()) };
    let request = PeerRequest::get(CA_PATH, &ctx.user).with_timeout(ctx.request_timeout(CA_TIMEOUT));
    let ca = match peers::send_all(&ctx.app, &[host], &request).await.pop().ok_or(Stop)? {
        (_, Ok(response)) => decode(ctx, &response)?,
        // Options can be changed while the witness is down.
        (host, Err(error)) => {
            warn_unreachable(ctx, &host, CA_PATH, &error);
            return Ok(());
        }
    };
    let cluster = conf.settings().cluster_name.unwrap_or_default();
    if node_certificates::trusts(&ctx.app.paths, &ca)
        && node_certificates::read(&ctx.app.paths, &cluster).is_some()
    {
        return Ok(());
    }
    // The new witness does not know which nodes have the latest configuration.
    if needs_vote(ctx).await {
        return Err(ctx.stop(messages::corosync_config_reload_error(NEEDS_VOTE)));
    }
    let nodes = push::query_nodes(ctx, &push::names(conf), skip_offline).await?;
    install(ctx, &nodes.reached, enroll(ctx, &server, &cluster).await?).await
}

/// Whether the members have quorum only with the device's vote.
async fn needs_vote(ctx: &Ctx) -> bool {
    let quorum = ctx.app.engine().quorum().await;
    quorum.is_ok_and(|quorum| quorum.members.iter().map(|member| member.votes).sum::<u32>() < quorum.quorum)
}

/// Why this node could not use the quorum device after a switch to the `target` engine.
pub fn switch_obstacle(app: &App, target: &Capabilities) -> Option<String> {
    let conf = Conf::parse(&crate::corosync::text(&app.paths).ok()??).ok()?;
    device(&conf)?;
    let needs_certificate = certificate_authority(&conf).is_some();
    let programs: &[&str] = match (target.external_daemons, needs_certificate) {
        (true, true) if !qdevice::has_database(&app.paths) => {
            let text = "corosync-qdevice cannot read the certificate of the quorum device; run 'rhapsody quorum device \
                        remove', and add the device again after the switch";
            return Some(text.to_owned());
        }
        (true, _) => &["corosync-qdevice"],
        (false, true) => &["certutil", "pk12util", "openssl"],
        (false, false) => &[],
    };
    let missing = programs.iter().find(|program| tool::find(&app.paths, program).is_err())?;
    Some(format!("the quorum device needs {missing}, which is not installed"))
}

/// Starts, restarts or removes the client as needed, once `after` is in force.
pub async fn activate(ctx: &Ctx, before: &Conf, after: &Conf, nodes: &Nodes) -> Done {
    let (old, new) = (device(before), device(after));
    if old == new {
        return Ok(());
    }
    if qdevice::is_built_in(&ctx.app) {
        return if new.is_none() { remove_certificates(ctx, nodes).await } else { Ok(()) };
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
    remove_certificates(ctx, nodes).await
}

async fn remove_certificates(ctx: &Ctx, nodes: &Nodes) -> Done {
    send_all(ctx, &nodes.reached, &PeerRequest::get("remote/qdevice_net_client_destroy", &ctx.user))
        .await
        .map(drop)
}

/// Refuses nodes without the client, if the cluster has a quorum device.
pub async fn check_installed(ctx: &Ctx, conf: &Conf, nodes: &[String]) -> Done {
    if device(conf).is_none() || qdevice::is_built_in(&ctx.app) {
        return Ok(());
    }
    let mut done = Ok(());
    for (node, response) in send_all(ctx, nodes, &PeerRequest::get("remote/check_host", &ctx.user)).await? {
        if !services::state_in(&serde_json::from_str(&response).unwrap_or_default(), "qdevice").installed {
            let missing = messages::service_not_installed(&[Daemon::Qdevice.name()]);
            done = Err(ctx.fail(Report::error(missing).on_node(node)));
        }
    }
    done
}

/// Gives new nodes a certificate of the cluster's quorum device, if that needs one.
pub async fn distribute_certificate(ctx: &Ctx, conf: &Conf, nodes: &[String]) -> Done {
    let Some(server) = certificate_authority(conf) else { return Ok(()) };
    let cluster = conf.settings().cluster_name.unwrap_or_default();
    // All nodes share one key, so the server need not be reachable.
    let certificates = match node_certificates::read(&ctx.app.paths, &cluster) {
        Some(local) if qdevice::is_built_in(&ctx.app) => local,
        _ => enroll(ctx, &server, &cluster).await?,
    };
    install(ctx, nodes, certificates).await
}

/// Installs the CA certificate, and the key with its certificate, on the nodes.
async fn install(ctx: &Ctx, nodes: &[String], (ca, identity): (Vec<u8>, Vec<u8>)) -> Done {
    for (path, field, bytes) in [
        ("remote/qdevice_net_client_init_certificate_storage", "ca_certificate", ca),
        ("remote/qdevice_net_client_import_certificate", "certificate", identity),
    ] {
        send_all(ctx, nodes, &PeerRequest::post(path, &ctx.user, &[(field, &BASE64_STANDARD.encode(bytes))]))
            .await?;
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
    if qdevice::is_built_in(&ctx.app) {
        let (key, request) = certificate_step(ctx, "generate a key", node_certificates::request(cluster))?;
        let identity =
            node_certificates::identity(&request_signature(ctx, server, cluster, &request).await?, &key);
        let identity = certificate_step(ctx, "import the certificate", identity)?;
        certificate_step(ctx, "store the CA certificate", qdevice::initialize(&ctx.app, &ca).await)?;
        certificate_step(ctx, "import the certificate", qdevice::import(&ctx.app, &identity).await)?;
        return Ok((ca, identity));
    }
    // A working client keeps its certificate, also if a later step fails.
    if !(qdevice::trusts(paths, &ca).await && qdevice::has_certificate(paths, cluster).await) {
        certificate_step(ctx, "store the CA certificate", qdevice::initialize(&ctx.app, &ca).await)?;
    }
    let request =
        certificate_step(ctx, "generate a key", qdevice::certificate_request(paths, cluster).await)?;
    let signed = request_signature(ctx, server, cluster, &request).await?;
    Ok((ca, certificate_step(ctx, "import the certificate", qdevice::accept_signed(paths, &signed).await)?))
}

/// Has the server sign a certificate request.
async fn request_signature(ctx: &Ctx, server: &str, cluster: &str, request: &[u8]) -> Done<Vec<u8>> {
    let request = BASE64_STANDARD.encode(request);
    let form = [("certificate_request", request.as_str()), ("cluster_name", cluster)];
    fetch(ctx, server, PeerRequest::post("remote/qdevice_net_sign_node_certificate", &ctx.user, &form)).await
}

async fn ca_certificate(ctx: &Ctx, server: &str) -> Done<Vec<u8>> {
    fetch(ctx, server, PeerRequest::get(CA_PATH, &ctx.user)).await
}

/// Finds the server among the known hosts. corosync.conf may name it by the address at which it was authenticated.
fn known_host(ctx: &Ctx, server: &str) -> Done<Option<String>> {
    let addresses = conf::first_addresses(ctx)?;
    let entry =
        addresses.get_key_value(server).or_else(|| addresses.iter().find(|(_, address)| *address == server));
    Ok(entry.map(|(host, _)| host.clone()))
}

/// Sends a request to the server's pcsd, and decodes its response from base64.
async fn fetch(ctx: &Ctx, server: &str, request: PeerRequest) -> Done<Vec<u8>> {
    let Some(host) = known_host(ctx, server)? else {
        let reason = format!("it is not authenticated; run 'rhapsody host auth {server}'");
        let message = messages::node_communication_error_unable_to_connect(&request.path, &reason);
        return Err(ctx.fail(Report::error(message).on_node(server)));
    };
    let (_, response) = send_all(ctx, &[host], &request).await?.pop().ok_or(Stop)?;
    decode(ctx, &response)
}

/// Whether this node has a certificate for the cluster, and trusts the server's current authority.
pub async fn check_local(ctx: &Ctx, request: ClientCertificate) -> Done<bool> {
    if qdevice::is_built_in(&ctx.app)
        && node_certificates::read(&ctx.app.paths, &request.cluster_name).is_some()
    {
        return Ok(node_certificates::trusts(
            &ctx.app.paths,
            &ca_certificate(ctx, &request.qnetd_host).await?,
        ));
    }
    Ok(qdevice::has_certificate(&ctx.app.paths, &request.cluster_name).await
        && qdevice::trusts(&ctx.app.paths, &ca_certificate(ctx, &request.qnetd_host).await?).await)
}

pub async fn setup_local(ctx: &Ctx, request: ClientCertificate) -> Done {
    enroll(ctx, &request.qnetd_host, &request.cluster_name).await.map(drop)
}

pub async fn status(ctx: &Ctx, request: ClientStatus) -> Done<String> {
    let conf = conf::read(ctx)?;
    if device(&conf).is_none() {
        return Err(ctx.stop(messages::qdevice_not_defined()));
    }
    let status = match qdevice::is_built_in(&ctx.app) {
        true => built_in_status(&ctx.app, &conf, request.verbose).await,
        false => qdevice::status(&ctx.app.paths, request.verbose).await,
    };
    status.map_err(|error| ctx.stop(messages::qdevice_get_status_error(error)))
}

async fn built_in_status(app: &App, conf: &Conf, verbose: bool) -> anyhow::Result<String> {
    let Some(witness) = conf.witness() else {
        anyhow::bail!(conf.witness_problem().map(|problem| problem.to_string()).unwrap_or_default())
    };
    let (quorum, statistics) = (app.engine().quorum().await?, app.engine().statistics().await?);
    Ok(quorum_device_status::text(&conf.settings(), &witness, &quorum, &statistics["witness"], verbose))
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
