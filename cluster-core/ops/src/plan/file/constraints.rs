//! Constraints of a cluster file, to and from the configuration. Their ids are optional.

use super::model::{Constraint, ConstraintOptions, Set, SetOptions};
use super::value::{Flag, Text};
use crate::dto::constraints::{self as dto, Constraints};
use crate::dto::rule::Expression;
use crate::objects::{ConstraintType, Fields};
use crate::plan::constraints::options;
use crate::plan::{compare, operator};
use crate::{ids, values};
use serde_json::{Value, json};
use std::collections::{HashMap, HashSet};

const INFINITY: &str = "INFINITY";

/// Refuses missing fields, and those that this form of constraint would ignore. Returns the field and its problem.
pub fn check(constraint: &Constraint) -> Result<(), (String, String)> {
    let fields = json!(constraint);
    let Fields { required, optional } = constraint.kind.fields(|name| !fields[name].is_null());
    let options: &[&str] = match (constraint.kind, constraint.sets.is_some()) {
        (ConstraintType::Location, _) if constraint.rule.is_some() => {
            &["resource-discovery", "score-attribute"]
        }
        (ConstraintType::Location, _) => &["resource-discovery"],
        (ConstraintType::Colocation, false) => &["influence", "node-attribute"],
        (ConstraintType::Colocation, true) => &["influence"],
        (ConstraintType::Order, false) => &["kind", "symmetrical", "require-all"],
        (ConstraintType::Order, true) => &["kind", "symmetrical"],
        (ConstraintType::Ticket, _) => &["loss-policy"],
    };
    let allowed = [&required, optional, &["type", "id", "options"]].concat();
    for (given, allowed) in [(&fields, &allowed[..]), (&fields["options"], options)] {
        let mut given = given.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null());
        if let Some((name, _)) = given.find(|(name, _)| !allowed.contains(&name.as_str())) {
            return Err((name.clone(), format!("this constraint takes only {}", allowed.join(", "))));
        }
    }
    match required.into_iter().find(|name| fields[name].is_null()) {
        Some(name) => Err((name.to_owned(), format!("missing field `{name}`"))),
        None => Ok(()),
    }
}

/// The id that a command would give the constraint, before a number makes it unique.
fn default_id(constraint: &Constraint) -> String {
    let text = |field: &Option<String>| field.clone().unwrap_or_default();
    let score = constraint.score.as_ref().map(|score| score.0.as_str());
    let resource =
        text(if constraint.resource.is_some() { &constraint.resource } else { &constraint.resource_pattern });
    let id = match (constraint.kind, &constraint.sets, &constraint.node) {
        (kind, Some(sets), _) => {
            let members = sets.iter().flat_map(|set| &set.ids).take(3);
            let ends: String =
                members.flat_map(|id| id.chars().next().into_iter().chain(id.chars().last())).collect();
            format!("{}_set_{ends}", json!(kind).as_str().unwrap_or_default())
        }
        (ConstraintType::Location, _, Some(node)) => {
            format!("location-{resource}-{}-{}", node.0, score.unwrap_or(INFINITY))
        }
        (ConstraintType::Location, _, None) => format!("location-{resource}"),
        (ConstraintType::Colocation, ..) => {
            format!("colocation-{resource}-{}-{}", text(&constraint.with), score.unwrap_or(INFINITY))
        }
        (ConstraintType::Order, ..) => {
            let strength = constraint.options.kind.as_deref().or(score).unwrap_or("mandatory");
            format!("order-{}-{}-{strength}", text(&constraint.first), text(&constraint.then))
        }
        (ConstraintType::Ticket, ..) => {
            let role = constraint.role.as_ref().map(|role| format!("-{role}")).unwrap_or_default();
            format!("ticket-{}-{resource}{role}", text(&constraint.ticket))
        }
    };
    ids::sanitized(&id, "")
}

/// Whether `id` is `usual`, with or without a number.
pub fn is_generated(id: &str, usual: &str) -> bool {
    let rest = id.strip_prefix(usual);
    rest.is_some_and(|rest| {
        rest.is_empty() || rest.strip_prefix('-').is_some_and(|n| n.parse::<u32>().is_ok())
    })
}

/// Equal for constraints with the same meaning, whatever their ids.
fn comparable_content(constraint: &Constraint) -> String {
    let mut single = Constraints::default();
    add(&mut single, constraint, String::new());
    compare::canonical(&single).to_string()
}

