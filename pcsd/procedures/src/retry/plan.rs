//! Decides which failures to clear. The scheduler is asked first, so nothing is cleared for a service that is disabled,
//! unmanaged, blocked, or without quorum, nor if the try would interrupt another resource.

use crate::failures::forget_failures;
use rhapsody_cib::{Cib, Element, boolean, nvpair};
use rhapsody_ops::resource::check::{self, RETRY_START};
use rhapsody_ops::resource::tree;
use rhapsody_readiness::checks::fails_open;
use rhapsody_requests::resource::Cleanup;
use rhapsody_status::Status;
use rhapsody_status::effects::{self, Touch};
use std::collections::BTreeMap;

/// The next try of one service.
pub struct Retry {
    /// The id of a top-level resource.
    pub service: String,
    /// Identifies the failures, with their times.
    pub failures: Vec<String>,
    pub clearings: Vec<Clearing>,
    /// Only failures of checks are cleared.
    pub is_of_checks: bool,
}

/// The failures of one primitive on one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Clearing {
    pub resource: String,
    pub node: String,
    /// `None` stands for all operations.
    pub operation: Option<&'static str>,
}

type Actions = BTreeMap<String, Touch>;

/// A group, or a primitive that is in none.
struct Service {
    members: Vec<String>,
    checks: Vec<String>,
    /// The failures of its checks that fail open.
    of_checks: Vec<Clearing>,
    /// Those, and the failed starts that may be retried.
    of_all: Vec<Clearing>,
}

/// The failures on a node of those checks of a resource that fail open.
pub fn bans(cib: &Cib, id: &str, node: &str) -> Vec<Clearing> {
    let services = tree::find(cib, id).map(|resource| Service::read(cib, tree::top(cib, resource)));
    services.into_iter().flat_map(|service| service.of_checks).filter(|ban| ban.node == node).collect()
}

/// `now` is in seconds since 1970.
pub fn retries(cib: &Cib, now: i64) -> Vec<Retry> {
    let resources = cib.resources().into_iter().flat_map(|section| cib.children(section));
    let services = resources.filter(|resource| matches!(cib.name(*resource), "group" | "primitive"));
    services.filter_map(|resource| retry(cib, resource, now)).collect()
}

fn retry(cib: &Cib, resource: Element, now: i64) -> Option<Retry> {
    let service = Some(Service::read(cib, resource)).filter(|service| !service.of_all.is_empty())?;
    let status = Status::new(cib, now);
    let is_stopped =
        |member: &&String| status.find(member).iter().all(|it| !it.active || it.nodes.is_empty());
    let stopped: Vec<&String> = service.members.iter().filter(is_stopped).collect();
    if stopped.is_empty() && service.of_checks.is_empty() {
        return None;
    }
    let pending = actions(cib, now)?;
    let will_run = |actions: &Actions, member: &String| {
        let touch = actions.get(member).copied().unwrap_or_default();
        if stopped.contains(&member) { touch.starts > 0 } else { !touch.loses() }
    };
    let lost: Vec<&String> = service.members.iter().filter(|member| !will_run(&pending, member)).collect();
    if lost.is_empty() {
        return None;
    }
    let useful = |clearings: &[Clearing]| {
        useful(cib, now, clearings, |actions| {
            lost.iter().any(|member| will_run(actions, member))
                && !service.interrupts_others(actions, &pending)
        })
    };
    // A node where only the check has failed comes first, and does not wait for the stop or the fencing to end.
    let mut clearings = useful(&service.of_checks);
    let is_of_checks = !clearings.is_empty();
    if !is_of_checks && !service.members.iter().any(|member| pending.contains_key(member)) {
        clearings = useful(&service.of_all);
    }
    if clearings.is_empty() {
        return None;
    }
    let failures = clearings.iter().map(|clearing| identify(cib, clearing)).collect();
    Some(Retry { service: tree::id(cib, resource), failures, clearings, is_of_checks })
}

