//! Health checks. They are ordinary resources and constraints, so they work with every engine and tool.
//!
//! There are two kinds:
//!
//! - A ServiceCheck ([`add`]) names its service in the meta attribute `container`. The cluster therefore runs it on
//!   the service's node, and recovers the service when the check fails.
//! - A NodeCheck ([`steer`]) is cloned, and writes its result to a node attribute that location rules test.
//!
//! No engine probes a resource that has a `container`, so a ServiceCheck counts as stopped after it is added or
//! refreshed, and is started. That must not restart the resources that wait for it. The check is therefore never a
//! member of the service's group, and the orders that make others wait for it are optional.

mod lookup;
mod service;

use super::create::{self, Attributes};
use super::{create_as_clone, tree};
use crate::constraint::{order, rule};
use crate::ids;
use crate::work::{ForceFlags, Stop, Work};
pub(crate) use lookup::owned_elements;
pub use lookup::{not_awaited, of_service, service_of};
use rhapsody_api::messages;
use rhapsody_cib::duration;
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
pub use service::create_service;
use std::ops::Range;

/// The agent that checks a service on the node where it runs.
pub const SERVICE_CHECK: &str = "ocf:rhapsody:ServiceCheck";
/// The agent that runs a check on every node, and publishes the result as a node attribute.
pub const NODE_CHECK: &str = "ocf:rhapsody:NodeCheck";
/// The score of a node that passes a NodeCheck without a `weight`. Such a check bans the nodes that fail, but not a node
/// that has no result yet. The score is high so that a passing node wins over that one, even against an ordinary
/// location preference.
pub const PASSING_SCORE: i64 = 10_000;
/// The valid values of the option `weight`: the positive scores below `INFINITY`.
const WEIGHTS: Range<i32> = 1..1_000_000;
/// The `failure-timeout` of a ServiceCheck. A check can fail on every node for an outside cause, and the service must
/// come back when that is over.
const FAILURE_TIMEOUT: &str = "5min";
const SERVICE_INTERVAL_DEFAULT: &str = "10s";
const SERVICE_START_TIMEOUT_DEFAULT: &str = "60s";
const NODE_INTERVAL_DEFAULT: &str = "2s";
/// The timeout of one attempt, for a check without a `timeout` option.
const ATTEMPT_TIMEOUT_DEFAULT_S: u64 = 5;
/// The part of the monitor timeout that is left for publishing the result.
const PUBLISH_MARGIN_S: u64 = 20;

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct CheckRequest {
    /// The resource to check or to steer, or the id of the new service.
    pub resource_id: String,
    /// One of `url`, `port`, `command` and `interface`, and the other options of the command line.
    pub options: Attributes,
    pub force_flags: ForceFlags,
}

impl CheckRequest {
    pub fn new(resource_id: &str, options: Attributes, force_flags: ForceFlags) -> CheckRequest {
        CheckRequest { resource_id: resource_id.to_owned(), options, force_flags }
    }

    fn take_option(&mut self, name: &str) -> Option<String> {
        self.options.shift_remove(name)
    }

