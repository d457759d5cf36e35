//! What a client with a list of hosts needs to know about this one.

use crate::app::App;
use crate::commands::cluster::edited_cib;
use crate::local::{cluster_files, corosync};
use crate::run::{Ctx, Done};
use rhapsody_engine::{EngineKind, corosync_conf, systemd};
use rhapsody_node::Document;
use rhapsody_node::replica::config::Configuration;
use rhapsody_requests::Nothing;
use rhapsody_requests::workstation::{HostSummary, StoredCopy};
use std::time::Duration;
use tokio::time::timeout;

/// A busy engine must not pass for one without quorum. A client that has other hosts does not wait this long.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(10);

pub async fn summary(ctx: &Ctx, _: Nothing) -> Done<HostSummary> {
    let mut summary = HostSummary {
        is_complete: true,
        release: Some(env!("CARGO_PKG_VERSION").to_owned()),
        login_expires: ctx.user.origin.login_expires,
        ..Default::default()
    };
    // Such a token gets only the name and the quorum, which the status shows too.
    summary.is_limited = ctx.user.limit().is_some();
    // The client's next request reports a damaged file, and may be the one that repairs it.
    if let Ok(Some(conf)) = corosync_conf::in_force(&ctx.app.paths) {
        summary.cluster_name = Some(conf.get("totem", "cluster_name").unwrap_or_default().to_owned());
        if !summary.is_limited {
            summary.instance = crate::auth::cluster_key::instance();
            summary.cluster_uuid = conf.get("totem", "cluster_uuid").map(str::to_owned);
            summary.conf_version = corosync::version(&ctx.app.paths, &conf);
            summary.conf_digest = rhapsody_tls::fingerprint(conf.unversioned().as_bytes());
            let quorum = conf.settings().quorum;
            summary.is_two_node = quorum.two_node && quorum.auto_tie_breaker.is_none();
            for node in corosync::membership(&ctx.app).unwrap_or_default().nodes {
                summary.nodes.push(node.name);
                summary.addresses.extend(node.addresses);
            }
            summary.node =
                Some(cluster_files::own_name(&ctx.app)).filter(|name| summary.nodes.contains(name));
        }
    }
    let engine = ctx.app.engine();
    // Corosync has quorum even where Pacemaker does not run.
    let lacks_manager = async {
        engine.capabilities().engine != EngineKind::Embedded
            && !systemd::is_active("pacemaker.service")
            && !matches!(timeout(QUORUM_TIMEOUT, engine.snapshot()).await, Ok(Ok(_)))
    };
    match tokio::join!(timeout(QUORUM_TIMEOUT, engine.quorum()), lacks_manager) {
        (Ok(Ok(quorum)), false) => summary.set_quorum(&quorum),
        _ => summary.is_stalled = engine.is_running(),
    }
    if summary.quorate != Some(true) && !summary.is_limited {
        let app = ctx.app.clone();
        let read =
            tokio::task::spawn_blocking(move || (stored_copy(&app), edited_cib::refusal(&app).is_some()));
        let (stored, is_edited) = read.await.unwrap_or_else(|error| (Err(error.into()), false));
        summary.has_edited_file = is_edited;
        let stored = stored.map_err(|error| format!("{error:#}"));
        // A node that has lost its corosync.conf can still have the newest CIB.
        let has_cib = stored.as_ref().is_ok_and(|copy| !copy.digest.is_empty());
        summary.stored = (has_cib || ctx.app.paths.corosync_conf().exists()).then_some(stored);
    }
    Ok(summary)
}

fn stored_copy(app: &App) -> anyhow::Result<StoredCopy> {
    let mut copy = StoredCopy::default();
    let Some((xml, meta)) = app.engine().stored_cib_with_state()? else { return Ok(copy) };
    copy.has_resources = xml.contains("<primitive ");
    let has_history = meta.is_some();
    let document = Document { xml, meta: meta.unwrap_or_default(), admin_epoch: 0, epoch: 0 };
    // The stamp is computed again, because a change of a stopped node keeps the former one.
    let (configuration, persistent) = Configuration::load(&document).map_err(anyhow::Error::msg)?;
    if has_history {
        copy.history = Some(String::from_utf8(configuration.document(&persistent).meta)?);
    }
    (copy.version, copy.digest) = (configuration.stamp.version(), configuration.stamp.digest);
    Ok(copy)
}
