//! `constraint ref`: lists the constraints that refer to a resource.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use rhapsody_ops::constraint::config::Request;
use rhapsody_ops::dto::constraints::{Constraints, Set};
use rhapsody_ops::table;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    let constraints: Constraints =
        context.run_for_display(table::CONSTRAINT_GET_CONFIG, &Request { evaluate_rules: false })?;
    for id in words {
        context.line(format!("Resource: {id}"));
        let mut referring = referring_ids(&constraints, id);
        referring.sort();
        referring.dedup();
        if referring.is_empty() {
            context.line("  No Matches");
        }
        for constraint in referring {
            context.line(format!("  {constraint}"));
        }
    }
    Ok(())
}

fn referring_ids(constraints: &Constraints, id: &str) -> Vec<String> {
    let in_sets = |sets: &[Set]| sets.iter().any(|set| set.resources_ids.iter().any(|member| member == id));
    let mut referring: Vec<String> = Vec::new();
    let mut add = |refers_to_id: bool, name: &str| {
        if refers_to_id {
            referring.push(name.to_owned());
        }
    };
    for constraint in &constraints.location {
        add(constraint.resource_id.as_deref() == Some(id), &constraint.attributes.constraint_id);
    }
    for constraint in &constraints.location_set {
        add(in_sets(&constraint.resource_sets), &constraint.attributes.constraint_id);
    }
    for constraint in &constraints.colocation {
        add(
            constraint.resource_id == id || constraint.with_resource_id == id,
            &constraint.attributes.constraint_id,
        );
    }
    for constraint in &constraints.colocation_set {
        add(in_sets(&constraint.resource_sets), &constraint.attributes.constraint_id);
    }
    for constraint in &constraints.order {
        add(
            constraint.first_resource_id == id || constraint.then_resource_id == id,
            &constraint.attributes.constraint_id,
        );
    }
    for constraint in &constraints.order_set {
        add(in_sets(&constraint.resource_sets), &constraint.attributes.constraint_id);
    }
    for constraint in &constraints.ticket {
        add(constraint.resource_id == id, &constraint.attributes.constraint_id);
    }
    for constraint in &constraints.ticket_set {
        add(in_sets(&constraint.resource_sets), &constraint.attributes.constraint_id);
    }
    referring
}
