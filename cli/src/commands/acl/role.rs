//! `acl role ...` and `acl permission add`: create, delete and assign roles, and add permissions to them.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_ops::acl::{
    AssignAny, AssignGroup, AssignTarget, PermissionInfo, PermissionRequest, RemoveRoleRequest, RoleRequest,
};
use rhapsody_ops::{Call, table};

/// Parses triples such as `read xpath //resources deny id x`.
fn permissions(words: &[String]) -> Result<Vec<PermissionInfo>, Failure> {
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
    let (description, rest) = match rest {
        [first, rest @ ..] if first.starts_with("description=") && first != "description=" => {
            (first.split_once('=').map(|(_, text)| text.to_owned()), rest)
        }
        _ => (None, rest),
    };
    let request = RoleRequest { role_id: id.clone(), permission_info_list: permissions(rest)?, description };
    context.change(table::ACL_CREATE_ROLE, &request)
}

pub fn add_permission(context: &mut Context, words: &[String]) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    if rest.is_empty() {
        return Err(usage());
    }
    let request = PermissionRequest { role_id: id.clone(), permission_info_list: permissions(rest)? };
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

/// The operations for a user, for a group, and for a name that may be either.
struct Operations {
    user: Call<AssignTarget, ()>,
    group: Call<AssignGroup, ()>,
    any: Call<AssignAny, ()>,
}

const ASSIGN: Operations = Operations {
    user: table::ACL_ASSIGN_ROLE_TO_TARGET,
    group: table::ACL_ASSIGN_ROLE_TO_GROUP,
    any: table::ACL_ASSIGN_ROLE,
};
const UNASSIGN: Operations = Operations {
    user: table::ACL_UNASSIGN_ROLE_FROM_TARGET,
    group: table::ACL_UNASSIGN_ROLE_FROM_GROUP,
    any: table::ACL_UNASSIGN_ROLE,
};

pub fn assign(context: &mut Context, words: &[String]) -> Done {
    change_assignment(context, words, "to", false, &ASSIGN)
}

pub fn unassign(context: &mut Context, words: &[String]) -> Done {
    let autodelete = autodelete_option(context);
    change_assignment(context, words, "from", autodelete, &UNASSIGN)
}

/// Parses `ROLE [PREPOSITION] [user|group] NAME`, and runs the one of `operations` that fits.
fn change_assignment(
    context: &mut Context,
    words: &[String],
    preposition: &str,
    autodelete: bool,
    operations: &Operations,
) -> Done {
    let [role, rest @ ..] = words else { return Err(usage()) };
    let rest = match rest {
        [first, rest @ ..] if first == preposition && !rest.is_empty() => rest,
        _ => rest,
    };
    let role_id = role.clone();
    match rest {
        [kind, id] if kind == "user" => {
            let request = AssignTarget { role_id, target_id: id.clone(), autodelete_target: autodelete };
            context.change(operations.user, &request)
        }
        [kind, id] if kind == "group" => {
            let request = AssignGroup { role_id, group_id: id.clone(), autodelete_group: autodelete };
            context.change(operations.group, &request)
        }
        [id] => {
            deprecated!(
                "Write 'user' or 'group' before the name; leaving it out is \
                 deprecated"
            );
            context.change(operations.any, &AssignAny { role_id, id: id.clone(), autodelete })
        }
        _ => Err(usage()),
    }
}
