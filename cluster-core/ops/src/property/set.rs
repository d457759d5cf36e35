//! `property set` and `property unset`: validate and write cluster properties.

use super::config::READONLY;
use crate::options::{Check, Kind};
use crate::values::{self, INTERVAL_HINT};
use crate::work::{ForceFlags, Stop, Work};
use crate::{nvset, sections};
use indexmap::IndexMap;
use rhapsody_agents_catalog::{Described, Parameter};
use rhapsody_api::{Message, messages};
use rhapsody_cib::{Cib, boolean, nvpair, unsupported};
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const BOOTSTRAP_SET_ID: &str = "cib-bootstrap-options";
/// The properties that only Rhapsody has.
const NOT_IN_PCS: [&str; 1] = ["fencing-power-check"];

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    /// An empty value removes the property.
    pub cluster_properties: IndexMap<String, String>,
    pub force_flags: ForceFlags,
}

pub fn run(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let force = request.force_flags.force();
    check_names(work, &request.cluster_properties, force);
    check_values(work, &request.cluster_properties, force);
    check_removed(work, &request.cluster_properties, force);
    work.check()?;
    warn_fencing_off(work, &request.cluster_properties);
    warn_without_effect(work, &request.cluster_properties);
    warn_of_quorum_policy(work, request.cluster_properties.get("no-quorum-policy").map(String::as_str));
    let section = sections::make(&mut work.cib, "crm_config");
    let block = match first_block(work, section) {
        Some(block) => block,
        None => {
            let block = work.cib.append(section, "cluster_property_set");
            work.cib.set_attr(block, "id", BOOTSTRAP_SET_ID);
            block
        }
    };
    for (name, value) in &request.cluster_properties {
        nvset::set_short(&mut work.cib, block, name, value);
    }
    Ok(())
}

/// The first property set, which is the one that this command writes.
fn first_block(work: &Work<'_>, section: Element) -> Option<Element> {
    work.cib.children_named(section, "cluster_property_set").next()
}

fn current_value<'a>(work: &'a Work<'_>, name: &str) -> Option<&'a str> {
    let section = sections::get(&work.cib, "crm_config")?;
    nvpair::get(&work.cib, first_block(work, section)?, name)
}

/// Reports read-only, unknown and deprecated properties.
fn check_names(work: &mut Work<'_>, given: &IndexMap<String, String>, force: bool) {
    let described = work.env.agents.described(Described::ClusterProperties);
    let has_value = |name: &&String| !given[name.as_str()].is_empty();
    let is_readonly = |name: &&String| READONLY.contains(&name.as_str());
    let readonly: Vec<&String> = given.keys().filter(is_readonly).collect();
    let is_unknown = |name: &&String| !is_readonly(name) && described.parameter(name).is_none();
    let is_not_acknowledgement =
        |name: &&String| !name.starts_with(rhapsody_api::readiness::ACKNOWLEDGED_PREFIX);
    let invalid: Vec<&String> =
        given.keys().filter(has_value).filter(is_not_acknowledgement).filter(is_unknown).collect();
    let known = described.parameters.iter().map(|parameter| &parameter.name);
    // Leave out the properties that only Rhapsody has, so that the message matches pcs's exactly.
    let known = known.filter(|name| !NOT_IN_PCS.contains(&name.as_str()));
    let allowed: Vec<&String> = known.filter(|name| !is_readonly(name)).collect();
    if !readonly.is_empty() {
        work.error(messages::invalid_options("cluster property", &readonly, &allowed));
    }
    if !invalid.is_empty() {
        work.forceable(force, messages::invalid_options("cluster property", &invalid, &allowed));
    }
    for name in given.keys().filter(has_value) {
        if let Some(parameter) = described.parameter(name).filter(|parameter| parameter.deprecated) {
            work.warning(messages::deprecated_option("cluster property", name, &parameter.deprecated_by));
        }
    }
}

