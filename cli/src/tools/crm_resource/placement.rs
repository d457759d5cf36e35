//! `crm_resource --ban`, `--move` and `--clear`: create and remove location constraints with the ids that Pacemaker's
//! tools use.

use super::{Call, ancestors, find_resource};
use crate::tools::attributes;
use crate::tools::exit::{Exit, Outcome, Problem};
use crate::tools::now;
use rhapsody_cib::rules::{self, Effect, RuleContext};
use rhapsody_cib::{Cib, Element, boolean, nvpair};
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
    let mut role = Role::selected_by(call);
    if role == Role::Promoted && !is_promotable(&cib, &resource) {
        call.inform(&format!("Ignoring --promoted option: {resource} is not promotable"));
        role = Role::Started;
    }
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
        && let Some(current) = current_node(&cib, &resource, role).filter(|node| *node != destination)
    {
        add_ban(call, &current, role)?;
    }
    call.print_success()
}

/// Whether the resource is a promotable clone, a bundle, or a part of one.
fn is_promotable(cib: &Cib, id: &str) -> bool {
    let has_roles = |element| {
        matches!(cib.name(element), "master" | "bundle")
            || nvpair::value(cib, element, "meta_attributes", "promotable").and_then(boolean::parse)
                == Some(true)
    };
    find_resource(cib, id)
        .is_none_or(|resource| has_roles(resource) || ancestors(cib, resource).any(has_roles))
}

/// Removes the constraints of `--ban` and `--move`, optionally only for one resource or node. With `--expired`, removes
/// only the expired ones, and with `--promoted` too only those of that role. `--force` removes the resource's preference
/// also if it is for another node.
pub(super) fn clear(call: &mut Call) -> Outcome {
    let resource = call.args.value("resource").map(str::to_owned);
    let node = call.node().map(str::to_owned);
    let only_expired = call.args.has("expired");
    let only_promoted = only_expired && Role::selected_by(call) == Role::Promoted;
    let any_preference = call.args.has("force") && !only_expired;
    let removed_ids = call.store.change(|cib| {
        let context = RuleContext::at(now());
        let mut removed_ids = Vec::new();
        let mut constraints = move_constraints::find(cib, resource.as_deref(), None);
        constraints.retain(|constraint| {
            let owner = resource.as_deref().or(cib.attr(*constraint, "rsc"));
            node.is_none()
                || move_constraints::find(cib, owner, node.as_deref()).contains(constraint)
                || any_preference
                    && cib.attr(*constraint, "id").is_some_and(|id| id.starts_with("cli-prefer-"))
        });
        constraints.retain(|constraint| {
            !only_promoted || matches!(cib.attr(*constraint, "role"), Some("Promoted" | "Master"))
        });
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
    add_ban(call, &node, Role::selected_by(call))?;
    call.print_success()
}

/// Returns the node given with `--node`, or else the only node on which the resource is active.
fn node_to_leave(call: &Call, cib: &Cib) -> Result<String, Problem> {
    if let Some(node) = call.node() {
        check_node_exists(cib, node)?;
        return Ok(node.to_owned());
    }
    let resource = call.resource()?;
    let role = Role::selected_by(call);
    current_node(cib, resource, role).ok_or_else(|| {
        Problem::usage(format!(
            "Resource '{resource}' not moved: active in {} locations.\nName the node that '{resource}' is to \
             leave: --ban -N NODE.",
            active_nodes(cib, resource, role).len()
        ))
    })
}

/// Returns the only node on which the resource has `role`, or else is promoted, or else is active.
fn current_node(cib: &Cib, resource: &str, role: Role) -> Option<String> {
    let mut by_role =
        [role, Role::Promoted, Role::Started].into_iter().map(|role| active_nodes(cib, resource, role));
    by_role.find(|nodes| nodes.len() == 1)?.pop()
}

fn check_node_exists(cib: &Cib, node: &str) -> Result<(), Problem> {
    if attributes::node_element(cib, node).is_none() && cib.node_state(node).is_none() {
        return Err(Problem::no_such_object(format!("Node '{node}' not found")));
    }
    Ok(())
}

/// Bans a resource, or its promoted role, from a node until the ban is cleared.
fn add_ban(call: &mut Call, node: &str, role: Role) -> Result<(), Problem> {
    let resource = call.resource()?.to_owned();
    let id = move_constraints::ban_id(&resource, node);
    let end = expiry(call)?;
    call.store.change(|cib| {
        Placement { resource: &resource, role: role.name(), node, end: end.as_deref() }.ban(cib);
        Ok(())
    })?;
    announce_expiry(call, end.as_deref());
    let part = if role == Role::Promoted { "the promoted role of " } else { "" };
    call.inform(&format!(
        "WARNING: Constraint '{id}' (score -INFINITY) now keeps {part}{resource} off {node}, even if no \
         other node is left.\n\tRemove it with: crm_resource --clear -r {resource} -N {node}"
    ));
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
