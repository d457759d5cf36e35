//! `acl role ...` and `acl permission add`: create, delete and assign roles, and add permissions to them.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_ops::acl::{
    AssignAny, AssignGroup, AssignTarget, PermissionInfo, PermissionRequest, RemoveRoleRequest, RoleRequest,
};
use rhapsody_ops::table;

/// Parses triples such as `read xpath //resources deny id x`.
fn parse_permissions(words: &[String]) -> Result<Vec<PermissionInfo>, Failure> {
    if !words.len().is_multiple_of(3) {
        return Err(usage());
    }
    Ok(words
        .chunks(3)
        .map(|triple| (triple[0].to_lowercase(), triple[1].to_lowercase(), triple[2].clone()))
        .collect())
}

pub fn create(context: &mut Context, words: &[String]) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    let description = rest.first().and_then(|word| word.strip_prefix("description="));
    let description = description.filter(|text| !text.is_empty()).map(str::to_owned);
    let rest = if description.is_some() { &rest[1..] } else { rest };
    let request =
        RoleRequest { role_id: id.clone(), permission_info_list: parse_permissions(rest)?, description };
    context.change(table::ACL_CREATE_ROLE, &request)
}

pub fn add_permission(context: &mut Context, words: &[String]) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    if rest.is_empty() {
        return Err(usage());
    }
    let request = PermissionRequest { role_id: id.clone(), permission_info_list: parse_permissions(rest)? };
    context.change(table::ACL_ADD_PERMISSION, &request)
}

/// Returns whether `--autodelete` was given, and warns that it is deprecated.
fn autodelete_option(context: &Context) -> bool {
    let given = context.options.has("--autodelete");
    if given {
        deprecated!("'--autodelete' is deprecated");
    }
    given
}

pub fn remove(context: &mut Context, words: &[String]) -> Done {
    let [id] = words else { return Err(usage()) };
    let autodelete = autodelete_option(context);
    let request = RemoveRoleRequest { role_id: id.clone(), autodelete_users_groups: autodelete };
    context.change(table::ACL_REMOVE_ROLE, &request)
}

pub fn assign(context: &mut Context, words: &[String]) -> Done {
    let (role_id, assignee) = parse_assignment(words, "to")?;
    match assignee {
        Assignee::User(target_id) => {
            let request = AssignTarget { role_id, target_id, autodelete_target: false };
            context.change(table::ACL_ASSIGN_ROLE_TO_TARGET, &request)
        }
        Assignee::Group(group_id) => {
            let request = AssignGroup { role_id, group_id, autodelete_group: false };
            context.change(table::ACL_ASSIGN_ROLE_TO_GROUP, &request)
        }
        Assignee::UserOrGroup(id) => {
            context.change(table::ACL_ASSIGN_ROLE, &AssignAny { role_id, id, autodelete: false })
        }
    }
}

pub fn unassign(context: &mut Context, words: &[String]) -> Done {
    let autodelete = autodelete_option(context);
    let (role_id, assignee) = parse_assignment(words, "from")?;
    match assignee {
        Assignee::User(target_id) => {
            let request = AssignTarget { role_id, target_id, autodelete_target: autodelete };
            context.change(table::ACL_UNASSIGN_ROLE_FROM_TARGET, &request)
        }
        Assignee::Group(group_id) => {
            let request = AssignGroup { role_id, group_id, autodelete_group: autodelete };
            context.change(table::ACL_UNASSIGN_ROLE_FROM_GROUP, &request)
        }
        Assignee::UserOrGroup(id) => {
            context.change(table::ACL_UNASSIGN_ROLE, &AssignAny { role_id, id, autodelete })
        }
    }
}

/// The account that gets or loses a role, with its id.
enum Assignee {
    User(String),
    Group(String),
    UserOrGroup(String),
}

/// Parses `ROLE [PREPOSITION] [user|group] NAME` into the role's id and the assignee.
fn parse_assignment(words: &[String], preposition: &str) -> Result<(String, Assignee), Failure> {
    let [role, rest @ ..] = words else { return Err(usage()) };
    let rest = match rest {
        [first, rest @ ..] if first == preposition && !rest.is_empty() => rest,
        _ => rest,
    };
    let assignee = match rest {
        [kind, id] if kind == "user" => Assignee::User(id.clone()),
        [kind, id] if kind == "group" => Assignee::Group(id.clone()),
        [id] => {
            deprecated!("Write 'user' or 'group' before the name; leaving it out is deprecated");
            Assignee::UserOrGroup(id.clone())
        }
        _ => return Err(usage()),
    };
    Ok((role.clone(), assignee))
}
