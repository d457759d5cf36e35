//! Findings about problems that an agent signals although its monitor succeeds.

use crate::baseline::Baseline;
use crate::services;
use rhapsody_cib::known_agents::Replication;
use rhapsody_cib::{Cib, Element, Role};
use rhapsody_reports::conditions::{Advice, Condition, Kind, quote};
use rhapsody_scheduler::config::{NodeIdx, ResourceIdx};
use rhapsody_scheduler::observe::Verdict;
use rhapsody_scheduler::{Cluster, Input};

/// The default of `reader_attribute`, which names the attribute in which MySQL's agents publish a replica's health.
const READER_ATTRIBUTE_DEFAULT: &str = "readable";

/// The warning about a replica. `state` is a phrase such as "has stopped or lags".
pub fn replica_behind(id: &str, node: &str, state: &str) -> Condition {
    let text = format!("The replica of {id} on {node} {state}, so its promotion would lose data");
    let fix = format!("repair the replication on {node}, and run the check again");
    Kind::ReplicaBehind.says(text).of(id).on(node).fix(fix)
}

pub fn findings(base: &Baseline) -> Vec<Condition> {
    let Cluster { config, observed, .. } = &base.state.cluster;
    let mut findings = Vec::new();
    for primitive in config.units().filter(|&primitive| !observed[primitive].failed) {
        let Some(id) = services::name(config, primitive) else { continue };
        for &node in &observed[primitive].active {
            let name = config[node].name.as_str();
            // MySQL's attribute takes precedence over a recorded exit reason, which is older and has the same
            // information.
            match is_mysql_readable(base, primitive, node) {
                Some(true) => {}
                Some(false) => findings.push(replica_behind(id, name, "has stopped or lags")),
                None => {
                    let reason = monitor_exit_reason(base, primitive, node);
                    findings.extend(reason.map(|reason| exit_reason_warning(id, name, reason)));
                }
            }
        }
    }
    findings
}

/// The exit reason of a successful recurring monitor on the node.
fn monitor_exit_reason<'a>(base: &'a Baseline, primitive: ResourceIdx, node: NodeIdx) -> Option<&'a str> {
    let observed = &base.state.cluster.observed;
    let histories = observed[primitive].histories.iter().filter(|history| history.node == node);
    histories
        .flat_map(|history| observed.records(history))
        .filter(|record| record.result == Verdict::Done && record.interval_ms > 0)
        .find_map(|record| base.cib.attr(record.element, "exit-reason").filter(|text| !text.is_empty()))
}

fn exit_reason_warning(id: &str, node: &str, reason: &str) -> Condition {
    let text =
        format!("The monitor of {id} on {node} succeeds, but has said: {}", reason.trim_end_matches('.'));
    let refresh = Advice::bare(format!("rhapsody resource refresh {id} node={}", quote(node)));
    Kind::MonitorComplains.says(text).of(id).on(node).fix(refresh.when("correct that, and run:"))
}

/// Whether a MySQL instance is the primary or follows it. `None` for other agents, and if there is no way to know.
fn is_mysql_readable(base: &Baseline, primitive: ResourceIdx, node: NodeIdx) -> Option<bool> {
    let Cluster { config, observed, now } = &base.state.cluster;
    let resource = &config[primitive];
    if Replication::of(&resource.agent()?.name) != Some(Replication::Mysql) {
        return None;
    }
    let has_primary = !base.services.get(resource.name.as_str())?.promoted.is_empty();
    // Only a deep monitor checks the replication. Without one, a healthy replica stays marked as not readable.
    if !has_primary || !has_deep_monitor(&base.cib, resource.element?) {
        return None;
    }
    let parameters = config.parameters(&Input::new(&base.cib, *now), primitive, None);
    let attribute = parameters.get("reader_attribute").map_or(READER_ATTRIBUTE_DEFAULT, |name| name.as_str());
    Some(observed[node].attr(attribute)? != "0" || observed[primitive].role == Role::Promoted)
}

fn has_deep_monitor(cib: &Cib, primitive: Element) -> bool {
    cib.descendants(primitive)
        .any(|e| cib.attr(e, "name") == Some("OCF_CHECK_LEVEL") && cib.attr(e, "value") != Some("0"))
}
