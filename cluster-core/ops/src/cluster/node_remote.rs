//! `cluster node add-remote` and `remove-remote`: remote nodes, which run resources but have no vote.

use super::node_files;
use crate::resource::create::{self, Attributes, Kind};
use crate::resource::operations::OperationOptions;
use crate::resource::tree;
use crate::work::{ForceFlags, Stop, Work};
use crate::{cib_elements, ids, nvset, sections};
use rhapsody_agents_catalog::Metadata;
use rhapsody_api::{Report, messages};
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const AGENT: &str = "ocf:pacemaker:remote";

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Add {
    pub node_name: String,
    pub node_address: Option<String>,
    pub operations: Vec<OperationOptions>,
    pub meta_attributes: Attributes,
    pub instance_attributes: Attributes,
    pub use_default_operations: Option<bool>,
    pub force_flags: ForceFlags,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Remove {
    /// Name or address.
    pub node_identifier: String,
    pub force_flags: ForceFlags,
}

pub fn add(work: &mut Work<'_>, request: Add) -> Result<(), Stop> {
    node_files::report_conflicts_unchecked(work);
    let force = request.force_flags.force();
    let name = request.node_name;
    let address = super::address_or_name(work, &name, request.node_address.as_deref());
    let primitive = create::Request {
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
    if super::node_names(work).contains(&name) && ids::find(&work.cib, &name).is_none() {
        work.error(messages::id_already_exists(&name));
    }
    if address != name && super::node_addresses(work).contains(&address) {
        work.error(messages::id_already_exists(&address));
    }
    work.check()?;
    let prepared = create::prepare(work, &primitive, Kind::Remote)?;
    let mut primitive = primitive;
    primitive.instance_attributes.insert("server".to_owned(), address);
    let section = sections::make(&mut work.cib, "resources");
    create::append(work, section, None, &primitive, &prepared);
    node_files::report_setup_steps(work, &name);
    Ok(())
}

/// The agent's metadata without `server`. Users must not set that option, because the address is a separate
/// parameter.
pub(crate) fn without_server(
    work: &mut Work<'_>,
    metadata: &Metadata,
    request: &create::Request,
) -> Metadata {
    let mut metadata = metadata.clone();
    metadata.parameters.retain(|parameter| parameter.name != "server");
    if request.instance_attributes.contains_key("server") {
        let known: Vec<&str> = metadata.parameters.iter().map(|p| p.name.as_str()).collect();
        work.error(messages::invalid_options("resource", &["server"], &known));
    }
    metadata
}

pub fn remove(work: &mut Work<'_>, request: Remove) -> Result<(), Stop> {
    let identifier = request.node_identifier;
    let resource_ids: Vec<String> = remotes(work)
        .into_iter()
        .filter(|remote| {
            let id = tree::id(&work.cib, *remote);
            let server = nvset::value(&work.cib, *remote, "instance_attributes", "server");
            id == identifier || server == Some(identifier.as_str())
        })
        .map(|remote| tree::id(&work.cib, remote))
        .collect();
    let force = request.force_flags.force();
    if let Some(problem) = super::none_or_many(&identifier, "remote", &resource_ids, force) {
        if !work.env.live {
            work.warning(messages::stopping_resources_before_deleting_skipped());
        }
        work.report(problem);
        work.check()?;
    }
    cib_elements::remove(
        work,
        cib_elements::Request {
            ids: resource_ids.clone(),
            force_flags: ForceFlags(vec!["FORCE".to_owned()]),
        },
    )?;
    work.report(Report::info(messages::cib_remove_resources(&resource_ids)));
    node_files::report_removal_steps(work, &resource_ids);
    Ok(())
}

/// The primitives that define a remote node.
pub(super) fn remotes(work: &Work<'_>) -> Vec<Element> {
    let doc = &work.cib;
    let all = tree::primitives(doc).into_iter();
    all.filter(|primitive| tree::agent_of(doc, *primitive) == AGENT).collect()
}
