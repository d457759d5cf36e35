//! Formats the steps of a plan as equivalent commands.

use super::cmd::{pair, quote, quote_but_patterns};
use rhapsody_ops::acl::PermissionInfo;
use rhapsody_ops::constraint::{rule, set};
use rhapsody_ops::defaults::CreateRequest;
use rhapsody_ops::plan::{Request, Section, Step};
use rhapsody_ops::resource::bundle_config;
use rhapsody_ops::resource::create::{self, Attributes};
use rhapsody_ops::stonith::level::Target;

/// Returns the command for a step. With `force`, `--force` is added if the command accepts it.
pub fn command(step: &Step, force: bool) -> String {
    let line = line(step).0;
    let is_forced = || line.starts_with("rhapsody stonith remove --force");
    let takes_force = || {
        let words = line.split(' ').skip(1).filter(|word| *word != "--").take(5).map(str::to_owned);
        crate::commands::find(&words.collect::<Vec<_>>())
            .is_some_and(|verb| verb.options.contains(&"--force"))
    };
    if force && !is_forced() && takes_force() {
        line.replacen("rhapsody ", "rhapsody --force ", 1)
    } else {
        line
    }
}

/// A command line under construction. Its methods append quoted words.
struct Line(String);

impl Line {
    fn new(words: &str) -> Line {
        Line(format!("rhapsody {words}"))
    }

    /// Appends words without quoting them.
    fn raw(mut self, words: &str) -> Line {
        self.0.push(' ');
        self.0.push_str(words);
        self
    }

    fn word(self, word: &str) -> Line {
        self.raw(&quote(word))
    }

    fn words<'a>(self, words: impl IntoIterator<Item = &'a String>) -> Line {
        words.into_iter().fold(self, |line, word| line.word(word))
    }

    fn pairs<'a>(self, pairs: impl IntoIterator<Item = (&'a String, &'a String)>) -> Line {
        pairs.into_iter().fold(self, |line, (name, value)| line.raw(&pair(name, value)))
    }

    fn pair(self, name: &str, value: Option<&String>) -> Line {
        value.into_iter().fold(self, |line, value| line.raw(&pair(name, value)))
    }

    /// Appends the keyword and the pairs, unless there are no pairs.
    fn group(self, keyword: &str, pairs: &Attributes) -> Line {
        if pairs.is_empty() { self } else { self.raw(keyword).pairs(pairs) }
    }

    fn list(self, keyword: &str, words: &[String]) -> Line {
        if words.is_empty() { self } else { self.raw(keyword).words(words) }
    }

    fn operation(self, options: &Attributes) -> Line {
        self.words(options.get("name")).pairs(options.iter().filter(|(name, _)| *name != "name"))
    }

    fn resource(self, parameters: &Attributes, operations: &[Attributes], meta: &Attributes) -> Line {
        let line = self.pairs(parameters);
        let line = if operations.is_empty() { line } else { line.raw("op") };
        operations.iter().fold(line, Line::operation).group("meta", meta)
    }

    fn permissions(self, all: &[PermissionInfo]) -> Line {
        all.iter().fold(self, |line, (kind, scope, value)| line.words([kind, scope, value]))
    }

    fn alert(self, description: Option<&String>, options: &Attributes, meta: &Attributes) -> Line {
        let line = description
            .into_iter()
            .fold(self, |line, text| line.raw(&format!("description={}", quote(text))));
        line.group("options", options).group("meta", meta)
    }
}

