//! The steps for ACLs. A role that differs is replaced, and users and groups are changed in place.

use super::compare::{Replacements, replacements};
use super::difference::Difference;
use super::{Request, Section};
use crate::acl::{self, Acls, Member, Role};

/// Adds the removals to `changes`, and the steps that create entries and assign roles to `creations`.
pub fn between(changes: &mut Difference, creations: &mut Difference, current: &Acls, wanted: &Acls) {
    let Replacements { removed, created } = replacements(&current.roles, &wanted.roles, |role| &role.id);
    for old in removed {
        let request = acl::RemoveRoleRequest { role_id: old.id.clone(), autodelete_users_groups: false };
        changes.push(&Section::Acls.existing(&old.id), Request::RemoveRole(request));
    }
    create_roles(creations, &created);
    // Removing a role also unassigns it, so the next round assigns a replaced one again.
    let is_removed = |role: &String| {
        !wanted.roles.iter().any(|new| new.id == *role) || created.iter().any(|new| new.id == *role)
    };
    let mut assignments = Difference::default();
    for kind in [MemberKind::User, MemberKind::Group] {
        let (current, wanted) = (kind.members(current), kind.members(wanted));
        for old in current {
            let subject = Section::Acls.existing(&old.id);
            let Some(new) = wanted.iter().find(|new| new.id == old.id) else {
                changes.push(&subject, kind.remove(old));
                continue;
            };
            for role in old.roles.iter().filter(|role| !new.roles.contains(role) && !is_removed(role)) {
                changes.push(&subject, kind.unassign(old, role));
            }
            for role in new.roles.iter().filter(|role| !old.roles.contains(role)) {
                assignments.push(&subject, kind.assign(old, role));
            }
        }
        for new in wanted.iter().filter(|new| !current.iter().any(|old| old.id == new.id)) {
            creations.push(&Section::Acls.created(&new.id), kind.create(new));
        }
    }
    creations.extend(assignments);
}

fn create_roles(steps: &mut Difference, roles: &[&Role]) {
    // Permissions on roles wait until all roles exist.
    let mut later = Difference::default();
    for role in roles {
        let (subject, role_id) = (Section::Acls.created(&role.id), role.id.clone());
        let permission = |permission: &acl::Permission| {
            let (scope, value) = permission.scope.clone()?;
            Some((permission.kind.clone()?, scope, value))
        };
        let mut permissions: Vec<_> = role.permissions.iter().filter_map(permission).collect();
        if permissions.iter().any(|(_, _, value)| roles.iter().any(|role| role.id == *value)) {
            let permission_info_list = std::mem::take(&mut permissions);
            let request = acl::PermissionRequest { role_id: role_id.clone(), permission_info_list };
            later.push(&subject, Request::AddPermissions(request));
        }
        let description = role.description.clone();
        let request = acl::RoleRequest { role_id, permission_info_list: permissions, description };
        steps.push(&subject, Request::CreateRole(request));
    }
    steps.extend(later);
}

/// The two kinds of entries that have roles. Its methods build the requests for an entry of that kind.
#[derive(Clone, Copy)]
enum MemberKind {
    User,
    Group,
}

impl MemberKind {
    fn members(self, acls: &Acls) -> &[Member] {
        match self {
            MemberKind::User => &acls.users,
            MemberKind::Group => &acls.groups,
        }
    }

    fn create(self, member: &Member) -> Request {
        let (id, role_list) = (member.id.clone(), member.roles.clone());
        match self {
            MemberKind::User => Request::CreateUser(acl::TargetRequest { target_id: id, role_list }),
            MemberKind::Group => Request::CreateAclGroup(acl::GroupRequest { group_id: id, role_list }),
        }
    }

    fn remove(self, member: &Member) -> Request {
        let id = member.id.clone();
        match self {
            MemberKind::User => Request::RemoveUser(acl::RemoveTarget { target_id: id }),
            MemberKind::Group => Request::RemoveAclGroup(acl::RemoveGroup { group_id: id }),
        }
    }

    fn assign(self, member: &Member, role: &str) -> Request {
        match self {
            MemberKind::User => Request::AssignToUser(user_assignment(member, role)),
            MemberKind::Group => Request::AssignToGroup(group_assignment(member, role)),
        }
    }

    fn unassign(self, member: &Member, role: &str) -> Request {
        match self {
            MemberKind::User => Request::UnassignFromUser(user_assignment(member, role)),
            MemberKind::Group => Request::UnassignFromGroup(group_assignment(member, role)),
        }
    }
}

fn user_assignment(user: &Member, role: &str) -> acl::AssignTarget {
    acl::AssignTarget { role_id: role.to_owned(), target_id: user.id.clone(), autodelete_target: false }
}

fn group_assignment(group: &Member, role: &str) -> acl::AssignGroup {
    acl::AssignGroup { role_id: role.to_owned(), group_id: group.id.clone(), autodelete_group: false }
}
