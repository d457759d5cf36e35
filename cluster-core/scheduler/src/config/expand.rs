//! Adds entries to the resource tree: the instances of clones, and the resources that appear only in the status.

use super::definition::{Cloned, Outline, Reader};
use super::{Agent, Config, Definition, Kind, Origin, Resource, ResourceIdx, Values};
use crate::Input;
use rhapsody_xml::Element;
use smol_str::format_smolstr;
use std::sync::Arc;

impl Config {
    /// The error is the reason for ignoring a new resource with this id.
    pub(super) fn check_id_is_free(&self, id: &str) -> Result<(), &'static str> {
        match self.resource_or_instance(id) {
            Some(_) => Err("another resource has the same id"),
            None => Ok(()),
        }
    }

    /// Adds the resource and its descendants, with all instances of a clone.
    pub(super) fn instantiate(
        &mut self,
        outline: &Outline,
        parent: Option<ResourceIdx>,
        instance: Option<u32>,
        origin: Origin,
    ) -> ResourceIdx {
        let rsc = self.push(outline.definition.clone(), parent, instance, origin);
        for child in &outline.children {
            match outline.definition.as_clone().map(|clone| clone.max) {
                None => {
                    self.instantiate(child, Some(rsc), instance, origin);
                }
                // With `clone-max=0`, one removed instance is needed to match a history that is still active.
                Some(0) => {
                    self.instantiate(child, Some(rsc), Some(0), Origin::Removed);
                }
                Some(max) => {
                    for number in 0..max {
                        self.instantiate(child, Some(rsc), Some(number), Origin::Configured);
                    }
                }
            }
        }
        rsc
    }

    /// Adds one resource that is not inside a clone.
    pub(super) fn add_resource(
        &mut self,
        definition: Definition,
        parent: Option<ResourceIdx>,
        origin: Origin,
    ) -> ResourceIdx {
        self.push(Arc::new(definition), parent, None, origin)
    }

    /// Appends an entry, and registers it under its id and with its parent.
    fn push(
        &mut self,
        definition: Arc<Definition>,
        parent: Option<ResourceIdx>,
        instance: Option<u32>,
        origin: Origin,
    ) -> ResourceIdx {
        let rsc = ResourceIdx(self.resources.len() as u32);
        let name = &definition.name;
        let id = instance.map_or_else(|| name.clone(), |number| format_smolstr!("{name}:{number}"));
        self.resource_by_id.entry(id.clone()).or_insert(rsc);
        if instance.is_some() {
            self.first_instance.entry(name.clone()).or_insert(rsc);
        }
        match parent {
            Some(parent) => self.resources[parent.index()].children.push(rsc),
            None => self.top.push(rsc),
        }
        self.resources.push(Resource {
            id,
            definition,
            parent,
            children: Vec::new(),
            instance,
            origin,
            connects: None,
            container: None,
            contents: Vec::new(),
        });
        rsc
    }

    /// The resource with this id, unless making it the container of `rsc` would form a cycle.
    pub(super) fn find_container(&self, rsc: ResourceIdx, id: &str) -> Option<ResourceIdx> {
        let container = self.resource(id)?;
        let mut enclosing = std::iter::successors(Some(container), |&inner| self[inner].container);
        enclosing.all(|outer| outer != rsc).then_some(container)
    }

    pub(super) fn put_inside(&mut self, rsc: ResourceIdx, container: ResourceIdx) {
        self.resources[rsc.index()].container = Some(container);
        self.resources[container.index()].contents.push(rsc);
    }

    /// Adds a resource that appears only in the status section.
    pub(crate) fn add_removed(&mut self, input: &Input, history: Element) -> Option<ResourceIdx> {
        let doc = input.doc;
        let (id, agent) = (doc.attr(history, "id")?, Agent::of(doc, history)?);
        let mut reader = Reader::new(input, &self.settings, self.unfencing);
        let mut definition = reader.define(id, Kind::Primitive(agent), Values::default(), Cloned::No);
        definition.managed &= self.settings.stop_removed_resources;
        Some(self.add_resource(definition, None, Origin::Removed))
    }

    /// Links a removed resource with the container that its history names, and a connection with its node.
    pub(crate) fn link_removed(&mut self, rsc: ResourceIdx, container_id: Option<&str>) {
        if self[rsc].container.is_none()
            && let Some(container) = container_id.and_then(|id| self.find_container(rsc, id))
        {
            self.put_inside(rsc, container);
        }
        if self[rsc].is_remote_connection()
            && let Some(node) = self.node(&self[rsc].id).filter(|&node| self[node].is_remote())
        {
            self.link_connection(node, rsc);
        }
    }

    /// Adds one instance to a clone that is found active more often than it has instances.
    pub(crate) fn add_surplus_instance(&mut self, clone: ResourceIdx) -> Option<ResourceIdx> {
        let outline = self.outline_of(*self[clone].children.first()?);
        let number = self[clone].children.len() as u32;
        Some(self.instantiate(&outline, Some(clone), Some(number), Origin::Removed))
    }

    fn outline_of(&self, rsc: ResourceIdx) -> Outline {
        let children = self[rsc].children.iter().map(|&child| self.outline_of(child)).collect();
        Outline { definition: self[rsc].definition.clone(), children }
    }
}
