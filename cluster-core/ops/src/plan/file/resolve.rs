//! Turns a cluster file into the configuration that it describes, with default operations, ids and secrets.

use super::constraints;
use super::model::{self, ClusterFile, Defaults};
use super::operations::{self, Agents};
use super::source::{Path, Source, path};
use super::value::{Reference, Setting, Settings};
use crate::configuration::Configuration;
use crate::dto::constraints::Constraints;
use crate::dto::levels::{AttributeLevel, Levels, NodeLevel, PatternLevel};
use crate::dto::nvset::{Nvpair, Nvset};
use crate::dto::resources::{self as dto, Agent, Primitive, Resources};
use crate::dto::rule::Expression;
use crate::node::attribute::{Node, Nodes};
use crate::plan::resources::{by_id, is_device};
use crate::plan::sections::level_name;
use crate::plan::{Cause, ReadSecret, Refusal, Section, hidden};
use crate::property::config::{Properties, READONLY};
use crate::stonith::level::Target;
use crate::work::Env;
use crate::{acl, alert, defaults, ids, tag};
use indexmap::IndexMap;
use rhapsody_agents_catalog::AgentName;
use rhapsody_api::{Report, messages};
use rhapsody_cib::{Cib, boolean};
use std::collections::{BTreeSet, HashMap, HashSet};

/// The place in the file of each subject of a step.
pub type Origins = HashMap<(Section, String), Path>;

/// The configuration that a file describes.
#[derive(Default)]
pub struct Resolved {
    pub configuration: Configuration,
    pub origins: Origins,
    pub reports: Vec<Report>,
    /// The values of secret references whose option names do not mark them as secrets.
    pub unmarked_secrets: BTreeSet<String>,
}

impl Source {
    /// The sections that the file does not have, and that must therefore lose nothing.
    pub fn absent_sections(&self) -> Vec<&'static str> {
        let file = &self.file;
        let sections = [
            ("groups", file.groups.is_some()),
            ("clones", file.clones.is_some()),
            ("bundles", file.bundles.is_some()),
            ("constraints", file.constraints.is_some()),
            ("tags", file.tags.is_some()),
            ("fencing_levels", file.fencing_levels.is_some()),
            ("acls", file.acls.is_some()),
        ];
        sections
            .into_iter()
            .filter(|(_, is_present)| !is_present && !file.complete)
            .map(|(name, _)| name)
            .collect()
    }

    /// Resolves the file against the cluster's `current` configuration, from which ids and unset secrets are taken.
    pub fn resolve(
        &self,
        current: &Configuration,
        cib: &Cib,
        env: &Env<'_>,
        read_secret: ReadSecret<'_>,
    ) -> Result<Resolved, Refusal> {
        let (agents, resolved, unset) = (Agents::new(env), Resolved::default(), BTreeSet::new());
        let mut resolver =
            Resolver { file: &self.file, current, cib, env, read_secret, agents, resolved, unset };
        let configuration = resolver.configuration().map_err(|(path, text)| Refusal {
            place: self.place_of(&path, &[]),
            cause: Cause::Impossible(text),
        })?;
        let Resolver { mut resolved, unset, .. } = resolver;
        if !unset.is_empty() {
            let names = Vec::from_iter(unset).join(", ");
            let text = format!("The cluster keeps its secrets for the variables that are not set: {names}");
            resolved.reports.push(Report::warning(messages::config_apply_warning(&text)));
        }
        Ok(Resolved { configuration, ..resolved })
    }
}

/// The sections whose attributes may have empty values.
const MAY_HAVE_EMPTY: &[&str] = &["resources", "fence_devices", "clones", "bundles", "alerts"];

/// A result whose error is the path of the faulty field, with a description of the problem.
type Checked<T> = Result<T, (Path, String)>;

