//! Standby and maintenance of nodes, with a recorded reason and an optional end time.

use super::{advice, own_name};
use crate::commands::commit::{apply, attempts};
use crate::commands::live::operate;
use crate::commands::resource::Step;
use crate::commands::{Ctx, Done, Stop, cib};
use rhapsody_api::messages;
use rhapsody_ops::table;
use rhapsody_procedures::records::{self, Mode};
use rhapsody_procedures::validate_reason;
use rhapsody_rest::rolling::NodesOut;
use serde_json::json;

/// `node standby`.
pub async fn standby(ctx: &Ctx, request: NodesOut) -> Done {
    let operation = if request.all {
        table::NODE_STANDBY_UNSTANDBY_ALL.name
    } else {
        table::NODE_STANDBY_UNSTANDBY_LIST.name
    };
    take_out_of_service(ctx, request, Mode::STANDBY, operation).await
}

/// `node maintenance`.
pub async fn maintenance(ctx: &Ctx, request: NodesOut) -> Done {
    let operation = if request.all {
        table::NODE_MAINTENANCE_UNMAINTENANCE_ALL.name
    } else {
        table::NODE_MAINTENANCE_UNMAINTENANCE_LIST.name
    };
    take_out_of_service(ctx, request, Mode::MAINTENANCE, operation).await
}

/// Turns the mode on with `operation`, and records the reason in the same change.
async fn take_out_of_service(ctx: &Ctx, request: NodesOut, mode: Mode, operation: &str) -> Done {
    let Mode { attribute, reason_attribute, .. } = mode;
    let reason = validate_reason(ctx, request.reason, request.until.as_deref())?;
    if request.all && !request.nodes.is_empty() {
        return Err(ctx.stop(messages::command_invalid_payload_nodes_and_all()));
    }
    let mut nodes = request.nodes;
    if !request.all && nodes.is_empty() {
        nodes.push(own_name(&ctx.app).await);
    }
    // Each operation's parameter has the name of the attribute that it sets.
    let params =
        if request.all { json!({attribute: true}) } else { json!({attribute: true, "node_names": nodes}) };
    advice::warn(ctx, &Step { command: operation.to_owned(), params: params.clone() }).await;
    for attempt in attempts() {
        let old = cib::current(ctx).await?;
        let (mut new, outcome) = operate(ctx, operation, params.clone(), old.clone()).await?;
        if !outcome.done {
            ctx.report_all(outcome.reports);
            return Err(Stop);
        }
        // The operation has raised the epoch, and a record counts its own from the old one.
        new.set_version(old.version());
        let configured: Vec<String> = records::nodes(&new).map(|(node, _)| node.to_owned()).collect();
        for node in configured.iter().filter(|node| request.all || nodes.contains(node)) {
            records::write(&mut new, node, reason_attribute, &reason);
        }
        if apply(ctx, &old, new, attempt).await? {
            return Ok(());
        }
    }
    Err(Stop)
}
