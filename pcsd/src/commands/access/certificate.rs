//! `pcsd certkey` and `pcsd sync-certificates`: the certificates that this host and its cluster serve.
//! The other nodes receive the new pin.

use super::hosts::{self, unreachable_report};
use crate::auth::tls;
use crate::local::cluster_files;
use crate::peers::known_hosts::Host;
use crate::peers::{self, PeerRequest};
use crate::run::{Ctx, Done, Stop};
use rhapsody_reports::{Report, messages};
use rhapsody_requests::Nothing;
use rhapsody_requests::hosts::CertKey;

/// Replaces this host's certificate and key, and updates the pins of the old certificate.
pub async fn certkey(ctx: &Ctx, params: CertKey) -> Done {
    // `--force` is always needed, because pcsd creates a certificate at its first start.
    if !params.force_flags.force() {
        return Err(ctx.fail(Report::error(messages::certificate_already_exists()).forceable("FORCE")));
    }
    let old = ctx.app.tls.pair().ok().and_then(|(certificate, _)| tls::fingerprint(certificate.as_bytes()));
    let replaced = ctx.app.tls.replace(params.certificate.as_bytes(), params.key.as_bytes());
    replaced.map_err(|error| ctx.stop(messages::invalid_certificate(error)))?;
    let new = tls::fingerprint(params.certificate.as_bytes());
    if let (Some(old), Some(new)) = (old, new) {
        repin(ctx, |_, pin| pin == Some(&old), &new).await?;
    }
    warn_of_pins(ctx);
    Ok(())
}

/// Installs this node's certificate and key on all nodes of the cluster.
pub async fn sync(ctx: &Ctx, _: Nothing) -> Done {
    let nodes = cluster_files::node_names(&ctx.app);
    if nodes.is_empty() {
        return Err(ctx.stop(messages::unable_to_read_corosync_config_to_send("the certificate")));
    }
    let (certificate, key) =
        ctx.app.tls.pair().map_err(|error| ctx.stop(messages::invalid_certificate(error)))?;
    let fingerprint = tls::fingerprint(certificate.as_bytes()).ok_or_else(|| {
        ctx.stop(messages::invalid_certificate("the certificate file contains no certificate"))
    })?;
    check_issuer(ctx, &certificate, &nodes)?;
    let form = [("ssl_cert", certificate.as_str()), ("ssl_key", key.as_str())];
    let request = PeerRequest::post("remote/set_certs", &ctx.user, &form);
    let request = request.with_timeout(ctx.request_timeout(peers::REQUEST_TIMEOUT));
    let mut updated = Vec::new();
    let mut all_ok = true;
    for (node, response) in peers::send_all(&ctx.app, &nodes, &request).await {
        match response {
            Ok(_) => {
                ctx.report(Report::info(messages::pcsd_ssl_cert_and_key_set_success()).on_node(&*node));
                updated.push(node);
            }
            Err(error) => {
                all_ok = false;
                ctx.report(unreachable_report(&node, &request.path, &error));
            }
        }
    }
    repin(ctx, |name, _| updated.iter().any(|node| node == name), &fingerprint).await?;
    warn_of_pins(ctx);
    if all_ok { Ok(()) } else { Err(Stop) }
}

/// Checks that the site's authorities, if there are any, accept the certificate for every node.
fn check_issuer(ctx: &Ctx, certificate: &str, nodes: &[String]) -> Done {
    let known_hosts = hosts::load(ctx)?.known_hosts;
    for node in nodes {
        let mut names = vec![node.clone()];
        if let Some(host) = known_hosts.get(node) {
            names.extend(host.destinations(node).into_iter().map(|destination| destination.addr));
        }
        let checked = ctx.app.tls.check_issuer(certificate.as_bytes(), &names);
        checked.map_err(|error| ctx.stop(messages::invalid_certificate(error)))?;
    }
    Ok(())
}

/// Warns that clients' pins are out of date, unless the site verifies certificates by its authorities.
fn warn_of_pins(ctx: &Ctx) {
    if !ctx.app.paths.site_authorities().exists() {
        ctx.warning(messages::pcsd_certificate_changed());
    }
}

/// Pins `fingerprint` for the known hosts that `matches` selects by name and current pin, and distributes them.
async fn repin(ctx: &Ctx, matches: impl Fn(&str, Option<&String>) -> bool, fingerprint: &str) -> Done {
    let matching = hosts::load(ctx)?
        .known_hosts
        .into_iter()
        .filter(|(name, host)| matches(name, host.cert_sha256.as_ref()));
    let pinned = |(name, host)| (name, Some(Host { cert_sha256: Some(fingerprint.to_owned()), ..host }));
    let changes = matching.map(pinned).collect();
    hosts::distribute(ctx, &changes).await
}