struct Resolver<'a> {
    file: &'a ClusterFile,
    current: &'a Configuration,
    cib: &'a Cib,
    env: &'a Env<'a>,
    read_secret: ReadSecret<'a>,
    agents: Agents<'a>,
    resolved: Resolved,
    /// The unset environment variables for which the cluster's current value is kept.
    unset: BTreeSet<String>,
}

fn child_path(at: &[String], keys: &[&str]) -> Path {
    [at, &path(keys)].concat()
}

/// The attribute sets of an object that may not exist yet.
fn sets_or_empty<'a, T>(old: Option<&'a T>, get_sets: fn(&'a T) -> &'a Vec<Nvset>) -> &'a [Nvset] {
    old.map_or(&[], |old| get_sets(old))
}

fn value_in<'a>(sets: &'a [Nvset], name: &str) -> Option<&'a str> {
    sets.iter().find_map(|set| set.get(name))
}

fn push_pair(sets: &mut Vec<Nvset>, name: &str, value: &str) {
    if sets.is_empty() {
        sets.push(Nvset::default());
    }
    sets[0].nvpairs.push(Nvpair { id: String::new(), name: name.to_owned(), value: value.to_owned() });
}

impl<'a> Resolver<'a> {
    fn configuration(&mut self) -> Checked<Configuration> {
        let (file, current) = (self.file, self.current);
        Ok(Configuration {
            properties: self.section(&file.properties, Self::properties)?,
            resource_defaults: self.defaults(
                (Section::ResourceDefaults, "resource_defaults", "rsc_defaults"),
                (&current.resource_defaults, &file.resource_defaults),
            )?,
            operation_defaults: self.defaults(
                (Section::OperationDefaults, "operation_defaults", "op_defaults"),
                (&current.operation_defaults, &file.operation_defaults),
            )?,
            nodes: self.section(&file.nodes, Self::nodes)?,
            resources: Some(self.resources()?),
            fencing_levels: self.section(&file.fencing_levels, |this, all| this.levels(all))?,
            tags: self.section(&file.tags, Self::tags)?,
            alerts: self.section(&file.alerts, Self::alerts)?,
            acls: self.section(&file.acls, Self::acls)?,
            // Last, so that generated ids avoid those of all other objects.
            constraints: self.section(&file.constraints, |this, all| this.constraints(all))?,
        })
    }

    /// Resolves one section of the file. A result of `None` leaves the cluster's section unchanged.
    fn section<T: Default, U>(
        &mut self,
        given: &Option<T>,
        resolve: impl FnOnce(&mut Self, &T) -> Checked<U>,
    ) -> Checked<Option<U>> {
        match given {
            Some(given) => resolve(self, given).map(Some),
            None if self.file.complete => resolve(self, &T::default()).map(Some),
            None => Ok(None),
        }
    }

    /// Records where an object is, and returns that path.
    fn record_origin(&mut self, section: Section, id: &str, keys: &[&str]) -> Checked<Path> {
        match self.resolved.origins.insert((section, id.to_owned()), path(keys)) {
            Some(_) => Err((path(keys), format!("'{id}' is in the file twice"))),
            None => Ok(path(keys)),
        }
    }

    /// Resolves a plain value or a secret reference. If the secret is not set, the cluster's `old` value is kept.
    fn value(
        &mut self,
        at: impl Fn() -> Path,
        name: &str,
        setting: &Setting,
        old: Option<&str>,
    ) -> Checked<String> {
        let reference = match setting {
            Setting::Plain(text) => return Ok(text.0.clone()),
            Setting::Secret(reference) => reference,
        };
        let (Reference::Env(source) | Reference::File(source)) = reference;
        let value = match ((self.read_secret)(reference).map_err(|problem| (at(), problem))?, old) {
            (Some(value), _) if value.is_empty() => {
                return Err((at(), format!("the secret {source} is empty")));
            }
            (Some(value), _) => value,
            (None, Some(old)) => {
                self.unset.insert(source.clone());
                old.to_owned()
            }
            (None, None) => {
                return Err((at(), format!("{source} is not set, and the cluster has no value to keep")));
            }
        };
        let unmarked =
            [Some(&*value), old].into_iter().flatten().filter(|secret| hidden::shown(name, secret).is_none());
        self.resolved.unmarked_secrets.extend(unmarked.map(str::to_owned));
        Ok(value)
    }

