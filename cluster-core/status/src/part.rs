//! Filters a status by node or resource (`crm_mon --node`, `--resource`).

use crate::types::{Bundle, Clone_, Entry, Group, Instance, Resource, Status};

/// The requested ids.
struct Filter(Vec<String>);

impl Filter {
    fn has(&self, id: &str) -> bool {
        self.0.iter().any(|requested| requested == id)
    }

    /// Matches the printed id, the instance's id, or the instance's id without its number.
    fn matches_instance(&self, id: &str, instance: &str) -> bool {
        let number = instance.rsplit_once(':').filter(|(_, n)| n.bytes().all(|b| b.is_ascii_digit()));
        self.has(id) || self.has(instance) || number.is_some_and(|(base, _)| self.has(base))
    }

    fn matches_resource(&self, rsc: &Resource) -> bool {
        self.matches_instance(&rsc.id, &rsc.instance)
    }
}

impl Status {
    /// A copy that has only the entries for this node and this resource. Either name may be a tag.
    pub fn part(&self, node: Option<&str>, resource: Option<&str>) -> Status {
        let mut filtered = self.clone();
        if node.is_none() && resource.is_none() {
            return filtered;
        }
        filtered.is_part = true;
        filtered.all_nodes.clone_from(&self.nodes);
        let filter_for =
            |name: &str| Filter(self.tags.get(name).cloned().unwrap_or_else(|| vec![name.to_owned()]));
        if let Some(filter) = resource.map(filter_for) {
            filtered.retain_resources(&filter);
        }
        if let Some(filter) = node.map(filter_for) {
            filtered.retain_nodes(&filter);
        }
        filtered
    }

    fn retain_resources(&mut self, filter: &Filter) {
        self.resources.retain_mut(|entry| retain_by_id(entry, filter));
        // The history of a clone or bundle is shown in full, whichever instance was requested.
        let mut shown_ids = Vec::new();
        for entry in &self.resources {
            match entry {
                Entry::Clone(clone) => shown_ids.push(clone.child.clone()),
                Entry::Bundle(bundle) => shown_ids.extend(bundle.parts.iter().cloned()),
                Entry::Resource(_) | Entry::Group(_) => {}
            }
            shown_ids.extend(entry.primitives().into_iter().flat_map(|r| [r.id.clone(), r.instance.clone()]));
        }
        let is_shown = |id: &str| {
            let base = id.rsplit_once(':').map_or(id, |(base, _)| base);
            shown_ids.iter().any(|shown| shown == id || shown == base)
        };
        for history in &mut self.node_history {
            history.resources.retain(|r| is_shown(&r.id));
        }
        // Failures are kept only for the resources that were named directly.
        self.failures.retain(|failure| {
            let suffix = format!("_{}_{}", failure.task, failure.interval_ms);
            let key = failure.op_key.as_deref().unwrap_or(&failure.id);
            key.strip_suffix(&suffix).is_some_and(|id| filter.matches_instance(id, id))
        });
        self.bans.retain(|ban| filter.has(&ban.resource));
    }

    fn retain_nodes(&mut self, filter: &Filter) {
        let selected = self.nodes.iter().filter(|n| filter.has(&n.name) || filter.has(&n.id));
        let names: Vec<String> = selected.map(|n| n.name.clone()).collect();
        let is_selected = |name: &str| names.iter().any(|n| n == name);
        self.nodes.retain(|n| is_selected(&n.name));
        self.node_attributes.retain(|n| is_selected(&n.node));
        self.node_history.retain(|n| is_selected(&n.node));
        self.failures.retain(|f| is_selected(&f.node));
        self.resources.retain_mut(|entry| retain_by_node(entry, &is_selected));
    }
}

/// Removes the members that the filter does not select. Returns whether anything of the entry is left.
fn retain_by_id(entry: &mut Entry, filter: &Filter) -> bool {
    match entry {
        Entry::Resource(rsc) => filter.matches_resource(rsc),
        Entry::Group(group) => retain_in_group(group, filter),
        Entry::Clone(clone) => retain_in_clone(clone, filter),
        Entry::Bundle(bundle) => retain_in_bundle(bundle, filter),
    }
}

fn retain_in_group(group: &mut Group, filter: &Filter) -> bool {
    if !filter.matches_instance(&group.id, &group.id) {
        group.members.retain(|member| filter.matches_resource(member));
    }
    !group.members.is_empty()
}

fn retain_in_clone(clone: &mut Clone_, filter: &Filter) -> bool {
    if !filter.has(&clone.id) && !filter.has(&clone.child) {
        clone.instances.retain_mut(|instance| match instance {
            Instance::Resource(rsc) => filter.matches_resource(rsc),
            Instance::Group(group) => retain_in_group(group, filter),
        });
    }
    !clone.instances.is_empty()
}

fn retain_in_bundle(bundle: &mut Bundle, filter: &Filter) -> bool {
    if !filter.has(&bundle.id) {
        bundle.is_part = true;
        for replica in &mut bundle.replicas {
            for primitive in
                [&mut replica.ip, &mut replica.child, &mut replica.container, &mut replica.connection]
            {
                *primitive = primitive.take().filter(|primitive| filter.matches_resource(primitive));
            }
        }
        bundle.replicas.retain(|replica| replica.parts().next().is_some());
    }
    !bundle.replicas.is_empty()
}

/// Whether the resource is active on a selected node, or is not active at all.
fn is_relevant(rsc: &Resource, is_selected: &impl Fn(&str) -> bool) -> bool {
    rsc.nodes.is_empty() || rsc.nodes.iter().any(|n| is_selected(&n.name))
}

fn is_group_relevant(group: &Group, is_selected: &impl Fn(&str) -> bool) -> bool {
    let mut nodes = group.members.iter().flat_map(|m| &m.nodes).peekable();
    nodes.peek().is_none() || nodes.any(|n| is_selected(&n.name))
}

/// Removes the instances and replicas that are active only on other nodes. Returns whether the entry is still shown.
fn retain_by_node(entry: &mut Entry, is_selected: &impl Fn(&str) -> bool) -> bool {
    match entry {
        Entry::Resource(rsc) => is_relevant(rsc, is_selected),
        Entry::Group(group) => is_group_relevant(group, is_selected),
        Entry::Clone(clone) => {
            clone.instances.retain(|instance| match instance {
                Instance::Resource(rsc) => is_relevant(rsc, is_selected),
                Instance::Group(group) => is_group_relevant(group, is_selected),
            });
            clone.stopped_on.retain(|(name, _)| is_selected(name));
            !clone.instances.is_empty()
        }
        Entry::Bundle(bundle) => {
            bundle
                .replicas
                .retain(|r| r.container.as_ref().is_none_or(|container| is_relevant(container, is_selected)));
            !bundle.replicas.is_empty()
        }
    }
}
