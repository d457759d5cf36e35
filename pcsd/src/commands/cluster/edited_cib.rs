//! Refuses a typed start of a node whose `cib.xml` was edited, because the cluster would run without that change.

use crate::app::App;
use crate::peers::{self, STATUS_TIMEOUT};
use crate::run::{Ctx, Done, stop_unless};
use rhapsody_host::cib_copy;
use rhapsody_reports::{Message, Report, messages};
use rhapsody_requests::{HOST_SUMMARY, Nothing};

/// The refusal for this node, if it is stopped and has such a file.
pub fn refusal(app: &App) -> Option<Message> {
    let engine = app.engine();
    (!engine.is_running() && engine.has_edited_file()).then(|| message(app))
}

fn message(app: &App) -> Message {
    messages::cib_file_edited(&cib_copy::path(&app.paths).to_string_lossy())
}

/// Asks all `nodes` before any of them starts, because the file can be applied only while all are stopped. An empty list
/// means this node. A node that answers too late refuses its own start.
pub async fn check(ctx: &Ctx, nodes: &[String], forced: bool) -> Done {
    let mut reports = Vec::new();
    if nodes.is_empty() {
        reports.extend(refusal(&ctx.app).map(|message| Report::unless_forced(forced, message)));
    }
    for (node, summary) in
        peers::call_all(&ctx.app, nodes, HOST_SUMMARY, &Nothing {}, &ctx.user, STATUS_TIMEOUT).await
    {
        if summary.is_ok_and(|summary| summary.has_edited_file) {
            reports.push(Report::unless_forced(forced, message(&ctx.app)).on_node(node));
        }
    }
    let is_allowed = forced || reports.is_empty();
    ctx.report_all(reports);
    stop_unless(is_allowed)
}