    /// Resolves the attributes in `field` of the object at the path `at`. `field` is empty if the object itself is
    /// the table of attributes.
    fn settings(
        &mut self,
        at: &[String],
        field: &str,
        given: &Settings,
        old: &[Nvset],
    ) -> Checked<Vec<Nvset>> {
        let mut resolved = Vec::new();
        for (name, setting) in given {
            let at =
                || if field.is_empty() { child_path(at, &[name]) } else { child_path(at, &[field, name]) };
            if name.is_empty() || name.contains('=') {
                return Err((at(), "a name must not be empty or contain '='".to_owned()));
            }
            let value = self.value(at, name, setting, value_in(old, name))?;
            if let Some(character) = crate::unwritable_character(&value) {
                let text = format!(
                    "the value has the character {}, which cannot be stored; for a backslash, use single quotes",
                    character.escape_debug()
                );
                return Err((at(), text));
            }
            // Only the creation of a resource stores an empty value; to other commands it means removal.
            if value.is_empty()
                && value_in(old, name) != Some("")
                && !MAY_HAVE_EMPTY.contains(&at()[0].as_str())
            {
                return Err((at(), "an empty value cannot be stored; leave the name out".to_owned()));
            }
            push_pair(&mut resolved, name, &value);
        }
        Ok(resolved)
    }

    fn properties(&mut self, given: &Settings) -> Checked<Properties> {
        let at = self.record_origin(Section::Properties, "", &["properties"])?;
        if let Some(name) = given.keys().find(|name| READONLY.contains(&name.as_str())) {
            return Err((child_path(&at, &[name]), "the cluster maintains this property itself".to_owned()));
        }
        let old = sets_or_empty(self.current.properties.as_ref(), |all| &all.nvsets);
        Ok(Properties { nvsets: self.settings(&at, "", given, old)? })
    }

    /// Resolves the resource or operation defaults. `key` is the section's name in the file, and `element` in the CIB.
    fn defaults(
        &mut self,
        (section, key, element): (Section, &str, &str),
        (current, given): (&Option<defaults::Defaults>, &Option<Defaults>),
    ) -> Checked<Option<defaults::Defaults>> {
        let old = sets_or_empty(current.as_ref(), |all| &all.meta_attributes);
        let default_id = format!("{element}-meta_attributes");
        let mut meta_attributes = Vec::new();
        match given {
            None if !self.file.complete => return Ok(None),
            None => {}
            Some(Defaults::Plain(settings)) => {
                // A single set keeps its id, whichever tool has made it.
                let mut filled = old.iter().filter(|set| !set.nvpairs.is_empty());
                let id = filled
                    .next()
                    .filter(|_| filled.next().is_none())
                    .map_or(default_id, |set| set.id.clone());
                let at = self.record_origin(section, &id, &[key])?;
                meta_attributes
                    .extend(self.settings(&at, "", settings, old)?.pop().map(|set| Nvset { id, ..set }));
            }
            Some(Defaults::Sets(all)) => {
                let mut taken: HashSet<String> = all.iter().filter_map(|set| set.id.clone()).collect();
                for (index, set) in all.iter().enumerate() {
                    let id = set.id.clone().unwrap_or_else(|| ids::free_among(&taken, &default_id));
                    taken.insert(id.clone());
                    let at = self.record_origin(section, &id, &[key, &index.to_string()])?;
                    let old =
                        old.iter().find(|old| old.id == id).map(std::slice::from_ref).unwrap_or_default();
                    meta_attributes.push(Nvset {
                        nvpairs: self
                            .settings(&at, "meta", &set.meta, old)?
                            .pop()
                            .unwrap_or_default()
                            .nvpairs,
                        options: set
                            .score
                            .iter()
                            .map(|score| ("score".to_owned(), score.0.clone()))
                            .collect(),
                        rule: set
                            .rule
                            .clone()
                            .map(|as_string| Expression { as_string, ..Default::default() }),
                        id,
                    });
                }
            }
        }
        // Commands leave an empty set behind, which must not count as a difference.
        if !matches!(given, Some(Defaults::Sets(_)))
            && old.iter().all(|set| set.nvpairs.is_empty())
            && meta_attributes.is_empty()
        {
            meta_attributes = old.to_vec();
        }
        Ok(Some(defaults::Defaults { instance_attributes: Vec::new(), meta_attributes }))
    }

