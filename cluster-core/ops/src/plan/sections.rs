//! The steps between two configurations: first removals, then changes, then creations.

use super::compare::{self, attributes, exchange, same};
use super::{Request, Section, Step, Subject, constraints, omissions, resources};
use crate::acl::{self, Acls, Member, Role};
use crate::alert::{self, Alert};
use crate::configuration::Configuration;
use crate::defaults::{self, Defaults};
use crate::dto::levels::Levels;
use crate::dto::nvset::Nvset;
use crate::node::attribute::{self, Node};
use crate::property::{self, config::READONLY};
use crate::resource::create::Attributes;
use crate::stonith::level::{self, Target};
use crate::tag::{self, Tag};
use std::collections::HashSet;

/// The steps that turn one configuration into another.
#[derive(Default)]
pub struct Difference {
    pub steps: Vec<Step>,
    /// Differences that no operation can remove.
    pub impossible: Vec<(Option<Subject>, String)>,
}

impl Difference {
    pub fn push(&mut self, subject: &Subject, request: Request) {
        self.steps.push(Step { request, subject: subject.clone() });
    }

    /// Refuses the `part` of an object that no operation writes.
    pub fn refuse(&mut self, subject: &Subject, part: &str) {
        self.impossible.push((Some(subject.clone()), format!("no command can set {part} of {subject}")));
    }

    /// Adds the step that updates a set of attributes, if they differ.
    pub fn update(
        &mut self,
        subject: &Subject,
        (current, wanted): (&[Nvset], &[Nvset]),
        request: impl FnOnce(Attributes) -> Request,
    ) {
        match compare::changes(current, wanted) {
            Some(changes) if changes.is_empty() => {}
            Some(changes) => self.push(subject, request(changes)),
            None => self.impossible.push((
                Some(subject.clone()),
                format!("{subject} has rules or several sets of attributes, which commands cannot change"),
            )),
        }
    }

    fn extend(&mut self, later: Difference) {
        self.steps.extend(later.steps);
        self.impossible.extend(later.impossible);
    }
}

/// Compares two configurations. Sections that `wanted` does not have are left as they are.
pub fn between(current: &Configuration, wanted: &Configuration) -> Difference {
    /// One section's removals and changes go to `steps`; its creations are returned.
    fn section<T: Default>(
        steps: &mut Difference,
        (current, wanted): (&Option<T>, &Option<T>),
        compare: impl FnOnce(&mut Difference, &mut Difference, &T, &T),
    ) -> Difference {
        let mut creations = Difference::default();
        if let Some(wanted) = wanted {
            compare(steps, &mut creations, current.as_ref().unwrap_or(&T::default()), wanted);
        }
        creations
    }
    let mut difference = Difference::default();
    let acls = section(&mut difference, (&current.acls, &wanted.acls), acls);
    let constraints =
        section(&mut difference, (&current.constraints, &wanted.constraints), constraints::between);
    let tags = section(&mut difference, (&current.tags, &wanted.tags), |steps, creations, old, new| {
        tags(steps, creations, &old.tags, &new.tags, &new_resources(current, wanted))
    });
    let levels = section(&mut difference, (&current.fencing_levels, &wanted.fencing_levels), levels);
    let alerts = section(&mut difference, (&current.alerts, &wanted.alerts), |steps, creations, old, new| {
        alerts(steps, creations, &old.alerts, &new.alerts)
    });
    section(&mut difference, (&current.properties, &wanted.properties), |steps, _, old, new| {
        properties(steps, &old.nvsets, &new.nvsets)
    });
    let [resource_defaults, operation_defaults] = [
        (Section::ResourceDefaults, (&current.resource_defaults, &wanted.resource_defaults)),
        (Section::OperationDefaults, (&current.operation_defaults, &wanted.operation_defaults)),
    ]
    .map(|(kind, both)| {
        section(&mut difference, both, |steps, creations, old, new| {
            defaults(steps, creations, kind, old, new)
        })
    });
    section(&mut difference, (&current.nodes, &wanted.nodes), |steps, _, old, new| {
        nodes(steps, &old.nodes, &new.nodes)
    });
    let resources = section(&mut difference, (&current.resources, &wanted.resources), resources::between);
    // A constraint may name a tag, and a permission may name anything.
    for creations in
        [resource_defaults, operation_defaults, resources, levels, tags, constraints, alerts, acls]
    {
        difference.extend(creations);
    }
    difference
}