impl Service {
    fn read(cib: &Cib, resource: Element) -> Service {
        let (members, checks) = (tree::primitives_in(cib, resource), check::within(cib, resource));
        let open_checks = checks.iter().filter(|check| fails_open(cib, **check));
        let of_checks: Vec<Clearing> = open_checks.flat_map(|check| failures(cib, *check, None)).collect();
        let asks =
            |owner| nvpair::value(cib, owner, "meta_attributes", RETRY_START).is_some_and(boolean::is_true);
        let is_retried =
            |member: &&Element| (asks(resource) || asks(**member)) && !has_own_response(cib, **member);
        let retried: Vec<&Element> = members.iter().filter(is_retried).collect();
        let of_starts = retried.iter().flat_map(|member| failures(cib, **member, Some("start")));
        let ids = |elements: &[Element]| elements.iter().map(|element| tree::id(cib, *element)).collect();
        Service {
            members: ids(&members),
            checks: ids(&checks),
            of_all: of_starts.chain(of_checks.clone()).collect(),
            of_checks,
        }
    }

    /// Whether `actions` would interrupt another resource, which the `pending` ones would not.
    fn interrupts_others(&self, actions: &Actions, pending: &Actions) -> bool {
        actions.iter().any(|(id, touch)| {
            let is_part = self.members.contains(id) || self.checks.contains(id);
            !is_part && touch.stops + touch.demotes > 0 && pending.get(id) != Some(touch)
        })
    }
}

/// Keeps the clearings of each node that alone would lead to good actions.
fn useful(cib: &Cib, now: i64, clearings: &[Clearing], are_good: impl Fn(&Actions) -> bool) -> Vec<Clearing> {
    let mut by_node: BTreeMap<String, Vec<Clearing>> = BTreeMap::new();
    for clearing in clearings {
        by_node.entry(clearing.node.clone()).or_default().push(clearing.clone());
    }
    let is_useful =
        |clearings: &Vec<Clearing>| actions(&cleared(cib, clearings), now).is_some_and(|it| are_good(&it));
    by_node.into_values().filter(is_useful).flatten().collect()
}

fn actions(cib: &Cib, now: i64) -> Option<Actions> {
    effects::of(cib.document(), now).ok().map(|effects| effects.touched)
}

pub fn cleared(cib: &Cib, clearings: &[Clearing]) -> Cib {
    let mut copy = cib.clone();
    for Clearing { resource, node, operation } in clearings.iter().cloned() {
        let (resource, node, operation) = (Some(resource), Some(node), operation.map(str::to_owned));
        forget_failures(
            &mut copy,
            &Cleanup { resource, node, operation, interval: None, strict: true },
            None,
        );
    }
    copy
}

/// Whether the administrator has chosen an `on-fail` for a failed start. A cleanup would undo or repeat it.
fn has_own_response(cib: &Cib, primitive: Element) -> bool {
    let start = cib.descendants(primitive).find(|op| cib.attr(*op, "name") == Some("start"));
    let own = start.and_then(|op| cib.attr(op, "on-fail"));
    let default = || nvpair::value(cib, cib.op_defaults()?, "meta_attributes", "on-fail");
    own.or_else(default).is_some_and(|response| response != "restart")
}

/// One entry for each node on which the primitive has such a failure.
fn failures(cib: &Cib, primitive: Element, operation: Option<&'static str>) -> Vec<Clearing> {
    let resource = tree::id(cib, primitive);
    let on_node = |node: &str| Clearing { resource: resource.clone(), node: node.to_owned(), operation };
    let states = cib.status().into_iter().flat_map(|status| cib.children_named(status, "node_state"));
    states
        .filter_map(|state| cib.attr(state, "uname"))
        .map(on_node)
        .filter(|clearing| attributes(cib, clearing, "fail-count").next().is_some())
        .collect()
}

fn identify(cib: &Cib, clearing: &Clearing) -> String {
    let times: Vec<&str> = attributes(cib, clearing, "last-failure").collect();
    format!("{}@{}@{}", clearing.resource, clearing.node, times.join(","))
}

/// The values of the node attributes `KIND-RESOURCE#OPERATION_INTERVAL` that a clearing covers.
fn attributes<'a>(cib: &'a Cib, clearing: &Clearing, kind: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    let prefix = format!("{kind}-{}#{}", clearing.resource, clearing.operation.unwrap_or_default());
    let sections = cib
        .node_state(&clearing.node)
        .into_iter()
        .flat_map(|state| cib.children_named(state, "transient_attributes"));
    let pairs = sections.flat_map(|section| cib.descendants(section));
    let all = pairs.filter_map(|pair| cib.attr(pair, "name").zip(cib.attr(pair, "value")));
    all.filter(move |(name, _)| name.starts_with(&prefix)).map(|(_, value)| value)
}
