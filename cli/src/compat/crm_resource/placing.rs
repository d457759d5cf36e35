//! `crm_resource --ban`, `--move` and `--clear`: the constraints that carry the tools' own names.

use super::{Call, query};
use crate::compat::attributes;
use crate::compat::exit::{Exit, Outcome, Problem};
use crate::compat::now;
use crate::compat::xml::answer;
use rhapsody_cib::Cib;
use rhapsody_cib::rules::{self, Effect, RuleContext};
use rhapsody_ops::resource::move_constraints::{self, Placement};

/// When a constraint ends that is to last for an ISO 8601 duration.
fn end(call: &Call) -> Result<Option<String>, Problem> {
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

/// The node that is meant, if only because the resource runs nowhere else.
fn node(call: &Call, cib: &Cib) -> Result<String, Problem> {
    if let Some(node) = call.node() {
        return checked_node(cib, node);
    }
    let resource = call.resource()?;
    let nodes = query::active_nodes(cib, resource, call.is_promoted());
    if let [one] = nodes.as_slice() {
        return Ok(one.clone());
    }
    // Of a promotable clone the promoted instance is meant.
    if let [one] = query::active_nodes(cib, resource, true).as_slice() {
        return Ok(one.clone());
    }
    Err(Problem::usage(format!(
        "Resource '{resource}' not moved: active in {} locations.\nName the node that '{resource}' is to \
         leave: --ban -N NODE.",
        nodes.len()
    )))
}

pub fn ban(call: &mut Call) -> Outcome {
    let cib = call.store.cib()?;
    let node = node(call, &cib)?;
    keep_off(call, &node)?;
    done(call)
}

fn done(call: &Call) -> Outcome {
    if call.is_xml() { answer("crm_resource", call.words, |_, _| {}) } else { Ok(Exit::Ok) }
}

/// Keeps a resource (or its promoted role) off a node until it is cleared.
fn keep_off(call: &mut Call, node: &str) -> Result<(), Problem> {
    let resource = call.resource()?.to_owned();
    let id = move_constraints::ban_id(&resource, node);
    let end = end(call)?;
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

/// To a node: it is preferred. Away from where it is: that is banned.
pub fn move_to(call: &mut Call) -> Outcome {
    let cib = call.store.cib()?;
    let resource = call.resource()?.to_owned();
    let Some(wanted) = call.node().map(|node| checked_node(&cib, node)).transpose()? else {
        let node = node(call, &cib)?;
        keep_off(call, &node)?;
        return done(call);
    };
    let there = query::active_nodes(&cib, &resource, call.is_promoted());
    if there == [wanted.clone()] && !call.args.has("force") {
        let text = "Error performing operation: Requested item already exists";
        return Err(Problem::new(Exit::Exists, text));
    }
    let end = end(call)?;
    let role = if call.is_promoted() { "Promoted" } else { "Started" };
    call.store.change(|cib| {
        Placement { resource: &resource, role, node: &wanted, end: end.as_deref() }.prefer(cib);
        Ok(())
    })?;
    // One that must leave where it is, and would not for a mere preference, is banned there.
    if call.args.has("force")
        && let [old] = there.as_slice()
        && *old != wanted
    {
        keep_off(call, old)?;
    }
    done(call)
}

/// Removes what `--ban` and `--move` have made: for a resource, on all nodes or on one; with
/// `--expired`, only what has no effect any more.
pub fn clear(call: &mut Call) -> Outcome {
    let resource = call.args.value("resource").map(str::to_owned);
    let node = call.node().map(str::to_owned);
    let expired = call.args.has("expired");
    let removed = call.store.change(|cib| {
        let now = RuleContext::at(now());
        let is_over = |rule| rules::effect(cib, rule, &now) == Ok(Effect::Expired);
        let mut found = move_constraints::find(cib, resource.as_deref(), node.as_deref());
        found.retain(|e| !expired || cib.child(*e, "rule").is_some_and(is_over));
        let ids: Vec<String> =
            found.iter().map(|e| cib.attr(*e, "id").unwrap_or_default().to_owned()).collect();
        found.into_iter().for_each(|e| cib.remove(e));
        Ok(ids)
    })?;
    if call.is_xml() {
        return done(call);
    }
    for id in removed {
        say!("Removing constraint: {id}");
    }
    Ok(Exit::Ok)
}
