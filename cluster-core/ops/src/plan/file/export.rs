//! Writes the configuration of a CIB as a cluster file.

use super::model::{self, ClusterFile, DefaultSet, Defaults};
use super::operations::{self, Agents};
use super::value::{Flag, Reference, Setting, Settings, Text};
use super::{Source, constraints, expressible, write};
use crate::configuration::{self, Configuration};
use crate::dto::nvset::Nvset;
use crate::dto::resources::{Primitive, Resources};
use crate::plan::resources::is_device;
use crate::plan::{Cause, hidden, operator, sections};
use crate::property::config::READONLY;
use crate::stonith::level::Target;
use crate::work::Env;
use crate::{acl, alert, defaults};
use indexmap::{IndexMap, IndexSet};
use rhapsody_cib::Cib;
use std::collections::HashSet;

/// A cluster file that was exported from a CIB.
pub struct Export {
    pub text: String,
    /// The operators' state that the file leaves out, such as `standby=on of n1`.
    pub left_out: Vec<String>,
}

/// Secrets become references unless `with_secrets`. The error lists what the file cannot express.
pub fn export(cib: &Cib, env: &Env<'_>, with_secrets: bool) -> Result<Export, Vec<String>> {
    let missing = expressible::missing(cib);
    if !missing.is_empty() {
        return Err(missing);
    }
    let mut configuration =
        configuration::read(cib, env).map_err(|_| vec!["an unreadable configuration".to_owned()])?;
    let left_out = operator::leave_out(&mut configuration, &Configuration::default());
    let mut exporter = Exporter { agents: Agents::new(env), with_secrets, variables: HashSet::new() };
    let text = write::toml(&exporter.file(&configuration));
    let missing = verify(&text, &configuration, cib, env);
    if missing.is_empty() { Ok(Export { text, left_out }) } else { Err(missing) }
}

/// Reads the text back. It must describe `current`, and the planner must be able to create that.
fn verify(text: &str, current: &Configuration, cib: &Cib, env: &Env<'_>) -> Vec<String> {
    let empty = Configuration { nodes: current.nodes.clone(), ..Configuration::default() };
    let impossible = sections::between(&empty, current).impossible;
    if !impossible.is_empty() {
        return impossible.into_iter().map(|(_, text)| text).collect();
    }
    let resolved = Source::parse(text).and_then(|source| {
        source.resolve(current, cib, env, &|_| Ok(None)).map_err(|refusal| match refusal.cause {
            Cause::Impossible(text) => format!("{}: {text}", refusal.place.unwrap_or_default()),
            Cause::Failed(step) | Cause::NoProgress(step) => step.subject.to_string(),
        })
    });
    let difference = match resolved {
        Ok(resolved) => sections::between(current, &resolved.configuration),
        Err(problem) => return vec![problem],
    };
    let subjects = difference.steps.iter().map(|step| format!("a part of {}", step.subject));
    let problems: IndexSet<String> =
        difference.impossible.into_iter().map(|(_, text)| text).chain(subjects).collect();
    problems.into_iter().collect()
}

struct Exporter<'a> {
    agents: Agents<'a>,
    with_secrets: bool,
    /// The names of the environment variables that the export has used so far.
    variables: HashSet<String>,
}

/// Sorted by id, so that a change of the cluster is a small change of the file.
fn sorted<'a, T: 'a>(
    all: impl IntoIterator<Item = &'a T>,
    id: fn(&T) -> &String,
) -> impl Iterator<Item = &'a T> {
    let mut all: Vec<&T> = all.into_iter().collect();
    all.sort_by_key(|object| id(object));
    all.into_iter()
}

