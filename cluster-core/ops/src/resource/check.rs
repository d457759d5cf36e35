//! Health checks. They are ordinary resources and constraints, so they work with every engine and tool.
//!
//! A service's check is in no group, and its orders are optional. Adding, removing or refreshing it therefore
//! restarts nothing, although no engine probes a resource that has a `container`.

use super::create::{self, Attributes};
use super::{create_as_clone, group, tree};
use crate::constraint::{order, rule};
use crate::work::{ForceFlags, Stop, Work};
use crate::{ids, nvset, sections};
use rhapsody_api::messages;
use rhapsody_cib::duration;
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The agent that checks a service on the node where it runs.
pub const SERVICE_CHECK: &str = "ocf:rhapsody:ServiceCheck";
/// The agent that runs a check on every node, and publishes the result as a node attribute.
pub const NODE_CHECK: &str = "ocf:rhapsody:NodeCheck";
/// The score of a node that passes a check that bans. A node without a result is not banned, but must not win by a
/// location preference either.
pub const PASSING_SCORE: i64 = 10_000;
/// A check can fail on every node for an outside cause, and the service must come back when that is over.
const FAILURE_TIMEOUT: &str = "5min";
const STICKINESS: &str = "resource-stickiness";
/// The timeout of one attempt, for a check without a `timeout` option.
const ATTEMPT_TIMEOUT_DEFAULT_S: u64 = 5;
/// The part of the monitor timeout that is left for publishing the result.
const PUBLISH_MARGIN_S: u64 = 20;

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct CheckRequest {
    pub resource_id: String,
    /// One of `url`, `port`, `command` and `interface`, and the other options of the command line.
    pub options: Attributes,
    pub force_flags: ForceFlags,
}

impl CheckRequest {
    pub fn new(resource_id: &str, options: Attributes, force_flags: ForceFlags) -> CheckRequest {
        CheckRequest { resource_id: resource_id.to_owned(), options, force_flags }
    }

    fn take(&mut self, name: &str) -> Option<String> {
        self.options.shift_remove(name)
    }

    /// Builds the request for the check's primitive. `id` and `interval` are taken out of the options, and the rest
    /// become the agent's parameters.
    fn primitive(
        mut self,
        doc: &Document,
        agent: &str,
        interval: &str,
        start_timeout: Option<String>,
    ) -> create::Request {
        let id = self.take("id").unwrap_or_else(|| ids::free(doc, &format!("{}-check", self.resource_id)));
        let interval = self.take("interval").unwrap_or_else(|| interval.to_owned());
        let timeout = monitor_timeout(self.options.get("timeout").map(String::as_str));
        create::Request {
            resource_id: id,
            resource_agent_name: agent.to_owned(),
            operation_list: vec![
                attributes([("name", "monitor"), ("interval", &interval), ("timeout", &timeout)]),
                attributes([("name", "start"), ("timeout", start_timeout.as_ref().unwrap_or(&timeout))]),
            ],
            instance_attributes: self.options,
            enable_agent_self_validation: true,
            ..Default::default()
        }
    }
}

