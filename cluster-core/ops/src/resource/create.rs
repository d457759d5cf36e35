//! `resource create`: a primitive, alone, in a group, as a clone, or in a bundle.

use super::operations::{self, OperationOptions};
use super::{agent, switch, tree};
use crate::work::{Stop, Work};
use crate::{ids, nvset, sections};
use indexmap::IndexMap;
use rhapsody_agents_catalog::check::{self, Subject};
use rhapsody_agents_catalog::{AgentName, Metadata, Validation};
use rhapsody_agents_catalog::{Described, Parameter};
use rhapsody_api::messages;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

pub type Attributes = IndexMap<String, String>;

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Request {
    pub resource_id: String,
    pub resource_agent_name: String,
    pub operation_list: Vec<OperationOptions>,
    pub meta_attributes: Attributes,
    pub instance_attributes: Attributes,
    pub allow_absent_agent: bool,
    pub allow_invalid_operation: bool,
    pub allow_invalid_instance_attributes: bool,
    /// Allows a resource that defines a remote or guest node.
    pub allow_not_suitable_command: bool,
    /// Adds the agent's default operations, and not only its monitors. The default is true.
    pub use_default_operations: Option<bool>,
    /// Sets `target-role=Stopped`.
    pub ensure_disabled: bool,
    /// Makes it an error, not a warning, if the agent rejects its options.
    pub enable_agent_self_validation: bool,
}

/// The kind of primitive to create, which selects the checks and their wording.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Resource,
    Stonith,
    /// The connection of a remote node, whose address is set by the command.
    Remote,
}

pub fn run(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let prepared = prepare(work, &request, Kind::Resource)?;
    let section = sections::make(&mut work.cib, "resources");
    append(work, section, None, &request, &prepared);
    Ok(())
}

/// The result of [`prepare`], which [`append`] needs to write the primitive.
pub struct Prepared {
    pub name: AgentName,
    pub metadata: Option<Arc<Metadata>>,
    pub operations: Vec<OperationOptions>,
}

/// Runs all checks of a new primitive, without writing it.
pub fn prepare(work: &mut Work<'_>, request: &Request, kind: Kind) -> Result<Prepared, Stop> {
    let name = match kind {
        Kind::Resource | Kind::Remote => agent::find_to_run(work, &request.resource_agent_name)?,
        Kind::Stonith => agent::stonith(work, &request.resource_agent_name)?,
    };
    let metadata = agent::metadata(work, &name, request.allow_absent_agent);
    if kind == Kind::Resource && name.is_stonith() {
        work.error(messages::resource_does_not_accept_stonith(Some("stonith create")));
    }
    work.check()?;
    check_id(work, &request.resource_id)?;
    let mut given = request.operation_list.clone();
    operations::check(work, &mut given, metadata.as_deref(), request.allow_invalid_operation);
    if metadata.is_none() {
        operations::check_of_absent_agent(work, &given);
    }
    for id in given.iter().filter_map(|operation| operation.get("id")) {
        if *id == request.resource_id || ids::find(&work.cib, id).is_some() {
            return work.stop(messages::id_already_exists(id));
        }
    }
    let with_defaults = request.use_default_operations.unwrap_or(true);
    let operations = operations::complete(work, given, metadata.as_deref(), with_defaults);
    check_attributes(work, request, kind, &name, metadata.as_deref());
    check_meta(work, request, kind);
    check_remote_or_guest(work, request, kind, &name);
    work.check()?;
    Ok(Prepared { name, metadata, operations })
}

fn check_id(work: &mut Work<'_>, id: &str) -> Result<(), Stop> {
    if let Some(message) = ids::problem(id, "resource name") {
        return work.stop(message);
    }
    if ids::find(&work.cib, id).is_some() {
        return work.stop(messages::id_already_exists(id));
    }
    Ok(())
}

pub fn pairs(attributes: &Attributes) -> Vec<(String, String)> {
    attributes.iter().map(|(name, value)| (name.clone(), value.clone())).collect()
}

