//! v0: the known hosts and the permissions, which the nodes synchronize with each other.

use crate::app::App;
use crate::cluster_files::{self, Outcome, Overwrite, Target};
use crate::http::{Call, Reply};
use crate::known_hosts::{Host, HostsFile};
use crate::permissions;
use serde::Serialize;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

// The names of the two files in pcs's protocol.
const KNOWN_HOSTS: &str = "known-hosts";
const SETTINGS: &str = "pcs_settings.conf";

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

/// Returns both files, if this host is a node of the cluster `cluster_name`.
pub async fn get_configs(call: Call) -> Result<Reply, Reply> {
    let Some(name) = cluster_files::cluster_name(&call.app) else {
        return Err(refusal("not_in_cluster"));
    };
    if name != call.form().get("cluster_name").unwrap_or_default() {
        return Err(refusal("wrong_cluster_name"));
    }
    let known_hosts = load_known_hosts(&call.app)?;
    let configs = json!({
        KNOWN_HOSTS: {"type": "file", "text": known_hosts.text()},
        SETTINGS: {"type": "file", "text": permissions::text(&call.app.paths).ok()},
    });
    Ok(Reply::v0(&json!({"status": "ok", "cluster_name": name, "configs": configs})))
}

/// Stores each file that is newer than this host's, or each with `force`, and returns the outcome for each.
pub async fn set_configs(call: Call) -> Result<Reply, Reply> {
    let data = call.form().json("configs").map_err(|_| refusal("bad_json"))?;
    // A host outside of a cluster matches the empty name.
    let local_name = cluster_files::cluster_name(&call.app).unwrap_or_default();
    if local_name != data["cluster_name"].as_str().unwrap_or_default() {
        return Err(refusal("wrong_cluster_name"));
    }
    let configs = data["configs"].as_object().ok_or_else(|| refusal("bad_json"))?;
    let force = data["force"].as_bool().unwrap_or(false);

    let mut outcomes = Map::new();
    for (name, config) in configs {
        let text = config["text"].as_str().unwrap_or_default();
        let outcome = match name.as_str() {
            KNOWN_HOSTS => store_known_hosts(&call.app, text, force),
            SETTINGS => store_settings(&call.app, text, force),
            _ => SyncResult::NotSupported,
        };
        outcomes.insert(name.clone(), json!(outcome));
    }
    Ok(Reply::v0(&json!({"status": "ok", "result": outcomes})))
}

/// The result of [`set_configs`] for one file. pcs's protocol has no place for the reason of an error.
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

fn store_known_hosts(app: &App, text: &str, force: bool) -> SyncResult {
    let Ok(file) = HostsFile::parse(text) else { return SyncResult::Error };
    match app.known_hosts.accept(file, force) {
        Ok(true) => SyncResult::Accepted,
        Ok(false) => SyncResult::Rejected,
        Err(_) => SyncResult::Error,
    }
}

fn store_settings(app: &App, text: &str, force: bool) -> SyncResult {
    if serde_json::from_str::<Map<String, Value>>(text).is_err() {
        return SyncResult::Error;
    }
    let overwrite = if force { Overwrite::Anything } else { Overwrite::Older };
    match Target::Settings.write(app, text.as_bytes(), overwrite) {
        Ok(Outcome::Created | Outcome::Replaced | Outcome::Unchanged) => SyncResult::Accepted,
        Ok(Outcome::Conflict) => SyncResult::Rejected,
        Err(_) => SyncResult::Error,
    }
}

fn load_known_hosts(app: &App) -> Result<HostsFile, Reply> {
    app.known_hosts.load().map_err(|error| Reply::refused(format!("{error:#}")))
}

/// A refusal of `get_configs` or `set_configs`, which has the HTTP status 200.
fn refusal(status: &str) -> Reply {
    Reply::v0(&json!({"status": status}))
}
