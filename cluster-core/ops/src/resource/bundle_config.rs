//! `resource bundle create`, `update` and `reset`: validate and write a bundle's settings.

use super::create::{Attributes, pairs};
use super::update::set_meta;
use super::{bundle, tree};
use crate::options::{CIB_PORT, Kind};
use crate::work::{Stop, Work};
use crate::{ids, nvset, sections, values};
use rhapsody_api::messages;
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const COUNT: Kind = Kind::Fits(|text| text.parse::<u64>().is_ok(), "a non-negative integer");
const REPLICAS: Kind = Kind::Fits(|text| text.parse::<u64>().is_ok_and(|n| n > 0), "a positive integer");
const NETMASK: Kind =
    Kind::Fits(|text| matches!(text.parse::<u32>(), Ok(1..=32)), "a number of bits of the mask (1..32)");
const PORT_RANGE: Kind = Kind::Fits(
    |text| text.split_once('-').is_some_and(|(from, to)| values::is_port(from) && values::is_port(to)),
    "port-port",
);

const CONTAINER_TYPES: &[&str] = &["docker", "podman"];
const CONTAINER_OPTIONS: &[&str] =
    &["image", "network", "options", "promoted-max", "replicas", "replicas-per-host", "run-command"];
const NETWORK_OPTIONS: &[&str] =
    &["add-host", "control-port", "host-interface", "host-netmask", "ip-range-start"];
const PORT_MAP_OPTIONS: &[&str] = &["id", "internal-port", "port", "range"];
const STORAGE_MAP_OPTIONS: &[&str] = &["id", "options", "source-dir", "source-dir-root", "target-dir"];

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
    pub force_options: bool,
}

pub fn create(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    work.check_new_id(&request.bundle_id, "bundle name");
    let kind = request.container_type.clone().unwrap_or_default();
    if !CONTAINER_TYPES.contains(&kind.as_str()) {
        work.error(messages::invalid_option_value("container type", &kind, CONTAINER_TYPES));
    } else {
        check_container(work, &request, None);
    }
    check_network_and_maps(work, &request, None);
    work.check()?;
    warn_meta_not_validated(work, &request.meta_attributes);
    if kind == "podman" {
        // The `podman` element was added in this schema.
        work.require_schema((3, 2));
    }
    let section = sections::make(&mut work.cib, "resources");
    let bundle = work.cib.append(section, "bundle");
    work.cib.set_attr(bundle, "id", &request.bundle_id);
    let container = work.cib.append(bundle, &kind);
    write_settings(work, bundle, container, &request);
    let meta = meta_of(&request);
    if request.ensure_disabled && request.meta_attributes.is_empty() {
        set_meta(work, bundle, &meta, Some(0));
    } else if !meta.is_empty() {
        nvset::create_with_empty(&mut work.cib, bundle, "meta_attributes", None, &pairs(&meta));
    }
    Ok(())
}

fn meta_of(request: &Request) -> Attributes {
    let mut meta = request.meta_attributes.clone();
    if request.ensure_disabled {
        meta.insert("target-role".to_owned(), "Stopped".to_owned());
    }
    meta
}

fn warn_meta_not_validated(work: &mut Work<'_>, meta: &Attributes) {
    if meta.values().any(|value| !value.is_empty()) {
        work.warning(messages::meta_attrs_not_validated_unsupported_type(&["bundle"]));
    }
}

/// Writes the container options, network and mappings of a new or reset bundle. The caller writes the meta
/// attributes.
fn write_settings(work: &mut Work<'_>, bundle: Element, container: Element, request: &Request) {
    set_all(&mut work.cib, container, &request.container_options);
    if !request.network_options.is_empty() || !request.port_map_add.is_empty() {
        let network = child_or_new(&mut work.cib, bundle, "network");
        set_all(&mut work.cib, network, &request.network_options);
    }
    add_maps(work, bundle, request);
}

