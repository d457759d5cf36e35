//! `acl`: the table of verbs, and the commands for users and groups and for enabling ACLs.

pub mod config;
mod role;

use super::{Acts, Noun, Verb, usage};
use crate::Done;
use crate::context::Context;
use rhapsody_ops::acl::{GroupRequest, RemoveGroup, RemovePermissionRequest, RemoveTarget, TargetRequest};
use rhapsody_ops::property::set;
use rhapsody_ops::table;

const CHANGE: &[&str] = &["-f", "--dry-run"];

pub const NOUN: Noun = Noun {
    name: "acl",
    verbs: &[
        Verb { words: "", acts: Acts::Cluster, options: &["-f", "--output-format"], run: config::run },
        Verb {
            words: "config|list",
            acts: Acts::Cluster,
            options: &["-f", "--output-format"],
            run: config::run,
        },
        Verb {
            words: "enable",
            acts: Acts::Cluster,
            options: CHANGE,
            run: |context, words| set_enabled(context, words, true),
        },
        Verb {
            words: "disable",
            acts: Acts::Cluster,
            options: CHANGE,
            run: |context, words| set_enabled(context, words, false),
        },
        Verb { words: "role create", acts: Acts::Cluster, options: CHANGE, run: role::create },
        Verb {
            words: "role delete|remove",
            acts: Acts::Cluster,
            options: &["-f", "--autodelete", "--dry-run"],
            run: role::remove,
        },
        Verb { words: "role assign", acts: Acts::Cluster, options: CHANGE, run: role::assign },
        Verb {
            words: "role unassign",
            acts: Acts::Cluster,
            options: &["-f", "--autodelete", "--dry-run"],
            run: role::unassign,
        },
        Verb { words: "user create", acts: Acts::Cluster, options: CHANGE, run: create_user },
        Verb { words: "user delete|remove", acts: Acts::Cluster, options: CHANGE, run: remove_user },
        Verb { words: "group create", acts: Acts::Cluster, options: CHANGE, run: create_group },
        Verb { words: "group delete|remove", acts: Acts::Cluster, options: CHANGE, run: remove_group },
        Verb { words: "permission add", acts: Acts::Cluster, options: CHANGE, run: role::add_permission },
        Verb {
            words: "permission delete|remove",
            acts: Acts::Cluster,
            options: CHANGE,
            run: remove_permission,
        },
    ],
};

/// Sets the cluster property `enable-acl`.
fn set_enabled(context: &mut Context, words: &[String], enabled: bool) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let cluster_properties = [("enable-acl".to_owned(), enabled.to_string())].into_iter().collect();
    let request = set::Request { cluster_properties, ..set::Request::default() };
    context.change(table::CLUSTER_PROPERTY_SET_PROPERTIES, &request)
}

fn create_user(context: &mut Context, words: &[String]) -> Done {
    let [id, roles @ ..] = words else { return Err(usage()) };
    let request = TargetRequest { target_id: id.clone(), role_list: roles.to_vec() };
    context.change(table::ACL_CREATE_TARGET, &request)
}

fn remove_user(context: &mut Context, words: &[String]) -> Done {
    let [id] = words else { return Err(usage()) };
    context.change(table::ACL_REMOVE_TARGET, &RemoveTarget { target_id: id.clone() })
}

fn create_group(context: &mut Context, words: &[String]) -> Done {
    let [id, roles @ ..] = words else { return Err(usage()) };
    let request = GroupRequest { group_id: id.clone(), role_list: roles.to_vec() };
    context.change(table::ACL_CREATE_GROUP, &request)
}

fn remove_group(context: &mut Context, words: &[String]) -> Done {
    let [id] = words else { return Err(usage()) };
    context.change(table::ACL_REMOVE_GROUP, &RemoveGroup { group_id: id.clone() })
}

fn remove_permission(context: &mut Context, words: &[String]) -> Done {
    let [id] = words else { return Err(usage()) };
    context.change(table::ACL_REMOVE_PERMISSION, &RemovePermissionRequest { permission_id: id.clone() })
}
