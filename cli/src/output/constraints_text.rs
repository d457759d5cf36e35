//! Constraints as text, as `constraint config` shows them.

use super::nvset_text::{Ids, indent, rule, titled};
use super::option_list::{self, OptionList};
use rhapsody_ops::dto::constraints::{
    Colocation, ColocationAttributes, ColocationSet, Constraints, Location, LocationAttributes, LocationSet,
    Order, OrderSet, Set, Ticket, TicketSet,
};
use rhapsody_ops::dto::rule::Expression;

/// The sign of a location constraint's score.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Preference {
    Prefers,
    Avoids,
}

impl Preference {
    /// Splits a score into its sign and the rest.
    pub(super) fn split_score(score: &str) -> (Preference, &str) {
        match score.strip_prefix('-') {
            Some(magnitude) => (Preference::Avoids, magnitude),
            None => (Preference::Prefers, score.strip_prefix('+').unwrap_or(score)),
        }
    }

    fn verb(self) -> &'static str {
        match self {
            Preference::Prefers => "prefers",
            Preference::Avoids => "avoids",
        }
    }
}

/// Formats each kind of constraint below its title. A kind without constraints is left out.
pub fn all(constraints: &Constraints, ids: Ids) -> Vec<String> {
    [
        section("Location Constraints:", &constraints.location, location, ids),
        section("Location Set Constraints:", &constraints.location_set, location_set, ids),
        section("Colocation Constraints:", &constraints.colocation, colocation, ids),
        section("Colocation Set Constraints:", &constraints.colocation_set, colocation_set, ids),
        section("Order Constraints:", &constraints.order, order, ids),
        section("Order Set Constraints:", &constraints.order_set, order_set, ids),
        section("Ticket Constraints:", &constraints.ticket, ticket, ids),
        section("Ticket Set Constraints:", &constraints.ticket_set, ticket_set, ids),
    ]
    .into_iter()
    .flatten()
    .collect()
}

fn section<T>(title: &str, constraints: &[T], format: fn(&T, Ids) -> Vec<String>, ids: Ids) -> Vec<String> {
    titled(title, constraints.iter().flat_map(|constraint| format(constraint, ids)).collect())
}

fn location(constraint: &Location, ids: Ids) -> Vec<String> {
    let attributes = &constraint.attributes;
    let role = word_prefix(constraint.role.as_deref());
    let resource = location_subject(constraint);
    let node = match (&attributes.node, &attributes.score) {
        (Some(node), Some(score)) => {
            let (preference, magnitude) = Preference::split_score(score);
            format!(" {} node '{node}' with score {magnitude}", preference.verb())
        }
        (Some(node), None) => format!(" node '{node}'"),
        (None, _) => String::new(),
    };
    let mut lines = vec![format!("{role}{resource}{node}{}", ids.suffix(&attributes.constraint_id))];
    lines.extend(options_line(&location_options(attributes)));
    lines.extend(rules("Rules:", &attributes.rules, ids));
    lines.extend(rules("Lifetime:", &attributes.lifetime, ids));
    lines
}

/// Names the resource or the pattern that a location constraint applies to.
pub(super) fn location_subject(constraint: &Location) -> String {
    match (&constraint.resource_id, &constraint.resource_pattern) {
        (Some(id), _) => format!("resource '{id}'"),
        (None, pattern) => format!("resource pattern '{}'", pattern.as_deref().unwrap_or("")),
    }
}

fn location_set(constraint: &LocationSet, ids: Ids) -> Vec<String> {
    let attributes = &constraint.attributes;
    set_constraint(&attributes.constraint_id, &location_options(attributes), &constraint.resource_sets, ids)
}

fn location_options(attributes: &LocationAttributes) -> OptionList {
    OptionList::new().with("resource-discovery", attributes.resource_discovery.as_ref())
}

fn colocation(constraint: &Colocation, ids: Ids) -> Vec<String> {
    let attributes = &constraint.attributes;
    let dependent =
        resource(constraint.resource_role.as_deref(), &constraint.resource_id, constraint.resource_instance);
    let primary = resource(
        constraint.with_resource_role.as_deref(),
        &constraint.with_resource_id,
        constraint.with_resource_instance,
    );
    let options = colocation_options(attributes).with("node-attribute", constraint.node_attribute.as_ref());
    let mut lines = vec![format!("{dependent} with {primary}{}", ids.suffix(&attributes.constraint_id))];
    lines.extend(options_line(&options));
    lines.extend(rules("Lifetime:", &attributes.lifetime, ids));
    lines
}