fn check_values(work: &mut Work<'_>, given: &IndexMap<String, String>, force: bool) {
    let described = work.env.agents.described(Described::ClusterProperties);
    let check = Check { update: true, force: Some(force), ..Check::new("cluster property", &[]) };
    for (name, value) in given.iter().filter(|(name, _)| !READONLY.contains(&name.as_str())) {
        match described.parameter(name) {
            Some(Parameter { kind, enum_values, .. }) if kind == "select" => {
                let allowed: Vec<&str> = enum_values.iter().flatten().map(String::as_str).collect();
                if !value.is_empty() && !allowed.contains(&value.as_str()) {
                    let message = messages::invalid_option_value(name, value, allowed.as_slice());
                    work.forceable(force, message);
                }
            }
            Some(parameter) => check.value(name, kind_of(parameter), value, &mut work.reports),
            None => {}
        }
    }
}

/// The valid values of a property, according to the type in its metadata.
fn kind_of(parameter: &Parameter) -> Kind {
    match parameter.kind.as_str() {
        "boolean" => Kind::Fits(
            |value| boolean::parse(value).is_some(),
            "a pacemaker boolean value: '0', '1', 'false', 'n', 'no', 'off', 'on', 'true', 'y', 'yes'",
        ),
        "integer" => Kind::Fits(|value| values::is_integer(value) || values::is_score(value), "an integer"),
        "nonnegative_integer" => Kind::Fits(|value| value.parse::<u64>().is_ok(), "a non-negative integer"),
        "score" => Kind::Fits(values::is_score, "an integer or INFINITY or -INFINITY"),
        "duration" | "time" => Kind::Fits(values::is_duration, INTERVAL_HINT),
        "timeout" => {
            Kind::Fits(|value| values::is_duration(value.strip_prefix('-').unwrap_or(value)), INTERVAL_HINT)
        }
        "percentage" => Kind::Fits(
            |value| value.strip_suffix('%').is_some_and(|number| number.parse::<u32>().is_ok()),
            "a non-negative integer followed by '%' (e.g. 0%, 50%, 200%, ...)",
        ),
        _ => Kind::Any,
    }
}

/// Reports properties that are to be removed, but are not set.
fn check_removed(work: &mut Work<'_>, given: &IndexMap<String, String>, force: bool) {
    let missing: Vec<String> = given
        .iter()
        .filter(|(name, value)| value.is_empty() && current_value(work, name).is_none())
        .map(|(name, _)| name.clone())
        .collect();
    if !missing.is_empty() {
        work.forceable(force, messages::cannot_do_action_with_absent_property(&missing, BOOTSTRAP_SET_ID));
    }
}

/// Returns a warning for `no-quorum-policy=ignore` with more than two nodes.
///
/// If two nodes lose contact, one fences the other. With more nodes, each partition may fence some nodes of the other
/// and recover their resources, while the rest of that partition does the same.
pub fn risk_of_quorum_policy(cib: &Cib, policy: Option<&str>) -> Option<Message> {
    let nodes = sections::get(cib, "nodes").map_or(0, |section| cib.children_named(section, "node").count());
    (policy == Some("ignore") && nodes > 2).then(|| messages::quorum_ignored(nodes))
}

pub(crate) fn warn_of_quorum_policy(work: &mut Work<'_>, policy: Option<&str>) {
    if let Some(message) = risk_of_quorum_policy(&work.cib, policy) {
        work.warning(message);
    }
}

fn warn_without_effect(work: &mut Work<'_>, given: &IndexMap<String, String>) {
    for (name, value) in given.iter().filter(|(_, value)| !value.is_empty()) {
        if unsupported::is_ignored_property(name, value) {
            work.warning(messages::property_without_effect(name));
        }
    }
}

/// Warns when fencing is disabled, because a resource may then run on two nodes at once.
fn warn_fencing_off(work: &mut Work<'_>, given: &IndexMap<String, String>) {
    for name in ["fencing-enabled", "stonith-enabled"] {
        if let Some(value) = given.get(name).filter(|value| boolean::parse(value) == Some(false)) {
            work.warning(messages::no_stonith_means_would_be_left_due_to_properties(name, value));
        }
    }
}
