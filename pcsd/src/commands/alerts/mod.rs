//! pcsd's additions to the engine's alerts: `alert test`, messages about failovers and outages, and checks of the alert programs.

mod mirrors;
mod outages;
mod outbox;
mod programs;
mod services;
mod summaries;
pub mod watch;

use super::{cib, cluster};
use crate::commands::calls::{ALERT_TEST_PART, Json};
use crate::local::cluster_files;
use crate::run::{Ctx, Done, on_nodes};
pub use programs::Delivery;
use programs::Message;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::services::AlertTest;
use serde_json::json;
use std::time::Duration;

/// The timeout for a node's response. It is longer than an alert's default timeout.
const NODE_TIMEOUT: Duration = Duration::from_secs(45);

/// `alert test`: has every node send a test message, and reports the result for each recipient.
pub async fn test(ctx: &Ctx, request: AlertTest) -> Done {
    cluster::check_acls(ctx).await?;
    let cib = cib::current(ctx).await?;
    if programs::enabled_targets(&cib, request.alert_id.as_deref()).is_empty() {
        let id = request.alert_id.as_deref().unwrap_or("all alerts");
        return Err(ctx.stop(messages::alert_test_failed(id, "no such alert is configured and enabled")));
    }
    let nodes = ctx.nodes()?;
    let timeout = ctx.timeout_at_least(NODE_TIMEOUT);
    let responses = on_nodes::run(ctx, &nodes, ALERT_TEST_PART, request.alert_id, timeout).await;
    for (node, response) in responses {
        match response {
            Ok(deliveries) => {
                for delivery in deliveries {
                    ctx.report(delivery_report(delivery).on_node(&node));
                }
            }
            Err(error) => ctx.report(Report::error(error.message(ALERT_TEST_PART.name)).on_node(&node)),
        }
    }
    Ok(())
}

fn delivery_report(Delivery { id, failure }: Delivery) -> Report {
    match failure {
        None => Report::info(messages::alert_test_succeeded(&id)),
        Some(reason) => Report::error(messages::alert_test_failed(&id, &reason)),
    }
}

/// Sends this node's test messages. The request is the id of an alert, or null for all. Programs and recipients come
/// from the CIB, never from the request.
pub async fn test_locally(ctx: &Ctx, request: Json<Option<String>>) -> Done<Json<Vec<Delivery>>> {
    let app = &ctx.app;
    let cib = cib::whole(ctx).await?;
    let cluster = cluster_files::cluster_name(app).unwrap_or_default();
    let node = cluster_files::own_name(app);
    let text = format!("Cluster {cluster}: this is a test from {node}.");
    let message = Message::new("test", text, json!({"cluster": cluster}));
    let targets = programs::enabled_targets(&cib, request.json.as_deref());
    let deliveries = programs::send(app, &cib, targets, &message).await;
    programs::inspect(app, &cib).await;
    Ok(deliveries.into())
}