/// An id for each constraint: its own, that of an equal one in the cluster, or a new one that is not `taken`.
pub fn choose_ids(wanted: &[Constraint], current: &Constraints, mut taken: HashSet<String>) -> Vec<String> {
    let named: HashSet<&String> = wanted.iter().flat_map(|constraint| &constraint.id).collect();
    let mut existing: HashMap<String, Vec<String>> = HashMap::new();
    for old in to_file_form(current).iter().rev() {
        let Some(id) = old.id.clone().filter(|id| !operator::is_temporary_constraint(id)) else { continue };
        // A constraint that is not adopted below is removed, and its id is free.
        taken.remove(&id);
        if !named.contains(&id) {
            existing.entry(comparable_content(old)).or_default().push(id);
        }
    }
    let mut adopt = |constraint: &Constraint| {
        if existing.is_empty() { None } else { existing.get_mut(&comparable_content(constraint))?.pop() }
    };
    let known: Vec<Option<String>> =
        wanted.iter().map(|constraint| constraint.id.clone().or_else(|| adopt(constraint))).collect();
    taken.extend(known.iter().flatten().cloned());
    let mut generate = |constraint: &Constraint| {
        let id = ids::free_among(&taken, &default_id(constraint));
        taken.insert(id.clone());
        id
    };
    known.into_iter().zip(wanted).map(|(id, constraint)| id.unwrap_or_else(|| generate(constraint))).collect()
}

/// Converts a constraint of the file, and appends it to `constraints` with the given id.
pub fn add(constraints: &mut Constraints, constraint: &Constraint, constraint_id: String) {
    let text = |field: &Option<String>| field.clone().unwrap_or_default();
    let flag = |flag: Option<Flag>| flag.map(|flag| flag.0);
    let role =
        |role: &Option<String>| role.as_deref().map(|role| values::role(role).unwrap_or(role).to_owned());
    let set = |set: &Set| dto::Set {
        sequential: flag(set.options.sequential),
        require_all: flag(set.options.require_all),
        action: set.options.action.clone(),
        role: role(&set.options.role),
        resources_ids: set.ids.clone(),
        ..Default::default()
    };
    let sets = constraint.sets.as_ref().map(|sets| sets.iter().map(set).collect());
    let score = constraint.score.clone().map(|score| score.0);
    let or_infinity = score.clone().or_else(|| Some(INFINITY.to_owned()));
    match constraint.kind {
        ConstraintType::Location => {
            let resource_discovery = constraint.options.resource_discovery.clone();
            let attributes =
                dto::LocationAttributes { constraint_id, resource_discovery, ..Default::default() };
            let (resource_id, resource_pattern) =
                (constraint.resource.clone(), constraint.resource_pattern.clone());
            let mut location = dto::Location { resource_id, resource_pattern, role: None, attributes };
            if let Some(as_string) = constraint.rule.clone() {
                let by_attribute = constraint.options.score_attribute.clone();
                let role = role(&constraint.role).filter(|role| role != "Started");
                let options = options([("role", role), ("score", score), ("score-attribute", by_attribute)]);
                location.attributes.rules.push(Expression { as_string, options, ..Default::default() });
            } else {
                location.role = role(&constraint.role);
                (location.attributes.node, location.attributes.score) =
                    (constraint.node.clone().map(|node| node.0), or_infinity);
            }
            constraints.location.push(location);
        }
        ConstraintType::Colocation => {
            let influence = constraint.options.influence.clone().map(|text| text.0);
            let attributes = dto::ColocationAttributes {
                constraint_id,
                score: or_infinity,
                influence,
                lifetime: Vec::new(),
            };
            match sets {
                Some(resource_sets) => {
                    constraints.colocation_set.push(dto::ColocationSet { resource_sets, attributes })
                }
                None => constraints.colocation.push(dto::Colocation {
                    resource_id: text(&constraint.resource),
                    with_resource_id: text(&constraint.with),
                    node_attribute: constraint.options.node_attribute.clone(),
                    resource_role: role(&constraint.role),
                    with_resource_role: role(&constraint.with_role),
                    attributes,
                    ..Default::default()
                }),
            }
        }
        ConstraintType::Order => {
            let (symmetrical, require_all) =
                (flag(constraint.options.symmetrical), flag(constraint.options.require_all));
            let kind =
                constraint.options.kind.as_deref().map(|kind| crate::constraint::order_kind(kind).to_owned());
            let attributes = dto::OrderAttributes { constraint_id, symmetrical, require_all, score, kind };
            let action = |action: &Option<String>| action.clone().or_else(|| Some("start".to_owned()));
            match sets {
                Some(resource_sets) => {
                    constraints.order_set.push(dto::OrderSet { resource_sets, attributes })
                }
                None => constraints.order.push(dto::Order {
                    first_resource_id: text(&constraint.first),
                    then_resource_id: text(&constraint.then),
                    first_action: action(&constraint.first_action),
                    then_action: action(&constraint.then_action),
                    attributes,
                    ..Default::default()
                }),
            }
        }
        ConstraintType::Ticket => {
            let loss_policy = constraint.options.loss_policy.clone();
            let attributes =
                dto::TicketAttributes { constraint_id, ticket: text(&constraint.ticket), loss_policy };
            match sets {
                Some(resource_sets) => {
                    constraints.ticket_set.push(dto::TicketSet { resource_sets, attributes })
                }
                None => constraints.ticket.push(dto::Ticket {
                    resource_id: text(&constraint.resource),
                    role: role(&constraint.role),
                    attributes,
                }),
            }
        }
    }
}

