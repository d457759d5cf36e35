//! Access control lists: roles, users (targets) and groups.

use crate::options::Kind;
use crate::resource::tree;
use crate::work::{Nothing, Stop, Work};
use crate::{ids, nvset, sections};
use rhapsody_api::messages;
use rhapsody_cib::boolean;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const PERMISSION_KINDS: &[&str] = &["deny", "read", "write"];
const SCOPE_TYPES: &[&str] = &["id", "xpath"];

/// Kind, scope type and scope: `read xpath //resources`.
pub type PermissionInfo = (String, String, String);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Permission {
    pub id: String,
    pub kind: Option<String>,
    /// `xpath`, `id` or `object-type` with its value.
    pub scope: Option<(String, String)>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "AclRole")]
pub struct Role {
    pub id: String,
    pub description: Option<String>,
    pub permissions: Vec<Permission>,
}

/// An ACL user or group, with the ids of its roles.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Member {
    pub id: String,
    pub roles: Vec<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Acls {
    /// The value of the cluster property `enable-acl`.
    pub enabled: bool,
    pub users: Vec<Member>,
    pub groups: Vec<Member>,
    pub roles: Vec<Role>,
}

/// `acl config`: reads all roles, users and groups.
pub fn config(work: &mut Work<'_>, _request: Nothing) -> Result<Acls, Stop> {
    let doc = &work.cib;
    let properties = sections::get(doc, "crm_config");
    let enabled = properties
        .and_then(|section| nvset::value(doc, section, "cluster_property_set", "enable-acl"))
        .is_some_and(boolean::is_true);
    let mut acls = Acls { enabled, ..Acls::default() };
    let Some(section) = sections::get(doc, "acls") else { return Ok(acls) };
    let member = |element: Element| Member {
        id: tree::id(doc, element),
        roles: doc.children_named(element, "role").map(|role| tree::id(doc, role)).collect(),
    };
    for element in doc.children(section) {
        match doc.name(element) {
            "acl_target" => acls.users.push(member(element)),
            "acl_group" => acls.groups.push(member(element)),
            "acl_role" => acls.roles.push(Role {
                id: tree::id(doc, element),
                description: doc.attr(element, "description").map(str::to_owned),
                permissions: doc
                    .children_named(element, "acl_permission")
                    .map(|found| read_permission(doc, found))
                    .collect(),
            }),
            _ => {}
        }
    }
    Ok(acls)
}

