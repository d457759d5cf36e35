//! Asks the engine's scheduler what a check's failure would do. Only it knows whether another node could take over,
//! given standby, maintenance, constraints and earlier failures. Each answer is `None` if the scheduler gives none.

use super::budget::Fate;
use super::cluster;
use super::record::now_ms;
use rhapsody_cib::{Cib, Element, boolean, constraints, nvpair};

const THRESHOLD: &str = "migration-threshold";

/// The node to which the service would move if it were banned from these nodes, if there is one.
pub fn destination<'a>(
    mut cib: Cib,
    service: &str,
    banned: impl Iterator<Item = &'a String>,
) -> Option<Option<String>> {
    banned.for_each(|node| add_failures(&mut cib, service, node, "INFINITY"));
    let actions = actions(&cluster::simulate(&cib)?);
    Some(
        actions.into_iter().filter(|action| action.resource == service).find_map(|action| action.destination),
    )
}

/// What one more failure on `node` would do to the service.
pub fn fate(mut cib: Cib, service: &str, node: &str) -> Option<Fate> {
    if !has_threshold(&cib) {
        return Some(Fate::Stays);
    }
    add_failures(&mut cib, service, node, "1");
    Some(match actions(&cluster::simulate(&cib)?).into_iter().find(|action| action.resource == service) {
        Some(action) if action.verb == "Stop" => Fate::Stops,
        Some(action) if action.destination.is_some() => Fate::Moves,
        _ => Fate::Stays,
    })
}

/// Whether no default could answer a reported failure with anything but a restart, such as a fencing.
pub fn only_restarts(cib: &Cib) -> bool {
    let mut responses = cib.descendants(cib.root()).filter(|pair| cib.attr(*pair, "name") == Some("on-fail"));
    responses.all(|pair| cib.attr(pair, "value") == Some("restart"))
}

pub fn moves_anything(cib: &Cib) -> Option<bool> {
    Some(actions(&cluster::simulate(cib)?).iter().any(|action| action.destination.is_some()))
}

/// The failures on a node that a move may clear, by resource and operation: those of the check, and the failed starts of
/// the service's group that have `retry-start=true`.
pub fn obstacles(cib: &Cib, service: &str, check: &str, node: &str) -> Vec<(String, Option<&'static str>)> {
    let is_retried = |owner: Element| {
        nvpair::value(cib, owner, "meta_attributes", "retry-start").is_some_and(boolean::is_true)
    };
    let primitive = cluster::resource(cib, service);
    let group =
        primitive.and_then(|primitive| cib.parent(primitive)).filter(|parent| cib.name(*parent) == "group");
    let members =
        group.map_or(Vec::from_iter(primitive), |group| cib.children_named(group, "primitive").collect());
    let retried = members.into_iter().filter(|member| is_retried(*member) || group.is_some_and(is_retried));
    let starts = retried.filter_map(|member| Some((cib.attr(member, "id")?, Some("start"))));
    let failed = starts
        .chain([(check, None)])
        .filter(|(id, operation)| !fail_counts(cib, id, node, *operation).is_empty());
    failed.map(|(id, operation)| (id.to_owned(), operation)).collect()
}

/// Removes only the fail counts. What the history of a failure forbids, as with an `on-fail`, stays forbidden.
pub fn forget_failures(cib: &mut Cib, resource: &str, node: &str, operation: Option<&str>) {
    for pair in fail_counts(cib, resource, node, operation) {
        cib.remove(pair);
    }
}

fn fail_counts(cib: &Cib, resource: &str, node: &str, operation: Option<&str>) -> Vec<Element> {
    let prefix = format!("fail-count-{resource}#{}", operation.unwrap_or_default());
    let elements = cib.node_state(node).into_iter().flat_map(|state| cib.descendants(state));
    elements.filter(|pair| cib.attr(*pair, "name").is_some_and(|name| name.starts_with(&prefix))).collect()
}

/// Whether a resource that this NodeCheck steers can run only if `node` counts as passing. `is_banned` is the node's
/// present result.
pub fn needs_node(mut cib: Cib, check: &str, node: &str, is_banned: bool) -> Option<bool> {
    let result = cluster::result_attribute(check);
    let steered = steered_resources(&cib, &result);
    if !is_banned {
        // A cause that the nodes share reaches them at about the same time, and must move nothing.
        for (failing, _) in notices(&cib, check) {
            set_attribute(&mut cib, &failing, &result, "0");
        }
    }
    set_attribute(&mut cib, node, &result, if is_banned { "1" } else { "0" });
    let verbs = if is_banned { ["Start", "Promote"] } else { ["Stop", "Demote"] };
    let actions = actions(&cluster::simulate(&cib)?);
    let is_steered = |action: &&Action| steered.contains(&action.resource);
    let count = |verb: &str| actions.iter().filter(is_steered).filter(|action| action.verb == verb).count();
    // A role that only moves is demoted on one node and promoted on another.
    let moved_roles = count("Promote").min(count("Demote"));
    Some(count(verbs[0]) + count(verbs[1]) > moved_roles)
}

