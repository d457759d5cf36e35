//! Checks that the agent of a primitive exists, and that the primitive's parameters agree with its metadata.

use super::lookup::{configured_agent, template_of};
use super::{Findings, operations};
use crate::language::Kind;
use crate::suggest::hint;
use crate::work::{Object, find};
use rhapsody_agents_catalog::{AgentName, Agents, Described, Metadata, Parameter};
use rhapsody_cib::{Cib, ids};
use rhapsody_xml::Element;

/// Parameters that are accepted for every agent, even if its metadata does not list them.
const COMMON_PARAMETERS: [&str; 5] = ["trace_ra", "trace_file", "trace_dir", "OCF_CHECK_LEVEL", "depth"];
/// Parameters that fence devices accept in addition to those of `Described::FencingDevice`.
const DEVICE_PARAMETERS: [&str; 4] = ["stonith-timeout", "priority", "provides", "action"];

/// Checks the agent, parameters and operations of the primitive or template `id`.
pub fn check(cib: &Cib, agents: &dyn Agents, object: Object, id: &str, findings: &mut Findings) {
    let resource = object.element;
    if let Some(template) = cib.attr(resource, "template")
        && find(cib, template).is_none()
    {
        findings.error(format!("{template}: no such resource template"));
        return;
    }
    let Some(agent) = configured_agent(cib, agents, resource) else { return };
    let metadata = match agent.metadata {
        Ok(metadata) => metadata,
        Err(reason) => {
            findings.error(unavailable_agent_error(agents, &agent.name, &reason));
            return;
        }
    };
    // The parameters of a template are checked with each primitive that uses it.
    if object.kind == Kind::Primitive {
        check_required_parameters(cib, resource, id, &metadata, findings);
        for parameter in parameter_names(cib, resource) {
            if !accepts_parameter(agents, &agent.name, &metadata, parameter) {
                let suggestion = hint(parameter, metadata.parameters.iter().map(|valid| valid.name.as_str()));
                findings.error(format!("{id}: parameter \"{parameter}\" is not known{suggestion}"));
            }
        }
    }
    operations::check(cib, resource, id, &metadata, findings);
}

/// Words the error about an agent without metadata, and suggests a similar agent of the same class.
fn unavailable_agent_error(agents: &dyn Agents, agent: &AgentName, reason: &str) -> String {
    let installed = agents.installed();
    let same_class = installed.iter().filter(|other| other.standard == agent.standard);
    let suggestion = hint(&agent.kind, same_class.map(|other| other.kind.as_str()));
    format!("{agent}: no such resource agent, or it has no meta-data: {reason}{suggestion}")
}

/// Reports each required parameter that is set neither under its own name nor under a deprecated one.
fn check_required_parameters(
    cib: &Cib,
    primitive: Element,
    id: &str,
    metadata: &Metadata,
    findings: &mut Findings,
) {
    // A list that is included by `id-ref` may supply any parameter.
    if cib.children_named(primitive, "instance_attributes").any(|list| cib.has_attr(list, "id-ref")) {
        return;
    }
    let configured = parameter_names(cib, primitive);
    let is_set = |parameter: &Parameter| configured.contains(&parameter.name.as_str());
    for required in metadata.parameters.iter().filter(|parameter| parameter.required && !parameter.deprecated)
    {
        let mut old_names =
            metadata.parameters.iter().filter(|old| old.deprecated_by.contains(&required.name));
        if !is_set(required) && !old_names.any(is_set) {
            findings.error(format!("{id}: required parameter \"{}\" not defined", required.name));
        }
    }
}

/// Whether the agent declares `parameter`, or the cluster accepts it for every agent of this class.
fn accepts_parameter(agents: &dyn Agents, agent: &AgentName, metadata: &Metadata, parameter: &str) -> bool {
    metadata.parameter(parameter).is_some()
        || COMMON_PARAMETERS.contains(&parameter)
        || parameter.starts_with("CRM_meta_")
        || (agent.is_stonith() && is_device_parameter(agents, parameter))
}

fn is_device_parameter(agents: &dyn Agents, parameter: &str) -> bool {
    DEVICE_PARAMETERS.contains(&parameter)
        || agents.described(Described::FencingDevice).parameter(parameter).is_some()
}

/// Returns the names of the parameters that a primitive and its template set.
fn parameter_names(cib: &Cib, primitive: Element) -> Vec<&str> {
    let mut names = Vec::new();
    for resource in std::iter::once(primitive).chain(template_of(cib, primitive)) {
        for list in cib.children_named(resource, "instance_attributes") {
            names.extend(cib.children_named(list, "nvpair").filter_map(|pair| pair_name(cib, pair)));
        }
    }
    names
}

/// Returns the name of an `nvpair`, or else that of the pair that its `id-ref` refers to.
fn pair_name(cib: &Cib, pair: Element) -> Option<&str> {
    cib.attr(pair, "name").or_else(|| {
        let target = ids::find(cib, cib.attr(pair, "id-ref")?)?;
        cib.attr(target, "name")
    })
}
