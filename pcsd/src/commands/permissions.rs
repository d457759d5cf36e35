//! The `permission` commands, which manage the list of users' and groups' permissions. All nodes have the same list.

use super::{Ctx, Done};
use crate::app::App;
use crate::auth::{self, User, accounts, local};
use crate::cluster_files;
use crate::peers::{self, PeerError, PeerRequest};
use crate::permissions::{self, Access, LEVELS, List, Permission};
use rhapsody_api::{Message, Report, messages};
use rhapsody_host::Paths;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
use rhapsody_rest::permissions::{Entry, Listed, ReplacePermissions};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
const SYNC_INTERVAL: Duration = Duration::from_secs(60);
/// The kinds of accounts that an entry can name.
const KINDS: &[&str] = &["user", "group"];

pub async fn list(ctx: &Ctx, _: Nothing) -> Done<Listed> {
    let List { permissions, data_version } = load(ctx)?;
    Ok(Listed { permissions, data_version: Some(data_version) })
}

fn load(ctx: &Ctx) -> Done<List> {
    permissions::list(&ctx.app.paths).map_err(|error| ctx.stop(messages::permissions_unreadable(error)))
}

/// Checks an entry, and returns it with its levels in canonical order.
fn validated(ctx: &Ctx, mut entry: Entry) -> Done<Entry> {
    let invalid = messages::invalid_option_value_of_permission;
    if !KINDS.contains(&entry.kind.as_str()) {
        return Err(ctx.stop(invalid("kind of account", &entry.kind, KINDS)));
    }
    if let Some(level) = entry.allow.iter().find(|level| !LEVELS.contains(&level.as_str())) {
        return Err(ctx.stop(invalid("permission", level, LEVELS)));
    }
    if entry.name.trim().is_empty() && !entry.allow.is_empty() {
        return Err(ctx.stop(messages::invalid_option_value_account_without_name(&entry.kind)));
    }
    // Remove duplicates, and sort the levels as in `LEVELS`.
    entry.allow =
        LEVELS.iter().map(|level| (*level).to_owned()).filter(|level| entry.allow.contains(level)).collect();
    Ok(entry)
}

/// Replaces the whole list.
pub async fn replace(ctx: &Ctx, request: ReplacePermissions) -> Done {
    let mut new =
        request.permissions.into_iter().map(|entry| validated(ctx, entry)).collect::<Done<Vec<_>>>()?;
    new.sort_by(|a, b| account(a).cmp(&account(b)));
    if let Some(duplicate) = new.windows(2).find(|pair| account(&pair[0]) == account(&pair[1])) {
        let problem = format!("'{}' is listed twice", duplicate[0].name);
        return Err(ctx.stop(messages::command_invalid_payload(problem)));
    }
    new.retain(|entry| !entry.allow.is_empty());
    catch_up(&ctx.app).await;
    let old = load(ctx)?;
    if accounts_with_full(&old.permissions) != accounts_with_full(&new) {
        require_full(ctx)?;
    }
    let list = List { permissions: new, data_version: old.data_version + 1 };
    let text = permissions::write(&ctx.app.paths, &list)
        .map_err(|error| ctx.stop(messages::permissions_not_saved(error)))?;
    distribute(ctx, &text).await;
    Ok(())
}

/// Sets the permissions of a user or group. An entry without levels removes them.
pub async fn set(ctx: &Ctx, entry: Entry) -> Done {
    let entry = validated(ctx, entry)?;
    catch_up(&ctx.app).await;
    let previous = load(ctx)?.permissions.into_iter().find(|old| account(old) == account(&entry));
    if has_full(&entry) || previous.as_ref().is_some_and(has_full) {
        require_full(ctx)?;
    }
    let wider_by_group = wider_group_warning(ctx, &entry);
    let no_effect = no_effect_warning(&ctx.app.paths, &entry);
    let text = permissions::change(&ctx.app.paths, entry)
        .map_err(|error| ctx.stop(messages::permissions_not_saved(error)))?;
    no_effect.into_iter().chain(wider_by_group).for_each(|message| ctx.warning(message));
    distribute(ctx, &text).await;
    Ok(())
}

/// The kind and the name of an entry's account, which together identify the entry.
fn account(entry: &Entry) -> (&str, &str) {
    (&entry.kind, &entry.name)
}

fn has_full(entry: &Entry) -> bool {
    entry.allow.iter().any(|level| level == "full")
}

fn accounts_with_full(entries: &[Entry]) -> BTreeSet<(&str, &str)> {
    entries.iter().filter(|entry| has_full(entry)).map(account).collect()
}

/// Only a user with `full` may grant or revoke `full`.
fn require_full(ctx: &Ctx) -> Done {
    if !Access::Needs(Permission::Full).allows(&ctx.user, &ctx.app.paths) {
        return Err(ctx.stop(messages::not_authorized_to_grant_full()));
    }
    Ok(())
}

