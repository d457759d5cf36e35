//! Plans the moves of a rehearsal, and builds the constraints for them.

use super::super::view::{Place, View};
use super::super::{comma_list, records};
use rhapsody_cib::{Cib, Element, ids, time};
use rhapsody_ops::values::role_for_schema;
use rhapsody_readiness::{Finding, Site, findings, outlook};
use rhapsody_rest::rolling::{MoveResult, RehearsedMove};
use rhapsody_scheduler::Cluster;
use std::collections::BTreeSet;

/// The score for the original node, which brings the service straight back after a failed start. It outweighs any usual
/// score.
const FALLBACK_SCORE: &str = "100000";

/// One planned move.
pub struct Planned {
    pub report: RehearsedMove,
    /// The preferences that make the move, with their scores.
    pub preferences: Vec<(Place, &'static str)>,
    /// The places that the move leaves, and those that it reaches, including those of other resources.
    pub homes: BTreeSet<Place>,
    pub arrivals: BTreeSet<Place>,
}

/// Plans the moves of `resources`, or of all if it is empty. A move is left out if an earlier one includes it.
pub fn all(view: &View, site: &Site, resources: &[String]) -> Vec<RehearsedMove> {
    let (view, findings) = (View::new(outlook(&view.cib, site).cib), findings(&view.cib, site));
    let mut places: Vec<Place> = view.places().into_iter().collect();
    places.retain(|place| resources.is_empty() || resources.contains(&place.resource));
    places.sort_by_key(|place| !place.promoted);
    places.dedup_by(|a, b| a.resource == b.resource);
    let (mut covered, mut moves) = (BTreeSet::new(), Vec::new());
    for place in &places {
        for node in view.cluster.config.nodes.iter().map(|node| node.name.as_str()) {
            if covered.contains(&Place { node: node.to_owned(), ..place.clone() }) {
                continue;
            }
            let Some(planned) = single_move(&view, site, &findings, &place.resource, node) else { continue };
            covered.extend(planned.arrivals.into_iter().filter(|place| place.node == node));
            moves.push(planned.report);
        }
    }
    moves
}

/// Plans one move. Returns `None` if the node could not take the resource over.
pub fn single_move(
    view: &View,
    site: &Site,
    findings: &[Finding],
    resource: &str,
    node: &str,
) -> Option<Planned> {
    let places = view.places();
    let home = places.iter().find(|place| place.resource == resource)?;
    let target = Place { node: node.to_owned(), ..home.clone() };
    if places.contains(&target) || !view.is_online(node) || view.node(node)?.standby {
        return None;
    }
    let mut preferences = vec![(target.clone(), "INFINITY")];
    // The agent's scores alone must decide where a failed promotion is repeated.
    preferences.extend((!home.promoted).then(|| (home.clone(), FALLBACK_SCORE)));
    let mut cib = view.cib.clone();
    prefer(&mut cib, &preferences, node, site.now.saturating_add(3600));
    let predicted = outlook(&cib, site);
    let after = View::new(predicted.cib);
    let (homes, arrivals) = (&places - &after.places(), &after.places() - &places);
    let lost = &after.down() - &view.down();
    let refused = arrivals
        .iter()
        .chain([&target])
        .filter(|place| place.promoted)
        .find_map(|place| unfit(view, findings, place));
    let is_replica = view.instances_at(&target).next().is_some();
    let reason = if let Some(sentence) = predicted.failed_starts.first() {
        Some(sentence.clone())
    } else if let Some(reason) = refused {
        if target.promoted && !is_replica && earlier_failure(view, &target).is_none() {
            return None;
        }
        Some(reason)
    } else if !arrivals.contains(&target) {
        Some(why_it_stays(view, site, cib, home, &target)?)
    } else {
        (!lost.is_empty()).then(|| format!("the move would stop {}", comma_list(lost)))
    };
    let config = &after.cluster.config;
    let restarted =
        predicted.recoveries.iter().filter_map(|recovery| config.resource_or_instance(&recovery.resource));
    let companions: BTreeSet<&str> =
        restarted.map(|primitive| after.top(primitive)).filter(|id| *id != resource).collect();
    let mut report = RehearsedMove::default();
    (report.resource, report.from, report.to) = (resource.to_owned(), home.node.clone(), node.to_owned());
    report.with = companions.into_iter().map(str::to_owned).collect();
    report.result = if reason.is_some() { MoveResult::Skipped } else { MoveResult::Planned };
    report.reason = reason;
    Some(Planned { report, preferences, homes, arrivals })
}

/// Explains why the resource would not move. Returns `None` if the configuration keeps it off that node in a failover
/// too.
fn why_it_stays(view: &View, site: &Site, mut cib: Cib, home: &Place, target: &Place) -> Option<String> {
    let Cluster { config, observed, .. } = &view.cluster;
    if view.instances_at(home).any(|instance| !observed[instance.primitive].managed) {
        return Some(format!("the cluster does not manage {}", home.resource));
    }
    if observed[config.node(&target.node)?].maintenance {
        return Some(format!("{} is in maintenance", target.node));
    }
    earlier_failure(view, target).or_else(|| {
        records::set(&mut cib, &home.node, "standby", "on");
        let takes_over = View::new(outlook(&cib, site).cib).places().contains(target);
        takes_over.then(|| format!("a score of INFINITY keeps it on {}", home.node))
    })
}

/// Describes a failure of the resource on that node which has not been cleaned up.
pub fn earlier_failure(view: &View, place: &Place) -> Option<String> {
    let is_of_resource = |id: &str| {
        view.cluster.config.resource_or_instance(id).is_some_and(|index| view.top(index) == place.resource)
    };
    let (id, node, _) =
        view.failures().into_iter().find(|(id, node, _)| *node == place.node && is_of_resource(id))?;
    Some(format!("{}; see 'rhapsody resource cleanup'", view.describe_failure(&id, &node)))
}

/// Returns the reason, if the replica at this place must not be promoted.
pub fn unfit(view: &View, findings: &[Finding], place: &Place) -> Option<String> {
    let Place { resource, node, .. } = place;
    let ids: Vec<&str> = view.instances_at(place).map(|instance| instance.id).collect();
    let finding = findings.iter().find(|finding| match finding.id.split('@').collect::<Vec<_>>()[..] {
        // Replication findings count even if acknowledged: accepting data loss in a failure is no consent to it in a
        // rehearsal.
        [code, id, finding_node] if ids.contains(&id) && finding_node == node => {
            finding.acknowledged.is_none() || ["replica-behind", "monitor-complains"].contains(&code)
        }
        _ => false,
    });
    let has_score = view.instances_at(place).any(|instance| instance.score > 0);
    earlier_failure(view, place)
        .or_else(|| finding.map(|finding| finding.text.clone()))
        .or_else(|| (!has_score).then(|| format!("{resource} has no positive promotion score on {node}")))
}

/// Adds the location constraints and returns their ids. The embedded engine removes them if the node `owner` is lost.
pub fn prefer(cib: &mut Cib, preferences: &[(Place, &str)], owner: &str, until: i64) -> Vec<String> {
    let (epoch, role) = (cib.version().epoch, role_for_schema("Promoted", cib.schema()));
    let section = cib.constraints_mut();
    let mut created = Vec::new();
    for (Place { resource, node, promoted }, score) in preferences {
        let id =
            ids::for_now(&format!("rehearsal-{resource}-on-{}", ids::sanitized_part(node)), epoch, owner);
        let mut append = |parent: Element, name: &str, id: &str, values: &[(&str, &str)]| {
            let element = cib.append(parent, name);
            [("id", id)].iter().chain(values).for_each(|(name, value)| cib.set_attr(element, name, value));
            element
        };
        let location = append(section, "rsc_location", &id, &[("rsc", resource)]);
        let mut values = vec![("score", *score), ("boolean-op", "and")];
        values.extend(promoted.then_some(("role", role.as_str())));
        let rule = append(location, "rule", &format!("{id}-rule"), &values);
        let on_node = [("attribute", "#uname"), ("operation", "eq"), ("value", node)];
        append(rule, "expression", &format!("{id}-node"), &on_node);
        let before = [("operation", "lt"), ("end", &time::format_utc(until))];
        append(rule, "date_expression", &format!("{id}-end"), &before);
        if let Some(attribute) = promoted.then(|| score_attribute(cib, resource)).flatten() {
            // INFINITY would also promote a replica whose agent has just withdrawn its score.
            let has_score = cib.append(rule, "expression");
            let id = format!("{id}-score");
            let values = [
                ("id", &*id),
                ("attribute", &attribute),
                ("operation", "gt"),
                ("value", "0"),
                ("type", "number"),
            ];
            values.into_iter().for_each(|(name, value)| cib.set_attr(has_score, name, value));
        }
        created.push(id);
    }
    created
}

/// The attribute with the promotion score of a clone of one primitive. A cloned group has none, since its scores are
/// added up.
fn score_attribute(cib: &Cib, clone: &str) -> Option<String> {
    let primitive = cib.child(ids::find(cib, clone)?, "primitive")?;
    Some(format!("master-{}", cib.attr(primitive, "id")?))
}