fn line(step: &Step) -> Line {
    let noun = if step.subject.section == Section::FenceDevices { "stonith" } else { "resource" };
    let (new, of_noun) = (Line::new, |words: &str| Line::new(noun).raw(words));
    match &step.request {
        Request::SetProperties(request) => new("property set --").pairs(&request.cluster_properties),
        Request::CreateResourceDefaults(request) => defaults("-- resource defaults set create", request),
        Request::RemoveResourceDefaults(request) => {
            new("resource defaults set delete").words(&request.nvset_id_list)
        }
        Request::CreateOperationDefaults(request) => defaults("-- resource op defaults set create", request),
        Request::RemoveOperationDefaults(request) => {
            new("resource op defaults set delete").words(&request.nvset_id_list)
        }
        Request::SetNodeAttributes(request) => {
            new("-- node attribute").word(&request.name).pairs(&request.attributes)
        }
        Request::SetNodeUtilization(request) => {
            new("-- node utilization").word(&request.name).pairs(&request.attributes)
        }

        Request::CreateResource(request) => primitive(request),
        Request::CreateFenceDevice(request) => new("stonith create --no-default-ops --")
            .words([&request.stonith_id, &request.stonith_agent_name])
            .resource(&request.instance_attributes, &request.operations, &request.meta_attributes),
        Request::CreateInBundle(request) => {
            primitive(&request.primitive).raw("bundle").word(&request.bundle_id)
        }
        Request::CreateBundle(request) => bundle(request),
        Request::CreateClone(request) => new("resource clone")
            .word(&request.resource_id)
            .words(&request.clone_id)
            .group("meta", &request.meta_attributes),
        Request::Unclone(request) => new("resource unclone").word(&request.resource_id),
        Request::AddToGroup(request) => {
            let side = if request.put_after_adjacent == Some(false) { "--before" } else { "--after" };
            let line = new("resource group add").word(&request.group_id).words(&request.resource_id_list);
            line.list(side, request.adjacent_resource_id.as_slice())
        }
        Request::Ungroup(request) if request.resource_ids.is_empty() => {
            new("resource ungroup").word(&request.group_id)
        }
        Request::Ungroup(request) => {
            new("resource group remove").word(&request.group_id).words(&request.resource_ids)
        }
        Request::RemoveResources(request) => {
            of_noun(if request.force_flags.force() { "remove --force --" } else { "remove --" })
                .words(&request.ids)
        }
        Request::SetParameters(request) => {
            of_noun("update --").word(&request.resource_id).pairs(&request.instance_attributes)
        }
        Request::SetMeta(request) if step.subject.is_new => {
            of_noun("meta").word(&request.resource_id).pairs(&request.meta_attrs)
        }
        Request::SetMeta(request) => {
            of_noun("meta").word(&request.resource_id).group("--", &request.meta_attrs)
        }
        Request::SetUtilization(request) => {
            let words = if step.subject.is_new { "resource utilization" } else { "-- resource utilization" };
            new(words).word(&request.name).pairs(&request.attributes)
        }
        Request::SetDescription(request) => {
            Line(super::resources_cmd::description(&request.element_id, &request.description))
        }
        Request::AddOperation(request) => {
            of_noun("op add --").word(&request.resource_id).operation(&request.operation)
        }
        Request::RemoveOperation(request) => of_noun("op delete").word(&request.id),

        Request::AddLevel(request) => new("stonith level add --")
            .word(&request.level)
            .raw(&quote_but_patterns(&target(&request.target)))
            .words(&request.devices)
            .pair("id", request.level_id.as_ref()),
        Request::RemoveLevel(request) => new("stonith level delete")
            .words(&request.level)
            .list("target", request.target.as_ref().map(target).as_slice())
            .list("stonith", &request.devices),

        Request::AddLocation(request) => {
            let line = new("-- constraint location add")
                .words(&request.id)
                .word(&location_subject(request.is_pattern, &request.resource));
            let line = request.preferences.iter().fold(line, |line, preference| {
                line.word(&preference.node).pair("score", Some(&preference.score))
            });
            line.pair("resource-discovery", request.resource_discovery.as_ref())
        }
        Request::AddLocationRule(request) => location_rule(request),
        Request::AddColocation(request) => new("-- constraint colocation add")
            .words(&request.role)
            .word(&request.resource)
            .raw("with")
            .words(&request.with_role)
            .word(&request.with)
            .pairs(&request.options),
        Request::AddOrder(request) => new("-- constraint order")
            .words(&request.first_action)
            .word(&request.first)
            .raw("then")
            .words(&request.then_action)
            .word(&request.then)
            .pairs(&request.options),
        Request::AddTicket(request) => new("-- constraint ticket add")
            .word(&request.ticket_key)
            .words(request.options.get("rsc-role"))
            .word(&request.resource_id)
            .pairs(request.options.iter().filter(|(name, _)| *name != "rsc-role")),
        Request::AddColocationSet(request) => sets("-- constraint colocation", request),
        Request::AddOrderSet(request) => sets("-- constraint order", request),
        Request::AddTicketSet(request) => sets("-- constraint ticket", request),
        Request::RemoveConstraints(request) => new("constraint delete").words(&request.ids),

        Request::CreateTag(request) => new("-- tag create").word(&request.tag_id).words(&request.idref_list),
        Request::UpdateTag(request) => new("tag update")
            .word(&request.tag_id)
            .list("add", &request.idref_add)
            .list("remove", &request.idref_remove),
        Request::RemoveTags(request) => new("tag delete").words(&request.tag_ids),

        Request::CreateAlert(request) => new("-- alert create")
            .pair("path", request.path.as_ref())
            .pair("id", request.alert_id.as_ref())
            .alert(
                request.description.as_ref(),
                &request.instance_attribute_dict,
                &request.meta_attribute_dict,
            ),
        Request::AddRecipient(request) => new("-- alert recipient add")
            .word(&request.alert_id)
            .pair("value", request.recipient_value.as_ref())
            .pair("id", request.recipient_id.as_ref())
            .alert(
                request.description.as_ref(),
                &request.instance_attribute_dict,
                &request.meta_attribute_dict,
            ),
        Request::RemoveAlerts(request) => new("alert delete").words(&request.alert_id_list),

        Request::CreateRole(request) => new("-- acl role create")
            .word(&request.role_id)
            .pair("description", request.description.as_ref())
            .permissions(&request.permission_info_list),
        Request::AddPermissions(request) => {
            new("-- acl permission add").word(&request.role_id).permissions(&request.permission_info_list)
        }
        Request::RemoveRole(request) => new("acl role delete").word(&request.role_id),
        Request::CreateUser(request) => {
            new("-- acl user create").word(&request.target_id).words(&request.role_list)
        }
        Request::RemoveUser(request) => new("acl user delete").word(&request.target_id),
        Request::AssignToUser(request) => {
            new("acl role assign").word(&request.role_id).raw("to user").word(&request.target_id)
        }
        Request::UnassignFromUser(request) => {
            new("acl role unassign").word(&request.role_id).raw("from user").word(&request.target_id)
        }
        Request::CreateAclGroup(request) => {
            new("-- acl group create").word(&request.group_id).words(&request.role_list)
        }
        Request::RemoveAclGroup(request) => new("acl group delete").word(&request.group_id),
        Request::AssignToGroup(request) => {
            new("acl role assign").word(&request.role_id).raw("to group").word(&request.group_id)
        }
        Request::UnassignFromGroup(request) => {
            new("acl role unassign").word(&request.role_id).raw("from group").word(&request.group_id)
        }
    }
}

