//! v0: the list of permissions, and its synchronization between nodes.

use super::v0_command::{context, reply, required_json};
use crate::commands::access::{permissions, sync_options};
use crate::http::{Call, Reply};
use crate::run::stop_unless;
use indexmap::IndexMap;
use rhapsody_reports::task::{Command, CommandOptions, TaskFinish};
use rhapsody_requests::permissions::{Entry, ReplacePermissions, SyncOptions};
use rhapsody_requests::{CLUSTER_SET_PERMISSIONS, Nothing};
use serde::Deserialize;
use serde_json::{Value, json};

/// Returns the permissions, with the descriptions of the choices that pcs's web interface shows.
pub async fn get(call: Call) -> Reply {
    let ctx = context(&call);
    let user_types =
        [choice("user", "User", "One account"), choice("group", "Group", "All members of a group")];
    let levels = [
        choice("read", "Read", "See the configuration and the status"),
        choice("write", "Write", "Change the configuration, and start and stop the cluster"),
        choice("grant", "Grant", "Change permissions and ACLs"),
        choice("full", "Full", "Everything, including keys, certificates and nodes"),
    ];
    let implied_levels = json!({"write": ["read"], "full": ["read", "write", "grant"]});
    let response = permissions::list(&ctx, Nothing {}).await.map(|list| {
        json!({
            "user_types": user_types,
            "permission_types": levels,
            "permissions_dependencies": {"also_allows": implied_levels},
            "users_permissions": list.permissions,
        })
    });
    reply(&ctx, response)
}

fn choice(code: &str, label: &str, description: &str) -> Value {
    json!({"code": code, "label": label, "description": description})
}

/// The request of [`set`].
#[derive(Deserialize)]
struct Form {
    /// The keys have no meaning.
    permissions: IndexMap<String, Row>,
}

/// The permissions of one user or group.
#[derive(Deserialize)]
struct Row {
    name: String,
    #[serde(rename = "type")]
    kind: String,
    /// `"1"` for each level that is granted.
    #[serde(default)]
    allow: IndexMap<String, String>,
}

impl Row {
    fn into_entry(self) -> Entry {
        let granted = self.allow.into_iter().filter(|(_, flag)| flag == "1").map(|(level, _)| level);
        Entry { name: self.name, kind: self.kind, allow: granted.collect() }
    }
}

/// Replaces all permissions.
pub async fn set(call: Call) -> Result<Reply, Reply> {
    let form: Form = required_json(&call, "json_data")?;
    let request =
        ReplacePermissions { permissions: form.permissions.into_values().map(Row::into_entry).collect() };
    // Run it as a command, so that it gets the cluster-wide lock and an audit record.
    let command = Command {
        command_name: CLUSTER_SET_PERMISSIONS.name.to_owned(),
        params: CLUSTER_SET_PERMISSIONS.params(&request),
        options: CommandOptions::default(),
    };
    let ctx = context(&call);
    let (finish, _) = crate::run::run(call.app, call.user, command, ctx.reports.clone()).await;
    let result = stop_unless(finish == TaskFinish::Success);
    Ok(reply(&ctx, result.map(|()| "Permissions saved")))
}

/// Pauses, resumes, disables or enables this node's synchronization.
pub async fn set_sync_options(call: Call) -> Reply {
    let (ctx, form) = (context(&call), call.form());
    let options = sync_options::NAMES
        .into_iter()
        .filter_map(|name| Some((name.to_owned(), form.get(name)?.to_owned())))
        .collect();
    reply(&ctx, sync_options::update(&ctx, SyncOptions { options }).await.map(|()| "Options saved"))
}