/// Returns a warning if the entry has no effect on this node. Other nodes may have different accounts.
fn no_effect_warning(paths: &Paths, entry: &Entry) -> Option<Message> {
    let Entry { kind, name, allow } = entry;
    if allow.is_empty() {
        return None;
    }
    if kind == "group" {
        let exists = accounts::group_id(name).is_some();
        return (!exists).then(|| messages::permissions_without_effect_unknown(kind, name));
    }
    if name == "root" || name == auth::SUPERUSER {
        return Some(messages::permissions_without_effect_superuser(name));
    }
    if !local::exists(paths, name) && accounts::user_ids(name).is_none() {
        return Some(messages::permissions_without_effect_unknown(kind, name));
    }
    let is_member = User::named(name).groups(paths).iter().any(|group| group == auth::GROUP);
    (!is_member).then(|| messages::permissions_without_effect_no_member(name, auth::GROUP))
}

/// Returns a warning if a group gives the user more permissions than the entry does.
fn wider_group_warning(ctx: &Ctx, entry: &Entry) -> Option<Message> {
    let groups = User::named(&entry.name).groups(&ctx.app.paths);
    let list = permissions::list(&ctx.app.paths).ok().filter(|_| entry.kind == "user")?;
    let group = list.permissions.into_iter().find(|other| {
        let adds_level = other.allow.iter().any(|level| !entry.allow.contains(level));
        other.kind == "group" && groups.contains(&other.name) && adds_level
    })?;
    Some(messages::permissions_of_group(&entry.name, &group.name, &group.allow))
}

/// Synchronizes the list periodically, so that a node that was off or cut off gets the changes that it missed.
pub async fn keep_synchronized(app: Arc<App>) {
    let mut interval = tokio::time::interval(SYNC_INTERVAL);
    loop {
        interval.tick().await;
        if super::sync_options::is_on(&app.paths) {
            catch_up(&app).await;
        }
    }
}

/// Adopts the list that is current in the cluster. This node may have been off when it was changed.
pub async fn catch_up(app: &Arc<App>) {
    let Ok(local) = permissions::list(&app.paths) else { return };
    let (nodes, user) = (cluster_files::other_names(app), User::superuser());
    let responses =
        peers::call_all(app, &nodes, rest::PERMISSIONS_LIST, &Nothing {}, &user, peers::STATUS_TIMEOUT).await;
    let peer_lists = responses.into_iter().filter_map(|(_, response)| {
        let Listed { permissions, data_version } = response.ok()?;
        Some(List { permissions, data_version: data_version? })
    });
    let agreed = List::agreed(peer_lists.chain([local.clone()]).collect());
    // A newer list may have arrived during the requests.
    let is_unchanged = permissions::list(&app.paths).is_ok_and(|current| current == local);
    let Some(agreed) = agreed.filter(|agreed| *agreed != local && is_unchanged) else { return };
    match permissions::write(&app.paths, &agreed) {
        Ok(_) => tracing::warn!("the permissions differed between nodes; see 'rhapsody permission'"),
        Err(error) => tracing::error!("cannot synchronize the permissions with the cluster: {error:#}"),
    }
}

/// Sends the file to the other nodes, and warns of each that does not store it.
async fn distribute(ctx: &Ctx, text: &str) {
    let file = json!({"permissions": {
        "type": "pcs_settings_conf", "data": text, "rewrite_existing": true, "if_newer": true,
    }});
    // Send as the superuser, because the user is already authorized.
    let request =
        PeerRequest::post("remote/put_file", &User::superuser(), &[("data_json", &file.to_string())])
            .with_timeout(ctx.timeout_at_least(REQUEST_TIMEOUT));
    let nodes = cluster_files::other_names(&ctx.app);
    for (node, response) in peers::send_all(&ctx.app, &nodes, &request).await {
        if let Err(error) = response.and_then(|response| check_stored(&response)) {
            let message = messages::permissions_not_sent(error.message(&request.path));
            ctx.report(Report::warning(message).on_node(node));
        }
    }
}

/// Checks that a response of `remote/put_file` confirms the file.
fn check_stored(response: &str) -> Result<(), PeerError> {
    let response: Value = serde_json::from_str(response).unwrap_or_default();
    let file = &response["files"]["permissions"];
    let reason = match file["code"].as_str() {
        Some("written" | "rewritten" | "same_content") => return Ok(()),
        Some("conflict") => "they were changed concurrently on that node",
        _ => file["message"].as_str().unwrap_or("unexpected response"),
    };
    Err(PeerError::Refused(reason.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn permissions_without_effect_get_a_warning() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        local::set_password(&paths, "joe", "secret").unwrap();
        let warning = |kind: &str, name: &str, allow: &[&str]| {
            let allow = allow.iter().map(|level| (*level).to_owned()).collect();
            let entry = Entry { kind: kind.into(), name: name.into(), allow };
            no_effect_warning(&paths, &entry).map_or_else(String::new, |message| message.message)
        };
        assert_eq!(warning("user", "joe", &["read"]), "");
        assert_eq!(warning("user", "no-such-user-here", &[]), "", "removing an entry gives no warning");
        assert!(warning("user", "no-such-user-here", &["read"]).contains("no user"));
        assert!(warning("group", "no-such-group-here", &["read"]).contains("no group"));
        assert!(warning("user", "root", &["read"]).contains("anyway"));
        assert!(warning("user", "nobody", &["read"]).contains("cannot log in"));
    }
}
