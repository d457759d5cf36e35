//! Checks a primitive against the metadata of its agent.

use super::{Findings, options};
use crate::language::{AgentParts, Kind};
use crate::suggest::hint;
use crate::work::{Object, find};
use rhapsody_agents_catalog::{AgentName, Agents, Described, Metadata};
use rhapsody_cib::{Cib, duration};
use rhapsody_xml::Element;
use std::sync::Arc;

/// Operations that are accepted for every agent, even if its metadata does not list them.
const OPERATIONS: [&str; 12] = [
    "start",
    "stop",
    "monitor",
    "promote",
    "demote",
    "notify",
    "reload",
    "reload-agent",
    "migrate_to",
    "migrate_from",
    "meta-data",
    "validate-all",
];
/// Parameters that are accepted for every agent, even if its metadata does not list them.
const PARAMETERS: [&str; 5] = ["trace_ra", "trace_file", "trace_dir", "OCF_CHECK_LEVEL", "depth"];
/// Parameters that fence devices accept in addition to those of `Described::FencingDevice`.
const DEVICE_PARAMETERS: [&str; 4] = ["stonith-timeout", "priority", "provides", "action"];

/// The name of an agent, with its metadata or the reason why that is unavailable.
pub type AgentLookup = (AgentName, Result<Arc<Metadata>, String>);

/// Resolves a possibly abbreviated agent name, such as `Dummy` or `ocf:Dummy`, into class, provider and type.
pub fn find_agent(agents: &dyn Agents, text: &str) -> Result<AgentParts, String> {
    let parts: Vec<&str> = text.split(':').collect();
    if parts.iter().any(|part| part.is_empty()) {
        return Err(format!("Expected [<class>:[<provider>:]]<type>, not '{text}'"));
    }
    let (class, kind) = match parts.as_slice() {
        // An instance of a systemd template may have colons in its name.
        [class, ..] if matches!(*class, "systemd" | "service") && text.contains('@') => {
            return Ok(((*class).to_owned(), None, text[class.len() + 1..].to_owned()));
        }
        [class, provider, kind] => {
            return Ok(((*class).to_owned(), Some((*provider).to_owned()), (*kind).to_owned()));
        }
        [class, kind] => (*class, *kind),
        [kind] => ("ocf", *kind),
        _ => return Err(format!("Expected [<class>:[<provider>:]]<type>, not '{text}'")),
    };
    if class != "ocf" {
        return Ok((class.to_owned(), None, kind.to_owned()));
    }
    let heartbeat_agent = AgentName::new("ocf", Some("heartbeat"), kind);
    let provider = match agents.metadata(&heartbeat_agent) {
        Ok(_) => None,
        Err(_) => agents.installed().into_iter().find(|name| name.standard == "ocf" && name.kind == kind),
    };
    let provider = provider.and_then(|name| name.provider).unwrap_or_else(|| "heartbeat".to_owned());
    Ok(("ocf".to_owned(), Some(provider), kind.to_owned()))
}

/// The agent of a primitive, or of its template.
pub fn metadata(cib: &Cib, agents: &dyn Agents, e: Element) -> Option<AgentLookup> {
    let template = cib.attr(e, "template").and_then(|id| find(cib, id)).map(|template| template.element);
    let e = template.unwrap_or(e);
    let name = AgentName::new(cib.attr(e, "class")?, cib.attr(e, "provider"), cib.attr(e, "type")?);
    let found = agents.metadata(&name).map_err(|error| error.reason);
    Some((name, found))
}

/// Returns the name-value pairs of all `tag` lists of a primitive and of its template.
fn pairs<'a>(cib: &'a Cib, e: Element, tag: &str) -> Vec<(&'a str, Option<&'a str>)> {
    let template = cib.attr(e, "template").and_then(|id| find(cib, id)).map(|template| template.element);
    let lists = [Some(e), template].into_iter().flatten();
    let lists = lists.flat_map(|e| cib.children_named(e, tag).collect::<Vec<_>>());
    lists
        .flat_map(|list| cib.children_named(list, "nvpair").collect::<Vec<_>>())
        .filter_map(|pair| {
            let target = cib.attr(pair, "id-ref").and_then(|id| rhapsody_cib::ids::find(cib, id));
            let target = target.unwrap_or(pair);
            let name = cib.attr(pair, "name").or_else(|| cib.attr(target, "name"))?;
            Some((name, cib.attr(target, "value")))
        })
        .collect()
}

/// Checks the meta attributes, agent, parameters and operations of a primitive or template.
pub fn check(cib: &Cib, agents: &dyn Agents, object: Object, name: &str, findings: &mut Findings) {
    let e = object.element;
    options::check_meta(cib, agents, object, name, findings);
    if let Some(template) = cib.attr(e, "template").filter(|id| find(cib, id).is_none()) {
        return findings.error(format!("{template}: no such resource template"));
    }
    let Some((agent, found)) = metadata(cib, agents, e) else { return };
    let metadata = match found {
        Ok(metadata) => metadata,
        Err(reason) => {
            let installed = agents.installed();
            let of_class = installed.iter().filter(|other| other.standard == agent.standard);
            let near = hint(&agent.kind, of_class.map(|other| other.kind.as_str()));
            return findings
                .error(format!("{agent}: no such resource agent, or it has no meta-data: {reason}{near}"));
        }
    };
    if object.kind == Kind::Primitive {
        check_parameters(cib, agents, e, name, (&agent, &metadata), findings);
    }
    check_operations(cib, e, name, &metadata, findings);
}

