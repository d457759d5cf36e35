//! Checks the container, the network and the mappings in a request to create, update or reset a bundle.

use super::bundle::{self, ACCESS_OPTIONS};
use super::bundle_config::Request;
use super::create::Attributes;
use super::tree;
use crate::options::{CIB_PORT, Kind};
use crate::values;
use crate::work::Work;
use rhapsody_reports::messages;
use rhapsody_xml::Element;

const COUNT: Kind = Kind::Fits(|text| text.parse::<u64>().is_ok(), "a non-negative integer");
const REPLICAS: Kind = Kind::Fits(|text| text.parse::<u64>().is_ok_and(|n| n > 0), "a positive integer");
const NETMASK: Kind =
    Kind::Fits(|text| matches!(text.parse::<u32>(), Ok(1..=32)), "a number of bits of the mask (1..32)");
const PORT_RANGE: Kind = Kind::Fits(
    |text| text.split_once('-').is_some_and(|(from, to)| values::is_port(from) && values::is_port(to)),
    "port-port",
);

/// The legacy name of `promoted-max`. Commands do not offer it, but the schema allows it.
const MASTERS: &str = "masters";

/// The options of one of a bundle's elements.
struct OptionNames {
    /// Names the element in messages.
    label: &'static str,
    names: &'static [&'static str],
}

const CONTAINER: OptionNames = OptionNames {
    label: "container",
    names: &["image", "network", "options", "promoted-max", "replicas", "replicas-per-host", "run-command"],
};
const NETWORK: OptionNames = OptionNames {
    label: "network",
    names: &["add-host", "control-port", "host-interface", "host-netmask", "ip-range-start"],
};
const PORT_MAP: OptionNames =
    OptionNames { label: "port-map", names: &["id", "internal-port", "port", "range"] };
const STORAGE_MAP: OptionNames = OptionNames {
    label: "storage-map",
    names: &["id", "options", "source-dir", "source-dir-root", "target-dir"],
};

/// Whether options with an empty value are checked like any other.
#[derive(Clone, Copy, PartialEq, Eq)]
enum EmptyValues {
    Checked,
    Skipped,
}

impl EmptyValues {
    /// In an existing element, an empty value is a removal, which is valid for any name.
    fn for_element(existing: Option<Element>) -> EmptyValues {
        if existing.is_some() { EmptyValues::Skipped } else { EmptyValues::Checked }
    }

    fn should_check(self, value: &str) -> bool {
        self == EmptyValues::Checked || !value.is_empty()
    }
}

impl OptionNames {
    /// Reports the options that the element does not have.
    fn check(&self, work: &mut Work<'_>, options: &Attributes, empty_values: EmptyValues, force: bool) {
        let unknown: Vec<&str> = options
            .iter()
            .filter(|(name, value)| empty_values.should_check(value) && !self.names.contains(&name.as_str()))
            .map(|(name, _)| name.as_str())
            .collect();
        if unknown.is_empty() {
            return;
        }
        work.forceable(force, messages::invalid_options(self.label, &unknown, self.names));
        // An attribute that no schema allows would make the whole CIB invalid, so it fails even when forced.
        if force && unknown.iter().any(|name| *name != MASTERS && !options[*name].is_empty()) {
            work.error(messages::cib_push_error_schema());
        }
    }
}

/// Checks the container options. `existing` is the container to update; without one, `image` is required.
pub(super) fn check_container(work: &mut Work<'_>, request: &Request, existing: Option<Element>) {
    let options = &request.container_options;
    let empty_values = EmptyValues::for_element(existing);
    let lacks_image = options.get("image").map_or(existing.is_none(), String::is_empty);
    if lacks_image {
        work.error(messages::required_options_are_missing(CONTAINER.label, &["image"]));
    }
    for (name, kind) in [("promoted-max", COUNT), ("replicas", REPLICAS), ("replicas-per-host", REPLICAS)] {
        if let Some(value) = options.get(name).filter(|value| empty_values.should_check(value)) {
            kind.check(name, value, &mut work.reports);
        }
    }
    let sets_promoted_max = options.get("promoted-max").is_some_and(|value| !value.is_empty());
    let keeps_masters = existing.is_some_and(|container| work.cib.has_attr(container, MASTERS))
        && options.get(MASTERS).is_none_or(|value| !value.is_empty());
    if sets_promoted_max && keeps_masters {
        work.error(messages::prerequisite_option_must_not_be_set(CONTAINER.label, "promoted-max", MASTERS));
    }
    CONTAINER.check(work, options, empty_values, request.force_options);
}

