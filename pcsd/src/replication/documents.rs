//! Exchanges the permissions and the known hosts through pcs's routes for whole files, `get_configs` and `set_configs`.

use super::{Kind, Occasion, Records};
use crate::app::App;
use crate::auth::User;
use crate::auth::permissions;
use crate::local::cluster_files;
use crate::peers::known_hosts;
use crate::peers::{self, PeerError, PeerRequest, Responses};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The timeout of each of the two requests, when a command has changed a file.
pub const TIMEOUT: Duration = Duration::from_secs(10);

/// The result of comparing another node's file with this node's records.
pub struct Comparison {
    pub theirs: Records,
    /// The file that the node should have, if it lacks something. It is whole and has a higher `data_version`, because
    /// pcs does not merge.
    pub update: Option<String>,
}

fn file_name(kind: Kind) -> &'static str {
    if kind == Kind::Hosts { known_hosts::FILE_NAME } else { permissions::FILE_NAME }
}

/// Fetches each node's file, and updates those that lack some of `offer`.
pub(super) async fn trade(
    app: &Arc<App>,
    kind: Kind,
    nodes: &[String],
    offer: &Records,
    occasion: Occasion,
    timeout: Duration,
) -> Responses<Records> {
    let (cluster, name) = (cluster_files::cluster_name(app).unwrap_or_default(), file_name(kind));
    // Send as the superuser, because the user of a command is already authorized.
    let post = |path, field, value: &str| {
        PeerRequest::post(path, &User::superuser(), &[(field, value)]).with_timeout(timeout)
    };
    let mut updates = BTreeMap::new();
    let mut responses = Vec::new();
    for (node, response) in
        peers::send_all(app, nodes, &post("remote/get_configs", "cluster_name", &cluster)).await
    {
        let theirs = response.and_then(|text| parse_response(&text)).map(|response| {
            let text = response["configs"][name]["text"].as_str();
            let Comparison { theirs, update } = match kind {
                Kind::Hosts => app.known_hosts.compare(text, offer),
                _ => permissions::compare(text, offer),
            };
            let is_paused = occasion == Occasion::Periodic && response["paused"] == true;
            updates.extend(update.filter(|_| !is_paused).map(|update| (node.clone(), update)));
            theirs
        });
        responses.push((node, theirs));
    }

    let request_for = |node: &str| {
        let file = json!({"type": "file", "text": updates[node]});
        let configs =
            json!({"cluster_name": cluster, "force": false, "merge": true, "configs": {name: file}});
        post("remote/set_configs", "configs", &configs.to_string())
    };
    for (node, response) in peers::send_each(app, &Vec::from_iter(updates.keys().cloned()), request_for).await
    {
        if let Err(error) = response.and_then(|text| check_stored(&parse_response(&text)?, name))
            && let Some((_, result)) = responses.iter_mut().find(|(other, _)| *other == node)
        {
            *result = Err(error);
        }
    }
    responses
}

fn parse_response(text: &str) -> Result<Value, PeerError> {
    let response: Value = serde_json::from_str(text).unwrap_or_default();
    match response["status"].as_str() {
        Some("ok") => Ok(response),
        Some("not_in_cluster" | "wrong_cluster_name") => {
            Err(PeerError::Refused("it is not in this cluster".to_owned()))
        }
        _ => Err(PeerError::Refused("unexpected response".to_owned())),
    }
}

fn check_stored(response: &Value, name: &str) -> Result<(), PeerError> {
    let reason = match response["result"][name].as_str() {
        Some("accepted") => return Ok(()),
        Some("rejected") => "they were changed concurrently on that node",
        _ => response["reasons"][name].as_str().unwrap_or("the node could not store them"),
    };
    Err(PeerError::Refused(reason.to_owned()))
}
