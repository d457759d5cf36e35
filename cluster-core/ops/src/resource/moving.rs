//! `resource ban`, `move-with-constraint` and `clear`: create and remove the location constraints of a manual move.

use super::move_constraints::{self, Placement};
use super::tree;
use crate::rules::in_effect;
use crate::work::{Stop, Work};
use rhapsody_api::messages;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

// Exit codes of agents, as `rc-code` records them.
const OCF_SUCCESS: &str = "0";
const OCF_RUNNING_PROMOTED: &str = "8";

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub resource_id: String,
    pub node: Option<String>,
    /// Only the promoted role.
    pub master: bool,
    /// An ISO 8601 duration, after which the constraint expires.
    pub lifetime: Option<String>,
}

fn find_movable(work: &mut Work<'_>, id: &str) -> Result<Element, Stop> {
    match tree::find(&work.cib, id) {
        Some(found) if tree::is_stonith(&work.cib, found) => {
            work.stop(messages::resource_does_not_accept_stonith(None))
        }
        Some(found) => Ok(found),
        None => work.stop(messages::id_not_found(id, tree::KINDS)),
    }
}

/// The node on which a resource runs, if there is exactly one. Otherwise the only node on which it is promoted, if
/// any.
fn current_node(work: &Work<'_>, id: &str) -> Option<String> {
    let doc = &work.cib;
    let status = doc.child(doc.root(), "status")?;
    let is_history = |e: &Element| {
        let found = doc.attr(*e, "id").filter(|_| doc.name(*e) == "lrm_resource");
        found.is_some_and(|found| found == id || found.split(':').next() == Some(id))
    };
    let (mut active, mut promoted) = (Vec::new(), Vec::new());
    for state in doc.children_named(status, "node_state") {
        let name = doc.attr(state, "uname").unwrap_or_default();
        let roles: Vec<Active> =
            doc.descendants(state).filter(is_history).filter_map(|e| active_role(work, e)).collect();
        active.extend((!roles.is_empty()).then_some(name));
        promoted.extend(roles.contains(&Active::Promoted).then_some(name));
    }
    match (&active[..], &promoted[..]) {
        ([node], _) | (_, [node]) => Some((*node).to_owned()),
        _ => None,
    }
}

#[derive(PartialEq)]
enum Active {
    Started,
    Promoted,
}

/// The role of an `lrm_resource`, according to its last start, stop, monitor, promote or demote. `None` if it is not
/// active.
fn active_role(work: &Work<'_>, resource: Element) -> Option<Active> {
    let doc = &work.cib;
    let call_id = |op: &Element| doc.attr(*op, "call-id").and_then(|id| id.parse::<i64>().ok()).unwrap_or(-1);
    let shows_role = |op: &Element| {
        matches!(doc.attr(*op, "operation"), Some("start" | "stop" | "monitor" | "promote" | "demote"))
    };
    let last = doc.children_named(resource, "lrm_rsc_op").filter(shows_role).max_by_key(call_id)?;
    match (doc.attr(last, "operation")?, doc.attr(last, "rc-code")?) {
        ("stop", _) => None,
        ("promote", OCF_SUCCESS) | (_, OCF_RUNNING_PROMOTED) => Some(Active::Promoted),
        (_, OCF_SUCCESS) => Some(Active::Started),
        _ => None,
    }
}

fn requested_or_current_node(work: &mut Work<'_>, request: &Request) -> Result<String, Stop> {
    if let Some(node) = &request.node {
        return check_node_exists(work, node).map(|()| node.clone());
    }
    let found = tree::find(&work.cib, &request.resource_id);
    let inner = found.map(|found| tree::primitives_in(&work.cib, found)).unwrap_or_default();
    let ids: Vec<String> = inner.iter().map(|primitive| tree::id(&work.cib, *primitive)).collect();
    match ids.first().and_then(|id| current_node(work, id)) {
        Some(node) => Ok(node),
        None => work.stop(messages::cannot_move_resource_stopped_no_node_specified(&request.resource_id)),
    }
}

/// Refuses an unknown node. This is only possible in a live cluster, where all nodes are known.
fn check_node_exists(work: &mut Work<'_>, node: &str) -> Result<(), Stop> {
    if !work.env.live || crate::node::is_known(work, node) {
        return Ok(());
    }
    work.stop(messages::node_not_found(node))
}

pub fn ban(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let resource = find_movable(work, &request.resource_id)?;
    check_promoted(work, resource, &request, "ban")?;
    let request = resolve_lifetime(work, request)?;
    write_ban(work, request)
}

/// Replaces the request's lifetime with the time at which it ends.
fn resolve_lifetime(work: &mut Work<'_>, request: Request) -> Result<Request, Stop> {
    let Some(lifetime) = &request.lifetime else { return Ok(request) };
    let Some(end) = move_constraints::end_of(lifetime, work.env.now) else {
        let hint = "an ISO 8601 duration (e.g. P1D, PT30M)";
        return work.stop(messages::invalid_option_value("lifetime", lifetime, hint));
    };
    work.reports.info(messages::resource_constraint_lifetime(&end));
    Ok(Request { lifetime: Some(end), ..request })
}

/// Writes the ban. The request's `lifetime` must already be the end time, from `resolve_lifetime`.
fn write_ban(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let node = requested_or_current_node(work, &request)?;
    let id = &request.resource_id;
    let name = move_constraints::ban_id(id, &node);
    let message = messages::resource_ban_constraint_created(id, &node, &name, request.master);
    // pcs prints this warning twice for a ban from the promoted role, and scripts count the lines.
    for _ in 0..if request.master { 2 } else { 1 } {
        work.warning(message.clone());
    }
    Placement {
        resource: id,
        role: &constraint_role(work, &request),
        node: &node,
        end: request.lifetime.as_deref(),
    }
    .ban(&mut work.cib);
    Ok(())
}

