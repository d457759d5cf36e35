//! `resource update`, `stonith update` and `meta`: options, meta attributes and operations.

use super::create::{self, Attributes, pairs};
use super::operations::OperationOptions;
use super::{agent, clone, op, tree};
use crate::nvset;
use crate::work::{ForceFlags, Stop, Work};
use rhapsody_agents_catalog::check::{self, Subject};
use rhapsody_agents_catalog::{AgentName, Described, Metadata, Parameter, Validation};
use rhapsody_api::{Report, messages};
use rhapsody_cib::nvpair;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub resource_id: String,
    pub instance_attributes: Attributes,
    pub meta_attributes: Attributes,
    pub operations: Vec<OperationOptions>,
    pub enable_agent_self_validation: bool,
    pub force: bool,
}

pub fn run(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let id = &request.resource_id;
    let Some(resource) = tree::find(&work.cib, id) else {
        return work.stop(messages::id_not_found_to_update(id));
    };
    if tree::is_clone(&work.cib, resource) {
        return update_clone(work, resource, &request);
    }
    if work.cib.name(resource) != "primitive" {
        return work.stop(messages::id_not_found_to_update(id));
    }
    check_guest(work, resource, &request.meta_attributes, request.force);
    if !work.failed() && request.meta_attributes.values().any(|value| !value.is_empty()) {
        let noun = if tree::is_stonith(&work.cib, resource) { "stonith" } else { "resource" };
        work.warning(messages::meta_attrs_not_validated_by_command(noun));
    }
    check_options(work, resource, &request);
    work.check()?;
    work.touch();
    nvset::update(&mut work.cib, resource, "instance_attributes", &pairs(&request.instance_attributes));
    set_meta(work, resource, &request.meta_attributes, None);
    for operation in request.operations {
        op::update(work, resource, operation, request.force)?;
    }
    Ok(())
}

/// Updates meta attributes. If the resource has no set yet, one is created at `position`, or last.
pub(super) fn set_meta(work: &mut Work<'_>, resource: Element, meta: &Attributes, position: Option<usize>) {
    let doc = &mut work.cib;
    match doc.child(resource, "meta_attributes") {
        Some(block) => {
            for (name, value) in meta {
                nvpair::set_or_remove(doc, block, name, value);
            }
        }
        None if meta.values().any(|value| !value.is_empty()) => {
            nvset::create(doc, resource, "meta_attributes", position, &pairs(meta));
        }
        None => {}
    }
}

/// Updates a clone. All given options become meta attributes.
fn update_clone(work: &mut Work<'_>, clone: Element, request: &Request) -> Result<(), Stop> {
    if !request.operations.is_empty() {
        return work.stop(messages::op_on_clone(&request.resource_id));
    }
    let mut meta = request.meta_attributes.clone();
    meta.extend(request.instance_attributes.clone());
    let agents = clone::agents_in(work, clone);
    clone::check_options(work, &meta, &agents, request.force);
    work.check()?;
    if meta.values().any(|value| !value.is_empty()) {
        work.warning(messages::meta_attrs_not_validated_unsupported_type(&["clone"]));
    }
    convert_master(work, clone);
    set_meta(work, clone, &meta, None);
    Ok(())
}

/// Converts a `<master>`, the promotable clone from before Pacemaker 2, to a `<clone>`.
fn convert_master(work: &mut Work<'_>, clone: Element) {
    if work.cib.name(clone) == "master" {
        work.cib.rename(clone, "clone");
        let promotable = [("promotable".to_owned(), "true".to_owned())];
        nvset::update(&mut work.cib, clone, "meta_attributes", &promotable);
    }
}

/// Checks the changed instance attributes against the agent's metadata, and has the agent validate the result.
fn check_options(work: &mut Work<'_>, resource: Element, request: &Request) {
    if request.instance_attributes.is_empty() {
        return;
    }
    let Ok(name) = AgentName::parse(&tree::agent_of(&work.cib, resource)) else { return };
    create::check_single_lines(work, &name, &request.instance_attributes);
    let Some(metadata) = agent::metadata(work, &name, request.force) else { return };
    let stonith = name.is_stonith();
    let fencing = work.env.agents.described(Described::FencingDevice);
    let extra: &[Parameter] = if stonith { &fencing.parameters } else { &[] };
    let subject = Subject { kind: if stonith { "stonith" } else { "resource" }, force: request.force };
    let given = pairs(&request.instance_attributes);
    let current = current_options(work, resource);
    let is_configured = |name: &str| current.iter().any(|(known, _)| known == name);
    // An existing option may be changed or removed even if the agent does not know it.
    let new: Vec<(String, String)> = given.iter().filter(|(name, _)| !is_configured(name)).cloned().collect();
    let mut reports: Vec<Report> = check::known_only(subject, &metadata, extra, &new);
    let after = merged_options(&current, &given);
    let touched_required = given.iter().any(|(name, _)| is_required(&metadata, name));
    if touched_required {
        reports
            .extend(check::required(subject, &metadata, |name| after.iter().any(|(known, _)| known == name)));
    }
    let with_values: Vec<(String, String)> =
        given.iter().filter(|(_, value)| !value.is_empty()).cloned().collect();
    reports.extend(check::deprecated(subject, &metadata, &with_values));
    work.report_all(reports);
    create::check_unique(work, &name, &metadata, &with_values, Some(resource), request.force);
    if work.failed()
        || !metadata.has_action("validate-all")
        || !work.may_validate(request.enable_agent_self_validation)
    {
        return;
    }
    validate(work, request, &name, &current, &after);
}

