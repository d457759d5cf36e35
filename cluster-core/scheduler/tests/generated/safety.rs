//! No order of execution that a graph allows runs a resource twice or breaks a mandatory constraint.
//! Constraints are read from the XML here, not from the scheduler's facts.

use super::{NOW, after, generate, seeds};
use rhapsody_cib::{Cib, Element, Role};
use rhapsody_scheduler::config::{NodeIdx, ResourceIdx};
use rhapsody_scheduler::{Cluster, Options, schedule, unpack};
use rhapsody_transition::{Action, ActionKind, Transition};
use std::collections::BTreeSet;

/// Whether `then` waits for `first`, directly or indirectly.
fn waits_for(transition: &Transition, then: &Action, first: &Action) -> bool {
    let (mut seen, mut pending) = (BTreeSet::new(), then.inputs.clone());
    while let Some(id) = pending.pop() {
        if seen.insert(id.0) {
            pending.extend(transition.actions.iter().filter(|a| a.id == id).flat_map(|a| &a.inputs));
        }
    }
    seen.contains(&first.id.0)
}

/// The actions of one kind for the units of a resource.
fn actions<'a>(
    transition: &'a Transition,
    cluster: &Cluster,
    rsc: ResourceIdx,
    task: &str,
) -> Vec<&'a Action> {
    let keys: Vec<String> =
        cluster.config.units_of(rsc).map(|unit| format!("{}_{task}_0", cluster.config[unit].id)).collect();
    transition.actions.iter().filter(|a| keys.contains(a.internal_key.as_ref().unwrap_or(&a.key))).collect()
}

fn constraints<'a>(cib: &'a Cib, kind: &'static str) -> impl Iterator<Item = Element> + 'a {
    cib.constraints().into_iter().flat_map(move |all| cib.children_named(all, kind))
}

fn check(property: impl Fn(&generate::Case, &Cib) -> Vec<String>) {
    let broken = |seed| {
        let case = generate::case(seed);
        property(&case, &Cib::parse(&case.cib).unwrap())
            .into_iter()
            .map(move |what| format!("seed {seed}: {what}"))
    };
    let broken: Vec<String> = seeds().flat_map(broken).collect();
    assert!(broken.is_empty(), "{}", broken.join("\n"));
}

#[test]
fn a_unit_starts_only_after_it_is_stopped_or_fenced_elsewhere() {
    check(|_, cib| {
        let outcome = schedule(cib, &Options { now: NOW, ..Options::default() });
        let (cluster, transition) = (&outcome.model, &outcome.transition);
        let mut broken = Vec::new();
        for unit in cluster
            .config
            .units()
            .filter(|&unit| cluster.config[unit].needs_fencing() || !cluster.config.settings.fencing)
        {
            let stops = actions(transition, cluster, unit, "stop");
            let ends = stops.into_iter().filter(|stop| stop.kind == ActionKind::Resource);
            let ends: Vec<&Action> =
                ends.chain(transition.actions.iter().filter(|a| a.task == "stonith")).collect();
            for start in actions(transition, cluster, unit, "start") {
                for name in
                    cluster.observed[unit].active.iter().map(|&node| cluster.config[node].name.as_str())
                {
                    if !ends
                        .iter()
                        .any(|end| end.node.as_deref() == Some(name) && waits_for(transition, start, end))
                    {
                        broken.push(format!("{} may run while it is active on {name}", start.key));
                    }
                }
            }
        }
        broken
    });
}

/// Failures that block keep stops and demotes from being carried out.
#[test]
fn a_blocked_resource_is_not_replaced() {
    check(|case, _| {
        let source = case.cib.replace("<op ", "<op on-fail='block' ");
        let outcome = schedule(&Cib::parse(&source).unwrap(), &Options { now: NOW, ..Options::default() });
        let (cluster, transition) = (&outcome.model, &outcome.transition);
        let mut broken = Vec::new();
        for rsc in cluster.config.resource_indices() {
            let (resource, planned) = (&cluster.config[rsc], |task| actions(transition, cluster, rsc, task));
            if resource.is_unit() && !planned("migrate_from").is_empty() && planned("stop").is_empty() {
                broken.push(format!("{} migrates and is not stopped", resource.id));
            }
            let Some(clone) = resource.as_clone() else { continue };
            let units = || cluster.config.units_of(rsc);
            let does = |unit, task| !actions(transition, cluster, unit, task).is_empty();
            let is_promoted = |unit: ResourceIdx| {
                does(unit, "promote")
                    || (cluster.observed[unit].role == Role::Promoted && !does(unit, "demote"))
            };
            for unit in units().filter(|&unit| does(unit, "promote")) {
                let copies = units().filter(|&other| cluster.config[other].name == cluster.config[unit].name);
                if copies.filter(|&copy| is_promoted(copy)).count() > clone.promoted_max as usize {
                    broken.push(format!("{} is promoted beyond promoted-max", cluster.config[unit].id));
                }
            }
        }
        broken
    });
}

