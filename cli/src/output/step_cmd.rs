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
        Request::SetProperties(it) => new("property set --").pairs(&it.cluster_properties),
        Request::CreateResourceDefaults(it) => defaults("-- resource defaults set create", it),
        Request::RemoveResourceDefaults(it) => new("resource defaults set delete").words(&it.nvset_id_list),
        Request::CreateOperationDefaults(it) => defaults("-- resource op defaults set create", it),
        Request::RemoveOperationDefaults(it) => {
            new("resource op defaults set delete").words(&it.nvset_id_list)
        }
        Request::SetNodeAttributes(it) => new("-- node attribute").word(&it.name).pairs(&it.attributes),
        Request::SetNodeUtilization(it) => new("-- node utilization").word(&it.name).pairs(&it.attributes),

        Request::CreateResource(it) => primitive(it),
        Request::CreateFenceDevice(it) => new("stonith create --no-default-ops --")
            .words([&it.stonith_id, &it.stonith_agent_name])
            .resource(&it.instance_attributes, &it.operations, &it.meta_attributes),
        Request::CreateInBundle(it) => primitive(&it.primitive).raw("bundle").word(&it.bundle_id),
        Request::CreateBundle(it) => bundle(it),
        Request::CreateClone(it) => {
            new("resource clone").word(&it.resource_id).words(&it.clone_id).group("meta", &it.meta_attributes)
        }
        Request::Unclone(it) => new("resource unclone").word(&it.resource_id),
        Request::AddToGroup(it) => {
            let side = if it.put_after_adjacent == Some(false) { "--before" } else { "--after" };
            let line = new("resource group add").word(&it.group_id).words(&it.resource_id_list);
            line.list(side, it.adjacent_resource_id.as_slice())
        }
        Request::Ungroup(it) if it.resource_ids.is_empty() => new("resource ungroup").word(&it.group_id),
        Request::Ungroup(it) => new("resource group remove").word(&it.group_id).words(&it.resource_ids),
        Request::RemoveResources(it) => {
            of_noun(if it.force_flags.force() { "remove --force --" } else { "remove --" }).words(&it.ids)
        }
        Request::SetParameters(it) => {
            of_noun("update --").word(&it.resource_id).pairs(&it.instance_attributes)
        }
        Request::SetMeta(it) if step.subject.is_new => {
            of_noun("meta").word(&it.resource_id).pairs(&it.meta_attrs)
        }
        Request::SetMeta(it) => of_noun("meta").word(&it.resource_id).group("--", &it.meta_attrs),
        Request::SetUtilization(it) => {
            let words = if step.subject.is_new { "resource utilization" } else { "-- resource utilization" };
            new(words).word(&it.name).pairs(&it.attributes)
        }
        Request::SetDescription(it) => {
            Line(super::resources_cmd::description(&it.element_id, &it.description))
        }
        Request::AddOperation(it) => of_noun("op add --").word(&it.resource_id).operation(&it.operation),
        Request::RemoveOperation(it) => of_noun("op delete").word(&it.id),

        Request::AddLevel(it) => new("stonith level add --")
            .word(&it.level)
            .raw(&quote_but_patterns(&target(&it.target)))
            .words(&it.devices)
            .pair("id", it.level_id.as_ref()),
        Request::RemoveLevel(it) => new("stonith level delete")
            .words(&it.level)
            .list("target", it.target.as_ref().map(target).as_slice())
            .list("stonith", &it.devices),

        Request::AddLocation(it) => {
            let line =
                new("-- constraint location add").words(&it.id).word(&located(it.is_pattern, &it.resource));
            let line = it
                .preferences
                .iter()
                .fold(line, |line, it| line.word(&it.node).pair("score", Some(&it.score)));
            line.pair("resource-discovery", it.resource_discovery.as_ref())
        }
        Request::AddLocationRule(it) => location_rule(it),
        Request::AddColocation(it) => new("-- constraint colocation add")
            .words(&it.role)
            .word(&it.resource)
            .raw("with")
            .words(&it.with_role)
            .word(&it.with)
            .pairs(&it.options),
        Request::AddOrder(it) => new("-- constraint order")
            .words(&it.first_action)
            .word(&it.first)
            .raw("then")
            .words(&it.then_action)
            .word(&it.then)
            .pairs(&it.options),
        Request::AddTicket(it) => new("-- constraint ticket add")
            .word(&it.ticket_key)
            .words(it.options.get("rsc-role"))
            .word(&it.resource_id)
            .pairs(it.options.iter().filter(|(name, _)| *name != "rsc-role")),
        Request::AddColocationSet(it) => sets("-- constraint colocation", it),
        Request::AddOrderSet(it) => sets("-- constraint order", it),
        Request::AddTicketSet(it) => sets("-- constraint ticket", it),
        Request::RemoveConstraints(it) => new("constraint delete").words(&it.ids),

        Request::CreateTag(it) => new("-- tag create").word(&it.tag_id).words(&it.idref_list),
        Request::UpdateTag(it) => {
            new("tag update").word(&it.tag_id).list("add", &it.idref_add).list("remove", &it.idref_remove)
        }
        Request::RemoveTags(it) => new("tag delete").words(&it.tag_ids),

        Request::CreateAlert(it) => new("-- alert create")
            .pair("path", it.path.as_ref())
            .pair("id", it.alert_id.as_ref())
            .alert(it.description.as_ref(), &it.instance_attribute_dict, &it.meta_attribute_dict),
        Request::AddRecipient(it) => new("-- alert recipient add")
            .word(&it.alert_id)
            .pair("value", it.recipient_value.as_ref())
            .pair("id", it.recipient_id.as_ref())
            .alert(it.description.as_ref(), &it.instance_attribute_dict, &it.meta_attribute_dict),
        Request::RemoveAlerts(it) => new("alert delete").words(&it.alert_id_list),

        Request::CreateRole(it) => new("-- acl role create")
            .word(&it.role_id)
            .pair("description", it.description.as_ref())
            .permissions(&it.permission_info_list),
        Request::AddPermissions(it) => {
            new("-- acl permission add").word(&it.role_id).permissions(&it.permission_info_list)
        }
        Request::RemoveRole(it) => new("acl role delete").word(&it.role_id),
        Request::CreateUser(it) => new("-- acl user create").word(&it.target_id).words(&it.role_list),
        Request::RemoveUser(it) => new("acl user delete").word(&it.target_id),
        Request::AssignToUser(it) => {
            new("acl role assign").word(&it.role_id).raw("to user").word(&it.target_id)
        }
        Request::UnassignFromUser(it) => {
            new("acl role unassign").word(&it.role_id).raw("from user").word(&it.target_id)
        }
        Request::CreateAclGroup(it) => new("-- acl group create").word(&it.group_id).words(&it.role_list),
        Request::RemoveAclGroup(it) => new("acl group delete").word(&it.group_id),
        Request::AssignToGroup(it) => {
            new("acl role assign").word(&it.role_id).raw("to group").word(&it.group_id)
        }
        Request::UnassignFromGroup(it) => {
            new("acl role unassign").word(&it.role_id).raw("from group").word(&it.group_id)
        }
    }
}