impl Exporter<'_> {
    fn file(&mut self, all: &Configuration) -> ClusterFile {
        let mut file = ClusterFile { complete: true, ..ClusterFile::default() };
        file.properties = all.properties.as_ref().map(|section| self.settings("property", &section.nvsets));
        file.properties.iter_mut().for_each(|all| all.retain(|name, _| !READONLY.contains(&name.as_str())));
        file.resource_defaults =
            all.resource_defaults.as_ref().map(|section| self.defaults("rsc_defaults", section));
        file.operation_defaults =
            all.operation_defaults.as_ref().map(|section| self.defaults("op_defaults", section));
        let nodes = sorted(all.nodes.iter().flat_map(|all| &all.nodes), |node| &node.uname).map(|node| {
            let attributes = self.settings(&node.uname, &node.instance_attributes);
            let utilization = self.settings(&node.uname, &node.utilization);
            (node.uname.clone(), model::Node { attributes, utilization, ..Default::default() })
        });
        file.nodes = Some(nodes.collect());
        if let Some(resources) = &all.resources {
            self.resources(&mut file, resources);
        }
        file.fencing_levels = all.fencing_levels.as_ref().map(levels);
        let tags = sorted(all.tags.iter().flat_map(|all| &all.tags), |tag| &tag.id);
        file.tags = Some(tags.map(|tag| (tag.id.clone(), tag.idref_list.clone())).collect());
        file.constraints = all.constraints.as_ref().map(constraints::export);
        let alerts = sorted(all.alerts.iter().flat_map(|all| &all.alerts), |alert| &alert.id);
        file.alerts = Some(alerts.map(|alert| (alert.id.clone(), self.alert(alert))).collect());
        file.acls = all.acls.as_ref().map(acls);
        file
    }

    /// Converts one value. Unless secrets are exported, a secret becomes a reference to a new environment variable.
    fn setting(&mut self, owner: &str, name: &str, value: &str) -> Setting {
        if self.with_secrets || hidden::shown(name, value).is_none() {
            return Setting::Plain(Text(value.to_owned()));
        }
        let default_name = if name.is_empty() { owner.to_owned() } else { format!("{owner}_{name}") };
        let mut variable =
            default_name.to_ascii_uppercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_");
        // `a-b` and `a_b` must not share a password.
        while !self.variables.insert(variable.clone()) {
            variable.push('_');
        }
        Setting::Secret(Reference::Env(variable))
    }

    fn settings(&mut self, owner: &str, sets: &[Nvset]) -> Settings {
        let pairs = sorted(sets.iter().flat_map(|set| &set.nvpairs), |pair| &pair.name);
        pairs.map(|pair| (pair.name.clone(), self.setting(owner, &pair.name, &pair.value))).collect()
    }

    fn defaults(&mut self, element: &str, all: &defaults::Defaults) -> Defaults {
        let sets = &all.meta_attributes;
        if sets.len() <= 1 && sets.iter().all(|set| set.rule.is_none() && set.options.is_empty()) {
            return Defaults::Plain(self.settings(element, sets));
        }
        // The first set without an id gets the usual one.
        let default_id = format!("{element}-meta_attributes");
        let set = |set: &Nvset| DefaultSet {
            id: Some(set.id.clone()).filter(|id| *id != default_id),
            score: set.options.get("score").cloned().map(Text),
            rule: set.rule.as_ref().map(|rule| rule.as_string.clone()),
            meta: self.settings(&set.id, std::slice::from_ref(set)),
        };
        Defaults::Sets(sets.iter().map(set).collect())
    }

    fn resources(&mut self, file: &mut ClusterFile, all: &Resources) {
        for source in sorted(&all.primitives, |source| &source.id) {
            let section = if is_device(source) { &mut file.fence_devices } else { &mut file.resources };
            section.get_or_insert_default().insert(source.id.clone(), self.primitive(source));
        }
        for source in sorted(&all.groups, |source| &source.id) {
            let (description, meta) =
                (source.description.clone(), self.settings(&source.id, &source.meta_attributes));
            let group = model::Group { members: source.member_ids.clone(), description, meta };
            file.groups.get_or_insert_default().insert(source.id.clone(), group);
        }
        for source in sorted(&all.clones, |source| &source.id) {
            let (description, meta) =
                (source.description.clone(), self.settings(&source.id, &source.meta_attributes));
            let clone = model::Clone { resource: source.member_id.clone(), description, meta };
            file.clones.get_or_insert_default().insert(source.id.clone(), clone);
        }
        for source in sorted(&all.bundles, |source| &source.id).cloned() {
            let bundle = model::Bundle {
                kind: source.container_type.unwrap_or_default(),
                resource: source.member_id,
                description: source.description,
                container: source.container_options.unwrap_or_default(),
                network: source.network,
                port_mappings: source.port_mappings,
                storage_mappings: source.storage_mappings,
                meta: self.settings(&source.id, &source.meta_attributes),
            };
            file.bundles.get_or_insert_default().insert(source.id, bundle);
        }
    }

    fn primitive(&mut self, source: &Primitive) -> model::Resource {
        let implied = self.agents.implied(&source.agent_name);
        let (operations, has_defaults) = operations::listed(source, &implied);
        let mut meta = self.settings(&source.id, &source.meta_attributes);
        if implied.provides_unfencing {
            meta.shift_remove("provides");
        }
        model::Resource {
            agent: if is_device(source) {
                source.agent_name.kind.clone()
            } else {
                source.agent_name.to_string()
            },
            description: source.description.clone(),
            parameters: self.settings(&source.id, &source.instance_attributes),
            meta,
            operations,
            default_operations: (!has_defaults).then_some(Flag(false)),
            utilization: self.settings(&source.id, &source.utilization),
        }
    }

    fn alert(&mut self, alert: &alert::Alert) -> model::Alert {
        let default_id = format!("{}-recipient", alert.id);
        let recipient = |source: &alert::Recipient| {
            let value = self.setting(&source.id, "", &source.value);
            let needs_id =
                matches!(value, Setting::Secret(_)) || !constraints::is_generated(&source.id, &default_id);
            model::Recipient {
                id: needs_id.then(|| source.id.clone()),
                value,
                description: source.description.clone(),
                parameters: self.settings(&source.id, &source.instance_attributes),
                meta: self.settings(&source.id, &source.meta_attributes),
            }
        };
        model::Alert {
            recipients: alert.recipients.iter().map(recipient).collect(),
            path: alert.path.clone(),
            description: alert.description.clone(),
            parameters: self.settings(&alert.id, &alert.instance_attributes),
            meta: self.settings(&alert.id, &alert.meta_attributes),
        }
    }
}

