//! Converts the constraints of a cluster file to those of the configuration, and fills in their defaults.

use crate::constraint::order_kind;
use crate::dto::constraints::{self as dto, Constraints};
use crate::dto::rule::Expression;
use crate::objects::ConstraintType;
use crate::options::present_options;
use crate::plan::fields::{DEFAULT_ACTION, DEFAULT_ROLE, DEFAULT_SCORE, normalized_role};
use crate::plan::file::model::{Constraint, Set};

/// Converts a constraint of the file, and appends it to `constraints` with the given id.
pub fn add(constraints: &mut Constraints, constraint: &Constraint, id: String) {
    match constraint.kind {
        ConstraintType::Location => constraints.location.push(location(constraint, id)),
        ConstraintType::Colocation => add_colocation(constraints, constraint, id),
        ConstraintType::Order => add_order(constraints, constraint, id),
        ConstraintType::Ticket => add_ticket(constraints, constraint, id),
    }
}

fn location(constraint: &Constraint, constraint_id: String) -> dto::Location {
    let resource_discovery = constraint.options.resource_discovery.clone();
    let mut location = dto::Location {
        resource_id: constraint.resource.clone(),
        resource_pattern: constraint.resource_pattern.clone(),
        role: None,
        attributes: dto::LocationAttributes { constraint_id, resource_discovery, ..Default::default() },
    };
    // With a rule, the role and the score are attributes of the rule.
    if let Some(as_string) = constraint.rule.clone() {
        let options = present_options([
            ("role", role(&constraint.role).filter(|role| role != DEFAULT_ROLE)),
            ("score", score(constraint)),
            ("score-attribute", constraint.options.score_attribute.clone()),
        ]);
        location.attributes.rules.push(Expression { as_string, options, ..Default::default() });
    } else {
        location.role = role(&constraint.role);
        location.attributes.node = constraint.node.clone().map(|node| node.0);
        location.attributes.score = Some(score_or_default(constraint));
    }
    location
}

fn add_colocation(constraints: &mut Constraints, constraint: &Constraint, constraint_id: String) {
    let attributes = dto::ColocationAttributes {
        constraint_id,
        score: Some(score_or_default(constraint)),
        influence: constraint.options.influence.clone().map(|influence| influence.0),
        lifetime: Vec::new(),
    };
    if let Some(resource_sets) = resource_sets(constraint) {
        constraints.colocation_set.push(dto::ColocationSet { resource_sets, attributes });
    } else {
        constraints.colocation.push(dto::Colocation {
            resource_id: constraint.resource.clone().unwrap_or_default(),
            with_resource_id: constraint.with.clone().unwrap_or_default(),
            node_attribute: constraint.options.node_attribute.clone(),
            resource_role: role(&constraint.role),
            with_resource_role: role(&constraint.with_role),
            attributes,
            ..Default::default()
        });
    }
}

fn add_order(constraints: &mut Constraints, constraint: &Constraint, constraint_id: String) {
    let attributes = dto::OrderAttributes {
        constraint_id,
        symmetrical: constraint.options.symmetrical.map(|flag| flag.0),
        require_all: constraint.options.require_all.map(|flag| flag.0),
        score: score(constraint),
        kind: constraint.options.kind.as_deref().map(|kind| order_kind(kind).to_owned()),
    };
    if let Some(resource_sets) = resource_sets(constraint) {
        constraints.order_set.push(dto::OrderSet { resource_sets, attributes });
    } else {
        constraints.order.push(dto::Order {
            first_resource_id: constraint.first.clone().unwrap_or_default(),
            then_resource_id: constraint.then.clone().unwrap_or_default(),
            first_action: Some(constraint.first_action.as_deref().unwrap_or(DEFAULT_ACTION).to_owned()),
            then_action: Some(constraint.then_action.as_deref().unwrap_or(DEFAULT_ACTION).to_owned()),
            attributes,
            ..Default::default()
        });
    }
}

fn add_ticket(constraints: &mut Constraints, constraint: &Constraint, constraint_id: String) {
    let attributes = dto::TicketAttributes {
        constraint_id,
        ticket: constraint.ticket.clone().unwrap_or_default(),
        loss_policy: constraint.options.loss_policy.clone(),
    };
    if let Some(resource_sets) = resource_sets(constraint) {
        constraints.ticket_set.push(dto::TicketSet { resource_sets, attributes });
    } else {
        constraints.ticket.push(dto::Ticket {
            resource_id: constraint.resource.clone().unwrap_or_default(),
            role: role(&constraint.role),
            attributes,
        });
    }
}

fn resource_sets(constraint: &Constraint) -> Option<Vec<dto::Set>> {
    let convert = |set: &Set| dto::Set {
        sequential: set.options.sequential.map(|flag| flag.0),
        require_all: set.options.require_all.map(|flag| flag.0),
        action: set.options.action.clone(),
        role: role(&set.options.role),
        resources_ids: set.ids.clone(),
        ..Default::default()
    };
    constraint.sets.as_ref().map(|sets| sets.iter().map(convert).collect())
}

/// A role of the file, under its current name.
fn role(given: &Option<String>) -> Option<String> {
    given.as_deref().map(|role| normalized_role(role).to_owned())
}

fn score(constraint: &Constraint) -> Option<String> {
    constraint.score.clone().map(|score| score.0)
}

fn score_or_default(constraint: &Constraint) -> String {
    score(constraint).unwrap_or_else(|| DEFAULT_SCORE.to_owned())
}
