//! `cluster node add-remote` and `remove-remote`: remote nodes, which run resources but have no vote.

use super::node_files;
use super::remote_checks::{address_or_name, is_address_taken, is_name_taken, match_count_problem};
use crate::resource::create::{self, Attributes, Kind};
use crate::resource::operations::OperationOptions;
use crate::resource::tree;
use crate::work::{ForceFlags, Stop, Work};
use crate::{cib_elements, ids, nvset, sections};
use rhapsody_agents_catalog::Metadata;
use rhapsody_reports::{Report, messages};
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const AGENT: &str = "ocf:pacemaker:remote";

/// A new remote node, with the settings of its connection resource.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Add {
    /// Also the id of the connection resource.
    pub node_name: String,
    /// The default is the node's name.
    pub node_address: Option<String>,
    pub operations: Vec<OperationOptions>,
    pub meta_attributes: Attributes,
    pub instance_attributes: Attributes,
    /// Adds the agent's default operations, and not only its monitors. The default is true.
    pub use_default_operations: Option<bool>,
    pub force_flags: ForceFlags,
}

/// A remote node to remove.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Remove {
    /// The node's name or address.
    pub node_identifier: String,
    /// `FORCE` removes all matching nodes if there are several.
    pub force_flags: ForceFlags,
}

/// Creates the connection resource of a remote node.
pub fn add(work: &mut Work<'_>, request: Add) -> Result<(), Stop> {
    node_files::report_conflicts_unchecked(work);
    let force = request.force_flags.force();
    let name = request.node_name;
    let address = address_or_name(work, &name, request.node_address.as_deref());
    check_name_and_address(work, &name, &address)?;
    let mut primitive = create::Request {
        resource_id: name.clone(),
        resource_agent_name: AGENT.to_owned(),
        operation_list: request.operations,
        meta_attributes: request.meta_attributes,
        instance_attributes: request.instance_attributes,
        allow_absent_agent: force,
        allow_invalid_operation: force,
        allow_invalid_instance_attributes: force,
        allow_not_suitable_command: true,
        use_default_operations: request.use_default_operations,
        ..create::Request::default()
    };
    let prepared = create::prepare(work, &primitive, Kind::Remote)?;
    // Added only after the checks, which refuse `server` among the user's options.
    primitive.instance_attributes.insert("server".to_owned(), address);
    let section = sections::make(&mut work.cib, "resources");
    create::append(work, section, None, &primitive, &prepared);
    node_files::report_setup_steps(work, &name);
    Ok(())
}

fn check_name_and_address(work: &mut Work<'_>, name: &str, address: &str) -> Result<(), Stop> {
    // A name that is also an id in the CIB is reported with the other checks of the new resource.
    if is_name_taken(work, name) && ids::find(&work.cib, name).is_none() {
        work.error(messages::id_already_exists(name));
    }
    if address != name && is_address_taken(work, address) {
        work.error(messages::id_already_exists(address));
    }
    work.check()
}

/// The agent's metadata without `server`. Reports that option if the request has it, because the address is a
/// separate parameter.
pub(crate) fn without_server(
    work: &mut Work<'_>,
    metadata: &Metadata,
    request: &create::Request,
) -> Metadata {
    let mut metadata = metadata.clone();
    metadata.parameters.retain(|parameter| parameter.name != "server");
    if request.instance_attributes.contains_key("server") {
        let allowed: Vec<&str> =
            metadata.parameters.iter().map(|parameter| parameter.name.as_str()).collect();
        work.error(messages::invalid_options("resource", &["server"], &allowed));
    }
    metadata
}

/// Removes the connection resource of a remote node, and the elements that depend on it.
pub fn remove(work: &mut Work<'_>, request: Remove) -> Result<(), Stop> {
    let identifier = request.node_identifier;
    let resource_ids = matching_resource_ids(&work.cib, &identifier);
    let force = request.force_flags.force();
    if let Some(problem) = match_count_problem(&identifier, "remote", &resource_ids, force) {
        if !work.env.live {
            work.warning(messages::stopping_resources_before_deleting_skipped());
        }
        work.report(problem);
        work.check()?;
    }
    // The request's flags only concern an ambiguous identifier. The removal itself is always forced.
    let removal = cib_elements::Request { ids: resource_ids.clone(), force_flags: vec!["FORCE"].into() };
    cib_elements::remove(work, removal)?;
    work.report(Report::info(messages::cib_remove_resources(&resource_ids)));
    node_files::report_removal_steps(work, &resource_ids);
    Ok(())
}

/// The ids of the remote nodes whose name or address is `identifier`.
fn matching_resource_ids(doc: &Document, identifier: &str) -> Vec<String> {
    let is_match = |remote: &Element| {
        tree::id(doc, *remote) == identifier
            || nvset::value(doc, *remote, "instance_attributes", "server") == Some(identifier)
    };
    remotes(doc).into_iter().filter(is_match).map(|remote| tree::id(doc, remote)).collect()
}

/// The primitives that define a remote node.
pub(super) fn remotes(doc: &Document) -> Vec<Element> {
    tree::primitives(doc).into_iter().filter(|primitive| tree::agent_of(doc, *primitive) == AGENT).collect()
}