/// Checks the instance attributes against the agent's metadata, and has the agent validate them.
fn check_attributes(
    work: &mut Work<'_>,
    request: &Request,
    kind: Kind,
    name: &AgentName,
    metadata: Option<&Metadata>,
) {
    check_single_lines(work, name, &request.instance_attributes);
    let Some(metadata) = metadata else { return };
    let force = request.allow_invalid_instance_attributes;
    let without_server;
    let metadata = match kind {
        Kind::Remote => {
            without_server = crate::cluster::node_remote::without_server(work, metadata, request);
            &without_server
        }
        _ => metadata,
    };
    let fencing = work.env.agents.described(Described::FencingDevice);
    let (noun, extra): (&str, &[Parameter]) = match kind {
        Kind::Resource | Kind::Remote => ("resource", &[]),
        Kind::Stonith => ("stonith", &fencing.parameters),
    };
    let mut given = pairs(&request.instance_attributes);
    if kind == Kind::Remote {
        given.retain(|(name, _)| name != "server");
    }
    // Other tools write empty values, and the exported commands, which are forced, must rebuild them.
    for (name, _) in given.iter().filter(|(_, value)| value.is_empty() && !force) {
        work.error(messages::option_cannot_be_empty(name));
    }
    work.report_all(check::new_options(Subject { kind: noun, force }, metadata, extra, &given));
    check_unique(work, name, metadata, &given, None, force);
    validate(work, request, name, metadata, &given);
}

/// Reports line breaks in the options of a fence agent, which reads one option per line.
pub fn check_single_lines(work: &mut Work<'_>, agent: &AgentName, given: &Attributes) {
    for (name, value) in given.iter().filter(|_| agent.is_stonith()) {
        if name.contains('\n') || value.contains('\n') {
            work.error(messages::fence_option_has_line_break(name));
        }
    }
}

/// Reports values of unique parameters that another resource of the same agent already has. `updated` is the resource
/// being updated.
pub fn check_unique(
    work: &mut Work<'_>,
    name: &AgentName,
    metadata: &Metadata,
    given: &[(String, String)],
    updated: Option<Element>,
    force: bool,
) {
    let agent = name.to_string();
    let doc = &work.cib;
    let Some(section) = sections::get(doc, "resources") else { return };
    let mut groups: IndexMap<String, Vec<(String, String)>> = IndexMap::new();
    for parameter in &metadata.parameters {
        if let Some(group) = &parameter.unique_group
            && let Some((_, value)) =
                given.iter().find(|(name, value)| *name == parameter.name && !value.is_empty())
        {
            groups.entry(group.clone()).or_default().push((parameter.name.clone(), value.clone()));
        }
    }
    for options in groups.values() {
        let owner = |pair: Element| doc.parent(doc.parent(pair)?);
        let conflicts = |other: Element| {
            doc.name(other) == "primitive"
                && Some(other) != updated
                && options.iter().all(|(name, value)| {
                    nvset::value(doc, other, "instance_attributes", name) == Some(value.as_str())
                })
                && tree::agent_of(doc, other) == agent
        };
        let Some((_, value)) = options.first() else { continue };
        let pairs = doc.with_attr(section, "value", value, |pair| owner(pair).is_some_and(conflicts));
        let mut conflicting: Vec<String> =
            pairs.filter_map(owner).map(|other| tree::id(doc, other)).collect();
        if conflicting.is_empty() {
            continue;
        }
        conflicting.sort();
        conflicting.dedup();
        let message = messages::resource_instance_attr_value_not_unique(options, &agent, &conflicting);
        work.reports.forceable(force, message);
    }
}

/// Runs the agent's `validate-all` action on the options.
fn validate(
    work: &mut Work<'_>,
    request: &Request,
    name: &AgentName,
    metadata: &Metadata,
    given: &[(String, String)],
) {
    if work.failed()
        || !metadata.has_action("validate-all")
        || !work.may_validate(request.enable_agent_self_validation)
    {
        return;
    }
    if let Validation::Invalid(output) = work.env.agents.validate(name, given) {
        validation_failed(
            work,
            &output,
            request.enable_agent_self_validation,
            request.allow_invalid_instance_attributes,
        );
    }
}