/// Checks the network options. `existing` is the `network` element to update.
pub(super) fn check_network(work: &mut Work<'_>, request: &Request, existing: Option<Element>) {
    let options = &request.network_options;
    let empty_values = EmptyValues::for_element(existing);
    NETWORK.check(work, options, empty_values, request.force_options);
    if let Some(port) = options.get("control-port").filter(|value| empty_values.should_check(value)) {
        // The documented error has a force code, although --force does not override it.
        let is_forced = false;
        CIB_PORT.check_forceable("control-port", port, is_forced, &mut work.reports);
    }
    if let Some(netmask) = options.get("host-netmask").filter(|value| empty_values.should_check(value)) {
        NETMASK.check_forceable("host-netmask", netmask, request.force_options, &mut work.reports);
    }
}

/// Reports an update that would leave the cluster unable to connect to the bundle's resource.
pub(super) fn check_stays_accessible(work: &mut Work<'_>, request: &Request, bundle: Element) {
    let Some(member) = tree::members(&work.cib, bundle).first().copied() else { return };
    let is_set_after_update = |name: &str| match request.network_options.get(name) {
        Some(value) => !value.is_empty(),
        None => bundle::network_has(&work.cib, bundle, name),
    };
    let changes_access = ACCESS_OPTIONS.iter().any(|name| request.network_options.contains_key(*name));
    if changes_access && !ACCESS_OPTIONS.into_iter().any(is_set_after_update) {
        let member_id = tree::id(&work.cib, member);
        let message = messages::resource_in_bundle_not_accessible(&request.bundle_id, &member_id);
        work.forceable(request.force_options, message);
    }
}

/// Checks the port mappings and storage mappings to add.
pub(super) fn check_new_mappings(work: &mut Work<'_>, request: &Request) {
    check_mapping_ids(work, request);
    for mapping in &request.port_map_add {
        check_port_mapping(work, mapping, request.force_options);
    }
    for mapping in &request.storage_map_add {
        check_storage_mapping(work, mapping, request.force_options);
    }
}

/// Checks that the ids of new mappings are unused, and differ from each other and from the bundle's id.
fn check_mapping_ids(work: &mut Work<'_>, request: &Request) {
    let mut requested = vec![&request.bundle_id];
    for (mappings, description) in
        [(&request.port_map_add, "port-map id"), (&request.storage_map_add, "storage-map id")]
    {
        for id in mappings.iter().filter_map(|mapping| mapping.get("id")) {
            if requested.contains(&id) {
                work.error(messages::id_already_exists(id));
            } else {
                work.check_new_id(id, description);
                requested.push(id);
            }
        }
    }
}

fn check_port_mapping(work: &mut Work<'_>, mapping: &Attributes, force: bool) {
    PORT_MAP.check(work, mapping, EmptyValues::Skipped, force);
    if mapping.contains_key("internal-port") && !mapping.contains_key("port") {
        work.error(messages::prerequisite_option_is_missing(PORT_MAP.label, "internal-port", "port"));
    }
    check_exactly_one(work, mapping, ["port", "range"], PORT_MAP.label);
    for name in ["port", "internal-port"] {
        if let Some(value) = mapping.get(name) {
            CIB_PORT.check(name, value, &mut work.reports);
        }
    }
    if let Some(range) = mapping.get("range") {
        PORT_RANGE.check_forceable("range", range, force, &mut work.reports);
    }
}

fn check_storage_mapping(work: &mut Work<'_>, mapping: &Attributes, force: bool) {
    STORAGE_MAP.check(work, mapping, EmptyValues::Skipped, force);
    check_exactly_one(work, mapping, ["source-dir", "source-dir-root"], STORAGE_MAP.label);
    if !mapping.contains_key("target-dir") {
        work.error(messages::required_options_are_missing(STORAGE_MAP.label, &["target-dir"]));
    }
}

/// Reports a mapping that has neither or both of two alternative options.
fn check_exactly_one(work: &mut Work<'_>, mapping: &Attributes, names: [&str; 2], label: &str) {
    match names.iter().filter(|name| mapping.contains_key(**name)).count() {
        0 => work.error(messages::required_options_of_alternatives_missing(label, &names)),
        1 => {}
        _ => work.error(messages::mutually_exclusive_options(label, &names)),
    }
}