fn read_permission(doc: &rhapsody_xml::Document, element: Element) -> Permission {
    let scope = [("xpath", "xpath"), ("reference", "id"), ("object-type", "object-type")]
        .iter()
        .find_map(|(name, word)| Some(((*word).to_owned(), doc.attr(element, name)?.to_owned())));
    Permission { id: tree::id(doc, element), kind: doc.attr(element, "kind").map(str::to_owned), scope }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RoleRequest {
    pub role_id: String,
    pub permission_info_list: Vec<PermissionInfo>,
    pub description: Option<String>,
}

pub fn create_role(work: &mut Work<'_>, request: RoleRequest) -> Result<(), Stop> {
    check_permissions(work, &request.permission_info_list);
    work.check_new_id(&request.role_id, "ACL role");
    work.check()?;
    let role = new_role(work, &request.role_id, request.description.as_deref());
    append_permissions(work, role, &request.permission_info_list);
    Ok(())
}

fn new_role(work: &mut Work<'_>, id: &str, description: Option<&str>) -> Element {
    let section = sections::make(&mut work.cib, "acls");
    let doc = &mut work.cib;
    let role = doc.append(section, "acl_role");
    doc.set_attr(role, "id", id);
    if let Some(text) = description.filter(|text| !text.is_empty()) {
        doc.set_attr(role, "description", text);
    }
    role
}

fn check_permissions(work: &mut Work<'_>, permissions: &[PermissionInfo]) {
    for (kind, scope, value) in permissions {
        Kind::OneOf(PERMISSION_KINDS).check("permission", kind, &mut work.reports);
        Kind::OneOf(SCOPE_TYPES).check("scope type", scope, &mut work.reports);
        if scope == "id" && ids::find(&work.cib, value).is_none() {
            work.error(messages::id_not_found(value, &["id"]));
        }
    }
}

fn append_permissions(work: &mut Work<'_>, role: Element, permissions: &[PermissionInfo]) {
    for (kind, scope, value) in permissions {
        let doc = &mut work.cib;
        let id = ids::free(doc, &format!("{}-{kind}", tree::id(doc, role)));
        let permission = doc.append(role, "acl_permission");
        doc.set_attr(permission, "id", &id);
        doc.set_attr(permission, "kind", kind);
        doc.set_attr(permission, if scope == "id" { "reference" } else { "xpath" }, value);
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct PermissionRequest {
    pub role_id: String,
    pub permission_info_list: Vec<PermissionInfo>,
}

/// Adds permissions to a role, and creates the role if it does not exist.
pub fn add_permission(work: &mut Work<'_>, request: PermissionRequest) -> Result<(), Stop> {
    check_permissions(work, &request.permission_info_list);
    let id = &request.role_id;
    let role = match ids::find(&work.cib, id) {
        Some(_) => work.named(id, &["acl_role"]),
        None => {
            if let Some(message) = ids::problem(id, "ACL role") {
                work.error(message);
            }
            None
        }
    };
    work.check()?;
    let role = match role {
        Some(role) => role,
        None => new_role(work, id, None),
    };
    append_permissions(work, role, &request.permission_info_list);
    Ok(())
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RemovePermissionRequest {
    pub permission_id: String,
}

pub fn remove_permission(work: &mut Work<'_>, request: RemovePermissionRequest) -> Result<(), Stop> {
    let permission = find_or_report(work, &request.permission_id, &["acl_permission"])?;
    work.cib.remove(permission);
    Ok(())
}

/// Finds an ACL user. User names are not CIB ids, so another element may have the same id.
fn find_user(work: &Work<'_>, id: &str) -> Option<Element> {
    let doc = &work.cib;
    let section = sections::get(doc, "acls")?;
    doc.children_named(section, "acl_target").find(|found| doc.attr(*found, "id") == Some(id))
}

/// The element with this id, which must be of one of these types.
fn find_or_report(work: &mut Work<'_>, id: &str, types: &[&str]) -> Result<Element, Stop> {
    let user = find_user(work, id).filter(|_| types.contains(&"acl_target"));
    user.or_else(|| work.named(id, types)).ok_or(Stop)
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RemoveRoleRequest {
    pub role_id: String,
    /// Also removes the users and groups that are left without a role.
    pub autodelete_users_groups: bool,
}

pub fn remove_role(work: &mut Work<'_>, request: RemoveRoleRequest) -> Result<(), Stop> {
    let role = find_or_report(work, &request.role_id, &["acl_role"])?;
    let assignments: Vec<Element> = {
        let doc = &work.cib;
        let Some(section) = sections::get(doc, "acls") else { return Ok(()) };
        doc.descendants(section)
            .filter(|element| {
                doc.name(*element) == "role"
                    && doc.attr(*element, "id") == Some(&request.role_id)
                    && doc.parent(*element) != Some(section)
            })
            .collect()
    };
    for assignment in assignments {
        unassign(work, assignment, request.autodelete_users_groups);
    }
    crate::resource::references::remove(&mut work.cib, role);
    Ok(())
}

/// Removes a `role` reference. With `autodelete`, also removes its user or group if that has no other role.
fn unassign(work: &mut Work<'_>, assignment: Element, autodelete: bool) {
    let owner = work.cib.parent(assignment);
    work.cib.remove(assignment);
    if let Some(owner) = owner.filter(|_| autodelete)
        && work.cib.child(owner, "role").is_none()
    {
        work.cib.remove(owner);
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct TargetRequest {
    pub target_id: String,
    pub role_list: Vec<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct GroupRequest {
    pub group_id: String,
    pub role_list: Vec<String>,
}

pub fn create_target(work: &mut Work<'_>, request: TargetRequest) -> Result<(), Stop> {
    create_member(work, &request.target_id, &request.role_list, "acl_target")
}

pub fn create_group(work: &mut Work<'_>, request: GroupRequest) -> Result<(), Stop> {
    create_member(work, &request.group_id, &request.role_list, "acl_group")
}

/// Creates a user or group with its roles. `kind` is the element's name: `acl_target` or `acl_group`.
fn create_member(work: &mut Work<'_>, id: &str, roles: &[String], kind: &str) -> Result<(), Stop> {
    // A user's name is that of an account, and need not be a valid id.
    if kind == "acl_group"
        && let Some(message) = ids::problem(id, "ACL group")
    {
        return work.stop(message);
    }
    let taken = match kind {
        "acl_target" => find_user(work, id).is_some(),
        _ => ids::find(&work.cib, id).is_some(),
    };
    if taken {
        return work.stop(messages::id_already_exists(id));
    }
    let section = sections::make(&mut work.cib, "acls");
    let member = work.cib.append(section, kind);
    work.cib.set_attr(member, "id", id);
    for role in roles {
        // Do not stop at the first missing role, so that all of them are reported.
        let _ = find_or_report(work, role, &["acl_role"]);
    }
    work.check()?;
    for role in roles {
        assign(work, role, member)?;
    }
    Ok(())
}

fn assign(work: &mut Work<'_>, role: &str, member: Element) -> Result<(), Stop> {
    find_or_report(work, role, &["acl_role"])?;
    let doc = &mut work.cib;
    if doc.children_named(member, "role").any(|found| doc.attr(found, "id") == Some(role)) {
        let id = tree::id(doc, member);
        return work.stop(messages::cib_acl_role_is_already_assigned_to_target(role, &id));
    }
    let element = doc.append(member, "role");
    doc.set_attr(element, "id", role);
    Ok(())
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AssignTarget {
    pub role_id: String,
    pub target_id: String,
    pub autodelete_target: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AssignGroup {
    pub role_id: String,
    pub group_id: String,
    pub autodelete_group: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AssignAny {
    pub role_id: String,
    pub id: String,
    pub autodelete: bool,
}

pub fn assign_target(work: &mut Work<'_>, request: AssignTarget) -> Result<(), Stop> {
    let member = find_or_report(work, &request.target_id, &["acl_target"])?;
    assign(work, &request.role_id, member)
}

pub fn assign_group(work: &mut Work<'_>, request: AssignGroup) -> Result<(), Stop> {
    let member = find_or_report(work, &request.group_id, &["acl_group"])?;
    assign(work, &request.role_id, member)
}

/// Assigns a role to the user or group with this id. If both exist, the user is chosen.
pub fn assign_any(work: &mut Work<'_>, request: AssignAny) -> Result<(), Stop> {
    let member = find_or_report(work, &request.id, &["acl_target", "acl_group"])?;
    assign(work, &request.role_id, member)
}

/// The reverse of [`assign_any`].
pub fn unassign_any(work: &mut Work<'_>, request: AssignAny) -> Result<(), Stop> {
    let member = find_or_report(work, &request.id, &["acl_target", "acl_group"])?;
    unassign_role(work, member, &request.role_id, request.autodelete)
}

pub fn unassign_target(work: &mut Work<'_>, request: AssignTarget) -> Result<(), Stop> {
    let member = find_or_report(work, &request.target_id, &["acl_target"])?;
    unassign_role(work, member, &request.role_id, request.autodelete_target)
}

pub fn unassign_group(work: &mut Work<'_>, request: AssignGroup) -> Result<(), Stop> {
    let member = find_or_report(work, &request.group_id, &["acl_group"])?;
    unassign_role(work, member, &request.role_id, request.autodelete_group)
}

fn unassign_role(work: &mut Work<'_>, member: Element, role: &str, autodelete: bool) -> Result<(), Stop> {
    let doc = &work.cib;
    let assignments: Vec<Element> = doc
        .children_named(member, "role")
        .filter(|assignments| doc.attr(*assignments, "id") == Some(role))
        .collect();
    if assignments.is_empty() {
        let id = tree::id(doc, member);
        return work.stop(messages::cib_acl_role_is_not_assigned_to_target(role, &id));
    }
    for assignment in assignments {
        unassign(work, assignment, autodelete);
    }
    Ok(())
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RemoveTarget {
    pub target_id: String,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RemoveGroup {
    pub group_id: String,
}

pub fn remove_target(work: &mut Work<'_>, request: RemoveTarget) -> Result<(), Stop> {
    let user = find_or_report(work, &request.target_id, &["acl_target"])?;
    work.cib.remove(user);
    Ok(())
}

pub fn remove_group(work: &mut Work<'_>, request: RemoveGroup) -> Result<(), Stop> {
    let group = find_or_report(work, &request.group_id, &["acl_group"])?;
    work.cib.remove(group);
    Ok(())
}
