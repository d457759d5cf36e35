//! `qdevice`: the server of a quorum device, and the client's certificates, on this host.

use crate::commands::services;
use crate::local::daemons::{qdevice, qnetd};
use crate::run::{Ctx, Done, stop_unless};
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_reports::{Report, messages};
use rhapsody_requests::Nothing;
use rhapsody_requests::daemons::{
    ControlServer, DestroyServer, ImportCertificate, ServerStatus, ServiceAction, SetupClient, SetupServer,
    SignRequest,
};

/// Creates the server's certificate authority, and enables and starts the server if that is requested.
pub async fn setup(ctx: &Ctx, request: SetupServer) -> Done {
    if qnetd::is_initialized(&ctx.app.paths) {
        return Err(ctx.stop(messages::qdevice_already_initialized()));
    }
    certificate_step(ctx, "set up the quorum device", qnetd::initialize(&ctx.app.paths).await)?;
    ctx.info(messages::qdevice_initialization_success());
    if request.enable {
        services::control(ctx, qnetd::daemon(&ctx.app.paths), ServiceAction::Enable).await?;
    }
    if request.start {
        services::control(ctx, qnetd::daemon(&ctx.app.paths), ServiceAction::Start).await?;
    }
    Ok(())
}

/// Stops and disables the server, and removes its certificates.
pub async fn destroy(ctx: &Ctx, request: DestroyServer) -> Done {
    refuse_if_used(ctx, request.force_flags.force()).await?;
    let daemon = qnetd::daemon(&ctx.app.paths);
    let was_initialized = qnetd::is_initialized(&ctx.app.paths);
    if was_initialized {
        services::control(ctx, daemon, ServiceAction::Stop).await?;
        services::control(ctx, daemon, ServiceAction::Disable).await?;
    }
    certificate_step(ctx, "remove the certificates", qnetd::destroy(&ctx.app.paths).await)?;
    if was_initialized {
        ctx.info(messages::qdevice_destroy_success());
    }
    Ok(())
}

pub async fn control(ctx: &Ctx, request: ControlServer) -> Done {
    match request.action {
        ServiceAction::Start => require_server(ctx)?,
        ServiceAction::Stop => refuse_if_used(ctx, request.force_flags.force()).await?,
        _ => {}
    }
    services::control(ctx, qnetd::daemon(&ctx.app.paths), request.action).await
}

pub async fn status(ctx: &Ctx, request: ServerStatus) -> Done<String> {
    let status = qnetd::status(&ctx.app.paths, request.verbose, request.cluster.as_deref()).await;
    status.map_err(|error| ctx.stop(messages::qdevice_get_status_error(error)))
}

/// Returns the certificate of the server's authority, in base64.
pub async fn ca_certificate(ctx: &Ctx, _: Nothing) -> Done<String> {
    require_server(ctx)?;
    let certificate = qnetd::ca_certificate(&ctx.app.paths);
    Ok(BASE64_STANDARD.encode(certificate_step(ctx, "read the CA certificate", certificate)?))
}

/// Signs a cluster's certificate request, and returns the certificate in base64.
pub async fn sign(ctx: &Ctx, request: SignRequest) -> Done<String> {
    require_server(ctx)?;
    let der = decode(ctx, &request.certificate_request)?;
    let signed = qnetd::sign(&ctx.app.paths, &der, &request.cluster_name).await;
    Ok(BASE64_STANDARD.encode(certificate_step(ctx, "sign the certificate", signed)?))
}

/// Makes this host's client trust the server's authority, for a script that goes on with corosync-qdevice's tools.
pub async fn client_setup(ctx: &Ctx, request: SetupClient) -> Done {
    let ca = decode(ctx, &request.ca_certificate)?;
    certificate_step(ctx, "store the CA certificate", qdevice::initialize_for_tools(&ctx.app, &ca).await)
}

/// The same for another node, which sends the certificate next.
pub async fn client_setup_by_peer(ctx: &Ctx, request: SetupClient) -> Done {
    let ca = decode(ctx, &request.ca_certificate)?;
    certificate_step(ctx, "store the CA certificate", qdevice::initialize(&ctx.app, &ca).await)
}

/// Gives this host's client its key and certificate.
pub async fn client_import(ctx: &Ctx, request: ImportCertificate) -> Done {
    if !qdevice::is_initialized(&ctx.app.paths) {
        return Err(ctx.stop(messages::qdevice_not_initialized("qdevice net-client setup")));
    }
    let pkcs12 = decode(ctx, &request.certificate)?;
    certificate_step(ctx, "import the certificate", qdevice::import(&ctx.app, &pkcs12).await)
}

pub async fn client_destroy(ctx: &Ctx, _: Nothing) -> Done {
    certificate_step(ctx, "remove the certificates", qdevice::destroy(&ctx.app.paths).await)
}

fn require_server(ctx: &Ctx) -> Done {
    if !qnetd::is_initialized(&ctx.app.paths) {
        return Err(ctx.stop(messages::qdevice_not_initialized("qdevice setup model net")));
    }
    Ok(())
}

/// Fails if a cluster is connected to the server. With `force`, that is only a warning.
async fn refuse_if_used(ctx: &Ctx, force: bool) -> Done {
    let clusters = qnetd::connected_clusters(&ctx.app.paths).await;
    if clusters.is_empty() {
        return Ok(());
    }
    ctx.report(Report::unless_forced(force, messages::qdevice_used_by_clusters(&clusters)));
    stop_unless(force)
}

/// Reports the failure of one step with certificates. `step` is a phrase such as "sign the certificate".
pub fn certificate_step<T>(ctx: &Ctx, step: &str, result: anyhow::Result<T>) -> Done<T> {
    result.map_err(|error| ctx.stop(messages::qdevice_certificate_error(step, error)))
}

/// Decodes base64 and ignores white space, because pcsd and base64(1) wrap their lines.
pub fn decode(ctx: &Ctx, text: &str) -> Done<Vec<u8>> {
    let decoded = BASE64_STANDARD.decode(text.split_whitespace().collect::<String>());
    certificate_step(ctx, "decode the certificate from base64", decoded.map_err(Into::into))
}
