//! Resolves the smaller sections: properties, nodes, fencing levels, tags, constraints, alerts and ACLs.

use super::settings::{push_pair, sets_or_empty, value_in};
use super::{Checked, Resolver};
use crate::acl::{self, Acls};
use crate::alert::{Alert, Alerts, Recipient};
use crate::dto::constraints::Constraints;
use crate::dto::levels::{AttributeLevel, Levels, NodeLevel, PatternLevel};
use crate::ids;
use crate::node::attribute::{Node, Nodes};
use crate::plan::Section;
use crate::plan::file::place::{FieldError, child_path, path};
use crate::plan::file::value::{Setting, Settings};
use crate::plan::file::{constraints, model};
use crate::plan::levels::level_name;
use crate::property::config::{Properties, READONLY};
use crate::stonith::level::Target;
use crate::tag::{Tag, Tags};
use indexmap::IndexMap;
use rhapsody_cib::boolean;

impl Resolver<'_> {
    pub(super) fn properties(&mut self, given: &Settings) -> Checked<Properties> {
        let at = self.record_origin(Section::Properties, "", &["properties"])?;
        if let Some(name) = given.keys().find(|name| READONLY.contains(&name.as_str())) {
            return Err(FieldError::new(
                child_path(&at, &[name]),
                "the cluster maintains this property itself",
            ));
        }
        let old = sets_or_empty(self.current.properties.as_ref(), |old| &old.nvsets);
        Ok(Properties { nvsets: self.settings(&at, None, given, old)? })
    }

    pub(super) fn nodes(&mut self, given: &IndexMap<String, model::Node>) -> Checked<Nodes> {
        let current = self.current.nodes.as_ref().map_or(&[][..], |old| &old.nodes);
        let mut nodes = Vec::new();
        for (name, node) in given {
            nodes.push(self.node(name, node, current.iter().find(|old| old.uname == *name))?);
        }
        // A complete file clears the attributes of the nodes that it does not list.
        if self.file.complete {
            let unlisted = current.iter().filter(|old| !given.contains_key(&old.uname));
            nodes.extend(unlisted.map(|old| Node { uname: old.uname.clone(), ..Default::default() }));
        }
        Ok(Nodes { nodes })
    }

    fn node(&mut self, name: &str, given: &model::Node, old: Option<&Node>) -> Checked<Node> {
        let at = self.record_origin(Section::Nodes, name, &["nodes", name])?;
        let old_attributes = sets_or_empty(old, |old| &old.instance_attributes);
        let mut instance_attributes =
            self.settings(&at, Some("attributes"), &given.attributes, old_attributes)?;
        for (field, flag) in [("standby", given.standby), ("maintenance", given.maintenance)] {
            if given.attributes.contains_key(field) {
                let problem = format!("'{field}' is a field of the node, not one of its attributes");
                return Err(FieldError::new(child_path(&at, &["attributes", field]), problem));
            }
            // A flag that already has the wanted state is left out, so that the node keeps its spelling of it.
            let is_on = value_in(old_attributes, field).is_some_and(boolean::is_true);
            if let Some(flag) = flag.filter(|flag| flag.0 != is_on) {
                push_pair(&mut instance_attributes, field, if flag.0 { "on" } else { "off" });
            }
        }
        let old_utilization = sets_or_empty(old, |old| &old.utilization);
        let utilization = self.settings(&at, Some("utilization"), &given.utilization, old_utilization)?;
        Ok(Node { uname: name.to_owned(), instance_attributes, utilization, ..Default::default() })
    }

    pub(super) fn levels(&mut self, given: &[model::Level]) -> Checked<Levels> {
        let mut levels = Levels::default();
        for (index, level) in given.iter().enumerate() {
            let keys = ["fencing_levels", &index.to_string()];
            let Some(target) = level_target(level) else {
                let problem = "a level needs one of node, node_pattern and node_attribute = \"NAME=VALUE\"";
                return Err(FieldError::new(path(&keys), problem));
            };
            let name = level_name(&level.level.to_string(), &target, &level.devices);
            self.record_origin(Section::FencingLevels, &name, &keys)?;
            push_level(&mut levels, level, target);
        }
        Ok(levels)
    }

    pub(super) fn tags(&mut self, given: &IndexMap<String, Vec<String>>) -> Checked<Tags> {
        let mut tags = Vec::new();
        for (id, members) in given {
            self.record_origin(Section::Tags, id, &["tags", id])?;
            tags.push(Tag { id: id.clone(), idref_list: members.clone() });
        }
        Ok(Tags { tags })
    }

    pub(super) fn constraints(&mut self, given: &[model::Constraint]) -> Checked<Constraints> {
        for (index, constraint) in given.iter().enumerate() {
            constraints::check(constraint).map_err(|error| {
                let at = path(&["constraints", &index.to_string()]);
                FieldError::new([at, error.path].concat(), error.problem)
            })?;
        }
        let mut taken = ids::taken(self.cib);
        taken.extend(self.origins.keys().map(|(_, id)| id.clone()));
        let no_constraints = Constraints::default();
        let current = self.current.constraints.as_ref().unwrap_or(&no_constraints);
        let ids = constraints::choose_ids(given, current, taken);
        let mut resolved = Constraints::default();
        for (index, (constraint, id)) in given.iter().zip(ids).enumerate() {
            self.record_origin(Section::Constraints, &id, &["constraints", &index.to_string()])?;
            constraints::add(&mut resolved, constraint, id);
        }
        Ok(resolved)
    }

    pub(super) fn alerts(&mut self, given: &IndexMap<String, model::Alert>) -> Checked<Alerts> {
        let current = self.current.alerts.as_ref().map_or(&[][..], |old| &old.alerts);
        let mut alerts = Vec::new();
        for (id, alert) in given {
            alerts.push(self.alert(id, alert, current.iter().find(|old| old.id == *id))?);
        }
        Ok(Alerts { alerts })
    }

    fn alert(&mut self, id: &str, given: &model::Alert, old: Option<&Alert>) -> Checked<Alert> {
        let at = self.record_origin(Section::Alerts, id, &["alerts", id])?;
        let mut recipients = Vec::new();
        for (index, recipient) in given.recipients.iter().enumerate() {
            let at = child_path(&at, &["recipients", &index.to_string()]);
            let old = old.and_then(|alert| find_recipient(alert, recipient));
            recipients.push(self.recipient(&at, recipient, old)?);
        }
        let old_meta = sets_or_empty(old, |old| &old.meta_attributes);
        let old_parameters = sets_or_empty(old, |old| &old.instance_attributes);
        Ok(Alert {
            id: id.to_owned(),
            path: given.path.clone(),
            description: given.description.clone(),
            recipients,
            select: None,
            meta_attributes: self.settings(&at, Some("meta"), &given.meta, old_meta)?,
            instance_attributes: self.settings(&at, Some("parameters"), &given.parameters, old_parameters)?,
        })
    }

    fn recipient(
        &mut self,
        at: &[String],
        given: &model::Recipient,
        old: Option<&Recipient>,
    ) -> Checked<Recipient> {
        let old_value = old.map(|old| old.value.as_str());
        let old_meta = sets_or_empty(old, |old| &old.meta_attributes);
        let old_parameters = sets_or_empty(old, |old| &old.instance_attributes);
        Ok(Recipient {
            id: given.id.clone().unwrap_or_default(),
            value: self.value(|| child_path(at, &["value"]), "", &given.value, old_value)?,
            description: given.description.clone(),
            meta_attributes: self.settings(at, Some("meta"), &given.meta, old_meta)?,
            instance_attributes: self.settings(at, Some("parameters"), &given.parameters, old_parameters)?,
        })
    }

    pub(super) fn acls(&mut self, given: &model::Acls) -> Checked<Acls> {
        let mut roles = Vec::new();
        for (id, role) in &given.roles {
            roles.push(self.acl_role(id, role)?);
        }
        let users = self.acl_members("users", &given.users);
        let groups = self.acl_members("groups", &given.groups);
        Ok(Acls { roles, users, groups, ..Default::default() })
    }

    fn acl_role(&mut self, id: &str, given: &model::Role) -> Checked<acl::Role> {
        let at = self.record_origin(Section::Acls, id, &["acls", "roles", id])?;
        let mut permissions = Vec::new();
        for (index, permission) in given.permissions.iter().enumerate() {
            let scope = match (&permission.id, &permission.xpath) {
                (Some(id), None) => ("id".to_owned(), id.clone()),
                (None, Some(xpath)) => ("xpath".to_owned(), xpath.clone()),
                _ => {
                    let at = child_path(&at, &["permissions", &index.to_string()]);
                    return Err(FieldError::new(at, "a permission needs either id or xpath"));
                }
            };
            let kind = Some(permission.kind.clone());
            permissions.push(acl::Permission { id: String::new(), kind, scope: Some(scope) });
        }
        Ok(acl::Role { id: id.to_owned(), description: given.description.clone(), permissions })
    }

    /// Resolves the users or the groups, which are under `key` in the section `acls`.
    fn acl_members(&mut self, key: &str, given: &IndexMap<String, Vec<String>>) -> Vec<acl::Member> {
        let mut members = Vec::new();
        for (id, roles) in given {
            // A user may have the name of a role, which `record_origin` would refuse.
            self.origins.entry((Section::Acls, id.clone())).or_insert_with(|| path(&["acls", key, id]));
            members.push(acl::Member { id: id.clone(), roles: roles.clone() });
        }
        members
    }
}