fn colocation_set(constraint: &ColocationSet, ids: Ids) -> Vec<String> {
    let attributes = &constraint.attributes;
    let options = colocation_options(attributes);
    let mut lines = set_constraint(&attributes.constraint_id, &options, &constraint.resource_sets, ids);
    // For this kind alone, an empty line below the heading takes the place of missing options.
    if options.is_empty() {
        lines.insert(1, String::new());
    }
    lines.extend(rules("Lifetime:", &attributes.lifetime, ids));
    lines
}

fn colocation_options(attributes: &ColocationAttributes) -> OptionList {
    OptionList::new()
        .with("score", attributes.score.as_ref())
        .with("influence", attributes.influence.as_ref())
}

fn order(constraint: &Order, ids: Ids) -> Vec<String> {
    let attributes = &constraint.attributes;
    let first = resource(
        constraint.first_action.as_deref(),
        &constraint.first_resource_id,
        constraint.first_resource_instance,
    );
    let then = resource(
        constraint.then_action.as_deref(),
        &constraint.then_resource_id,
        constraint.then_resource_instance,
    );
    let mut lines = vec![format!("{first} then {then}{}", ids.suffix(&attributes.constraint_id))];
    lines.extend(options_line(&option_list::order(attributes)));
    lines
}

fn order_set(constraint: &OrderSet, ids: Ids) -> Vec<String> {
    let attributes = &constraint.attributes;
    set_constraint(&attributes.constraint_id, &option_list::order(attributes), &constraint.resource_sets, ids)
}

fn ticket(constraint: &Ticket, ids: Ids) -> Vec<String> {
    let attributes = &constraint.attributes;
    let dependent = resource(constraint.role.as_deref(), &constraint.resource_id, None);
    let id = ids.suffix(&attributes.constraint_id);
    let mut lines = vec![format!("{dependent} depends on ticket '{}'{id}", attributes.ticket)];
    lines.extend(options_line(&OptionList::new().with("loss-policy", attributes.loss_policy.as_ref())));
    lines
}

fn ticket_set(constraint: &TicketSet, ids: Ids) -> Vec<String> {
    let attributes = &constraint.attributes;
    let options = OptionList::new()
        .with("ticket", Some(&attributes.ticket))
        .with("loss-policy", attributes.loss_policy.as_ref());
    set_constraint(&attributes.constraint_id, &options, &constraint.resource_sets, ids)
}

/// Formats a constraint that has resource sets.
fn set_constraint(id: &str, options: &OptionList, sets: &[Set], ids: Ids) -> Vec<String> {
    let mut lines = vec![ids.heading("Set Constraint", id)];
    lines.extend(options_line(options));
    for set in sets {
        lines.extend(indent(resource_set(set, ids)));
    }
    lines
}

fn resource_set(set: &Set, ids: Ids) -> Vec<String> {
    let members: Vec<String> = set.resources_ids.iter().map(|id| format!("'{id}'")).collect();
    let mut lines =
        vec![ids.heading("Resource Set", &set.set_id), format!("  Resources: {}", members.join(", "))];
    lines.extend(options_line(&option_list::resource_set(set)));
    lines
}

/// Names a resource, after its role or action, and with the number of its clone instance.
fn resource(role_or_action: Option<&str>, id: &str, instance: Option<i64>) -> String {
    let instance = instance.map(|number| format!(":{number}")).unwrap_or_default();
    format!("{}resource '{id}{instance}'", word_prefix(role_or_action))
}

/// Returns the word with a space after it, or an empty string.
fn word_prefix(word: Option<&str>) -> String {
    word.map(|word| format!("{word} ")).unwrap_or_default()
}

/// Returns the indented line of the options, unless there are none.
fn options_line(options: &OptionList) -> Option<String> {
    (!options.is_empty()).then(|| format!("  {}", options.to_text()))
}

/// Returns an indented title with the rules below it, or no lines if there are no rules.
pub(super) fn rules(title: &str, expressions: &[Expression], ids: Ids) -> Vec<String> {
    indent(titled(title, expressions.iter().flat_map(|expression| rule(expression, ids)).collect()))
}
