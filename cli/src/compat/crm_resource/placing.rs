//! `crm_resource --ban`, `--move` and `--clear`: create and remove location constraints with the ids that Pacemaker's
//! tools use.

use super::{Call, query};
use crate::compat::attributes;
use crate::compat::exit::{Exit, Outcome, Problem};
use crate::compat::now;
use crate::compat::xml::print_xml_result;
use rhapsody_cib::Cib;
use rhapsody_cib::rules::{self, Effect, RuleContext};
use rhapsody_ops::resource::move_constraints::{self, Placement};

/// Returns the end time of a constraint, from the ISO 8601 duration of `--lifetime`, and prints it in text mode.
fn announce_expiry(call: &Call) -> Result<Option<String>, Problem> {
    let Some(text) = call.args.value("lifetime") else { return Ok(None) };
    let end = move_constraints::end_of(text, now()).ok_or_else(|| {
        Problem::usage(format!("Invalid duration specified: {text}; use one of ISO 8601, for example PT30M"))
    })?;
    if !call.is_xml() {
        say!("Migration will take effect until: {end}");
    }
    Ok(Some(end))
}

fn checked_node(cib: &Cib, node: &str) -> Result<String, Problem> {
    match attributes::node_element(cib, node).is_some() || cib.node_state(node).is_some() {
        true => Ok(node.to_owned()),
        false => {
            let text = format!("Node '{node}' not found\nError performing operation: No such object");
            Err(Problem::new(Exit::NoSuch, text))
        }
    }
}

/// Returns the node given with `--node`, or else the only node on which the resource is active.
fn node_to_leave(call: &Call, cib: &Cib) -> Result<String, Problem> {
    if let Some(node) = call.node() {
        return checked_node(cib, node);
    }
    let resource = call.resource()?;
    let nodes = query::active_nodes(cib, resource, call.is_promoted());
    if let [only] = nodes.as_slice() {
        return Ok(only.clone());
    }
    // For a promotable clone, the default is the node of the promoted instance.
    if let [only] = query::active_nodes(cib, resource, true).as_slice() {
        return Ok(only.clone());
    }
    Err(Problem::usage(format!(
        "Resource '{resource}' not moved: active in {} locations.\nName the node that '{resource}' is to \
         leave: --ban -N NODE.",
        nodes.len()
    )))
}

pub fn ban(call: &mut Call) -> Outcome {
    let cib = call.store.cib()?;
    let node = node_to_leave(call, &cib)?;
    add_ban(call, &node)?;
    print_success(call)
}

fn print_success(call: &Call) -> Outcome {
    if call.is_xml() { print_xml_result("crm_resource", call.words, |_, _| {}) } else { Ok(Exit::Ok) }
}

/// Bans a resource, or its promoted role, from a node until the ban is cleared.
fn add_ban(call: &mut Call, node: &str) -> Result<(), Problem> {
    let resource = call.resource()?.to_owned();
    let id = move_constraints::ban_id(&resource, node);
    let end = announce_expiry(call)?;
    if !call.is_xml() && !call.args.has("quiet") {
        say!(
            "WARNING: Constraint '{id}' (score -INFINITY) now keeps {resource} off {node}, even if no \
             other node is left.\n\tRemove it with: crm_resource --clear -r {resource} -N {node}"
        );
    }
    let role = if call.is_promoted() { "Promoted" } else { "Started" };
    call.store.change(|cib| {
        Placement { resource: &resource, role, node, end: end.as_deref() }.ban(cib);
        Ok(())
    })
}

/// With `--node`, adds a preference for that node. Without it, bans the resource from its current node.
pub fn move_to(call: &mut Call) -> Outcome {
    let cib = call.store.cib()?;
    let resource = call.resource()?.to_owned();
    let Some(destination) = call.node().map(|node| checked_node(&cib, node)).transpose()? else {
        let node = node_to_leave(call, &cib)?;
        add_ban(call, &node)?;
        return print_success(call);
    };
    let active = query::active_nodes(&cib, &resource, call.is_promoted());
    if active == [destination.clone()] && !call.args.has("force") {
        let text = "Error performing operation: Requested item already exists";
        return Err(Problem::new(Exit::Exists, text));
    }
    let end = announce_expiry(call)?;
    let role = if call.is_promoted() { "Promoted" } else { "Started" };
    call.store.change(|cib| {
        Placement { resource: &resource, role, node: &destination, end: end.as_deref() }.prefer(cib);
        Ok(())
    })?;
    // A preference may not be enough to move the resource, so `--force` also bans it from its current node.
    if call.args.has("force")
        && let [old] = active.as_slice()
        && *old != destination
    {
        add_ban(call, old)?;
    }
    print_success(call)
}

/// Removes the constraints of `--ban` and `--move`, optionally only for one resource or node. With `--expired`, removes
/// only the expired ones.
pub fn clear(call: &mut Call) -> Outcome {
    let resource = call.args.value("resource").map(str::to_owned);
    let node = call.node().map(str::to_owned);
    let expired = call.args.has("expired");
    let removed = call.store.change(|cib| {
        let now = RuleContext::at(now());
        let is_over = |rule| rules::effect(cib, rule, &now) == Ok(Effect::Expired);
        let mut constraints = move_constraints::find(cib, resource.as_deref(), node.as_deref());
        constraints.retain(|e| !expired || cib.child(*e, "rule").is_some_and(is_over));
        let ids: Vec<String> =
            constraints.iter().map(|e| cib.attr(*e, "id").unwrap_or_default().to_owned()).collect();
        constraints.into_iter().for_each(|e| cib.remove(e));
        Ok(ids)
    })?;
    if call.is_xml() {
        return print_success(call);
    }
    for id in removed {
        say!("Removing constraint: {id}");
    }
    Ok(Exit::Ok)
}
