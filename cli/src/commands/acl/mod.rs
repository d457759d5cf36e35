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
        Verb::new("", Acts::Cluster, &["-f", "--output-format"], config::run),
        Verb::new("config|list", Acts::Cluster, &["-f", "--output-format"], config::run),
        Verb::new("enable", Acts::Cluster, CHANGE, |context, words| set_enabled(context, words, true))
            .says("Enabled the ACLs"),
        Verb::new("disable", Acts::Cluster, CHANGE, |context, words| set_enabled(context, words, false))
            .says("Disabled the ACLs"),
        Verb::new("role create", Acts::Cluster, CHANGE, role::create),
        Verb::new("role delete|remove", Acts::Cluster, &["-f", "--autodelete", "--dry-run"], role::remove),
        Verb::new("role assign", Acts::Cluster, CHANGE, role::assign),
        Verb::new("role unassign", Acts::Cluster, &["-f", "--autodelete", "--dry-run"], role::unassign),
        Verb::new("user create", Acts::Cluster, CHANGE, create_user),
        Verb::new("user delete|remove", Acts::Cluster, CHANGE, remove_user),
        Verb::new("group create", Acts::Cluster, CHANGE, create_group),
        Verb::new("group delete|remove", Acts::Cluster, CHANGE, remove_group),
        Verb::new("permission add", Acts::Cluster, CHANGE, role::add_permission),
        Verb::new("permission delete|remove", Acts::Cluster, CHANGE, remove_permission),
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
