//! Generates keys, and writes or removes files on other hosts through pcs's routes.
//!
//! A request is a JSON object with one member for each file. Its name is the label that the reports show.

use super::json_or_report;
use crate::peers::{self, PeerRequest};
use crate::run::{Ctx, Done};
use base64::Engine as _;
use rhapsody_reports::{Message, Report, messages};
use serde_json::Value;

/// The key length that pcs uses. It is enough for Corosync's strongest cipher.
const KEY_BYTES: usize = 256;

/// A route that acts on files.
struct FileRoute {
    path: &'static str,
    /// The result codes of a file that mean success.
    success_codes: &'static [&'static str],
    success_message: fn(&str) -> Message,
}

const PUT: FileRoute = FileRoute {
    path: "remote/put_file",
    success_codes: &["written", "rewritten", "same_content"],
    success_message: messages::file_distribution_success,
};
const REMOVE: FileRoute = FileRoute {
    path: "remote/remove_file",
    success_codes: &["deleted", "not_found"],
    success_message: messages::file_remove_from_node_success,
};

/// Generates a random key, encoded in base64.
pub fn new_key(ctx: &Ctx, label: &str) -> Done<String> {
    let mut key = [0; KEY_BYTES];
    getrandom::fill(&mut key).map_err(|error| ctx.stop(messages::unable_to_make_key(label, error)))?;
    Ok(base64::engine::general_purpose::STANDARD.encode(key))
}

/// Writes files on the nodes. Returns whether all nodes have all of them.
pub async fn put_files(ctx: &Ctx, nodes: &[String], files: &Value) -> bool {
    send(ctx, nodes, PUT, files).await
}

/// The report for one file in a node's response to `put_file`.
pub fn put_report(label: &str, response: &str) -> Report {
    PUT.report(label, &serde_json::from_str::<Value>(response).unwrap_or_default()["files"][label])
}

/// Removes files from the nodes. Returns whether no node has any of them.
pub async fn remove_files(ctx: &Ctx, nodes: &[String], files: &Value) -> bool {
    send(ctx, nodes, REMOVE, files).await
}

/// Calls the route, and reports the result for each file. Returns whether all succeeded on all nodes.
async fn send(ctx: &Ctx, nodes: &[String], route: FileRoute, files: &Value) -> bool {
    let request = PeerRequest::post(route.path, &ctx.user, &[("data_json", &files.to_string())]);
    let labels: Vec<&String> =
        files.as_object().map(|by_label| by_label.keys().collect()).unwrap_or_default();
    let mut all_ok = true;
    for (node, response) in peers::send_all(&ctx.app, nodes, &request).await {
        let Some(response) = json_or_report(ctx, &node, route.path, response) else {
            all_ok = false;
            continue;
        };
        for label in &labels {
            let report = route.report(label, &response["files"][label.as_str()]);
            all_ok &= !report.is_error();
            ctx.report(report.on_node(&node));
        }
    }
    all_ok
}

impl FileRoute {
    /// The report for one file's result in a response.
    fn report(&self, label: &str, result: &Value) -> Report {
        let code = result["code"].as_str();
        if code.is_some_and(|code| self.success_codes.contains(&code)) {
            let mut message = (self.success_message)(label);
            if code == Some("not_found") {
                message.payload.insert("existed".to_owned(), false.into());
            }
            return Report::info(message);
        }
        let message = result["message"].as_str().filter(|text| !text.is_empty());
        Report::error(messages::file_distribution_error(
            label,
            message.or(code).unwrap_or("unexpected answer"),
        ))
    }
}
