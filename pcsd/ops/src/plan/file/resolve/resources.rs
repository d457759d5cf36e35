//! Resolves fence devices, resources, groups, clones and bundles.

use super::settings::{push_pair, sets_or_empty, value_in};
use super::{Checked, Resolver};
use crate::dto::resources::{self as dto, Agent, Op, Primitive, Resources};
use crate::plan::Section;
use crate::plan::file::model::{self, ClusterFile};
use crate::plan::file::operations::{self, Implied};
use crate::plan::file::place::{FieldError, child_path};
use crate::plan::resources::{by_id, is_device};
use rhapsody_agents_catalog::AgentName;
use std::collections::{HashMap, HashSet};

impl Resolver<'_> {
    pub(super) fn resources(&mut self) -> Checked<Resources> {
        let no_resources = Resources::default();
        let current = self.current.resources.as_ref().unwrap_or(&no_resources);
        let primitives = self.primitives(&current.primitives)?;
        let groups = self.groups(&current.groups)?;
        let clones = self.clones(&current.clones)?;
        let bundles = self.bundles(&current.bundles, &primitives)?;
        let mut resources = Resources { primitives, clones, groups, bundles };
        if !self.file.complete {
            keep_unlisted(self.file, current, &mut resources);
        }
        Ok(resources)
    }

    /// Resolves the fence devices, and then the other primitives.
    fn primitives(&mut self, current: &[Primitive]) -> Checked<Vec<Primitive>> {
        let file = self.file;
        let old = by_id(current, |old| &old.id);
        let mut primitives = Vec::new();
        for (section, key, given) in [
            (Section::FenceDevices, "fence_devices", &file.fence_devices),
            (Section::Resources, "resources", &file.resources),
        ] {
            for (id, resource) in given.iter().flatten() {
                let at = self.record_origin(section, id, &[key, id])?;
                primitives.push(self.primitive(&at, section, id, resource, old.get(id).copied())?);
            }
            // A section that the file does not have stays as it is.
            if given.is_none() && !file.complete {
                let holds_devices = section == Section::FenceDevices;
                primitives.extend(current.iter().filter(|old| is_device(old) == holds_devices).cloned());
            }
        }
        Ok(primitives)
    }

    fn primitive(
        &mut self,
        at: &[String],
        section: Section,
        id: &str,
        given: &model::Resource,
        old: Option<&Primitive>,
    ) -> Checked<Primitive> {
        let agent_name = self
            .agent(section, &given.agent)
            .map_err(|problem| FieldError::new(child_path(at, &["agent"]), problem))?;
        let implied = self.implied.get(&agent_name);
        // With another agent, the primitive is replaced, and gets the implied settings of a new one.
        let surviving = old.filter(|old| old.agent_name == agent_name);

        let old_meta = sets_or_empty(old, |old| &old.meta_attributes);
        let mut meta_attributes = self.settings(at, Some("meta"), &given.meta, old_meta)?;
        if !given.meta.contains_key("provides")
            && let Some(provides) = implied_provides(&implied, surviving)
        {
            push_pair(&mut meta_attributes, "provides", provides);
        }
        let old_parameters = sets_or_empty(old, |old| &old.instance_attributes);
        let old_utilization = sets_or_empty(old, |old| &old.utilization);
        Ok(Primitive {
            id: id.to_owned(),
            agent_name,
            description: given.description.clone(),
            operations: operations::complete(
                &given.operations,
                default_operations(given, &implied, surviving),
            ),
            meta_attributes,
            instance_attributes: self.settings(at, Some("parameters"), &given.parameters, old_parameters)?,
            utilization: self.settings(at, Some("utilization"), &given.utilization, old_utilization)?,
        })
    }

    /// Resolves the `agent` field of a primitive in this section.
    fn agent(&self, section: Section, given: &str) -> Result<Agent, String> {
        let name = if section == Section::FenceDevices {
            AgentName::stonith(given)
        } else {
            let (name, _) =
                AgentName::find(given, || self.env.agents.installed()).map_err(|error| error.message)?;
            if name.is_stonith() {
                return Err("a fence device belongs in the section fence_devices".to_owned());
            }
            name
        };
        Ok(Agent { standard: name.standard, provider: name.provider, kind: name.kind })
    }

    fn groups(&mut self, current: &[dto::Group]) -> Checked<Vec<dto::Group>> {
        let file = self.file;
        let old = by_id(current, |old| &old.id);
        let mut group_of_member = HashMap::new();
        let mut groups = Vec::new();
        for (id, group) in file.groups.iter().flatten() {
            let at = self.record_origin(Section::Resources, id, &["groups", id])?;
            record_members(&mut group_of_member, id, &group.members)
                .map_err(|problem| FieldError::new(child_path(&at, &["members"]), problem))?;
            let old_meta = sets_or_empty(old.get(id).copied(), |old| &old.meta_attributes);
            groups.push(dto::Group {
                id: id.clone(),
                description: group.description.clone(),
                member_ids: group.members.clone(),
                meta_attributes: self.settings(&at, Some("meta"), &group.meta, old_meta)?,
                instance_attributes: Vec::new(),
            });
        }
        Ok(groups)
    }

    fn clones(&mut self, current: &[dto::Clone]) -> Checked<Vec<dto::Clone>> {
        let file = self.file;
        let old = by_id(current, |old| &old.id);
        let mut clones = Vec::new();
        for (id, clone) in file.clones.iter().flatten() {
            let at = self.record_origin(Section::Resources, id, &["clones", id])?;
            let old_meta = sets_or_empty(old.get(id).copied(), |old| &old.meta_attributes);
            clones.push(dto::Clone {
                id: id.clone(),
                description: clone.description.clone(),
                member_id: clone.resource.clone(),
                meta_attributes: self.settings(&at, Some("meta"), &clone.meta, old_meta)?,
                instance_attributes: Vec::new(),
            });
        }
        Ok(clones)
    }

    /// Resolves the bundles, whose resources must be among the resolved `primitives`.
    fn bundles(&mut self, current: &[dto::Bundle], primitives: &[Primitive]) -> Checked<Vec<dto::Bundle>> {
        let file = self.file;
        let mut bundles = Vec::new();
        for (id, bundle) in file.bundles.iter().flatten() {
            let at = self.record_origin(Section::Resources, id, &["bundles", id])?;
            if let Some(member) = &bundle.resource
                && !primitives.iter().any(|primitive| primitive.id == *member)
            {
                let problem = format!("there is no resource '{member}'");
                return Err(FieldError::new(child_path(&at, &["resource"]), problem));
            }
            let old_meta =
                sets_or_empty(current.iter().find(|old| old.id == *id), |old| &old.meta_attributes);
            bundles.push(dto::Bundle {
                id: id.clone(),
                description: bundle.description.clone(),
                member_id: bundle.resource.clone(),
                container_type: Some(bundle.kind.clone()),
                container_options: Some(bundle.container.clone()),
                network: bundle.network.clone(),
                port_mappings: bundle.port_mappings.clone(),
                storage_mappings: bundle.storage_mappings.clone(),
                meta_attributes: self.settings(&at, Some("meta"), &bundle.meta, old_meta)?,
                instance_attributes: Vec::new(),
            });
        }
        Ok(bundles)
    }
}

