//! Findings about the services as they run now.

use crate::baseline::Baseline;
use crate::findings::{error, warning};
use crate::parts::Groups;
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
    [down(base), complaints(base), loose_addresses(base)].concat()
}

/// Reports services that are already down. No predicted failure loses them, but the cluster is still not ready.
fn down(base: &Baseline) -> Vec<Finding> {
    let Cluster { config, observed, .. } = &base.state.cluster;
    if !base.state.is_quorate || config.settings.stop_all {
        return Vec::new();
    }
    let relations = Relations::new(&base.cib, config);
    let waits_for_ticket = |unit| {
        config.ticket_dependencies.iter().any(|dependency| {
            !observed.tickets.get(&dependency.ticket).is_some_and(|ticket| ticket.granted && !ticket.standby)
                && config.lineage(unit).any(|rsc| rsc == dependency.resource)
        })
    };
    let finding = |unit: ResourceIdx| {
        let (id, role) = (services::name(config, unit)?, config[unit].target_role);
        let wants_promotion = role != Some(Role::Unpromoted)
            && config.clone_of(unit).is_some_and(|(_, clone)| clone.promotable && clone.promoted_max > 0);
        let (code, text) = match base.services.get(id) {
            None => ("not-running", "does not run now"),
            Some(service) if wants_promotion && service.promoted.is_empty() => {
                ("not-promoted", "is promoted nowhere")
            }
            Some(_) => return None,
        };
        // At a site without the ticket, a service and its dependents are meant to be down.
        let is_wanted = observed[unit].managed
            && role != Some(Role::Stopped)
            // A health check is down when its service is, which may be intended.
            && config[unit].container.is_none()
            && !waits_for_ticket(unit)
            && !relations.predecessors(unit).into_iter().any(waits_for_ticket);
        is_wanted.then(|| {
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
fn complaints(base: &Baseline) -> Vec<Finding> {
    let Cluster { config, observed, .. } = &base.state.cluster;
    let mut found = Vec::new();
    for unit in config.units().filter(|&unit| !observed[unit].failed) {
        let Some(id) = services::name(config, unit) else { continue };
        for &at in &observed[unit].active {
            let (node, readable) = (config[at].name.as_str(), is_readable(base, unit, at));
            if readable == Some(false) {
                found.push(stopped_replica(id, node, "has stopped or lags"));
            }
            // The attribute takes precedence over a recorded exit reason, which is older and has the same
            // information.
            let histories = observed[unit].histories.iter().filter(|it| it.node == at && readable.is_none());
            let mut monitors = histories
                .flat_map(|history| observed.records(history))
                .filter(|record| record.result == Verdict::Done && record.interval_ms > 0);
            let reason =
                monitors.find_map(|it| base.cib.attr(it.element, "exit-reason").filter(|it| !it.is_empty()));
            found.extend(reason.map(|reason| {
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
    found
}

/// The MySQL agents keep a node attribute that says whether a replica follows its primary.
fn is_readable(base: &Baseline, unit: ResourceIdx, node: NodeIdx) -> Option<bool> {
    let Cluster { config, observed, now } = &base.state.cluster;
    config[unit].agent().filter(|agent| ["mysql", "mariadb"].contains(&agent.name.as_str()))?;
    base.services.get(config[unit].name.as_str()).filter(|service| !service.promoted.is_empty())?;
    let parameters = config.parameters(&Input::new(&base.cib, *now), unit, None);
    // Only a deep monitor checks the replication. Without one, a healthy replica stays marked as not readable.
    let cib = &base.cib;
    let is_deep = |e| cib.attr(e, "name") == Some("OCF_CHECK_LEVEL") && cib.attr(e, "value") != Some("0");
    if !cib.descendants(config[unit].element?).any(is_deep) {
        return None;
    }
    let name = parameters.get("reader_attribute").map_or("readable", |name| name.as_str());
    Some(observed[node].attr(name)? != "0" || observed[unit].role == Role::Promoted)
}

/// Reports an address without constraints that runs on the same node as a promoted instance without an address.
fn loose_addresses(base: &Baseline) -> Vec<Finding> {
    let (cib, config) = (&base.cib, &base.state.cluster.config);
    let groups = Groups::new(cib, config);
    let group = |unit: ResourceIdx| groups.of(config, &config[unit].name);
    let service = |unit: ResourceIdx| base.services.get(config[unit].name.as_str());
    let (addresses, others): (Vec<_>, Vec<_>) =
        config.units().partition(|&unit| config[unit].agent().is_some_and(is_address));
    let with_address: BTreeSet<_> = addresses.iter().map(|&unit| group(unit)).collect();
    // A rule can follow an attribute that the agent of the primary sets.
    let constraints = cib.constraints().into_iter().flat_map(|section| cib.children(section));
    let with_rule = constraints
        .filter(|e| cib.descendants(*e).any(|e| cib.attr(e, "attribute").is_some_and(|it| it != "#uname")))
        .map(|e| groups.of(config, cib.attr(e, "rsc")?));
    let tied: BTreeSet<_> = others.iter().map(|&unit| group(unit)).chain(with_rule).collect();
    let finding = |address: ResourceIdx| {
        let node = service(address)?.nodes.first()?;
        let primary = others.iter().copied().find(|&unit| {
            service(unit).is_some_and(|it| it.promoted.contains(node)) && !with_address.contains(&group(unit))
        })?;
        let top = |unit| &config[config.outermost(unit)].name;
        let (id, name) = (&config[address].name, &config[primary].name);
        Some(warning(
            format!("address-not-tied@{id}"),
            format!("{id} is with the promoted {name} on {node} only by chance, and would not follow it"),
            format!("rhapsody constraint colocation add {} with Promoted {}", top(address), top(primary)),
        ))
    };
    let is_loose = |unit: &ResourceIdx| config.clone_of(*unit).is_none() && !tied.contains(&group(*unit));
    addresses.iter().copied().filter(is_loose).filter_map(finding).collect()
}
