//! The steps for constraints. One that differs is removed and created again.

use super::compare::exchange;
use super::sections::{Difference, given};
use super::{Request, Section, Subject};
use crate::constraint::{colocation, location, order, remove, rule, set, ticket};
use crate::dto::constraints::{
    Colocation, ColocationAttributes, Constraints, Location, Order, OrderAttributes, Set, Ticket,
};
use crate::options::Options;
use crate::values;

/// Adds the removals to `changes`, and the steps that create constraints to `creations`.
pub fn between(
    changes: &mut Difference,
    creations: &mut Difference,
    current: &Constraints,
    wanted: &Constraints,
) {
    let mut ids: Vec<String> = Vec::new();
    // Each row names a list of `Constraints`, and builds the request that creates one of its entries. An error names
    // the part of the constraint that no command can set.
    macro_rules! replace_differing {
        ($($kind:ident |$new:ident, $subject:ident| $create:expr;)*) => {$(
            let (removed, created) =
                exchange(&current.$kind, &wanted.$kind, |constraint| &constraint.attributes.constraint_id);
            ids.extend(removed.into_iter().map(|old| old.attributes.constraint_id.clone()));
            for $new in created {
                let $subject = &Section::Constraints.created(&$new.attributes.constraint_id);
                let request: Result<Request, &str> = $create;
                match request {
                    Ok(request) => creations.push($subject, request),
                    Err(unsupported) => creations.refuse($subject, unsupported),
                }
            }
        )*};
    }
    replace_differing! {
        location |new, subject| create_location(new);
        location_set |new, subject| Err("the resource sets");
        colocation |new, subject| create_colocation(new);
        colocation_set |new, subject| colocation_options(&new.attributes)
            .and_then(|options| set_request(&new.resource_sets, options))
            .map(Request::AddColocationSet);
        order |new, subject| create_order(new);
        order_set |new, subject| match new.attributes.require_all {
            Some(_) => Err("the option 'require-all'"),
            None => set_request(&new.resource_sets, order_options(&new.attributes)).map(Request::AddOrderSet),
        };
        ticket |new, subject| Ok(create_ticket(new));
        ticket_set |new, subject| {
            let (policy, ticket) = (new.attributes.loss_policy.clone(), Some(new.attributes.ticket.clone()));
            let options = options([id_of(subject), ("loss-policy", policy), ("ticket", ticket)]);
            set_request(&new.resource_sets, options).map(Request::AddTicketSet)
        };
    }
    if let Some(subject) = ids.first().map(|id| Section::Constraints.existing(id)) {
        changes.push(&subject, Request::RemoveConstraints(remove::Request { ids }));
    }
}

/// The options that have a value.
pub fn options<const N: usize>(all: [(&str, Option<String>); N]) -> Options {
    all.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
}

/// Spells a boolean as `0` or `1`.
pub fn digit(value: Option<bool>) -> Option<String> {
    value.map(|value| u8::from(value).to_string())
}

fn id_of(subject: &Subject) -> (&'static str, Option<String>) {
    ("id", Some(subject.id.clone()))
}