/// Prefers the requested node. Without one, bans the resource from its current node.
pub fn move_with_constraint(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let resource = find_movable(work, &request.resource_id)?;
    check_promoted(work, resource, &request, "move")?;
    let request = resolve_lifetime(work, request)?;
    let id = request.resource_id.clone();
    match &request.node {
        Some(node) => {
            let node = node.clone();
            check_node_exists(work, &node)?;
            let (role, end) = (constraint_role(work, &request), request.lifetime.as_deref());
            let placement = Placement { resource: &id, role: &role, node: &node, end };
            // Lifting the ban and adding the preference each advance the epoch.
            if placement.prefer(&mut work.cib) {
                work.count_changes(2);
            }
            work.warning(messages::resource_move_constraint_created(&id));
            Ok(())
        }
        None => {
            let node = requested_or_current_node(work, &request)?;
            let request = Request { node: Some(node), ..request };
            write_ban(work, request)
        }
    }
}

fn check_promoted(work: &mut Work<'_>, resource: Element, request: &Request, verb: &str) -> Result<(), Stop> {
    let doc = &work.cib;
    if request.master && !(tree::is_clone(doc, resource) && tree::is_promotable(doc, resource)) {
        let id = &request.resource_id;
        return work.stop(messages::cannot_ban_resource_master_resource_not_promotable(id, verb));
    }
    Ok(())
}

fn constraint_role(work: &Work<'_>, request: &Request) -> String {
    if request.master { work.role_for_cib("Promoted") } else { "Started".to_owned() }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ClearRequest {
    pub resource_id: String,
    pub node: Option<String>,
    /// Only the constraints on the promoted role.
    pub master: bool,
    /// Only the constraints whose lifetime has ended.
    pub expired: bool,
}

pub fn clear(work: &mut Work<'_>, request: ClearRequest) -> Result<(), Stop> {
    find_movable(work, &request.resource_id)?;
    let id = &request.resource_id;
    let doc = &work.cib;
    let now = work.env.now;
    let mut found: Vec<(Element, String)> = Vec::new();
    for constraint in move_constraints::find(doc, Some(id), request.node.as_deref()) {
        let name = tree::id(doc, constraint);
        let matches_role =
            !request.master || doc.attr(constraint, "role").and_then(crate::values::role) == Some("Promoted");
        let matches_expiry = !request.expired
            || doc.child(constraint, "rule").is_some_and(|rule| in_effect(doc, rule, now) == "EXPIRED");
        if matches_role && matches_expiry {
            found.push((constraint, name));
        }
    }
    work.count_changes(found.len());
    for (constraint, name) in found {
        work.reports.info(messages::resource_unmove_unban_pcmk_success(id, &name));
        work.cib.remove(constraint);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::work::Env;
    use rhapsody_agents_catalog::NoAgents;
    use rhapsody_cib::Cib;

    /// Bans `r` from `n` on 21 November 2026 at 12:00 UTC. Returns the resulting CIB and the report codes.
    fn ban(lifetime: &str) -> (String, Vec<String>) {
        run("resource.ban", lifetime)
    }

    fn run(command: &str, lifetime: &str) -> (String, Vec<String>) {
        let text = "<cib epoch='1' num_updates='0' admin_epoch='0' validate-with='pacemaker-3.9'><configuration><crm_config/>\
                    <nodes/><resources><primitive id='r' class='systemd' type='x'/></resources><constraints/>\
                    </configuration><status/></cib>";
        let mut cib = Cib::parse(text).unwrap();
        let env = Env { agents: &NoAgents, now: 1_795_262_400, live: false, nodes: Vec::new() };
        let params = serde_json::json!({"resource_id": "r", "node": "n", "lifetime": lifetime});
        let outcome = crate::run(command, params, &mut cib, &env);
        (cib.to_xml(), outcome.reports.iter().map(|report| report.message.code.clone()).collect())
    }

    #[test]
    fn a_lifetime_is_counted_from_now_and_the_end_is_written() {
        for (lifetime, end) in [
            ("PT5M", "2026-11-21 12:05:00Z"),
            ("P1DT1H", "2026-11-22 13:00:00Z"),
            ("P1M", "2026-12-21 12:00:00Z"),
        ] {
            let (cib, codes) = ban(lifetime);
            assert!(cib.contains(&format!("operation=\"lt\" end=\"{end}\"")), "{lifetime}: {cib}");
            assert_eq!(codes[0], "RESOURCE_CONSTRAINT_LIFETIME");
        }
    }

    #[test]
    fn ids_are_those_of_other_tools() {
        for (command, ids) in [
            ("resource.ban", ["cli-ban-r-on-n-rule", "cli-ban-r-on-n-expr", "cli-ban-r-on-n-lifetime"]),
            ("resource.move", ["cli-prefer-rule-r", "cli-prefer-expr-r", "cli-prefer-lifetime-end-r"]),
        ] {
            let (cib, _) = run(command, "PT5M");
            for id in ids {
                assert!(cib.contains(&format!("id=\"{id}\"")), "{id}: {cib}");
            }
        }
    }

    #[test]
    fn an_invalid_lifetime_creates_no_ban() {
        for lifetime in ["", "P", "PT", "later", "5m", "2026-12-24", "PT99999999999999H", "P1X"] {
            let (cib, codes) = ban(lifetime);
            assert!(!cib.contains("rsc_location"), "{lifetime}: {cib}");
            assert_eq!(codes, ["INVALID_OPTION_VALUE"], "{lifetime}");
        }
    }
}
