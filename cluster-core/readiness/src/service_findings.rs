//! Findings about the services as they run now.

use crate::baseline::Baseline;
use crate::components::Groups;
use crate::findings::{error, warning};
use crate::relations::{Relations, is_address};
use crate::services;
use crate::text::quote;
use rhapsody_api::readiness::Finding;
use rhapsody_cib::Role;
use rhapsody_scheduler::config::{NodeIdx, ResourceIdx};
use rhapsody_scheduler::observe::Verdict;
use rhapsody_scheduler::{Cluster, Input};
use std::collections::BTreeSet;

pub fn all(base: &Baseline) -> Vec<Finding> {
    [down_services(base), monitor_warnings(base), untied_addresses(base)].concat()
}

/// Reports services that are already down. No predicted failure loses them, but the cluster is still not ready.
fn down_services(base: &Baseline) -> Vec<Finding> {
    let Cluster { config, observed, .. } = &base.state.cluster;
    if !base.state.is_quorate || config.settings.stop_all {
        return Vec::new();
    }
    let relations = Relations::new(&base.cib, config);
    let waits_for_ticket = |primitive| {
        config.ticket_dependencies.iter().any(|dependency| {
            !observed.tickets.get(&dependency.ticket).is_some_and(|ticket| ticket.granted && !ticket.standby)
                && config.lineage(primitive).any(|rsc| rsc == dependency.resource)
        })
    };
    let finding = |primitive: ResourceIdx| {
        let (id, role) = (services::name(config, primitive)?, config[primitive].target_role);
        let wants_promotion = role != Some(Role::Unpromoted)
            && config
                .clone_of(primitive)
                .is_some_and(|(_, clone)| clone.promotable && clone.promoted_max > 0);
        let (code, text) = match base.services.get(id) {
            None => ("not-running", "does not run now"),
            Some(service) if wants_promotion && service.promoted.is_empty() => {
                ("not-promoted", "is promoted nowhere")
            }
            Some(_) => return None,
        };
        // At a site without the ticket, a service and its dependents are meant to be down.
        let should_run = observed[primitive].managed
            && role != Some(Role::Stopped)
            // A health check is down when its service is, which may be intended.
            && config[primitive].container.is_none()
            && !waits_for_ticket(primitive)
            && !relations.predecessors(primitive).into_iter().any(waits_for_ticket);
        should_run.then(|| {
            error(format!("{code}@{id}"), format!("{id} {text}"), format!("rhapsody resource why {id}"))
        })
    };
    config.units().filter_map(finding).collect()
}

/// The warning about a replica. `state` is a phrase such as "has stopped or lags".
pub fn stopped_replica(id: &str, node: &str, state: &str) -> Finding {
    warning(
        format!("replica-behind@{id}@{node}"),
        format!("The replica of {id} on {node} {state}, so its promotion would lose data"),
        format!("repair the replication on {node}, and run the check again"),
    )
}

/// Reports problems that agents signal for an instance whose monitor succeeds.
fn monitor_warnings(base: &Baseline) -> Vec<Finding> {
    let Cluster { config, observed, .. } = &base.state.cluster;
    let mut findings = Vec::new();
    for primitive in config.units().filter(|&primitive| !observed[primitive].failed) {
        let Some(id) = services::name(config, primitive) else { continue };
        for &at in &observed[primitive].active {
            let (node, readable) = (config[at].name.as_str(), is_readable(base, primitive, at));
            if readable == Some(false) {
                findings.push(stopped_replica(id, node, "has stopped or lags"));
            }
            // The attribute takes precedence over a recorded exit reason, which is older and has the same
            // information.
            let histories = observed[primitive]
                .histories
                .iter()
                .filter(|history| history.node == at && readable.is_none());
            let mut monitors = histories
                .flat_map(|history| observed.records(history))
                .filter(|record| record.result == Verdict::Done && record.interval_ms > 0);
            let reason = monitors.find_map(|record| {
                base.cib.attr(record.element, "exit-reason").filter(|text| !text.is_empty())
            });
            findings.extend(reason.map(|reason| {
                warning(
                    format!("monitor-complains@{id}@{node}"),
                    format!(
                        "The monitor of {id} on {node} succeeds, but has said: {}",
                        reason.trim_end_matches('.')
                    ),
                    format!("correct that, and run: rhapsody resource refresh {id} node={}", quote(node)),
                )
            }));
        }
    }
    findings
}

/// The MySQL agents keep a node attribute that says whether a replica follows its primary.
fn is_readable(base: &Baseline, primitive: ResourceIdx, node: NodeIdx) -> Option<bool> {
    let Cluster { config, observed, now } = &base.state.cluster;
    config[primitive].agent().filter(|agent| ["mysql", "mariadb"].contains(&agent.name.as_str()))?;
    base.services.get(config[primitive].name.as_str()).filter(|service| !service.promoted.is_empty())?;
    let parameters = config.parameters(&Input::new(&base.cib, *now), primitive, None);
    // Only a deep monitor checks the replication. Without one, a healthy replica stays marked as not readable.
    let cib = &base.cib;
    let is_deep = |e| cib.attr(e, "name") == Some("OCF_CHECK_LEVEL") && cib.attr(e, "value") != Some("0");
    if !cib.descendants(config[primitive].element?).any(is_deep) {
        return None;
    }
    let name = parameters.get("reader_attribute").map_or("readable", |name| name.as_str());
    Some(observed[node].attr(name)? != "0" || observed[primitive].role == Role::Promoted)
}

/// Reports an address without constraints that runs on the same node as a promoted instance without an address.
fn untied_addresses(base: &Baseline) -> Vec<Finding> {
    let (cib, config) = (&base.cib, &base.state.cluster.config);
    let groups = Groups::new(cib, config);
    let group = |primitive: ResourceIdx| groups.group_of(config, &config[primitive].name);
    let service = |primitive: ResourceIdx| base.services.get(config[primitive].name.as_str());
    let (addresses, others): (Vec<_>, Vec<_>) =
        config.units().partition(|&primitive| config[primitive].agent().is_some_and(is_address));
    let with_address: BTreeSet<_> = addresses.iter().map(|&primitive| group(primitive)).collect();
    // A rule can follow an attribute that the agent of the primary sets.
    let constraints = cib.constraints().into_iter().flat_map(|section| cib.children(section));
    let with_rule = constraints
        .filter(|e| {
            cib.descendants(*e).any(|e| cib.attr(e, "attribute").is_some_and(|name| name != "#uname"))
        })
        .map(|e| groups.group_of(config, cib.attr(e, "rsc")?));
    let tied: BTreeSet<_> = others.iter().map(|&primitive| group(primitive)).chain(with_rule).collect();
    let finding = |address: ResourceIdx| {
        let node = service(address)?.nodes.first()?;
        let primary = others.iter().copied().find(|&primitive| {
            service(primitive).is_some_and(|running| running.promoted.contains(node))
                && !with_address.contains(&group(primitive))
        })?;
        let top = |primitive| &config[config.outermost(primitive)].name;
        let (id, name) = (&config[address].name, &config[primary].name);
        Some(warning(
            format!("address-not-tied@{id}"),
            format!("{id} is with the promoted {name} on {node} only by chance, and would not follow it"),
            format!("rhapsody constraint colocation add {} with Promoted {}", top(address), top(primary)),
        ))
    };
    let is_loose =
        |primitive: &ResourceIdx| config.clone_of(*primitive).is_none() && !tied.contains(&group(*primitive));
    addresses.iter().copied().filter(is_loose).filter_map(finding).collect()
}
