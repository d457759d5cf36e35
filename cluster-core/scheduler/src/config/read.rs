//! Reads the sections of `<configuration>` into a [`Config`], in the order in which they depend on each other.

use super::definition::{Cloned, Outline, Parent, Reader};
use super::{Config, Origin, Settings, Values, bundle, node, ticket};
use crate::{Input, Issue};
use rhapsody_xml::Element;
use rustc_hash::FxHashMap;
use smol_str::SmolStr;
use std::cmp::Reverse;

/// Other programs match this text, so it must not change.
const NO_FENCE_DEVICE: &str = "No resource will start: fencing is enabled, but there is no fence device. \
    Add one, or set fencing-enabled=false.";

impl Config {
    /// Reads the `<configuration>` section. Invalid elements are left out and reported in [`Config::issues`].
    pub fn read(input: &Input) -> Config {
        input.upgraded(Config::read_upgraded)
    }

    fn read_upgraded(input: &Input) -> Config {
        let mut issues = Vec::new();
        let settings = Settings::read(input, &mut issues);
        let nodes = node::read(input, &settings, &mut issues);
        let unfencing = settings.fencing && mentions_unfencing(input);
        let mut config = Config { settings: settings.clone(), nodes, unfencing, ..Config::default() };

        let mut reader = Reader { issues, ..Reader::new(input, &settings, unfencing) };
        reader.templates = templates(input);
        let guests = if settings.remote_nodes { config.add_remote_nodes(&mut reader) } else { Vec::new() };
        config.add_configured_resources(&mut reader);
        for guest in guests {
            config.add_guest_connection(&mut reader, guest);
        }
        let resources = &config.resources;
        config.top.sort_by_key(|rsc| Reverse(resources[rsc.index()].priority));
        if settings.remote_nodes {
            config.add_removed_nodes(input);
        }

        let mut issues = reader.issues;
        config.link_containers(&mut issues);
        config.number_nodes();
        config.link_connections();
        config.read_tags(input);
        config.collect_template_users(input);
        config.detect_fence_devices(input, &mut issues);
        config.ticket_dependencies = ticket::read(input, &config, &mut issues);
        config.issues = issues;
        config
    }

    fn add_configured_resources(&mut self, reader: &mut Reader) {
        let input = reader.input;
        let parent = Parent { meta: &Values::default(), cloned: Cloned::No };
        for element in input.entries("resources") {
            // Each bundle adds nodes.
            reader.node_count = self.nodes.len() as u32;
            match input.doc.name(element) {
                "primitive" | "group" | "clone" => {
                    if let Some(outline) = reader.outline(element, parent) {
                        self.add_outline(reader, &outline);
                    }
                }
                "bundle" => bundle::add(self, reader, element),
                _ => {}
            }
        }
    }

    fn add_outline(&mut self, reader: &mut Reader, outline: &Outline) {
        let id = &outline.definition.name;
        if let Err(why) = self.check_id_is_free(id) {
            reader.report_ignored(id, why);
            return;
        }
        self.instantiate(outline, None, None, Origin::Configured);
    }

    /// Puts each primitive inside the resource that its `container` meta-attribute names.
    fn link_containers(&mut self, issues: &mut Vec<Issue>) {
        for rsc in self.resource_indices() {
            let resource = &self[rsc];
            if !resource.is_primitive() || resource.container.is_some() {
                continue;
            }
            let Some(name) = resource.meta("container") else { continue };
            match self.find_container(rsc, name) {
                Some(container) => self.put_inside(rsc, container),
                None => {
                    let id = &resource.name;
                    let text = format!(
                        "The container of '{id}' is ignored: '{name}' is not a resource that can hold it"
                    );
                    issues.push(Issue::error(id, text));
                }
            }
        }
    }

    fn read_tags(&mut self, input: &Input) {
        let doc = input.doc;
        for tag in input.entries("tags") {
            let Some(id) = doc.attr(tag, "id") else { continue };
            let tagged_ids = doc.children_named(tag, "obj_ref").filter_map(|e| doc.attr(e, "id"));
            self.tags.entry(id.into()).or_default().extend(tagged_ids.map(SmolStr::new));
        }
    }

    fn collect_template_users(&mut self, input: &Input) {
        let doc = input.doc;
        for template in input.entries("resources").filter(|&e| doc.name(e) == "template") {
            self.templates.extend(doc.attr(template, "id").map(|id| (id.into(), Vec::new())));
        }
        // A cloned primitive is listed once, not for each instance.
        for resource in self.resources.iter().filter(|rsc| matches!(rsc.instance, None | Some(0))) {
            if let Some(id) = resource.template.and_then(|template| doc.attr(template, "id")) {
                self.templates.entry(id.into()).or_default().push(resource.name.clone());
            }
        }
    }

    /// Sets `has_fence_device`, and reports an error if fencing is enabled but impossible.
    fn detect_fence_devices(&mut self, input: &Input, issues: &mut Vec<Issue>) {
        self.has_fence_device = self.resources.iter().any(|rsc| rsc.is_fence_device());
        if self.settings.fencing && !self.can_fence() {
            issues.push(Issue { id: None, is_error: true, text: NO_FENCE_DEVICE.to_owned() });
            // A deleted device counts until its history is gone, or it could not even be stopped.
            let mut histories = input.status("node_state").flat_map(|node| input.histories(node));
            self.has_fence_device =
                histories.any(|history| input.doc.attr(history, "class") == Some("stonith"));
        }
    }
}

/// The `<template>` elements by id.
fn templates<'a>(input: &Input<'a>) -> FxHashMap<&'a str, Element> {
    let doc = input.doc;
    let elements = input.entries("resources").filter(|&e| doc.name(e) == "template");
    elements.filter_map(|e| Some((doc.attr(e, "id")?, e))).collect()
}

/// Whether any resource, or `rsc_defaults`, sets `provides` or `requires` to `unfencing`.
fn mentions_unfencing(input: &Input) -> bool {
    let doc = input.doc;
    let sections = ["resources", "rsc_defaults"].into_iter().filter_map(|name| input.section(name));
    sections.flat_map(|section| doc.descendants(section)).any(|e| {
        doc.name(e) == "nvpair"
            && doc.attr(e, "value") == Some("unfencing")
            && matches!(doc.attr(e, "name"), Some("provides" | "requires"))
    })
}