/// Converts an id that a file may omit: an empty one becomes `None`.
pub fn given(id: &str) -> Option<String> {
    Some(id.to_owned()).filter(|id| !id.is_empty())
}

fn properties(steps: &mut Difference, current: &[Nvset], wanted: &[Nvset]) {
    let writable = |sets: &[Nvset]| -> Vec<Nvset> {
        let mut sets = sets.to_vec();
        sets.iter_mut().for_each(|set| set.nvpairs.retain(|pair| !READONLY.contains(&pair.name.as_str())));
        sets.retain(|set| !set.nvpairs.is_empty());
        sets
    };
    steps.update(&Section::Properties.existing(""), (&writable(current), &writable(wanted)), |changes| {
        Request::SetProperties(property::set::Request { cluster_properties: changes, ..Default::default() })
    });
}

fn defaults(
    steps: &mut Difference,
    creations: &mut Difference,
    section: Section,
    current: &Defaults,
    wanted: &Defaults,
) {
    type Variant<R> = fn(R) -> Request;
    let (remove, create): (Variant<_>, Variant<_>) = match section {
        Section::ResourceDefaults => (Request::RemoveResourceDefaults, Request::CreateResourceDefaults),
        _ => (Request::RemoveOperationDefaults, Request::CreateOperationDefaults),
    };
    if !same(&current.instance_attributes, &wanted.instance_attributes) {
        steps.impossible.push((None, "no command can set instance attributes in defaults".to_owned()));
    }
    // The order of sets is their precedence, and a new set comes last: all after the first difference are replaced.
    let mut new = wanted.meta_attributes.iter().peekable();
    for old in &current.meta_attributes {
        if new.next_if(|new| same(old, *new)).is_none() {
            let request = defaults::RemoveRequest { nvset_id_list: vec![old.id.clone()] };
            steps.push(&section.existing(&old.id), remove(request));
        }
    }
    for set in new {
        let mut nvset_options = Attributes::from([("id".to_owned(), set.id.clone())]);
        nvset_options.extend(set.options.clone());
        let mut nvpairs = attributes(std::slice::from_ref(set));
        nvpairs.sort_keys();
        let nvset_rule = set.rule.as_ref().map(|rule| rule.as_string.clone());
        let request = defaults::CreateRequest { nvpairs, nvset_options, nvset_rule, ..Default::default() };
        creations.push(&section.created(&set.id), create(request));
    }
}

fn nodes(steps: &mut Difference, current: &[Node], wanted: &[Node]) {
    for node in wanted {
        let subject = Section::Nodes.existing(&node.uname);
        let Some(old) = current.iter().find(|old| old.uname == node.uname) else {
            let text = format!("there is no {subject}; add it with 'rhapsody cluster node add'");
            steps.impossible.push((Some(subject), text));
            continue;
        };
        let request = |attributes| attribute::Request { name: node.uname.clone(), attributes, force: false };
        steps.update(&subject, (&old.instance_attributes, &node.instance_attributes), |changes| {
            Request::SetNodeAttributes(request(changes))
        });
        steps.update(&subject, (&old.utilization, &node.utilization), |changes| {
            Request::SetNodeUtilization(request(changes))
        });
    }
}