fn levels(all: &crate::dto::levels::Levels) -> Vec<model::Level> {
    let mut all = sections::level_requests(all);
    all.sort_by_cached_key(|request| {
        (sections::level_name("", &request.target, &[]), request.level.clone(), request.devices.clone())
    });
    let level = |request: crate::stonith::level::AddRequest| {
        let level = model::Level {
            level: request.level.parse().unwrap_or(0),
            devices: request.devices,
            ..Default::default()
        };
        match request.target {
            Target::Node(name) => model::Level { node: Some(Text(name)), ..level },
            Target::Pattern(pattern) => model::Level { node_pattern: Some(pattern), ..level },
            Target::Attribute(name, value) => {
                model::Level { node_attribute: Some(format!("{name}={value}")), ..level }
            }
        }
    };
    all.into_iter().map(level).collect()
}

fn acls(all: &acl::Acls) -> model::Acls {
    let permission = |entry: &acl::Permission| {
        let scope =
            |name: &str| entry.scope.clone().filter(|(scope, _)| scope == name).map(|(_, value)| value);
        model::Permission {
            kind: entry.kind.clone().unwrap_or_default(),
            id: scope("id"),
            xpath: scope("xpath"),
        }
    };
    let role = |entry: &acl::Role| {
        let permissions = entry.permissions.iter().map(permission).collect();
        (entry.id.clone(), model::Role { description: entry.description.clone(), permissions })
    };
    let members = |all: &[acl::Member]| -> IndexMap<String, Vec<String>> {
        sorted(all, |entry| &entry.id).map(|entry| (entry.id.clone(), entry.roles.clone())).collect()
    };
    model::Acls {
        roles: sorted(&all.roles, |entry| &entry.id).map(role).collect(),
        users: members(&all.users),
        groups: members(&all.groups),
    }
}
