//! `resource ban`, `move-with-constraint` and `clear`: create and remove the location constraints of a manual move.

use super::current_node::current_node;
use super::move_constraints::{self, Placement};
use super::tree;
use crate::rules::in_effect;
use crate::values;
use crate::work::{Stop, Work};
use rhapsody_cib::time;
use rhapsody_reports::messages;
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub resource_id: String,
    /// The node to move to, or to ban. Without it, the resource is banned from the node on which it runs.
    pub node: Option<String>,
    /// Only the promoted role.
    pub master: bool,
    /// When the constraint expires: a duration such as `2h` or `PT2H`, or a time such as `2030-01-31T18:00Z`.
    pub lifetime: Option<String>,
}

/// `resource ban`: bans the resource from the requested node, or else from its current node.
pub fn ban(work: &mut Work<'_>, mut request: Request) -> Result<(), Stop> {
    crate::node::respell(&work.cib, &mut request.node);
    let resource = find_movable(work, &request.resource_id)?;
    check_promotable(work, resource, &request, "ban")?;
    let end = resolve_lifetime(work, &request)?;
    let node = match &request.node {
        Some(node) => {
            check_node_exists(work, node)?;
            node.clone()
        }
        None => require_current_node(work, resource)?,
    };
    write_ban(work, &request, &node, end.as_deref());
    Ok(())
}

/// `resource move-with-constraint`: prefers the requested node. Without one, bans the resource from its current node.
pub fn move_with_constraint(work: &mut Work<'_>, mut request: Request) -> Result<(), Stop> {
    crate::node::respell(&work.cib, &mut request.node);
    let resource = find_movable(work, &request.resource_id)?;
    check_promotable(work, resource, &request, "move")?;
    let end = resolve_lifetime(work, &request)?;
    if let Some(node) = &request.node {
        check_node_exists(work, node)?;
        write_preference(work, &request, node, end.as_deref());
    } else {
        let node = require_current_node(work, resource)?;
        check_node_exists(work, &node)?;
        write_ban(work, &request, &node, end.as_deref());
    }
    Ok(())
}

/// Finds the resource with this id. Refuses a fence device.
fn find_movable(work: &mut Work<'_>, id: &str) -> Result<Element, Stop> {
    match tree::find(&work.cib, id) {
        Some(resource) if tree::is_stonith(&work.cib, resource) => {
            work.stop(messages::resource_does_not_accept_stonith(None))
        }
        Some(resource) => Ok(resource),
        None => work.stop(messages::id_not_found(id, tree::KINDS)),
    }
}

/// Refuses a request for the promoted role unless it names a promotable clone. `verb` names the command in the message.
fn check_promotable(
    work: &mut Work<'_>,
    resource: Element,
    request: &Request,
    verb: &str,
) -> Result<(), Stop> {
    let doc = &work.cib;
    if request.master && !(tree::is_clone(doc, resource) && tree::is_promotable(doc, resource)) {
        let id = &request.resource_id;
        return work.stop(messages::cannot_ban_resource_master_resource_not_promotable(id, verb));
    }
    Ok(())
}

/// Returns and reports the time at which the request's lifetime ends, if it has one.
fn resolve_lifetime(work: &mut Work<'_>, request: &Request) -> Result<Option<String>, Stop> {
    let Some(lifetime) = &request.lifetime else { return Ok(None) };
    let now = work.env.now;
    let own_form = || time::input::end_of_lifetime(lifetime, now).ok().filter(|end| *end > now);
    let Some(end) = move_constraints::end_of(lifetime, now).or_else(|| own_form().map(time::format_utc))
    else {
        let hint = "a duration with a unit (30min, 1h30m, P1D) or a future time (18:00, '2030-01-31 18:00')";
        return work.stop(messages::invalid_option_value("lifetime", lifetime, hint));
    };
    work.reports.info(messages::resource_constraint_lifetime(&end));
    Ok(Some(end))
}

/// The node on which the resource runs. Ends the operation if there is no single such node.
fn require_current_node(work: &mut Work<'_>, resource: Element) -> Result<String, Stop> {
    if let Some(node) = current_node(&work.cib, resource) {
        return Ok(node.to_owned());
    }
    let id = tree::id(&work.cib, resource);
    work.stop(messages::cannot_move_resource_stopped_no_node_specified(&id))
}

/// Refuses a node that a live cluster does not have. For a CIB file any name is accepted, because the file need not
/// list all nodes.
fn check_node_exists(work: &mut Work<'_>, node: &str) -> Result<(), Stop> {
    if !work.env.live || crate::node::is_known(work, node) {
        return Ok(());
    }
    work.stop(messages::node_not_found(node))
}

