//! pcsd's additions to the engine's alerts: `alert test`, a summary of each failover, and checks of the alert programs.

mod programs;
mod summaries;
pub mod watch;

use super::{Ctx, Done, cib, cluster, on_nodes};
use crate::cluster_files;
use programs::{Message, Sent};
use rhapsody_api::{Report, messages};
use rhapsody_rest::readiness::Document;
use rhapsody_rest::services::AlertTest;
use serde_json::json;
use std::time::Duration;

/// The timeout for a node's response. It is longer than an alert's default timeout.
const NODE_TIMEOUT: Duration = Duration::from_secs(45);

/// `alert test`: has every node send a test message, and reports the result for each recipient.
pub async fn test(ctx: &Ctx, request: AlertTest) -> Done {
    cluster::check_acls(ctx).await?;
    let cib = cib::current(ctx).await?;
    if programs::selected(&cib, request.alert_id.as_deref()).is_empty() {
        let id = request.alert_id.as_deref().unwrap_or("all alerts");
        return Err(ctx.stop(messages::alert_test_failed(id, "no such alert is configured and enabled")));
    }
    let (nodes, call) = (ctx.nodes()?, rhapsody_rest::ALERT_TEST_PART);
    let responses = on_nodes::run::<Vec<Sent>>(
        ctx,
        &nodes,
        call,
        json!(request.alert_id),
        ctx.timeout_at_least(NODE_TIMEOUT),
    );
    for (node, response) in responses.await {
        let report = |Sent { id, failure }| match failure {
            None => Report::info(messages::alert_test_succeeded(&id)),
            Some(reason) => Report::error(messages::alert_test_failed(&id, &reason)),
        };
        let reports = match response {
            Ok(sent) => sent.into_iter().map(report).collect(),
            Err(error) => vec![Report::error(error.message(call.name))],
        };
        reports.into_iter().for_each(|report: Report| ctx.report(report.on_node(&node)));
    }
    Ok(())
}

/// Sends this node's test messages. Programs and recipients come from the CIB, never from the request.
pub async fn test_locally(ctx: &Ctx, request: Document) -> Done<Document> {
    let (app, cib) = (&ctx.app, cib::whole(ctx).await?);
    let (cluster, node) =
        (cluster_files::cluster_name(app).unwrap_or_default(), cluster_files::own_name(app));
    let text = format!("Cluster {cluster}: this is a test from {node}.");
    let message = Message { kind: "test", text, details: json!({"cluster": cluster}) };
    let sent = programs::send(app, &cib, programs::selected(&cib, request.json.as_str()), &message).await;
    programs::inspect(app, &cib).await;
    Ok(Document::new(json!(sent)))
}
