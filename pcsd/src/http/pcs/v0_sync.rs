//! v0: the known hosts and the permissions, which the nodes synchronize with each other.

use crate::app::App;
use crate::auth::permissions;
use crate::http::{Call, Reply};
use crate::local::cluster_files;
use crate::peers::known_hosts::{Host, HostsFile};
use crate::replication::node_files::{Outcome, Overwrite, Target};
use crate::replication::{self, Kind};
use serde::Serialize;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

const KNOWN_HOSTS: &str = crate::peers::known_hosts::FILE_NAME;
const SETTINGS: &str = permissions::FILE_NAME;

/// Edits the known hosts as `data_json={"known_hosts_add": {..}, "known_hosts_remove": {} or []}` specifies.
pub async fn known_hosts_change(call: Call) -> Result<Reply, Reply> {
    let data = call.form().json("data_json")?;
    let added = hosts_to_add(&data["known_hosts_add"])
        .ok_or_else(|| Reply::refused("Incorrect format of known_hosts_add"))?;
    let removed = hosts_to_remove(&data["known_hosts_remove"])
        .ok_or_else(|| Reply::refused("Incorrect format of known_hosts_remove"))?;
    let result = call.app.known_hosts.change(|hosts| {
        for name in &removed {
            hosts.remove(name);
        }
        hosts.extend(added);
    });
    result.map_err(|error| Reply::refused(format!("Cannot update the known hosts: {error:#}")))?;
    Ok(Reply::text(""))
}

/// Parses the hosts by their name. `null` and an empty list also stand for no hosts.
fn hosts_to_add(value: &Value) -> Option<BTreeMap<String, Host>> {
    match value {
        Value::Null => Some(BTreeMap::new()),
        Value::Array(list) if list.is_empty() => Some(BTreeMap::new()),
        hosts => serde_json::from_value(hosts.clone()).ok(),
    }
}

/// Parses the names, which are the entries of a list or the keys of an object.
fn hosts_to_remove(value: &Value) -> Option<Vec<String>> {
    match value {
        Value::Null => Some(Vec::new()),
        Value::Array(names) => Some(names.iter().filter_map(Value::as_str).map(str::to_owned).collect()),
        Value::Object(by_name) => Some(by_name.keys().cloned().collect()),
        _ => None,
    }
}

/// Returns the known hosts that are nodes of this cluster. The tokens of other hosts are not disclosed.
pub async fn get_cluster_known_hosts(call: Call) -> Result<Reply, Reply> {
    let nodes = cluster_files::node_names(&call.app);
    let hosts: Map<String, Value> = load_known_hosts(&call.app)?
        .known_hosts
        .iter()
        .filter(|(name, _)| nodes.contains(name))
        .map(|(name, host)| (name.clone(), json!({"dest_list": host.dest_list, "token": host.token})))
        .collect();
    Ok(Reply::v0(&Value::Object(hosts)))
}

pub async fn get_sync_capabilities(_call: Call) -> Reply {
    Reply::v0(&json!({"syncable_configs": [SETTINGS, KNOWN_HOSTS]}))
}

/// Returns both files, if this host is a node of the cluster `cluster_name`. The text of a damaged one is null.
pub async fn get_configs(call: Call) -> Result<Reply, Reply> {
    let Some(name) = cluster_files::cluster_name(&call.app) else {
        return Err(refusal("not_in_cluster"));
    };
    if name != call.form().get("cluster_name").unwrap_or_default() {
        return Err(refusal("wrong_cluster_name"));
    }
    let configs = json!({
        KNOWN_HOSTS: {"type": "file", "text": call.app.known_hosts.load().ok().map(|file| file.text())},
        SETTINGS: {"type": "file", "text": permissions::text(&call.app.paths).ok()},
    });
    let mut response = json!({"status": "ok", "cluster_name": name, "configs": configs});
    // The members would otherwise send their tokens to a host whose join may still fail.
    if !crate::local::sync_options::is_on(&call.app.paths) || crate::commands::cluster::join::is_joining() {
        response["paused"] = json!(true);
    }
    Ok(Reply::v0(&response))
}

/// Stores each file that is newer than this host's, or each with `force`, and returns the outcome for each.
///
/// Only Rhapsody sends `merge`. The files' records are then merged with this host's, and an error has a reason.
pub async fn set_configs(call: Call) -> Result<Reply, Reply> {
    let data = call.form().json("configs").map_err(|_| refusal("bad_json"))?;
    // A host outside of a cluster matches the empty name.
    let local_name = cluster_files::cluster_name(&call.app).unwrap_or_default();
    if local_name != data["cluster_name"].as_str().unwrap_or_default() {
        return Err(refusal("wrong_cluster_name"));
    }
    let configs = data["configs"].as_object().ok_or_else(|| refusal("bad_json"))?;
    let force = data["force"].as_bool().unwrap_or(false);
    let merge = data["merge"] == true;

    let (mut outcomes, mut reasons) = (Map::new(), Map::new());
    for (name, config) in configs {
        let text = config["text"].as_str().unwrap_or_default();
        let outcome = match name.as_str() {
            KNOWN_HOSTS => store_known_hosts(&call.app, text, force, merge),
            SETTINGS => store_settings(&call.app, text, force, merge),
            _ => Ok(SyncResult::NotSupported),
        };
        reasons.extend(outcome.as_ref().err().map(|error| (name.clone(), json!(format!("{error:#}")))));
        outcomes.insert(name.clone(), json!(outcome.unwrap_or(SyncResult::Error)));
    }
    let mut response = json!({"status": "ok", "result": outcomes});
    if merge {
        response["reasons"] = Value::Object(reasons);
    }
    Ok(Reply::v0(&response))
}

/// The result of [`set_configs`] for one file.
#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum SyncResult {
    /// This host now has the file, or had it already.
    Accepted,
    /// The file is not newer than this host's.
    Rejected,
    /// The file is invalid, or could not be stored.
    Error,
    /// The name is not that of a synchronized file.
    NotSupported,
}

fn store_known_hosts(app: &App, text: &str, force: bool, merge: bool) -> anyhow::Result<SyncResult> {
    let file = HostsFile::parse(text)?;
    if merge {
        replication::receive(app, Kind::Hosts, &app.known_hosts.restore_from(&file)?)?;
    } else if !app.known_hosts.accept(file, force)? {
        return Ok(SyncResult::Rejected);
    }
    Ok(SyncResult::Accepted)
}

fn store_settings(app: &App, text: &str, force: bool, merge: bool) -> anyhow::Result<SyncResult> {
    permissions::parse(text.as_bytes(), &Default::default())?;
    let overwrite = if force { Overwrite::Anything } else { Overwrite::Older };
    let outcome = Target::Settings.write(app, text.as_bytes(), overwrite)?;
    Ok(if outcome == Outcome::Conflict && !merge { SyncResult::Rejected } else { SyncResult::Accepted })
}

fn load_known_hosts(app: &App) -> Result<HostsFile, Reply> {
    app.known_hosts.load().map_err(|error| Reply::refused(format!("{error:#}")))
}

/// A refusal of `get_configs` or `set_configs`, which has the HTTP status 200.
fn refusal(status: &str) -> Reply {
    Reply::v0(&json!({"status": status}))
}