    fn nodes(&mut self, given: &IndexMap<String, model::Node>) -> Checked<Nodes> {
        let current = self.current.nodes.as_ref().map_or(&[][..], |all| &all.nodes);
        let mut nodes = Vec::new();
        for (name, node) in given {
            let at = self.record_origin(Section::Nodes, name, &["nodes", name])?;
            let old = current.iter().find(|old| old.uname == *name);
            let old_attributes = sets_or_empty(old, |old| &old.instance_attributes);
            let mut instance_attributes =
                self.settings(&at, "attributes", &node.attributes, old_attributes)?;
            for (name, flag) in [("standby", node.standby), ("maintenance", node.maintenance)] {
                if node.attributes.contains_key(name) {
                    let text = format!("'{name}' is a field of the node, not one of its attributes");
                    return Err((child_path(&at, &["attributes", name]), text));
                }
                let is_on = value_in(old_attributes, name).is_some_and(boolean::is_true);
                if let Some(flag) = flag.filter(|flag| flag.0 != is_on) {
                    push_pair(&mut instance_attributes, name, if flag.0 { "on" } else { "off" });
                }
            }
            let utilization = self.settings(
                &at,
                "utilization",
                &node.utilization,
                sets_or_empty(old, |old| &old.utilization),
            )?;
            nodes.push(Node { uname: name.clone(), instance_attributes, utilization, ..Default::default() });
        }
        let others = current.iter().filter(|old| self.file.complete && !given.contains_key(&old.uname));
        nodes.extend(others.map(|old| Node { uname: old.uname.clone(), ..Default::default() }));
        Ok(Nodes { nodes })
    }