fn alerts(steps: &mut Difference, creations: &mut Difference, current: &[Alert], wanted: &[Alert]) {
    let (removed, created) = exchange(current, wanted, |alert| &alert.id);
    if let Some(old) = removed.first() {
        let alert_id_list = removed.iter().map(|old| old.id.clone()).collect();
        steps.push(
            &Section::Alerts.existing(&old.id),
            Request::RemoveAlerts(alert::RemoveRequest { alert_id_list }),
        );
    }
    for alert in created {
        let subject = Section::Alerts.created(&alert.id);
        creations
            .impossible
            .extend(omissions::of_alert(alert).into_iter().map(|text| (Some(subject.clone()), text)));
        if alert.select.is_some() {
            creations.refuse(&subject, "the filter");
        }
        let request = alert::Request {
            alert_id: Some(alert.id.clone()),
            path: Some(alert.path.clone()),
            instance_attribute_dict: attributes(&alert.instance_attributes),
            meta_attribute_dict: attributes(&alert.meta_attributes),
            description: alert.description.clone(),
        };
        creations.push(&subject, Request::CreateAlert(request));
        for recipient in &alert.recipients {
            let request = alert::RecipientRequest {
                alert_id: alert.id.clone(),
                recipient_id: given(&recipient.id),
                recipient_value: Some(recipient.value.clone()),
                instance_attribute_dict: attributes(&recipient.instance_attributes),
                meta_attribute_dict: attributes(&recipient.meta_attributes),
                description: recipient.description.clone(),
                allow_same_value: false,
            };
            creations.push(&subject, Request::AddRecipient(request));
        }
    }
}

