//! `/v1/readiness`, and the same result as an event and as metrics.

use super::dispatch::{Call, HandlerResult};
use super::events::{ClusterEvent, EventKind, Hub};
use super::execute;
use super::metrics::Scrape;
use crate::app::App;
use crate::commands::readiness::latest;
use crate::http::JSON;
use rhapsody_readiness::{Readiness, Scope, Verdict, text, unknowns};
use rhapsody_rest::readiness::ReadinessAnswer;
use serde_json::json;
use std::sync::Arc;

pub async fn get(call: Call) -> HandlerResult {
    let (app, user, command) = (call.app.clone(), call.user.clone(), rhapsody_rest::CLUSTER_CHECK.name);
    let checked = execute::run(app, user, command, json!({}), Default::default(), Default::default()).await?;
    let readiness: Readiness = serde_json::from_value(checked.result).unwrap_or_default();
    let response = ReadinessAnswer::new(&readiness, Verdict::of(&readiness).as_str(), unknowns(&readiness));
    Ok(call.reply(200, JSON, json!(response).to_string().into()))
}

/// Publishes an event for a changed verdict.
pub async fn announce(app: &Arc<App>, readiness: &Readiness) {
    let time_ms = jiff::Timestamp::now().as_millisecond() as u64;
    let event = ClusterEvent {
        id: format!("{time_ms}-readiness"),
        kind: EventKind::Readiness,
        code: "readiness".to_owned(),
        time_ms,
        text: text::verdict(readiness),
        failed: !readiness.ready,
        fields: json!({"ready": readiness.ready, "verdict": Verdict::of(readiness).as_str()}),
        ..Default::default()
    };
    Hub::get(app).await.push(event);
}

/// Adds the readiness metrics. The totals are always present, so that an alerting rule never lacks its series.
pub async fn add_metrics(app: &App, scrape: &mut Scrape) {
    let Some(readiness) = latest(app, Scope::All).await else { return };
    scrape.gauge("rhapsody_ready", "Whether no single failure would lose a service", readiness.ready);
    let is_proven = Verdict::of(&readiness) == Verdict::Ready;
    scrape.gauge("rhapsody_ready_proven", "Whether the cluster is ready, and nothing is unknown", is_proven);
    let lost = scrape
        .series("rhapsody_failure_lost_services", "The services that a failure would lose, unacknowledged");
    for failure in &readiness.failures {
        let kind = json!(failure.kind);
        let labels = [("kind", kind.as_str().unwrap_or_default()), ("name", failure.name.as_str())];
        lost.add(&labels, text::unacknowledged(failure).len() as f64);
    }
    let unacknowledged = readiness.findings.iter().filter(|finding| finding.acknowledged.is_none()).count();
    scrape.gauge(
        "rhapsody_readiness_findings",
        "The unacknowledged findings of the cluster check",
        unacknowledged as f64,
    );
    let without_vote = readiness.witness.as_ref().map_or(0, |witness| witness.problems.len());
    scrape.gauge(
        "rhapsody_witness_configured",
        "Whether the cluster has a witness",
        readiness.witness.is_some(),
    );
    scrape.gauge(
        "rhapsody_witness_nodes_without_vote",
        "Online nodes that get no vote from it",
        without_vote as f64,
    );
    let watchdogs = &readiness.watchdogs;
    let unarmed = watchdogs.iter().filter(|watchdog| watchdog.timeout_s.is_none()).count();
    scrape.gauge(
        "rhapsody_watchdogs_armed",
        "Online nodes with an armed watchdog",
        (watchdogs.len() - unarmed) as f64,
    );
    scrape.gauge(
        "rhapsody_watchdogs_unarmed",
        "Online nodes without one, where others have one",
        unarmed as f64,
    );
    let unreadable: usize =
        watchdogs.iter().map(|watchdog| watchdog.disks.saturating_sub(watchdog.readable_disks)).sum();
    scrape.gauge(
        "rhapsody_sbd_disks_unreadable",
        "The sbd disks that nodes cannot read, summed",
        unreadable as f64,
    );
    let expiry = scrape
        .series("rhapsody_certificate_expiry_timestamp_seconds", "When a certificate of this node expires");
    for certificate in crate::commands::readiness::host::certificates(app) {
        expiry.add(&[("name", certificate.name.as_str())], certificate.expires_at as f64);
    }
}
