//! The commands for steps that create and assign ACL roles.

use crate::output::command_line::CommandLine;
use rhapsody_ops::acl::{self, PermissionInfo};

pub fn create_role(request: &acl::RoleRequest) -> CommandLine {
    let line = CommandLine::new("-- acl role create")
        .word(&request.role_id)
        .option("description", request.description.as_ref());
    request.permission_info_list.iter().fold(line, with_permission)
}

pub fn add_permissions(request: &acl::PermissionRequest) -> CommandLine {
    let line = CommandLine::new("-- acl permission add").word(&request.role_id);
    request.permission_info_list.iter().fold(line, with_permission)
}

fn with_permission(line: CommandLine, (kind, scope, value): &PermissionInfo) -> CommandLine {
    line.words([kind, scope, value])
}

/// `kind` is `user` or `group`.
pub fn assign_role(role_id: &str, kind: &str, name: &str) -> CommandLine {
    CommandLine::new("acl role assign").word(role_id).raw("to").raw(kind).word(name)
}

/// `kind` is `user` or `group`.
pub fn unassign_role(role_id: &str, kind: &str, name: &str) -> CommandLine {
    CommandLine::new("acl role unassign").word(role_id).raw("from").raw(kind).word(name)
}
