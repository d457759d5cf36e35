//! v0: the list of permissions, and its synchronization between nodes.

use super::v0_command::{context, reply, required_json};
use crate::commands::{self, permissions};
use crate::http::{Call, Reply};
use indexmap::IndexMap;
use rhapsody_api::task::{Command, CommandOptions, TaskFinish};
use rhapsody_rest::permissions::{Entry, ReplacePermissions, SyncOptions};
use rhapsody_rest::{CLUSTER_SET_PERMISSIONS, Nothing};
use serde::Deserialize;
use serde_json::json;

pub async fn get(call: Call) -> Reply {
    let ctx = context(&call);
    let described =
        |(code, label, description)| json!({"code": code, "label": label, "description": description});
    let user_types = [("user", "User", "One account"), ("group", "Group", "All members of a group")];
    let levels = [
        ("read", "Read", "See the configuration and the status"),
        ("write", "Write", "Change the configuration, and start and stop the cluster"),
        ("grant", "Grant", "Change permissions and ACLs"),
        ("full", "Full", "Everything, including keys, certificates and nodes"),
    ];
    let response = permissions::list(&ctx, Nothing {}).await.map(|list| {
        json!({
            "user_types": user_types.map(described),
            "permission_types": levels.map(described),
            "permissions_dependencies": {"also_allows": {"write": ["read"], "full": ["read", "write", "grant"]}},
            "users_permissions": list.permissions,
        })
    });
    reply(&ctx, response)
}

#[derive(Deserialize)]
struct Form {
    permissions: IndexMap<String, Row>,
}

#[derive(Deserialize)]
struct Row {
    name: String,
    #[serde(rename = "type")]
    kind: String,
    /// `"1"` for each level that is granted.
    #[serde(default)]
    allow: IndexMap<String, String>,
}

pub async fn set(call: Call) -> Result<Reply, Reply> {
    let form: Form = required_json(&call, "json_data")?;
    let entry = |Row { name, kind, allow }| Entry {
        name,
        kind,
        allow: allow.into_iter().filter(|(_, granted)| granted == "1").map(|(level, _)| level).collect(),
    };
    let request = ReplacePermissions { permissions: form.permissions.into_values().map(entry).collect() };
    // Run it as a command, so that it gets the cluster-wide lock and an audit record.
    let command = Command {
        command_name: CLUSTER_SET_PERMISSIONS.name.to_owned(),
        params: CLUSTER_SET_PERMISSIONS.params(&request),
        options: CommandOptions::default(),
    };
    let ctx = context(&call);
    let (finish, _) = commands::run(call.app, call.user, command, ctx.reports.clone()).await;
    Ok(reply(&ctx, (finish == TaskFinish::Success).then_some("Permissions saved").ok_or(commands::Stop)))
}

pub async fn set_sync_options(call: Call) -> Reply {
    let (ctx, form) = (context(&call), call.form());
    let given = |name: &&str| Some(((*name).to_owned(), form.get(name)?.to_owned()));
    let options = commands::sync_options::NAMES.iter().filter_map(given).collect();
    reply(&ctx, commands::sync_options::update(&ctx, SyncOptions { options }).await.map(|()| "Options saved"))
}
