//! `acl`: the table of verbs, and the commands for users and groups and for enabling ACLs.

pub mod config;
mod role;

use super::{Noun, Verb, usage};
use crate::Done;
use crate::context::Context;
use rhapsody_ops::acl::{GroupRequest, RemoveGroup, RemovePermissionRequest, RemoveTarget, TargetRequest};
use rhapsody_ops::property::set;
use rhapsody_ops::table;

const CHANGE: &[&str] = &["-f", "--dry-run"];

pub const NOUN: Noun = Noun {
    name: "acl",
    verbs: &[
        Verb { words: "", options: &["-f", "--output-format"], run: config::run },
        Verb { words: "config|list", options: &["-f", "--output-format"], run: config::run },
        Verb { words: "enable", options: CHANGE, run: |context, words| set_enabled(context, words, true) },
        Verb { words: "disable", options: CHANGE, run: |context, words| set_enabled(context, words, false) },
        Verb { words: "role create", options: CHANGE, run: role::create },
        Verb {
            words: "role delete|remove",
            options: &["-f", "--autodelete", "--dry-run"],
            run: role::remove,
        },
        Verb { words: "role assign", options: CHANGE, run: role::assign },
        Verb { words: "role unassign", options: &["-f", "--autodelete", "--dry-run"], run: role::unassign },
        Verb {
            words: "user create",
            options: CHANGE,
            run: |context, words| create(context, words, Subject::User),
        },
        Verb {
            words: "user delete|remove",
            options: CHANGE,
            run: |context, words| remove(context, words, Subject::User),
        },
        Verb {
            words: "group create",
            options: CHANGE,
            run: |context, words| create(context, words, Subject::Group),
        },
        Verb {
            words: "group delete|remove",
            options: CHANGE,
            run: |context, words| remove(context, words, Subject::Group),
        },
        Verb { words: "permission add", options: CHANGE, run: role::add_permission },
        Verb { words: "permission delete|remove", options: CHANGE, run: remove_permission },
    ],
};

/// The kind of account that roles are assigned to.
#[derive(Clone, Copy)]
enum Subject {
    User,
    Group,
}

fn set_enabled(context: &mut Context, words: &[String], on: bool) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let cluster_properties = [("enable-acl".to_owned(), on.to_string())].into_iter().collect();
    let request = set::Request { cluster_properties, ..set::Request::default() };
    context.change(table::CLUSTER_PROPERTY_SET_PROPERTIES, &request)
}

fn create(context: &mut Context, words: &[String], subject: Subject) -> Done {
    let [id, roles @ ..] = words else { return Err(usage()) };
    let (id, role_list) = (id.clone(), roles.to_vec());
    match subject {
        Subject::Group => {
            context.change(table::ACL_CREATE_GROUP, &GroupRequest { group_id: id, role_list })?
        }
        Subject::User => {
            context.change(table::ACL_CREATE_TARGET, &TargetRequest { target_id: id, role_list })?
        }
    };
    Ok(())
}

fn remove(context: &mut Context, words: &[String], subject: Subject) -> Done {
    let [id] = words else { return Err(usage()) };
    match subject {
        Subject::Group => context.change(table::ACL_REMOVE_GROUP, &RemoveGroup { group_id: id.clone() })?,
        Subject::User => context.change(table::ACL_REMOVE_TARGET, &RemoveTarget { target_id: id.clone() })?,
    };
    Ok(())
}

fn remove_permission(context: &mut Context, words: &[String]) -> Done {
    let [id] = words else { return Err(usage()) };
    context.change(table::ACL_REMOVE_PERMISSION, &RemovePermissionRequest { permission_id: id.clone() })
}