/// Reports the output of a failed validation: as a forceable error if `strict`, otherwise as a warning.
pub fn validation_failed(work: &mut Work<'_>, output: &str, strict: bool, force: bool) {
    let result = messages::agent_self_validation_result(output);
    if strict {
        work.forceable(force, result);
        return;
    }
    work.warning(messages::agent_self_validation_auto_on_with_warnings());
    work.warning(result);
}

fn check_meta(work: &mut Work<'_>, request: &Request, kind: Kind) {
    let resource_type = if kind == Kind::Stonith { "stonith" } else { "primitive" };
    let mut given = request.meta_attributes.clone();
    // `container` links a ServiceCheck to its service, so it is not reported as unknown there.
    given.retain(|name, _| name != "container" || request.resource_agent_name != super::check::SERVICE_CHECK);
    warn_meta_without_effect(work, resource_type, &given);
}

/// Warns of meta attributes that the cluster does not know. `resource_type` is `primitive` or `stonith`.
pub fn warn_meta_without_effect(work: &mut Work<'_>, resource_type: &str, given: &Attributes) {
    let described = work.env.agents.described(Described::PrimitiveMeta);
    let mut known: Vec<&str> = described.parameters.iter().map(|parameter| parameter.name.as_str()).collect();
    if resource_type == "stonith" {
        // Only fence devices have these.
        known.extend(["provides", "power-check"]);
    }
    let set = given.iter().filter(|(_, value)| !value.is_empty()).map(|(name, _)| name);
    let unknown: Vec<&String> = set.filter(|name| !known.contains(&name.as_str())).collect();
    if !unknown.is_empty() {
        work.warning(messages::meta_attrs_unknown_to_pcmk(&[resource_type], &unknown, &known));
    }
}

/// Checks a resource that would define a remote or guest node. Those have their own commands, and need an unused name
/// and address.
fn check_remote_or_guest(work: &mut Work<'_>, request: &Request, kind: Kind, name: &AgentName) {
    let force = request.allow_not_suitable_command;
    if name.is_remote() && kind != Kind::Remote {
        work.forceable(force, messages::use_command_node_add_remote());
        let address = request.instance_attributes.get("server").unwrap_or(&request.resource_id).clone();
        crate::node::check_new_address(work, &address);
    }
    if let Some(guest) = request.meta_attributes.get("remote-node").filter(|guest| !guest.is_empty()).cloned()
    {
        work.forceable(force, messages::use_command_node_add_guest());
        let address = request.meta_attributes.get("remote-addr").unwrap_or(&guest).clone();
        let used = crate::node::addresses(work).contains(&guest);
        if used || ids::find(&work.cib, &guest).is_some() || guest == request.resource_id {
            work.error(messages::guest_node_name_already_exists(&guest));
        }
        if address != guest {
            crate::node::check_new_address(work, &address);
        }
    }
}

/// Writes the primitive below `parent`, disabled if requested, and returns it.
pub fn append(
    work: &mut Work<'_>,
    parent: Element,
    position: Option<usize>,
    request: &Request,
    prepared: &Prepared,
) -> Element {
    let doc = &mut work.cib;
    let position = position.unwrap_or(usize::MAX);
    let primitive = doc.insert(parent, position, "primitive");
    doc.set_attr(primitive, "id", &request.resource_id);
    doc.set_attr(primitive, "class", &prepared.name.standard);
    doc.set_attr(primitive, "type", &prepared.name.kind);
    if let Some(provider) = &prepared.name.provider {
        doc.set_attr(primitive, "provider", provider);
    }
    let mut meta = request.meta_attributes.clone();
    if request.ensure_disabled && meta.is_empty() {
        switch::set(work, primitive, "target-role", "Stopped");
    } else if request.ensure_disabled {
        meta.insert("target-role".to_owned(), "Stopped".to_owned());
    }
    let doc = &mut work.cib;
    for (kind, attributes) in
        [("instance_attributes", &request.instance_attributes), ("meta_attributes", &meta)]
    {
        let pairs = pairs(attributes);
        if !pairs.is_empty() {
            nvset::create_with_empty(doc, primitive, kind, None, &pairs);
        }
    }
    if !prepared.operations.is_empty() {
        let operations = doc.append(primitive, "operations");
        for operation in &prepared.operations {
            operations::append(doc, operations, &request.resource_id, operation);
        }
    }
    primitive
}
