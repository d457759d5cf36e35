//! Matches each history with a primitive. Instances of an anonymous clone are recorded without a number, so they are
//! numbered here in the order in which they are found active.

use super::builder::StateBuilder;
use super::failures::without_instance;
use crate::config::{NodeIdx, ResourceIdx};
use rhapsody_xml::Element;

/// The resource that a history belongs to.
#[derive(Clone, Copy)]
pub(super) enum Owner {
    Primitive(ResourceIdx),
    /// Some instance of `clone`; `first` is the primitive in its first instance.
    Anonymous {
        clone: ResourceIdx,
        first: ResourceIdx,
    },
}

impl Owner {
    /// A primitive with the same configuration as the owner.
    pub fn representative(self) -> ResourceIdx {
        match self {
            Owner::Primitive(primitive) | Owner::Anonymous { first: primitive, .. } => primitive,
        }
    }
}

impl StateBuilder<'_> {
    /// Adds a removed resource if the configuration has none for the history.
    pub fn owner(&mut self, node: NodeIdx, history: Element, id: &str) -> Option<Owner> {
        let config = &self.config;
        let name = without_instance(id);
        let first = config.resource_or_instance(name).filter(|&rsc| config[rsc].is_primitive());
        if let Some(first) = first.filter(|&first| !config[first].unique)
            && let Some((clone, _)) = config.clone_of(first)
        {
            let replica = config[node].reserved_for.filter(|&primitive| config[primitive].name == name);
            return Some(replica.map_or(Owner::Anonymous { clone, first }, Owner::Primitive));
        }
        let exact = if name == id { first.filter(|&rsc| config[rsc].id == id) } else { config.resource(id) };
        match exact.or_else(|| config.resource(id)) {
            Some(rsc) if config[rsc].is_primitive() => Some(Owner::Primitive(rsc)),
            // The history is of a primitive, but its id belongs to a group or a clone.
            Some(_) => {
                let removed = config.top.iter().rev().take_while(|&&rsc| config[rsc].is_removed());
                let removed = removed.copied().find(|&rsc| config[rsc].id == id);
                removed.or_else(|| self.add_removed(history)).map(Owner::Primitive)
            }
            None => self.add_removed(history).map(Owner::Primitive),
        }
    }

    fn add_removed(&mut self, history: Element) -> Option<ResourceIdx> {
        let primitive = self.config.add_removed(self.input, history);
        self.add_missing_states();
        primitive
    }

    /// The instance that is already active on the node, else the first idle one, else an additional one.
    pub fn instance(&mut self, clone: ResourceIdx, first: ResourceIdx, node: NodeIdx) -> ResourceIdx {
        let (config, observed) = (&self.config, &self.observed);
        let first_instance = config[clone].children[0];
        // All instances have the same layout.
        let offset = first.0 - first_instance.0;
        let primitive_in = |instance: ResourceIdx| ResourceIdx(instance.0 + offset);
        let location = |instance: ResourceIdx| {
            let members = config[instance].children.iter().copied().chain([instance]);
            members.into_iter().find_map(|primitive| observed[primitive].active.first().copied())
        };
        let instances = || config[clone].children.iter().copied();
        let mut active_here = instances().filter(|&instance| location(instance) == Some(node)).peekable();
        let chosen = if active_here.peek().is_some() {
            // An old history may have the same primitive active twice on a node, under different numbers.
            active_here.find(|&instance| observed[primitive_in(instance)].active.is_empty())
        } else {
            // An instance that needs no fencing starts elsewhere at once, if there is room, and its number must be
            // free for that.
            let is_lost =
                (!observed[node].online || observed[node].is_unclean()) && config[node].container.is_none();
            let is_everywhere =
                config[clone].as_clone().is_some_and(|clone| clone.max as usize == config.nodes.len());
            let needs_surplus_instance = is_lost && !config[first].needs_fencing() && !is_everywhere;
            let is_idle = |&instance: &ResourceIdx| {
                location(instance).is_none() && !observed[primitive_in(instance)].blocked
            };
            instances()
                .filter(is_idle)
                .find(|&instance| !needs_surplus_instance || config[instance].is_removed())
        };
        let chosen = chosen.or_else(|| self.config.add_surplus_instance(clone)).unwrap_or(first_instance);
        self.add_missing_states();
        primitive_in(chosen)
    }
}