/// Sets XML attributes. An empty value removes the attribute.
fn set_all(doc: &mut Document, element: Element, options: &Attributes) {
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

fn add_maps(work: &mut Work<'_>, bundle: Element, request: &Request) {
    let doc = &mut work.cib;
    let bundle_id = doc.attr(bundle, "id").unwrap_or_default().to_owned();
    // Generated ids must avoid the ids that the request gives to other mappings.
    let all = request.port_map_add.iter().chain(&request.storage_map_add);
    let requested: Vec<String> = all.filter_map(|options| options.get("id").cloned()).collect();
    if !request.port_map_add.is_empty() {
        let network = child_or_new(doc, bundle, "network");
        for options in &request.port_map_add {
            let name = options.get("port").or(options.get("range")).cloned().unwrap_or_default();
            let base = format!("{bundle_id}-port-map-{}", ids::sanitized_part(&name));
            add_map(doc, network, "port-mapping", options, &base, &requested);
        }
    }
    if !request.storage_map_add.is_empty() {
        let storage = child_or_new(doc, bundle, "storage");
        for options in &request.storage_map_add {
            add_map(
                doc,
                storage,
                "storage-mapping",
                options,
                &format!("{bundle_id}-storage-map"),
                &requested,
            );
        }
    }
}

fn add_map(
    doc: &mut Document,
    parent: Element,
    name: &str,
    options: &Attributes,
    base: &str,
    requested: &[String],
) {
    let id = options.get("id").cloned().unwrap_or_else(|| {
        let mut taken = ids::taken(doc);
        taken.extend(requested.iter().cloned());
        ids::free_among(&taken, base)
    });
    let element = doc.append(parent, name);
    set_all(doc, element, options);
    doc.set_attr(element, "id", &id);
}

pub fn update(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let bundle = bundle::find(work, &request.bundle_id)?;
    let container = find_container(work, bundle)?;
    check_container(work, &request, Some(container));
    check_network_and_maps(work, &request, Some(bundle));
    check_accessible(work, bundle, &request);
    let removed = find_maps_to_remove(work, bundle, &request);
    work.check()?;
    warn_meta_not_validated(work, &request.meta_attributes);
    set_all(&mut work.cib, container, &request.container_options);
    if request.network_options.values().any(|value| !value.is_empty())
        || (!request.network_options.is_empty() && work.cib.child(bundle, "network").is_some())
    {
        let network = child_or_new(&mut work.cib, bundle, "network");
        set_all(&mut work.cib, network, &request.network_options);
    }
    for map in removed {
        work.cib.remove(map);
    }
    add_maps(work, bundle, &request);
    set_meta(work, bundle, &request.meta_attributes, Some(0));
    Ok(())
}

/// Reports an update that would leave the cluster unable to connect to the bundle's resource.
fn check_accessible(work: &mut Work<'_>, bundle: Element, request: &Request) {
    let stays = |name: &str| match request.network_options.get(name) {
        Some(value) => !value.is_empty(),
        None => bundle::network_has(&work.cib, bundle, name),
    };
    let changes_access = bundle::ACCESS.iter().any(|name| request.network_options.contains_key(*name));
    let inner = tree::members(&work.cib, bundle).first().map(|inner| tree::id(&work.cib, *inner));
    if let Some(inner) = inner
        && changes_access
        && !bundle::ACCESS.iter().any(|name| stays(name))
    {
        let message = messages::resource_in_bundle_not_accessible(&request.bundle_id, &inner);
        work.forceable(request.force_options, message);
    }
}

fn find_container(work: &mut Work<'_>, bundle: Element) -> Result<Element, Stop> {
    let doc = &work.cib;
    match doc.children(bundle).find(|child| CONTAINER_TYPES.contains(&doc.name(*child))) {
        Some(found) => Ok(found),
        None => {
            let id = tree::id(doc, bundle);
            work.stop(messages::resource_bundle_unsupported_container_type(&id, CONTAINER_TYPES))
        }
    }
}

fn find_maps_to_remove(work: &mut Work<'_>, bundle: Element, request: &Request) -> Vec<Element> {
    let mut found = Vec::new();
    for (parent, name, ids, option_kind) in [
        ("network", "port-mapping", &request.port_map_remove, "port-map"),
        ("storage", "storage-mapping", &request.storage_map_remove, "storage-map"),
    ] {
        for id in ids {
            let doc = &work.cib;
            let map = doc.child(bundle, parent).and_then(|parent| {
                doc.children_named(parent, name).find(|map| doc.attr(*map, "id") == Some(id))
            });
            match map {
                Some(map) => found.push(map),
                None => work.error(messages::id_not_found_in_bundle(id, option_kind, &request.bundle_id)),
            }
        }
    }
    found
}

/// Replaces all settings of a bundle, and keeps its resource.
pub fn reset(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let bundle = bundle::find(work, &request.bundle_id)?;
    let container = find_container(work, bundle)?;
    check_container(work, &request, None);
    check_network_and_maps(work, &request, None);
    work.check()?;
    warn_meta_not_validated(work, &request.meta_attributes);
    let doc = &mut work.cib;
    clear_attributes(doc, container);
    for name in ["network", "storage"] {
        if let Some(parent) = doc.child(bundle, name) {
            clear_attributes(doc, parent);
            let maps: Vec<Element> = doc.children(parent).collect();
            for map in maps {
                doc.remove(map);
            }
        }
    }
    if let Some(block) = doc.child(bundle, "meta_attributes") {
        let pairs: Vec<Element> = doc.children(block).collect();
        for pair in pairs {
            doc.remove(pair);
        }
    }
    write_settings(work, bundle, container, &request);
    set_meta(work, bundle, &meta_of(&request), Some(0));
    Ok(())
}

fn clear_attributes(doc: &mut Document, element: Element) {
    let names: Vec<String> = doc.attrs(element).map(|(name, _)| name.to_owned()).collect();
    for name in names {
        doc.remove_attr(element, &name);
    }
}

/// Checks the container options. `existing` is the container to update; without one, `image` is required.
fn check_container(work: &mut Work<'_>, request: &Request, existing: Option<Element>) {
    let options = &request.container_options;
    let removing = |name: &str| options.get(name).is_some_and(String::is_empty);
    let image = options.get("image");
    if (existing.is_none() && image.is_none_or(String::is_empty)) || removing("image") {
        work.error(messages::required_options_are_missing("container", &["image"]));
    }
    for (name, kind) in [("promoted-max", COUNT), ("replicas", REPLICAS), ("replicas-per-host", REPLICAS)] {
        if let Some(value) = options.get(name).filter(|value| existing.is_none() || !value.is_empty()) {
            kind.check(name, value, &mut work.reports);
        }
    }
    if let Some(existing) = existing
        && options.get("promoted-max").is_some_and(|value| !value.is_empty())
        && work.cib.has_attr(existing, "masters")
        && !removing("masters")
    {
        work.error(messages::prerequisite_option_must_not_be_set("container", "promoted-max", "masters"));
    }
    check_names(work, options, existing.is_none(), CONTAINER_OPTIONS, "container", request.force_options);
}

/// Reports unknown option names. Unless the element `is_new`, an empty value is a removal and may have any name.
fn check_names(
    work: &mut Work<'_>,
    options: &Attributes,
    is_new: bool,
    known: &[&str],
    option_kind: &str,
    force: bool,
) {
    let invalid: Vec<String> = options
        .iter()
        .filter(|(name, value)| (is_new || !value.is_empty()) && !known.contains(&name.as_str()))
        .map(|(name, _)| name.clone())
        .collect();
    if invalid.is_empty() {
        return;
    }
    work.forceable(force, messages::invalid_options(option_kind, &invalid, known));
    // An attribute that no schema allows would make the whole CIB invalid, so it fails even when forced.
    if force && invalid.iter().any(|name| name != "masters" && !options[name].is_empty()) {
        work.error(messages::cib_push_error_schema());
    }
}

fn check_network_and_maps(work: &mut Work<'_>, request: &Request, bundle: Option<Element>) {
    let force = request.force_options;
    let is_new = bundle.and_then(|bundle| work.cib.child(bundle, "network")).is_none();
    check_names(work, &request.network_options, is_new, NETWORK_OPTIONS, "network", force);
    for (name, kind, force) in [("control-port", CIB_PORT, false), ("host-netmask", NETMASK, force)] {
        if let Some(value) = request.network_options.get(name).filter(|value| is_new || !value.is_empty()) {
            kind.check_forceable(name, value, force, &mut work.reports);
        }
    }
    check_map_ids(work, request);
    for map in &request.port_map_add {
        check_port(work, map, force);
    }
    for map in &request.storage_map_add {
        check_storage(work, map, force);
    }
}

/// Checks that the ids of new mappings are unused, and differ from each other and from the bundle's id.
fn check_map_ids(work: &mut Work<'_>, request: &Request) {
    let mut requested = vec![&request.bundle_id];
    let ports = request.port_map_add.iter().map(|map| (map, "port-map id"));
    let storages = request.storage_map_add.iter().map(|map| (map, "storage-map id"));
    for (id, what) in ports.chain(storages).filter_map(|(map, what)| Some((map.get("id")?, what))) {
        if requested.contains(&id) {
            work.error(messages::id_already_exists(id));
        } else {
            work.check_new_id(id, what);
            requested.push(id);
        }
    }
}

fn check_exactly_one(work: &mut Work<'_>, map: &Attributes, names: [&str; 2], option_kind: &str) {
    match names.iter().filter(|name| map.contains_key(**name)).count() {
        0 => work.error(messages::required_options_of_alternatives_missing(option_kind, &names)),
        1 => {}
        _ => work.error(messages::mutually_exclusive_options(option_kind, &names)),
    }
}

fn check_port(work: &mut Work<'_>, map: &Attributes, force: bool) {
    check_names(work, map, false, PORT_MAP_OPTIONS, "port-map", force);
    if map.contains_key("internal-port") && !map.contains_key("port") {
        work.error(messages::prerequisite_option_is_missing("port-map", "internal-port", "port"));
    }
    check_exactly_one(work, map, ["port", "range"], "port-map");
    for name in ["port", "internal-port"] {
        if let Some(value) = map.get(name) {
            CIB_PORT.check(name, value, &mut work.reports);
        }
    }
    if let Some(range) = map.get("range") {
        PORT_RANGE.check_forceable("range", range, force, &mut work.reports);
    }
}

fn check_storage(work: &mut Work<'_>, map: &Attributes, force: bool) {
    check_names(work, map, false, STORAGE_MAP_OPTIONS, "storage-map", force);
    check_exactly_one(work, map, ["source-dir", "source-dir-root"], "storage-map");
    if !map.contains_key("target-dir") {
        work.error(messages::required_options_are_missing("storage-map", &["target-dir"]));
    }
}
