//! `cluster node add-guest` and `remove-guest`: guest nodes, which are resources such as virtual machines.

use super::node_files;
use super::remote_checks::{address_or_name, is_address_taken, is_name_taken, match_count_problem};
use crate::node::guest_name;
use crate::options::{CIB_PORT, Check, Kind, Options, Table};
use crate::resource::tree;
use crate::work::{ForceFlags, Stop, Work};
use crate::{ids, nvset, values};
use rhapsody_reports::messages;
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const OPTIONS: &Table = &[
    ("remote-addr", Kind::Any),
    ("remote-connect-timeout", Kind::Fits(|text| values::interval_ms(text).is_some(), values::INTERVAL_HINT)),
    ("remote-port", CIB_PORT),
];

/// A resource to turn into a guest node.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Add {
    pub node_name: String,
    /// The primitive that runs the guest, such as a virtual machine.
    pub resource_id: String,
    /// `remote-addr`, `remote-port` and `remote-connect-timeout`. The default address is the node's name.
    pub options: Options,
    pub force_flags: ForceFlags,
}

/// A guest node to remove.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Remove {
    /// The node's name or address, or the id of its resource.
    pub node_identifier: String,
    /// `FORCE` removes all matching nodes if there are several.
    pub force_flags: ForceFlags,
}

/// Turns a primitive into a guest node, by setting its `remote-*` meta attributes.
pub fn add(work: &mut Work<'_>, request: Add) -> Result<(), Stop> {
    node_files::report_conflicts_unchecked(work);
    let name = request.node_name;
    let mut options = request.options;
    Check::new("guest", OPTIONS).attributes(&options, &mut work.reports);
    let address = match options.get("remote-addr") {
        // An empty address is not written to the CIB, so the node is reached by its name.
        Some(given) if given.is_empty() => name.clone(),
        given => address_or_name(work, &name, given.map(String::as_str)),
    };
    options.entry("remote-addr".to_owned()).or_insert_with(|| address.clone());
    check_name_and_address(work, &name, &address);
    let resource = find_primitive(work, &request.resource_id);
    work.check()?;
    let resource = resource.ok_or(Stop)?;
    options.insert("remote-node".to_owned(), name.clone());
    set_meta_attributes(&mut work.cib, resource, options);
    node_files::report_setup_steps(work, &name);
    Ok(())
}

/// Sets meta attributes of a primitive. A new set goes before the primitive's operations.
fn set_meta_attributes(doc: &mut Document, primitive: Element, attributes: Options) {
    let pairs: Vec<(String, String)> = attributes.into_iter().collect();
    if doc.child(primitive, "meta_attributes").is_some() {
        nvset::update(doc, primitive, "meta_attributes", &pairs);
    } else {
        let position = doc.children(primitive).position(|child| doc.name(child) == "operations");
        nvset::create(doc, primitive, "meta_attributes", position, &pairs);
    }
}

fn check_name_and_address(work: &mut Work<'_>, name: &str, address: &str) {
    if name.is_empty() {
        work.error(messages::option_cannot_be_empty("node name"));
    } else if ids::find(&work.cib, name).is_some() || is_name_taken(work, name) {
        work.error(messages::guest_node_name_already_exists(name));
    }
    if is_address_taken(work, address) {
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
            if guest_name(&work.cib, element).is_some() {
                work.error(messages::resource_is_guest_node_already(id));
            }
            Some(element)
        }
    }
}

/// Removes the `remote-*` meta attributes of a guest node. Its resource stays.
pub fn remove(work: &mut Work<'_>, request: Remove) -> Result<(), Stop> {
    let identifier = &request.node_identifier;
    let doc = &work.cib;
    let mut matching = guests(doc);
    matching.retain(|guest| is_identified_by(doc, *guest, identifier));
    let resource_ids: Vec<String> = matching.iter().map(|guest| tree::id(doc, *guest)).collect();
    let names: Vec<String> =
        matching.iter().filter_map(|guest| guest_name(doc, *guest)).map(str::to_owned).collect();
    if let Some(problem) =
        match_count_problem(identifier, "guest", &resource_ids, request.force_flags.force())
    {
        work.report(problem);
        work.check()?;
    }
    for guest in matching {
        for name in ["remote-node", "remote-addr", "remote-port", "remote-connect-timeout"] {
            nvset::unset(&mut work.cib, guest, "meta_attributes", name);
        }
    }
    node_files::report_removal_steps(work, &names);
    Ok(())
}

fn is_identified_by(doc: &Document, guest: Element, identifier: &str) -> bool {
    tree::id(doc, guest) == identifier
        || guest_name(doc, guest) == Some(identifier)
        || nvset::value(doc, guest, "meta_attributes", "remote-addr") == Some(identifier)
}

/// The primitives that define a guest node.
pub(super) fn guests(doc: &Document) -> Vec<Element> {
    tree::primitives(doc).into_iter().filter(|primitive| guest_name(doc, *primitive).is_some()).collect()
}
