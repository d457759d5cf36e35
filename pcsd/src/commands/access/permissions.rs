//! The `permission` commands, which manage the list of users' and groups' permissions. All nodes have the same list.

use crate::auth::permissions::{self, Access, LEVELS, List, Permission};
use crate::auth::{self, User, accounts, local};
use crate::local::cluster_files;
use crate::peers;
use crate::replication::{self, Kind, Occasion, Records, documents};
use crate::run::{Ctx, Done};
use rhapsody_host::Paths;
use rhapsody_reports::{Message, Report, messages};
use rhapsody_requests::Nothing;
use rhapsody_requests::permissions::{Entry, Listed, ReplacePermissions};
use rhapsody_text::printable;
use std::collections::BTreeSet;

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
    if entry.name.contains(printable::is_unprintable) && !entry.allow.is_empty() {
        let name = printable::line(&entry.name);
        return Err(ctx.stop(messages::invalid_option_value("name", &name, "the name of an account")));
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
    catch_up(ctx).await?;
    let old = load(ctx)?;
    if accounts_with_full(&old.permissions) != accounts_with_full(&new) {
        require_full(ctx)?;
    }
    permissions::change(&ctx.app.paths, None, |entries| *entries = new)
        .map_err(|error| ctx.stop(messages::permissions_not_saved(format!("{error:#}"))))?;
    distribute(ctx).await
}

/// Sets the permissions of a user or group. An entry without levels removes them.
pub async fn set(ctx: &Ctx, entry: Entry) -> Done {
    let entry = validated(ctx, entry)?;
    catch_up(ctx).await?;
    let previous = load(ctx)?.permissions.into_iter().find(|old| account(old) == account(&entry));
    if has_full(&entry) || previous.as_ref().is_some_and(has_full) {
        require_full(ctx)?;
    }
    let replace_entry = |entries: &mut Vec<Entry>| {
        entries.retain(|old| account(old) != account(&entry));
        entries.push(entry.clone());
    };
    permissions::change(&ctx.app.paths, Some(&entry), replace_entry)
        .map_err(|error| ctx.stop(messages::permissions_not_saved(format!("{error:#}"))))?;
    distribute(ctx).await?;
    // The lookups come last, so that a directory that hangs delays no revocation.
    let warnings = warnings_of_effect(&ctx.app.paths, &entry).await.unwrap_or_else(|error| {
        vec![messages::account_lookup_failed(format!("The change is made, but this node {error}"))]
    });
    warnings.into_iter().for_each(|message| ctx.warning(message));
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

/// Returns warnings if the entry has no effect on this node. Other nodes may have different accounts.
async fn warnings_of_effect(paths: &Paths, entry: &Entry) -> accounts::Lookup<Vec<Message>> {
    let Entry { kind, name, allow } = entry;
    if kind == "group" {
        let is_unknown = !allow.is_empty() && accounts::in_place(|| accounts::group_id(name))?.is_none();
        return Ok(Vec::from_iter(
            is_unknown.then(|| messages::permissions_without_effect_unknown(kind, name)),
        ));
    }
    let user = User::look_up(paths, name).await?;
    let no_effect = if allow.is_empty() {
        None
    } else if name == "root" || name == auth::SUPERUSER {
        Some(messages::permissions_without_effect_superuser(name))
    } else if !local::exists(paths, name) && accounts::in_place(|| accounts::user_ids(name))?.is_none() {
        Some(messages::permissions_without_effect_unknown(kind, name))
    } else {
        (!user.may_log_in()).then(|| messages::permissions_without_effect_no_member(name, auth::GROUP))
    };
    Ok(no_effect.into_iter().chain(wider_group_warning(paths, entry, &user.groups)).collect())
}

/// Returns a warning if a group gives the user more permissions than the entry does.
fn wider_group_warning(paths: &Paths, entry: &Entry, groups: &[String]) -> Option<Message> {
    let list = permissions::list(paths).ok()?;
    let group = list.permissions.into_iter().find(|other| {
        let adds_level = other.allow.iter().any(|level| !entry.allow.contains(level));
        other.kind == "group" && groups.contains(&other.name) && adds_level
    })?;
    Some(messages::permissions_of_group(&entry.name, &group.name, &group.allow))
}

/// Adopts the list that is current in the cluster before a change. This node may have been off when it was last changed.
async fn catch_up(ctx: &Ctx) -> Done {
    replication::exchange(
        &ctx.app,
        Kind::Permissions,
        &Records::new(),
        Occasion::Command,
        peers::STATUS_TIMEOUT,
    )
    .await
    .map_err(|error| ctx.stop(messages::permissions_not_saved(format!("{error:#}"))))?;
    // The change would give a file that may be damaged to all nodes.
    match permissions::edited(&ctx.app.paths).filter(|_| !cluster_files::other_names(&ctx.app).is_empty()) {
        Some(damage) => {
            Err(ctx.stop(messages::permissions_unreadable(format!("{damage}; {}", permissions::EDITED_FIX))))
        }
        None => Ok(()),
    }
}

/// Sends the list to the other nodes, and warns of each that does not store it.
async fn distribute(ctx: &Ctx) -> Done {
    let timeout = ctx.timeout_at_least(documents::TIMEOUT);
    let responses =
        replication::exchange(&ctx.app, Kind::Permissions, &Records::new(), Occasion::Command, timeout)
            .await
            .map_err(|error| ctx.stop(messages::permissions_not_saved(format!("{error:#}"))))?;
    for (node, error) in replication::failures(responses) {
        ctx.report(
            Report::warning(messages::permissions_not_sent(error.message("remote/set_configs")))
                .on_node(node),
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn permissions_without_effect_get_a_warning() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        local::set_password(&paths, "joe", "secret").unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let warning = |kind: &str, name: &str, allow: &[&str]| {
            let allow = allow.iter().map(|level| (*level).to_owned()).collect();
            let entry = Entry { kind: kind.into(), name: name.into(), allow };
            let warnings = runtime.block_on(warnings_of_effect(&paths, &entry)).unwrap().into_iter();
            warnings
                .filter(|it| it.code == "PERMISSIONS_WITHOUT_EFFECT")
                .map(|it| it.message)
                .collect::<String>()
        };
        assert_eq!(warning("user", "joe", &["read"]), "");
        assert_eq!(warning("user", "no-such-user-here", &[]), "", "removing an entry gives no warning");
        assert!(warning("user", "no-such-user-here", &["read"]).contains("no user"));
        assert!(warning("group", "no-such-group-here", &["read"]).contains("no group"));
        assert!(warning("user", "root", &["read"]).contains("anyway"));
        assert!(warning("user", "nobody", &["read"]).contains("cannot log in"));
    }
}
