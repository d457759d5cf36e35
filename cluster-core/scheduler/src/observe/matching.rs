//! Matches each history with a unit. Instances of an anonymous clone are recorded without a number, so they are
//! numbered here in the order in which they are found active.

use super::failures::without_instance;
use super::tally::Tally;
use crate::config::{NodeIdx, ResourceIdx};
use rhapsody_xml::Element;

#[derive(Clone, Copy)]
pub(super) enum Owner {
    Unit(ResourceIdx),
    /// Some instance of `clone`; `first` is the unit in its first instance.
    Anonymous {
        clone: ResourceIdx,
        first: ResourceIdx,
    },
}

impl Owner {
    /// A unit with the same configuration as the owner.
    pub fn representative(self) -> ResourceIdx {
        match self {
            Owner::Unit(unit) | Owner::Anonymous { first: unit, .. } => unit,
        }
    }
}

impl Tally<'_> {
    /// Adds a removed resource if the configuration has none for the history.
    pub fn owner(&mut self, node: NodeIdx, history: Element, id: &str) -> Option<Owner> {
        let config = &self.config;
        let name = without_instance(id);
        let first = config.resource_or_instance(name).filter(|&rsc| config[rsc].is_unit());
        if let Some(first) = first.filter(|&first| !config[first].unique)
            && let Some((clone, _)) = config.clone_of(first)
        {
            let replica = config[node].reserved_for.filter(|&unit| config[unit].name == name);
            return Some(replica.map_or(Owner::Anonymous { clone, first }, Owner::Unit));
        }
        let exact = if name == id { first.filter(|&rsc| config[rsc].id == id) } else { config.resource(id) };
        match exact.or_else(|| config.resource(id)) {
            Some(rsc) if config[rsc].is_unit() => Some(Owner::Unit(rsc)),
            // The history is of a primitive, but its id belongs to a group or a clone.
            Some(_) => {
                let known = config.top.iter().rev().take_while(|&&rsc| config[rsc].is_removed());
                let known = known.copied().find(|&rsc| config[rsc].id == id);
                known.or_else(|| self.add_removed(history)).map(Owner::Unit)
            }
            None => self.add_removed(history).map(Owner::Unit),
        }
    }

    fn add_removed(&mut self, history: Element) -> Option<ResourceIdx> {
        let unit = self.config.add_removed(self.input, history);
        self.add_missing_states();
        unit
    }

    /// The instance that is already active on the node, else the first idle one, else an additional one.
    pub fn instance(&mut self, clone: ResourceIdx, first: ResourceIdx, node: NodeIdx) -> ResourceIdx {
        let (config, observed) = (&self.config, &self.observed);
        let first_instance = config[clone].children[0];
        // All instances have the same layout.
        let offset = first.0 - first_instance.0;
        let unit_in = |instance: ResourceIdx| ResourceIdx(instance.0 + offset);
        let location = |instance: ResourceIdx| {
            let members = config[instance].children.iter().copied().chain([instance]);
            members.into_iter().find_map(|unit| observed[unit].active.first().copied())
        };
        let instances = || config[clone].children.iter().copied();
        let mut here = instances().filter(|&instance| location(instance) == Some(node)).peekable();
        let chosen = if here.peek().is_some() {
            // An old history may have the same primitive active twice on a node, under different numbers.
            here.find(|&instance| observed[unit_in(instance)].active.is_empty())
        } else {
            // An instance that needs no fencing starts elsewhere at once, if there is room, and its number must be
            // free for that.
            let is_lost =
                (!observed[node].online || observed[node].is_unclean()) && config[node].container.is_none();
            let is_everywhere =
                config[clone].as_clone().is_some_and(|clone| clone.max as usize == config.nodes.len());
            let needs_surplus_instance = is_lost && !config[first].needs_fencing() && !is_everywhere;
            let is_idle = |&instance: &ResourceIdx| {
                location(instance).is_none() && !observed[unit_in(instance)].blocked
            };
            instances()
                .filter(is_idle)
                .find(|&instance| !needs_surplus_instance || config[instance].is_removed())
        };
        let chosen = chosen.or_else(|| self.config.add_surplus_instance(clone)).unwrap_or(first_instance);
        self.add_missing_states();
        unit_in(chosen)
    }
}