fn create_location(new: &Location) -> Result<Request, &'static str> {
    let attributes = &new.attributes;
    let (id, resource_discovery) =
        (Some(attributes.constraint_id.clone()), attributes.resource_discovery.clone());
    let is_pattern = new.resource_id.is_none();
    let resource = new.resource_id.clone().or(new.resource_pattern.clone()).unwrap_or_default();
    if !attributes.lifetime.is_empty() {
        return Err("the lifetime");
    }
    if new.role.as_deref().is_some_and(|role| values::role(role) != Some("Started")) {
        return Err("the option 'role'");
    }
    match (&attributes.node, attributes.rules.as_slice()) {
        (Some(node), []) => {
            let score = attributes.score.clone().unwrap_or_else(|| "INFINITY".to_owned());
            let preferences = vec![location::Preference { node: node.clone(), score }];
            let request =
                location::Request { resource, is_pattern, preferences, id, resource_discovery, force: false };
            Ok(Request::AddLocation(request))
        }
        (None, [rule]) => {
            let mut given_options = rule.options.clone();
            given_options.shift_remove("boolean-op");
            given_options.sort_keys();
            let mut rule_options = options([("id", given(&rule.id))]);
            rule_options.extend(given_options);
            Ok(Request::AddLocationRule(rule::Request {
                resource_id_type: if is_pattern { "REGEX" } else { "PLAIN" }.to_owned(),
                resource_id: resource,
                rule: rule.as_string.clone(),
                rule_options,
                constraint_options: options([("id", id), ("resource-discovery", resource_discovery)]),
                ..Default::default()
            }))
        }
        (None, []) => Err("a place without a node or a rule"),
        _ => Err("the further rules"),
    }
}

fn colocation_options(attributes: &ColocationAttributes) -> Result<Options, &'static str> {
    if !attributes.lifetime.is_empty() {
        return Err("the lifetime");
    }
    let ColocationAttributes { constraint_id, score, influence, .. } = attributes.clone();
    Ok(options([("id", Some(constraint_id)), ("score", score), ("influence", influence)]))
}

fn create_colocation(new: &Colocation) -> Result<Request, &'static str> {
    if new.resource_instance.is_some() || new.with_resource_instance.is_some() {
        return Err("the resource instance");
    }
    let mut attributes = colocation_options(&new.attributes)?;
    attributes.extend(options([("node-attribute", new.node_attribute.clone())]));
    Ok(Request::AddColocation(colocation::Request {
        resource: new.resource_id.clone(),
        role: new.resource_role.clone(),
        with: new.with_resource_id.clone(),
        with_role: new.with_resource_role.clone(),
        options: attributes,
        force: false,
    }))
}

fn order_options(attributes: &OrderAttributes) -> Options {
    options([
        ("id", Some(attributes.constraint_id.clone())),
        ("symmetrical", digit(attributes.symmetrical)),
        ("require-all", digit(attributes.require_all)),
        ("score", attributes.score.clone()),
        ("kind", attributes.kind.clone()),
    ])
}

fn create_order(new: &Order) -> Result<Request, &'static str> {
    if new.first_resource_instance.is_some() || new.then_resource_instance.is_some() {
        return Err("the resource instance");
    }
    Ok(Request::AddOrder(order::Request {
        first: new.first_resource_id.clone(),
        first_action: new.first_action.clone(),
        then: new.then_resource_id.clone(),
        then_action: new.then_action.clone().or(new.first_action.clone()),
        options: order_options(&new.attributes),
        force: false,
    }))
}

fn create_ticket(new: &Ticket) -> Request {
    Request::AddTicket(ticket::Request {
        ticket_key: new.attributes.ticket.clone(),
        resource_id: new.resource_id.clone(),
        options: options([
            ("id", Some(new.attributes.constraint_id.clone())),
            ("loss-policy", new.attributes.loss_policy.clone()),
            ("rsc-role", new.role.clone()),
        ]),
        ..Default::default()
    })
}

fn set_request(sets: &[Set], constraint_options: Options) -> Result<set::Request, &'static str> {
    if sets.iter().any(|set| set.ordering.is_some() || set.score.is_some() || set.kind.is_some()) {
        return Err("'ordering', 'score' or 'kind' on a resource set");
    }
    let set = |set: &Set| set::Set {
        ids: set.resources_ids.clone(),
        options: options([
            ("sequential", digit(set.sequential)),
            ("require-all", digit(set.require_all)),
            ("action", set.action.clone()),
            ("role", set.role.clone()),
        ]),
    };
    Ok(set::Request {
        resource_set_list: sets.iter().map(set).collect(),
        constraint_options,
        ..Default::default()
    })
}