fn write_ban(work: &mut Work<'_>, request: &Request, node: &str, end: Option<&str>) {
    let resource = request.resource_id.as_str();
    let constraint_id = move_constraints::ban_id(resource, node);
    let message = messages::resource_ban_constraint_created(resource, node, &constraint_id, request.master);
    // pcs prints this warning twice for a ban from the promoted role, and scripts count the lines.
    if request.master {
        work.warning(message.clone());
    }
    work.warning(message);
    let role = constraint_role(work, request);
    Placement { resource, role: &role, node, end }.ban(&mut work.cib);
}

fn write_preference(work: &mut Work<'_>, request: &Request, node: &str, end: Option<&str>) {
    let resource = request.resource_id.as_str();
    let role = constraint_role(work, request);
    let was_banned = Placement { resource, role: &role, node, end }.prefer(&mut work.cib);
    if was_banned {
        // Lifting the ban and adding the preference each advance the epoch.
        work.count_changes(2);
    }
    work.warning(messages::resource_move_constraint_created(resource));
}

fn constraint_role(work: &Work<'_>, request: &Request) -> String {
    if request.master { work.role_for_cib("Promoted") } else { "Started".to_owned() }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ClearRequest {
    pub resource_id: String,
    /// Only the constraints on this node.
    pub node: Option<String>,
    /// Only the constraints on the promoted role.
    pub master: bool,
    /// Only the constraints whose lifetime has ended.
    pub expired: bool,
}

impl ClearRequest {
    /// Whether the constraint has the role and the expiry that the request asks for.
    fn selects(&self, doc: &Document, constraint: Element, now: i64) -> bool {
        let is_promoted = || doc.attr(constraint, "role").and_then(values::role) == Some("Promoted");
        let is_expired =
            || doc.child(constraint, "rule").is_some_and(|rule| in_effect(doc, rule, now) == "EXPIRED");
        (!self.master || is_promoted()) && (!self.expired || is_expired())
    }
}

/// `resource clear`: removes the constraints that moves and bans of the resource have left.
pub fn clear(work: &mut Work<'_>, request: ClearRequest) -> Result<(), Stop> {
    let resource_id = request.resource_id.as_str();
    find_movable(work, resource_id)?;
    let mut constraints = move_constraints::find(&work.cib, Some(resource_id), request.node.as_deref());
    constraints.retain(|constraint| request.selects(&work.cib, *constraint, work.env.now));
    work.count_changes(constraints.len());
    for constraint in constraints {
        let constraint_id = tree::id(&work.cib, constraint);
        work.reports.info(messages::resource_unmove_unban_pcmk_success(resource_id, &constraint_id));
        work.cib.remove(constraint);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::work::Env;
    use rhapsody_agents_catalog::NoAgents;
    use rhapsody_cib::Cib;

    /// 21 November 2026 at 12:00 UTC.
    const NOW: i64 = 1_795_262_400;

    /// Runs the command for the resource `r` and the node `n`. Returns the resulting CIB and the report codes.
    fn run(command: &str, lifetime: &str) -> (String, Vec<String>) {
        let text = "<cib epoch='1' num_updates='0' admin_epoch='0' validate-with='pacemaker-3.9'>\
                    <configuration><crm_config/><nodes/>\
                    <resources><primitive id='r' class='systemd' type='x'/></resources><constraints/>\
                    </configuration><status/></cib>";
        let mut cib = Cib::parse(text).unwrap();
        let env = Env { agents: &NoAgents, now: NOW, live: false, nodes: Vec::new() };
        let params = serde_json::json!({"resource_id": "r", "node": "n", "lifetime": lifetime});
        let outcome = crate::run(command, params, &mut cib, &env);
        (cib.to_xml(), outcome.reports.iter().map(|report| report.message.code.clone()).collect())
    }

    #[test]
    fn a_lifetime_is_counted_from_now_and_the_end_is_written() {
        for (lifetime, end) in [
            ("PT5M", "2026-11-21 12:05:00Z"),
            ("P1DT1H", "2026-11-22 13:00:00Z"),
            ("1h30m", "2026-11-21 13:30:00Z"),
            ("2026-12-24T18:00+01:00", "2026-12-24 17:00:00Z"),
            ("P1M", "2026-12-21 12:00:00Z"),
        ] {
            let (cib, codes) = run("resource.ban", lifetime);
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
        for lifetime in ["", "P", "PT", "later", "5M", "300", "2026-01-24", "PT99999999999999H", "P1X"] {
            let (cib, codes) = run("resource.ban", lifetime);
            assert!(!cib.contains("rsc_location"), "{lifetime}: {cib}");
            assert_eq!(codes, ["INVALID_OPTION_VALUE"], "{lifetime}");
        }
    }
}
