//! `property set` and `property unset`: validate and write cluster properties.

use super::config::READONLY;
use crate::options::{Check, Kind, Options};
use crate::values::{self, INTERVAL_HINT};
use crate::work::{ForceFlags, Stop, Work};
use crate::{nvset, sections};
use rhapsody_agents_catalog::{Described, Metadata, Parameter};
use rhapsody_cib::{Cib, ClusterOptions, Origin, boolean, nvpair};
use rhapsody_reports::readiness::ACKNOWLEDGED_PREFIX;
use rhapsody_reports::{Message, messages};
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The id of the property set that is created if the CIB has none.
const BOOTSTRAP_SET_ID: &str = "cib-bootstrap-options";
/// Names the options in messages.
const OPTION_KIND: &str = "cluster property";
/// The properties that only Rhapsody has.
const NOT_IN_PCS: [&str; 1] = ["fencing-power-check"];

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    /// An empty value removes the property.
    pub cluster_properties: Options,
    pub force_flags: ForceFlags,
}

/// Sets and removes properties in the first property set.
pub fn run(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let given = &request.cluster_properties;
    let force = request.force_flags.force();
    check_names(work, given, force);
    check_values(work, given, force);
    check_removed(work, given, force);
    work.check()?;
    let before = ClusterOptions::at(&work.cib, work.env.now);
    let before: Vec<Option<String>> =
        given.keys().map(|name| before.configured(name).map(str::to_owned)).collect();
    let set = first_set_or_new(&mut work.cib);
    // A value under the current name would stay in force. If the request has that name too, the next loop sets it.
    for (name, value) in given.iter().filter(|(_, value)| !value.is_empty()) {
        if let Some(current) = current_name(name).filter(|it| nvpair::find(&work.cib, set, it).is_some()) {
            nvpair::set(&mut work.cib, set, current, value);
        }
    }
    for (name, value) in given {
        nvset::set_short(&mut work.cib, set, name, value);
    }
    warn_if_not_in_force(work, set, given, &before);
    Ok(())
}

/// The current name of the property that was formerly called `name`.
pub(crate) fn current_name(name: &str) -> Option<&'static str> {
    rhapsody_options::property(name).map(|property| property.name).filter(|current| *current != name)
}

/// The first property set, which is the one that this command writes.
fn first_set(doc: &Document) -> Option<Element> {
    doc.child(sections::get(doc, "crm_config")?, "cluster_property_set")
}

fn first_set_or_new(doc: &mut Document) -> Element {
    if let Some(set) = first_set(doc) {
        return set;
    }
    let section = sections::make(doc, "crm_config");
    let set = doc.append(section, "cluster_property_set");
    doc.set_attr(set, "id", BOOTSTRAP_SET_ID);
    set
}

fn current_value<'a>(doc: &'a Document, name: &str) -> Option<&'a str> {
    nvpair::get(doc, first_set(doc)?, name)
}

fn is_readonly(name: &str) -> bool {
    READONLY.contains(&name)
}

/// Whether the cluster does not know the property. The acknowledgements of `cluster check` are known by their prefix.
fn is_unknown(metadata: &Metadata, name: &str) -> bool {
    !name.starts_with(ACKNOWLEDGED_PREFIX) && !is_readonly(name) && metadata.parameter(name).is_none()
}

/// The names that an error lists as allowed. Those that only Rhapsody has are left out, so that the message matches
/// pcs's exactly.
fn allowed_names(metadata: &Metadata) -> Vec<&str> {
    let names = metadata.parameters.iter().map(|parameter| parameter.name.as_str());
    names.filter(|name| !NOT_IN_PCS.contains(name) && !is_readonly(name)).collect()
}

/// Reports read-only, unknown and deprecated properties. Unknown and deprecated ones may be removed without a report.
fn check_names(work: &mut Work<'_>, given: &Options, force: bool) {
    let metadata = work.env.agents.described(Described::ClusterProperties);
    let allowed = allowed_names(&metadata);
    let readonly: Vec<&String> = given.keys().filter(|name| is_readonly(name)).collect();
    if !readonly.is_empty() {
        work.error(messages::invalid_options(OPTION_KIND, &readonly, &allowed));
    }
    let assigned: Vec<&str> =
        given.iter().filter(|(_, value)| !value.is_empty()).map(|(name, _)| name.as_str()).collect();
    let unknown: Vec<&str> = assigned.iter().copied().filter(|name| is_unknown(&metadata, name)).collect();
    if !unknown.is_empty() {
        work.forceable(force, messages::invalid_options(OPTION_KIND, &unknown, &allowed));
    }
    for name in assigned {
        if let Some(parameter) = metadata.parameter(name).filter(|parameter| parameter.deprecated) {
            work.warning(messages::deprecated_option(OPTION_KIND, name, &parameter.deprecated_by));
        }
    }
}

/// Reports values that do not have the type of their property.
fn check_values(work: &mut Work<'_>, given: &Options, force: bool) {
    let metadata = work.env.agents.described(Described::ClusterProperties);
    let check = Check { update: true, force: Some(force), ..Check::new(OPTION_KIND, &[]) };
    for (name, value) in given.iter().filter(|(name, _)| !is_readonly(name)) {
        let Some(parameter) = metadata.parameter(name) else { continue };
        if parameter.kind == "select" {
            let allowed: Vec<&str> = parameter.enum_values.iter().flatten().map(String::as_str).collect();
            if !value.is_empty() && !allowed.contains(&value.as_str()) {
                work.forceable(force, messages::invalid_option_value(name, value, allowed.as_slice()));
            }
        } else {
            check.value(name, value_kind(parameter), value, &mut work.reports);
        }
    }
}

/// The valid values of a property, according to the type in its metadata.
fn value_kind(parameter: &Parameter) -> Kind {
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
fn check_removed(work: &mut Work<'_>, given: &Options, force: bool) {
    let missing: Vec<String> = given
        .iter()
        .filter(|(name, value)| value.is_empty() && current_value(&work.cib, name).is_none())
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
pub(crate) fn risk_of_quorum_policy(cib: &Cib, policy: Option<&str>) -> Option<Message> {
    let nodes = sections::get(cib, "nodes").map_or(0, |section| cib.children_named(section, "node").count());
    (policy == Some("ignore") && nodes > 2).then(|| messages::quorum_ignored(nodes))
}

/// Warns of each property that is not as the request asks. The guards cannot see all of these, because the set may
/// have had the value already. `before` has the value that was in force for each.
fn warn_if_not_in_force(work: &mut Work<'_>, set: Element, given: &Options, before: &[Option<String>]) {
    let options = ClusterOptions::at(&work.cib, work.env.now);
    let set_id = work.cib.attr(set, "id").unwrap_or_default();
    let has_rule = work.cib.child(set, "rule").is_some();
    for ((name, value), before) in given.iter().zip(before) {
        let default = rhapsody_options::property(name).and_then(|setting| setting.default);
        let is_reset =
            |origin: Origin| default == Some(origin.value) || before.as_deref() != Some(origin.value);
        match options.origin(name) {
            // Removing a property under one of its two names is no attempt to change it under the other.
            Some(origin) if value.is_empty() && (origin.name != name || is_reset(origin)) => {}
            Some(origin) if origin.value != value => {
                work.reports.warning(messages::property_overridden(
                    name,
                    origin.set,
                    (origin.name, origin.value),
                ));
            }
            None if has_rule && !value.is_empty() => {
                work.reports.warning(messages::property_set_not_in_effect(name, set_id));
            }
            _ => {}
        }
    }
}
