//! Obtains the nodes' certificate from the server of a quorum device, and installs it on them.

use crate::commands::access::hosts::warn_unreachable;
use crate::commands::conf;
use crate::commands::quorum::qdevice::{certificate_step, decode};
use crate::commands::services::send_all;
use crate::local::daemons::{node_certificates, qdevice};
use crate::peers::{self, PeerRequest};
use crate::run::{Ctx, Done, Stop};
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_conf::Conf;
use rhapsody_ops::quorum::config::device;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::daemons::ClientCertificate;
use std::time::Duration;

const CA_PATH: &str = "remote/qdevice_net_get_ca_certificate";
const CA_TIMEOUT: Duration = Duration::from_secs(10);

/// The files that a node needs for TLS with the server. All nodes of a cluster have the same.
pub(super) struct Certificates {
    /// The certificate of the server's authority.
    pub ca: Vec<u8>,
    /// The cluster's key with its certificate.
    pub identity: Vec<u8>,
}

/// The host that signs the nodes' certificate; `None` if they need none.
pub(super) fn signing_host(conf: &Conf) -> Option<String> {
    let mut options = device(conf).filter(|device| device.model == "net")?.model_options;
    options.swap_remove("host").filter(|_| options.get("tls").is_none_or(|tls| tls != "off"))
}

/// Whether this node has a certificate for the cluster, and trusts the server's current authority.
pub async fn check_local(ctx: &Ctx, request: ClientCertificate) -> Done<bool> {
    let ClientCertificate { cluster_name, qnetd_host, .. } = &request;
    let paths = &ctx.app.paths;
    if qdevice::is_built_in(&ctx.app) && node_certificates::read(paths, cluster_name).is_some() {
        let ca = ca_certificate(ctx, qnetd_host).await?;
        return Ok(node_certificates::trusts(paths, &ca));
    }
    if !qdevice::has_certificate(paths, cluster_name).await {
        return Ok(false);
    }
    let ca = ca_certificate(ctx, qnetd_host).await?;
    Ok(qdevice::trusts(paths, &ca).await)
}

/// Obtains a certificate for this node only.
pub async fn setup_local(ctx: &Ctx, request: ClientCertificate) -> Done {
    enroll(ctx, &request.qnetd_host, &request.cluster_name).await.map(drop)
}

/// Has the server sign a new key of this node, and stores the result here.
pub(super) async fn enroll(ctx: &Ctx, server: &str, cluster: &str) -> Done<Certificates> {
    let ca = ca_certificate(ctx, server).await?;
    let identity = if qdevice::is_built_in(&ctx.app) {
        enroll_built_in_client(ctx, server, cluster, &ca).await?
    } else {
        enroll_corosync_qdevice(ctx, server, cluster, &ca).await?
    };
    Ok(Certificates { ca, identity })
}

async fn enroll_built_in_client(ctx: &Ctx, server: &str, cluster: &str, ca: &[u8]) -> Done<Vec<u8>> {
    let (key, request) = certificate_step(ctx, "generate a key", node_certificates::request(cluster))?;
    let signed = request_signature(ctx, server, cluster, &request).await?;
    let identity =
        certificate_step(ctx, "import the certificate", node_certificates::identity(&signed, &key))?;
    certificate_step(ctx, "store the CA certificate", qdevice::initialize(&ctx.app, ca).await)?;
    certificate_step(ctx, "import the certificate", qdevice::import(&ctx.app, &identity).await)?;
    Ok(identity)
}

async fn enroll_corosync_qdevice(ctx: &Ctx, server: &str, cluster: &str, ca: &[u8]) -> Done<Vec<u8>> {
    let paths = &ctx.app.paths;
    // A working client keeps its certificate, also if a later step fails.
    if !(qdevice::trusts(paths, ca).await && qdevice::has_certificate(paths, cluster).await) {
        certificate_step(ctx, "store the CA certificate", qdevice::initialize(&ctx.app, ca).await)?;
    }
    let request =
        certificate_step(ctx, "generate a key", qdevice::certificate_request(paths, cluster).await)?;
    let signed = request_signature(ctx, server, cluster, &request).await?;
    certificate_step(ctx, "import the certificate", qdevice::accept_signed(paths, &signed).await)
}

pub(super) async fn install(ctx: &Ctx, nodes: &[String], certificates: Certificates) -> Done {
    for (path, field, bytes) in [
        ("remote/qdevice_net_client_init_certificate_storage", "ca_certificate", certificates.ca),
        ("remote/qdevice_net_client_import_certificate", "certificate", certificates.identity),
    ] {
        let request = PeerRequest::post(path, &ctx.user, &[(field, &BASE64_STANDARD.encode(bytes))]);
        send_all(ctx, nodes, &request).await?;
    }
    for node in nodes {
        ctx.report(Report::info(messages::qdevice_certificate_accepted_by_node()).on_node(node));
    }
    Ok(())
}

pub(super) async fn remove(ctx: &Ctx, nodes: &[String]) -> Done {
    let request = PeerRequest::get("remote/qdevice_net_client_destroy", &ctx.user);
    send_all(ctx, nodes, &request).await.map(drop)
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

/// Like [`ca_certificate`], but returns `None` if the server is not a known host, or with a warning if it does not
/// respond.
pub(super) async fn ca_certificate_if_reachable(ctx: &Ctx, server: &str) -> Done<Option<Vec<u8>>> {
    let Some(host) = known_host(ctx, server)? else { return Ok(None) };
    let request = PeerRequest::get(CA_PATH, &ctx.user).with_timeout(ctx.request_timeout(CA_TIMEOUT));
    let (host, response) = peers::send_all(&ctx.app, &[host], &request).await.pop().ok_or(Stop)?;
    match response {
        Ok(response) => decode(ctx, &response).map(Some),
        Err(error) => {
            warn_unreachable(ctx, &host, CA_PATH, &error);
            Ok(None)
        }
    }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_net_device_with_tls_needs_a_certificate() {
        let signer = |model: &str, tls: &str| {
            let text =
                format!("quorum {{\ndevice {{\nmodel: {model}\n{model} {{\nhost: q\n{tls}\n}}\n}}\n}}\n");
            signing_host(&Conf::parse(&text).unwrap())
        };
        assert_eq!(signer("net", "").as_deref(), Some("q"));
        assert_eq!(signer("net", "tls: required").as_deref(), Some("q"));
        assert_eq!((signer("net", "tls: off"), signer("disk", "")), (None, None));
    }
}