/// The constraints as a file has them, sorted, and without generated ids.
pub fn export(all: &Constraints) -> Vec<Constraint> {
    let mut all = to_file_form(all);
    for constraint in &mut all {
        let usual = default_id(constraint);
        constraint.id.take_if(|id| is_generated(id, &usual));
    }
    all.sort_by_cached_key(|constraint| {
        (constraint.kind as u8, default_id(constraint), Value::to_string(&json!(constraint)))
    });
    all
}

/// Converts constraints to the file's form, with their ids. Parts that the file cannot express are dropped, which the
/// export's verification detects.
fn to_file_form(all: &Constraints) -> Vec<Constraint> {
    let unless_default =
        |value: Option<&String>, default: &str| value.filter(|value| *value != default).cloned();
    let sets = |sets: &[dto::Set]| {
        let set = |set: &dto::Set| Set {
            ids: set.resources_ids.clone(),
            options: SetOptions {
                sequential: set.sequential.map(Flag),
                require_all: set.require_all.map(Flag),
                action: set.action.clone(),
                role: unless_default(set.role.as_ref(), "Started"),
            },
        };
        Some(sets.iter().map(set).collect())
    };
    let new =
        |kind, id: &String, options| Constraint { kind, id: Some(id.clone()), options, ..Default::default() };
    let colocation = |source: &dto::ColocationAttributes, node_attribute| {
        let options = ConstraintOptions {
            influence: source.influence.clone().map(Text),
            node_attribute,
            ..Default::default()
        };
        let score = unless_default(source.score.as_ref(), INFINITY).map(Text);
        Constraint { score, ..new(ConstraintType::Colocation, &source.constraint_id, options) }
    };
    let order = |source: &dto::OrderAttributes| {
        let (symmetrical, require_all) = (source.symmetrical.map(Flag), source.require_all.map(Flag));
        let options =
            ConstraintOptions { kind: source.kind.clone(), symmetrical, require_all, ..Default::default() };
        Constraint {
            score: source.score.clone().map(Text),
            ..new(ConstraintType::Order, &source.constraint_id, options)
        }
    };
    let ticket = |source: &dto::TicketAttributes| {
        let options = ConstraintOptions { loss_policy: source.loss_policy.clone(), ..Default::default() };
        Constraint {
            ticket: Some(source.ticket.clone()),
            ..new(ConstraintType::Ticket, &source.constraint_id, options)
        }
    };
    let mut converted = Vec::new();
    for source in &all.location {
        let rule = source.attributes.rules.first();
        let rule_option = |name: &str| rule.and_then(|rule| rule.options.get(name));
        let options = ConstraintOptions {
            resource_discovery: source.attributes.resource_discovery.clone(),
            score_attribute: rule_option("score-attribute").cloned(),
            ..Default::default()
        };
        let role = rule_option("role").map(|role| values::role(role).unwrap_or(role).to_owned());
        converted.push(Constraint {
            resource: source.resource_id.clone(),
            resource_pattern: source.resource_pattern.clone(),
            role: unless_default(role.as_ref().or(source.role.as_ref()), "Started"),
            node: source.attributes.node.clone().map(Text),
            rule: rule.map(|rule| rule.as_string.clone()),
            score: unless_default(rule_option("score").or(source.attributes.score.as_ref()), INFINITY)
                .map(Text),
            ..new(ConstraintType::Location, &source.attributes.constraint_id, options)
        });
    }
    converted.extend(all.colocation.iter().map(|source| Constraint {
        resource: Some(source.resource_id.clone()),
        role: unless_default(source.resource_role.as_ref(), "Started"),
        with: Some(source.with_resource_id.clone()),
        with_role: unless_default(source.with_resource_role.as_ref(), "Started"),
        ..colocation(&source.attributes, source.node_attribute.clone())
    }));
    converted.extend(all.order.iter().map(|source| Constraint {
        first: Some(source.first_resource_id.clone()),
        first_action: unless_default(source.first_action.as_ref(), "start"),
        then: Some(source.then_resource_id.clone()),
        then_action: unless_default(source.then_action.as_ref().or(source.first_action.as_ref()), "start"),
        ..order(&source.attributes)
    }));
    converted.extend(all.ticket.iter().map(|source| Constraint {
        resource: Some(source.resource_id.clone()),
        role: unless_default(source.role.as_ref(), "Started"),
        ..ticket(&source.attributes)
    }));
    let with_sets =
        |constraint, resource_sets: &[dto::Set]| Constraint { sets: sets(resource_sets), ..constraint };
    converted.extend(
        all.colocation_set
            .iter()
            .map(|source| with_sets(colocation(&source.attributes, None), &source.resource_sets)),
    );
    converted.extend(
        all.order_set.iter().map(|source| with_sets(order(&source.attributes), &source.resource_sets)),
    );
    converted.extend(
        all.ticket_set.iter().map(|source| with_sets(ticket(&source.attributes), &source.resource_sets)),
    );
    converted
}