/// The ids in the resources that have a location rule on this node attribute.
fn steered_resources(cib: &Cib, attribute: &str) -> Vec<String> {
    let resources = constraints::locations(cib)
        .filter(|location| location.tested_attributes().any(|name| name == attribute))
        .filter_map(|location| cluster::resource(cib, location.resource()?));
    let elements = resources.flat_map(|resource| cib.descendants(resource).chain([resource]));
    elements.filter_map(|element| cib.attr(element, "id")).map(str::to_owned).collect()
}

fn has_threshold(cib: &Cib) -> bool {
    cib.descendants(cib.root()).any(|element| cib.attr(element, "name") == Some(THRESHOLD))
}

/// Each node on which the check has published a failure, with its notice.
pub fn notices(cib: &Cib, check: &str) -> Vec<(String, String)> {
    let states = cib.status().into_iter().flat_map(|status| cib.children_named(status, "node_state"));
    let of_node = |node: &str| {
        let notice = cluster::attribute_in(cib, node, &cluster::notice_attribute(check))?;
        Some((node.to_owned(), notice.to_owned()))
    };
    states.filter_map(|state| of_node(cib.attr(state, "uname")?)).collect()
}

/// The scheduler adds up the fail counts of all operations, so these go under a name of their own.
fn add_failures(cib: &mut Cib, resource: &str, node: &str, count: &str) {
    set_attribute(cib, node, &format!("fail-count-{resource}#forecast_0"), count);
    set_attribute(cib, node, &format!("last-failure-{resource}#forecast_0"), &(now_ms() / 1000).to_string());
}

fn set_attribute(cib: &mut Cib, node: &str, name: &str, value: &str) {
    let Some(state) = cib.node_state(node) else { return };
    let attributes =
        cib.child(state, "transient_attributes").unwrap_or_else(|| cib.append(state, "transient_attributes"));
    let block = nvpair::block_mut(cib, attributes, "instance_attributes");
    nvpair::set(cib, block, name, value);
}

/// A line of crm_simulate's transition summary, such as `* Move web ( n1 -> n2 )`.
#[derive(Debug, PartialEq, Eq)]
struct Action {
    verb: String,
    /// Without the number of an instance.
    resource: String,
    /// The new node, if it changes.
    destination: Option<String>,
}

/// The actions that are not blocked.
fn actions(output: &str) -> Vec<Action> {
    let summary = output.split_once("Transition Summary:").map_or("", |(_, summary)| summary);
    let parse = |line: &str| {
        let words: Vec<&str> = line.split_whitespace().collect();
        let ["*", verb, instance, ..] = words[..] else { return None };
        let resource = instance.split(':').next()?.to_owned();
        let is_blocked = matches!(words.last(), Some(&("blocked" | "(blocked)")));
        let destination =
            words.iter().skip_while(|word| **word != "->").nth(1).map(|node| (*node).to_owned());
        (!is_blocked).then(|| Action { verb: verb.to_owned(), resource, destination })
    };
    summary.lines().filter_map(parse).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_actions_that_can_run_are_read() {
        let output = "  * web (lsb:web): Started n1\n\nTransition Summary:\n  * Move  web  ( n1 -> n2 )\n  \
                      * Stop  db:1  ( n1 )  due to node availability\n  * Move  mail  ( n1 -> n2 )  blocked\n  \
                      * Start  ftp  ( n2 )  due to no quorum (blocked)\n";
        let action = |verb: &str, resource: &str, to: Option<&str>| Action {
            verb: verb.to_owned(),
            resource: resource.to_owned(),
            destination: to.map(str::to_owned),
        };
        assert_eq!(actions(output), [action("Move", "web", Some("n2")), action("Stop", "db", None)]);
    }

    #[test]
    fn a_move_clears_only_the_failures_of_the_check_and_retried_starts() {
        let mut cib = Cib::parse(
            "<cib><configuration><resources><group id='g'><primitive id='address'/><primitive id='web'>\
             <meta_attributes><nvpair name='retry-start' value='true'/></meta_attributes></primitive></group>\
             </resources></configuration><status><node_state id='2' uname='n2'/></status></cib>",
        )
        .unwrap();
        for operation in ["address#start_0", "web#monitor_10000", "web#start_0", "c#move_0"] {
            set_attribute(&mut cib, "n2", &format!("fail-count-{operation}"), "INFINITY");
        }
        let found = obstacles(&cib, "web", "c", "n2");
        assert_eq!(found, [("web".to_owned(), Some("start")), ("c".to_owned(), None)]);
        found.iter().for_each(|(id, operation)| forget_failures(&mut cib, id, "n2", *operation));
        assert_eq!(cib.to_xml().matches("name=\"fail-count-").count(), 2);
    }
}