/// Reports required parameters that are missing, and parameters that the agent does not know.
fn check_parameters(
    cib: &Cib,
    agents: &dyn Agents,
    e: Element,
    name: &str,
    (agent, metadata): (&AgentName, &Metadata),
    findings: &mut Findings,
) {
    let given = pairs(cib, e, "instance_attributes");
    // A list included by `id-ref` may supply any parameter, so required parameters are not checked then.
    let by_reference = cib.children_named(e, "instance_attributes").any(|list| cib.has_attr(list, "id-ref"));
    let has = |name: &str| given.iter().any(|(given, _)| *given == name);
    for parameter in metadata.parameters.iter().filter(|parameter| parameter.required && !by_reference) {
        let has_old_name = metadata
            .parameters
            .iter()
            .any(|old| old.deprecated_by.contains(&parameter.name) && has(&old.name));
        if !has(&parameter.name) && !has_old_name && !parameter.deprecated {
            findings.error(format!("{name}: required parameter \"{}\" not defined", parameter.name));
        }
    }
    for (given, _) in &given {
        let known = metadata.parameter(given).is_some()
            || PARAMETERS.contains(given)
            || given.starts_with("CRM_meta_")
            || (agent.is_stonith()
                && (DEVICE_PARAMETERS.contains(given)
                    || agents.described(Described::FencingDevice).parameter(given).is_some()));
        if !known {
            let near = hint(given, metadata.parameters.iter().map(|parameter| parameter.name.as_str()));
            findings.error(format!("{name}: parameter \"{given}\" is not known{near}"));
        }
    }
}

/// Returns the timeout from `op_defaults`, ignoring sets that have a rule.
fn default_timeout(cib: &Cib) -> Option<&str> {
    let sets = cib.op_defaults().into_iter().flat_map(|section| cib.children(section));
    let mut sets = sets.filter(|set| cib.child(*set, "rule").is_none());
    sets.find_map(|set| {
        let mut pairs = cib.children_named(set, "nvpair");
        pairs.find(|pair| cib.attr(*pair, "name") == Some("timeout")).and_then(|pair| cib.attr(pair, "value"))
    })
}

/// Reports unknown operations, unsuitable intervals, and timeouts below those that the agent advises.
fn check_operations(cib: &Cib, e: Element, name: &str, metadata: &Metadata, findings: &mut Findings) {
    let list = cib.child(e, "operations");
    let ops: Vec<Element> = list.map(|list| cib.children_named(list, "op").collect()).unwrap_or_default();
    // The agent's entry for an operation, preferably that for the same role.
    let advice = |operation: &str, role: Option<&str>| {
        let mut actions = metadata.actions.iter().filter(|action| action.name == operation);
        let same = actions.clone().find(|action| action.role.as_deref() == role);
        same.or_else(|| actions.next())
    };
    let warn_if_timeout_is_short =
        |operation: &str, role: Option<&str>, given: Option<&str>, findings: &mut Findings| {
            let (origin, text) = match (given, default_timeout(cib)) {
                (Some(text), _) => ("specified", text),
                (None, Some(text)) => ("default", text),
                (None, None) => return,
            };
            let advised = advice(operation, role).and_then(|action| action.timeout.as_deref());
            let Some(advised) = advised else { return };
            if duration::parse_ms(text)
                .zip(duration::parse_ms(advised))
                .is_some_and(|(text, advised)| text < advised)
            {
                findings.warn(format!(
                    "{name}: {origin} timeout {text} for {operation} is smaller than the advised {advised}"
                ));
            }
        };
    let mut intervals: Vec<(&str, u64)> = Vec::new();
    for op in ops {
        let operation = cib.attr(op, "name").unwrap_or_default();
        let role = cib.attr(op, "role");
        if !OPERATIONS.contains(&operation) && !metadata.has_action(operation) {
            let near = hint(operation, OPERATIONS);
            findings
                .error(format!("{name}: Action '{operation}' not found in Resource Agent meta-data{near}"));
        }
        warn_if_timeout_is_short(operation, role, cib.attr(op, "timeout"), findings);
        let interval = cib.attr(op, "interval").and_then(duration::parse_ms).unwrap_or(0);
        let is_one_shot = matches!(operation, "start" | "stop" | "promote" | "demote");
        if operation == "monitor" && interval == 0 && !is_traced(cib, op) {
            findings.warn(format!("{name}: interval in {operation} should be larger than 0"));
        } else if interval > 0 && intervals.contains(&(operation, interval)) {
            findings.warn(format!(
                "{name}: interval in {operation} must be unique, {} is there twice",
                cib.attr(op, "interval").unwrap_or_default()
            ));
        } else if interval > 0 && is_one_shot {
            findings.warn(format!("{name}: interval in {operation} must be 0"));
        }
        intervals.push((operation, interval));
    }
    for operation in ["start", "stop"] {
        if !intervals.iter().any(|(configured, _)| *configured == operation) {
            warn_if_timeout_is_short(operation, None, None, findings);
        }
    }
}

/// `resource trace ID probe` adds a monitor with interval 0, which must not cause a warning.
fn is_traced(cib: &Cib, op: Element) -> bool {
    cib.descendants(op).any(|e| cib.attr(e, "name") == Some("trace_ra"))
}