/// The target of a level, if it has exactly one that is well formed.
fn level_target(level: &model::Level) -> Option<Target> {
    match (&level.node, &level.node_pattern, &level.node_attribute) {
        (Some(node), None, None) => Some(Target::Node(node.0.clone())),
        (None, Some(pattern), None) => Some(Target::Pattern(pattern.clone())),
        (None, None, Some(attribute)) => {
            let (name, value) = attribute.split_once('=')?;
            Some(Target::Attribute(name.to_owned(), value.to_owned()))
        }
        _ => None,
    }
}

fn push_level(levels: &mut Levels, level: &model::Level, target: Target) {
    let (id, index, devices) = (String::new(), level.level, level.devices.clone());
    match target {
        Target::Node(target) => levels.target_node.push(NodeLevel { id, target, index, devices }),
        Target::Pattern(target_pattern) => {
            levels.target_regex.push(PatternLevel { id, target_pattern, index, devices });
        }
        Target::Attribute(target_attribute, target_value) => {
            levels.target_attribute.push(AttributeLevel {
                id,
                target_attribute,
                target_value,
                index,
                devices,
            });
        }
    }
}

/// Finds the counterpart of a recipient by its id, or by its plain value if it has no id.
fn find_recipient<'a>(alert: &'a Alert, given: &model::Recipient) -> Option<&'a Recipient> {
    alert.recipients.iter().find(|old| match &given.id {
        Some(id) => old.id == *id,
        None => matches!(&given.value, Setting::Plain(text) if text.0 == old.value),
    })
}