    /// Builds the request for the check's primitive. `id` and `interval` are taken out of the options, and the rest
    /// become the agent's parameters. Without a `start_timeout`, the start has the timeout of the monitor.
    fn into_primitive(
        mut self,
        doc: &Document,
        agent: &str,
        default_interval: &str,
        start_timeout: Option<&str>,
    ) -> create::Request {
        let id =
            self.take_option("id").unwrap_or_else(|| ids::free(doc, &format!("{}-check", self.resource_id)));
        let interval = self.take_option("interval").unwrap_or_else(|| default_interval.to_owned());
        let timeout = monitor_timeout(self.options.get("timeout").map(String::as_str));
        create::Request {
            resource_id: id,
            resource_agent_name: agent.to_owned(),
            operation_list: vec![
                attributes([("name", "monitor"), ("interval", &interval), ("timeout", &timeout)]),
                attributes([("name", "start"), ("timeout", start_timeout.unwrap_or(&timeout))]),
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

/// The timeout of the monitor operation, for a check whose `timeout` option is `attempt`. The agent spends at most half
/// of the monitor's timeout on an attempt, so this is twice `attempt`, plus a margin for publishing the result.
///
/// A missing or invalid `attempt` counts as the default. Checking the option is left to the agent's validation.
pub fn monitor_timeout(attempt: Option<&str>) -> String {
    let attempt_s =
        attempt.and_then(duration::parse_ms).map_or(ATTEMPT_TIMEOUT_DEFAULT_S, |ms| ms.div_ceil(1000));
    format!("{}s", attempt_s.saturating_mul(2).saturating_add(PUBLISH_MARGIN_S))
}

/// The node attribute that the NodeCheck with this id sets to 1 if it passes, and to 0 if it fails.
pub fn attribute(check: &str) -> String {
    format!("passes-{check}")
}

fn find_resource(work: &mut Work<'_>, id: &str) -> Result<Element, Stop> {
    match tree::find(&work.cib, id) {
        Some(resource) => Ok(resource),
        None => work.stop(messages::id_not_found_of_resource(id)),
    }
}

/// `resource check add`: creates a ServiceCheck for a primitive, and orders the primitive's dependents after it.
pub fn add(work: &mut Work<'_>, mut request: CheckRequest) -> Result<(), Stop> {
    let service_id = request.resource_id.clone();
    let service = find_resource(work, &service_id)?;
    if let Some(reason) = why_not_checkable(&work.cib, service) {
        return work.stop(messages::check_not_possible(&service_id, reason));
    }
    let start_timeout = request.take_option("start_timeout");
    let start_timeout = start_timeout.as_deref().unwrap_or(SERVICE_START_TIMEOUT_DEFAULT);
    let mut check =
        request.into_primitive(&work.cib, SERVICE_CHECK, SERVICE_INTERVAL_DEFAULT, Some(start_timeout));
    check.meta_attributes = attributes([("container", &service_id), ("failure-timeout", FAILURE_TIMEOUT)]);
    let check_id = check.resource_id.clone();
    create::run(work, check)?;
    for then in lookup::dependents(&work.cib, service) {
        let options = attributes([("kind", "Optional"), ("symmetrical", "false")]);
        order::run(work, order::Request { first: check_id.clone(), then, options, ..Default::default() })?;
    }
    Ok(())
}

/// The reason why a resource cannot have a ServiceCheck, if there is one.
fn why_not_checkable(doc: &Document, resource: Element) -> Option<&'static str> {
    if tree::is_clone_or_bundle(doc, tree::top(doc, resource)) {
        Some(
            "a check cannot recover an instance of a clone or bundle; \
             'resource check steer' moves the resources that use it",
        )
    } else if doc.name(resource) == "group" {
        Some("it is a group; name the member to restart when the check fails")
    } else if tree::is_stonith(doc, resource) {
        Some("it is a fence device")
    } else if service_of(doc, resource).is_some() {
        Some("it is a check itself")
    } else {
        None
    }
}

/// `resource check steer`: creates a cloned NodeCheck, and location rules that prefer the nodes that pass it. Without a
/// `weight`, the nodes that fail are banned.
pub fn steer(work: &mut Work<'_>, mut request: CheckRequest) -> Result<(), Stop> {
    let resource = find_resource(work, &request.resource_id)?;
    let steered_id = tree::id(&work.cib, tree::top(&work.cib, resource));
    let weight = request.take_option("weight");
    if let Some(text) = &weight
        && !text.parse::<i32>().is_ok_and(|number| WEIGHTS.contains(&number))
    {
        return work.stop(messages::invalid_option_value("weight", text, "a number from 1 to 999999"));
    }
    let primitive = request.into_primitive(&work.cib, NODE_CHECK, NODE_INTERVAL_DEFAULT, None);
    let check_id = primitive.resource_id.clone();
    create_as_clone::run(work, create_as_clone::Request { primitive, ..Default::default() })?;
    if weight.is_none() {
        let ban = SteeringRule { id_suffix: "ban", passes: false, score: "-INFINITY" };
        ban.create(work, &check_id, &steered_id)?;
    }
    let score = weight.unwrap_or_else(|| PASSING_SCORE.to_string());
    let bonus = SteeringRule { id_suffix: "bonus", passes: true, score: &score };
    bonus.create(work, &check_id, &steered_id)
}

/// A location rule that scores the nodes on which a NodeCheck has a certain result.
struct SteeringRule<'a> {
    /// Follows the id of the check in the id of the constraint.
    id_suffix: &'a str,
    /// The result that the rule matches.
    passes: bool,
    score: &'a str,
}

impl SteeringRule<'_> {
    fn create(&self, work: &mut Work<'_>, check_id: &str, resource_id: &str) -> Result<(), Stop> {
        let constraint_id = ids::free(&work.cib, &format!("{check_id}-{}", self.id_suffix));
        let request = rule::Request {
            resource_id: resource_id.to_owned(),
            rule: format!("{} eq {}", attribute(check_id), u8::from(self.passes)),
            rule_options: attributes([("score", self.score)]),
            constraint_options: attributes([("id", &constraint_id)]),
            ..Default::default()
        };
        rule::create(work, request)
    }
}

#[cfg(test)]
mod tests;
