//! `constraint ref`: lists the constraints that refer to a resource.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use rhapsody_ops::constraint::config::Request;
use rhapsody_ops::dto::constraints::{Constraints, Set};
use rhapsody_ops::table;
use std::collections::{BTreeMap, BTreeSet};

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    let constraints: Constraints =
        context.run_for_display(table::CONSTRAINT_GET_CONFIG, &Request { evaluate_rules: false })?;
    if context.wants_json() {
        return context
            .json(&BTreeMap::from_iter(words.iter().map(|id| (id, referring_ids(&constraints, id)))));
    }
    for id in words {
        context.line(format!("Resource: {id}"));
        let referring = referring_ids(&constraints, id);
        if referring.is_empty() {
            context.line("  No Matches");
        }
        for constraint in referring {
            context.line(format!("  {constraint}"));
        }
    }
    Ok(())
}

/// Returns the ids of the constraints that name the resource `id`, directly or in a set.
fn referring_ids(constraints: &Constraints, id: &str) -> BTreeSet<String> {
    let in_sets = |sets: &[Set]| sets.iter().any(|set| set.resources_ids.iter().any(|member| member == id));
    let mut referring = BTreeSet::new();
    let mut add_if = |refers_to_id: bool, constraint_id: &str| {
        if refers_to_id {
            referring.insert(constraint_id.to_owned());
        }
    };
    for location in &constraints.location {
        add_if(location.resource_id.as_deref() == Some(id), &location.attributes.constraint_id);
    }
    for location in &constraints.location_set {
        add_if(in_sets(&location.resource_sets), &location.attributes.constraint_id);
    }
    for colocation in &constraints.colocation {
        add_if(
            colocation.resource_id == id || colocation.with_resource_id == id,
            &colocation.attributes.constraint_id,
        );
    }
    for colocation in &constraints.colocation_set {
        add_if(in_sets(&colocation.resource_sets), &colocation.attributes.constraint_id);
    }
    for order in &constraints.order {
        add_if(
            order.first_resource_id == id || order.then_resource_id == id,
            &order.attributes.constraint_id,
        );
    }
    for order in &constraints.order_set {
        add_if(in_sets(&order.resource_sets), &order.attributes.constraint_id);
    }
    for ticket in &constraints.ticket {
        add_if(ticket.resource_id == id, &ticket.attributes.constraint_id);
    }
    for ticket in &constraints.ticket_set {
        add_if(in_sets(&ticket.resource_sets), &ticket.attributes.constraint_id);
    }
    referring
}