/// Runs the agent's validation on the new options. If the current options are already invalid, the change is not
/// refused. That is reported only if validation was requested, so otherwise valid new options need just one run of
/// the agent.
fn validate(
    work: &mut Work<'_>,
    request: &Request,
    name: &AgentName,
    current: &[(String, String)],
    after: &[(String, String)],
) {
    let agents = work.env.agents;
    let run_agent = |options: &[(String, String)]| agents.validate(name, options);
    let strict = request.enable_agent_self_validation;
    if strict {
        match run_agent(current) {
            Validation::Valid => {}
            Validation::Unknown => return,
            Validation::Invalid(output) => {
                let message = messages::agent_self_validation_skipped_updated_resource_misconfigured(&output);
                work.warning(message);
                return;
            }
        }
    }
    let Validation::Invalid(output) = run_agent(after) else { return };
    if strict || run_agent(current) == Validation::Valid {
        create::validation_failed(work, &output, strict, request.force);
    }
}

/// Whether the name is that of a required parameter, or a deprecated name of one.
fn is_required(metadata: &Metadata, name: &str) -> bool {
    let required = |parameter: &Parameter| parameter.required;
    metadata.parameter(name).is_some_and(|parameter| {
        required(parameter)
            || parameter.deprecated_by.iter().any(|new| metadata.parameter(new).is_some_and(required))
    })
}

fn current_options(work: &Work<'_>, resource: Element) -> Vec<(String, String)> {
    let doc = &work.cib;
    doc.child(resource, "instance_attributes").map(|block| nvset::pairs(doc, block)).unwrap_or_default()
}

/// The options after an update, in which an empty value removes the option.
fn merged_options(current: &[(String, String)], given: &[(String, String)]) -> Vec<(String, String)> {
    let mut all: Attributes = current.iter().cloned().collect();
    for (name, value) in given {
        if value.is_empty() {
            all.shift_remove(name);
        } else {
            all.insert(name.clone(), value.clone());
        }
    }
    all.into_iter().collect()
}

/// Refuses, unless forced, to change `remote-node`, because guest nodes have their own commands.
fn check_guest(work: &mut Work<'_>, resource: Element, meta: &Attributes, force: bool) {
    let current_guest =
        nvset::value(&work.cib, resource, "meta_attributes", "remote-node").map(str::to_owned);
    match (meta.get("remote-node").map(String::as_str), current_guest) {
        (Some(""), Some(_)) => work.forceable(force, messages::use_command_node_remove_guest()),
        (Some(name), current_guest) if !name.is_empty() && current_guest.as_deref() != Some(name) => {
            work.forceable(force, messages::use_command_node_add_guest())
        }
        _ => {}
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MetaRequest {
    pub resource_id: String,
    pub meta_attrs: Attributes,
    pub force_flags: ForceFlags,
}

/// `resource.update_meta`.
pub fn meta(work: &mut Work<'_>, request: MetaRequest) -> Result<(), Stop> {
    let id = &request.resource_id;
    let Some(resource) = tree::find(&work.cib, id) else {
        return work.stop(messages::id_not_found(id, &["primitive"]));
    };
    let force = request.force_flags.force();
    let is_clone_or_bundle = matches!(work.cib.name(resource), "clone" | "master" | "bundle");
    check_guest(work, resource, &request.meta_attrs, force);
    if is_clone_or_bundle && request.meta_attrs.values().any(|value| !value.is_empty()) {
        work.warning(messages::meta_attrs_not_validated_unsupported_type(&["bundle", "clone"]));
        let agents = clone::agents_in(work, resource);
        if tree::is_clone(&work.cib, resource) {
            clone::check_options(work, &request.meta_attrs, &agents, force);
        }
    } else if !is_clone_or_bundle {
        let resource_type = if tree::is_stonith(&work.cib, resource) { "stonith" } else { "primitive" };
        create::warn_meta_without_effect(work, resource_type, &request.meta_attrs);
    }
    work.check()?;
    convert_master(work, resource);
    set_meta(work, resource, &request.meta_attrs, None);
    Ok(())
}

#[cfg(test)]
#[path = "update_tests.rs"]
mod tests;
