//! `crm_resource --ban`, `--move` and `--clear`: create and remove location constraints with the ids that Pacemaker's
//! tools use.

use super::Call;
use crate::compat::attributes;
use crate::compat::exit::{Exit, Outcome, Problem};
use crate::compat::now;
use rhapsody_cib::rules::{self, Effect, RuleContext};
use rhapsody_cib::{Cib, Element};
use rhapsody_ops::resource::move_constraints::{self, Placement};
use rhapsody_status::Status;

/// The role that a command applies to. `Started` includes promoted instances.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Started,
    Promoted,
}

impl Role {
    fn selected_by(call: &Call) -> Role {
        if call.args.has_any(&["promoted", "master"]) { Role::Promoted } else { Role::Started }
    }

    fn name(self) -> &'static str {
        match self {
            Role::Started => "Started",
            Role::Promoted => "Promoted",
        }
    }
}

/// Bans the resource from the node of `--node`, or else from its current node.
pub(super) fn ban(call: &mut Call) -> Outcome {
    let cib = call.store.cib()?;
    ban_in(call, &cib)
}

/// With `--node`, adds a preference for that node. Without it, bans the resource from its current node.
pub(super) fn move_resource(call: &mut Call) -> Outcome {
    let cib = call.store.cib()?;
    let Some(destination) = call.node().map(str::to_owned) else { return ban_in(call, &cib) };
    check_node_exists(&cib, &destination)?;
    let resource = call.resource()?.to_owned();
    let role = Role::selected_by(call);
    let active = active_nodes(&cib, &resource, role);
    if active == [destination.as_str()] && !call.args.has("force") {
        return Err(Problem::new(Exit::Exists, "Error performing operation: Requested item already exists"));
    }
    let end = expiry(call)?;
    call.store.change(|cib| {
        Placement { resource: &resource, role: role.name(), node: &destination, end: end.as_deref() }
            .prefer(cib);
        Ok(())
    })?;
    announce_expiry(call, end.as_deref());
    // A preference may not be enough to move the resource, so `--force` also bans it from its current node.
    if call.args.has("force")
        && let [current] = active.as_slice()
        && *current != destination
    {
        add_ban(call, current)?;
    }
    call.print_success()
}

/// Removes the constraints of `--ban` and `--move`, optionally only for one resource or node. With `--expired`, removes
/// only the expired ones.
pub(super) fn clear(call: &mut Call) -> Outcome {
    let resource = call.args.value("resource").map(str::to_owned);
    let node = call.node().map(str::to_owned);
    let only_expired = call.args.has("expired");
    let removed_ids = call.store.change(|cib| {
        let context = RuleContext::at(now());
        let mut removed_ids = Vec::new();
        let mut constraints = move_constraints::find(cib, resource.as_deref(), node.as_deref());
        constraints.retain(|constraint| !only_expired || has_expired(cib, *constraint, &context));
        for constraint in constraints {
            removed_ids.push(cib.attr(constraint, "id").unwrap_or_default().to_owned());
            cib.remove(constraint);
        }
        Ok(removed_ids)
    })?;
    for id in removed_ids {
        call.inform(&format!("Removing constraint: {id}"));
    }
    call.print_success()
}

fn has_expired(cib: &Cib, constraint: Element, context: &RuleContext) -> bool {
    cib.child(constraint, "rule").is_some_and(|rule| rules::effect(cib, rule, context) == Ok(Effect::Expired))
}

/// Returns the sorted names of the nodes on which the resource has `role`.
pub(super) fn active_nodes(cib: &Cib, id: &str, role: Role) -> Vec<String> {
    let status = Status::new(cib, now());
    let mut nodes: Vec<String> = status
        .find(id)
        .into_iter()
        .filter(|instance| role == Role::Started || instance.role == role.name())
        .flat_map(|instance| &instance.nodes)
        .map(|node| node.name.clone())
        .collect();
    nodes.sort_unstable();
    nodes.dedup();
    nodes
}

/// Like [`ban`], with a CIB that has already been read.
fn ban_in(call: &mut Call, cib: &Cib) -> Outcome {
    let node = node_to_leave(call, cib)?;
    add_ban(call, &node)?;
    call.print_success()
}

/// Returns the node given with `--node`, or else the only node on which the resource is active.
fn node_to_leave(call: &Call, cib: &Cib) -> Result<String, Problem> {
    if let Some(node) = call.node() {
        check_node_exists(cib, node)?;
        return Ok(node.to_owned());
    }
    let resource = call.resource()?;
    let nodes = active_nodes(cib, resource, Role::selected_by(call));
    if let [only] = nodes.as_slice() {
        return Ok(only.clone());
    }
    // For a promotable clone, the default is the node of the promoted instance.
    if let [only] = active_nodes(cib, resource, Role::Promoted).as_slice() {
        return Ok(only.clone());
    }
    Err(Problem::usage(format!(
        "Resource '{resource}' not moved: active in {} locations.\nName the node that '{resource}' is to \
         leave: --ban -N NODE.",
        nodes.len()
    )))
}

fn check_node_exists(cib: &Cib, node: &str) -> Result<(), Problem> {
    if attributes::node_element(cib, node).is_none() && cib.node_state(node).is_none() {
        return Err(Problem::no_such_object(format!("Node '{node}' not found")));
    }
    Ok(())
}

/// Bans a resource, or its promoted role, from a node until the ban is cleared.
fn add_ban(call: &mut Call, node: &str) -> Result<(), Problem> {
    let resource = call.resource()?.to_owned();
    let id = move_constraints::ban_id(&resource, node);
    let end = expiry(call)?;
    let role = Role::selected_by(call).name();
    call.store.change(|cib| {
        Placement { resource: &resource, role, node, end: end.as_deref() }.ban(cib);
        Ok(())
    })?;
    announce_expiry(call, end.as_deref());
    if !call.args.has("quiet") {
        call.inform(&format!(
            "WARNING: Constraint '{id}' (score -INFINITY) now keeps {resource} off {node}, even if no \
             other node is left.\n\tRemove it with: crm_resource --clear -r {resource} -N {node}"
        ));
    }
    Ok(())
}

/// Returns the end time of a constraint, from the ISO 8601 duration of `--lifetime`.
fn expiry(call: &Call) -> Result<Option<String>, Problem> {
    let Some(text) = call.args.value("lifetime") else { return Ok(None) };
    let end = move_constraints::end_of(text, now()).ok_or_else(|| {
        Problem::usage(format!("Invalid duration specified: {text}; use one of ISO 8601, for example PT30M"))
    })?;
    Ok(Some(end))
}

fn announce_expiry(call: &Call, end: Option<&str>) {
    if let Some(end) = end {
        call.inform(&format!("Migration will take effect until: {end}"));
    }
}