    fn resources(&mut self) -> Checked<Resources> {
        let (file, none) = (self.file, Resources::default());
        let current = self.current.resources.as_ref().unwrap_or(&none);
        let mut all = Resources::default();
        let old = by_id(&current.primitives, |old| &old.id);
        for (section, key, given) in [
            (Section::FenceDevices, "fence_devices", &file.fence_devices),
            (Section::Resources, "resources", &file.resources),
        ] {
            for (id, resource) in given.iter().flatten() {
                let at = self.record_origin(section, id, &[key, id])?;
                all.primitives.push(self.primitive(&at, section, id, resource, old.get(id).copied())?);
            }
            let unlisted =
                current.primitives.iter().filter(|old| is_device(old) == (section == Section::FenceDevices));
            all.primitives.extend(unlisted.filter(|_| given.is_none() && !file.complete).cloned());
        }
        let old = by_id(&current.groups, |old| &old.id);
        let mut group_of = HashMap::new();
        for (id, group) in file.groups.iter().flatten() {
            let at = self.record_origin(Section::Resources, id, &["groups", id])?;
            if group.members.is_empty() {
                return Err((child_path(&at, &["members"]), "a group needs a member".to_owned()));
            }
            for member in &group.members {
                let text = match group_of.insert(member, id) {
                    None => continue,
                    Some(first) if first == id => format!("'{member}' is in this group twice"),
                    Some(first) => format!("'{member}' is in two groups, '{first}' and '{id}'"),
                };
                return Err((child_path(&at, &["members"]), text));
            }
            let old = sets_or_empty(old.get(id).copied(), |old| &old.meta_attributes);
            all.groups.push(dto::Group {
                id: id.clone(),
                description: group.description.clone(),
                member_ids: group.members.clone(),
                meta_attributes: self.settings(&at, "meta", &group.meta, old)?,
                instance_attributes: Vec::new(),
            });
        }
        let old = by_id(&current.clones, |old| &old.id);
        for (id, clone) in file.clones.iter().flatten() {
            let at = self.record_origin(Section::Resources, id, &["clones", id])?;
            let old = sets_or_empty(old.get(id).copied(), |old| &old.meta_attributes);
            all.clones.push(dto::Clone {
                id: id.clone(),
                description: clone.description.clone(),
                member_id: clone.resource.clone(),
                meta_attributes: self.settings(&at, "meta", &clone.meta, old)?,
                instance_attributes: Vec::new(),
            });
        }
        for (id, bundle) in file.bundles.iter().flatten() {
            let at = self.record_origin(Section::Resources, id, &["bundles", id])?;
            if let Some(member) = &bundle.resource
                && !all.primitives.iter().any(|primitive| primitive.id == *member)
            {
                return Err((child_path(&at, &["resource"]), format!("there is no resource '{member}'")));
            }
            let old =
                sets_or_empty(current.bundles.iter().find(|old| old.id == *id), |old| &old.meta_attributes);
            all.bundles.push(dto::Bundle {
                id: id.clone(),
                description: bundle.description.clone(),
                member_id: bundle.resource.clone(),
                container_type: Some(bundle.kind.clone()),
                container_options: Some(bundle.container.clone()),
                network: bundle.network.clone(),
                port_mappings: bundle.port_mappings.clone(),
                storage_mappings: bundle.storage_mappings.clone(),
                meta_attributes: self.settings(&at, "meta", &bundle.meta, old)?,
                instance_attributes: Vec::new(),
            });
        }
        if !file.complete {
            keep_unlisted(file, current, &mut all);
        }
        Ok(all)
    }

    fn primitive(
        &mut self,
        at: &[String],
        section: Section,
        id: &str,
        given: &model::Resource,
        old: Option<&Primitive>,
    ) -> Checked<Primitive> {
        let wrong_agent = |text: String| (child_path(at, &["agent"]), text);
        let name = match section {
            Section::FenceDevices => AgentName::stonith(&given.agent),
            _ => {
                AgentName::find(&given.agent, || self.env.agents.installed())
                    .map_err(|error| wrong_agent(error.message))?
                    .0
            }
        };
        if name.is_stonith() && section != Section::FenceDevices {
            return Err(wrong_agent("a fence device belongs in the section fence_devices".to_owned()));
        }
        let agent_name = Agent { standard: name.standard, provider: name.provider, kind: name.kind };
        let implied = self.agents.implied(&agent_name);
        let same_agent = old.filter(|old| old.agent_name == agent_name);
        let defaults = match same_agent {
            _ if given.default_operations.is_some_and(|flag| !flag.0) => &[][..],
            // Without the agent, default operations cannot be distinguished from the others, so all are kept.
            Some(old) if !implied.is_known => &old.operations,
            _ => &implied.operations,
        };
        let mut meta_attributes =
            self.settings(at, "meta", &given.meta, sets_or_empty(old, |old| &old.meta_attributes))?;
        let provides = match same_agent {
            Some(old) if is_device(old) && (implied.provides_unfencing || !implied.is_known) => {
                value_in(&old.meta_attributes, "provides")
            }
            _ => implied.provides_unfencing.then_some("unfencing"),
        };
        if let Some(provides) = provides.filter(|_| !given.meta.contains_key("provides")) {
            push_pair(&mut meta_attributes, "provides", provides);
        }
        let old_parameters = sets_or_empty(old, |old| &old.instance_attributes);
        Ok(Primitive {
            id: id.to_owned(),
            agent_name,
            description: given.description.clone(),
            operations: operations::complete(&given.operations, defaults),
            meta_attributes,
            instance_attributes: self.settings(at, "parameters", &given.parameters, old_parameters)?,
            utilization: self.settings(
                at,
                "utilization",
                &given.utilization,
                sets_or_empty(old, |old| &old.utilization),
            )?,
        })
    }

