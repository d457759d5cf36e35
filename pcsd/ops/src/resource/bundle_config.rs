//! `resource bundle create`, `update` and `reset`: write a bundle's settings. The checks are in `bundle_check`.

use super::bundle_check::{check_container, check_network, check_new_mappings, check_stays_accessible};
use super::create::{Attributes, pairs};
use super::meta_attributes::{self, NewSet};
use super::{bundle, tree};
use crate::work::{Stop, Work};
use crate::{ids, nvset, sections};
use rhapsody_reports::messages;
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const CONTAINER_TYPES: &[&str] = &["docker", "podman"];
/// The first schema with the `podman` element.
const PODMAN_SCHEMA: (u32, u32) = (3, 2);

/// The settings of a bundle. In an update, an empty value removes the option.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub bundle_id: String,
    /// `docker` or `podman`. It applies only to a new bundle.
    pub container_type: Option<String>,
    pub container_options: Attributes,
    pub network_options: Attributes,
    pub port_map_add: Vec<Attributes>,
    /// The ids of the port mappings to remove.
    pub port_map_remove: Vec<String>,
    pub storage_map_add: Vec<Attributes>,
    /// The ids of the storage mappings to remove.
    pub storage_map_remove: Vec<String>,
    pub meta_attributes: Attributes,
    /// Sets `target-role=Stopped` on a new or reset bundle.
    pub ensure_disabled: bool,
    /// Turns the errors that can be forced into warnings.
    pub force_options: bool,
}

/// Creates a bundle without a resource.
pub fn create(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    work.check_new_id(&request.bundle_id, "bundle name");
    let container_type = request.container_type.as_deref().unwrap_or_default();
    if CONTAINER_TYPES.contains(&container_type) {
        check_container(work, &request, None);
    } else {
        work.error(messages::invalid_option_value("container type", container_type, CONTAINER_TYPES));
    }
    check_network(work, &request, None);
    check_new_mappings(work, &request);
    work.check()?;
    warn_meta_not_validated(work, &request.meta_attributes);
    if container_type == "podman" {
        work.require_schema(PODMAN_SCHEMA);
    }
    let section = sections::make(&mut work.cib, "resources");
    let bundle = work.cib.append(section, "bundle");
    work.cib.set_attr(bundle, "id", &request.bundle_id);
    let container = work.cib.append(bundle, container_type);
    write_settings(&mut work.cib, bundle, container, &request);
    if !request.meta_attributes.is_empty() {
        let meta = pairs(&meta_with_target_role(&request));
        nvset::create_with_empty(&mut work.cib, bundle, "meta_attributes", None, &meta);
    } else if request.ensure_disabled {
        meta_attributes::disable(work, bundle);
    }
    Ok(())
}

/// Changes the given options of a bundle, and adds and removes mappings.
pub fn update(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let bundle = bundle::find(work, &request.bundle_id)?;
    let container = find_container(work, bundle)?;
    let network = work.cib.child(bundle, "network");
    check_container(work, &request, Some(container));
    check_network(work, &request, network);
    check_new_mappings(work, &request);
    check_stays_accessible(work, &request, bundle);
    let mut removed = PORT_MAPPING.find_all(work, bundle, &request.port_map_remove);
    removed.extend(STORAGE_MAPPING.find_all(work, bundle, &request.storage_map_remove));
    work.check()?;
    warn_meta_not_validated(work, &request.meta_attributes);
    set_options(&mut work.cib, container, &request.container_options);
    // Removals alone do not create a `network` element.
    if network.is_some() || request.network_options.values().any(|value| !value.is_empty()) {
        set_network_options(&mut work.cib, bundle, &request.network_options);
    }
    for mapping in removed {
        work.cib.remove(mapping);
    }
    add_mappings(&mut work.cib, bundle, &request);
    meta_attributes::update(work, bundle, &request.meta_attributes, NewSet::First);
    Ok(())
}

/// Replaces all settings of a bundle, and keeps its resource.
pub fn reset(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let bundle = bundle::find(work, &request.bundle_id)?;
    let container = find_container(work, bundle)?;
    check_container(work, &request, None);
    check_network(work, &request, None);
    check_new_mappings(work, &request);
    work.check()?;
    warn_meta_not_validated(work, &request.meta_attributes);
    clear_settings(&mut work.cib, bundle, container);
    write_settings(&mut work.cib, bundle, container, &request);
    meta_attributes::update(work, bundle, &meta_with_target_role(&request), NewSet::First);
    Ok(())
}

/// The bundle's `docker` or `podman` element. Ends the operation if it has another type of container.
fn find_container(work: &mut Work<'_>, bundle: Element) -> Result<Element, Stop> {
    let doc = &work.cib;
    let container = doc.children(bundle).find(|child| CONTAINER_TYPES.contains(&doc.name(*child)));
    let Some(container) = container else {
        let id = tree::id(doc, bundle);
        return work.stop(messages::resource_bundle_unsupported_container_type(&id, CONTAINER_TYPES));
    };
    Ok(container)
}

/// The request's meta attributes, with `target-role=Stopped` if it disables the bundle.
fn meta_with_target_role(request: &Request) -> Attributes {
    let mut meta = request.meta_attributes.clone();
    if request.ensure_disabled {
        meta_attributes::add_stopped_role(&mut meta);
    }
    meta
}