#[test]
fn mandatory_orders_hold_in_every_execution() {
    check(|_, cib| {
        let outcome = schedule(cib, &Options { now: NOW, ..Options::default() });
        let (cluster, transition) = (&outcome.model, &outcome.transition);
        let mut broken = Vec::new();
        for order in constraints(cib, "rsc_order").filter(|&e| cib.attr(e, "kind") == Some("Mandatory")) {
            let side = |name| cluster.config.resource(cib.attr(order, name).unwrap()).unwrap();
            let (first, then) = (side("first"), side("then"));
            let is_interleaved = cluster.config[first].as_clone().is_some()
                && cluster.config[then].as_clone().is_some_and(|clone| clone.interleave);
            // These wait for some instances only.
            if is_interleaved || cib.has_attr(order, "require-all") {
                continue;
            }
            let task = |name| cib.attr(order, name).unwrap_or("start");
            let mut pairs = vec![((first, task("first-action")), (then, task("then-action")))];
            if !cib.has_attr(order, "symmetrical") && !cib.has_attr(order, "first-action") {
                pairs.push(((then, "stop"), (first, "stop")));
            }
            for (earlier, later) in pairs {
                let real = |(rsc, task)| {
                    actions(transition, cluster, rsc, task)
                        .into_iter()
                        .filter(|a| a.kind == ActionKind::Resource)
                };
                for later in real(later) {
                    let skipped = real(earlier).filter(|earlier| !waits_for(transition, later, earlier));
                    broken.extend(
                        skipped.map(|earlier| format!("{} may run before {}", later.key, earlier.key)),
                    );
                }
            }
        }
        broken
    });
}

/// The nodes on which some unit of the resource has the role.
fn nodes(cluster: &Cluster, id: &str, role: Option<&str>) -> Vec<NodeIdx> {
    let units = cluster.config.units_of(cluster.config.resource(id).unwrap());
    let states = units.map(|unit| &cluster.observed[unit]);
    let in_role = states.filter(|state| role.is_none_or(|role| Role::parse(role) == Some(state.role)));
    in_role.flat_map(|state| state.active.clone()).collect()
}

/// Whether colocations lead from `to` back to `from`. One of them is then placed without its primary.
fn is_in_cycle(cib: &Cib, from: &str, to: &str) -> bool {
    let (mut seen, mut pending) = (BTreeSet::new(), vec![to]);
    while let Some(at) = pending.pop() {
        if !seen.insert(at) {
            continue;
        }
        for colocation in constraints(cib, "rsc_colocation") {
            if cib.attr(colocation, "rsc") == Some(at) {
                pending.extend(cib.attr(colocation, "with-rsc"));
            }
            let members = cib.descendants(colocation).filter(|&e| cib.name(e) == "resource_ref");
            let members: Vec<&str> = members.filter_map(|e| cib.attr(e, "id")).collect();
            if members.contains(&at) {
                pending.extend(members);
            }
        }
    }
    seen.contains(from)
}

#[test]
fn mandatory_locations_and_colocations_hold_in_the_end() {
    check(|case, cib| {
        let (end, is_stuck) = after(&case.cib);
        // Unmanaged resources stay where they are, and so do those that wait for them.
        if is_stuck || case.features.iter().any(|feature| ["unmanaged", "maintenance-mode"].contains(feature))
        {
            return Vec::new();
        }
        let end = unpack(&end, NOW);
        let mut broken = Vec::new();
        for location in
            constraints(cib, "rsc_location").filter(|&e| cib.attr(e, "score") == Some("-INFINITY"))
        {
            let attr = |name| cib.attr(location, name).unwrap();
            if nodes(&end, attr("rsc"), None).contains(&end.config.node(attr("node")).unwrap()) {
                broken.push(format!("{} is broken", attr("id")));
            }
        }
        for colocation in constraints(cib, "rsc_colocation") {
            let attr = |name| cib.attr(colocation, name);
            let (Some(dependent), Some(primary)) = (attr("rsc"), attr("with-rsc")) else { continue };
            let together = match attr("score") {
                Some("INFINITY") => true,
                Some("-INFINITY") => false,
                _ => continue,
            };
            // An instance that must not be unpromoted is preferred for promotion, but is not stopped.
            if attr("rsc-role") == Some("Unpromoted") || is_in_cycle(cib, dependent, primary) {
                continue;
            }
            let site = |node: NodeIdx| end.observed[node].attr(attr("node-attribute").unwrap_or("#uname"));
            let sites: Vec<_> = nodes(&end, primary, attr("with-rsc-role")).into_iter().map(site).collect();
            if nodes(&end, dependent, attr("rsc-role"))
                .into_iter()
                .any(|node| sites.contains(&site(node)) != together)
            {
                broken.push(format!("{} is broken", attr("id").unwrap()));
            }
        }
        broken
    });
}