    fn levels(&mut self, given: &[model::Level]) -> Checked<Levels> {
        let mut all = Levels::default();
        for (at, level) in given.iter().enumerate() {
            let keys = ["fencing_levels", &at.to_string()];
            let attribute = level.node_attribute.as_deref().map(|pair| pair.split_once('='));
            let target = match (&level.node, &level.node_pattern, attribute) {
                (Some(node), None, None) => Target::Node(node.0.clone()),
                (None, Some(pattern), None) => Target::Pattern(pattern.clone()),
                (None, None, Some(Some((name, value)))) => {
                    Target::Attribute(name.to_owned(), value.to_owned())
                }
                _ => {
                    let text = "a level needs one of node, node_pattern and node_attribute = \"NAME=VALUE\"";
                    return Err((path(&keys), text.to_owned()));
                }
            };
            self.record_origin(
                Section::FencingLevels,
                &level_name(&level.level.to_string(), &target, &level.devices),
                &keys,
            )?;
            let (id, index, devices) = (String::new(), level.level, level.devices.clone());
            match target {
                Target::Node(target) => all.target_node.push(NodeLevel { id, target, index, devices }),
                Target::Pattern(target_pattern) => {
                    all.target_regex.push(PatternLevel { id, target_pattern, index, devices })
                }
                Target::Attribute(target_attribute, target_value) => {
                    all.target_attribute.push(AttributeLevel {
                        id,
                        target_attribute,
                        target_value,
                        index,
                        devices,
                    });
                }
            }
        }
        Ok(all)
    }

    fn tags(&mut self, given: &IndexMap<String, Vec<String>>) -> Checked<tag::Tags> {
        let mut tags = Vec::new();
        for (id, members) in given {
            self.record_origin(Section::Tags, id, &["tags", id])?;
            tags.push(tag::Tag { id: id.clone(), idref_list: members.clone() });
        }
        Ok(tag::Tags { tags })
    }

    fn constraints(&mut self, given: &[model::Constraint]) -> Checked<Constraints> {
        for (index, constraint) in given.iter().enumerate() {
            constraints::check(constraint).map_err(|(field, text)| {
                let at = path(&["constraints", &index.to_string()]);
                let is_option = serde_json::json!(constraint.options).get(&field).is_some();
                (
                    if is_option {
                        child_path(&at, &["options", &field])
                    } else {
                        child_path(&at, &[&field])
                    },
                    text,
                )
            })?;
        }
        let mut taken = ids::taken(self.cib);
        taken.extend(self.resolved.origins.keys().map(|(_, id)| id.clone()));
        let none = Constraints::default();
        let ids = constraints::choose_ids(given, self.current.constraints.as_ref().unwrap_or(&none), taken);
        let mut all = Constraints::default();
        for (index, (constraint, id)) in given.iter().zip(ids).enumerate() {
            self.record_origin(Section::Constraints, &id, &["constraints", &index.to_string()])?;
            constraints::add(&mut all, constraint, id);
        }
        Ok(all)
    }