fn defaults(words: &str, it: &CreateRequest) -> Line {
    Line::new(words)
        .pairs(&it.nvset_options)
        .group("meta", &it.nvpairs)
        .list("rule", it.nvset_rule.as_slice())
}

fn primitive(it: &create::Request) -> Line {
    Line::new("resource create --no-default-ops --")
        .words([&it.resource_id, &it.resource_agent_name])
        .resource(&it.instance_attributes, &it.operation_list, &it.meta_attributes)
}

fn bundle(it: &bundle_config::Request) -> Line {
    let line = Line::new("resource bundle create")
        .word(&it.bundle_id)
        .list("container", it.container_type.as_slice());
    let line = line.pairs(&it.container_options).group("network", &it.network_options);
    let line = it.port_map_add.iter().fold(line, |line, map| line.group("port-map", map));
    let line = it.storage_map_add.iter().fold(line, |line, map| line.group("storage-map", map));
    line.group("meta", &it.meta_attributes)
}

fn target(target: &Target) -> String {
    match target {
        Target::Node(name) => name.clone(),
        Target::Pattern(pattern) => format!("regexp%{pattern}"),
        Target::Attribute(name, value) => format!("attrib%{name}={value}"),
    }
}

fn located(is_pattern: bool, resource: &str) -> String {
    format!("{}%{resource}", if is_pattern { "regexp" } else { "resource" })
}

fn location_rule(it: &rule::Request) -> Line {
    Line::new("-- constraint location")
        .word(&located(it.resource_id_type == "REGEX", &it.resource_id))
        .raw("rule")
        .pair("id", it.rule_options.get("id"))
        .pair("constraint-id", it.constraint_options.get("id"))
        .pair("resource-discovery", it.constraint_options.get("resource-discovery"))
        .pairs(it.rule_options.iter().filter(|(name, _)| *name != "id"))
        .word(&it.rule)
}

fn sets(words: &str, it: &set::Request) -> Line {
    let set = |line: Line, set: &set::Set| line.list("set", &set.ids).pairs(&set.options);
    it.resource_set_list.iter().fold(Line::new(words), set).group("setoptions", &it.constraint_options)
}