fn attributes<const N: usize>(pairs: [(&str, &str); N]) -> Attributes {
    pairs.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// The monitor timeout for a check whose attempts time out after `attempt`. The agent spends at most half of it on an
/// attempt, and needs time to publish the result.
pub fn monitor_timeout(attempt: Option<&str>) -> String {
    let attempt_s =
        attempt.and_then(duration::parse_ms).map_or(ATTEMPT_TIMEOUT_DEFAULT_S, |ms| ms.div_ceil(1000));
    format!("{}s", attempt_s.saturating_mul(2).saturating_add(PUBLISH_MARGIN_S))
}

/// The node attribute that a NodeCheck sets to 1 or 0.
pub fn attribute(check: &str) -> String {
    format!("passes-{check}")
}

fn find(work: &mut Work<'_>, id: &str) -> Result<Element, Stop> {
    let found = tree::find(&work.cib, id);
    found.map_or_else(|| work.stop(messages::id_not_found_of_resource(id)), Ok)
}

/// `resource check add`: creates a ServiceCheck for a primitive, and orders the primitive's dependents after it.
pub fn add(work: &mut Work<'_>, mut request: CheckRequest) -> Result<(), Stop> {
    let id = request.resource_id.clone();
    let service = find(work, &id)?;
    let doc = &work.cib;
    let obstacle = match (doc.name(service), doc.name(tree::top(doc, service))) {
        (_, "clone" | "master" | "bundle") => Some(
            "a check cannot recover an instance of a clone or bundle; 'resource check steer' moves what uses it",
        ),
        ("group", _) => Some("it is a group; name the member that a failure is to restart"),
        _ if tree::is_stonith(doc, service) => Some("it is a fence device"),
        _ if service_of(doc, service).is_some() => Some("it is a check itself"),
        _ => None,
    };
    if let Some(reason) = obstacle {
        return work.stop(messages::check_not_possible(&id, reason));
    }
    let start_timeout = request.take("start_timeout").unwrap_or_else(|| "60s".to_owned());
    let mut check = request.primitive(&work.cib, SERVICE_CHECK, "10s", Some(start_timeout));
    check.meta_attributes = attributes([("container", &id), ("failure-timeout", FAILURE_TIMEOUT)]);
    let first = check.resource_id.clone();
    create::run(work, check)?;
    for then in dependents(&work.cib, service) {
        let options = attributes([("kind", "Optional"), ("symmetrical", "false")]);
        order::run(work, order::Request { first: first.clone(), then, options, ..Default::default() })?;
    }
    Ok(())
}

/// `resource check steer`: creates a cloned NodeCheck, and location rules that prefer the nodes that pass it. Without a
/// `weight`, the nodes that fail are banned.
pub fn steer(work: &mut Work<'_>, mut request: CheckRequest) -> Result<(), Stop> {
    let resource = find(work, &request.resource_id)?;
    let steered = tree::id(&work.cib, tree::top(&work.cib, resource));
    let weight = request.take("weight");
    if let Some(text) = weight.as_deref().filter(|text| !matches!(text.parse(), Ok(1..1_000_000))) {
        return work.stop(messages::invalid_option_value("weight", text, "a number from 1 to 999999"));
    }
    let primitive = request.primitive(&work.cib, NODE_CHECK, "2s", None);
    let check = primitive.resource_id.clone();
    create_as_clone::run(work, create_as_clone::Request { primitive, ..Default::default() })?;
    // Each rule has the suffix of its id, the attribute value that it matches, and its score.
    let ban = weight.is_none().then(|| ("ban", 0, "-INFINITY".to_owned()));
    let bonus = ("bonus", 1, weight.unwrap_or_else(|| PASSING_SCORE.to_string()));
    for (name, value, score) in ban.into_iter().chain([bonus]) {
        let request = rule::Request {
            resource_id: steered.clone(),
            rule: format!("{} eq {value}", attribute(&check)),
            rule_options: attributes([("score", &score)]),
            constraint_options: attributes([("id", &ids::free(&work.cib, &format!("{check}-{name}")))]),
            ..Default::default()
        };
        rule::create(work, request)?;
    }
    Ok(())
}

/// `resource create-service`: a group of an address and a systemd unit, and the unit's check.
pub fn create_service(work: &mut Work<'_>, mut request: CheckRequest) -> Result<(), Stop> {
    let (name, force) = (request.resource_id.clone(), request.force_flags.force());
    let Some(unit) = request.take("unit") else {
        return work.stop(messages::required_options_are_missing("service", &["unit"]));
    };
    work.check_new_id(&name, "service name");
    // Two resources for one unit would start it on two nodes.
    let users = resources_of_unit(&work.cib, &unit);
    if !users.is_empty() {
        let option = [("unit".to_owned(), unit.clone())];
        work.forceable(force, messages::resource_instance_attr_value_not_unique(&option, "systemd", &users));
    }
    work.check()?;
    let mut create_member = |suffix: &str, agent: &str, instance_attributes| {
        let primitive = create::Request {
            resource_id: format!("{name}-{suffix}"),
            resource_agent_name: agent.to_owned(),
            operation_list: vec![attributes([("name", "monitor"), ("interval", "10s"), ("timeout", "100s")])],
            instance_attributes,
            allow_absent_agent: force,
            allow_invalid_instance_attributes: force,
            enable_agent_self_validation: true,
            ..Default::default()
        };
        group::create(work, group::CreateRequest { primitive, group_id: name.clone(), ..Default::default() })
    };
    if let Some(address) = request.take("address") {
        let parameters = match address.split_once('/') {
            Some((ip, prefix)) => attributes([("ip", ip), ("cidr_netmask", prefix)]),
            None => attributes([("ip", &address)]),
        };
        create_member("address", "ocf:heartbeat:IPaddr2", parameters)?;
    }
    create_member("unit", &format!("systemd:{unit}"), Attributes::new())?;
    if !has_default_stickiness(&work.cib) {
        // Without it, the service would be interrupted again as soon as a failed node returns.
        let group = find(work, &name)?;
        nvset::update(&mut work.cib, group, "meta_attributes", &[(STICKINESS.to_owned(), "100".to_owned())]);
    }
    if request.options.is_empty() {
        return Ok(());
    }
    request.options.entry("id".to_owned()).or_insert(format!("{name}-check"));
    add(work, CheckRequest { resource_id: format!("{name}-unit"), ..request })
}

fn resources_of_unit(doc: &Document, unit: &str) -> Vec<String> {
    let runs_unit = |primitive: &Element| {
        let name = doc.attr(*primitive, "type").unwrap_or_default();
        matches!(doc.attr(*primitive, "class"), Some("systemd" | "service"))
            && name.trim_end_matches(".service") == unit.trim_end_matches(".service")
    };
    tree::primitives(doc).into_iter().filter(runs_unit).map(|primitive| tree::id(doc, primitive)).collect()
}

fn has_default_stickiness(doc: &Document) -> bool {
    let mut defaults = sections::get(doc, "rsc_defaults").into_iter().flat_map(|all| doc.descendants(all));
    defaults.any(|pair| doc.attr(pair, "name") == Some(STICKINESS))
}

/// The resource that a ServiceCheck belongs to; `None` for every other element.
pub fn service_of(doc: &Document, check: Element) -> Option<&str> {
    let is_check =
        doc.attr(check, "type") == Some("ServiceCheck") && tree::agent_of(doc, check) == SERVICE_CHECK;
    is_check.then(|| nvset::value(doc, check, "meta_attributes", "container"))?
}

/// The ServiceChecks of a primitive.
pub fn of_service(doc: &Document, id: &str) -> Vec<Element> {
    let Some(section) = sections::get(doc, "resources") else { return Vec::new() };
    doc.with_attr(section, "type", "ServiceCheck", |check| service_of(doc, check) == Some(id)).collect()
}

fn constraints<'a>(doc: &'a Document, kind: &'a str) -> impl Iterator<Item = Element> + 'a {
    sections::get(doc, "constraints").into_iter().flat_map(move |all| doc.children_named(all, kind))
}

/// The resources whose start is ordered after the start of this one.
fn followers(doc: &Document, first: Element) -> Vec<String> {
    let is_start = |order, side| doc.attr(order, side).is_none_or(|action| action == "start");
    constraints(doc, "rsc_order")
        .filter(|order| doc.attr(*order, "first") == doc.attr(first, "id"))
        .filter(|order| is_start(*order, "first-action") && is_start(*order, "then-action"))
        .filter_map(|order| doc.attr(order, "then").map(str::to_owned))
        .collect()
}

/// The resources that start directly after a primitive, by its group or by an order without sets.
fn dependents(doc: &Document, service: Element) -> Vec<String> {
    let mut found = followers(doc, service);
    if let Some(group) = tree::parent(doc, service) {
        match tree::members(doc, group).into_iter().skip_while(|member| *member != service).nth(1) {
            Some(next) => found.push(tree::id(doc, next)),
            None => found.extend(followers(doc, group)),
        }
    }
    found.sort();
    found.dedup();
    found
}

/// Finds the resources that wait for a service but not for its check. Returns pairs of check and resource.
pub fn not_awaited(doc: &Document) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for check in tree::primitives(doc) {
        let Some(service) = service_of(doc, check).and_then(|id| tree::find(doc, id)) else { continue };
        let (id, waiting) = (tree::id(doc, check), followers(doc, check));
        let missing =
            dependents(doc, service).into_iter().filter(|other| *other != id && !waiting.contains(other));
        found.extend(missing.map(|dependent| (id.clone(), dependent)));
    }
    found
}

/// The elements to remove with a primitive: a service's checks, or the location constraints that were created for a
/// NodeCheck.
pub(crate) fn owned_elements(doc: &Document, primitive: Element) -> Vec<Element> {
    let id = tree::id(doc, primitive);
    if tree::agent_of(doc, primitive) != NODE_CHECK {
        return of_service(doc, &id);
    }
    let (prefix, name) = (format!("{id}-"), attribute(&id));
    constraints(doc, "rsc_location")
        .filter(|location| tree::id(doc, *location).starts_with(&prefix))
        .filter(|location| doc.descendants(*location).any(|e| doc.attr(e, "attribute") == Some(&name)))
        .collect()
}

#[cfg(test)]
#[path = "check_tests.rs"]
mod tests;