    fn alerts(&mut self, given: &IndexMap<String, model::Alert>) -> Checked<alert::Alerts> {
        let mut alerts = Vec::new();
        for (id, alert) in given {
            let at = self.record_origin(Section::Alerts, id, &["alerts", id])?;
            let old = self.current.alerts.iter().flat_map(|all| &all.alerts).find(|old| old.id == *id);
            let mut recipients = Vec::new();
            for (index, recipient) in alert.recipients.iter().enumerate() {
                let at = child_path(&at, &["recipients", &index.to_string()]);
                let old = old.iter().flat_map(|old| &old.recipients).find(|old| {
                    match (&recipient.id, &recipient.value) {
                        (Some(id), _) => old.id == *id,
                        (None, value) => matches!(value, Setting::Plain(text) if text.0 == old.value),
                    }
                });
                let (meta, parameters) = (
                    sets_or_empty(old, |old| &old.meta_attributes),
                    sets_or_empty(old, |old| &old.instance_attributes),
                );
                recipients.push(alert::Recipient {
                    id: recipient.id.clone().unwrap_or_default(),
                    value: self.value(
                        || child_path(&at, &["value"]),
                        "",
                        &recipient.value,
                        old.map(|old| &*old.value),
                    )?,
                    description: recipient.description.clone(),
                    meta_attributes: self.settings(&at, "meta", &recipient.meta, meta)?,
                    instance_attributes: self.settings(
                        &at,
                        "parameters",
                        &recipient.parameters,
                        parameters,
                    )?,
                });
            }
            let (meta, parameters) = (
                sets_or_empty(old, |old| &old.meta_attributes),
                sets_or_empty(old, |old| &old.instance_attributes),
            );
            alerts.push(alert::Alert {
                id: id.clone(),
                path: alert.path.clone(),
                description: alert.description.clone(),
                recipients,
                select: None,
                meta_attributes: self.settings(&at, "meta", &alert.meta, meta)?,
                instance_attributes: self.settings(&at, "parameters", &alert.parameters, parameters)?,
            });
        }
        Ok(alert::Alerts { alerts })
    }

    fn acls(&mut self, given: &model::Acls) -> Checked<acl::Acls> {
        let mut all = acl::Acls::default();
        for (id, role) in &given.roles {
            let at = self.record_origin(Section::Acls, id, &["acls", "roles", id])?;
            let mut permissions = Vec::new();
            for (index, permission) in role.permissions.iter().enumerate() {
                let scope = match (&permission.id, &permission.xpath) {
                    (Some(id), None) => ("id".to_owned(), id.clone()),
                    (None, Some(xpath)) => ("xpath".to_owned(), xpath.clone()),
                    _ => {
                        let at = child_path(&at, &["permissions", &index.to_string()]);
                        return Err((at, "a permission needs either id or xpath".to_owned()));
                    }
                };
                let kind = Some(permission.kind.clone());
                permissions.push(acl::Permission { id: String::new(), kind, scope: Some(scope) });
            }
            all.roles.push(acl::Role { id: id.clone(), description: role.description.clone(), permissions });
        }
        for (key, given, members) in
            [("users", &given.users, &mut all.users), ("groups", &given.groups, &mut all.groups)]
        {
            for (id, roles) in given {
                // A user may have the name of a role.
                self.resolved
                    .origins
                    .entry((Section::Acls, id.clone()))
                    .or_insert_with(|| path(&["acls", key, id]));
                members.push(acl::Member { id: id.clone(), roles: roles.clone() });
            }
        }
        Ok(all)
    }
}

/// Adds the groups, clones and bundles of sections that the file does not have, without the members that it removes.
fn keep_unlisted(file: &ClusterFile, current: &Resources, all: &mut Resources) {
    let mut remaining: HashSet<String> =
        all.primitives.iter().map(|primitive| primitive.id.clone()).collect();
    if file.groups.is_none() {
        all.groups = current.groups.clone();
        all.groups.iter_mut().for_each(|group| group.member_ids.retain(|id| remaining.contains(id)));
        all.groups.retain(|group| !group.member_ids.is_empty());
    }
    remaining.extend(all.groups.iter().map(|group| group.id.clone()));
    if file.clones.is_none() {
        all.clones =
            current.clones.iter().filter(|clone| remaining.contains(&clone.member_id)).cloned().collect();
    }
    if file.bundles.is_none() {
        all.bundles = current.bundles.clone();
        all.bundles
            .iter_mut()
            .for_each(|bundle| drop(bundle.member_id.take_if(|id| !remaining.contains(id))));
    }
}
