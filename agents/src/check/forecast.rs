//! Asks the engine's scheduler what a check's failure would do. Only it knows whether another node could take over,
//! given standby, maintenance, constraints and earlier failures. Each answer is `None` if the scheduler gives none.

use super::cluster;
use super::record::now_ms;
use super::state::State;
use rhapsody_cib::{Cib, ClusterOptions, constraints, nvpair};

const THRESHOLD: &str = "migration-threshold";

/// Whether the service would move, if its check failed to start on `node`. The nodes on which the check has failed
/// already do not count, even if their ban has expired; otherwise the service could go round for ever.
pub fn can_move(mut cib: Cib, service: &str, check: &str, node: &str) -> Option<bool> {
    fail_start(&mut cib, service, check, node);
    let actions = actions(&cluster::simulate(&cib)?);
    Some(actions.iter().any(|action| action.resource == service && action.changes_node))
}

fn fail_start(cib: &mut Cib, service: &str, check: &str, node: &str) {
    let is_fatal = ClusterOptions::at(cib, (now_ms() / 1000) as i64).flag("start-failure-is-fatal");
    // With a threshold, repeated failures get there too.
    let count = if is_fatal || has_threshold(cib) { "INFINITY" } else { "1" };
    for (other, notice) in notices(cib, check) {
        if other != node && State::is_notice_of_down(&notice) {
            add_failures(cib, service, &other, "INFINITY");
        }
    }
    add_failures(cib, service, node, count);
}

/// Whether one more failure on `node` would reach the service's threshold, and stop it for lack of another node.
pub fn would_stop(mut cib: Cib, service: &str, node: &str) -> Option<bool> {
    if !has_threshold(&cib) {
        return Some(false);
    }
    add_failures(&mut cib, service, node, "1");
    let actions = actions(&cluster::simulate(&cib)?);
    Some(actions.iter().any(|action| action.resource == service && action.verb == "Stop"))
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
    changes_node: bool,
}

/// The actions that are not blocked.
fn actions(output: &str) -> Vec<Action> {
    let summary = output.split_once("Transition Summary:").map_or("", |(_, summary)| summary);
    let parse = |line: &str| {
        let words: Vec<&str> = line.split_whitespace().collect();
        let ["*", verb, instance, ..] = words[..] else { return None };
        let resource = instance.split(':').next()?.to_owned();
        let is_blocked = matches!(words.last(), Some(&("blocked" | "(blocked)")));
        (!is_blocked).then(|| Action { verb: verb.to_owned(), resource, changes_node: words.contains(&"->") })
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
        let action = |verb: &str, resource: &str, changes_node| Action {
            verb: verb.to_owned(),
            resource: resource.to_owned(),
            changes_node,
        };
        assert_eq!(actions(output), [action("Move", "web", true), action("Stop", "db", false)]);
    }

    /// The fail counts that a failed start on n1 adds to n1, n2 and n3. The check is down on n2, and not yet on n3.
    fn counts(properties: &str) -> [Option<String>; 3] {
        let mut cib = Cib::parse(&format!(
            "<cib><configuration><crm_config><cluster_property_set id='o'>{properties}</cluster_property_set>\
             </crm_config></configuration><status><node_state id='1' uname='n1'/>\
             <node_state id='2' uname='n2'/><node_state id='3' uname='n3'/></status></cib>"
        ))
        .unwrap();
        set_attribute(&mut cib, "n2", "#check-failing-c", "3/3 no answer");
        set_attribute(&mut cib, "n3", "#check-failing-c", "2/3 no answer");
        fail_start(&mut cib, "web", "c", "n1");
        ["n1", "n2", "n3"]
            .map(|node| cluster::attribute_in(&cib, node, "fail-count-web#forecast_0").map(str::to_owned))
    }

    #[test]
    fn a_node_on_which_the_check_is_down_is_no_way_out() {
        assert_eq!(counts(""), [Some("INFINITY".to_owned()), Some("INFINITY".to_owned()), None]);
        let lenient = counts("<nvpair id='f' name='start-failure-is-fatal' value='false'/>");
        assert_eq!(lenient[0].as_deref(), Some("1"));
    }
}