/// The operations for the actions that the file leaves out. `old` is the primitive in the cluster, if it survives.
fn default_operations<'a>(
    given: &model::Resource,
    implied: &'a Implied,
    old: Option<&'a Primitive>,
) -> &'a [Op] {
    if given.default_operations.is_some_and(|flag| !flag.0) {
        return &[];
    }
    match old {
        // Without the agent, default operations cannot be distinguished from the others, so all are kept.
        Some(old) if !implied.has_metadata => &old.operations,
        _ => &implied.operations,
    }
}

/// The value of the meta attribute `provides` if the file has none. `old` is as for [`default_operations`].
fn implied_provides<'a>(implied: &Implied, old: Option<&'a Primitive>) -> Option<&'a str> {
    match old {
        // `stonith create` adds `provides` by itself if the agent needs unfencing, so a file need not list it. An
        // existing device keeps what it has. It also does if the agent is missing here, and its needs are unknown.
        Some(old) if is_device(old) && (implied.provides_unfencing || !implied.has_metadata) => {
            value_in(&old.meta_attributes, "provides")
        }
        _ => implied.provides_unfencing.then_some("unfencing"),
    }
}

/// Records `group` as the group of each member. Refuses an empty group, and a member that already has a group.
fn record_members<'a>(
    group_of_member: &mut HashMap<&'a str, &'a str>,
    group: &'a str,
    members: &'a [String],
) -> Result<(), String> {
    if members.is_empty() {
        return Err("a group needs a member".to_owned());
    }
    for member in members {
        match group_of_member.insert(member.as_str(), group) {
            None => {}
            Some(first) if first == group => return Err(format!("'{member}' is in this group twice")),
            Some(first) => return Err(format!("'{member}' is in two groups, '{first}' and '{group}'")),
        }
    }
    Ok(())
}

/// Adds the groups, clones and bundles of sections that the file does not have, without the members that it removes.
fn keep_unlisted(file: &ClusterFile, current: &Resources, resolved: &mut Resources) {
    let mut remaining: HashSet<String> =
        resolved.primitives.iter().map(|primitive| primitive.id.clone()).collect();
    if file.groups.is_none() {
        resolved.groups = current.groups.clone();
        for group in &mut resolved.groups {
            group.member_ids.retain(|id| remaining.contains(id));
        }
        resolved.groups.retain(|group| !group.member_ids.is_empty());
    }
    remaining.extend(resolved.groups.iter().map(|group| group.id.clone()));
    if file.clones.is_none() {
        resolved.clones =
            current.clones.iter().filter(|clone| remaining.contains(&clone.member_id)).cloned().collect();
    }
    if file.bundles.is_none() {
        resolved.bundles = current.bundles.clone();
        for bundle in &mut resolved.bundles {
            bundle.member_id.take_if(|id| !remaining.contains(id));
        }
    }
}
