//! Converts the constraints of the configuration to those of a cluster file, and leaves out their defaults.

use crate::dto::constraints::{self as dto, Constraints};
use crate::objects::ConstraintType;
use crate::plan::fields::{DEFAULT_ACTION, DEFAULT_ROLE, DEFAULT_SCORE, normalized_role};
use crate::plan::file::model::{Constraint, ConstraintOptions, Set, SetOptions};
use crate::plan::file::value::{Flag, Text};

/// Converts constraints to the file's form, with their ids. Parts that the file cannot express are dropped, which the
/// export's verification detects.
pub fn convert(constraints: &Constraints) -> Vec<Constraint> {
    let mut converted = Vec::new();
    converted.extend(constraints.location.iter().map(location));
    converted.extend(constraints.colocation.iter().map(colocation));
    converted.extend(constraints.order.iter().map(order));
    converted.extend(constraints.ticket.iter().map(ticket));
    for dto::ColocationSet { resource_sets, attributes } in &constraints.colocation_set {
        converted.push(with_sets(colocation_base(attributes), resource_sets));
    }
    for dto::OrderSet { resource_sets, attributes } in &constraints.order_set {
        converted.push(with_sets(order_base(attributes), resource_sets));
    }
    for dto::TicketSet { resource_sets, attributes } in &constraints.ticket_set {
        converted.push(with_sets(ticket_base(attributes), resource_sets));
    }
    converted
}

fn location(location: &dto::Location) -> Constraint {
    let attributes = &location.attributes;
    let rule = attributes.rules.first();
    let rule_option = |name: &str| rule.and_then(|rule| rule.options.get(name)).map(String::as_str);
    let role = rule_option("role").map(normalized_role).or(location.role.as_deref());
    let score = rule_option("score").or(attributes.score.as_deref());
    let options = ConstraintOptions {
        resource_discovery: attributes.resource_discovery.clone(),
        score_attribute: rule_option("score-attribute").map(str::to_owned),
        ..Default::default()
    };
    Constraint {
        resource: location.resource_id.clone(),
        resource_pattern: location.resource_pattern.clone(),
        role: unless_default(role, DEFAULT_ROLE),
        node: attributes.node.clone().map(Text),
        rule: rule.map(|rule| rule.as_string.clone()),
        score: unless_default(score, DEFAULT_SCORE).map(Text),
        ..base(ConstraintType::Location, &attributes.constraint_id, options)
    }
}

fn colocation(colocation: &dto::Colocation) -> Constraint {
    let mut constraint = Constraint {
        resource: Some(colocation.resource_id.clone()),
        role: unless_default(colocation.resource_role.as_deref(), DEFAULT_ROLE),
        with: Some(colocation.with_resource_id.clone()),
        with_role: unless_default(colocation.with_resource_role.as_deref(), DEFAULT_ROLE),
        ..colocation_base(&colocation.attributes)
    };
    constraint.options.node_attribute = colocation.node_attribute.clone();
    constraint
}

fn order(order: &dto::Order) -> Constraint {
    let first_action = order.first_action.as_deref();
    // In the CIB, `then-action` defaults to `first-action`. In a file, it defaults to `start`.
    let then_action = order.then_action.as_deref().or(first_action);
    Constraint {
        first: Some(order.first_resource_id.clone()),
        first_action: unless_default(first_action, DEFAULT_ACTION),
        then: Some(order.then_resource_id.clone()),
        then_action: unless_default(then_action, DEFAULT_ACTION),
        ..order_base(&order.attributes)
    }
}

fn ticket(ticket: &dto::Ticket) -> Constraint {
    Constraint {
        resource: Some(ticket.resource_id.clone()),
        role: unless_default(ticket.role.as_deref(), DEFAULT_ROLE),
        ..ticket_base(&ticket.attributes)
    }
}

/// The fields that a colocation has both with and without resource sets.
fn colocation_base(attributes: &dto::ColocationAttributes) -> Constraint {
    let options =
        ConstraintOptions { influence: attributes.influence.clone().map(Text), ..Default::default() };
    Constraint {
        score: unless_default(attributes.score.as_deref(), DEFAULT_SCORE).map(Text),
        ..base(ConstraintType::Colocation, &attributes.constraint_id, options)
    }
}

/// As [`colocation_base`], for an order.
fn order_base(attributes: &dto::OrderAttributes) -> Constraint {
    let options = ConstraintOptions {
        kind: attributes.kind.clone(),
        symmetrical: attributes.symmetrical.map(Flag),
        require_all: attributes.require_all.map(Flag),
        ..Default::default()
    };
    Constraint {
        score: attributes.score.clone().map(Text),
        ..base(ConstraintType::Order, &attributes.constraint_id, options)
    }
}

/// As [`colocation_base`], for a ticket constraint.
fn ticket_base(attributes: &dto::TicketAttributes) -> Constraint {
    let options = ConstraintOptions { loss_policy: attributes.loss_policy.clone(), ..Default::default() };
    Constraint {
        ticket: Some(attributes.ticket.clone()),
        ..base(ConstraintType::Ticket, &attributes.constraint_id, options)
    }
}

fn base(kind: ConstraintType, id: &str, options: ConstraintOptions) -> Constraint {
    Constraint { kind, id: Some(id.to_owned()), options, ..Default::default() }
}

fn with_sets(constraint: Constraint, sets: &[dto::Set]) -> Constraint {
    Constraint { sets: Some(sets.iter().map(resource_set).collect()), ..constraint }
}

fn resource_set(set: &dto::Set) -> Set {
    let options = SetOptions {
        sequential: set.sequential.map(Flag),
        require_all: set.require_all.map(Flag),
        action: set.action.clone(),
        role: unless_default(set.role.as_deref(), DEFAULT_ROLE),
    };
    Set { ids: set.resources_ids.clone(), options }
}

fn unless_default(value: Option<&str>, default: &str) -> Option<String> {
    value.filter(|value| *value != default).map(str::to_owned)
}