fn defaults(words: &str, request: &CreateRequest) -> Line {
    Line::new(words)
        .pairs(&request.nvset_options)
        .group("meta", &request.nvpairs)
        .list("rule", request.nvset_rule.as_slice())
}

fn primitive(request: &create::Request) -> Line {
    Line::new("resource create --no-default-ops --")
        .words([&request.resource_id, &request.resource_agent_name])
        .resource(&request.instance_attributes, &request.operation_list, &request.meta_attributes)
}

fn bundle(request: &bundle_config::Request) -> Line {
    let line = Line::new("resource bundle create")
        .word(&request.bundle_id)
        .list("container", request.container_type.as_slice());
    let line = line.pairs(&request.container_options).group("network", &request.network_options);
    let line = request.port_map_add.iter().fold(line, |line, map| line.group("port-map", map));
    let line = request.storage_map_add.iter().fold(line, |line, map| line.group("storage-map", map));
    line.group("meta", &request.meta_attributes)
}

fn target(target: &Target) -> String {
    match target {
        Target::Node(name) => name.clone(),
        Target::Pattern(pattern) => format!("regexp%{pattern}"),
        Target::Attribute(name, value) => format!("attrib%{name}={value}"),
    }
}

fn location_subject(is_pattern: bool, resource: &str) -> String {
    format!("{}%{resource}", if is_pattern { "regexp" } else { "resource" })
}

fn location_rule(request: &rule::Request) -> Line {
    Line::new("-- constraint location")
        .word(&location_subject(request.resource_id_type == "REGEX", &request.resource_id))
        .raw("rule")
        .pair("id", request.rule_options.get("id"))
        .pair("constraint-id", request.constraint_options.get("id"))
        .pair("resource-discovery", request.constraint_options.get("resource-discovery"))
        .pairs(request.rule_options.iter().filter(|(name, _)| *name != "id"))
        .word(&request.rule)
}

fn sets(words: &str, request: &set::Request) -> Line {
    let set = |line: Line, set: &set::Set| line.list("set", &set.ids).pairs(&set.options);
    request
        .resource_set_list
        .iter()
        .fold(Line::new(words), set)
        .group("setoptions", &request.constraint_options)
}
