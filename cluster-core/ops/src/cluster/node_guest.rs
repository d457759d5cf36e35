//! `cluster node add-guest` and `remove-guest`: guest nodes, which are resources such as virtual machines.

use super::node_files;
use crate::options::{CIB_PORT, Check, Kind, Options, Table};
use crate::resource::tree;
use crate::work::{ForceFlags, Stop, Work};
use crate::{ids, nvset, values};
use rhapsody_api::messages;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const OPTIONS: &Table = &[
    ("remote-addr", Kind::Any),
    ("remote-connect-timeout", Kind::Fits(|text| values::interval_ms(text).is_some(), values::INTERVAL_HINT)),
    ("remote-port", CIB_PORT),
];

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Add {
    pub node_name: String,
    pub resource_id: String,
    pub options: Options,
    pub force_flags: ForceFlags,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Remove {
    /// Name, address, or the id of the resource.
    pub node_identifier: String,
    pub force_flags: ForceFlags,
}

pub fn add(work: &mut Work<'_>, request: Add) -> Result<(), Stop> {
    node_files::report_conflicts_unchecked(work);
    let name = request.node_name;
    let mut options = request.options;
    Check::new("guest", OPTIONS).attributes(&options, &mut work.reports);
    let address = match options.get("remote-addr") {
        Some(given) if given.is_empty() => name.clone(),
        given => super::address_or_name(work, &name, given.cloned().as_deref()),
    };
    if !options.contains_key("remote-addr") {
        options.insert("remote-addr".to_owned(), address.clone());
    }
    check_name_and_address(work, &name, &address);
    let resource = find_primitive(work, &request.resource_id);
    work.check()?;
    let Some(resource) = resource else { return Err(Stop) };
    options.insert("remote-node".to_owned(), name.clone());
    let pairs: Vec<(String, String)> = options.into_iter().collect();
    let doc = &mut work.cib;
    if doc.child(resource, "meta_attributes").is_some() {
        nvset::update(doc, resource, "meta_attributes", &pairs);
    } else {
        let operations = doc.children(resource).position(|child| doc.name(child) == "operations");
        nvset::create(doc, resource, "meta_attributes", operations, &pairs);
    }
    node_files::report_setup_steps(work, &name);
    Ok(())
}

fn check_name_and_address(work: &mut Work<'_>, name: &str, address: &str) {
    if name.is_empty() {
        work.error(messages::option_cannot_be_empty("node name"));
    } else if ids::find(&work.cib, name).is_some() || super::node_names(work).iter().any(|n| n == name) {
        work.error(messages::guest_node_name_already_exists(name));
    }
    if super::node_addresses(work).iter().any(|used| used == address) {
        work.error(messages::id_already_exists(address));
    }
}

/// Finds the primitive that is to become a guest node, and reports if it cannot be one.
fn find_primitive(work: &mut Work<'_>, id: &str) -> Option<Element> {
    match ids::find(&work.cib, id) {
        None => {
            work.error(messages::id_not_found(id, &["primitive"]));
            None
        }
        Some(element) if work.cib.name(element) != "primitive" => {
            let actual_type = work.cib.name(element).to_owned();
            work.error(messages::id_belongs_to_unexpected_type(id, &["primitive"], &actual_type));
            None
        }
        Some(element) => {
            if nvset::value(&work.cib, element, "meta_attributes", "remote-node").is_some() {
                work.error(messages::resource_is_guest_node_already(id));
            }
            Some(element)
        }
    }
}

pub fn remove(work: &mut Work<'_>, request: Remove) -> Result<(), Stop> {
    let identifier = request.node_identifier;
    let meta = |work: &Work<'_>, guest, name| {
        nvset::value(&work.cib, guest, "meta_attributes", name).map(str::to_owned)
    };
    let matching_guests: Vec<Element> = guests(work)
        .into_iter()
        .filter(|guest| {
            tree::id(&work.cib, *guest) == identifier
                || meta(work, *guest, "remote-node").as_deref() == Some(identifier.as_str())
                || meta(work, *guest, "remote-addr").as_deref() == Some(identifier.as_str())
        })
        .collect();
    let resources: Vec<String> = matching_guests.iter().map(|guest| tree::id(&work.cib, *guest)).collect();
    if let Some(problem) = super::none_or_many(&identifier, "guest", &resources, request.force_flags.force())
    {
        work.report(problem);
        work.check()?;
    }
    let names: Vec<String> =
        matching_guests.iter().filter_map(|guest| meta(work, *guest, "remote-node")).collect();
    for guest in matching_guests {
        for name in ["remote-node", "remote-addr", "remote-port", "remote-connect-timeout"] {
            nvset::unset(&mut work.cib, guest, "meta_attributes", name);
        }
    }
    node_files::report_removal_steps(work, &names);
    Ok(())
}

/// The primitives that define a guest node, by their `remote-node` meta attribute.
pub(super) fn guests(work: &Work<'_>) -> Vec<Element> {
    let doc = &work.cib;
    let is_guest =
        |primitive: &Element| nvset::value(doc, *primitive, "meta_attributes", "remote-node").is_some();
    tree::primitives(doc).into_iter().filter(is_guest).collect()
}