fn acls(steps: &mut Difference, creations: &mut Difference, current: &Acls, wanted: &Acls) {
    let (removed, created) = exchange(&current.roles, &wanted.roles, |role| &role.id);
    for old in removed {
        let request = acl::RemoveRoleRequest { role_id: old.id.clone(), autodelete_users_groups: false };
        steps.push(&Section::Acls.existing(&old.id), Request::RemoveRole(request));
    }
    create_roles(creations, &created);
    // Removing a role also unassigns it, so the next round assigns a replaced one again.
    let is_replaced = |role: &String| {
        !wanted.roles.iter().any(|new| new.id == *role) || created.iter().any(|new| new.id == *role)
    };
    let mut assignments = Difference::default();
    for (is_user, current, wanted) in
        [(true, &current.users, &wanted.users), (false, &current.groups, &wanted.groups)]
    {
        for old in current {
            let subject = Section::Acls.existing(&old.id);
            let Some(new) = wanted.iter().find(|new| new.id == old.id) else {
                steps.push(&subject, remove_member(is_user, old));
                continue;
            };
            for role in old.roles.iter().filter(|role| !new.roles.contains(role) && !is_replaced(role)) {
                steps.push(&subject, assign(is_user, old, role, false));
            }
            for role in new.roles.iter().filter(|role| !old.roles.contains(role)) {
                assignments.push(&subject, assign(is_user, old, role, true));
            }
        }
        for new in wanted.iter().filter(|new| !current.iter().any(|old| old.id == new.id)) {
            let (id, role_list) = (new.id.clone(), new.roles.clone());
            let request = if is_user {
                Request::CreateUser(acl::TargetRequest { target_id: id, role_list })
            } else {
                Request::CreateAclGroup(acl::GroupRequest { group_id: id, role_list })
            };
            creations.push(&Section::Acls.created(&new.id), request);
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

fn remove_member(is_user: bool, member: &Member) -> Request {
    if is_user {
        Request::RemoveUser(acl::RemoveTarget { target_id: member.id.clone() })
    } else {
        Request::RemoveAclGroup(acl::RemoveGroup { group_id: member.id.clone() })
    }
}

/// The request that assigns a role to a user or group, or unassigns it if `is_assigned` is false.
fn assign(is_user: bool, member: &Member, role: &str, is_assigned: bool) -> Request {
    let (id, role_id) = (member.id.clone(), role.to_owned());
    if is_user {
        let request = acl::AssignTarget { role_id, target_id: id, autodelete_target: false };
        return if is_assigned { Request::AssignToUser(request) } else { Request::UnassignFromUser(request) };
    }
    let request = acl::AssignGroup { role_id, group_id: id, autodelete_group: false };
    if is_assigned { Request::AssignToGroup(request) } else { Request::UnassignFromGroup(request) }
}

/// Ids of resources that are wanted and do not exist yet.
fn new_resources<'a>(current: &'a Configuration, wanted: &'a Configuration) -> HashSet<&'a String> {
    let ids = |all: &'a Configuration| all.resources.iter().flat_map(resources::ids).collect::<HashSet<_>>();
    &ids(wanted) - &ids(current)
}

/// Tags are updated in place, because constraints may name them. New resources join them in the next round.
fn tags(
    steps: &mut Difference,
    creations: &mut Difference,
    current: &[Tag],
    wanted: &[Tag],
    new: &HashSet<&String>,
) {
    for tag in wanted {
        let tag_id = tag.id.clone();
        let Some(old) = current.iter().find(|old| old.id == tag.id) else {
            let request = tag::CreateRequest { tag_id, idref_list: tag.idref_list.clone() };
            creations.push(&Section::Tags.created(&tag.id), Request::CreateTag(request));
            continue;
        };
        let only_in = |one: &Tag, other: &Tag| -> Vec<String> {
            let ids = one.idref_list.iter().filter(|id| !other.idref_list.contains(id) && !new.contains(id));
            ids.cloned().collect()
        };
        let (idref_add, mut idref_remove) = (only_in(tag, old), only_in(old, tag));
        // A tag that loses all its members is removed, so postpone the removals until the new members exist.
        if idref_add.is_empty() && idref_remove.len() == old.idref_list.len() && !tag.idref_list.is_empty() {
            idref_remove.clear();
        }
        if !idref_add.is_empty() || !idref_remove.is_empty() {
            let request = tag::UpdateRequest { tag_id, idref_add, idref_remove, ..Default::default() };
            steps.push(&Section::Tags.existing(&tag.id), Request::UpdateTag(request));
        }
    }
    let removed = current.iter().filter(|old| !wanted.iter().any(|tag| tag.id == old.id));
    let tag_ids: Vec<String> = removed.map(|old| old.id.clone()).collect();
    if let Some(subject) = tag_ids.first().map(|id| Section::Tags.existing(id)) {
        steps.push(&subject, Request::RemoveTags(tag::RemoveRequest { tag_ids }));
    }
}

/// Each level as the request that adds it.
pub fn level_requests(all: &Levels) -> Vec<level::AddRequest> {
    let request = |id: &str, index: i64, target, devices: &[String]| level::AddRequest {
        level: index.to_string(),
        target,
        devices: devices.to_vec(),
        level_id: given(id),
        force: false,
    };
    let nodes = all
        .target_node
        .iter()
        .map(|entry| request(&entry.id, entry.index, Target::Node(entry.target.clone()), &entry.devices));
    let patterns = all.target_regex.iter().map(|entry| {
        request(&entry.id, entry.index, Target::Pattern(entry.target_pattern.clone()), &entry.devices)
    });
    let attributes = all.target_attribute.iter().map(|entry| {
        let target = Target::Attribute(entry.target_attribute.clone(), entry.target_value.clone());
        request(&entry.id, entry.index, target, &entry.devices)
    });
    nodes.chain(patterns).chain(attributes).collect()
}

/// Identifies a level by its content, because its id has no meaning.
pub fn level_name(level: &str, target: &Target, devices: &[String]) -> String {
    let target = match target {
        Target::Node(name) => name.clone(),
        Target::Pattern(pattern) => format!("regexp%{pattern}"),
        Target::Attribute(name, value) => format!("attrib%{name}={value}"),
    };
    format!("{level} {target} {}", devices.join(" "))
}

fn levels(steps: &mut Difference, creations: &mut Difference, current: &Levels, wanted: &Levels) {
    let name = |level: &level::AddRequest| level_name(&level.level, &level.target, &level.devices);
    let (current, wanted) = (level_requests(current), level_requests(wanted));
    let [current_names, wanted_names] =
        [&current, &wanted].map(|all| all.iter().map(name).collect::<HashSet<_>>());
    for old in current.into_iter().filter(|old| !wanted_names.contains(&name(old))) {
        let subject = Section::FencingLevels.existing(&name(&old));
        let (level, target) = (Some(old.level), Some(old.target));
        let request = level::RemoveRequest { level, target, devices: old.devices, ignore_missing: false };
        steps.push(&subject, Request::RemoveLevel(request));
    }
    for new in wanted.into_iter().filter(|new| !current_names.contains(&name(new))) {
        creations.push(&Section::FencingLevels.created(&name(&new)), Request::AddLevel(new));
    }
}