fn warn_meta_not_validated(work: &mut Work<'_>, meta: &Attributes) {
    if meta_attributes::sets_any(meta) {
        work.warning(messages::meta_attrs_not_validated_unsupported_type(&["bundle"]));
    }
}

/// Writes the container options, network and mappings of a new or reset bundle. The caller writes the meta
/// attributes.
fn write_settings(doc: &mut Document, bundle: Element, container: Element, request: &Request) {
    set_options(doc, container, &request.container_options);
    if !request.network_options.is_empty() {
        set_network_options(doc, bundle, &request.network_options);
    }
    add_mappings(doc, bundle, request);
}

/// Empties the elements that hold a bundle's settings, and leaves them in place.
fn clear_settings(doc: &mut Document, bundle: Element, container: Element) {
    remove_attributes(doc, container);
    for name in ["network", "storage"] {
        if let Some(element) = doc.child(bundle, name) {
            remove_attributes(doc, element);
            remove_children(doc, element);
        }
    }
    if let Some(meta) = doc.child(bundle, "meta_attributes") {
        remove_children(doc, meta);
    }
}

/// The place of one kind of mapping in a bundle.
struct MappingKind {
    /// The child of the bundle that holds the mappings.
    parent: &'static str,
    element: &'static str,
    /// Names the kind in messages.
    label: &'static str,
}

const PORT_MAPPING: MappingKind =
    MappingKind { parent: "network", element: "port-mapping", label: "port-map" };
const STORAGE_MAPPING: MappingKind =
    MappingKind { parent: "storage", element: "storage-mapping", label: "storage-map" };

impl MappingKind {
    /// Finds the bundle's mappings with these ids, and reports the missing ones.
    fn find_all(&self, work: &mut Work<'_>, bundle: Element, mapping_ids: &[String]) -> Vec<Element> {
        let mut mappings = Vec::new();
        for id in mapping_ids {
            match self.find(&work.cib, bundle, id) {
                Some(mapping) => mappings.push(mapping),
                None => {
                    let bundle_id = tree::id(&work.cib, bundle);
                    work.error(messages::id_not_found_in_bundle(id, self.label, &bundle_id));
                }
            }
        }
        mappings
    }

    fn find(&self, doc: &Document, bundle: Element, id: &str) -> Option<Element> {
        let parent = doc.child(bundle, self.parent)?;
        doc.children_named(parent, self.element).find(|mapping| doc.attr(*mapping, "id") == Some(id))
    }

    fn append(&self, doc: &mut Document, bundle: Element, id: &str, options: &Attributes) {
        let parent = child_or_new(doc, bundle, self.parent);
        let mapping = doc.append(parent, self.element);
        set_options(doc, mapping, options);
        doc.set_attr(mapping, "id", id);
    }
}

fn add_mappings(doc: &mut Document, bundle: Element, request: &Request) {
    let bundle_id = &request.bundle_id;
    for options in &request.port_map_add {
        let ports = options.get("port").or(options.get("range")).map_or("", String::as_str);
        let id_base = format!("{bundle_id}-port-map-{}", ids::sanitized_part(ports));
        let id = mapping_id(doc, request, options, &id_base);
        PORT_MAPPING.append(doc, bundle, &id, options);
    }
    for options in &request.storage_map_add {
        let id = mapping_id(doc, request, options, &format!("{bundle_id}-storage-map"));
        STORAGE_MAPPING.append(doc, bundle, &id, options);
    }
}

/// The id in a mapping's `options`, or else one made from `base`. That avoids the ids that the request gives to other
/// mappings, which may not have been written yet.
fn mapping_id(doc: &Document, request: &Request, options: &Attributes, base: &str) -> String {
    if let Some(id) = options.get("id") {
        return id.clone();
    }
    let mappings = request.port_map_add.iter().chain(&request.storage_map_add);
    let mut taken = ids::taken(doc);
    taken.extend(mappings.filter_map(|mapping| mapping.get("id").cloned()));
    ids::free_among(&taken, base)
}

fn set_network_options(doc: &mut Document, bundle: Element, options: &Attributes) {
    let network = child_or_new(doc, bundle, "network");
    set_options(doc, network, options);
}

/// Sets XML attributes. An empty value removes the attribute.
fn set_options(doc: &mut Document, element: Element, options: &Attributes) {
    for (name, value) in options {
        if value.is_empty() {
            doc.remove_attr(element, name);
        } else {
            doc.set_attr(element, name, value);
        }
    }
}

/// Returns the named child of a bundle, and creates it if it is missing.
fn child_or_new(doc: &mut Document, bundle: Element, name: &str) -> Element {
    doc.child(bundle, name).unwrap_or_else(|| doc.append(bundle, name))
}

fn remove_attributes(doc: &mut Document, element: Element) {
    let names: Vec<String> = doc.attrs(element).map(|(name, _)| name.to_owned()).collect();
    for name in names {
        doc.remove_attr(element, &name);
    }
}

fn remove_children(doc: &mut Document, element: Element) {
    let children: Vec<Element> = doc.children(element).collect();
    for child in children {
        doc.remove(child);
    }
}
