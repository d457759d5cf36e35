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
    let mut all =
        configuration::read(cib, env).map_err(|_| vec!["an unreadable configuration".to_owned()])?;
    let left_out = operator::leave_out(&mut all, &Configuration::default());
    let mut exporter = Exporter { agents: Agents::new(env), with_secrets, variables: HashSet::new() };
    let text = write::toml(&exporter.file(&all));
    let missing = verify(&text, &all, cib, env);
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
    let all: IndexSet<String> =
        difference.impossible.into_iter().map(|(_, text)| text).chain(subjects).collect();
    all.into_iter().collect()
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
        file.properties = all.properties.as_ref().map(|it| self.settings("property", &it.nvsets));
        file.properties.iter_mut().for_each(|all| all.retain(|name, _| !READONLY.contains(&name.as_str())));
        file.resource_defaults = all.resource_defaults.as_ref().map(|it| self.defaults("rsc_defaults", it));
        file.operation_defaults = all.operation_defaults.as_ref().map(|it| self.defaults("op_defaults", it));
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

    fn setting(&mut self, owner: &str, name: &str, value: &str) -> Setting {
        if self.with_secrets || hidden::shown(name, value).is_none() {
            return Setting::Plain(Text(value.to_owned()));
        }
        let usual = if name.is_empty() { owner.to_owned() } else { format!("{owner}_{name}") };
        let mut variable = usual.to_ascii_uppercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_");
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
        let usual = format!("{element}-meta_attributes");
        let set = |set: &Nvset| DefaultSet {
            id: Some(set.id.clone()).filter(|id| *id != usual),
            score: set.options.get("score").cloned().map(Text),
            rule: set.rule.as_ref().map(|rule| rule.as_string.clone()),
            meta: self.settings(&set.id, std::slice::from_ref(set)),
        };
        Defaults::Sets(sets.iter().map(set).collect())
    }

    fn resources(&mut self, file: &mut ClusterFile, all: &Resources) {
        for it in sorted(&all.primitives, |it| &it.id) {
            let section = if is_device(it) { &mut file.fence_devices } else { &mut file.resources };
            section.get_or_insert_default().insert(it.id.clone(), self.primitive(it));
        }
        for it in sorted(&all.groups, |it| &it.id) {
            let (description, meta) = (it.description.clone(), self.settings(&it.id, &it.meta_attributes));
            let group = model::Group { members: it.member_ids.clone(), description, meta };
            file.groups.get_or_insert_default().insert(it.id.clone(), group);
        }
        for it in sorted(&all.clones, |it| &it.id) {
            let (description, meta) = (it.description.clone(), self.settings(&it.id, &it.meta_attributes));
            let clone = model::Clone { resource: it.member_id.clone(), description, meta };
            file.clones.get_or_insert_default().insert(it.id.clone(), clone);
        }
        for it in sorted(&all.bundles, |it| &it.id).cloned() {
            let bundle = model::Bundle {
                kind: it.container_type.unwrap_or_default(),
                resource: it.member_id,
                description: it.description,
                container: it.container_options.unwrap_or_default(),
                network: it.network,
                port_mappings: it.port_mappings,
                storage_mappings: it.storage_mappings,
                meta: self.settings(&it.id, &it.meta_attributes),
            };
            file.bundles.get_or_insert_default().insert(it.id, bundle);
        }
    }

    fn primitive(&mut self, it: &Primitive) -> model::Resource {
        let implied = self.agents.implied(&it.agent_name);
        let (operations, has_defaults) = operations::listed(it, &implied);
        let mut meta = self.settings(&it.id, &it.meta_attributes);
        if implied.provides_unfencing {
            meta.shift_remove("provides");
        }
        model::Resource {
            agent: if is_device(it) { it.agent_name.kind.clone() } else { it.agent_name.to_string() },
            description: it.description.clone(),
            parameters: self.settings(&it.id, &it.instance_attributes),
            meta,
            operations,
            default_operations: (!has_defaults).then_some(Flag(false)),
            utilization: self.settings(&it.id, &it.utilization),
        }
    }

    fn alert(&mut self, alert: &alert::Alert) -> model::Alert {
        let usual = format!("{}-recipient", alert.id);
        let recipient = |it: &alert::Recipient| {
            let value = self.setting(&it.id, "", &it.value);
            let needs_id = matches!(value, Setting::Secret(_)) || !constraints::is_generated(&it.id, &usual);
            model::Recipient {
                id: needs_id.then(|| it.id.clone()),
                value,
                description: it.description.clone(),
                parameters: self.settings(&it.id, &it.instance_attributes),
                meta: self.settings(&it.id, &it.meta_attributes),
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
    all.sort_by_cached_key(|it| {
        (sections::level_name("", &it.target, &[]), it.level.clone(), it.devices.clone())
    });
    let level = |it: crate::stonith::level::AddRequest| {
        let level =
            model::Level { level: it.level.parse().unwrap_or(0), devices: it.devices, ..Default::default() };
        match it.target {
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
    let permission = |it: &acl::Permission| {
        let scope = |name: &str| it.scope.clone().filter(|(scope, _)| scope == name).map(|(_, value)| value);
        model::Permission {
            kind: it.kind.clone().unwrap_or_default(),
            id: scope("id"),
            xpath: scope("xpath"),
        }
    };
    let role = |it: &acl::Role| {
        let permissions = it.permissions.iter().map(permission).collect();
        (it.id.clone(), model::Role { description: it.description.clone(), permissions })
    };
    let members = |all: &[acl::Member]| -> IndexMap<String, Vec<String>> {
        sorted(all, |it| &it.id).map(|it| (it.id.clone(), it.roles.clone())).collect()
    };
    model::Acls {
        roles: sorted(&all.roles, |it| &it.id).map(role).collect(),
        users: members(&all.users),
        groups: members(&all.groups),
    }
}
