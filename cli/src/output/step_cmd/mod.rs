//! Formats the steps of a plan as equivalent commands.
//!
//! Many commands contain `--`, so that a value that begins with a dash is not read as an option.

mod acls;
mod alerts;
mod constraints;
mod levels;
mod resources;

use super::command_line::CommandLine;
use super::resources_cmd;
use rhapsody_ops::plan::{Request, Section, Step};

/// The most words that name a command, as in `resource op defaults set create`.
const COMMAND_WORDS_MAX: usize = 5;

/// Returns the command for a step. With `force`, `--force` is added if the command accepts it.
pub fn command(step: &Step, force: bool) -> String {
    let line = unforced_command(step);
    // The removal of a fence device may be forced by its request, and an option must not be repeated.
    let has_force = line.starts_with("rhapsody stonith remove --force");
    if force && !has_force && accepts_force(&line) {
        line.replacen("rhapsody ", "rhapsody --force ", 1)
    } else {
        line
    }
}

fn accepts_force(line: &str) -> bool {
    let after_program = line.split(' ').skip(1).filter(|word| *word != "--");
    let words: Vec<String> = after_program.take(COMMAND_WORDS_MAX).map(str::to_owned).collect();
    crate::commands::find(&words).is_some_and(|verb| verb.options.contains(&"--force"))
}

/// The table of commands. It is one `match`, so that a new kind of request does not compile without a command.
fn unforced_command(step: &Step) -> String {
    use Request::*;

    let line = CommandLine::new;
    let noun = if step.subject.section == Section::FenceDevices { "stonith" } else { "resource" };
    let is_new = step.subject.is_new;
    let command = match &step.request {
        SetProperties(request) => line("property set --").pairs(&request.cluster_properties),
        CreateResourceDefaults(request) => {
            resources::create_defaults("-- resource defaults set create", request)
        }
        RemoveResourceDefaults(request) => line("resource defaults set delete").words(&request.nvset_id_list),
        CreateOperationDefaults(request) => {
            resources::create_defaults("-- resource op defaults set create", request)
        }
        RemoveOperationDefaults(request) => {
            line("resource op defaults set delete").words(&request.nvset_id_list)
        }
        SetNodeAttributes(request) => {
            line("-- node attribute").word(&request.name).pairs(&request.attributes)
        }
        SetNodeUtilization(request) => {
            line("-- node utilization").word(&request.name).pairs(&request.attributes)
        }

        CreateResource(request) => resources::create_primitive(request),
        CreateFenceDevice(request) => resources::create_fence_device(request),
        CreateInBundle(request) => {
            resources::create_primitive(&request.primitive).raw("bundle").word(&request.bundle_id)
        }
        CreateBundle(request) => resources::create_bundle(request),
        CreateClone(request) => resources::create_clone(request),
        Unclone(request) => line("resource unclone").word(&request.resource_id),
        AddToGroup(request) => resources::add_to_group(request),
        Ungroup(request) => resources::ungroup(request),
        RemoveResources(request) => {
            let verb = if request.force_flags.force() { "remove --force --" } else { "remove --" };
            line(noun).raw(verb).words(&request.ids)
        }
        SetParameters(request) => {
            line(noun).raw("update --").word(&request.resource_id).pairs(&request.instance_attributes)
        }
        // For a new resource, the next two commands have no `--`, so that they read as `resources_cmd` prints them.
        SetMeta(request) => {
            let meta = line(noun).raw("meta").word(&request.resource_id);
            if is_new {
                meta.pairs(&request.meta_attrs)
            } else {
                meta.keyword_pairs("--", &request.meta_attrs)
            }
        }
        SetUtilization(request) => {
            let words = if is_new { "resource utilization" } else { "-- resource utilization" };
            line(words).word(&request.name).pairs(&request.attributes)
        }
        SetDescription(request) => {
            return resources_cmd::description(&request.element_id, &request.description);
        }
        AddOperation(request) => resources::with_operation(
            line(noun).raw("op add --").word(&request.resource_id),
            &request.operation,
        ),
        RemoveOperation(request) => line(noun).raw("op delete").word(&request.id),

        AddLevel(request) => levels::add_level(request),
        RemoveLevel(request) => levels::remove_level(request),

        AddLocation(request) => constraints::add_location(request),
        AddLocationRule(request) => constraints::add_location_rule(request),
        AddColocation(request) => constraints::add_colocation(request),
        AddOrder(request) => constraints::add_order(request),
        AddTicket(request) => constraints::add_ticket(request),
        AddColocationSet(request) => constraints::add_set_constraint("-- constraint colocation", request),
        AddOrderSet(request) => constraints::add_set_constraint("-- constraint order", request),
        AddTicketSet(request) => constraints::add_set_constraint("-- constraint ticket", request),
        RemoveConstraints(request) => line("constraint delete").words(&request.ids),

        CreateTag(request) => line("-- tag create").word(&request.tag_id).words(&request.idref_list),
        UpdateTag(request) => constraints::update_tag(request),
        RemoveTags(request) => line("tag delete").words(&request.tag_ids),

        CreateAlert(request) => alerts::create_alert(request),
        AddRecipient(request) => alerts::add_recipient(request),
        RemoveAlerts(request) => line("alert delete").words(&request.alert_id_list),

        CreateRole(request) => acls::create_role(request),
        AddPermissions(request) => acls::add_permissions(request),
        RemoveRole(request) => line("acl role delete").word(&request.role_id),
        CreateUser(request) => line("-- acl user create").word(&request.target_id).words(&request.role_list),
        RemoveUser(request) => line("acl user delete").word(&request.target_id),
        AssignToUser(request) => acls::assign_role(&request.role_id, "user", &request.target_id),
        UnassignFromUser(request) => acls::unassign_role(&request.role_id, "user", &request.target_id),
        CreateAclGroup(request) => {
            line("-- acl group create").word(&request.group_id).words(&request.role_list)
        }
        RemoveAclGroup(request) => line("acl group delete").word(&request.group_id),
        AssignToGroup(request) => acls::assign_role(&request.role_id, "group", &request.group_id),
        UnassignFromGroup(request) => acls::unassign_role(&request.role_id, "group", &request.group_id),
    };
    command.into_string()
}
